/** Reads the header with the time before which a record is not delivered to a queue. */
export const notBeforeHeader = "ottla-not-before"
/** DescribeConfigs shows it for a topic whose retention waits for the jobs of queues. */
export const keepsJobsSetting = "ottla.keeps.jobs"
/** They limit the delays in a topic. Ottla shows exactly this list also to a user who may only write the topic. */
export const delaySettings: readonly string[] = ["retention.ms", "cleanup.policy", keepsJobsSetting]

export const notBeforeBytesMax = 40
const milliseconds = /^\d{1,15}$/
const timeWithZone = /^\d{4}-\d\d-\d\d[T ]\d\d:\d\d(:\d\d(\.\d{1,9})?)?(Z|[+-]\d\d:?\d\d)$/i

/**
 * Returns milliseconds since 1970 for such a number, or for an ISO 8601 time with a zone, both as text. Undefined: the
 * value is something else, and the record is not delayed.
 */
export function parseNotBefore(value: Uint8Array | string | null | undefined): number | undefined {
  if (value === null || value === undefined || value.length > notBeforeBytesMax) return undefined
  const text = (typeof value === "string" ? value : String.fromCharCode(...value)).trim()
  if (milliseconds.test(text)) return Number(text)
  const ms = timeWithZone.test(text) ? Date.parse(text) : Number.NaN
  return Number.isNaN(ms) ? undefined : ms
}
