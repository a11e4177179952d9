/** Excludes partitions from fetches for a time, with one timer for all partitions of a fetcher. */
import type { Env, Timer } from "../../core/env/env.js"
import type { FollowerState } from "./follower-state.js"

export class PartitionPauses {
  #timer: Timer | undefined
  #timerAtMs = Number.POSITIVE_INFINITY

  constructor(
    private readonly env: Env,
    private readonly states: Iterable<FollowerState>,
    private readonly onOver: (state: FollowerState) => void,
  ) {}

  /** With an infinite `delayMs`, the partition is excluded until newer metadata arrives. */
  begin(state: FollowerState, delayMs: number): void {
    const untilMs = this.env.clock.monotonicMs() + delayMs
    state.blockedUntilMs = untilMs
    if (untilMs >= this.#timerAtMs || untilMs === Number.POSITIVE_INFINITY) return
    this.#timer?.cancel()
    this.#timerAtMs = untilMs
    this.#timer = this.env.timers.after(delayMs, () => this.#endDue())
  }

  stop(): void {
    this.#timer?.cancel()
  }

  #endDue(): void {
    const nowMs = this.env.clock.monotonicMs()
    this.#timerAtMs = Number.POSITIVE_INFINITY
    let nextMs = Number.POSITIVE_INFINITY
    for (const state of this.states) {
      if (state.blockedUntilMs === 0 || state.blockedUntilMs === Number.POSITIVE_INFINITY) continue
      if (state.blockedUntilMs > nowMs) nextMs = Math.min(nextMs, state.blockedUntilMs)
      else {
        state.blockedUntilMs = 0
        this.onOver(state)
      }
    }
    if (nextMs === Number.POSITIVE_INFINITY) return
    this.#timerAtMs = nextMs
    this.#timer = this.env.timers.after(nextMs - nowMs, () => this.#endDue())
  }
}
