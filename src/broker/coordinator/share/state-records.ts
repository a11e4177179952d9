/**
 * Encodes and decodes the records of `__share_group_state`, in the formats of Apache Kafka, so that each can continue
 * with the share groups of the other.
 */
import type { Offset } from "../../../core/base/ids.js"
import { MalformedError } from "../../../core/base/reader.js"
import type { ValueOf } from "../../../core/protocol/field.js"
import {
  shareSnapshotKey,
  shareSnapshotValue,
  shareUpdateKey,
  shareUpdateValue,
} from "../../../core/protocol/messages/share-state-records.js"
import type { ShardCodec } from "../shard.js"
import type { ShareKey } from "./contract.js"

export type Snapshot = ValueOf<typeof shareSnapshotValue.fields>
export type Update = ValueOf<typeof shareUpdateValue.fields>

/** A value of null is a tombstone: the state is deleted. */
export interface StateRecord {
  readonly key: ShareKey
  readonly value: Snapshot | Update | null
  /** Only in records that were read from the log. */
  readonly offset?: Offset
}

export const isSnapshot = (value: Snapshot | Update): value is Snapshot => "stateEpoch" in value

const version = 0

export const stateCodec: ShardCodec<StateRecord> = {
  write({ key, value }, writer) {
    const keyType = value === null || isSnapshot(value) ? shareSnapshotKey : shareUpdateKey
    writer.int16(keyType.key)
    keyType.encode(writer, key, version)
    const valueAt = writer.length
    if (value === null) return valueAt
    writer.int16(version)
    if (isSnapshot(value)) shareSnapshotValue.encode(writer, value, version)
    else shareUpdateValue.encode(writer, value, version)
    return valueAt
  },

  decode({ reader, offset, keyAt, keyBytes, valueAt, valueBytes }) {
    reader.position = keyAt
    const type = reader.int16()
    if (type !== shareSnapshotKey.key && type !== shareUpdateKey.key) return undefined
    // Both types of keys have the same fields.
    const key = shareSnapshotKey.read(reader, version)
    checkEnd(reader.position, keyAt + keyBytes)
    if (valueBytes < 0) return type === shareSnapshotKey.key ? { key, value: null, offset } : undefined
    reader.position = valueAt
    if (reader.int16() !== version) return undefined
    const value = (type === shareSnapshotKey.key ? shareSnapshotValue : shareUpdateValue).read(reader, version)
    checkEnd(reader.position, valueAt + valueBytes)
    return { key, value, offset }
  },
}

/** The reader covers the whole batch, so it does not notice when a field extends beyond the end of the record. */
function checkEnd(position: number, end: number): void {
  if (position > end)
    throw new MalformedError(`a share state record is malformed: it extends ${position - end} bytes beyond its end`)
}
