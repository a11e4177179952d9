/**
 * The state MIRRORING: appends the batches of the source's leader unchanged, and follows its log start offset.
 *
 * The log is compared with the source's in each new epoch there, because sources before Kafka 2.8 do not report in a
 * fetch that the logs differ.
 */
import type { LeaderEpoch, Offset, Uuid } from "../../../core/base/ids.js"
import { batchBaseOffset } from "../../../core/protocol/batch-header.js"
import { Errors } from "../../../core/protocol/errors.js"
import { reasons } from "../../storage/deletion/deletion-reasons.js"
import type { Log } from "../../storage/log/log.js"
import type { PartitionData, SharedRelease } from "../fetch-answers.js"
import { truncationOffset } from "../follower-state.js"
import { compactionChange, firstCopyChange } from "./compaction-lag.js"
import { mayBeCompactedBeyond } from "./copy-again.js"
import { withSavedFile } from "./diverged-file.js"
import { locate } from "./locate.js"
import { Setback, sourceError } from "./setback.js"
import type { Fetched } from "./source-fetcher.js"
import { sourceRecords } from "./source-records.js"
import type { Change, Located, Step } from "./step.js"

/** The leader epoch is raised when the source's is this near to it (KIP-1279). */
export const epochMargin = 3
/** A partition waits for its in-sync replicas when they are this far behind. */
export const uncommittedBytesMax = 32 << 20

const noRecords = Buffer.alloc(0)

export const isEmpty = (log: Log): boolean => log.logStartOffset === log.logEndOffset

/** The first offset of the oldest open transaction. Infinity: there is none. */
export function firstOpenOffset(log: Log): Offset {
  let first = Number.POSITIVE_INFINITY
  for (const { currentTxnFirstOffset: offset } of log.producers.entries())
    if (offset >= 0 && offset < first) first = offset
  return first
}

/** Where the next fetch starts. It is beyond the log's end if the source has deleted the records in between. */
export const nextOffsetOf = ({ partition, mirror, memory }: Pick<Step, "partition" | "mirror" | "memory">): Offset =>
  Math.max(partition.log.logEndOffset, mirror.gapEndOffset, isEmpty(partition.log) ? memory.firstOffset : -1)

/** `onFetching` gets the running copy, which needs a `look` about once a second. */
export async function copy(step: Step, onFetching: (copy: PartitionCopy) => void): Promise<Change> {
  const { partition, memory, wait } = step
  const leader = await locate(step)
  if (leader.leaderEpoch + epochMargin >= partition.leaderEpoch) return { epochAbove: leader.leaderEpoch }
  const { log } = partition
  const lastEpoch = isEmpty(log) ? -1 : log.latestEpoch
  // A former leader lacks the records of later epochs.
  if (leader.leaderEpoch >= 0 && leader.leaderEpoch < lastEpoch)
    throw new Setback("counted", `The source has the leader epoch ${leader.leaderEpoch}, after ${lastEpoch} earlier.`)
  let knowsEpochs = true
  if (lastEpoch >= 0 && memory.comparedInEpoch !== leader.leaderEpoch) {
    const end = await wait(leader.broker.endOfEpoch(leader.at, lastEpoch))
    knowsEpochs = end.endOffset >= 0
    if (knowsEpochs && truncationOffset(log, end) < log.logEndOffset) return diverged(step)
  }
  if (knowsEpochs) memory.comparedInEpoch = leader.leaderEpoch
  const first = firstCopyChange(step, leader.leaderEpoch)
  if (first !== undefined) return first
  for (;;) {
    const next = await wait(
      new Promise<Next>((resolve, reject) => onFetching(new PartitionCopy(step, leader, knowsEpochs, resolve, reject))),
    )
    const change = await next()
    if (change !== undefined) return change
  }
}

/** Work during which the partition is not fetched. Without a change, fetching continues afterwards. */
type Next = () => Promise<Change | undefined> | Change

function diverged({ home, partition }: Step): Change {
  // The lost records may have replaced common ones with their key.
  const startsAgain = mayBeCompactedBeyond(partition.log, 0)
  if (home.followsUncleanElections(partition.topic)) return { state: "ULE_RECOVERY", startsAgain }
  throw new Setback(
    "final",
    "The source has lost records that were copied, probably in an unclean election. Stop the mirror to keep them. To save them to a file and follow the source, set mirror.support.unclean.leader.election=true on the topic and recover.",
  )
}

