/**
 * Checks records before they are sent, for callers that do not use TypeScript.
 *
 * Invariant: a record without a problem can be encoded.
 */
import { isDelayed, problemOfDelay } from "./delayed-records.js"
import type { ProducerRecord } from "./producer.js"

/** Returns a message that names the field and its allowed values. Undefined: the record is valid. */
export function problemOf(record: ProducerRecord): string | undefined {
  if (typeof record !== "object" || record === null)
    return `record: ${nameOf(record)} is not a record. Use { topic, value }`
  const { topic, key, value, headers, partition, timestamp } = record
  if (typeof topic !== "string" || topic === "") return "topic: the name of a topic is missing"
  if (key !== undefined && !isBytes(key)) return `key: ${nameOf(key)} is ${bytesAre}`
  if (value !== undefined && !isBytes(value)) return `value: ${nameOf(value)} is ${bytesAre}`
  if (partition !== undefined && !(Number.isInteger(partition) && partition >= 0))
    return `partition: ${String(partition)} is not a partition number. The first partition is 0`
  if (timestamp !== undefined && !(Number.isSafeInteger(timestamp) && timestamp >= 0))
    return `timestamp: ${String(timestamp)} is not a number of milliseconds since 1970`
  const problem = isDelayed(record) ? problemOfDelay(record) : undefined
  return problem ?? (headers === undefined ? undefined : problemOfHeaders(headers))
}

function problemOfHeaders(headers: unknown): string | undefined {
  if (Array.isArray(headers)) return problemOfList(headers)
  if (typeof headers !== "object" || headers === null || isBytes(headers) || headers instanceof Map)
    return `headers: ${nameOf(headers)} is neither an object nor an array of { key, value }`
  for (const [name, value] of Object.entries(headers)) {
    const values: readonly unknown[] = Array.isArray(value) ? value : [value]
    for (const each of values)
      if (!isBytes(each)) return `headers: the value of "${name}": ${nameOf(each)} is ${bytesAre}`
  }
  return undefined
}

function problemOfList(headers: readonly unknown[]): string | undefined {
  for (const [index, header] of headers.entries()) {
    if (typeof header !== "object" || header === null)
      return `headers: [${index}]: ${nameOf(header)} is not { key, value }`
    const { key, value } = header as { readonly key?: unknown; readonly value?: unknown }
    if (typeof key !== "string") return `headers: [${index}].key: ${nameOf(key)} is not a string`
    if (!isBytes(value)) return `headers: [${index}].value: ${nameOf(value)} is ${bytesAre}`
  }
  return undefined
}

const bytesAre = "neither a string, a Uint8Array nor null"

const isBytes = (value: unknown): boolean => typeof value === "string" || value === null || value instanceof Uint8Array

/** A short description of any value. */
function nameOf(value: unknown): string {
  if (Array.isArray(value)) return "an array"
  if (typeof value === "object" && value !== null) return value.constructor?.name ?? "an object"
  return typeof value === "function" || typeof value === "symbol" ? `a ${typeof value}` : String(value)
}
