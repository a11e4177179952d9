/** Decodes binary keys and values without a schema to JSON: integers, UUIDs, and the records of internal topics. */
import { MalformedError, Reader } from "../../../core/base/reader.js"
import type { ConsumerRecord } from "../../../client/record.js"
import type { RecordMessage } from "../../../core/protocol/message.js"
import { groupRecords } from "../../../core/protocol/messages/group-records.js"
import {
  shareSnapshotKey,
  shareSnapshotValue,
  shareUpdateKey,
  shareUpdateValue,
} from "../../../core/protocol/messages/share-state-records.js"
import { transactionLogKey, transactionLogValue } from "../../../core/protocol/messages/transaction-records.js"
import { includesVersion } from "../../../core/protocol/versions.js"
import { printJson } from "../../../core/schema/typed/json.js"
import { isOfStreamApplication } from "../internal-topics.js"
import type { BinaryFormat, RecordFormat } from "../shared/records.js"
import { decodedBytesMax } from "./bounds.js"
import { Failure, type Part, schemaIn, tooLarge } from "./schemas.js"
import { streamValueJson } from "./stream-values.js"

const internalTopics = new Map<string, readonly Readonly<Record<Part, RecordMessage>>[]>([
  ["__consumer_offsets", groupRecords],
  ["__transaction_state", [{ key: transactionLogKey, value: transactionLogValue }]],
  [
    "__share_group_state",
    [
      { key: shareSnapshotKey, value: shareSnapshotValue },
      { key: shareUpdateKey, value: shareUpdateValue },
    ],
  ],
])

function withBase64(value: unknown): unknown {
  if (value instanceof Uint8Array) return Buffer.from(value).toString("base64")
  if (Array.isArray(value)) return value.map(withBase64)
  if (typeof value !== "object" || value === null) return value
  return Object.fromEntries(Object.entries(value).map(([name, each]) => [name, withBase64(each)]))
}

/** A key begins with the type of the record, and a value with its version. */
function internal(bytes: Buffer, { topic, key }: ConsumerRecord, part: Part): string | Failure {
  if (bytes.length > decodedBytesMax) return tooLarge
  try {
    const type = key && new Reader(key).int16()
    const message = internalTopics.get(topic)!.find((each) => each.key.key === type)?.[part]
    if (message === undefined) return new Failure(`its type ${type} is unknown`)
    const reader = new Reader(bytes)
    const first = reader.int16()
    const version = part === "key" ? 0 : first
    if (!includesVersion(message.versions, version)) return new Failure(`its version ${version} is unknown`)
    const named = part === "key" && { type: message.name.replace(/Key$/, "") }
    return printJson(withBase64({ ...message.read(reader, version), ...named }))
  } catch (error) {
    if (error instanceof MalformedError) return new Failure(error.message)
    throw error
  }
}

function integer(bytes: Buffer): string | Failure {
  if (bytes.length === 8) return String(bytes.readBigInt64BE())
  if ([1, 2, 4].includes(bytes.length)) return String(bytes.readIntBE(0, bytes.length))
  return new Failure("an integer has 1, 2, 4 or 8 bytes")
}

/** Java's serializer writes the text. */
function uuid(bytes: Buffer): string | Failure {
  const digits = bytes.length === 36 ? bytes.toString().replaceAll("-", "") : bytes.toString("hex", 0, 17)
  if (!/^[\da-f]{32}$/i.test(digits)) return new Failure("a UUID has 16 bytes, or is a text of 36")
  return `"${digits.replace(/^(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-")}"`
}

export const binaryDecoders: Readonly<Record<BinaryFormat, typeof internal>> = {
  internal,
  integer,
  uuid,
  streams: (bytes) => streamValueJson(bytes)!,
}

let lastTopic = { name: "", hasStreamValues: false }

/** A search asks for each record. */
function hasStreamValues(name: string): boolean {
  if (name !== lastTopic.name) lastTopic = { name, hasStreamValues: isOfStreamApplication(name) }
  return lastTopic.hasStreamValues
}

/** For a part that is not null. Undefined: it has none of these formats. */
export function binaryFormatOf(record: ConsumerRecord, part: Part, chosen: RecordFormat): BinaryFormat | undefined {
  if (chosen === "integer" || chosen === "uuid") return chosen
  if (chosen !== "auto") return undefined
  if (internalTopics.has(record.topic)) return "internal"
  const bytes = record[part]!
  if (hasStreamValues(record.topic) && streamValueJson(bytes) !== undefined) return "streams"
  // A larger count looks like the id of a schema.
  const isCount = bytes.length === 8 && bytes.readUIntBE(0, 5) === 0 && schemaIn(record, part) === undefined
  return isCount ? "integer" : undefined
}
