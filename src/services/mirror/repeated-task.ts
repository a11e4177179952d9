/** Repeats one task of a mirror until it is stopped, and remembers its last success and error. Runs never overlap. */
import type { Env, Timer } from "../../core/env/env.js"
import { backoffMs } from "../../core/env/waiting.js"

const firstRetryMs = 500
const problemLengthMax = 1000

export const problemOf = (error: unknown): string =>
  (error instanceof Error ? error.message : String(error)).slice(0, problemLengthMax)

export interface TaskOptions {
  readonly mirror: string
  readonly task: string
  readonly retryMsMax: number
  /** A run of an idle task compares nothing, so it is no success. */
  readonly isIdle?: () => boolean
  /** Called after each run, unless the task is stopped. */
  readonly onResult?: (problem: string | null) => void
}

export class RepeatedTask {
  #successMs: number | undefined
  #problem: string | null = null
  #failures = 0
  #timer: Timer | undefined
  #last: Promise<void> = Promise.resolve()
  /** A run that has not begun. */
  #next: Promise<string | null> | undefined
  #isStopped = false

  /** `work` returns the time until its next run. */
  constructor(
    private readonly env: Env,
    private readonly options: TaskOptions,
    private readonly work: () => Promise<number>,
  ) {}

  /** Resolves after a run that began after this call, with its problem or null. */
  run(): Promise<string | null> {
    if (this.#next !== undefined) return this.#next
    const next = this.#last.then(() => this.#runOnce())
    this.#next = next
    this.#last = next.then(() => {})
    return next
  }

  async #runOnce(): Promise<string | null> {
    const { clock, log, timers } = this.env
    const { mirror, task, retryMsMax, onResult } = this.options
    this.#next = undefined
    this.#timer?.cancel()
    if (this.#isStopped) return "the link has moved to another broker"
    const beganMs = clock.monotonicMs()
    const isIdle = this.options.isIdle?.()
    let delayMs: number
    try {
      delayMs = await this.work()
      if (this.#problem !== null) log.log("info", "a task of a mirror succeeds again", { mirror, task })
      if (!isIdle) this.#successMs = beganMs
      this.#problem = null
      this.#failures = 0
    } catch (error) {
      const before = this.#problem
      this.#problem = problemOf(error)
      if (this.#problem !== before && !this.#isStopped)
        log.log("warn", "a task of a mirror has failed, and is repeated", { mirror, task, reason: this.#problem })
      delayMs = backoffMs(++this.#failures, firstRetryMs, retryMsMax)
    }
    if (this.#isStopped) return this.#problem
    onResult?.(this.#problem)
    this.#timer = timers.after(delayMs, () => void this.run())
    return this.#problem
  }

  report() {
    const sinceSuccessMs = this.#successMs === undefined ? null : this.env.clock.monotonicMs() - this.#successMs
    return { task: this.options.task, sinceSuccessMs, problem: this.#problem }
  }

  stop(): void {
    this.#isStopped = true
    this.#timer?.cancel()
  }
}
