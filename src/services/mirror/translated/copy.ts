/** The copy of one partition: its progress, the fetched batches that wait for a transaction, and its states. */
import type { TopicPartition } from "../../../client/cluster/routing.js"
import { isActive, type Wanted } from "./registry.js"
import type { Runs } from "./runs.js"
import { type Failure, keys, type Progress, silenceMsMax } from "./stored-state.js"

/** What failed transactions have shown about a partition. It is not stored, and lasts as long as the process. */
export interface Obstacle {
  batchBytesMax?: number
  /** The destination refuses the record at this offset of the source. */
  refused?: { readonly offset: number; readonly reason: string; readonly isLoss?: boolean }
  /** The partition is left out until then, so that the others advance. Monotonic time. */
  held?: { readonly untilMs: number; readonly reason: string }
}

export interface Fetched {
  /** Committed batches with records. */
  readonly batches: Buffer[]
  /** The first batch can begin before it. */
  from: number
  next: number
  epoch: number
  /** When a response reached the end of the partition. */
  completeMs: number | undefined
}

export const stateFor = ({ state }: Wanted): Progress["state"] =>
  state === "paused" ? "PAUSED" : state === "promoting" ? "STOPPING" : "MIRRORING"

export class Copy {
  readonly key: string
  readonly source: TopicPartition
  readonly destination: TopicPartition
  /** Since the last transaction began. */
  fetched: Fetched | undefined
  /** Where the next fetch begins. A new object makes responses to earlier requests invalid. */
  position: { readonly offset: number; readonly epoch: number }
  /** When the destination last had everything. */
  completeMs: number
  /** When the reading last reached the source's end, or an empty copy began. 0: not in this session. */
  caughtUpMs = 0
  /** Why the topic cannot be copied at the moment, and why the last fetch has failed. */
  topicProblem: string | null = null
  fetchProblem: string | null = null
  /** The topics have been compared with the stored ids. */
  isChecked = false
  /** Orders with lower numbers have been applied. */
  followed = -1

  /** `stored`: the text of the stored progress. Undefined: none. Records are copied only after the first is stored. */
  constructor(
    readonly progress: Progress,
    readonly runs: Runs,
    public obstacle: Obstacle,
    nowMs: number,
    public stored: string | undefined,
  ) {
    const { sourceTopic, topic, partition } = progress
    this.key = keys.progress(sourceTopic, partition)
    this.source = { topic: sourceTopic, partition }
    this.destination = { topic, partition }
    this.position = { offset: progress.next, epoch: progress.epoch }
    this.completeMs = progress.completeMs ?? nowMs
  }

  get isCopying(): boolean {
    const { state } = this.progress
    const isReady = this.isChecked && this.stored !== undefined && this.topicProblem === null
    return (state === "MIRRORING" || state === "STOPPING") && isReady && this.obstacle.held === undefined
  }

  noteGap(sourceEnd: number, nowMs: number): void {
    this.progress.gap = {
      sourceEnd,
      lagMs: Math.max(this.progress.gap?.lagMs ?? 0, Math.ceil(nowMs - this.caughtUpMs)),
    }
  }

  forgetObstacles(): void {
    for (const name of ["batchBytesMax", "refused", "held"] as const) delete this.obstacle[name]
  }

  /** Drops what is fetched and not stored. */
  rewind(): void {
    this.fetched = undefined
    this.position = { offset: this.progress.next, epoch: this.progress.epoch }
  }

  /** `orders`: the end of the known orders. */
  enter(state: Progress["state"], orders: number, failure: Failure | null = this.progress.failure): void {
    if (state === this.progress.state) return
    Object.assign(this.progress, { state, stateSince: orders, failure })
    if (!this.isCopying) this.rewind()
  }

  fail(failure: Failure, orders: number): void {
    if (this.progress.state !== "STOPPED") this.enter("FAILED", orders, failure)
  }

  /** Only the search for topics starts a stopped copy again, and one that must begin as a new topic. */
  follow(wanted: Wanted, orders: number): void {
    const { progress } = this
    const { state, failure, loss, stateSince } = progress
    this.followed = orders
    if (loss !== null && wanted.recovered >= loss.since) progress.loss = null
    if (state === "STOPPED") return
    if (!isActive(wanted) || wanted.stopped >= stateSince) {
      this.enter("STOPPED", wanted.stopped + 1)
      return
    }
    if (failure !== null) {
      if (wanted.recovered < stateSince || failure.resumeAt === "anew") return
      if (failure.resumeAt !== undefined) {
        const next = Math.min(failure.resumeAt, progress.next)
        Object.assign(progress, { next, epoch: -1, sourceId: failure.sourceId ?? progress.sourceId })
        this.runs.add({ source: next, destination: this.runs.destinationEnd, count: 0 })
      }
      if (failure.forgetsRuns === true) this.runs.truncate(-1)
      this.forgetObstacles()
      this.rewind()
    }
    this.enter(stateFor(wanted), orders, null)
  }

  /** Updates the reported values. Returns the text of the progress if it must be stored. */
  changedText(nowMs: number): string | undefined {
    const { progress } = this
    const isComplete = progress.next >= (progress.sourceEnd ?? Infinity) && nowMs - this.completeMs < silenceMsMax
    progress.completeMs = isComplete && this.isCopying ? null : this.completeMs
    progress.problem = this.topicProblem ?? this.obstacle.held?.reason ?? this.fetchProblem
    const text = JSON.stringify(progress)
    return text === this.stored ? undefined : text
  }
}
