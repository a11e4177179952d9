/**
 * The position of a consumer in one partition, and the batches that were read ahead.
 *
 * Records are decoded when they are returned. After a seek, responses to earlier requests are ignored. Invariant: an
 * error never moves the position. An unreadable record causes the same error until the next seek.
 */
import { type AbortedTransaction, AbortedTransactions } from "../../core/protocol/aborted-transactions.js"
import { DecompressError } from "../../core/protocol/compression/compression.js"
import { isForOtherGroup } from "../../core/protocol/job-headers.js"
import { batchEnd, hasValidChecksum, recordsOf } from "../../core/protocol/record-batch.js"
import { beyondBudgetText } from "../../core/protocol/record-outline.js"
import {
  attributeBits,
  batchAttributes,
  batchBaseOffset,
  batchBytes,
  batchCompression,
  batchLastOffset,
  batchLeaderEpoch,
  isControlBatch,
} from "../../core/protocol/batch-header.js"
import { UnreadableError } from "../errors.js"
import type { ConsumerRecord } from "../record.js"
import { type RecordSample, sampleOf } from "./record-samples.js"
import { type TopicLife, unknownLife } from "./topic-life.js"
import type { Reset } from "../options/options.js"

interface Buffered {
  readonly records: Buffer
  /** Aborted transactions in these batches. */
  readonly aborted: readonly AbortedTransaction[]
  /** End of the last complete batch. A truncation can reduce it. */
  end: number
  /** The offset after that batch. */
  nextOffset: number
  /** Why the bytes after the last batch cannot be read. */
  problem: string | undefined
}

/** Which records are returned, and whether they are verified. */
export interface ReadingRules {
  /** Returns only records of committed transactions. The broker returns no records of open transactions then. */
  readonly isReadCommitted: boolean
  readonly checkCrcs: boolean
  /** Leaves out what a redrive has appended for another group than this one. */
  readonly groupId?: string | undefined
  /** Leaves out the records with this or a later timestamp. */
  readonly beforeMs?: number | undefined
  /** `Env.recordBytesMax`. A record beyond it is unreadable. */
  readonly recordBytesMax?: number | undefined
  /** Called when the program seeks in a partition, or stops or continues to read it. */
  readonly changed?: (position: Position) => void
  /** Called when `openBytes` has changed by this amount. */
  readonly opened?: (position: Position, addedBytes: number) => void
  /** Called before reading passes offsets that compaction has removed. */
  readonly jumped?: (jump: Jump) => void
}

/** Reading continues at another offset than the next one, because the log does not have that. */
export interface Jump {
  readonly partition: number
  readonly from: number
  readonly to: number
  /** "lost": the log has lost records that were read, and reading goes back. */
  readonly why: "deleted" | "compacted" | "lost"
}

/** Offsets from `start` up to, but not including, `end`. */
export interface OffsetRange {
  readonly start: number
  readonly end: number
}

/** Records that a group has processed although earlier ones are not finished. */
export interface FinishedRecords {
  /** In ascending order. */
  readonly ranges: readonly OffsetRange[]
  /** None of them has a higher leader epoch. A record with a higher one replaces a record that the log has lost. */
  readonly leaderEpoch: number
}

/** Only this record is unreadable, and not the rest of its batch. */
class OversizedRecord extends Error {
  constructor(
    readonly offset: number,
    bytesMax: number,
  ) {
    super(beyondBudgetText(bytesMax))
  }
}

export class Position {
  /** Offset of the next fetch request. Undefined: not known yet. */
  fetchOffset: number | undefined
  /** Offset of the next record to return. */
  offset = -1
  /** Offset of the first record that a poll has taken and is still decoding. */
  decodingFrom: number | undefined
  /** Offset of the first record of the last poll, while the program may still be processing it. */
  pendingFrom: number | undefined
  /** A compressed batch may be among those in memory. */
  isCompressed = false
  /** Set until the offset for this start is known. */
  reset: Reset | undefined
  /** The position before this reset, if the reason is that the partition does not have that offset. */
  missingOffset: number | undefined
  /**
   * No record was as new as this start time. Reading starts at the end only if that still holds when the end is known,
   * because a record may have arrived in between.
   */
  search: { readonly time: Reset; readonly endOffset?: number } | undefined
  /** No record at or after this offset is returned. */
  endOffset = Number.POSITIVE_INFINITY
  /** Positions whose offsets are requested before reading continues. Each can reduce `endOffset`. */
  readonly unknownEnds: Reset[] = []
  /** The highest offset that a broker has returned for such a request. */
  foundOffset = -1
  #isPaused = false
  /**
   * The consumer returns no records of this partition for now: it is being moved to another member, or too many of its
   * records are being processed.
   */
  isHeld = false
  #isDelayed = false
  /** A request for this partition is in flight. */
  isAsked = false

