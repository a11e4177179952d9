/**
 * Builds record batches and reads their records.
 *
 * `batch-validator.ts` checks whether a client may send a batch. A batch that is built here is the same as that of
 * Kafka's writer, except for the compressed bytes. Source: Kafka's DefaultRecordBatch, DefaultRecord; KIP-98.
 */
import { crc32c } from "../base/crc32c.js"
import { MalformedError, Reader } from "../base/reader.js"
import { Writer } from "../base/writer.js"
import {
  attributeBits,
  batchAttributes,
  batchBaseOffset,
  batchBaseTimestamp,
  batchBytes,
  batchChecksum,
  batchChecksummedFrom,
  batchCompression,
  batchHeaderBytes,
  batchLogOverheadBytes,
  batchMagic,
  batchMaxTimestamp,
  batchRecordCount,
  type CompressionType,
  compressionTypes,
  entryBytesMin,
  isOldFormat,
  magicEndBytes,
  oldEntryBytesMin,
  setInt32,
  setInt64,
} from "./batch-header.js"
import {
  compress,
  DecompressError,
  decompress,
  decompressPieces,
  type ReadLimits,
  type ReadRules,
  withDecompressed,
} from "./compression/compression.js"
import { hasValidOldChecksum, oldRecordsOf } from "./old-formats.js"
import { PieceReader } from "./piece-reader.js"
import { RecordOffsets } from "./record-offsets.js"
import { headerOverheadBytes, nodeRecordBytesMax, outlineOf } from "./record-outline.js"

export interface RecordHeader {
  readonly key: string
  readonly value: Buffer | null
}

/** A record of a batch. Key, value and header values are views of the batch or of its decompressed records. */
export interface RecordView {
  readonly offset: number
  readonly offsetDelta: number
  /** Timestamp of the record, or the maximum timestamp of a batch with append time. -1: none. */
  readonly timestamp: number
  readonly key: Buffer | null
  readonly value: Buffer | null
  readonly headers: readonly RecordHeader[]
  /** The record is beyond the reader's budget, and this has only a part of it: see `outlineOf`. */
  readonly isOutline?: true
}

export interface RecordInput {
  readonly key?: Uint8Array | null
  readonly value?: Uint8Array | null
  readonly timestamp?: number
  readonly headers?: readonly { readonly key: string; readonly value: Uint8Array | null }[]
  /** Default: the offset after the previous record. Compaction leaves gaps. */
  readonly offsetDelta?: number
}

export interface BatchInput {
  readonly records: readonly RecordInput[]
  readonly baseOffset?: number
  readonly leaderEpoch?: number
  readonly compression?: CompressionType
  readonly compressionLevel?: number
  /** With `LogAppendTime`, all records have `maxTimestamp`. */
  readonly timestampType?: "CreateTime" | "LogAppendTime"
  /** For records without a timestamp. */
  readonly timestamp?: number
  /** Default: the largest timestamp of the records. */
  readonly maxTimestamp?: number
  readonly producerId?: number
  readonly producerEpoch?: number
  readonly baseSequence?: number
  readonly isTransactional?: boolean
  readonly isControl?: boolean
  /** Default: the offset of the last record. It is larger if compaction has removed the last records. */
  readonly lastOffsetDelta?: number
}

function writeRecord(writer: Writer, record: RecordInput, offsetDelta: number, timestampDelta: number): void {
  const body = new Writer(64 + (record.key?.length ?? 0) + (record.value?.length ?? 0))
  body.int8(0)
  body.varlong(timestampDelta)
  body.varint(offsetDelta)
  writeNullable(body, record.key ?? null)
  writeNullable(body, record.value ?? null)
  const headers = record.headers ?? []
  body.varint(headers.length)
  for (const header of headers) {
    body.varint(Buffer.byteLength(header.key))
    body.utf8(header.key)
    writeNullable(body, header.value)
  }
  writer.varint(body.length)
  writer.raw(body.finishBuffer())
}

