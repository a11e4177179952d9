/**
 * Has one kind of dead letters of one share partition stored, and then archives their jobs.
 *
 * Invariant: a job is archived only after its letter is committed. A fail-over between both steps stores the letter
 * twice.
 */
import { plural } from "../../core/base/format.js"
import type { Offset } from "../../core/base/ids.js"
import { shellWord } from "../../core/base/shell-word.js"
import { kafkaLetterReasons, kafkaLetterSettings } from "../../core/config/kafka-letters.js"
import type { Timer } from "../../core/env/env.js"
import { backoffMs } from "../../core/env/waiting.js"
import type { Condition } from "../../core/observe/conditions.js"
import { errorByCode } from "../../core/protocol/errors.js"
import { contentBytesOf } from "../../core/protocol/record-outline.js"
import { Chunk, notBeforeOf } from "./chunk.js"
import { type DeadJob, type LetterKind, type LetterWriter, OversizedLetters } from "./letter-contract.js"
import type { LoadedPartition } from "./loaded-partition.js"
import { attemptsOf, isFinished, type LetterState, type Run } from "./runs.js"

const readBytes = 256 << 10
/** Limits of the letters that are written together. */
const lettersMax = 5000
const letterBytesMax = 8 << 20
const pauseMsMin = 100
const pauseMsMax = 10_000

/** Undefined: the record needs no letter. `stop`: it must stay, and so must all later ones. */
type Choice = Pick<DeadJob, "attempts" | "reason" | "isExpired"> | "stop" | undefined

export function reasonOf(run: Run): string {
  if (run.state === "acquired") return "a worker has rejected the job"
  if (run.state === "archiving") return kafkaLetterReasons[run.wasRejected ? "rejected" : "exhausted"]
  const how = run.wasInterrupted ? "The last worker has crashed or has lost the lock" : "The last worker released it"
  return `no worker has finished the record in ${attemptsOf(run)} deliveries. ${how}`
}

export class DeadJobs {
  /** Why the last letters were not stored. */
  failure: Error | undefined
  #failures = 0
  /** The next write begins here, so that jobs with too large letters hold back no others. */
  #resumeAt: Offset = 0
  #timer: Timer | undefined
  #isStopped = false
  /** One write at a time, so that no job is in two of them. */
  #turn: Promise<unknown> = Promise.resolve()
  readonly #state: LetterState

  constructor(
    private readonly kind: LetterKind,
    private readonly loaded: LoadedPartition,
    private readonly letters: LetterWriter,
    private readonly onBroken: (error: unknown) => void,
  ) {
    this.#state = kind === "queue" ? "dead" : "archiving"
  }

  /** Undefined: no job waits for a letter that has failed. */
  get condition(): Condition | undefined {
    const { groupId, partition, window } = this.loaded
    const count = window.sizes[this.#state]
    if (count === 0 || this.failure === undefined) return undefined
    return {
      kind: "dead-letters",
      level: "near",
      text: `the dead letters for ${plural(count, "record")} of ${partition.log.name} cannot be stored for the group ${groupId}: ${this.failure.message}`,
      remedy: `remove this cause, and the broker stores them (ottla group explain ${shellWord(groupId)})`,
      groupId,
    }
  }

  /** Starts to write the letters that jobs wait for, if there are any. */
  follow(): void {
    const { env, window } = this.loaded
    if (window.sizes[this.#state] === 0 || this.#timer !== undefined || this.#isStopped) return
    const pauseMs = this.#failures === 0 ? 0 : backoffMs(this.#failures, pauseMsMin, pauseMsMax)
    this.#timer = env.timers.after(pauseMs, async () => {
      await this.#inTurn(() => this.#archiveDead()).catch(this.onBroken)
      this.#timer = undefined
      this.loaded.changed()
    })
  }

  stop(): void {
    this.#isStopped = true
    this.#timer?.cancel()
  }

  /** See `SharePartitions.giveUpBelow`. `onExpired` is called for each job just before the window forgets it. */
  async giveUpBelow(
    below: Offset,
    reason: string,
    dueUntilMs: number,
    onExpired: (offset: Offset) => void,
  ): Promise<Offset | Error> {
    const { window, writer } = this.loaded
    const chosen: Offset[] = []
    const openAt = (offset: Offset): Pick<Run, "deliveryCount" | "uncounted" | "notBeforeMs"> | undefined => {
      const run = window.runs.at(offset)
      if (offset < window.runs.start) return undefined
      if (run === undefined) return { deliveryCount: 0, uncounted: 0, notBeforeMs: 0 }
      return isFinished(run) ? window.waiting.at(offset) : run
    }
    const choose = (offset: Offset, headerMs: number): Choice => {
      if (offset >= below) return "stop"
      const open = openAt(offset)
      if (open === undefined) return undefined
      if (Math.max(headerMs, open.notBeforeMs) > dueUntilMs) return "stop"
      chosen.push(offset)
      return { attempts: attemptsOf(open), reason, isExpired: true }
    }
    for (let from = -1; from < window.runs.start && window.runs.start < Math.min(below, this.loaded.endOffset());) {
      from = window.runs.start
      const end = await this.#inTurn(() => this.#write(from, choose))
      if (end instanceof Error) return end
      for (const offset of chosen.splice(0)) if (openAt(offset) !== undefined) onExpired(offset)
      window.forgetBelow(end)
      this.loaded.changed()
    }
    const { start } = window.runs
    return (await writer.flush()) === undefined ? start : new Error("the state of the queue was not stored")
  }

  #inTurn<Result>(work: () => Promise<Result>): Promise<Result> {
    const result = this.#turn.then(work)
    this.#turn = result
    return result
  }

