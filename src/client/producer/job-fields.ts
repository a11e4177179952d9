/** Turns the fields `notBefore`, `delay`, `priority` and `tenant` of a record into the headers that queues obey. */
import { inspect } from "node:util"
import { priorityHeader, tenantBytesMax, tenantHeader } from "../../core/protocol/job-headers.js"
import { notBeforeHeader } from "../../core/protocol/not-before.js"
import { durationMs } from "../options/duration.js"
import type { ProducerRecord } from "../producer-record.js"
import { listOf } from "../record.js"
import { timeForms, timeMs } from "../options/time.js"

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
    return timeMs(notBefore) >= 0 ? undefined : `notBefore: ${String(notBefore)} is not a time. Give ${timeForms}`
  }
  try {
    durationMs(delay)
    return undefined
  } catch (error) {
    return `delay: ${(error as Error).message}`
  }
}

export function withJobHeaders(record: ProducerRecord, nowMs: number): ProducerRecord {
  // The fields may be getters of a class, which a spread would omit.
  const { topic, key, value, partition, timestamp, delay, priority, tenant } = record
  const notBefore = isDelayed(record)
    ? Math.ceil(delay === undefined ? timeMs(record.notBefore) : nowMs + durationMs(delay))
    : undefined
  const own = [
    { key: notBeforeHeader, value: notBefore?.toString() },
    { key: priorityHeader, value: priority?.toString() },
    { key: tenantHeader, value: tenant },
  ].filter(({ value }) => value !== undefined)
  const others = listOf(record.headers ?? []).filter(({ key }) => !own.some((each) => each.key === key))
  return { topic, key, value, headers: [...others, ...own], partition, timestamp, notBefore } as ProducerRecord
}