function writeNullable(writer: Writer, bytes: Uint8Array | null): void {
  writer.varint(bytes === null ? -1 : bytes.length)
  if (bytes !== null) writer.raw(bytes)
}

/**
 * Builds a batch of the given records with its checksum.
 *
 * Shape: the defaults are those of a simple producer: base offset 0, leader epoch -1, no producer id, not compressed.
 * Units: timestamps in ms since 1970, -1 none.
 */
export function buildBatch(input: BatchInput): Buffer {
  const { records } = input
  const timestamps = records.map((record) => record.timestamp ?? input.timestamp ?? -1)
  const baseTimestamp = timestamps[0] ?? -1
  const writer = new Writer(1024)
  let offsetDelta = -1
  let maxTimestamp = -1
  records.forEach((record, index) => {
    offsetDelta = record.offsetDelta ?? offsetDelta + 1
    maxTimestamp = Math.max(maxTimestamp, timestamps[index]!)
    writeRecord(writer, record, offsetDelta, timestamps[index]! - baseTimestamp)
  })
  const compression = input.compression ?? "none"
  const payload = writer.length === 0 ? Buffer.alloc(0) : writer.finishBuffer()
  const batch = compress(compression, payload, input.compressionLevel, batchHeaderBytes)
  setHeader(batch, input, compression, records.length, Math.max(offsetDelta, 0), baseTimestamp, maxTimestamp)
  sealBatch(batch, 0, batch.length)
  return batch
}

/** Writes the whole header except the checksum, which `sealBatch` adds. */
export function setHeader(
  batch: Buffer,
  input: Omit<BatchInput, "records">,
  compression: CompressionType,
  recordCount: number,
  lastOffsetDelta: number,
  baseTimestamp: number,
  maxTimestamp: number,
): void {
  setInt64(batch, 0, input.baseOffset ?? 0)
  setInt32(batch, 8, batch.length - batchLogOverheadBytes)
  setInt32(batch, 12, input.leaderEpoch ?? -1)
  batch[16] = 2
  batch[21] = 0
  batch[22] =
    compressionTypes.indexOf(compression) |
    (input.timestampType === "LogAppendTime" ? attributeBits.logAppendTime : 0) |
    (input.isTransactional ? attributeBits.transactional : 0) |
    (input.isControl ? attributeBits.control : 0)
  setInt32(batch, 23, input.lastOffsetDelta ?? lastOffsetDelta)
  setInt64(batch, 27, baseTimestamp)
  setInt64(batch, 35, input.maxTimestamp ?? maxTimestamp)
  setInt64(batch, 43, input.producerId ?? -1)
  batch.writeInt16BE(input.producerEpoch ?? -1, 51)
  setInt32(batch, 53, input.baseSequence ?? -1)
  setInt32(batch, 57, recordCount)
}

/**
 * Writes the header for records that are already there: not compressed, with one timestamp and without gaps in the
 * offsets.
 */
export function sealPlainBatch(
  batch: Buffer,
  recordCount: number,
  timestamp: number,
  header: Omit<BatchInput, "records"> = {},
): void {
  setHeader(batch, header, "none", recordCount, recordCount - 1, timestamp, timestamp)
  sealBatch(batch, 0, batch.length)
}

/** Computes the checksum of the batch at `[at, end)` and writes it. */
export function sealBatch(bytes: Buffer, at: number, end: number): void {
  setInt32(bytes, at + 17, crc32c(bytes, at + batchChecksummedFrom, end))
}

export const hasValidChecksum = (bytes: Buffer, at: number, end: number): boolean =>
  isOldFormat(bytes, at)
    ? hasValidOldChecksum(bytes, at, end)
    : batchChecksum(bytes, at) === crc32c(bytes, at + batchChecksummedFrom, end)

/**
 * Returns the exclusive end of the batch at `at`.
 *
 * Errors: `cut`: the batch is incomplete before `end`, which is normal for the last one of a fetch response;
 * `malformed`: there is no valid batch.
 */
