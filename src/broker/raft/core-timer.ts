/**
 * Calls `RaftCore.onTick` when the core's next deadline is reached.
 *
 * If this node runs late, messages of other nodes may already be here but not processed. So the timer first gives the
 * event loop time to process them, before the core treats the other nodes as silent.
 */
import type { Env, Timer } from "../../core/env/env.js"
import type { RaftCore } from "./core.js"

/** A timer that fires later than this shows that the process was not running. */
const lateTimerMs = 50
/** Time to process received messages before another node is treated as silent. */
const listenMs = 20
/** How often in a row this time is granted while the process still runs late. */
const listensMax = 10

export class CoreTimer {
  #timer: Timer | undefined
  #timerAtMs = Number.POSITIVE_INFINITY
  #isListening = false
  #isStopped = false

  constructor(
    private readonly env: Env,
    private readonly core: RaftCore,
    /** Extra time to wait for other nodes while this process runs late. */
    private readonly patienceMs: () => number,
    /** Carries out what the core decides. */
    private readonly perform: () => void,
  ) {}

  /** To be called after each event of the core: its next deadline may be earlier now. */
  schedule(): void {
    this.core.patienceMs = this.patienceMs()
    const { nextTickMs } = this.core
    // Deadlines are postponed all the time. A timer that fires too early is cheaper than a new timer for each change.
    if (this.#isStopped || this.#isListening || nextTickMs >= this.#timerAtMs) return
    this.#timer?.cancel()
    this.#timerAtMs = nextTickMs
    const dueMs = Math.max(this.#nowMs, nextTickMs)
    this.#timer = this.env.timers.after(dueMs - this.#nowMs, () => {
      this.#timerAtMs = Number.POSITIVE_INFINITY
      this.core.patienceMs = this.patienceMs()
      if (this.core.actsOnSilence(this.#nowMs, this.#nowMs - dueMs > lateTimerMs)) this.#listen(listensMax)
      else this.#tick()
    })
  }

  stop(): void {
    this.#isStopped = true
    this.#timer?.cancel()
  }

  get #nowMs(): number {
    return this.env.clock.monotonicMs()
  }

  #tick(): void {
    this.core.onTick(this.#nowMs)
    this.perform()
  }

  /**
   * Processes received messages before the silence of other nodes counts, and starts again while this process runs
   * late. Otherwise a slow process would cause an election or a resignation, which interrupts the whole cluster.
   */
  #listen(triesLeft: number): void {
    this.#isListening = true
    const dueMs = this.#nowMs + listenMs
    this.#timer = this.env.timers.after(listenMs, () => {
      if (this.#nowMs - dueMs > lateTimerMs && triesLeft > 1) {
        this.#listen(triesLeft - 1)
        return
      }
      this.env.timers.soon(() => {
        this.#isListening = false
        if (!this.#isStopped) this.#tick()
      })
    })
  }
}
