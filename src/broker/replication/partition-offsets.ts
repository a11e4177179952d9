/**
 * How far the records of one partition replica are safe, committed, stable and deleted, and the requests that wait for
 * it.
 *
 * The high watermark never decreases. `log/log` has the records, and `leader-state` the rules of the in-sync set.
 * The methods here are called when one of them has changed.
 */
import type { Offset } from "../../core/base/ids.js"
import type { ErrorCode } from "../../core/protocol/errors.js"
import type { Reason } from "../storage/deletion/deletion-reasons.js"
import type { Log } from "../storage/log/log.js"
import { AdvanceListeners } from "./advance-listeners.js"
import type { LeaderState, ReplicaBrokers } from "./leader-state.js"
import { OffsetWaiters } from "./waiters.js"

/** The replica with these offsets. */
export interface MeasuredReplica {
  /** Another one after the replica has moved to another directory. */
  readonly log: Log
  /** Undefined: this replica does not lead. */
  readonly leadership: LeaderState | undefined
  /** A replica that follows must report its offsets to the leader. */
  followerAdvanced(): void
  /** See `Partition.assert`. */
  assert(holds: boolean, meaning: string): void
}

export class PartitionOffsets {
  /** Requests that wait until their records are committed (acks=all). */
  readonly acknowledged = new OffsetWaiters()
  /** Fetch requests that wait for records. */
  readonly readers: AdvanceListeners
  #safeHere: OffsetWaiters | undefined
  #deletedEverywhere: OffsetWaiters | undefined
  /** The last one that was reported to the readers. */
  #reportedLogStartOffset: Offset

  constructor(
    private readonly replica: MeasuredReplica,
    private readonly brokers: ReplicaBrokers,
  ) {
    this.readers = new AdvanceListeners(replica)
    this.#reportedLogStartOffset = replica.log.logStartOffset
  }

  /** For acks=1: requests that wait until their records are safe on this replica, whether or not others have them. */
  get safeHere(): OffsetWaiters {
    return (this.#safeHere ??= new OffsetWaiters())
  }

  /** For DeleteRecords: requests that wait until no live replica has records below an offset. */
  get deletedEverywhere(): OffsetWaiters {
    return (this.#deletedEverywhere ??= new OffsetWaiters())
  }

  /**
   * The records below it are safe on this replica by the topic's flush policy: on the disk, in the file, or in memory.
   */
  get locallySafeOffset(): Offset {
    const { log } = this.replica
    const { flushPolicy } = log.config
    if (flushPolicy === "flush") return log.flushedOffset
    return flushPolicy === "replicated" ? Math.max(log.segmentOffset, log.flushedOffset) : log.logEndOffset
  }

  /** Consumers never see records above it. */
  get highWatermark(): Offset {
    return this.replica.log.highWatermark
  }

  /** The end of the records that read_committed consumers may read. */
  get lastStableOffset(): Offset {
    return this.replica.log.lastStableOffset
  }

  /** No live replica has records below it. */
  get lowWatermark(): Offset {
    const { leadership, log } = this.replica
    return leadership?.lowWatermark(log.logStartOffset, this.brokers) ?? log.logStartOffset
  }

  /** Whether this leader knows all earlier committed records: its high watermark has reached the start of its epoch. */
  get knowsCommitted(): boolean {
    const { leadership } = this.replica
    return leadership === undefined || this.highWatermark >= leadership.epochStartOffset
  }

  /** The leader has appended records up to `endOffset`. */
  appended(endOffset: Offset, bytes: number): void {
    this.readers.appended(endOffset, bytes)
    if (this.replica.log.config.flushPolicy === "memory") this.logAdvanced()
  }

  /** The log has written or synced more records, or its start offset has changed. */
  logAdvanced(): void {
    if (this.replica.log.logStartOffset !== this.#reportedLogStartOffset) this.#logStartMoved()
    if (this.replica.leadership === undefined) {
      this.replica.followerAdvanced()
      return
    }
    this.readers.written()
    this.#safeHere?.reached(this.locallySafeOffset)
    this.advanceHighWatermark()
  }

  /**
   * Moves the high watermark up to the smallest safe offset of the in-sync replicas. Has no effect on a replica that
   * does not lead.
   *
   * Called when the safe offset of this log, the reported position of a follower or the in-sync set has changed. If
   * this replica is the only one, its own offset counts. Below min ISR the high watermark does not move (KIP-966). So a
   * replica that was removed from the in-sync set since then still has all committed records.
   */
  advanceHighWatermark(): void {
    const { leadership, log } = this.replica
    if (leadership === undefined || leadership.isUnderMinIsr(log.config.minInsyncReplicas)) return
    const offset = leadership.committableOffset(this.locallySafeOffset, log.writtenOffset, this.brokers)
    if (offset <= log.highWatermark) return
    this.replica.assert(offset <= this.locallySafeOffset, "acknowledged records must be safe on the leader")
    this.replica.assert(leadership.isOnAllInSync(offset), "acknowledged records must be safe on all in-sync replicas")
    log.updateHighWatermark(offset)
    this.replica.assert(log.highWatermark === offset, "acknowledged records must be below the high watermark")
    this.acknowledged.reached(offset)
    this.readers.committed()
  }

  /**
   * Applies the leader's high watermark, at most up to this log's end. It never decreases, because a new leader may not
   * know the newest one yet.
   */
  followHighWatermark(offset: Offset): void {
    const { log } = this.replica
    const before = log.highWatermark
    if (offset <= before) return
    log.updateHighWatermark(offset)
    this.replica.assert(log.highWatermark >= before, "only a truncation lowers the high watermark")
    if (log.highWatermark > before) this.readers.committed()
  }

  /** Deletes the records below `offset`. Returns false if it is above the high watermark. */
  deleteBefore(offset: Offset, reason: Reason): boolean {
    if (!this.replica.log.maybeIncrementLogStartOffset(offset, reason)) return false
    this.#logStartMoved()
    return true
  }

  #logStartMoved(): void {
    const { logStartOffset } = this.replica.log
    if (logStartOffset === this.#reportedLogStartOffset) return
    this.#reportedLogStartOffset = logStartOffset
    this.readers.changed()
    if (this.replica.leadership === undefined) this.replica.followerAdvanced()
    else this.lowWatermarkMoved()
  }

  /** A replica may have deleted records, or a broker may have been fenced. */
  lowWatermarkMoved(): void {
    const waiting = this.#deletedEverywhere
    if (waiting !== undefined && waiting.size > 0) waiting.reached(this.lowWatermark)
  }

  /** Appends from `endOffset` on were undone. */
  lost(endOffset: Offset, error: ErrorCode): void {
    this.readers.changed()
    this.#failAppends(endOffset + 1, error)
  }

  /** The waiting requests cannot be served here any more. */
  fail(error: ErrorCode): void {
    this.#failAppends(0, error)
    this.#deletedEverywhere?.failed(0, error)
  }

  #failAppends(fromOffset: Offset, error: ErrorCode): void {
    this.acknowledged.failed(fromOffset, error)
    this.#safeHere?.failed(fromOffset, error)
  }
}
