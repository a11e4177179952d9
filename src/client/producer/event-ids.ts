/**
 * Writes and reads the header with which a record of an outbox keeps its identity. It is a stored format.
 *
 * Its value is the id, a dot, and a checksum of the id, topic, time, key, value and other headers. So it does not count
 * for a new record to which a program has passed the headers.
 */
import { createHash } from "node:crypto"
import { Base64Value } from "./base64-value.js"
import type { ProducerRecord } from "./producer.js"
import { type Bytes, type Header, listOf } from "./producer-batch.js"
import { detailsOf } from "./record-problems.js"

const eventIdHeader = "ottla-event-id"
const idLength = 22
const checksumLength = 11

/** A list of headers with this key comes from an outbox. */
export const fromOutbox: unique symbol = Symbol.for("ottla.fromOutbox")

interface Content {
  readonly topic: string
  readonly timestamp?: number | undefined
  readonly key?: Bytes
  readonly value?: Bytes
}

/** Returns an id that depends only on the parts. */
export function idOf(parts: readonly Bytes[]): string {
  const hash = createHash("sha256")
  hash.update(`${parts.map((part) => (part === null || part === undefined ? -1 : Buffer.byteLength(part)))};`)
  for (const part of parts) if (part) hash.update(part)
  return hash.digest("base64url").slice(0, idLength)
}

export const withoutEventId = (headers: readonly Header[]): Header[] =>
  headers.filter(({ key }) => key !== eventIdHeader)

export function eventIdHeaderOf(
  id: string,
  { topic, timestamp, key, value }: Content,
  others: readonly Header[],
): Header {
  const checksum = idOf([
    `${id} ${topic} ${timestamp}`,
    key,
    value,
    ...others.flatMap((each) => [each.key, each.value]),
  ])
  return { key: eventIdHeader, value: `${id}.${checksum.slice(0, checksumLength)}` }
}

/** Undefined: the record has no id, or that of another record. */
export function eventIdOf(record: Content, headers: readonly Header[]): string | undefined {
  const bytes = headers.findLast(({ key }) => key === eventIdHeader)?.value
  if (!bytes) return undefined
  const text = Buffer.from(bytes).toString()
  const id = text.slice(0, idLength)
  return eventIdHeaderOf(id, record, withoutEventId(headers)).value === text ? id : undefined
}

/** Removes the id from an exact copy, because a record that a program sends again is a new record. */
export function asNewEvent(record: ProducerRecord): ProducerRecord {
  const { topic, key, value, headers } = record
  if (headers === undefined || fromOutbox in headers) return record
  const list = listOf(headers)
  if (!list.some((each) => each.key === eventIdHeader)) return record
  const bytes = value instanceof Base64Value ? Buffer.from(value.text, "base64") : value
  if (eventIdOf({ topic, key, value: bytes, timestamp: record.timestamp }, list) === undefined) return record
  return { ...detailsOf(record), topic, key, value, headers: withoutEventId(list) } as ProducerRecord
}
