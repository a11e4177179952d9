/**
 * Encodes and decodes the records of `__consumer_offsets`.
 *
 * A key begins with the record type and a value with its version, both as int16. The fields are declared in
 * `protocol/messages/group-records.ts`. Values are written in the versions that Apache Kafka 4.4 writes, so that each
 * can read the records of the other.
 */
import { MalformedError, Reader } from "../../../core/base/reader.js"
import { Writer } from "../../../core/base/writer.js"
import type { FileRegion } from "../../../core/env/env.js"
import type { Fields, InputOf, ValueOf } from "../../../core/protocol/field.js"
import type { RecordMessage } from "../../../core/protocol/message.js"
import {
  groupRecords,
  legacyOffsetCommitKey,
  legacyOffsetCommitValue,
} from "../../../core/protocol/messages/group-records.js"
import type { RecordCursor } from "../../../core/protocol/record-cursor.js"
import { includesVersion, type VersionRange } from "../../../core/protocol/versions.js"

type Declared = Exclude<(typeof groupRecords)[number], { readonly key: RecordMessage<"LegacyOffsetCommitKey", Fields> }>
type Decoded<P> = P extends {
  readonly key: RecordMessage<`${infer Name}Key`, infer Key>
  readonly value: RecordMessage<string, infer Value>
}
  ? { readonly type: Name; readonly key: ValueOf<Key>; readonly value: ValueOf<Value> | null }
  : never
type Encodable<P> = P extends {
  readonly key: RecordMessage<`${infer Name}Key`, infer Key>
  readonly value: RecordMessage<string, infer Value>
}
  ? { readonly type: Name; readonly key: InputOf<Key>; readonly value: InputOf<Value> | null }
  : never

/**
 * A record with its type: `switch (record.type)` narrows the types of key and value. A value of null is a tombstone.
 */
export type GroupRecord = Decoded<Declared>
/** Like `GroupRecord`, but fields with a default value are optional. */
export type GroupRecordInput = Encodable<Declared>
export type GroupRecordType = GroupRecord["type"]
export type GroupRecordOf<Type extends GroupRecordType> = Extract<GroupRecord, { readonly type: Type }>

interface Kind {
  readonly type: GroupRecordType
  readonly key: RecordMessage
  readonly value: RecordMessage
  /** The versions of the value that can be read. */
  readonly versions: VersionRange
  /** The version in which values are written. */
  readonly written: number
}

const keyVersion = 0
const initialBytes = 128

/** Versions that Kafka 4.4 writes, for values where this is neither 0 nor the only version. */
const writtenVersions: { readonly [Type in GroupRecordType]?: number } = { OffsetCommit: 4, GroupMetadata: 3 }
/** The only version of an offset that has an expiry time. */
const expiringOffsetVersion = 1

const kinds: readonly Kind[] = groupRecords
  .filter(({ key }) => key !== legacyOffsetCommitKey)
  .map(({ key, value }) => {
    const type = key.name.slice(0, -"Key".length) as GroupRecordType
    return { type, key, value, versions: value.versions, written: writtenVersions[type] ?? 0 }
  })
const byType = new Map<GroupRecordType, Kind>(kinds.map((kind) => [kind.type, kind]))
const byKey: (Kind | undefined)[] = []
for (const kind of kinds) byKey[kind.key.key] = kind
// The legacy key and value have the same fields, in the same order, as the first version of the type that replaced
// them.
byKey[legacyOffsetCommitKey.key] = { ...byType.get("OffsetCommit")!, versions: legacyOffsetCommitValue.versions }

/**
 * Writes the key, directly followed by the value. Returns the position where the value begins. A tombstone has no
 * value.
 *
 * Errors: EncodeError if the written version does not support a field of the value.
 */
export function writeGroupRecord(record: GroupRecordInput, writer: Writer<FileRegion>): number {
  const kind = byType.get(record.type)!
  writer.int16(kind.key.key)
  kind.key.encode(writer, record.key, keyVersion)
  const valueAt = writer.length
  if (record.value === null) return valueAt
  const version =
    record.type === "OffsetCommit" && (record.value.expireTimestamp ?? -1) !== -1 ? expiringOffsetVersion : kind.written
  writer.int16(version)
  kind.value.encode(writer, record.value, version)
  return valueAt
}

/** Like `writeGroupRecord`, but returns new buffers. */
export function encodeGroupRecord(record: GroupRecordInput): { key: Buffer; value: Buffer | null } {
  const writer = new Writer<FileRegion>(initialBytes)
  const valueAt = writeGroupRecord(record, writer)
  const bytes = writer.finishBuffer()
  return { key: bytes.subarray(0, valueAt), value: record.value === null ? null : bytes.subarray(valueAt) }
}

/**
 * Decodes a record of `__consumer_offsets`. Bytes in the result are views of `value`, not copies. Returns undefined if
 * the type or version is unknown, for example because a later release wrote it. Offsets with the legacy key are
 * returned as "OffsetCommit".
 * Errors: MalformedError if the record cannot be decoded. As in Kafka, bytes after the last field are ignored.
 */
export function decodeGroupRecord(key: Buffer, value: Buffer | null): GroupRecord | undefined {
  return decode(new Reader(key), 0, key.length, value === null ? undefined : new Reader(value), 0, value?.length ?? 0)
}

/** Like `decodeGroupRecord`, for the record at the cursor. Bytes in the result are views of the batch. */
export function decodeGroupRecordAt(cursor: RecordCursor): GroupRecord | undefined {
  const { reader, keyAt, keyBytes, valueAt, valueBytes } = cursor
  return decode(reader, keyAt, keyAt + keyBytes, valueBytes < 0 ? undefined : reader, valueAt, valueAt + valueBytes)
}

function decode(
  keyReader: Reader,
  keyAt: number,
  keyEnd: number,
  valueReader: Reader | undefined,
  valueAt: number,
  valueEnd: number,
): GroupRecord | undefined {
  keyReader.position = keyAt
  const kind = byKey[keyReader.int16()]
  if (kind === undefined) return undefined
  const key = kind.key.read(keyReader, keyVersion)
  checkEnd(keyReader, keyEnd)
  if (valueReader === undefined) return { type: kind.type, key, value: null } as GroupRecord
  valueReader.position = valueAt
  const version = valueReader.int16()
  if (!includesVersion(kind.versions, version)) return undefined
  const value = kind.value.read(valueReader, version)
  checkEnd(valueReader, valueEnd)
  return { type: kind.type, key, value } as GroupRecord
}

/** The reader covers the whole batch, so it does not notice when a field extends beyond the end of the record. */
function checkEnd({ position }: Reader, end: number): void {
  if (position > end)
    throw new MalformedError(`a group record is malformed: its fields extend ${position - end} bytes beyond its end`)
}
