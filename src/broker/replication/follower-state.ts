/**
 * The fetch state of one followed partition: what was reported to its leader, and whether the partition may be fetched
 * now.
 *
 * Records are accepted only in a response to a request that reported the current end of the log, in the current leader
 * epoch. `truncationOffset` decides where a log is truncated that differs from the leader's.
 */
import type { LeaderEpoch, Offset } from "../../core/base/ids.js"
import type { Log } from "../storage/log/log.js"
import type { EpochEndOffset } from "../storage/log/leader-epoch-cache.js"
import type { Partition } from "./partition.js"

/** Fetches from one leader. */
export interface Fetcher {
  /** The partition may be fetched again, or has changes to report. */
  ready(state: FollowerState, isUrgent: boolean): void
  /** Does not fetch the partition before the time is over. */
  block(state: FollowerState, delayMs: number): void
}

export const neverReported = Number.POSITIVE_INFINITY

export class FollowerState {
  /** Undefined: there is no leader to fetch from. */
  fetcher: Fetcher | undefined
  leaderEpoch: LeaderEpoch
  /** The log is being truncated, or the leader is being asked where to truncate. */
  isTruncating = false
  /** Monotonic time until which the partition is not fetched after an error. Infinity: until newer metadata arrives. */
  blockedUntilMs = 0
  /** Pause after the last error; 0 after a success. */
  backoffMs = 0
  /**
   * The first request whose reported position is still valid: the leader epoch is the same, and the log has only grown
   * since.
   */
  reportedIn = neverReported
  reportedOffset: Offset = -1
  /** The first request that reported `reportedOffset`. Earlier ones reported `#reportedOffsetBefore`. */
  #offsetReportedIn = neverReported
  #reportedOffsetBefore: Offset = -1
  reportedSafeOffset: Offset = -1
  /** The log whose positions were reported. A replica that has moved to another directory reports them again. */
  #reportedLog: Log | undefined
  reportedLogStartOffset: Offset = -1
  /** The leader epoch of the last report. */
  reportedLeaderEpoch: LeaderEpoch = -1
  /** The last request of its fetcher that reported the partition. */
  lastReportedIn = 0
  /** Whether the in-sync set of the metadata includes this replica. */
  isMember = false
  /**
   * The replica has had all committed records since it began to follow in this epoch, or since it left the in-sync set.
   * When it reports its position, it may join the in-sync set.
   */
  hasCaughtUp = false
  /** It is moving between two fetchers of the same leader, in the same epoch. */
  isHandedOver = false
  /** Whether the leader's fetch session includes the partition. */
  isInSession = false
  /** Whether the partition is queued for the next request. */
  isQueued = false
  /** Whether the log has records that are not safe yet on this broker. */
  isUnsafe = false
  /** The leader's high watermark, which may be higher than this log's end. */
  leaderHighWatermark: Offset = -1
  leaderLogStartOffset: Offset = -1
  /** The log start offset that is being stored, or could not be stored. */
  checkpointedStartOffset: Offset = -1

  constructor(readonly partition: Partition) {
    this.leaderEpoch = partition.leaderEpoch
  }

  get log(): Log {
    return this.partition.log
  }

  /** Whether the partition may be included in a request. */
  isReady(nowMs: number): boolean {
    return (
      this.fetcher !== undefined &&
      !this.isTruncating &&
      this.blockedUntilMs <= nowMs &&
      !this.partition.isStopped &&
      this.log.offlineReason === undefined
    )
  }

  /** Whether producers may be waiting for this replica. */
  get isAwaited(): boolean {
    return this.isMember || this.hasCaughtUp
  }

  /** The safe records of this replica reach the high watermark of the leader's last response. */
  get isAtEnd(): boolean {
    const { isTruncating, leaderHighWatermark, partition } = this
    return !isTruncating && leaderHighWatermark >= 0 && partition.locallySafeOffset >= leaderHighWatermark
  }

  /** The reported positions are not valid any more. */
  forgetReports(): void {
    this.reportedIn = neverReported
  }

  /** Whether the leader does not know the current state yet. */
  get hasChanges(): boolean {
    return (
      this.reportedIn === neverReported ||
      this.#reportedLog !== this.log ||
      this.reportedOffset !== this.log.logEndOffset ||
      this.reportedSafeOffset !== this.partition.locallySafeOffset ||
      this.reportedLogStartOffset !== this.log.durableStartOffset
    )
  }

  reported(request: number): void {
    const { logEndOffset } = this.log
    this.lastReportedIn = request
    if (this.reportedIn === neverReported) {
      this.reportedIn = request
      this.#offsetReportedIn = request
    } else if (logEndOffset !== this.reportedOffset) {
      this.#reportedOffsetBefore = this.reportedOffset
      this.#offsetReportedIn = request
    }
    this.reportedOffset = logEndOffset
    this.reportedLeaderEpoch = this.leaderEpoch
    this.#reportedLog = this.log
    this.reportedSafeOffset = this.partition.locallySafeOffset
    this.reportedLogStartOffset = this.log.durableStartOffset
  }

  /**
   * Whether the response to a request applies to the current epoch and log. Responses of earlier epochs are ignored
   * (KIP-320).
   */
  isValidIn(request: number): boolean {
    return this.reportedIn <= request
  }

  /**
   * Whether the records in the response to a request continue the log. If two requests are in flight, the second may
   * have reported a position that has changed since, because of the response to the first.
   */
  continuesIn(request: number): boolean {
    const reported = request >= this.#offsetReportedIn ? this.reportedOffset : this.#reportedOffsetBefore
    return this.isValidIn(request) && reported === this.log.logEndOffset
  }

  /**
   * The epoch of the last record. -1: there is none. Two logs are equal up to an offset where both have the same epoch.
   */
  get lastFetchedEpoch(): LeaderEpoch {
    return this.log.epochs.epochAt(this.log.logEndOffset - 1)
  }
}

/**
 * Where the log must be truncated if it diverges from the leader's. `leaders`: the log's last epoch, or the next lower
 * one that the leader has, and where this epoch ends in the leader's log.
 *
 * The log is truncated to the end of the largest epoch that both logs have. If this log does not have the leader's
 * epoch, its later epochs are not in the leader's log. Then it is truncated to the end of the next lower epoch, and the
 * leader is asked again (KIP-279). It is never truncated to the high watermark: a follower learns this offset late, and
 * records above it may have been acknowledged (KIP-101).
 */
export function truncationOffset(
  log: Pick<Log, "endOffsetForEpoch" | "logEndOffset">,
  leaders: EpochEndOffset,
): Offset {
  const own = log.endOffsetForEpoch(leaders.leaderEpoch)
  if (own.endOffset < 0) return Math.min(leaders.endOffset, log.logEndOffset)
  if (own.leaderEpoch !== leaders.leaderEpoch) return Math.min(own.endOffset, log.logEndOffset)
  return Math.min(own.endOffset, leaders.endOffset, log.logEndOffset)
}
