/**
 * Decides which records of a batch compaction keeps, and writes the batch without the others.
 *
 * Offsets, the last offset, sequence numbers, producer id and epochs of a batch never change. So consumers, followers
 * and producers cannot tell a compacted batch from the original, except by its gaps. A record is kept if it is the last
 * one of its key. A tombstone, which has no value, is kept until its delete horizon: the first run that finds it writes
 * this time into the batch, and a later run removes it. Source: Kafka's Cleaner and MemoryRecords.filterTo; KIP-534.
 *
 * Unlike in Kafka, both steps wait until every replica has the batch. A replica that missed a tombstone would keep the
 * deleted key, and one that missed a marker would end the transaction with the next marker of its producer.
 */
import {
  attributeBits,
  batchAttributes,
  batchBaseOffset,
  batchBaseTimestamp,
  batchCompression,
  batchHeaderBytes,
  batchLastOffset,
  batchLogOverheadBytes,
  batchMaxTimestamp,
  batchProducerEpoch,
  batchProducerId,
  batchRecordCount,
  compressionTypes,
  isControlBatch,
  isOldFormat,
  isTransactionalBatch,
  setInt32,
  setInt64,
} from "../../../core/protocol/batch-header.js"
import { compress } from "../../../core/protocol/compression/compression.js"
import { buildBatch, controlRecordType, recordsOf, sealBatch } from "../../../core/protocol/record-batch.js"
import { BufferLease, BufferPool, type BufferSource } from "../../../core/base/buffer-pool.js"
import { varintBytes, Writer } from "../../../core/base/writer.js"
import type { CommitSeries } from "./commit-series.js"
import { type KeyMap, keysAtOnceMax } from "./key-map.js"
import { MalformedAsSent, PayloadRecords, withPayload } from "./payload-records.js"
import type { TransactionWalk } from "./transaction-walk.js"

/** The last batch of a producer in the log: after a restart, its sequence numbers continue from there. */
export interface LastBatch {
  /** -1: only a marker is left. */
  readonly lastOffset: number
  readonly producerEpoch: number
}

export interface CleaningRules {
  readonly keys: Pick<KeyMap, "prepare" | "load" | "get">
  /** Exclusive. `keys` has all keys from the first dirty offset up to here. Later records stay. */
  readonly mappedEnd: number
  readonly transactions: TransactionWalk
  /** Only for logs with transactions. */
  readonly commits?: CommitSeries | undefined
  readonly lastBatches: ReadonlyMap<number, LastBatch>
  /** Wall time. */
  readonly nowMs: number
  /** `delete.retention.ms` */
  readonly deleteRetentionMs: number
  /** Tombstones and markers from here on get no delete horizon, and do not expire. */
  readonly replicatedOffset: number
  /** The leader epoch of an offset, for batches in formats that do not have it. -1: unknown. */
  readonly epochAt: (offset: number) => number
}

const noHorizon = -1
/** Kafka has no timestamp there. */
const noTimestamp = -1

/** Fields of a group of records whose keys are looked up together. */
class RecordGroup {
  readonly starts = new Int32Array(keysAtOnceMax)
  readonly ends = new Int32Array(keysAtOnceMax)
  readonly offsets = new Float64Array(keysAtOnceMax)
  readonly timestampDeltas = new Float64Array(keysAtOnceMax)
  readonly hasKey = new Uint8Array(keysAtOnceMax)
  readonly hasValue = new Uint8Array(keysAtOnceMax)
}

export class BatchCleaner {
  readonly #group = new RecordGroup()
  readonly #records = new PayloadRecords()
  keptRecords = 0
  /** The end of the last batch whose tombstones or marker were removed. 0: there was none. */
  expiredEnd = 0
  /** A tombstone or a marker waits for a replica. */
  isHeldBack = false
  /** Has the batches that `clean` has built. The caller releases it when they are written. */
  readonly results: BufferLease
  /** Has the kept records of one batch until they are compressed. */
  readonly #plain: BufferLease

