/**
 * Processes one partition's part of a fetch response: appends records, truncates the log, or waits after an error.
 *
 * `follower-state.ts` finds where a diverging log is truncated, `fetched-records.ts` the valid records.
 */
import type { Offset } from "../../core/base/ids.js"
import { DiskError } from "../../core/env/env.js"
import type { Peer } from "../../core/net/peer.js"
import { Errors, type ErrorCode, errorName } from "../../core/protocol/errors.js"
import type { ResponseOf } from "../../core/protocol/message.js"
import type { fetch } from "../../core/protocol/messages/fetch.js"
import { listOffsets } from "../../core/protocol/messages/list-offsets.js"
import { readLocalStart } from "../../core/protocol/messages/read-local-start.js"
import { type Reason, reasons } from "../storage/deletion/deletion-reasons.js"
import { type Log, offsetMax } from "../storage/log/log.js"
import { checkFetchedRecords } from "./fetched-records.js"
import { type Fetcher, type FollowerState, truncationOffset } from "./follower-state.js"
import type { Partition } from "./partition.js"
import type { FetcherOptions } from "./fetcher-options.js"

/** First pause before a partition is fetched again whose leader does not lead it or know it yet. It doubles. */
export const soonMs = 4 // A test broker with a manual clock ends only pauses of up to 5 ms by itself.

/** The parts of the fetcher that are needed to process its responses. */
export interface AnsweredFetcher extends Fetcher {
  readonly leaderId: number
  /** The connection to the leader. Undefined: its address is unknown. */
  peer(): Peer | undefined
  /** Removes the partition from the session until it is ready again. */
  takeOut(state: FollowerState): void
  /** Removes the partition from the session, and does not fetch it before the time is over. */
  setAside(state: FollowerState, delayMs: number): void
  /** Records were appended. They may not be safe yet. */
  appended(state: FollowerState, bytes: number): void
}

export type PartitionData = ResponseOf<typeof fetch>["responses"][number]["partitions"][number]

const checkpointRetryMs = 1000
const earliest = -2
const latest = -1
const noRecords = Buffer.alloc(0)

export class FetchAnswers {
  constructor(
    private readonly fetcher: AnsweredFetcher,
    private readonly options: FetcherOptions,
  ) {}

