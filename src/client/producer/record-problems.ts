/**
 * Checks records before they are sent. The compiler does not check JavaScript, `any` or the extra fields of a variable.
 *
 * Invariant: a record without a problem can be encoded.
 */
import { problemOfTimeUnit, secondsMin } from "../options/time-unit.js"
import { Base64Value } from "./base64-value.js"
import { hasJobFields, problemOfJobFields } from "./job-fields.js"
import { anyTime, type AnyTimeRecord, type ProducerRecord } from "../producer-record.js"
import { isUnicode } from "../../core/schema/typed/inputs.js"
import { timeForms, timeMs } from "../options/time.js"

/** Returns a message that names the field and its allowed values. Undefined: the record is valid. */
export function problemOf(record: AnyTimeRecord): string | undefined {
  const ofShape = problemOfShape(record)
  if (ofShape !== undefined) return ofShape
  const { topic, key, value, headers, partition, timestamp } = record
  if (typeof topic !== "string" || topic === "") return "topic: the name of a topic is missing"
  if (key !== undefined && !isBytes(key)) return `key: ${nameOf(key)} is ${bytesAre}`
  if (!isBytes(value) && !(value instanceof Base64Value)) return `value: ${nameOf(value)} is ${bytesAre}`
  if (typeof key === "string" && !isUnicode(key)) return `key: ${halfOfPair}`
  if (typeof value === "string" && !isUnicode(value)) return `value: ${halfOfPair}`
  if (partition !== undefined && !(Number.isInteger(partition) && partition >= 0))
    return `partition: ${String(partition)} is not a partition number. The first partition is 0`
  if (timestamp !== undefined && !(Number.isSafeInteger(timeMs(timestamp)) && timeMs(timestamp) >= 0))
    return `timestamp: ${String(timestamp)} is not a time. Give ${timeForms}`
  const problem = (hasJobFields(record) ? problemOfJobFields(record) : undefined) ?? problemOfUnits(record)
  return problem ?? (headers === undefined ? undefined : problemOfHeaders(headers))
}

/** 31 years, and as a time the year 2001. */
const delayMsMax = 1e12
/** Smaller numbers stand for the past. */
const durationMsMin = 100

/** A `Date` is checked too, because `new Date(seconds)` is the same mistake. */
function problemOfUnits(record: AnyTimeRecord): string | undefined {
  if (record[anyTime]) return undefined
  const { timestamp, notBefore, delay } = record
  if (typeof delay === "number" && delay >= delayMsMax) return `delay: ${delay} looks like a time. Give it as notBefore`
  if (typeof notBefore === "number" && notBefore >= durationMsMin && notBefore < secondsMin)
    return `notBefore: ${notBefore} looks like a duration. Give it as delay`
  const problem = timestamp === undefined ? undefined : problemOfTimeUnit("timestamp", timeMs(timestamp))
  return problem ?? (notBefore === undefined ? undefined : problemOfTimeUnit("notBefore", timeMs(notBefore)))
}

/** Refuses what is not a record, an unknown field, and a missing value. A field that is undefined counts as absent. */
export function problemOfShape(record: unknown): string | undefined {
  if (typeof record !== "object" || record === null || Symbol.iterator in record)
    return `record: ${nameOf(record)} is not a record. Use an object with the field value`
  for (const name in record)
    if (!isField(name as Field) && Object.hasOwn(record, name) && Reflect.get(record, name) !== undefined)
      return noSuchField(name)
  return (record as ProducerRecord).value === undefined ? noValue : undefined
}

const noValue = "value: the record has none. For a tombstone, use null"

/** A record that was read has a `partition`, which would put its key into a second partition of another topic. */
const noSuchField = (name: string): string =>
  name === "offset" || name === "timestampType"
    ? `${name}: a record has no such field. To send a record that was read, pick { topic, key, value, headers }`
    : `${name}: a record has no such field. Its fields are topic, key, value, headers, partition, timestamp, notBefore, delay, priority, tenant`

type Field = Exclude<keyof ProducerRecord, "offset">

/** This runs for each field of each record, and a switch is faster than a set. The compiler checks its cases. */
function isField(name: Field): boolean {
  switch (name) {
    case "topic":
    case "key":
    case "value":
    case "headers":
    case "partition":
    case "timestamp":
    case "notBefore":
    case "delay":
    case "priority":
    case "tenant":
      return true
    default:
      name satisfies never
      return false
  }
}

/** Returns the fields that are set, except topic, key and value. A spread would omit the getters of a class. */
export function detailsOf(record: Details): Details {
  const { headers, partition, timestamp, notBefore, delay, priority, tenant } = record
  const details: { -readonly [Name in keyof Details]: Details[Name] } = {}
  if (headers !== undefined) details.headers = headers
  if (partition !== undefined) details.partition = partition
  if (timestamp !== undefined) details.timestamp = timestamp
  if (notBefore !== undefined) details.notBefore = notBefore
  if (delay !== undefined) details.delay = delay
  if (priority !== undefined) details.priority = priority
  if (tenant !== undefined) details.tenant = tenant
  return details
}

type Details = Omit<ProducerRecord, "topic" | "key" | "value">

function problemOfHeaders(headers: unknown): string | undefined {
  if (Array.isArray(headers)) return problemOfList(headers)
  if (typeof headers !== "object" || headers === null || Symbol.iterator in headers)
    return `headers: ${nameOf(headers)} is neither an object nor an array of { key, value }`
  for (const [name, value] of Object.entries(headers)) {
    const values: readonly unknown[] = Array.isArray(value) ? value : [value]
    for (const each of values)
      if (!isBytes(each)) return `headers: the value of "${name}": ${nameOf(each)} is ${bytesAre}`
  }
  return undefined
}

function problemOfList(headers: readonly unknown[]): string | undefined {
  for (let index = 0; index < headers.length; index++) {
    const header = headers[index]
    if (typeof header !== "object" || header === null)
      return `headers: [${index}]: ${nameOf(header)} is not { key, value }`
    const { key, value } = header as { readonly key?: unknown; readonly value?: unknown }
    if (typeof key !== "string") return `headers: [${index}].key: ${nameOf(key)} is not a string`
    if (!isBytes(value)) return `headers: [${index}].value: ${nameOf(value)} is ${bytesAre}`
  }
  return undefined
}

const halfOfPair = "the text has half of a surrogate pair, which UTF-8 cannot store. Call toWellFormed() on it"
const bytesAre = "neither a string, a Uint8Array nor null"

const isBytes = (value: unknown): boolean => typeof value === "string" || value === null || value instanceof Uint8Array

/** A short description of any value. */
function nameOf(value: unknown): string {
  if (Array.isArray(value)) return "an array"
  if (typeof value === "object" && value !== null) return value.constructor?.name ?? "an object"
  return typeof value === "function" || typeof value === "symbol" ? `a ${typeof value}` : String(value)
}
