/**
 * Verifies a batch that a client has sent, and returns the batch that the leader appends.
 *
 * This is usually the same memory. Some timestamps are corrected in it, and the records are compressed again if the
 * topic has another compression. The state of the producer is not checked here. Source: Kafka's
 * ProduceRequest.validateRecords, UnifiedLog.analyzeAndValidateRecords, LogValidator, DefaultRecord.
 */
import { knownTexts } from "./known-texts.js"
import { crc32c } from "../base/crc32c.js"
import type { RecordRules } from "../env/env.js"
import {
  attributeBits,
  batchBaseOffset,
  batchBaseSequence,
  batchBaseTimestamp,
  batchBytes,
  batchChecksum,
  batchChecksummedFrom,
  batchCompression,
  batchHeaderBytes,
  batchLastOffsetDelta,
  batchLogOverheadBytes,
  batchMagic,
  batchMaxTimestamp,
  batchProducerEpoch,
  batchProducerId,
  batchRecordCount,
  type CompressionType,
  compressionTypes,
  isControlBatch,
  isTransactionalBatch,
  setInt32,
  setInt64,
} from "./batch-header.js"
import { compress, DecompressError } from "./compression/compression.js"
import { type ErrorCode, Errors } from "./errors.js"
import { LargeRecordWalk } from "./large-record-walk.js"
import { payloadPieces, sealBatch, wholePayloadBytesMax, withRecordsPayload } from "./record-batch.js"
import { type RecordFindings, RecordWalk } from "./record-walk.js"

export interface BatchRules {
  /** Version of the Produce request that contained the batch. */
  readonly produceVersion: number
  /** Applies to the batch as it was sent, and again after it was recompressed. */
  readonly maxMessageBytes: number
  readonly segmentBytes: number
  /** A compacted topic refuses records without a key. */
  readonly isCompacted: boolean
  readonly timestampType: "CreateTime" | "LogAppendTime"
  readonly beforeMaxMs: number
  readonly afterMaxMs: number
  /** `producer` keeps the compression of the batch. */
  readonly compressionType: CompressionType | "producer"
  readonly compressionLevel?: number | undefined
  readonly nowMs: number
  /** The records of a compressed batch are not checked, as far as `staysClosed` allows it. */
  readonly trustsCompression?: boolean
  /** Records of a compressed batch above this size are checked in pieces. */
  readonly wholePayloadBytesMax?: number
  /** The result of `maxTimestampIfValid` for this batch and these rules. Then its records are not checked again. */
  readonly checkedMaxTimestamp?: number | undefined
}

/**
 * Limits the decompressed size of a batch that must be recompressed, as a multiple of `maxMessageBytes`. This is the
 * case if the topic's `compression.type` differs from the producer's, and then all records are in memory. Otherwise the
 * decompressed size is not limited, as in Kafka.
 */
export const recompressedRatioMax = 16

export interface RecordError {
  /** Index in the batch. */
  readonly index: number
  readonly message: string
}

export interface ValidBatch {
  readonly ok: true
  /** The batch: a view of the input, or a new buffer if it was recompressed (`rebuilt`). */
  readonly bytes: Buffer
  readonly rebuilt: boolean
  readonly recordCount: number
  readonly lastOffsetDelta: number
  /** Largest timestamp of the records, or the append time. -1: no record has a timestamp. */
  readonly maxTimestamp: number
  /** Compression of `bytes`. */
  readonly compression: CompressionType
  readonly isTransactional: boolean
  readonly producerId: number
  readonly producerEpoch: number
  readonly baseSequence: number
}

/** The batch has too many records to be checked at once. */
export interface LargeBatch {
  readonly ok: "later"
  /**
   * Checks the records in steps of some megabytes and milliseconds. The memory of the batch must not be reused before
   * the end.
   */
  check(): Generator<undefined, ValidBatch | RefusedBatch>
}

export interface RefusedBatch {
  readonly ok: false
  readonly error: ErrorCode
  readonly message: string
  /** Only for errors of single records. At most `recordFaultsMax`. */
  readonly recordErrors?: readonly RecordError[]
}

const refuse = (error: ErrorCode, message: string, recordErrors?: readonly RecordError[]): RefusedBatch =>
  recordErrors === undefined ? { ok: false, error, message } : { ok: false, error, message, recordErrors }

const zstdType = compressionTypes.indexOf("zstd")

