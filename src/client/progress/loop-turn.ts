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
  #pause: Promise<void> | undefined

  constructor(private readonly env: Pick<Env, "clock" | "timers">) {}

  /** The program gets records now. */
  handOut(): void {
    if (this.#startMs !== undefined) return
    this.#startMs = this.env.clock.monotonicMs()
    this.env.timers.soon(this.#ended)
  }

  readonly #ended = (): void => {
    this.#startMs = undefined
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
}