  async #archiveDead(): Promise<void> {
    const { window } = this.loaded
    const { runs } = window
    const all = runs.all.filter(({ state }) => state === this.#state)
    if (this.kind === "kafka" && window.rules().kafkaLetterTopic === undefined) return this.#archiveWithoutLetters(all)
    if (all.every(({ last }) => last < this.#resumeAt)) this.#resumeAt = 0
    const dead = all
      .map((run) => ({ ...run, first: Math.max(run.first, this.#resumeAt) }))
      .filter(({ first, last }) => first <= last)
    if (dead.length === 0) return
    let index = 0
    const end = await this.#write(dead[0]!.first, (offset) => {
      while ((dead[index]?.last ?? offset) < offset) index++
      const run = dead[index]
      if (run === undefined) return "stop"
      if (offset < run.first) return undefined
      return { attempts: attemptsOf(run), reason: reasonOf(run), isExpired: false }
    })
    if (end instanceof Error) return
    const kept = this.failure instanceof OversizedLetters ? this.failure.offsets : []
    if (kept.length > 0) this.#resumeAt = end
    for (const run of dead) {
      let first = Math.max(run.first, runs.start)
      const runEnd = Math.min(run.last + 1, end)
      for (const next of [...kept.filter((offset) => offset >= first && offset < runEnd), runEnd]) {
        if (first < next) window.lettersStored(first, next - 1, this.#state)
        first = next + 1
      }
    }
    window.settle()
  }

  /** The group has lost its setting since it gave up these records. */
  #archiveWithoutLetters(runs: readonly Run[]): void {
    const { env, groupId, window } = this.loaded
    const { topic, partition } = this.loaded.partition
    const fields = { groupId, topic, partition, records: window.sizes[this.#state] }
    const line = `records get no dead letters, because ${kafkaLetterSettings.topic} was removed`
    if (runs.length > 0) env.log.log("warn", line, fields)
    for (const { first, last } of runs.map((run) => ({ ...run }))) window.lettersStored(first, last, this.#state)
    window.settle()
    this.failure = undefined
    this.#failures = 0
  }

  /** Returns the offset below which all chosen jobs from `from` on have their letters, or are named by `failure`. */
  async #write(from: Offset, choose: (offset: Offset, notBeforeMs: number) => Choice): Promise<Offset | Error> {
    const { groupId, partition, window, writer } = this.loaded
    // A leader that was replaced, or whose group was reset, must write no letters.
    if ((await writer.confirm()) !== undefined) return new Error("the state of the queue was not stored")
    const chunk = await this.loaded.read(from, readBytes)
    if (!(chunk instanceof Chunk))
      return this.#failed(new Error(`offset ${from} cannot be read now (${errorByCode(chunk)?.name})`))
    const jobs: DeadJob[] = []
    let end = chunk.last + 1
    let bytes = 0
    for (const { offset, record } of chunk.recordsFrom(from)) {
      const isFull = jobs.length >= lettersMax || bytes >= letterBytesMax
      const choice = isFull ? "stop" : choose(offset, (record && notBeforeOf(record)) ?? 0)
      if (choice === "stop") {
        end = offset
        break
      }
      if (choice === undefined) continue
      jobs.push({ ...choice, offset, content: record })
      bytes += record === undefined ? 0 : contentBytesOf(record)
    }
    const failure = jobs.length === 0 ? undefined : await this.letters.write(this.kind, groupId, partition, jobs)
    if (failure instanceof OversizedLetters) {
      this.#failed(failure)
      window.counts.rejected += jobs.length - failure.offsets.length
      return end
    }
    if (failure !== undefined) return this.#failed(failure)
    this.failure = undefined
    this.#failures = 0
    // The window has counted the records that wait for Kafka's letters.
    if (this.kind === "queue") window.counts.rejected += jobs.length
    return end
  }

  #failed(failure: Error): Error {
    const { env, groupId } = this.loaded
    const { topic, partition } = this.loaded.partition
    const fields = { groupId, topic, partition, error: failure.message }
    if (this.#failures === 0) env.log.log("warn", "dead letters are not stored yet, so their jobs stay", fields)
    this.#failures++
    this.failure = failure
    return failure
  }
}
