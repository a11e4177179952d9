/**
 * Encodes and decodes the records of `__transaction_state`, in the formats of Apache Kafka, so that each can continue
 * with the transactions of the other.
 */
import { MalformedError } from "../../../core/base/reader.js"
import type { Writer } from "../../../core/base/writer.js"
import type { FileRegion } from "../../../core/env/env.js"
import type { ValueOf } from "../../../core/protocol/field.js"
import { transactionLogKey, transactionLogValue } from "../../../core/protocol/messages/transaction-records.js"
import type { RecordCursor } from "../../../core/protocol/record-cursor.js"
import { includesVersion } from "../../../core/protocol/versions.js"
import type { ShardCodec } from "../shard.js"

export type TransactionValue = Readonly<ValueOf<typeof transactionLogValue.fields>>

/** A value of null is a tombstone: the transactional id has expired. */
export interface TransactionRecord {
  readonly transactionalId: string
  readonly value: TransactionValue | null
}

const keyVersion = 0

/** `transactionVersion`: the finalized level of the feature, on which the format depends. */
export const transactionCodec = (transactionVersion: () => number): ShardCodec<TransactionRecord> => ({
  write({ transactionalId, value }, writer) {
    writer.int16(transactionLogKey.key)
    transactionLogKey.encode(writer, { transactionalId }, keyVersion)
    const valueAt = writer.length
    if (value !== null) writeValue(writer, value, transactionVersion() >= 1 ? 1 : 0)
    return valueAt
  },
  decode: decodeTransactionRecord,
})

function writeValue(writer: Writer<FileRegion>, value: TransactionValue, version: number): void {
  writer.int16(version)
  // Version 0 has no place for these fields, which only clients with transaction version 2 need.
  const written =
    version === 0 ? { ...value, previousProducerId: -1, nextProducerId: -1, clientTransactionVersion: 0 } : value
  transactionLogValue.encode(writer, written, version)
}

/** Undefined: the type or the version is unknown. Errors: MalformedError. */
function decodeTransactionRecord(cursor: RecordCursor): TransactionRecord | undefined {
  const { reader, keyAt, keyBytes, valueAt, valueBytes } = cursor
  reader.position = keyAt
  if (reader.int16() !== transactionLogKey.key) return undefined
  const { transactionalId } = transactionLogKey.read(reader, keyVersion)
  checkEnd(reader.position, keyAt + keyBytes)
  if (valueBytes < 0) return { transactionalId, value: null }
  reader.position = valueAt
  const version = reader.int16()
  if (!includesVersion(transactionLogValue.versions, version)) return undefined
  const value = transactionLogValue.read(reader, version)
  checkEnd(reader.position, valueAt + valueBytes)
  return { transactionalId, value }
}

/** The reader covers the whole batch, so it does not notice when a field extends beyond the end of the record. */
function checkEnd(position: number, end: number): void {
  if (position > end)
    throw new MalformedError(`a transaction record is malformed: it extends ${position - end} bytes beyond its end`)
}
