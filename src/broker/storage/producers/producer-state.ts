/**
 * The state of each idempotent producer in a log: its epoch, its last batches and its open transaction.
 *
 * A producer numbers its records per partition. A batch that equals one of its last five is a duplicate, and gets the
 * offsets of the first copy. A batch that continues the numbers is appended, and any other is refused. With a higher
 * epoch, the numbers start again at zero. A producer that the log does not know may start with any number; see
 * `refused-batches.ts` for the exception. Only batches of clients are checked, not those from a leader or from the
 * log itself. Entries are immutable, so an append is undone by restoring the old entry.
 *
 * Source: KIP-98, KIP-360; Kafka's ProducerStateManager. Unlike in Kafka, the age of a producer is the time since its
 * last request, not since the timestamps of its records.
 */
import { crc32c } from "../../../core/base/crc32c.js"
import { Reader } from "../../../core/base/reader.js"
import { Writer } from "../../../core/base/writer.js"
import {
  batchBaseOffset,
  batchBaseSequence,
  batchHeaderBytes,
  batchLastOffset,
  batchLastOffsetDelta,
  batchLastSequence,
  batchMaxTimestamp,
  batchProducerEpoch,
  batchProducerId,
  batchRecordCount,
  isControlBatch,
  isTransactionalBatch,
} from "../../../core/protocol/batch-header.js"
import { type ErrorCode, Errors } from "../../../core/protocol/errors.js"
import { controlRecordTypes } from "../../../core/protocol/record-batch.js"
import { isLaterSequence, sequencePlus } from "../../../core/protocol/sequences.js"
import { type AwaitedBatch, AwaitedBatches } from "./refused-batches.js"
import type { AbortedTransaction } from "./transaction-index.js"
import { UnstableTransactions } from "./unstable-transactions.js"

/** Batches remembered per producer: as many as an idempotent client may have in flight. */
export const rememberedBatchesMax = 5
/** Only a coordinator with an error gives it to records. Their transaction can end nevertheless, as in Kafka. */
const epochMax = 32_767
/**
 * Producers without a request since the start whose records have expired by their timestamps. Each log keeps at most
 * this number of them. Their age starts again with each start, so a broker that is restarted often would otherwise keep
 * every producer.
 */
export const silentProducersMax = 1000

export interface ProducerBatch {
  readonly lastSequence: number
  readonly lastOffset: number
  readonly offsetDelta: number
  readonly timestamp: number
}

export interface ProducerEntry {
  readonly producerId: number
  readonly producerEpoch: number
  /** Epoch of the coordinator that last wrote a marker for this producer. -1: there was none. */
  readonly coordinatorEpoch: number
  /** Timestamp of the last batch or marker. */
  readonly lastTimestamp: number
  /** Monotonic time of its last request, or of the loading of the log. */
  readonly heardMs: number
  /** First offset of the open transaction. -1: there is none. */
  readonly currentTxnFirstOffset: number
  /** Oldest first, at most `rememberedBatchesMax`, all of the current epoch. */
  readonly batches: readonly ProducerBatch[]
}

export type SequenceCheck =
  | { readonly kind: "append" }
  | { readonly kind: "duplicate"; readonly baseOffset: number; readonly lastOffset: number; readonly timestamp: number }
  | { readonly kind: "error"; readonly error: number; readonly message: string }

const fineToAppend: SequenceCheck = { kind: "append" }

export const firstSequence = (batch: ProducerBatch): number =>
  batch.lastSequence < 0 ? batch.lastSequence : sequencePlus(batch.lastSequence, -batch.offsetDelta)

const follows = (sequence: number, last: number): boolean => sequence === sequencePlus(last, 1)

/** The array has its exact size. A spread would reserve 16 more places, a third of the memory of an entry. */
function withBatch(kept: readonly ProducerBatch[], batch: ProducerBatch): ProducerBatch[] {
  const count = Math.min(kept.length, rememberedBatchesMax - 1)
  const batches = new Array<ProducerBatch>(count + 1)
  for (let index = 0; index < count; index++) batches[index] = kept[kept.length - count + index]!
  batches[count] = batch
  return batches
}

export const producerSnapshotVersion = 1
const snapshotHeaderBytes = 10
const snapshotEntryBytes = 46