/**
 * Verifies the records of one partition in a Produce request (version 3 and later) and returns the batch to store.
 *
 * Shape: `records` is exactly one v2 batch. Base offset and leader epoch are set later. Two things are changed in
 * place, with a new checksum: a wrong maximum timestamp, and timestamp and its type on a topic with LogAppendTime.
 * Units: bytes; `nowMs` and timestamps are wall time.
 * Errors: as values: INVALID_RECORD, UNSUPPORTED_COMPRESSION_TYPE, MESSAGE_TOO_LARGE, CORRUPT_MESSAGE,
 * INVALID_TIMESTAMP, RECORD_LIST_TOO_LARGE, in the same order as in Kafka. Never throws. For a `LargeBatch`, the same
 * applies when its `check` has ended.
 */
export function validateBatches(records: Buffer | null, rules: BatchRules): ValidBatch | RefusedBatch | LargeBatch {
  const fault = checkFrame(records, rules) ?? checkHeader(records!)
  if (fault !== undefined) return fault
  return staysClosed(records!, rules) ? checkTimestamps(records!, rules) : checkRecords(records!, rules)
}

/**
 * Whether a batch is stored without a look at its records. They are needed to find missing keys, to compress them
 * again, and to find the largest timestamp for a client that leaves it out, as Sarama does. A header with more records
 * than the batch has bytes is not believed, because a queue has work for each offset.
 */
export function staysClosed(batch: Buffer, rules: BatchRules): boolean {
  if (rules.trustsCompression !== true || rules.isCompacted || batchCompression(batch) === 0) return false
  const isKept =
    rules.compressionType === "producer" || rules.compressionType === compressionTypes[batchCompression(batch)]
  return isKept && batchMaxTimestamp(batch) >= 0 && batchRecordCount(batch) <= batch.length
}

/** Applies the limits to the two timestamps of the header: that of the first record, and the largest. */
function checkTimestamps(batch: Buffer, rules: BatchRules): ValidBatch | RefusedBatch | LargeBatch {
  const { timestampMin, timestampMax } = recordRulesOf(rules)
  const [first, largest] = [batchBaseTimestamp(batch), batchMaxTimestamp(batch)]
  if (first >= timestampMin && first <= largest && largest <= timestampMax) return stamped(batch, batch, largest, rules)
  // The full check names the records that are out of range, and corrects a header that contradicts itself.
  return checkRecords(batch, rules)
}

/** Checks that do not depend on a correct checksum. */
function checkFrame(records: Buffer | null, rules: BatchRules): RefusedBatch | undefined {
  if (records === null || records.length < batchLogOverheadBytes) return refuse(Errors.INVALID_RECORD, noBatch(rules))
  if (records.length > 16 && batchMagic(records) !== 2) {
    const version = `Produce requests with version ${rules.produceVersion}`
    return refuse(Errors.INVALID_RECORD, `${version} are only allowed to contain record batches with magic version 2`)
  }
  const bytes = batchBytes(records)
  if (bytes < batchHeaderBytes) {
    return refuse(Errors.CORRUPT_MESSAGE, `Record size ${bytes} is less than the minimum of ${batchHeaderBytes} bytes`)
  }
  if (bytes > records.length) return refuse(Errors.INVALID_RECORD, noBatch(rules))
  const codec = batchCompression(records)
  if (codec === zstdType && rules.produceVersion < 7) {
    const version = `Produce requests with version ${rules.produceVersion}`
    return refuse(Errors.UNSUPPORTED_COMPRESSION_TYPE, `${version} are not allowed to use ZStandard compression`)
  }
  if (codec >= compressionTypes.length) {
    return refuse(Errors.UNSUPPORTED_COMPRESSION_TYPE, `Unknown compression type id: ${codec}`)
  }
  if (records.length > bytes) {
    const version = `Produce requests with version ${rules.produceVersion}`
    return refuse(
      Errors.INVALID_RECORD,
      `${version} are only allowed to contain exactly one record batch per partition`,
    )
  }
  const baseOffset = batchBaseOffset(records)
  if (baseOffset !== 0) {
    return refuse(Errors.INVALID_RECORD, `The baseOffset of the record batch should be 0, but it is ${baseOffset}`)
  }
  if (bytes > rules.maxMessageBytes) {
    const limit = `exceeds the maximum configured value of ${rules.maxMessageBytes}`
    return refuse(Errors.MESSAGE_TOO_LARGE, `The record batch size is ${bytes} bytes which ${limit}`)
  }
  const computed = crc32c(records, batchChecksummedFrom, bytes)
  if (computed !== batchChecksum(records)) {
    const stored = batchChecksum(records)
    return refuse(Errors.CORRUPT_MESSAGE, `Record is corrupt (stored crc = ${stored}, computed crc = ${computed})`)
  }
  return undefined
}