  take(state: FollowerState, request: number, data: PartitionData, frame: SharedRelease): void {
    switch (data.errorCode as ErrorCode) {
      case Errors.NONE:
        if (data.divergingEpoch.endOffset >= 0) this.#diverged(state, data.divergingEpoch)
        else this.#append(state, request, data, frame)
        break
      case Errors.OFFSET_OUT_OF_RANGE:
        this.#outOfRange(state)
        break
      case Errors.OFFSET_MOVED_TO_TIERED_STORAGE:
        this.#skipRemote(state)
        break
      case Errors.FENCED_LEADER_EPOCH:
        // There is a newer epoch than this broker's. The metadata with this epoch will arrive.
        this.fetcher.setAside(state, Number.POSITIVE_INFINITY)
        break
      case Errors.UNKNOWN_LEADER_EPOCH:
      case Errors.NOT_LEADER_OR_FOLLOWER:
      case Errors.UNKNOWN_TOPIC_ID:
      case Errors.UNKNOWN_TOPIC_OR_PARTITION:
        // The leader does not know yet that it leads, or is creating the log.
        this.fetcher.setAside(state, this.#nextBackoff(state, soonMs))
        break
      default:
        this.options.env.log.log("warn", "a leader responds with an error", {
          partition: state.partition.name,
          leaderId: this.fetcher.leaderId,
          error: errorName(data.errorCode),
        })
        this.fetcher.setAside(state, this.#nextBackoff(state, this.options.settings.backoffMs))
    }
  }

  #nextBackoff(state: FollowerState, firstMs: number): number {
    state.backoffMs = Math.min(
      Math.max(firstMs, state.backoffMs * 2),
      Math.max(firstMs, this.options.settings.backoffMs),
    )
    return state.backoffMs
  }

  #append(state: FollowerState, request: number, data: PartitionData, frame: SharedRelease): void {
    const { log } = state
    // On a full disk and for invalid records the pause grows, because each attempt downloads the records again.
    const { backoffMs } = state
    if (log.takesAppends) state.backoffMs = 0
    state.leaderHighWatermark = data.highWatermark
    state.leaderLogStartOffset = data.logStartOffset
    state.partition.leaderReplicatedOffset = Math.max(0, data.replicatedOffset)
    // The leader reports these offsets only once, so they count even if the records are not used.
    this.#followOffsets(state)
    const records = data.records ?? noRecords
    if (records.length > 0) {
      // With two requests in flight, the second response may repeat records that were appended already.
      if (!state.continuesIn(request)) return
      const checked = checkFetchedRecords(records, {
        fetchOffset: log.logEndOffset,
        lastEpoch: state.lastFetchedEpoch,
        currentLeaderEpoch: state.leaderEpoch,
      })
      if (!checked.ok) {
        state.backoffMs = backoffMs
        state.partition.doubtLeader()
        this.#refused(state, `the leader sent invalid records: ${checked.problem}`)
        return
      }
      if (checked.hasGaps && !state.partition.acceptsGaps) {
        this.#allowGaps(state)
        return
      }
      if (checked.bytes.length > 0) {
        // The leader's log start offset is inside a batch. Only an empty log may start with such a batch.
        if (checked.baseOffset < log.logEndOffset)
          this.#beginWith(state, checked.baseOffset, checked.bytes, frame.hold())
        else this.#takeIn(state, checked.bytes, frame.hold())
      }
    }
  }