  constructor(
    readonly rules: CleaningRules,
    buffers: BufferPool = new BufferPool(0),
  ) {
    this.results = new BufferLease(buffers)
    this.#plain = new BufferLease(buffers)
  }

  /**
   * Returns the batch that replaces the one at `[at, end)`: the same bytes if nothing changes, undefined if nothing is
   * left. `mustStay`: the batch stays without records, because it marks the end of its segment.
   *
   * Errors: MalformedError if the records are damaged; OversizedBatch. The caller has verified the checksum.
   */
  clean(bytes: Buffer, at: number, end: number, mustStay: boolean): Buffer | undefined {
    if (isOldFormat(bytes, at)) return this.#cleanOldFormat(bytes, at, end, mustStay)
    const kept = this.#cleanBatch(bytes.subarray(at, end), mustStay)
    if (kept !== undefined && !isControlBatch(kept)) this.rules.commits?.keepRecords(batchProducerId(kept))
    return kept
  }

  #cleanBatch(batch: Buffer, mustStay: boolean): Buffer | undefined {
    const producerId = batchProducerId(batch)
    const isMarker = isControlBatch(batch)
    // A new replica must also forget the producers before the end of a mirror.
    if (isMarker && producerId < 0) return batch
    const lastOffset = batchLastOffset(batch)
    const horizonMs = deleteHorizonOf(batch)
    const { transactions, commits } = this.rules
    const isUnneeded = isMarker
      ? transactions.passMarker(producerId, markerType(batch), lastOffset)
      : transactions.passRecords(producerId, isTransactionalBatch(batch), lastOffset)
    if (isMarker && commits?.passMarker(producerId, lastOffset) === true && !mustStay && this.#isReplicated(batch)) {
      this.expiredEnd = lastOffset + 1
      return undefined
    }
    if (isUnneeded && (!isMarker || this.#expires(batch) || batchRecordCount(batch) === 0))
      return this.#withoutRecords(batch, mustStay)
    if (isMarker) {
      this.keptRecords++
      if (isUnneeded && !this.#isReplicated(batch)) this.isHeldBack = true
      return isUnneeded && horizonMs === noHorizon ? this.#cleanRecords(batch, mustStay, true) : batch
    }
    return this.#cleanRecords(batch, mustStay, false)
  }

  #isReplicated(batch: Buffer): boolean {
    return batchLastOffset(batch) < this.rules.replicatedOffset
  }

  /** Whether the tombstones or the marker of the batch are removed. Notes this in `expiredEnd`. */
  #expires(batch: Buffer): boolean {
    const horizonMs = deleteHorizonOf(batch)
    if (horizonMs === noHorizon || this.rules.nowMs < horizonMs || !this.#isReplicated(batch)) return false
    this.expiredEnd = batchLastOffset(batch) + 1
    return true
  }

  #withoutRecords(batch: Buffer, mustStay: boolean): Buffer | undefined {
    if (!mustStay && !this.#isLastOfProducer(batch)) return undefined
    return batchRecordCount(batch) === 0 ? batch : emptyBatch(batch)
  }

  #isLastOfProducer(batch: Buffer): boolean {
    const producerId = batchProducerId(batch)
    const last = producerId < 0 ? undefined : this.rules.lastBatches.get(producerId)
    if (last === undefined) return false
    if (last.lastOffset >= 0) return last.lastOffset === batchLastOffset(batch)
    return isControlBatch(batch) && last.producerEpoch === batchProducerEpoch(batch)
  }

  /** `isMarker`: all records stay, and get a delete horizon. */
  #cleanRecords(batch: Buffer, mustStay: boolean, isMarker: boolean): Buffer | undefined {
    if (batchRecordCount(batch) === 0) return this.#withoutRecords(batch, mustStay)
    try {
      return withPayload(batch, 0, batch.length, (payload) => this.#cleanPayload(batch, payload, mustStay, isMarker))
    } catch (error) {
      if (!(error instanceof MalformedAsSent)) throw error
      // Its keys are unknown, so nothing replaces it.
      return batch
    }
  }