export function batchEnd(bytes: Buffer, at: number, end: number = bytes.length): number | "cut" | "malformed" {
  if (end - at < batchLogOverheadBytes) return "cut"
  const size = batchBytes(bytes, at)
  if (size < oldEntryBytesMin) return "malformed"
  if (end - at >= magicEndBytes && (size < entryBytesMin(bytes, at) || batchMagic(bytes, at) > 2)) return "malformed"
  return size > end - at ? "cut" : at + size
}

/**
 * Returns the start and end of each complete batch. An incomplete batch at the end is ignored. Throws `MalformedError`
 * for an invalid batch.
 */
export function* batchesIn(
  bytes: Buffer,
  start = 0,
  end: number = bytes.length,
): Generator<{ readonly start: number; readonly end: number }> {
  for (let at = start; at < end;) {
    const next = batchEnd(bytes, at, end)
    if (next === "cut") return
    if (next === "malformed") throw new MalformedError(`no record batch at ${at}`)
    yield { start: at, end: next }
    at = next
  }
}

/**
 * Returns the records of the batch at `[at, end)` decompressed, or a view if they were not compressed. An error is
 * returned as a value.
 */
export function recordsPayload(bytes: Buffer, at: number, end: number, maxBytes: number): Buffer | DecompressError {
  const type = compressionTypes[batchCompression(bytes, at)]
  if (type === undefined) return new DecompressError("unavailable", `compression type ${batchCompression(bytes, at)}`)
  return decompress(type, bytes.subarray(at + batchHeaderBytes, end), { maxBytes })
}

/** Like `recordsPayload` without a copy. `use` must not keep the records or a view of them. */
export function withRecordsPayload<Result>(
  bytes: Buffer,
  at: number,
  end: number,
  limits: ReadLimits,
  use: (payload: Buffer) => Result,
): Result | DecompressError {
  const type = compressionTypes[batchCompression(bytes, at)]
  if (type === undefined) return new DecompressError("unavailable", `compression type ${batchCompression(bytes, at)}`)
  return withDecompressed(type, bytes.subarray(at + batchHeaderBytes, end), limits, use)
}

/**
 * Returns the records of the batch at `at` one by one.
 *
 * Shape: offsets are absolute. The batch must be complete, and the caller verifies its checksum.
 * Units: records of more than `wholeBytesMax` are decompressed in pieces, so they may have any size. One record and a
 * few megabytes are in memory. `decompressed` gets the size of compressed records, up to `wholeBytesMax`.
 * A record that needs more than `recordBytesMax` for its decompression or its headers is returned as an outline.
 * Errors: throws `MalformedError` at the first damaged record, or immediately if the records cannot be decompressed.
 * Bytes after the last record count as its damage, so a reader has not left the batch when it gets the error.
 */
export function* recordsOf(
  bytes: Buffer,
  at = 0,
  wholeBytesMax: number = wholePayloadBytesMax,
  decompressed?: (bytes: number) => void,
  recordBytesMax: number = Number.POSITIVE_INFINITY,
): Generator<RecordView> {
  const end = batchEnd(bytes, at)
  if (typeof end === "string") throw new MalformedError(`record batch at ${at}: ${end}`)
  if (isOldFormat(bytes, at)) {
    yield* withMalformed(oldRecordsOf(bytes, at, end, recordBytesMax))
    return
  }
  const payload = recordsPayload(bytes, at, end, wholeBytesMax)
  if (payload instanceof DecompressError) {
    if (payload.kind !== "too-large") throw new MalformedError(payload.message, { cause: payload })
    decompressed?.(wholeBytesMax)
    yield* withMalformed(largeRecordsOf(bytes, at, end, recordBytesMax))
    return
  }
  if (batchCompression(bytes, at) !== 0) decompressed?.(payload.length)
  const reader = new Reader(payload)
  const count = batchRecordCount(bytes, at)
  const shared = new SharedFields(bytes, at, recordBytesMax)
  for (let index = 0; index < count; index++) {
    const length = reader.varint()
    const recordEnd = reader.take(length) + length
    reader.position = recordEnd - length
    const record = readRecord(reader, recordEnd, shared)
    if (reader.position !== recordEnd) throw new MalformedError(`record ${index} is not as long as it says`)
    if (index === count - 1 && reader.remaining !== 0) break
    yield record
  }
  if (reader.remaining !== 0) throw new MalformedError(`${reader.remaining} bytes after the last record`)
}

