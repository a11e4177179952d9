/**
 * Calls back again and again while a response is overdue.
 *
 * One timer serves all requests of a connection, and a response does not touch it. The caller decides what the silence
 * means, because the peer may only be slow.
 */
import type { Env, Timer } from "../env/env.js"

/** The silence before the first call, and the shortest time between two calls. */
export const silenceStepMs = 250
/** The next call comes after this part of the silence so far, so a request that waits for minutes causes few calls. */
const stepShare = 1 / 4

export class SilenceWatch {
  #timer: Timer | undefined
  #dueMs = Number.POSITIVE_INFINITY

  constructor(
    private readonly env: Pick<Env, "clock" | "timers">,
    /** Monotonic time from which a response is overdue. It may be in the future. Undefined: no request waits. */
    private readonly overdueSinceMs: () => number | undefined,
    private readonly silent: () => void,
  ) {}

  /** To be called for each request. */
  start(): void {
    const nowMs = this.env.clock.monotonicMs()
    if (this.#dueMs > nowMs + silenceStepMs) this.#lookAfter(silenceStepMs, nowMs)
  }

  stop(): void {
    this.#timer?.cancel()
    this.#dueMs = Number.POSITIVE_INFINITY
  }

  #lookAfter(delayMs: number, nowMs: number): void {
    this.#timer?.cancel()
    this.#dueMs = nowMs + delayMs
    this.#timer = this.env.timers.after(Math.ceil(delayMs), this.#due)
  }

  readonly #due = (): void => {
    this.#dueMs = Number.POSITIVE_INFINITY
    // After a long turn of the event loop, timers run before sockets are read.
    if (this.#silentMs() !== undefined) this.env.timers.soon(this.#look)
  }

  readonly #look = (): void => {
    const silentMs = this.#silentMs()
    if (silentMs === undefined) return
    this.#lookAfter(Math.max(silenceStepMs, silentMs * stepShare), this.env.clock.monotonicMs())
    this.silent()
  }

  /** Undefined: the silence is too short for a call. Then the timer is set for the time when it is long enough. */
  #silentMs(): number | undefined {
    const sinceMs = this.overdueSinceMs()
    if (sinceMs === undefined) return undefined
    const nowMs = this.env.clock.monotonicMs()
    // Timers of the runtime can be early by less than a millisecond.
    if (nowMs - sinceMs > silenceStepMs - 1) return nowMs - sinceMs
    this.#lookAfter(sinceMs + silenceStepMs - nowMs, nowMs)
    return undefined
  }
}
