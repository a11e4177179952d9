/** Turns the fields `notBefore` and `delay` of a record into the header that queues obey. */
import { notBeforeHeader } from "../../core/protocol/not-before.js"
import { durationMs } from "../options/duration.js"
import type { ProducerRecord } from "./producer.js"
import { listOf } from "./producer-batch.js"

export const isDelayed = ({ notBefore, delay }: ProducerRecord): boolean =>
  notBefore !== undefined || delay !== undefined

export function problemOfDelay({ notBefore, delay }: ProducerRecord): string | undefined {
  if (notBefore !== undefined && delay !== undefined) return "delay: a record has either delay or notBefore"
  if (delay === undefined) {
    const ms = typeof notBefore === "string" || notBefore === null ? Number.NaN : Number(notBefore)
    if (ms >= 0) return undefined
    return `notBefore: ${String(notBefore)} is neither a Date nor a number of milliseconds since 1970`
  }
  try {
    durationMs(delay)
    return undefined
  } catch {
    return `delay: ${typeof delay === "string" ? JSON.stringify(delay) : String(delay)} is neither a number of milliseconds nor a text with a unit, such as "10m"`
  }
}

export function withNotBefore(record: ProducerRecord, nowMs: number): ProducerRecord {
  // The fields may be getters of a class, which a spread would omit.
  const { topic, key, value, partition, timestamp, notBefore, delay } = record
  const ms = Math.ceil(delay === undefined ? Number(notBefore) : nowMs + durationMs(delay))
  const others = listOf(record.headers ?? []).filter(({ key }) => key !== notBeforeHeader)
  const headers = [...others, { key: notBeforeHeader, value: String(ms) }]
  return { topic, key, value, headers, partition, timestamp, notBefore: ms } as ProducerRecord
}
