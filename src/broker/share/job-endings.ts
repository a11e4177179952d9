/**
 * Collects the outcomes of the jobs that end in one partition of a queue with results, and has them stored.
 *
 * Invariant: a job is stored as finished only after its outcome. While it is unfinished, no waiter gets that outcome,
 * and a later ending replaces it. So what a worker reports is stored before the job ends, and delays no delivery. After
 * other endings, the next write of the state waits.
 */
import { plural } from "../../core/base/format.js"
import type { Offset } from "../../core/base/ids.js"
import { shellWord } from "../../core/base/shell-word.js"
import { backoffMs, pause } from "../../core/env/waiting.js"
import type { Condition } from "../../core/observe/conditions.js"
import { errorByCode, Errors } from "../../core/protocol/errors.js"
import { jobActions } from "../../core/protocol/messages/queue-jobs.js"
import type { RecordView } from "../../core/protocol/record-batch.js"
import type { SettledJob } from "./acknowledgements.js"
import { Chunk } from "./chunk.js"
import { reasonOf } from "./dead-jobs.js"
import { firstPlaceOf, isFromOutbox, jobKeyOf } from "./job-origins.js"
import { progressAt } from "./job-progress.js"
import type { LoadedPartition } from "./loaded-partition.js"
import { type Outcome, outcomeKey, type OutcomeStore, sourceOf } from "./outcome-contract.js"
import { awaitsLetter, type Run } from "./runs.js"
import { nameOf } from "./unique-jobs.js"

export interface EndingsHost {
  readonly outcomes: OutcomeStore
  /** The key of an unfinished job, if it is in memory and its record need not be read. */
  nameAt(offset: Offset): string | undefined
  topicIdOf(topic: string): string | undefined
  /** Called after each write. A failure is final, and the partition must be loaded again. */
  onWritten(failure: Error | undefined): void
}

interface Ended extends Pick<Outcome, "ending" | "offset" | "value" | "attempts"> {
  readonly name: string | undefined
}

const readBytes = 64 << 10
const pauseMs = { min: 50, max: 1000 } as const
/** Then the partition is loaded again, so that no request waits for ever. */
const storingMsMax = 60_000

export class JobEndings {
  /** Why the last outcomes are not stored. */
  failure: Error | undefined
  /** Resolves when the outcomes of all finished jobs are stored, or with false. Undefined: they are. */
  ofFinished: Promise<boolean> | undefined
  /** For the next write. One at a time keeps the outcomes of a job in their order. */
  #queued: Ended[] = []
  #lastWrite = Promise.resolve(true)
  /** Jobs that are ending as their stored outcomes say. */
  readonly #reported = new Set<Offset>()
  readonly #stopped = new AbortController()

  constructor(
    private readonly loaded: LoadedPartition,
    private readonly host: EndingsHost,
  ) {}

