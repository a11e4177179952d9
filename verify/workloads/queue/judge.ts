/**
 * Draws the jobs of the queue workload and checks what has happened to them. It knows only calls of handlers and
 * records of topics.
 *
 * Each acknowledged job is processed or has a dead letter, and is processed after the redrive of its letter. No handler
 * runs too early, beyond its attempts or beyond its worker's concurrency. A delay that has begun before the first fault
 * holds through all faults. In a calm seed, each job has exactly the calls that its failures need. A worker
 * that cannot decode a job uses up no attempt, and writes no letter within the time of a seed.
 */
import type { ConsumerRecord } from "../../../src/client/record.js"
import type { World } from "../../../src/core/sim/world.js"
import { ViolationError } from "../../history.js"
import type { QueueOptions } from "./options.js"

export interface Job {
  readonly id: number
  /** The handler throws in this number of deliveries. */
  failures: number
  readonly workMs: number
  /** The handler kills its process. */
  crashes: boolean
  readonly delayMs: number | undefined
  notBeforeMs?: number | undefined
  place?: { readonly partition: number; readonly offset: number }
  readonly attempts: number[]
  isProcessed: boolean
  failedMs: number
  /** The end of the delay after the last failure. */
  retryMs: number
}

/** Without faults, the broker has stored a release after this time. */
const storedWithinMs = 300
/** Brokers store times in whole milliseconds. */
const clockErrorMs = 1

const recordsOf = (id: number, records: readonly ConsumerRecord[]): ConsumerRecord[] =>
  records.filter(({ value }) => String(value) === String(id))

const factOf = ({ headers }: ConsumerRecord, name: string): string =>
  String(headers.find(({ key }) => key === `__dlq.errors.${name}`)?.value)

export class Judge {
  readonly jobs: readonly Job[]
  /** Deliveries to a worker that could not decode the job. */
  undecoded = 0
  readonly #isCalm: boolean
  #violation: string | undefined
  #firstFaultMs = Number.POSITIVE_INFINITY

  constructor(
    private readonly world: World,
    private readonly options: QueueOptions,
  ) {
    const random = world.random.fork("jobs")
    this.#isCalm = options.faults === "calm"
    this.jobs = Array.from({ length: options.records }, (_, id) => ({
      id,
      failures: random.pick([0, 0, 0, 1, 2, Number.POSITIVE_INFINITY]),
      workMs: random.chance(0.03) ? options.lockMs * 1.2 : random.pick([0, 0, 5, 40, 200]),
      crashes: !this.#isCalm && random.chance(0.02),
      delayMs: random.chance(0.2) ? random.int(5_000) : undefined,
      attempts: [],
      isProcessed: false,
      failedMs: 0,
      retryMs: 0,
    }))
  }

  /** A handler must not throw the violation, because the queue would try again. */
  violated(what: string): void {
    this.#violation ??= what
  }

  faultBegins(): void {
    this.#firstFaultMs = Math.min(this.#firstFaultMs, this.world.nowMs)
  }

  check(): void {
    if (this.#violation !== undefined) throw new ViolationError(this.#violation)
  }

  acquired(open: number): void {
    if (this.#isCalm && open > this.options.concurrency) this.violated(`a worker has acquired ${open} records at once`)
  }

  started(id: number, attempt: number, running: number, wallMs: number): Job {
    const { attempts, concurrency } = this.options
    const job = this.jobs[id]!
    if (attempt > attempts) this.violated(`the handler is called for job ${id} in attempt ${attempt} of ${attempts}`)
    if (running > concurrency) this.violated(`${running} handlers run at the same time`)
    if (wallMs < (job.notBeforeMs ?? 0)) this.violated(`job ${id} is delivered before its time`)
    if (job.failedMs + storedWithinMs < this.#firstFaultMs && this.world.nowMs < job.retryMs)
      this.violated(`attempt ${attempt} of job ${id} comes before its delay is over`)
    job.attempts.push(attempt)
    return job
  }

  ended(job: Job, attempt: number): void {
    if (attempt > job.failures) job.isProcessed = true
    else if (attempt < this.options.attempts) {
      job.failedMs = this.world.nowMs
      job.retryMs = job.failedMs + this.options.retryDelayMs * 2 ** (attempt - 1) - clockErrorMs
    }
  }

  verify(deadLetters: readonly ConsumerRecord[]): Record<string, number> {
    this.check()
    const counts = { processed: 0, setAside: 0, expired: 0, redriven: 0, calls: 0, undecoded: this.undecoded }
    for (const { id, failures, place, attempts, isProcessed } of this.jobs) {
      const { partition, offset } = place!
      const own = recordsOf(id, deadLetters)
      const letters = own.length
      const what = `job ${id} at offset ${offset} of partition ${partition} has the attempts [${attempts}] and ${letters} dead letters`
      if (!isProcessed && letters === 0) throw new ViolationError(`a record is lost: ${what}`)
      if (
        own.some((letter) => `${factOf(letter, "partition")} ${factOf(letter, "offset")}` !== `${partition} ${offset}`)
      )
        throw new ViolationError(`a letter names another place: ${what}`)
      if (own.some((letter) => factOf(letter, "message").includes("cannot be decoded")))
        throw new ViolationError(`an old worker has not waited for a new one: ${what}`)
      const isExpired = own.some((letter) => factOf(letter, "message").includes("retention"))
      if (isExpired && !this.options.isBounded) throw new ViolationError(`retention has not waited: ${what}`)
      if (isExpired) counts.expired++
      const calls = Math.min(failures + 1, this.options.attempts)
      const isExact = attempts.length === calls && attempts.at(-1) === calls && letters === (isProcessed ? 0 : 1)
      if (this.#isCalm && !isExact) throw new ViolationError(`without faults, ${what}`)
      counts[isProcessed ? "processed" : "setAside"]++
      counts.calls += attempts.length
    }
    return counts
  }

  /** From now on all handlers succeed. */
  repair(): void {
    for (const job of this.jobs)
      Object.assign(job, { failures: 0, crashes: false, attempts: [], isProcessed: false, retryMs: 0, notBeforeMs: 0 })
  }

  /** `sent`: the committed records of the retry topic. */
  verifyRedrive(
    before: readonly ConsumerRecord[],
    after: readonly ConsumerRecord[],
    sent: readonly ConsumerRecord[],
  ): void {
    this.check()
    for (const { id, attempts, isProcessed } of this.jobs) {
      const [had, has, copies] = [before, after, sent].map((all) => recordsOf(id, all).length) as [
        number,
        number,
        number,
      ]
      const what = `job ${id} had ${had} letters, was sent back ${copies} times, and has the attempts [${attempts}] and ${has} letters`
      if (had > 0 && !isProcessed && has === had) throw new ViolationError(`a redrive has lost a job: ${what}`)
      if (copies > has || (this.#isCalm && attempts.length !== had))
        throw new ViolationError(`a redrive has repeated a job: ${what}`)
    }
  }
}