async function outOfRange(step: Step, { broker, at }: Located, fetchOffset: Offset): Promise<Change | undefined> {
  const { partition, memory, wait } = step
  const { log } = partition
  const start = await wait(broker.logStartOffset(at))
  if (start > fetchOffset) {
    memory.firstOffset = start
    if (log.logEndOffset === 0) return undefined
    // The marker of an open transaction may be among the deleted records, so its result would never be known.
    if (!isEmpty(log) && firstOpenOffset(log) < log.logEndOffset) return { state: "ULE_RECOVERY" }
    const gap = `The source deleted the offsets ${log.logEndOffset} to ${start - 1} before they were copied.`
    return { gapEndOffset: start, remark: withSavedFile(gap, step.mirror.remark) }
  }
  if ((await wait(broker.highWatermark(at))) < fetchOffset) return diverged(step)
  memory.comparedInEpoch = undefined
  throw sourceError(Errors.OFFSET_OUT_OF_RANGE)
}

export class PartitionCopy implements Fetched {
  readonly topic: string
  readonly topicId: Uuid
  readonly partition: number
  readonly currentLeaderEpoch: LeaderEpoch
  fetchOffset: Offset
  /** The log's end after the last append. It is lower if a full disk has undone appends. */
  #endOffset: Offset
  #sourceStartOffset: Offset = -1
  #hasAnswer = false
  #isOver = false
  /** Bytes that were appended beyond `#uncommittedFrom`, since the high watermark was last seen there. */
  #uncommittedBytes = 0
  #uncommittedFrom: Offset = -1

  constructor(
    private readonly step: Step,
    private readonly leader: Located,
    private readonly knowsEpochs: boolean,
    private readonly resolve: (next: Next) => void,
    private readonly reject: (setback: Setback) => void,
  ) {
    this.topic = leader.at.topic
    this.partition = leader.at.partition
    this.topicId = leader.topicId
    this.currentLeaderEpoch = leader.leaderEpoch
    this.fetchOffset = nextOffsetOf(step)
    this.#endOffset = step.partition.log.logEndOffset
    step.onEnd(() => this.#leave(false))
    leader.broker.fetcher.add(this)
  }

  get lastFetchedEpoch(): LeaderEpoch {
    const { log } = this.step.partition
    return this.knowsEpochs && !isEmpty(log) && this.fetchOffset === log.logEndOffset ? log.latestEpoch : -1
  }

  #leave(returnsSoon: boolean): void {
    this.noteSilence()
    this.#isOver = true
    this.leader.broker.fetcher.remove(this, returnsSoon)
  }