  /** The records are fetched again when the checkpoint is stored. */
  #allowGaps(state: FollowerState): void {
    const { partition } = state
    this.fetcher.setAside(state, soonMs)
    partition
      .allowGaps(() => this.options.checkpointLogStart(partition))
      .catch((error: unknown) => this.options.onBroken(error))
  }

  #takeIn(state: FollowerState, bytes: Buffer, release: () => void): void {
    const { partition } = state
    const result = partition.appendAsFollower(bytes, {
      currentLeaderEpoch: state.leaderEpoch,
      nowMs: this.options.env.clock.wallMs(),
      release,
    })
    // A part of the batches may have been appended even if the rest was refused.
    this.fetcher.appended(state, bytes.length)
    if (!result.ok) {
      this.#refused(state, result.message)
      return
    }
    this.options.fetched(partition, bytes.length)
    this.#followOffsets(state)
  }

  #followOffsets(state: FollowerState): void {
    state.partition.offsets.followHighWatermark(state.leaderHighWatermark)
    const { partition, leaderLogStartOffset: start } = state
    if (start > partition.logStartOffset) partition.offsets.deleteBefore(start, reasons.leaderStart(partition, start))
    this.#maybeCheckpointStart(state)
    if (state.hasChanges) this.fetcher.ready(state, false)
  }

  /**
   * The leader counts a deletion only when it is on this broker's disk. Without this call it would wait for the next
   * regular checkpoint.
   */
  #maybeCheckpointStart(state: FollowerState): void {
    const { logStartOffset, durableStartOffset } = state.log
    if (durableStartOffset < logStartOffset && state.checkpointedStartOffset < logStartOffset)
      this.#checkpointStart(state)
  }

  #checkpointStart(state: FollowerState): void {
    const { log, partition } = state
    state.checkpointedStartOffset = log.logStartOffset
    this.options
      .checkpointLogStart(partition)
      .then((isStored) => {
        // The fetcher may have changed meanwhile.
        if (state.hasChanges) state.fetcher?.ready(state, false)
        if (isStored || log.offlineReason !== undefined) return
        // Without new records nothing else would try again, and the replica could not become in sync.
        this.options.env.timers.after(checkpointRetryMs, () => {
          state.checkpointedStartOffset = -1
          if (state.fetcher === undefined) return
          this.#maybeCheckpointStart(state)
          if (state.hasChanges) state.fetcher.ready(state, false)
        })
      })
      .catch((error: unknown) => this.options.onBroken(error))
  }

  #refused(state: FollowerState, reason: string): void {
    // A full directory has its own message. This one would be repeated for each partition.
    this.options.env.log.log(
      state.log.takesAppends ? "warn" : "debug",
      "a replica cannot append what its leader sent",
      {
        partition: state.partition.name,
        leaderId: this.fetcher.leaderId,
        reason,
      },
    )
    this.fetcher.setAside(state, this.#nextBackoff(state, Math.min(100, this.options.settings.backoffMs)))
  }

  /** The leader's log differs from this one below this log's end. */
  #diverged(state: FollowerState, leaders: { epoch: number; endOffset: Offset }): void {
    const { log } = state
    const epochEnd = { leaderEpoch: leaders.epoch, endOffset: leaders.endOffset }
    const offset = truncationOffset(log, epochEnd)
    // The next response would be the same.
    if (offset >= log.logEndOffset) {
      this.#refused(state, `epoch ${leaders.epoch} ends at ${leaders.endOffset} in the leader's log and here`)
      return
    }
    this.options.env.log.log("info", "a replica is truncated to the offset where its log diverges from the leader's", {
      partition: state.partition.name,
      offset,
      logEndOffset: log.logEndOffset,
      highWatermark: log.highWatermark,
    })
    this.#truncate(state, () => truncationOf(log, offset, reasons.diverged(state.partition, epochEnd)))
  }

  /**
   * The leader's log starts inside its first batch. This log must begin with the same batch, and start inside it too.
   */
  #beginWith(state: FollowerState, offset: Offset, bytes: Buffer, release: () => void): void {
    if (state.log.logStartOffset !== state.log.logEndOffset) {
      release()
      this.#refused(state, `a batch begins at ${offset}, which is inside this log`)
      return
    }
    const begin = (log: Partition["log"]) =>
      log.truncateFullyAndStartAt(offset, reasons.leaderStart(state.partition, offset))
    this.#truncate(
      state,
      async () => begin,
      (isTruncated) => {
        // At once, because records below the leader's log start offset cannot be fetched again.
        if (isTruncated) this.#takeIn(state, bytes, release)
        else release()
      },
    )
  }

  /**
   * This log's end is not in the leader's log. The leader's log starts later, or has become shorter without a new
   * epoch.
   */
  #outOfRange(state: FollowerState): void {
    this.#truncate(state, async () => {
      const end = await this.#leadersOffset(state, latest)
      const start = await this.#leadersOffset(state, earliest)
      if (end === undefined || start === undefined) return undefined
      const { logEndOffset } = state.log
      // A new replica, or one that was away, only lacks records that the leader has deleted.
      this.options.env.log.log(
        end < logEndOffset ? "warn" : "info",
        "the end of a replica's log is not in its leader's log",
        {
          partition: state.partition.name,
          logEndOffset,
          leaders: [start, end],
        },
      )
      const diverged = reasons.diverged(state.partition, { leaderEpoch: state.leaderEpoch, endOffset: end })
      // A mirror has created the topic again with the same id, and this is the log of the deleted one.
      if (state.log.latestEpoch > state.leaderEpoch && this.options.isCreatedByMirror?.(state.partition) === true)
        return (log) => log.truncateFullyAndStartAt(start, diverged)
      if (end < logEndOffset) return truncationOf(state.log, end, diverged)
      if (start > logEndOffset)
        return (log) => log.truncateFullyAndStartAt(start, reasons.leaderStart(state.partition, start))
      return undefined
    })
  }

  /** The next records are only in the object store. This log continues after them, with the leader's state there. */
  #skipRemote(state: FollowerState): void {
    this.#truncate(state, async () => {
      const { log, leaderEpoch: currentLeaderEpoch } = state
      const { topicId, partition, name } = state.partition
      const request = { topicId, partition, currentLeaderEpoch, isEmpty: log.logEndOffset === log.logStartOffset }
      const timeoutMs = this.options.settings.socketTimeoutMs
      const answer = await this.fetcher.peer()?.request(readLocalStart, request, { timeoutMs })
      if (answer === undefined) return undefined
      const start = { ...answer.response, producers: Buffer.from(answer.response.producers) }
      answer.release()
      if (start.errorCode !== Errors.NONE || start.offset <= log.logEndOffset) return undefined
      if (start.logStartOffset < 0 || start.logStartOffset > start.offset || start.offset > offsetMax) return undefined
      const fields = { partition: name, logEndOffset: log.logEndOffset, offset: start.offset }
      this.options.env.log.log("info", "a replica continues after the records that are in the object store", fields)
      return (own) => own.restartAfterRemote(start, reasons.inStore(start.offset))
    })
  }

  /**
   * Truncates the log as `decide` returns. Undefined: the log is not changed, and the leader is asked again after a
   * pause.
   */
  #truncate(
    state: FollowerState,
    decide: () => Promise<((log: Partition["log"]) => Promise<void>) | undefined>,
    then: (isTruncated: boolean) => void = () => {},
  ): void {
    const { leaderEpoch, partition } = state
    this.fetcher.takeOut(state)
    state.isTruncating = true
    const run = async () => {
      const truncate = await decide().catch((error: unknown) => {
        const fields = { partition: partition.name, leaderId: this.fetcher.leaderId, error: String(error) }
        this.options.env.log.log("debug", "a replica does not know yet where its log differs from its leader's", fields)
        return undefined
      })
      const isTruncated = truncate !== undefined && (await this.options.truncate(partition, leaderEpoch, truncate))
      if (isTruncated) state.backoffMs = 0
      // The fetcher may have changed meanwhile.
      else state.fetcher?.block(state, this.#nextBackoff(state, soonMs))
      return isTruncated
    }
    run()
      .catch((error: unknown) => {
        // A disk error has failed the directory, and the log is offline.
        if (!(error instanceof DiskError)) this.options.onBroken(error)
        return false
      })
      .then((isTruncated) => {
        state.isTruncating = false
        state.forgetReports()
        then(isTruncated)
        state.fetcher?.ready(state, true)
      })
      .catch((error: unknown) => this.options.onBroken(error))
  }

  async #leadersOffset(state: FollowerState, timestamp: number): Promise<Offset | undefined> {
    const { nodeId, settings } = this.options
    const { topic, partition } = state.partition
    const answer = await this.fetcher.peer()?.request(
      listOffsets,
      {
        replicaId: nodeId,
        isolationLevel: 0,
        topics: [
          {
            name: topic,
            partitions: [{ partitionIndex: partition, currentLeaderEpoch: state.leaderEpoch, timestamp }],
          },
        ],
        timeoutMs: settings.socketTimeoutMs,
      },
      { timeoutMs: settings.socketTimeoutMs },
    )
    const found = answer?.response.topics[0]?.partitions[0]
    answer?.release()
    return found?.errorCode === Errors.NONE && found.offset >= 0 && found.offset <= offsetMax ? found.offset : undefined
  }
}

/** Undefined: the log must be repaired first. */
async function truncationOf(
  log: Log,
  offset: Offset,
  reason: Reason,
): Promise<((own: Log) => Promise<void>) | undefined> {
  return (await log.truncationAwaitsRepair(offset)) ? undefined : (own) => own.truncateTo(offset, reason)
}

/** Releases the memory of a response when all users of its parts have released it. */
export class SharedRelease {
  #holders = 1

  constructor(private readonly free: () => void) {}

  hold(): () => void {
    this.#holders++
    return this.release
  }

  readonly release = (): void => {
    if (--this.#holders === 0) this.free()
  }
}
