/** Repeats one task of a link for ever, and remembers its last success and its last error. Runs never overlap. */
import type { Env, Timer } from "../../env/env.js"
import { backoffMs } from "../../env/waiting.js"

const firstRetryMs = 500
const retryMsMax = 10_000
const problemLengthMax = 1000

export const problemOf = (error: unknown): string =>
  (error instanceof Error ? error.message : String(error)).slice(0, problemLengthMax)

export class RepeatedTask {
  #successMs: number | undefined
  #problem: string | null = null
  #failures = 0
  #timer: Timer | undefined
  #last: Promise<void> = Promise.resolve()
  /** A run that has not begun. */
  #next: Promise<string | null> | undefined
  #isStopped = false

  /** `work` returns the time until its next run. A run of an idle task compares nothing, so it is no success. */
  constructor(
    private readonly env: Env,
    private readonly names: { readonly mirror: string; readonly task: string },
    private readonly isIdle: () => boolean,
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
    this.#next = undefined
    this.#timer?.cancel()
    if (this.#isStopped) return "the link has moved to another broker"
    const beganMs = clock.monotonicMs()
    const isIdle = this.isIdle()
    let delayMs: number
    try {
      delayMs = await this.work()
      if (this.#problem !== null) log.log("info", "a task of a mirror succeeds again", this.names)
      if (!isIdle) this.#successMs = beganMs
      this.#problem = null
      this.#failures = 0
    } catch (error) {
      this.#problem = problemOf(error)
      if (this.#failures === 0 && !this.#isStopped)
        log.log("warn", "a task of a mirror has failed, and is repeated", { ...this.names, reason: this.#problem })
      delayMs = backoffMs(++this.#failures, firstRetryMs, retryMsMax)
    }
    if (!this.#isStopped) this.#timer = timers.after(delayMs, () => void this.run())
    return this.#problem
  }

  report() {
    const sinceSuccessMs = this.#successMs === undefined ? null : this.env.clock.monotonicMs() - this.#successMs
    return { task: this.names.task, sinceSuccessMs, problem: this.#problem }
  }

  stop(): void {
    this.#isStopped = true
    this.#timer?.cancel()
  }
}
