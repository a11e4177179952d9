/**
 * Runs the work of the current state for one mirrored partition that this broker leads, and repeats it after setbacks.
 *
 * Only the metadata changes the state. Each new state epoch or leader epoch ends the running step and starts another.
 */
import { DiskError, type Timer } from "../../../core/env/env.js"
import { backoffMs } from "../../../core/env/waiting.js"
import { mirrorStates, type PartitionMirror, type TopicMirror } from "../../metadata/mirrors.js"
import type { Partition } from "../partition.js"
import { align } from "./alignment.js"
import { compactionWarning } from "./compaction-lag.js"
import { copy, isEmpty, nextOffsetOf, type PartitionCopy } from "./copying.js"
import { Lag, type MirrorProgress } from "./progress.js"
import { Setback } from "./setback.js"
import type { Source } from "./source.js"
import type { Change, Memory, MirrorHome, Step } from "./step.js"
import { stop } from "./stopping.js"
import type { MirroredProgress } from "../../../core/observe/mirror-condition.js"

/** Setbacks without a limit are repeated at least this often, so that copying continues soon after their end. */
export const passingBackoffMsMax = 1000
/** A step is repeated if the metadata does not show its report after this time. */
const reportRetryMs = 1000
/** A partition that the source has confirmed within its wait and this time has no lag. */
const answerDelayMs = 1000

/** Counted for each mirror. */
export interface MirrorCounts {
  bytes: number
  errors: number
}

export interface Assignment {
  readonly topic: TopicMirror
  readonly mirror: PartitionMirror
  readonly source: Source
  readonly counts: MirrorCounts
}

export class MirroredLeader {
  readonly memory: Memory = {
    lag: new Lag(),
    comparedInEpoch: undefined,
    firstOffset: -1,
    truncatedInEpoch: -1,
    saved: undefined,
  }
  readonly #sinceMs: number
  /** When the partition last advanced, or was not meant to. */
  #advancedMs: number
  #leaderEpoch = -1
  /** Increases when a step ends. */
  #turn = 0
  #onEnd: (() => void) | undefined
  #timer: Timer | undefined
  #copy: PartitionCopy | undefined
  #problem: string | null = null
  #setbacks = 0
  #countedSetbacks = 0

  constructor(
    readonly home: MirrorHome,
    readonly partition: Partition,
    public assignment: Assignment,
  ) {
    this.#sinceMs = this.#advancedMs = home.env.clock.monotonicMs()
  }

  update(assignment: Assignment): void {
    const before = this.assignment
    const { leaderEpoch } = this.partition
    this.assignment = assignment
    if (leaderEpoch === this.#leaderEpoch && assignment.mirror === before.mirror && assignment.source === before.source)
      return
    if (assignment.mirror.state !== before.mirror.state) this.#forgetSetbacks()
    if (before.mirror.state === "PAUSED") this.#advancedMs = this.home.env.clock.monotonicMs()
    this.#leaderEpoch = leaderEpoch
    this.#begin()
  }

  #forgetSetbacks(): void {
    this.#setbacks = this.#countedSetbacks = 0
    this.#problem = null
  }

  /** Ends the running step. */
  end(): void {
    this.#turn++
    this.#timer?.cancel()
    this.#onEnd?.()
    this.#onEnd = this.#copy = undefined
  }

  look(): void {
    this.#copy?.look()
  }

