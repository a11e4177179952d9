/** Copies what a program has passed to a send that must wait, because the program may reuse it after the call. */
import { types } from "node:util"
import { schemaDepthMax } from "../../core/schema/format.js"
import type { ProducerRecord } from "../producer-record.js"
import { listOf } from "../record.js"

const bytesOf = <T>(given: T): T | Buffer => (given instanceof Uint8Array ? Buffer.from(given) : given)

/** The record must be valid. The spread keeps Ottla's own fields, but would omit the getters of a class. */
export function snapshotOfRecord(record: ProducerRecord): ProducerRecord {
  const { topic, key, value, headers, partition, timestamp, notBefore } = record
  const own = headers && listOf(headers).map((each) => ({ key: each.key, value: bytesOf(each.value) }))
  return {
    ...record,
    topic,
    key: bytesOf(key),
    value: bytesOf(value),
    headers: own,
    partition,
    timestamp,
    notBefore,
  } as ProducerRecord
}

/** For any value. Instances of other classes stay as they are, because a copy would lack their private fields. */
export function snapshotOf<T>(given: T, copies = new Map<unknown, unknown>(), depth = 0): T {
  if (typeof given !== "object" || given === null || depth > schemaDepthMax) return given
  if (copies.has(given)) return copies.get(given) as T
  if (types.isUint8Array(given)) return Buffer.from(given) as T
  if (types.isDate(given)) return new Date(given.getTime()) as T
  const prototype: object | null = Object.getPrototypeOf(given)
  if (!Array.isArray(given) && prototype !== null && Object.getPrototypeOf(prototype) !== null) return given
  const copy = (Array.isArray(given) ? [...given] : { ...given }) as Record<string, unknown>
  copies.set(given, copy)
  for (const name of Object.keys(copy)) copy[name] = snapshotOf(copy[name], copies, depth + 1)
  return copy as T
}
