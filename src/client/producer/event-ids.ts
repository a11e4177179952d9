/**
 * Writes and reads the header with which a record of an outbox keeps its identity. It is a stored format.
 *
 * Its value is the id, a dot, and a checksum of the id, topic, time, key, value and other headers. So it does not count
 * for a new record to which a program has passed the headers.
 */
import { hash } from "node:crypto"
import type { Env } from "../../core/env/env.js"
import { eventIdHeader } from "../../core/protocol/job-headers.js"
import { type Bytes, type ConsumerRecord, type Header, listOf } from "../record.js"
import { Base64Value } from "./base64-value.js"
import type { ProducerRecord } from "../producer-record.js"
import { detailsOf } from "./record-problems.js"
import { timeMs } from "../options/time.js"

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
  const all = parts.map((part) => (typeof part === "string" ? Buffer.from(part) : part))
  const lengths = Buffer.from(`${all.map((part) => part?.length ?? -1)};`)
  // One call is several times as fast as a Hash object.
  return hash("sha256", Buffer.concat([lengths, ...all.filter((part) => !!part)]), "base64url").slice(0, idLength)
}

const digits = (value: number, count: number): string =>
  Math.floor(value).toString(36).padStart(count, "0").slice(-count)

/** Returns a source of new ids. They have the time too, because a test broker draws the same numbers in each run. */
export function eventIds({ random, clock }: Env): () => string {
  let [drawn, count] = ["", 0]
  return () => {
    if (count % 36 ** 2 === 0) drawn = random.uuid().slice(0, 14)
    return `${drawn}${digits(clock.wallMs(), 6)}${digits(count++, 2)}`
  }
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
function eventIdOf(record: Content, headers: readonly Header[]): string | undefined {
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
  if (
    eventIdOf({ topic, key, value: bytes, timestamp: record.timestamp && timeMs(record.timestamp) }, list) === undefined
  )
    return record
  return { ...detailsOf(record), topic, key, value, headers: withoutEventId(list) } as ProducerRecord
}

const letterHeader = "__dlq.errors.event"

const letterText = (id: string, { topic, key, value }: Content): string =>
  `${id}.${idOf([id, topic, key, value]).slice(0, checksumLength)}`

/** Like `eventIdOf`, also for a record that a redrive has sent back with a new time and the headers of its failure. */
export function lastingIdOf(record: ConsumerRecord): string | undefined {
  const own = eventIdOf(record, record.headers)
  const text = record.headers.findLast(({ key }) => key === letterHeader)?.value?.toString()
  if (own !== undefined || text === undefined) return own
  return letterText(text.slice(0, idLength), record) === text ? text.slice(0, idLength) : undefined
}

/** The value of the header `event` of a dead letter. */
export function eventOfLetter(record: ConsumerRecord): string | undefined {
  const id = lastingIdOf(record)
  return id && letterText(id, record)
}