export class ProducerState {
  readonly #producers = new Map<number, ProducerEntry>()
  readonly #awaited = new AwaitedBatches()
  readonly #unstable = new UnstableTransactions()
  #largestId = -1
  /** Entries that a start after a crash would load again. */
  expiredSinceSnapshot = 0

  /** `loadedMs`: monotonic time. Producers without a later request are known only from the disk. */
  constructor(private loadedMs = 0) {}

  get size(): number {
    return this.#producers.size
  }

  /**
   * The largest producer id that the log ever had. -1: there was none. Ids above the safe integers of JavaScript were
   * invented by clients and do not count.
   */
  get largestId(): number {
    return this.#largestId
  }

  get(producerId: number): ProducerEntry | undefined {
    return this.#producers.get(producerId)
  }

  entries(): IterableIterator<ProducerEntry> {
    return this.#producers.values()
  }

  /** First offset of the oldest transaction that is open or whose marker is not committed. -1: there is none. */
  firstUnstableOffset(highWatermark: number): number {
    return this.#unstable.firstUnstable(highWatermark)
  }

  /** Checks a data batch of a client. Its header starts at `at`. Its base offset is ignored. */
  check(bytes: Uint8Array, at = 0): SequenceCheck {
    const producerId = batchProducerId(bytes, at)
    const entry = producerId < 0 ? undefined : this.#producers.get(producerId)
    // An unknown producer (it or its records have expired) may continue with any number, unless its first batch was
    // refused or undone.
    if (entry === undefined) {
      const missing = producerId < 0 ? undefined : this.#awaited.missingBefore(bytes, at)
      if (missing === undefined) return fineToAppend
      return {
        kind: "error",
        error: Errors.OUT_OF_ORDER_SEQUENCE_NUMBER,
        message: `Out of order sequence number for producer ${producerId}: ${batchBaseSequence(bytes, at)} (incoming seq. number), ${missing} was refused and must come first`,
      }
    }
    const epoch = batchProducerEpoch(bytes, at)
    const first = batchBaseSequence(bytes, at)
    if (epoch < entry.producerEpoch)
      return {
        kind: "error",
        error: Errors.INVALID_PRODUCER_EPOCH,
        message: `Epoch of producer ${producerId} is ${epoch}, smaller than the last seen epoch ${entry.producerEpoch}`,
      }
    if (epoch > entry.producerEpoch) {
      if (first === 0 || entry.producerEpoch < 0) return this.#checkTransaction(entry, bytes, at)
      return {
        kind: "error",
        error: Errors.OUT_OF_ORDER_SEQUENCE_NUMBER,
        message: `Invalid sequence number for new epoch of producer ${producerId}: ${epoch} (request epoch), ${first} (sequence number), ${entry.producerEpoch} (current producer epoch)`,
      }
    }
    const last = batchLastSequence(bytes, at)
    for (const batch of entry.batches)
      if (batch.lastSequence === last && firstSequence(batch) === first)
        return {
          kind: "duplicate",
          baseOffset: batch.lastOffset - batch.offsetDelta,
          lastOffset: batch.lastOffset,
          timestamp: batch.timestamp,
        }
    const lastSequence = entry.batches.at(-1)?.lastSequence ?? -1
    if (follows(first, lastSequence)) return this.#checkTransaction(entry, bytes, at)
    return {
      kind: "error",
      error: Errors.OUT_OF_ORDER_SEQUENCE_NUMBER,
      message: `Out of order sequence number for producer ${producerId}: ${first} (incoming seq. number), ${lastSequence} (current end sequence number)`,
    }
  }