  get #isOn(): boolean {
    return this.loaded.window.rules().rules?.hasResults === true
  }

  get condition(): Condition | undefined {
    const { groupId, partition } = this.loaded
    if (this.failure === undefined) return undefined
    return {
      kind: "dead-letters",
      level: "reached",
      text: `the jobs of ${partition.log.name} wait for the group ${groupId}: ${this.failure.message}`,
      remedy: `remove this cause, and the queue continues (ottla group explain ${shellWord(groupId)})`,
      groupId,
    }
  }

  /** For a job whose lock its worker has. Resolves with false if the outcome is not stored. Undefined: none is kept. */
  storeReport({ offset, action, isReported, report }: SettledJob): Promise<boolean> | undefined {
    if (!this.#isOn || (!isReported && report === null)) return undefined
    const value = report && Buffer.from(report)
    if (action === jobActions.accept) return this.#queue(offset, isReported ? "done" : "unreported", value)
    return action === jobActions.reject ? this.#queue(offset, "failed", value) : undefined
  }

  /** The job is about to end as its stored report says. */
  keepReport(offset: Offset): void {
    this.#reported.add(offset)
  }

  /** Call it before the run changes. Records that no worker has had are dropped, which is no ending. */
  finished(run: Run, isAccepted: boolean): void {
    if (run.state !== "acquired" && !awaitsLetter(run)) return
    if (!this.#isOn && this.#reported.size === 0) return
    for (let offset = run.first; offset <= run.last; offset++)
      if (isAccepted) this.#ended(offset, "unreported", null)
      else this.#ended(offset, "failed", reasonOf(run))
  }

  /** Call both before the window forgets the job. */
  cancelled(offset: Offset): void {
    this.#ended(offset, "cancelled", null)
  }

  expired(offset: Offset, reason: string): void {
    this.#ended(offset, "failed", reason)
  }

  stop(): void {
    this.#stopped.abort()
  }

  #ended(offset: Offset, ending: Outcome["ending"], reason: string | null): void {
    if (this.#reported.delete(offset) || !this.#isOn) return
    this.ofFinished = this.#queue(offset, ending, reason === null ? null : Buffer.from(reason))
  }

  #queue(offset: Offset, ending: Outcome["ending"], value: Uint8Array | null): Promise<boolean> {
    const attempts = progressAt(this.loaded.window, offset, 0)?.attempts ?? 0
    if (this.#queued.push({ offset, ending, value, attempts, name: this.host.nameAt(offset) }) > 1)
      return this.#lastWrite
    const write: Promise<boolean> = this.#lastWrite.then(async () => {
      const isStored = await this.#store(this.#queued.splice(0))
      if (isStored && this.ofFinished === write) this.ofFinished = undefined
      this.host.onWritten(this.failure)
      return isStored
    })
    return (this.#lastWrite = write)
  }

  /** False: it has given up. */
  async #store(ended: readonly Ended[]): Promise<boolean> {
    const { env, groupId, partition } = this.loaded
    const { signal } = this.#stopped
    const endMs = env.clock.monotonicMs() + storingMsMax
    for (let failures = 1; !signal.aborted && env.clock.monotonicMs() < endMs; failures++) {
      const outcomes = await this.#outcomesOf(ended)
      const error = outcomes instanceof Error ? outcomes : await this.host.outcomes.write(groupId, partition, outcomes)
      this.failure = error && new Error(`${plural(ended.length, "outcome")} cannot be stored: ${error.message}`)
      if (error === undefined) return true
      const fields = { groupId, topic: partition.topic, partition: partition.partition, error: error.message }
      if (failures === 1) env.log.log("warn", "the outcomes of jobs are not stored yet, so the queue waits", fields)
      await pause(env.timers, backoffMs(failures, pauseMs.min, pauseMs.max), signal)
    }
    return false
  }

  /** Reads the jobs whose keys are not in memory, such as those of a redrive. */
  async #outcomesOf(ended: readonly Ended[]): Promise<Outcome[] | Error> {
    const { partition } = this.loaded
    const [source, epoch] = [sourceOf(partition), partition.leaderEpoch]
    const outcomeOf = ({ ending, offset, value, attempts }: Ended, key: string): Outcome => {
      const jobEpoch = partition.log.epochs.epochAt(offset)
      return { ending, value, key, source, offset, jobEpoch, redriven: -1, epoch, attempts, isFromOutbox: false }
    }
    const outcomes: Outcome[] = []
    const unnamed = new Map<Offset, Ended>()
    for (const each of new Map(ended.map((last) => [last.offset, last])).values())
      if (each.name === undefined) unnamed.set(each.offset, each)
      else outcomes.push(outcomeOf(each, outcomeKey(partition.topic, each.name)))
    let readEnd = 0
    for (const first of [...unnamed.keys()].sort((a, b) => a - b)) {
      if (first < Math.max(readEnd, partition.logStartOffset)) continue
      const chunk = await this.loaded.read(first, readBytes)
      if (!(chunk instanceof Chunk))
        return new Error(
          `offset ${first} cannot be read now (${errorByCode(chunk || Errors.OFFSET_NOT_AVAILABLE)?.name})`,
        )
      for (const { offset, record } of chunk.recordsFrom(first)) {
        const each = unnamed.get(offset)
        const key = each && record && jobKeyOf(record, this.loaded)
        if (!key) continue
        const { topic = partition.topic, ...redrive } = this.#redriveOf(record) ?? {}
        const outcome = outcomeOf(each, outcomeKey(topic, nameOf(key)))
        outcomes.push({ ...outcome, ...redrive, isFromOutbox: isFromOutbox(record, chunk) })
      }
      readEnd = chunk.last + 1
    }
    return outcomes
  }

  /** Undefined: no redrive has stored the job. */
  #redriveOf(record: RecordView): (Partial<Outcome> & { topic: string }) | undefined {
    const place = firstPlaceOf(record, this.loaded)
    if (place === undefined) return undefined
    const { topic, partition, offset } = place
    const source = sourceOf({ topicId: this.host.topicIdOf(topic) ?? "-", partition })
    return { topic, source, offset, redriven: record.offset, jobEpoch: -1 }
  }
}