  /** A closer follower to read from (KIP-392), and until when it is used. */
  preferredReplica: { readonly nodeId: number; readonly untilMs: number } | undefined
  /** No request is sent before this monotonic time. */
  blockedUntilMs = 0
  highWatermark = -1
  lastStableOffset = -1
  logStartOffset = -1
  /** Leader epoch of the last returned record, and so of everything before `offset`. -1: not known. */
  offsetEpoch = -1
  /**
   * Leader epoch of the last batch that was read. A leader whose log does not contain it returns where the logs
   * diverge.
   */
  lastEpoch = -1
  /** Increased by every seek. */
  generation = 0
  /** The first record that was read, and the first one of the last response. */
  readonly samples: RecordSample[] = []
  #finished: FinishedRecords | undefined
  /** Index of the first range of `#finished` that may contain the next record. */
  #rangeIndex = 0
  #buffered: Buffered[] = []
  #bytes = 0
  #openBytes = 0
  #reading: Iterator<ConsumerRecord> | undefined
  /** Start of the current batch in the first element of `#buffered`. */
  #batchAt = 0
  /** Why the next record cannot be read. */
  #failure: UnreadableError | undefined
  /** Why the broker cannot send the records after `#buffered`. They are requested again in the meantime. */
  #refusal: UnreadableError | undefined

  constructor(
    readonly topic: string,
    readonly partition: number,
    private readonly rules: ReadingRules,
    /** The topic that the offsets belong to. */
    readonly life: TopicLife = unknownLife(),
  ) {}

  get isPaused(): boolean {
    return this.#isPaused
  }

  set isPaused(isPaused: boolean) {
    this.#isPaused = isPaused
    this.rules.changed?.(this)
  }

  /** It is held behind a record that fails or hangs. Its memory is better used for other partitions. */
  get isDelayed(): boolean {
    return this.#isDelayed
  }

  set isDelayed(isDelayed: boolean) {
    this.#isDelayed = isDelayed
    this.rules.changed?.(this)
  }

  get bufferedBytes(): number {
    return this.#bytes
  }

  /** Without the batches that are read, although their response is still in memory. */
  get unreadBytes(): number {
    return this.#bytes - (this.#reading === undefined ? 0 : this.#batchAt)
  }

  /** The decompressed size of the batch that is being read. 0: there is none, or it is not compressed. */
  get openBytes(): number {
    return this.#openBytes
  }

  get memoryBytes(): number {
    return this.#bytes + this.#openBytes
  }