const noBatch = (rules: BatchRules): string =>
  `Produce requests with version ${rules.produceVersion} must have at least one record batch per partition`

function checkHeader(batch: Buffer): RefusedBatch | undefined {
  const count = batchRecordCount(batch)
  const lastOffsetDelta = batchLastOffsetDelta(batch)
  const invalid = (message: string) => refuse(Errors.INVALID_RECORD, message)
  if (lastOffsetDelta < 0) return invalid(`Batch has an invalid offset range: [0, ${lastOffsetDelta}]`)
  if (count <= 0) return invalid(`Invalid reported count for record batch: ${count}`)
  if (count !== lastOffsetDelta + 1) {
    return invalid(`Inconsistent batch offset range [0, ${lastOffsetDelta}] and count of records ${count}`)
  }
  if (isControlBatch(batch)) return invalid("Clients are not allowed to write control records")
  if (batchProducerId(batch) >= 0 && batchBaseSequence(batch) < 0) {
    return invalid(
      `Invalid sequence number ${batchBaseSequence(batch)} in record batch with producerId ${batchProducerId(batch)}`,
    )
  }
  if ((batch[22]! & attributeBits.logAppendTime) !== 0) {
    const message = "Invalid timestamp type in message. Producer should not set timestamp type to LogAppendTime."
    return refuse(Errors.INVALID_TIMESTAMP, message)
  }
  return undefined
}

function checkRecords(batch: Buffer, rules: BatchRules): ValidBatch | RefusedBatch | LargeBatch {
  const source = compressionTypes[batchCompression(batch)]!
  const target = rules.compressionType === "producer" ? source : rules.compressionType
  if (target === source && rules.checkedMaxTimestamp !== undefined)
    return stamped(batch, batch, rules.checkedMaxTimestamp, rules)
  const maxBytes =
    target === source
      ? (rules.wholePayloadBytesMax ?? wholePayloadBytesMax)
      : Math.max(wholePayloadBytesMax, recompressedRatioMax * rules.maxMessageBytes)
  const result = withRecordsPayload(batch, 0, batch.length, { maxBytes, isStrict: true }, (payload) =>
    checkPayload(batch, payload, target, rules),
  )
  if (!(result instanceof DecompressError)) return result
  if (result.kind !== "too-large")
    return refuse(Errors.INVALID_RECORD, `Failed to decompress record stream: ${result.message}`)
  if (target === source) return { ok: "later", check: () => checkLarge(batch, rules) }
  const message = `The topic's compression.type is ${target}, so the batch must be compressed again, and for that its records may have ${maxBytes} bytes at most. Send it with ${target}, or with fewer records`
  return refuse(Errors.MESSAGE_TOO_LARGE, message)
}

function checkPayload(
  batch: Buffer,
  payload: Buffer,
  target: CompressionType,
  rules: BatchRules,
): ValidBatch | RefusedBatch {
  const walk = new RecordWalk(payload, batchBaseTimestamp(batch))
  if (!walk.run(...walkRules(batch, recordRulesOf(rules)))) return refuse(Errors.INVALID_RECORD, walk.fault)
  const isKept = target === compressionTypes[batchCompression(batch)] || walk.faultyRecords > 0
  const bytes = isKept ? batch : recompress(batch, payload, target, rules.compressionLevel)
  return finished(batch, bytes, walk, rules)
}

function* checkLarge(batch: Buffer, rules: BatchRules): Generator<undefined, ValidBatch | RefusedBatch> {
  // The attempt to decompress the records at once also took the time of a step.
  yield
  const walk = new LargeRecordWalk(payloadPieces(batch, 0, batch.length, { isStrict: true }), batchBaseTimestamp(batch))
  const isIntact = yield* walk.run(...walkRules(batch, recordRulesOf(rules)))
  return isIntact ? finished(batch, batch, walk, rules) : refuse(Errors.INVALID_RECORD, walk.fault)
}

export function recordRulesOf(rules: BatchRules): RecordRules {
  const isCreateTime = rules.timestampType === "CreateTime"
  return {
    needsKeys: rules.isCompacted,
    timestampMin: isCreateTime ? rules.nowMs - rules.beforeMaxMs : Number.NEGATIVE_INFINITY,
    timestampMax: isCreateTime ? rules.nowMs + rules.afterMaxMs : Number.POSITIVE_INFINITY,
  }
}

