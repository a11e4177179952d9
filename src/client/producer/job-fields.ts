/** Turns the fields `notBefore`, `delay`, `priority` and `tenant` of a record into the headers that queues obey. */
import { inspect } from "node:util"
import { priorityHeader, tenantBytesMax, tenantHeader } from "../../core/protocol/job-headers.js"
import { notBeforeHeader } from "../../core/protocol/not-before.js"
import { durationMs } from "../options/duration.js"
import type { ProducerRecord } from "../producer-record.js"
import { listOf } from "../record.js"

export const isDelayed = ({ notBefore, delay }: ProducerRecord): boolean =>
  notBefore !== undefined || delay !== undefined

export const hasJobFields = (record: ProducerRecord): boolean =>
  isDelayed(record) || record.priority !== undefined || record.tenant !== undefined

export function problemOfJobFields(record: ProducerRecord): string | undefined {
  const { priority, tenant } = record
  if (priority !== undefined && !Number.isSafeInteger(priority))
    return `priority: ${inspect(priority)} is not a whole number. Lower numbers go first, and the default is 0`
  if (
    tenant !== undefined &&
    (typeof tenant !== "string" || !tenant.isWellFormed() || Buffer.byteLength(tenant) > tenantBytesMax)
  )
    return `tenant: ${inspect(tenant, { maxStringLength: 40 })} is not a text of at most ${tenantBytesMax} bytes`
  return isDelayed(record) ? problemOfDelay(record) : undefined
}

function problemOfDelay({ notBefore, delay }: ProducerRecord): string | undefined {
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

export function withJobHeaders(record: ProducerRecord, nowMs: number): ProducerRecord {
  // The fields may be getters of a class, which a spread would omit.
  const { topic, key, value, partition, timestamp, delay, priority, tenant } = record
  const notBefore = isDelayed(record)
    ? Math.ceil(delay === undefined ? Number(record.notBefore) : nowMs + durationMs(delay))
    : undefined
  const own = [
    { key: notBeforeHeader, value: notBefore?.toString() },
    { key: priorityHeader, value: priority?.toString() },
    { key: tenantHeader, value: tenant },
  ].filter(({ value }) => value !== undefined)
  const others = listOf(record.headers ?? []).filter(({ key }) => !own.some((each) => each.key === key))
  return { topic, key, value, headers: [...others, ...own], partition, timestamp, notBefore } as ProducerRecord
}