  #setOpen(bytes: number): void {
    const before = this.#openBytes
    this.#openBytes = bytes
    if (before + bytes > 0) this.rules.opened?.(this, bytes - before)
  }

  /** Frees the decompressed batch. `next` decompresses it again. */
  closeBatch(): void {
    this.#reading = undefined
    this.#setOpen(0)
  }

  /** The largest number of records that can be in memory. Markers and compacted records have offsets too. */
  get bufferedOffsets(): number {
    return this.hasBuffered ? Math.max(0, Math.min(this.fetchOffset!, this.endOffset) - this.offset) : 0
  }

  get hasBuffered(): boolean {
    return this.#reading !== undefined || this.#buffered.length > 0
  }

  /** `next` returns a record or throws an error. */
  get hasNext(): boolean {
    return this.hasBuffered || this.#refusal !== undefined
  }

  /** The position whose offset must be requested before the next fetch. */
  get unknown(): Reset | undefined {
    return this.unknownEnds[0] ?? this.reset
  }

  /** False: the position may be after the end of the log. A fetch tells, and resets the position if it is. */
  get isInLog(): boolean {
    return this.offset <= Math.max(this.foundOffset, this.highWatermark)
  }

  /** All records before `endOffset` were returned. */
  get isAtEnd(): boolean {
    return this.unknown === undefined && this.offset >= this.endOffset && this.isInLog
  }

  /** An open transaction hides the next record before `endOffset`. */
  get waitsForTransaction(): boolean {
    const { offset, endOffset, lastStableOffset } = this
    if (!this.rules.isReadCommitted || this.unknown !== undefined || !Number.isFinite(endOffset)) return false
    return lastStableOffset >= 0 && lastStableOffset <= offset && offset < Math.min(endOffset, this.highWatermark)
  }

  /** Offset after the records that the program has got. Nothing beyond it may be committed. */
  get returnedOffset(): number {
    return Math.min(this.decodingFrom ?? this.offset, this.offset)
  }

  /** Records that are skipped, until the next seek. */
  get finished(): FinishedRecords | undefined {
    return this.#finished
  }

  set finished(finished: FinishedRecords | undefined) {
    this.#finished = finished
    this.#rangeIndex = 0
  }

  #isFinished(offset: number, { ranges }: FinishedRecords): boolean {
    while (this.#rangeIndex < ranges.length && ranges[this.#rangeIndex]!.end <= offset) this.#rangeIndex++
    return offset >= (ranges[this.#rangeIndex]?.start ?? Number.POSITIVE_INFINITY)
  }

  /** The next records cannot be read, so no more are requested. */
  get isStuck(): boolean {
    return this.#failure !== undefined || this.#buffered.at(-1)?.problem !== undefined
  }

  /** Number of readable records that were not returned yet. Undefined: no leader has responded yet. */
  get lag(): number | undefined {
    const endOffset = this.rules.isReadCommitted ? this.lastStableOffset : this.highWatermark
    return endOffset < 0 || this.offset < 0 ? undefined : Math.max(0, endOffset - this.offset)
  }

  /**
   * `leaderEpoch`: epoch of the record before the offset, if it is known. A leader whose log does not contain it
   * reports this.
   */
  seek(offset: number, leaderEpoch = -1): void {
    this.#forget()
    this.reset = undefined
    this.offset = this.fetchOffset = offset
    this.offsetEpoch = this.lastEpoch = leaderEpoch
  }

  /**
   * An epoch with which a leader can check whether its log contains the records before the offset. -1: they were not
   * read. The epoch may be higher than that of the record before. If the leader has lost that epoch, it returns where
   * the logs diverge, and a position before that offset does not change.
   */
  epochFor(offset: number): number {
    return offset <= this.offset ? this.offsetEpoch : -1
  }

  /** Moves forward within the records in memory. False: the offset is not among them, and nothing has changed. */
  skipTo(offset: number): boolean {
    if (this.isStuck || offset < this.offset || offset > (this.fetchOffset ?? -1)) return false
    if (offset > this.offset) this.offsetEpoch = -1
    this.offset = offset
    return true
  }

  /** Moves back without reading the finished records again. Records that were read ahead are dropped. */
  rewind(offset: number, finished = this.#finished): void {
    this.seek(offset, this.epochFor(offset))
    this.finished = finished
  }

  resetTo(reset: Reset, missingOffset?: number): void {
    this.#forget()
    this.missingOffset = missingOffset
    this.reset = reset
    this.fetchOffset = undefined
  }

  #forget(): void {
    this.generation++
    this.rules.changed?.(this)
    this.#dropBuffered()
    this.search = undefined
    this.#failure = undefined
    this.#refusal = undefined
    this.#finished = undefined
    this.lastEpoch = -1
  }

  #dropBuffered(): void {
    this.#buffered = []
    this.#bytes = 0
    this.closeBatch()
  }

  /** Adds the batches of a response and its list of aborted transactions. Returns the number of bytes. */
  add(records: Buffer, aborted: readonly AbortedTransaction[] = []): number {
    this.#refusal = undefined
    if (records.length === 0) return 0
    let end = 0
    let nextOffset = this.fetchOffset!
    let next = batchEnd(records, end)
    this.isCompressed &&= this.hasBuffered
    for (; typeof next === "number"; next = batchEnd(records, end)) {
      nextOffset = batchLastOffset(records, end) + 1
      this.lastEpoch = batchLeaderEpoch(records, end)
      this.isCompressed ||= batchCompression(records, end) !== 0
      end = next
    }
    // The last batch of a response may be incomplete, the first one is always complete.
    const problem =
      next === "malformed"
        ? "the bytes there are not a record batch"
        : end === 0
          ? "the broker sent only a part of the record batch there"
          : undefined
    this.#buffered.push({ records, aborted, end, nextOffset, problem })
    this.#bytes += records.length
    this.fetchOffset = nextOffset
    return records.length
  }

  /**
   * The broker has reported that the next batch is damaged. The error is thrown after the records that were read
   * before.
   */
  refused(why: string): void {
    const offset = this.fetchOffset!
    this.#refusal = new UnreadableError("CORRUPT_MESSAGE", this, BigInt(offset), BigInt(offset + 1), why)
  }

  /**
   * The leader's log differs from `endOffset` on, so the records that were read ahead from there are dropped. `epoch`:
   * the last epoch that both logs contain.
   * Returns false if the position itself was after `endOffset` and has moved back.
   */
  truncate(epoch: number, endOffset: number): boolean {
    this.#finished = undefined
    if (this.offset > endOffset) {
      this.seek(endOffset, epoch)
      return false
    }
    const isShared = (bytes: Buffer, at: number) =>
      batchLeaderEpoch(bytes, at) <= epoch && batchLastOffset(bytes, at) < endOffset
    const kept: Buffered[] = []
    this.fetchOffset = this.offset
    this.lastEpoch = Math.min(this.offsetEpoch, epoch)
    for (const each of this.#buffered) {
      const { records } = each
      const from = each === this.#buffered[0] && this.#reading !== undefined ? this.#batchAt : 0
      let at = from
      while (at < each.end && isShared(records, at)) {
        this.fetchOffset = batchLastOffset(records, at) + 1
        this.lastEpoch = batchLeaderEpoch(records, at)
        at += batchBytes(records, at)
      }
      const isWhole = at === each.end && each.problem === undefined
      if (at > from) kept.push(each)
      if (isWhole) continue
      each.end = at
      each.nextOffset = this.fetchOffset
      each.problem = undefined
      break
    }
    if (kept[0] !== this.#buffered[0]) this.closeBatch()
    this.#buffered = kept
    this.#bytes = kept.reduce((sum, { records }) => sum + records.length, 0)
    return true
  }

  /**
   * Returns the next record. Undefined: there is none in memory. Errors: UnreadableError, for each call until the next
   * seek.
   */
  next(): ConsumerRecord | undefined {
    if (this.#failure !== undefined) throw this.#failure
    for (;;) {
      if (this.#reading === undefined) {
        const first = this.#buffered[0]
        if (first === undefined) {
          if (this.#refusal !== undefined) throw this.#refusal
          return undefined
        }
        this.#reading = this.#records(first)
      }
      let next: IteratorResult<ConsumerRecord>
      try {
        next = this.#reading.next()
      } catch (error) {
        this.#failure = this.#unreadable(error)
        throw this.#failure
      }
      if (next.done !== true) {
        this.offset = Number(next.value.offset) + 1
        return next.value
      }
      this.closeBatch()
      this.#bytes -= this.#buffered.shift()!.records.length
    }
  }

  *#records(buffered: Buffered): Generator<ConsumerRecord> {
    const { topic, partition } = this
    const { isReadCommitted, checkCrcs, recordBytesMax, groupId, beforeMs } = this.rules
    let isSampled = false
    const { records: bytes, aborted } = buffered
    const transactions = isReadCommitted ? new AbortedTransactions(aborted) : undefined
    const decompressed = (size: number): void => this.#setOpen(size)
    for (let at = 0, end: number; at < buffered.end; at = end) {
      if (this.offset >= this.endOffset) return
      this.#batchAt = at
      end = at + batchBytes(bytes, at)
      if (checkCrcs && !hasValidChecksum(bytes, at, end)) {
        // After a seek past a damaged batch, a broker that trusts its header may send it again.
        const followingOffset = this.#followingOffset(at)
        if (followingOffset !== undefined && followingOffset <= this.offset) continue
        throw new Error("the checksum of its record batch does not match")
      }
      // Also for batches before the position, because they may start or end a transaction.
      const isAborted = transactions?.passes(bytes, at, end) === true
      const nextOffset = batchLastOffset(bytes, at) + 1
      if (nextOffset <= this.offset) continue
      const leaderEpoch = batchLeaderEpoch(bytes, at)
      if (this.#finished !== undefined && leaderEpoch > this.#finished.leaderEpoch) this.#finished = undefined
      const hasAppendTime = (batchAttributes(bytes, at) & attributeBits.logAppendTime) !== 0
      const hasRecords = !isAborted && !isControlBatch(bytes, at)
      if (hasRecords)
        for (const view of recordsOf(bytes, at, undefined, decompressed, recordBytesMax)) {
          const { offset, timestamp, key, value, headers } = view
          if (offset < this.offset) continue
          if (offset >= this.endOffset) {
            this.offset = Math.max(this.offset, this.endOffset)
            return
          }
          if (this.#finished !== undefined && this.#isFinished(offset, this.#finished)) continue
          if (view.isOutline) throw new OversizedRecord(offset, recordBytesMax!)
          if (offset > this.offset) this.#compactedUpTo(offset)
          this.offsetEpoch = leaderEpoch
          const record = { topic, partition, offset: BigInt(offset), timestamp, key, value, headers }
          if (!isSampled) this.samples[Math.min(1, this.samples.length)] = sampleOf(record)
          isSampled = true
          const isLate = beforeMs !== undefined && timestamp >= beforeMs
          if (isLate || (groupId !== undefined && isForOtherGroup(record, groupId))) this.offset = offset + 1
          else yield hasAppendTime ? { ...record, timestampType: "LogAppendTime" } : record
        }
      // Also skips offsets that compaction has removed or that belong to a transaction.
      if (nextOffset < this.offset) continue
      const holeEnd = hasRecords ? nextOffset : batchBaseOffset(bytes, at)
      if (holeEnd > this.offset) this.#compactedUpTo(holeEnd)
      this.offset = nextOffset
      this.offsetEpoch = leaderEpoch
    }
    this.#batchAt = buffered.end
    if (buffered.problem !== undefined) throw new Error(buffered.problem)
  }

  /** The `finished` records of a group look the same, but nothing watches the jumps of a group. */
  #compactedUpTo(to: number): void {
    this.rules.jumped?.({ partition: this.partition, from: this.offset, to, why: "compacted" })
  }

  /** Start offset of the batch after the one at `at`. Undefined: it is not in memory. */
  #followingOffset(at: number): number | undefined {
    const [{ records, end }, following] = this.#buffered as [Buffered, ...Buffered[]]
    const next = at < end ? at + batchBytes(records, at) : end
    if (next < end) return batchBaseOffset(records, next)
    return following !== undefined && following.end > 0 ? batchBaseOffset(following.records) : undefined
  }

  /** Offset at which reading can continue, as far as it is known. The header of the unreadable batch may be wrong. */
  #offsetAfterUnreadable(): number {
    const at = this.#batchAt
    const { records, end } = this.#buffered[0]!
    const offset = this.#followingOffset(at) ?? (at < end ? batchLastOffset(records, at) + 1 : 0)
    const isBeyondEnd = this.highWatermark > this.offset && offset > this.highWatermark
    return Math.max(this.offset + 1, isBeyondEnd ? this.highWatermark : offset)
  }

  #unreadable(error: unknown): UnreadableError {
    const cause = error instanceof Error ? error.cause : undefined
    const isMissing = cause instanceof DecompressError && cause.kind === "unavailable"
    const nextOffset = error instanceof OversizedRecord ? error.offset + 1 : this.#offsetAfterUnreadable()
    const code = isMissing ? "UNSUPPORTED_COMPRESSION_TYPE" : "CORRUPT_MESSAGE"
    const why = error instanceof Error ? error.message : String(error)
    return new UnreadableError(code, this, BigInt(this.offset), BigInt(nextOffset), why, error)
  }
}
