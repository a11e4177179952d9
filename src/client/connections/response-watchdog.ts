/**
 * Calls back when requests are in flight and no response has arrived for `quietMs`.
 *
 * One timer serves all requests of a connection. The caller decides what the silence means, because a response may be
 * slow.
 */
import type { Env, Timer } from "../../core/env/env.js"

/** While the silence continues, the calls become rarer. This is the longest interval, as a multiple of `quietMs`. */
const longestFactor = 16

export class ResponseWatchdog {
  #open = 0
  /** Time of the last response, or of the first request after a time without requests. */
  #sinceMs = 0
  #calls = 0
  #timer: Timer | undefined

  constructor(
    private readonly env: Env,
    private readonly quietMs: number,
    private readonly quiet: () => void,
  ) {}

  asked(): void {
    if (this.#open++ > 0) return
    this.#sinceMs = this.env.clock.monotonicMs()
    this.#watch(this.quietMs)
  }

  /** A request has ended, with a response or an error. */
  answered(): void {
    this.#open--
    this.#sinceMs = this.env.clock.monotonicMs()
    this.#calls = 0
    if (this.#open === 0) this.#timer?.cancel()
  }

  #watch(delayMs: number): void {
    this.#timer?.cancel()
    this.#timer = this.env.timers.after(delayMs, () => {
      const leftMs = this.#sinceMs + this.quietMs - this.env.clock.monotonicMs()
      if (leftMs > 0) {
        this.#watch(leftMs)
        return
      }
      this.#watch(this.quietMs * Math.min(longestFactor, 2 ** ++this.#calls))
      this.quiet()
    })
  }
}