  #then(next: Next): undefined {
    this.#leave(true)
    this.resolve(next)
  }

  fail(setback: Setback): undefined {
    this.#leave(false)
    this.reject(setback)
  }

  /** Responses that leave the partition out confirm its high watermark. */
  noteSilence(): void {
    const { lag } = this.step.memory
    if (this.#hasAnswer && !this.#isOver) lag.heard(lag.sourceOffset, this.leader.broker.fetcher.answeredMs)
  }

  /** Does the work for which no response arrives. */
  look(): void {
    if (this.#isOver || !this.#hasAnswer) return
    if (this.step.partition.log.logEndOffset !== this.#endOffset) {
      this.fail(new Setback("passing", "The disk is full."))
      return
    }
    this.noteSilence()
    this.#followStart()
    const change = compactionChange(this.step, this.currentLeaderEpoch, false)
    if (change !== undefined) this.#then(() => change)
  }

  take(data: PartitionData, frame: SharedRelease): Promise<void> | undefined {
    const { step, fetchOffset } = this
    const { partition, memory, home } = step
    if (partition.log.logEndOffset !== this.#endOffset) return this.fail(new Setback("passing", "The disk is full."))
    if (data.errorCode === Errors.OFFSET_OUT_OF_RANGE)
      return this.#then(() => outOfRange(step, this.leader, fetchOffset))
    if (data.errorCode !== Errors.NONE) return this.fail(sourceError(data.errorCode))
    if (data.divergingEpoch.endOffset >= 0) return this.#then(() => diverged(step))
    this.noteSilence()
    const change = data.highWatermark > fetchOffset ? compactionChange(step, this.currentLeaderEpoch, true) : undefined
    if (change !== undefined) return this.#then(() => change)
    this.#hasAnswer = true
    // A new leader may report less than was committed before.
    memory.lag.heard(Math.max(data.highWatermark, fetchOffset), home.env.clock.monotonicMs())
    this.#sourceStartOffset = data.logStartOffset
    try {
      return this.#append(data.records ?? noRecords, frame)
    } catch (error) {
      if (!(error instanceof Setback)) throw error
      return this.fail(error)
    }
  }

  #append(records: Buffer, frame: SharedRelease): Promise<void> | undefined {
    const { step, fetchOffset } = this
    const { partition, home } = step
    const { log } = partition
    const lastEpoch = isEmpty(log) ? -1 : log.latestEpoch
    const { bytes, hasGaps } = sourceRecords(records, { fetchOffset, lastEpoch, epochMax: partition.leaderEpoch - 1 })
    const baseOffset = bytes.length === 0 ? fetchOffset : batchBaseOffset(bytes)
    // The source's log may start inside its first batch.
    const beginning = Math.min(baseOffset, fetchOffset)
    if (isEmpty(log) && beginning !== log.logEndOffset) return this.#then(() => this.#beginAt(beginning))
    if (baseOffset < log.logEndOffset)
      throw new Setback("final", `The source has other records than this cluster from offset ${baseOffset} on.`)
    if (bytes.length === 0) {
      step.advanced(0)
      this.#followStart()
      return undefined
    }
    if ((hasGaps || baseOffset > log.logEndOffset) && !partition.acceptsGaps) return this.#then(() => allowGaps(step))
    const result = partition.appendMirrored(bytes, { nowMs: home.env.clock.wallMs(), release: frame.hold() })
    if (!result.ok) throw new Setback("passing", `The records cannot be appended: ${result.message}.`)
    this.fetchOffset = this.#endOffset = log.logEndOffset
    step.advanced(bytes.length)
    this.#followStart()
    if (partition.highWatermark >= this.#uncommittedFrom) {
      this.#uncommittedFrom = log.logEndOffset
      this.#uncommittedBytes = 0
    } else this.#uncommittedBytes += bytes.length
    if (this.#uncommittedBytes > uncommittedBytesMax) this.#then(() => committed(step, this.#uncommittedFrom))
    return log.written()
  }

  /** Records before a gap stay until the retention here deletes them. */
  #followStart(): void {
    const { home, partition, topic, mirror, source } = this.step
    if (!source.decidesRetention || topic.isFailBack) return
    if (partition.logStartOffset < mirror.gapEndOffset || partition.appendsResumed !== undefined) return
    const start = Math.min(this.#sourceStartOffset, partition.highWatermark, partition.log.local.keptFrom)
    if (start <= partition.logStartOffset) return
    partition.offsets.deleteBefore(start, reasons.sourceStart(this.#sourceStartOffset))
    // Otherwise the records would return after a crash, and stay if the source is gone then.
    home.checkpoint(partition).catch(home.onBroken)
  }

  async #beginAt(offset: Offset): Promise<undefined> {
    const { home, partition, memory, wait } = this.step
    memory.firstOffset = this.fetchOffset
    const begin = (log: Log) => log.truncateFullyAndStartAt(offset, reasons.sourceStart(offset))
    if (!(await wait(home.truncate(partition, partition.leaderEpoch, begin))))
      throw new Setback("passing", "The log is busy.")
  }
}

export async function allowGaps({ home, partition, wait }: Step): Promise<undefined> {
  if (!(await wait(partition.allowGaps(() => home.checkpoint(partition)))))
    throw new Setback("passing", "The log directory cannot store its checkpoint.")
}

/** Resolves when the in-sync replicas have the records below `offset`. */
export async function committed({ partition, wait, onEnd, setProblem }: Step, offset: Offset): Promise<undefined> {
  if (partition.highWatermark >= offset) return
  const fewReplicas = "The partition has fewer in-sync replicas than min.insync.replicas."
  if (partition.leadership?.isUnderMinIsr(partition.log.config.minInsyncReplicas)) setProblem(fewReplicas)
  const error = await wait(
    new Promise<number | undefined>((resolve) => {
      const parked = partition.offsets.acknowledged.park(offset, resolve)
      onEnd(() => parked.cancel())
    }),
  )
  if (error === undefined) return
  const isFew = error === Errors.NOT_ENOUGH_REPLICAS_AFTER_APPEND
  throw new Setback("passing", isFew ? fewReplicas : "The records could not be stored.")
}