  #cleanPayload(batch: Buffer, payload: Buffer, mustStay: boolean, isMarker: boolean): Buffer | undefined {
    const count = batchRecordCount(batch)
    const { keys, mappedEnd, nowMs, deleteRetentionMs } = this.rules
    const baseOffset = batchBaseOffset(batch)
    const horizonMs = deleteHorizonOf(batch)
    const keepsTombstones = !this.#expires(batch)
    const records = this.#records
    records.open(payload)
    /** Start and end of each run of kept records in the payload. */
    const runs: number[] = []
    let kept = 0
    let keepsTombstone = isMarker
    let largestDelta = Number.NEGATIVE_INFINITY
    const { starts, ends, offsets, timestampDeltas, hasKey, hasValue } = this.#group
    for (let done = 0; done < count; done += keysAtOnceMax) {
      const members = Math.min(keysAtOnceMax, count - done)
      for (let index = 0; index < members; index++) {
        records.next()
        starts[index] = records.start
        ends[index] = records.end
        offsets[index] = baseOffset + records.offsetDelta
        timestampDeltas[index] = records.timestampDelta
        hasKey[index] = records.keyBytes < 0 ? 0 : 1
        hasValue[index] = records.hasValue ? 1 : 0
        if (!isMarker) keys.prepare(index, payload, records.keyAt, Math.max(0, records.keyBytes))
      }
      if (!isMarker) keys.load(members)
      for (let index = 0; index < members; index++) {
        const offset = offsets[index]!
        const stays =
          isMarker ||
          offset >= mappedEnd ||
          (hasKey[index] === 1 && (hasValue[index] === 1 || keepsTombstones) && offset >= keys.get(index))
        if (!stays) continue
        kept++
        if (hasValue[index] === 0) keepsTombstone = true
        if (timestampDeltas[index]! > largestDelta) largestDelta = timestampDeltas[index]!
        if (runs.length > 0 && runs[runs.length - 1] === starts[index]) runs[runs.length - 1] = ends[index]!
        else runs.push(starts[index]!, ends[index]!)
      }
    }
    records.close()
    if (kept === 0) return this.#withoutRecords(batch, mustStay)
    if (!isMarker) this.keptRecords += kept
    const isReplicated = this.#isReplicated(batch)
    if (keepsTombstone && !isReplicated) this.isHeldBack = true
    // Older records of keys above `mappedEnd` are still there, so the time of their tombstones has not begun.
    const startsHorizon =
      keepsTombstone && isReplicated && horizonMs === noHorizon && batchLastOffset(batch) < mappedEnd
    if (kept === count && !startsHorizon) return batch
    const newBase = startsHorizon ? nowMs + deleteRetentionMs : batchBaseTimestamp(batch)
    const maxTimestamp = hasAppendTime(batch) ? batchMaxTimestamp(batch) : batchBaseTimestamp(batch) + largestDelta
    const plain = startsHorizon
      ? this.#withBaseTimestamp(payload, runs, batchBaseTimestamp(batch) - newBase)
      : joined(payload, runs, this.#plain)
    const codec = compressionTypes[batchCompression(batch)] ?? "none"
    const compressed = compress(codec, plain, undefined, batchHeaderBytes, this.results)
    this.#plain.release()
    return withHeader(batch, compressed, kept, newBase, maxTimestamp, startsHorizon)
  }

  /** The records of `runs` with timestamps relative to another base timestamp. */
  #withBaseTimestamp(payload: Buffer, runs: readonly number[], change: number): Buffer {
    const writer = new Writer(payload.length + 64, this.#plain)
    const records = this.#records
    for (let run = 0; run < runs.length; run += 2) {
      records.open(payload)
      records.end = runs[run]!
      while (records.end < runs[run + 1]!) {
        records.next()
        const delta = records.timestampDelta + change
        const rest = records.end - records.timestampEnd
        writer.varint(1 + varlongBytes(delta) + rest)
        writer.int8(0)
        writer.varlong(delta)
        writer.raw(payload.subarray(records.timestampEnd, records.end))
      }
    }
    return writer.finishBuffer()
  }

