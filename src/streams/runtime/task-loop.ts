/**
 * Runs the active tasks of a thread in short slices, commits their work, and repeats it after a failure.
 *
 * Invariant: no operator runs while a commit, a recovery or a change of tasks is in progress.
 */
import { inBackground } from "../../client/background.js"
import type { ConsumerRecord } from "../../client/record.js"
import { ClientError } from "../../client/errors.js"
import { thrownText } from "../../client/thrown-text.js"
import type { Timer } from "../../core/env/env.js"
import type { RunningTask } from "../engine/contract.js"
import { recordText, StreamsError } from "../errors.js"
import { isFinal, isRegistryOutage, Retries } from "./retries.js"
import type { SlotParts, TaskSlot } from "./task-slot.js"

export interface LoopEvents {
  /** A task has started or stopped. */
  changed(): void
  failed(error: unknown): void
}

/** After this time or this number of records, the event loop handles heartbeats, responses and timers. */
const sliceMs = 10
const sliceRecords = 20_000
const slowCommitMsMax = 1000
/** How often the loop looks whether the producer has memory again, or whether a topic has reached its end. */
const pollMs = 5
/** The wall clock can be changed while a timer runs, so it is read at least this often. */
const wallCheckMs = 10_000

export class TaskLoop {
  readonly commits = { succeeded: 0, failed: 0, totalMs: 0 }
  /** The active tasks, in the order of their next turns. */
  readonly #slots = new Set<TaskSlot>()
  #queue: Promise<void> = Promise.resolve()
  #busy = 0
  #isComing = false
  #isWoken = false
  #hasPromises = false
  /** What a callback of the program has thrown during a slice. */
  readonly #uncaught: unknown[] = []
  #timer: Timer | undefined
  #timerDueMs = Number.POSITIVE_INFINITY
  /** Operators have run since the last commit. */
  #isDirty = false
  #committedMs = Number.NEGATIVE_INFINITY
  #punctuationWallMs = Number.POSITIVE_INFINITY
  #hasGlobalTables = false
  /** Why the work since the last commit must be repeated. */
  #problem: unknown
  /** The record that waits for the schema registry. Commits of other records do not end that wait. */
  #waiting: ConsumerRecord | undefined
  /** The task whose operators are running. */
  #working: TaskSlot | undefined
  #isPaused = false
  #isEnded = false
  readonly #retries: Retries

  constructor(
    private readonly parts: SlotParts,
    private readonly commitIntervalMs: number,
    private readonly events: LoopEvents,
  ) {
    this.#retries = new Retries(parts.env, parts.settings.taskTimeoutMs)
  }

  get size(): number {
    return this.#slots.size
  }

  /** Opens the producer, which ends the transaction of an earlier process with the same id. */
  begin(): void {
    void this.#alone(() => this.#openOutput())
  }

  globalTablesLoaded(): void {
    this.#hasGlobalTables = true
    this.stir()
  }

  add(slot: TaskSlot): void {
    this.#slots.add(slot)
    // After a recovery that is in progress.
    void this.#queue.then(() => this.#prepare(slot))
  }

  #prepare(slot: TaskSlot): void {
    if (!this.#slots.has(slot) || this.#isEnded || this.#isPaused) return
    slot.stop()
    slot.prepare().then(() => this.stir(), this.events.failed)
  }

  /** `isLost`: the work of all tasks is dropped. Otherwise it is committed first. */
  remove(slots: readonly TaskSlot[], isLost: boolean): Promise<void> {
    return this.#alone(async () => {
      if (!isLost) await this.#commit()
      else if (this.#isDirty) this.#problem ??= new ClientError("REMOVED", "the group has removed this member", true)
      for (const slot of slots) {
        this.#slots.delete(slot)
        if (slot.partition === this.#waiting?.partition) this.#waiting = undefined
        slot.stop()
      }
    })
  }