  #checkTransaction({ currentTxnFirstOffset }: ProducerEntry, bytes: Uint8Array, at: number): SequenceCheck {
    if (currentTxnFirstOffset < 0 || isTransactionalBatch(bytes, at)) return fineToAppend
    return {
      kind: "error",
      error: Errors.INVALID_TXN_STATE,
      message: `Producer ${batchProducerId(bytes, at)} has an open transaction, and this batch does not belong to it`,
    }
  }

  /**
   * Checks a marker before it is appended. From transaction version 2 on, a marker has a higher epoch than all records
   * of its transaction, so a late one is recognised (KIP-1228).
   *
   * Returned errors: INVALID_PRODUCER_EPOCH, TRANSACTION_COORDINATOR_FENCED.
   */
  checkMarker({ producerId, producerEpoch, coordinatorEpoch, transactionVersion }: TransactionMarker): ErrorCode {
    const entry = this.#producers.get(producerId)
    if (entry === undefined) return Errors.NONE
    // A marker may be there already, but not be committed. Its coordinator sends it again and waits for this one.
    const isRepeated = entry.currentTxnFirstOffset < 0 || producerEpoch === epochMax
    const isOfPrevious = transactionVersion >= 2 && producerEpoch === entry.producerEpoch && !isRepeated
    if (producerEpoch < entry.producerEpoch || isOfPrevious) return Errors.INVALID_PRODUCER_EPOCH
    return coordinatorEpoch < entry.coordinatorEpoch ? Errors.TRANSACTION_COORDINATOR_FENCED : Errors.NONE
  }

  /** Whether an out-of-order batch comes too early, not too late. */
  isAhead(bytes: Uint8Array): boolean {
    const last = this.#producers.get(batchProducerId(bytes))?.batches.at(-1)?.lastSequence
    return last === undefined || isLaterSequence(batchBaseSequence(bytes), last)
  }

  /** A valid batch of a client was refused for a time: later batches must wait until it is sent again. */
  awaitAgain(batch: Uint8Array): void {
    const producerId = batchProducerId(batch)
    if (producerId < 0 || this.#producers.has(producerId)) return
    this.#awaited.awaitFrom(producerId, batchProducerEpoch(batch), batchBaseSequence(batch))
  }

  /** Like `awaitAgain`, for batches that came before the log existed. Has no effect on producers that have records. */
  awaitAll(awaited: AwaitedBatches): void {
    this.#awaited.include(awaited)
    for (const producerId of this.#producers.keys()) this.#awaited.arrived(producerId)
  }

  /** Only for a producer without an entry. */
  awaitFirst(producerId: number, { producerEpoch, sequence }: AwaitedBatch): void {
    this.#awaited.awaitFrom(producerId, producerEpoch, sequence)
  }

  /** The producer sent a request that changes nothing. This renews its age. */
  heard(producerId: number, nowMs: number): void {
    const entry = this.#producers.get(producerId)
    if (entry !== undefined) this.#producers.set(producerId, { ...entry, heardMs: nowMs })
  }

  /** Adds a batch that is in the log. Returns the replaced entry, for `restore`. `nowMs`: monotonic time. */
  record(bytes: Uint8Array, at = 0, nowMs = this.loadedMs): ProducerEntry | undefined {
    const producerId = batchProducerId(bytes, at)
    const previous = this.#producers.get(producerId)
    if (previous === undefined) this.#awaited.arrived(producerId)
    this.#takeInId(producerId)
    const producerEpoch = batchProducerEpoch(bytes, at)
    const timestamp = batchMaxTimestamp(bytes, at)
    const sameEpoch = previous !== undefined && previous.producerEpoch === producerEpoch
    const open = previous?.currentTxnFirstOffset ?? -1
    if (isControlBatch(bytes, at)) {
      if (open >= 0) this.#unstable.ended(open, batchBaseOffset(bytes, at))
      this.#producers.set(producerId, {
        producerId,
        producerEpoch: Math.max(producerEpoch, previous?.producerEpoch ?? -1),
        coordinatorEpoch: Math.max(markerIn(bytes, at)?.coordinatorEpoch ?? -1, previous?.coordinatorEpoch ?? -1),
        lastTimestamp: timestamp,
        heardMs: nowMs,
        currentTxnFirstOffset: -1,
        batches: sameEpoch ? previous.batches : [],
      })
      return previous
    }
    const batch: ProducerBatch = {
      lastSequence: batchLastSequence(bytes, at),
      lastOffset: batchLastOffset(bytes, at),
      offsetDelta: batchLastOffsetDelta(bytes, at),
      timestamp,
    }
    const kept = sameEpoch ? previous.batches : []
    const begins = open < 0 && isTransactionalBatch(bytes, at)
    if (begins) this.#unstable.began(batchBaseOffset(bytes, at))
    this.#producers.set(producerId, {
      producerId,
      producerEpoch,
      coordinatorEpoch: previous?.coordinatorEpoch ?? -1,
      lastTimestamp: timestamp,
      heardMs: nowMs,
      currentTxnFirstOffset: begins ? batchBaseOffset(bytes, at) : open,
      batches: withBatch(kept, batch),
    })
    return previous
  }

  /** Forgets the producers of another cluster, for a batch with `isProducerReset`. Returns them, for `restore`. */
  reset(): ProducerEntry[] {
    const gone = [...this.#producers.values()].filter(({ currentTxnFirstOffset }) => currentTxnFirstOffset < 0)
    for (const { producerId } of gone) this.#producers.delete(producerId)
    return gone
  }

  #takeInId(producerId: number): void {
    if (producerId > this.#largestId && Number.isSafeInteger(producerId)) this.#largestId = producerId
  }

  /** The transaction that this marker has aborted, if any. `previous`: what `record` returned for the marker. */
  abortedBy(bytes: Uint8Array, at: number, previous: ProducerEntry | undefined): AbortedTransaction | undefined {
    const firstOffset = previous?.currentTxnFirstOffset ?? -1
    if (firstOffset < 0 || !isControlBatch(bytes, at) || markerIn(bytes, at)?.isCommit !== false) return undefined
    const lastOffset = batchBaseOffset(bytes, at)
    const firstOpen = this.#unstable.firstOpen()
    const lastStableOffset = firstOpen < 0 ? lastOffset + 1 : firstOpen
    return { producerId: batchProducerId(bytes, at), firstOffset, lastOffset, lastStableOffset }
  }

  /** Undoes `record`. */
  restore(producerId: number, previous: ProducerEntry | undefined): void {
    const openBefore = previous?.currentTxnFirstOffset ?? -1
    const openNow = this.#producers.get(producerId)?.currentTxnFirstOffset ?? -1
    if (openBefore < 0 && openNow >= 0) this.#unstable.undoBegin(openNow)
    else if (openBefore >= 0 && openNow < 0) this.#unstable.undoEnd(openBefore)
    if (previous !== undefined) {
      this.#producers.set(producerId, previous)
      return
    }
    const undone = this.#producers.get(producerId)
    this.#producers.delete(producerId)
    const first = undone?.batches[0]
    if (first !== undefined) this.#awaited.awaitFrom(producerId, undone!.producerEpoch, firstSequence(first))
  }

  /**
   * Removes producers without a request for `expirationMs` and without an open transaction. Returns their number.
   *
   * Units:  `nowMs` is monotonic time; `wallMs` is compared with timestamps.
   */
  expire(nowMs: number, expirationMs: number, wallMs: number): number {
    const before = this.#producers.size
    const silent: ProducerEntry[] = []
    for (const entry of this.#producers.values()) {
      if (entry.currentTxnFirstOffset >= 0) continue
      if (nowMs - entry.heardMs >= expirationMs) this.#producers.delete(entry.producerId)
      else if (entry.heardMs <= this.loadedMs && wallMs - entry.lastTimestamp >= expirationMs) silent.push(entry)
    }
    if (silent.length > silentProducersMax) {
      silent.sort((a, b) => lastOffsetOf(b) - lastOffsetOf(a))
      for (const { producerId } of silent.slice(silentProducersMax)) this.#producers.delete(producerId)
    }
    this.expiredSinceSnapshot += before - this.#producers.size
    return before - this.#producers.size
  }

  clear(): void {
    this.#producers.clear()
    this.#unstable.clear()
    this.#awaited.clear()
  }

  /** Copies the awaited batches of another replica, which this one replaces. */
  awaitLike(other: ProducerState): void {
    this.#awaited.replaceWith(other.#awaited)
  }

  /** Takes the state of `other`. */
  replaceWith(other: ProducerState): void {
    this.#producers.clear()
    this.loadedMs = other.loadedMs
    this.#largestId = Math.max(this.#largestId, other.#largestId)
    for (const entry of other.entries()) this.#producers.set(entry.producerId, entry)
    this.#unstable.replaceWith(other.#unstable)
  }

  /**
   * The content of Kafka's snapshot file. Kafka writes only the last batch of each producer. Ottla writes one entry per
   * remembered batch, oldest first, so that retries are recognised after a restart. Kafka's reader keeps the last entry
   * of each producer, so it gets the same state as before.
   */
  encodeSnapshot(): Buffer {
    this.expiredSinceSnapshot = 0
    let count = 0
    for (const { batches } of this.#producers.values()) count += Math.max(1, batches.length)
    const writer = new Writer(snapshotHeaderBytes + count * snapshotEntryBytes)
    writer.int16(producerSnapshotVersion)
    writer.int32(0)
    writer.int32(count)
    for (const entry of this.#producers.values()) {
      const batches = entry.batches.length === 0 ? [undefined] : entry.batches
      for (const [slot, batch] of batches.entries()) {
        writer.int64(entry.producerId)
        writer.int16(entry.producerEpoch)
        writer.int32(batch?.lastSequence ?? -1)
        writer.int64(batch?.lastOffset ?? -1)
        writer.int32(batch?.offsetDelta ?? 0)
        writer.int64(slot === batches.length - 1 ? entry.lastTimestamp : (batch?.timestamp ?? -1))
        writer.int32(entry.coordinatorEpoch)
        writer.int64(entry.currentTxnFirstOffset)
      }
    }
    const bytes = writer.finishBuffer()
    bytes.writeUInt32BE(crc32c(bytes, 6), 2)
    return bytes
  }

  /**
   * The state in a snapshot file. Undefined: its checksum, version or size is wrong. `nowMs`: monotonic time from which
   * on the age of all producers counts.
   */
  static decodeSnapshot(bytes: Buffer, nowMs = 0): ProducerState | undefined {
    if (bytes.length < snapshotHeaderBytes) return undefined
    const reader = new Reader(bytes)
    const version = reader.int16()
    const checksum = reader.uint32()
    const count = reader.int32()
    if (version !== producerSnapshotVersion || checksum !== crc32c(bytes, 6)) return undefined
    if (count < 0 || reader.remaining !== count * snapshotEntryBytes) return undefined
    const state = new ProducerState(nowMs)
    for (let index = 0; index < count; index++) {
      const producerId = reader.int64()
      const producerEpoch = reader.int16()
      const lastSequence = reader.int32()
      const lastOffset = reader.int64()
      const offsetDelta = reader.int32()
      const timestamp = reader.int64()
      const coordinatorEpoch = reader.int32()
      const currentTxnFirstOffset = reader.int64()
      state.#takeInId(producerId)
      const earlier = state.#producers.get(producerId)
      const kept = earlier?.producerEpoch === producerEpoch ? earlier.batches : []
      state.#producers.set(producerId, {
        producerId,
        producerEpoch,
        coordinatorEpoch,
        lastTimestamp: timestamp,
        heardMs: nowMs,
        currentTxnFirstOffset,
        batches: lastOffset < 0 ? [] : withBatch(kept, { lastSequence, lastOffset, offsetDelta, timestamp }),
      })
    }
    const open = [...state.#producers.values()].flatMap(({ currentTxnFirstOffset: first }) => (first < 0 ? [] : first))
    for (const firstOffset of open.sort((a, b) => a - b)) state.#unstable.began(firstOffset)
    return state
  }
}