function walkRules(batch: Buffer, rules: RecordRules): Parameters<RecordWalk["run"]> {
  return [batchRecordCount(batch), rules.needsKeys, rules.timestampMin, rules.timestampMax]
}

/**
 * Checks only the records of a batch that has at least the size of a header. Undefined: `validateBatches` must check
 * them, because they are invalid or large.
 */
export function maxTimestampIfValid(batch: Buffer, rules: RecordRules): number | undefined {
  const limits = { maxBytes: wholePayloadBytesMax, isStrict: true }
  const result = withRecordsPayload(batch, 0, batch.length, limits, (payload) => {
    const walk = new RecordWalk(payload, batchBaseTimestamp(batch))
    return walk.run(...walkRules(batch, rules)) && walk.faultyRecords === 0 ? walk.maxTimestamp : undefined
  })
  return result instanceof DecompressError ? undefined : result
}

/** `bytes`: the original batch, or the recompressed one. */
function finished(batch: Buffer, bytes: Buffer, walk: RecordFindings, rules: BatchRules): ValidBatch | RefusedBatch {
  return walk.faultyRecords > 0 ? refuseRecords(walk, rules) : stamped(batch, bytes, walk.maxTimestamp, rules)
}

function stamped(batch: Buffer, bytes: Buffer, latest: number, rules: BatchRules): ValidBatch | RefusedBatch {
  const createTime = rules.timestampType === "CreateTime"
  const maxTimestamp = createTime ? latest : rules.nowMs
  const timestampChanged = !createTime || maxTimestamp !== batchMaxTimestamp(batch)
  if (timestampChanged) {
    if (!createTime) bytes[22] = bytes[22]! | attributeBits.logAppendTime
    setInt64(bytes, 35, maxTimestamp)
  }
  if (timestampChanged || bytes !== batch) sealBatch(bytes, 0, bytes.length)
  if (bytes.length > rules.maxMessageBytes) {
    const limit = `exceeds the maximum configured size of ${rules.maxMessageBytes}`
    return refuse(
      Errors.MESSAGE_TOO_LARGE,
      `Message batch size is ${bytes.length} bytes after compression, which ${limit}`,
    )
  }
  if (bytes.length > rules.segmentBytes) {
    const limit = `exceeds the maximum configured segment size of ${rules.segmentBytes}`
    return refuse(Errors.RECORD_LIST_TOO_LARGE, `Message batch size is ${bytes.length} bytes, which ${limit}`)
  }
  return {
    ok: true,
    bytes,
    rebuilt: bytes !== batch,
    recordCount: batchRecordCount(bytes),
    lastOffsetDelta: batchLastOffsetDelta(bytes),
    maxTimestamp,
    compression: compressionTypes[batchCompression(bytes)]!,
    isTransactional: isTransactionalBatch(bytes),
    producerId: batchProducerId(bytes),
    producerEpoch: batchProducerEpoch(bytes),
    baseSequence: batchBaseSequence(bytes),
  }
}

/** The bytes of the records do not change, only their compression. */
function recompress(batch: Buffer, payload: Buffer, target: CompressionType, level: number | undefined): Buffer {
  const bytes = compress(target, payload, level, batchHeaderBytes)
  batch.copy(bytes, 0, 0, batchHeaderBytes)
  setInt32(bytes, 8, bytes.length - batchLogOverheadBytes)
  bytes[22] = (bytes[22]! & ~attributeBits.compression) | compressionTypes.indexOf(target)
  return bytes
}

/** Errors of single records were only counted so far. Now they are collected with their indexes. */
function refuseRecords(walk: RecordFindings, rules: BatchRules): RefusedBatch {
  const errors = walk.recordFaults.map(({ index, timestamp }): RecordError => {
    if (timestamp === undefined) return { index, message: `${knownTexts.keyIsMissing}.` }
    const range = `[${rules.nowMs - rules.beforeMaxMs}, ${rules.nowMs + rules.afterMaxMs}]`
    return {
      index,
      message: `Timestamp ${timestamp} of message with offset ${index} is out of range. The timestamp should be within ${range}`,
    }
  })
  if (walk.recordFaults.some(({ timestamp }) => timestamp !== undefined)) {
    const message = "One or more records have been rejected due to invalid timestamp"
    return refuse(Errors.INVALID_TIMESTAMP, message, errors)
  }
  const message = `One or more records have been rejected due to ${walk.faultyRecords} record errors in total`
  return refuse(Errors.INVALID_RECORD, message, errors)
}