  #begin(): void {
    this.end()
    const turn = this.#turn
    const isOver = () => this.#turn !== turn
    const step: Step = {
      ...this.assignment,
      home: this.home,
      partition: this.partition,
      memory: this.memory,
      wait: (promise) => stepWait(promise, isOver),
      onEnd: (run) => {
        if (isOver()) run()
        else this.#onEnd = run
      },
      setProblem: (problem) => {
        this.#problem = problem
      },
      advanced: (bytes) => {
        this.assignment.counts.bytes += bytes
        this.#advancedMs = this.home.env.clock.monotonicMs()
        this.#forgetSetbacks()
      },
    }
    this.#run(step).catch((error: unknown) => this.home.onBroken(error))
  }

  async #run(step: Step): Promise<void> {
    const { home, partition, mirror, wait } = step
    const { topicId, partition: partitionIndex, leaderEpoch } = partition
    let change: Change | undefined
    try {
      // The metadata is still being applied.
      await wait(Promise.resolve())
      change = await wait(this.#work(step))
    } catch (error) {
      if (!(error instanceof Setback || error instanceof DiskError)) throw error
      change = this.#afterSetback(step, error instanceof Setback ? error : new Setback("counted", `${error.message}.`))
    }
    if (change === undefined) return
    const state = mirrorStates.indexOf(change.state ?? mirror.state)
    if (change.remark)
      home.env.log.log("warn", "a mirrored partition needs attention", { partition: partition.name, ...change })
    await wait(home.report({ ...change, topicId, partitionIndex, leaderEpoch, stateEpoch: mirror.stateEpoch, state }))
    this.#timer = home.env.timers.after(reportRetryMs, () => this.#begin())
  }

  async #work(step: Step): Promise<Change | undefined> {
    switch (step.mirror.state) {
      case "MIRRORING":
        return copy(step, (running) => {
          this.#copy = running
        })
      case "LOG_ALIGNMENT":
      case "ULE_RECOVERY":
        return align(step)
      case "PAUSING":
        return { state: "PAUSED" }
      case "STOPPING":
        return stop(step)
      default:
        return undefined
    }
  }

  /** Undefined: the step is repeated later. */
  #afterSetback({ home, source, mirror }: Step, { kind, message }: Setback): Change | undefined {
    this.assignment.counts.errors++
    if (kind === "counted") this.#countedSetbacks++
    const isUsedUp = this.#countedSetbacks > source.number("mirror.failed.retry.max.attempts")
    if (mirror.state !== "STOPPING" && (kind === "final" || isUsedUp)) return { state: "FAILED", remark: message }
    this.#problem = message
    const [attempts, limitMs] =
      kind === "counted"
        ? [this.#countedSetbacks - 1, source.number("mirror.failed.retry.max.backoff.ms")]
        : [this.#setbacks++, passingBackoffMsMax]
    const longestMs = backoffMs(attempts + 1, source.number("mirror.failed.retry.initial.backoff.ms"), limitMs)
    this.#timer = home.env.timers.after(1 + home.env.random.int(longestMs), () => this.#begin())
    return undefined
  }

  /** For the condition of the mirror. */
  stall(): MirroredProgress {
    const { state, remark } = this.assignment.mirror
    const completeAtMs = this.memory.lag.completeAtMs(this.partition.highWatermark)
    const stalledMs = this.home.env.clock.monotonicMs() - Math.max(this.#advancedMs, completeAtMs)
    return { state, stalledMs, problem: state === "FAILED" ? remark : this.#problem }
  }

  progress(): MirrorProgress {
    const { home, partition, memory } = this
    const { mirror, source } = this.assignment
    const { clock } = home.env
    const { lag } = memory
    const watched = { home, partition, memory, mirror, source }
    this.#copy?.noteSilence()
    const nowMs = clock.monotonicMs()
    const { highWatermark, log } = partition
    const isAligned = mirror.activeState === "MIRRORING" && mirror.state !== "STOPPING"
    const mirroredOffset = highWatermark === log.logEndOffset && !isEmpty(log) ? nextOffsetOf(watched) : highWatermark
    if (!isAligned || lag.sourceOffset < 0)
      return { ...unknownProgress, mirroredOffset: isAligned ? mirroredOffset : -1, problem: this.#problem }
    const lagRecords = Math.max(0, lag.sourceOffset - mirroredOffset)
    const sourceAgeMs = Math.round(nowMs - lag.heardMs)
    const isCurrent = lagRecords === 0 && sourceAgeMs <= source.number("mirror.fetch.wait.max.ms") + answerDelayMs
    const completeAtMs = lag.completeAtMs(mirroredOffset)
    const lagMs = isCurrent ? 0 : Math.round(nowMs - (Number.isFinite(completeAtMs) ? completeAtMs : this.#sinceMs))
    const problems = [this.#problem ?? undefined, compactionWarning(watched, lagMs)].filter(
      (text) => text !== undefined,
    )
    const problem = problems.length === 0 ? null : problems.join(" ")
    return { sourceOffset: lag.sourceOffset, sourceAgeMs, mirroredOffset, lagRecords, lagMs, problem }
  }
}

const unknownProgress = { sourceOffset: -1, sourceAgeMs: -1, lagRecords: -1, lagMs: -1 }

/** See `Step.wait`. */
function stepWait<T>(promise: Promise<T>, isOver: () => boolean): Promise<T> {
  return new Promise((resolve, reject) => {
    promise.then(
      (value) => isOver() || resolve(value),
      (error: unknown) => isOver() || reject(error),
    )
  })
}