/** The batch that ends the mirroring of a partition (KIP-1279). Other control batches of topics have a producer id. */
export const isProducerReset = (bytes: Uint8Array, at: number): boolean =>
  isControlBatch(bytes, at) && batchProducerId(bytes, at) < 0

const lastOffsetOf = ({ batches }: ProducerEntry): number => batches.at(-1)?.lastOffset ?? -1

/** The result of a transaction, as its coordinator sends it to the leader of a partition. */
export interface TransactionMarker {
  readonly producerId: number
  readonly producerEpoch: number
  readonly isCommit: boolean
  readonly coordinatorEpoch: number
  readonly transactionVersion: number
}

/** Decodes a marker. Undefined: the batch is another control batch, or its record is not in `bytes`. */
export function markerIn(
  bytes: Uint8Array,
  at: number,
): Pick<TransactionMarker, "isCommit" | "coordinatorEpoch"> | undefined {
  // Compaction may have removed the record.
  if (batchRecordCount(bytes, at) === 0) return undefined
  // Brokers write markers uncompressed, with one record: length, attributes, two deltas, key (version, type), value
  // (version, epoch).
  try {
    const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength)
    const reader = new Reader(buffer, at + batchHeaderBytes)
    reader.varint()
    reader.int8()
    reader.varlong()
    reader.varint()
    const keyBytes = reader.varint()
    if (keyBytes < 4) return undefined
    reader.int16()
    const type = reader.int16()
    reader.take(keyBytes - 4)
    if (type !== controlRecordTypes.abort && type !== controlRecordTypes.commit) return undefined
    if (reader.varint() < 6) return undefined
    reader.int16()
    return { isCommit: type === controlRecordTypes.commit, coordinatorEpoch: reader.int32() }
  } catch {
    return undefined
  }
}