/** `recordsOf` within the budget of a node. */
export const boundedRecordsOf = (bytes: Buffer, at = 0): Generator<RecordView> =>
  recordsOf(bytes, at, undefined, undefined, nodeRecordBytesMax)

/** Returns the decompressed records of a batch at `[at, end)` in pieces. Throws `DecompressError`. */
export const payloadPieces = (bytes: Buffer, at: number, end: number, rules?: ReadRules): Generator<Buffer> =>
  decompressPieces(compressionTypes[batchCompression(bytes, at)]!, bytes.subarray(at + batchHeaderBytes, end), rules)

function* largeRecordsOf(bytes: Buffer, at: number, end: number, recordBytesMax: number): Generator<RecordView> {
  const pieces = new PieceReader(payloadPieces(bytes, at, end))
  const count = batchRecordCount(bytes, at)
  const shared = new SharedFields(bytes, at, recordBytesMax)
  for (let index = 0; index < count; index++) {
    const length = pieces.varint()
    const reader = length > recordBytesMax ? undefined : new Reader(pieces.take(length))
    const record = reader ? readRecord(reader, length, shared) : readOutline(pieces, length, shared)
    if (reader && reader.remaining !== 0) throw new MalformedError(`record ${index} is not as long as it says`)
    if (index === count - 1 && !pieces.isAtEnd) break
    yield record
  }
  if (!pieces.isAtEnd) throw new MalformedError("bytes after the last record")
}

/** Errors of the decoder are reported as errors of the records. */
function* withMalformed<T>(values: Generator<T>): Generator<T> {
  try {
    yield* values
  } catch (error) {
    if (error instanceof DecompressError) throw new MalformedError(error.message, { cause: error })
    throw error
  }
}

/** Position and timestamp of a record. */
export interface RecordTimestamp {
  readonly offset: number
  readonly timestamp: number
}

/**
 * Returns the offset and timestamp of each record of the batch at 0. Keys and values are skipped, so little memory is
 * used for any batch.
 *
 * Shape: undefined is returned between two pieces of a large batch, so that the caller can let other work run.
 * Errors: as `recordsOf`.
 */
export function* timestampsOf(batch: Buffer): Generator<RecordTimestamp | undefined> {
  if (isOldFormat(batch)) {
    yield* boundedRecordsOf(batch)
    return
  }
  yield* withMalformed(newTimestampsOf(batch))
}

function* newTimestampsOf(batch: Buffer): Generator<RecordTimestamp | undefined> {
  const payload = recordsPayload(batch, 0, batch.length, wholePayloadBytesMax)
  const isLarge = payload instanceof DecompressError && payload.kind === "too-large"

  if (payload instanceof DecompressError && !isLarge) throw new MalformedError(payload.message, { cause: payload })
  const reader = new PieceReader(isLarge ? payloadPieces(batch, 0, batch.length) : [payload as Buffer].values())
  const { baseOffset, baseTimestamp, appendTimestamp, offsets } = new SharedFields(batch, 0)
  for (let left = batchRecordCount(batch); left > 0; left--) {
    const length = reader.varint()
    const end = reader.position + length
    reader.byte()
    const timestamp = baseTimestamp + reader.varlong()
    yield { offset: baseOffset + offsets.next(reader.varint()), timestamp: appendTimestamp ?? timestamp }
    if (reader.position > end) throw new MalformedError("a record is not as long as it says")
    yield* reader.skip(end - reader.position)
  }
}

/** Data that all records of a batch share. */
class SharedFields {
  readonly baseOffset: number
  readonly baseTimestamp: number
  /** Undefined: each record has its own timestamp. */
  readonly appendTimestamp: number | undefined
  readonly offsets: RecordOffsets

