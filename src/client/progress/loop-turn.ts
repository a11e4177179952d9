/**
 * Makes a reader wait for the event loop when the program has worked on its records for a while without doing so.
 *
 * Records in memory follow each other through promises alone. Without these pauses, a backlog with synchronous work
 * would stop the heartbeats, the commits and all timers and sockets of the application.
 */
import type { Env } from "../../core/env/env.js"

/** After this time in one turn of the event loop, the program gets no more records until the next. */
const turnMsMax = 10
/**
 * A heartbeat or a commit needs several turns and a response. So a turn of at least `longTurnMs` is followed by a rest
 * of this share of its time.
 */
const restShare = 0.02
const longTurnMs = 250
const restMsMax = 200

export class LoopTurn {
  /** When the program got its first records in this turn. Undefined: it has got none. */
  #startMs: number | undefined
  #records = 0
  #msPerRecord = 0
  #pause: Promise<void> | undefined

  constructor(private readonly env: Pick<Env, "clock" | "timers">) {}

  /** The program gets this number of records now. */
  handOut(records: number): void {
    this.#records += records
    if (this.#startMs !== undefined) return
    this.#startMs = this.env.clock.monotonicMs()
    this.env.timers.soon(this.#ended)
  }

  readonly #ended = (): void => {
    const tookMs = this.env.clock.monotonicMs() - this.#startMs!
    this.#msPerRecord = tookMs < longTurnMs ? 0 : tookMs / Math.max(1, this.#records)
    this.#startMs = undefined
    this.#records = 0
  }

  /** Call it before the program gets records, and wait for the result. Undefined: continue at once. */
  pause(nowMs: number = this.env.clock.monotonicMs()): Promise<void> | undefined {
    const tookMs = nowMs - (this.#startMs ?? nowMs)
    if (tookMs >= turnMsMax) this.#pause ??= this.#rest(tookMs)
    return this.#pause
  }

  async #rest(tookMs: number): Promise<void> {
    const { timers } = this.env
    await new Promise<void>((resolve) => {
      if (tookMs < longTurnMs) timers.soon(resolve)
      else timers.after(Math.min(restMsMax, tookMs * restShare), resolve)
    })
    this.#pause = undefined
  }

  /** How many records would block the event loop for this time, judged by the last turn. Infinite if that was short. */
  recordsWithin(ms: number): number {
    return Math.max(1, Math.floor(ms / this.#msPerRecord))
  }
}