  /** Starts these tasks again at their committed offsets. */
  restart(slots: readonly TaskSlot[]): void {
    void this.#alone(async () => {
      await this.#commit()
      if (this.#problem === undefined) for (const slot of slots) this.#prepare(slot)
    })
  }

  /** Repeats the commits of the tasks that have been idle for long. */
  renewOffsets(): void {
    for (const slot of this.#slots) {
      if (!slot.hasOldOffsets) continue
      slot.needsCommit = this.#isDirty = true
      this.stir()
    }
  }

  broken(error: unknown): void {
    this.#problem ??= error
    void this.#alone(async () => {})
  }

  /** An asynchronous function has finished. */
  woken(): void {
    this.#isDirty = this.#isWoken = this.#hasPromises = true
    this.stir()
  }

  /** Runs `work` after all earlier ones, and then a recovery if one is needed. Does not reject. */
  #alone(work: () => Promise<void>): Promise<void> {
    this.#busy++
    const run = async () => {
      if (!this.#isEnded) await work()
      if (!this.#isEnded && !this.#isPaused && this.#problem !== undefined) await this.#recover()
    }
    this.#queue = this.#queue
      .then(run)
      .catch(this.events.failed)
      .finally(() => {
        this.#busy--
        this.stir()
      })
    return this.#queue
  }

  get #mayRun(): boolean {
    return this.#busy === 0 && !this.#isEnded && !this.#isPaused && this.#uncaught.length === 0
  }

  stir(): void {
    if (this.#isComing || this.#isEnded) return
    this.#isComing = true
    this.parts.env.timers.soon(() => {
      this.#isComing = false
      // So only callbacks that the slice has caused run under its time limit.
      this.#runPromises()
      try {
        if (this.#mayRun) this.#step()
      } catch (error) {
        if (isRegistryOutage(error)) this.broken(error)
        else this.events.failed(error)
      }
      if (this.#uncaught.length === 0) return
      this.stir()
      throw this.#uncaught.pop()
    })
  }

  #runPromises(): void {
    try {
      if (this.#hasPromises) this.parts.env.runPromises?.()
    } catch (error) {
      this.#uncaught.push(error)
    }
  }

  #wakeIn(delayMs: number): void {
    const { clock, timers } = this.parts.env
    const dueMs = clock.monotonicMs() + delayMs
    if (dueMs >= this.#timerDueMs || this.#isEnded) return
    this.#timer?.cancel()
    this.#timerDueMs = dueMs
    this.#timer = timers.after(Math.max(1, delayMs), () => {
      this.#timerDueMs = Number.POSITIVE_INFINITY
      this.stir()
    })
  }

  #step(): void {
    const { env, output, local } = this.parts
    if (!this.#hasGlobalTables || this.#slots.size === 0) return
    output.drain()
    const { backlog } = local
    if (backlog !== undefined)
      inBackground(
        env,
        "waiting for the disk",
        backlog.then(() => this.stir()),
      )
    else if (output.isFull) this.#wakeIn(pollMs)
    else {
      let hasStarted = false
      this.#limited(() => {
        hasStarted = this.#startTasks()
        this.#process()
        if (this.#mayRun) this.#punctuate()
      })
      if (hasStarted) this.events.changed()
    }
    const commitInMs = this.#committedMs + this.commitIntervalMs - env.clock.monotonicMs()
    if (!this.#isDirty || !this.#mayRun) return
    const isDue = commitInMs <= 0 || [...this.#slots].some((slot) => slot.needsCommit)
    if (isDue || local.needsCommit || output.needsCommit) void this.#alone(() => this.#commit())
    else this.#wakeIn(commitInMs)
  }

  #startTasks(): boolean {
    const ready = [...this.#slots].filter((slot) => slot.canStart)
    for (const slot of ready) {
      this.#working = slot
      slot.start()
      this.#isDirty = true
    }
    return ready.length > 0
  }

  #process(): void {
    const { env, output, local } = this.parts
    const endMs = env.clock.monotonicMs() + sliceMs
    let turns = [...this.#slots]
    for (let records = 0; turns.length > 0;) {
      for (const slot of turns.splice(0)) {
        this.#working = slot
        const count = slot.task === undefined || this.#isEnded ? 0 : slot.turn(slot.task)
        if (count === 0) {
          if (slot.isWaiting) this.#wakeIn(pollMs)
          continue
        }
        this.#isDirty = true
        records += count
        turns.push(slot)
        const mustPause = output.isFull || output.needsCommit || local.needsCommit || local.backlog !== undefined
        if (!mustPause && records < sliceRecords && env.clock.monotonicMs() < endMs) continue
        this.#continueAfter(slot)
        return
      }
      // Asynchronous functions that have finished continue in this slice, under its time limit.
      this.#isWoken = false
      this.#runPromises()
      if (!this.#mayRun) return
      if (this.#isWoken && turns.length === 0 && env.clock.monotonicMs() < endMs) turns = [...this.#slots]
    }
  }

  /** The next slice begins with the task that follows this one. */
  #continueAfter(last: TaskSlot): void {
    for (const slot of [...this.#slots]) {
      this.#slots.delete(slot)
      this.#slots.add(slot)
      if (slot === last) break
    }
    this.stir()
  }

  #punctuate(): void {
    const { clock } = this.parts.env
    const previousWallMs = this.#punctuationWallMs
    this.#punctuationWallMs = Number.POSITIVE_INFINITY
    for (const slot of this.#slots) {
      this.#working = slot
      if (slot.task !== undefined) this.#punctuationWallMs = Math.min(this.#punctuationWallMs, slot.task.punctuate())
      this.#isDirty ||= slot.hasSent
    }
    const wallMs = clock.wallMs()
    if (wallMs >= previousWallMs || this.#punctuationWallMs !== previousWallMs) this.#isDirty = true
    if (this.#punctuationWallMs < Number.POSITIVE_INFINITY)
      this.#wakeIn(Math.min(this.#punctuationWallMs - wallMs, wallCheckMs))
  }

  /** Runs operators, and ends a function that does not return. */
  #limited(run: () => void): void {
    const { env, settings } = this.parts
    if (env.runWithin === undefined) run()
    if (env.runWithin?.(settings.functionTimeoutMs + 2 * sliceMs, run) !== false) return
    const { operator = `of task ${this.#working?.name}`, record } = this.#working?.task?.activity ?? {}
    // The work may have ended in the middle of a write, so these stores must not be saved.
    void this.#working?.state.close({ keep: false })
    throw new StreamsError(
      "FUNCTION_TIMED_OUT",
      `the operator ${operator} has not returned within timeout = ${settings.functionTimeoutMs} ms for ` +
        `${recordText(record)}. Look for an endless loop in its function, or raise the limit`,
      undefined,
      { kind: "process", operator, record, error: new Error("the function has not returned") },
    )
  }

  /** The time limit of functions starts again after each slice. */
  async #flush(running: readonly { readonly slot: TaskSlot; readonly task: RunningTask }[]): Promise<void> {
    const { clock } = this.parts.env
    const flushes: (void | Promise<void>)[] = []
    while (flushes.length < running.length)
      this.#limited(() => {
        const endMs = clock.monotonicMs() + sliceMs
        do {
          const { slot, task } = running[flushes.length]!
          this.#working = slot
          const flushed = task.flush((run) => {
            this.#working = slot
            this.#limited(run)
          })
          // A later task may throw before this one is awaited.
          flushed?.catch(() => {})
          flushes.push(flushed)
        } while (flushes.length < running.length && clock.monotonicMs() < endMs)
      })
    await Promise.all(flushes)
  }

  async #commit(): Promise<void> {
    const { env, output, group } = this.parts
    if (this.#problem !== undefined) return
    const running = [...this.#slots].flatMap((slot) => (slot.task === undefined ? [] : { slot, task: slot.task }))
    try {
      await this.#flush(running)
    } catch (error) {
      if (!isRegistryOutage(error)) throw error
      this.#problem ??= error
      return
    }
    if (this.#isEnded) return
    this.#isDirty = false
    const offsets = running.map(({ slot, task }) => slot.offsets(task))
    const all = offsets.flat()
    const startMs = env.clock.monotonicMs()
    try {
      if (all.length > 0) await output.commit(group, all)
    } catch (error) {
      this.commits.failed++
      this.#problem ??= error
      return
    }
    if (this.#isEnded) return
    for (const [index, { slot }] of running.entries()) slot.committed(offsets[index]!)
    if (all.length === 0) return
    const waiting = this.#waiting
    const isPassed = ({ topic, partition, offset }: (typeof all)[number]) =>
      topic === waiting?.topic && partition === waiting.partition && offset > waiting.offset
    if (all.some(isPassed)) this.#waiting = undefined
    if (this.#waiting === undefined) this.#retries.succeeded()
    this.commits.succeeded++
    const endMs = env.clock.monotonicMs()
    this.commits.totalMs += endMs - startMs
    // Work gets at least half of the interval, and about as much time as a slow commit has taken.
    const workMs = Math.max(this.commitIntervalMs / 2, Math.min(endMs - startMs, slowCommitMsMax))
    this.#committedMs = Math.max(startMs, endMs + workMs - this.commitIntervalMs)
  }

  /**
   * Drops the work since the last commit. If that commit had an unknown outcome, the next producer settles it, and
   * the tasks find the result in the offsets and changelogs.
   */
  async #recover(): Promise<void> {
    const problem = this.#problem
    if (isFinal(problem)) throw problem
    const message = "the work since the last commit is dropped, and the tasks continue at their committed offsets"
    const isOutage = isRegistryOutage(problem)
    if (isOutage) this.#waiting = problem.failure?.record
    const reason = isOutage ? "the schema registry is not available, so " : ""
    this.parts.env.log.log("warn", reason + message, { error: thrownText(problem) })
    for (const slot of this.#slots) slot.stop()
    this.events.changed()
    await this.#retries.failed(problem)
    await this.#openOutput()
    this.#problem = undefined
    this.#isDirty = false
    for (const slot of this.#slots) this.#prepare(slot)
  }

  async #openOutput(): Promise<void> {
    while (!this.#isEnded)
      try {
        return await this.parts.output.open()
      } catch (error) {
        if (isFinal(error)) throw error
        await this.#retries.failed(error)
      }
  }

  /** Processes nothing more and commits. Resolves with the reason if the commit has failed. */
  async finish(): Promise<unknown> {
    this.#isPaused = true
    if (![...this.#slots].some(({ task }) => task !== undefined)) return undefined
    await this.#alone(() => this.#commit())
    return this.#problem
  }

  end(): void {
    this.#isEnded = true
    this.#timer?.cancel()
    this.#retries.end()
  }
}