  constructor(
    bytes: Buffer,
    at: number,
    readonly recordBytesMax: number = Number.POSITIVE_INFINITY,
  ) {
    this.offsets = new RecordOffsets(bytes, at)
    this.baseOffset = batchBaseOffset(bytes, at)
    this.baseTimestamp = batchBaseTimestamp(bytes, at)
    const hasAppendTime = (batchAttributes(bytes, at) & attributeBits.logAppendTime) !== 0
    this.appendTimestamp = hasAppendTime ? batchMaxTimestamp(bytes, at) : undefined
  }
}

/** Reads a record after its length. It should end at the position `end`. */
function readRecord(reader: Reader, end: number, shared: SharedFields): RecordView {
  const start = reader.position
  reader.int8()
  const timestamp = shared.baseTimestamp + reader.varlong()
  const delta = reader.varint()
  const key = readNullable(reader)
  const value = readNullable(reader)
  const headers = readHeaders(reader, shared.recordBytesMax)
  if (headers === undefined) {
    reader.position = start
    return readOutline(new PieceReader([reader.view(end - start)].values()), end - start, shared)
  }
  const offsetDelta = shared.offsets.next(delta)
  return {
    offset: shared.baseOffset + offsetDelta,
    offsetDelta,
    timestamp: shared.appendTimestamp ?? timestamp,
    key,
    value,
    headers,
  }
}

/** Like `readRecord`, for a record of `length` bytes that is beyond the budget. */
function readOutline(reader: PieceReader, length: number, shared: SharedFields): RecordView {
  const end = reader.position + length
  reader.byte()
  const timestamp = shared.baseTimestamp + reader.varlong()
  const offsetDelta = shared.offsets.next(reader.varint())
  return {
    offset: shared.baseOffset + offsetDelta,
    offsetDelta,
    timestamp: shared.appendTimestamp ?? timestamp,
    ...outlineOf(reader, end, shared.recordBytesMax),
    isOutline: true,
  }
}

/** Records up to this size are decompressed at once, which is faster and takes about 20 ms. */
export const wholePayloadBytesMax = 16 << 20

const noHeaders: readonly RecordHeader[] = []

function readNullable(reader: Reader): Buffer | null {
  const length = reader.varint()
  return length < 0 ? null : reader.view(length)
}

/** Undefined: they are too many for `bytesMax`. */
function readHeaders(reader: Reader, bytesMax: number): readonly RecordHeader[] | undefined {
  const count = reader.varint()
  if (count === 0) return noHeaders
  // A header has at least two bytes, so a larger count is wrong.
  if (count < 0 || count > reader.remaining / 2) throw new MalformedError(`${count} record headers`)
  if (count * headerOverheadBytes > bytesMax) return undefined
  const headers: RecordHeader[] = []
  for (let i = 0; i < count; i++) headers.push({ key: reader.utf8(reader.varint()), value: readNullable(reader) })
  return headers
}

/** Types of control records, which are part of their keys. */
export const controlRecordTypes = {
  abort: 0,
  commit: 1,
  leaderChange: 2,
  snapshotHeader: 3,
  snapshotFooter: 4,
  kraftVersion: 5,
  kraftVoters: 6,
  /** MIRROR_PID_RESET of KIP-1279. */
  producerReset: 7,
} as const

/** Key of a control record: version 0 and the type. */
export function controlRecordKey(type: number): Buffer {
  const key = Buffer.alloc(4)
  key.writeInt16BE(type, 2)
  return key
}

/**
 * Returns the type of a control record by its key. Undefined: the key is invalid. Later versions may have more fields
 * at the end.
 */
export function controlRecordType(key: Buffer | null): number | undefined {
  return key !== null && key.length >= 4 && key.readInt16BE(0) >= 0 ? key.readInt16BE(2) : undefined
}

/** Value of an ABORT or COMMIT marker: version 0 and the coordinator epoch. */
export function endTransactionMarkerValue(coordinatorEpoch: number): Buffer {
  const value = Buffer.alloc(6)
  value.writeInt32BE(coordinatorEpoch, 2)
  return value
}