  /** Records of message formats 0 and 1 are written in the current format if any of them is removed or expires. */
  #cleanOldFormat(bytes: Buffer, at: number, end: number, mustStay: boolean): Buffer | undefined {
    const original = bytes.subarray(at, end)
    const records = [...recordsOf(original)]
    const baseOffset = records[0]?.offset ?? batchBaseOffset(original)
    const converted = buildBatch({
      baseOffset,
      leaderEpoch: this.rules.epochAt(baseOffset),
      compression: compressionTypes[batchCompression(original)] ?? "none",
      lastOffsetDelta: batchLastOffset(original) - baseOffset,
      records: records.map(({ offset, key, value, timestamp }) => ({
        key,
        value,
        timestamp,
        offsetDelta: offset - baseOffset,
      })),
    })
    const cleaned = this.#cleanRecords(converted, mustStay, false)
    return cleaned === converted ? original : cleaned
  }
}

/** -1: the batch has none. */
function deleteHorizonOf(batch: Buffer): number {
  return (batchAttributes(batch) & attributeBits.deleteHorizon) === 0 ? noHorizon : batchBaseTimestamp(batch)
}

const hasAppendTime = (batch: Buffer): boolean => (batchAttributes(batch) & attributeBits.logAppendTime) !== 0

/** The type of a control batch. Undefined: compaction has removed its record. */
export function markerType(batch: Buffer): number | undefined {
  if (batchRecordCount(batch) === 0) return undefined
  for (const { key } of recordsOf(batch)) return controlRecordType(key) ?? noMarker
  return undefined
}
/** A control record that belongs to no transaction. */
const noMarker = -1

function joined(payload: Buffer, runs: readonly number[], memory: BufferSource): Buffer {
  if (runs.length === 2) return payload.subarray(runs[0], runs[1])
  let length = 0
  for (let run = 0; run < runs.length; run += 2) length += runs[run + 1]! - runs[run]!
  const bytes = memory.take(length).subarray(0, length)
  let at = 0
  for (let run = 0; run < runs.length; run += 2) at += payload.copy(bytes, at, runs[run], runs[run + 1])
  return bytes
}

/** Writes the header of a new batch. `hasNewHorizon`: `baseTimestamp` is its delete horizon from now on. */
function withHeader(
  original: Buffer,
  batch: Buffer,
  count: number,
  baseTimestamp: number,
  maxTimestamp: number,
  hasNewHorizon: boolean,
): Buffer {
  original.copy(batch, 0, 0, batchHeaderBytes)
  setInt32(batch, 8, batch.length - batchLogOverheadBytes)
  if (hasNewHorizon) batch[22] = batch[22]! | attributeBits.deleteHorizon
  setInt64(batch, 27, baseTimestamp)
  setInt64(batch, 35, maxTimestamp)
  setInt32(batch, 57, count)
  sealBatch(batch, 0, batch.length)
  return batch
}

/** The header of the batch without records, which still tells its offsets and its producer. */
function emptyBatch(original: Buffer): Buffer {
  const batch = Buffer.from(original.subarray(0, batchHeaderBytes))
  setInt32(batch, 8, batch.length - batchLogOverheadBytes)
  batch[22] = batch[22]! & ~(attributeBits.compression | attributeBits.deleteHorizon)
  setInt64(batch, 27, noTimestamp)
  setInt32(batch, 57, 0)
  sealBatch(batch, 0, batch.length)
  return batch
}

/** Number of bytes that `Writer.varlong` writes. */
function varlongBytes(value: number): number {
  if (value >= -0x40000000 && value < 0x40000000) return varintBytes(value)
  let rest = value >= 0 ? value * 2 : -value * 2 - 1
  let count = 1
  for (; rest >= 128; rest = Math.floor(rest / 128)) count++
  return count
}
