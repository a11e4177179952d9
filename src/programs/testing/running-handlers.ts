/**
 * Knows the handlers of the tested program that are running, and how long the clock still waits for them.
 *
 * A handler may wait for a real database, or hang because the test wants to see its time-out. Only the time tells them
 * apart. So the limit shrinks after each handler that has exceeded it, and is restored by one that ends within it.
 */
import type { Owner } from "../../core/sim/scheduler.js"

/** The clock waits in steps of this real time. */
export const handlerStepMs = 5
/** All waits for hanging handlers together must fit into the 5 s that vitest and jest give a test. */
const waitMsMax = 2_000
/** A first attempt gets more, because its record may be healthy although others hang. */
const firstWaitMsMin = 400
const waitMsMin = 20
const shrinkFactor = 4

interface Handler {
  readonly owner: Owner
  readonly timeoutMs: number
  readonly waitMsMin: number
  waitedMs: number
}

export class RunningHandlers {
  readonly #awaited = new Set<Handler>()
  #limitMs = waitMsMax
  /** The latest time of the world at which a handler that was given up reaches its time-out. */
  timeoutNs: number = Number.NEGATIVE_INFINITY

  add(owner: Owner, ended: PromiseLike<unknown>, timeoutMs: number = Number.POSITIVE_INFINITY, attempt = 1): void {
    const handler: Handler = { owner, timeoutMs, waitMsMin: attempt === 1 ? firstWaitMsMin : waitMsMin, waitedMs: 0 }
    const remove = (): void => {
      if (this.#awaited.delete(handler) && handler.waitedMs > 0) this.#limitMs = waitMsMax
    }
    this.#awaited.add(handler)
    ended.then(remove, remove)
  }

  get areAwaited(): boolean {
    return this.#awaited.size > 0
  }

  /** The clock waits for another step. Gives up the handlers for which it is the last. */
  step(nowNs: number): void {
    const limitMs = this.#limitMs
    for (const handler of this.#awaited) {
      handler.waitedMs += handlerStepMs
      const isOver =
        handler.waitedMs >= Math.min(Math.max(limitMs, handler.waitMsMin), handler.timeoutMs - handlerStepMs)
      if (isOver) this.#limitMs = limitMs / shrinkFactor
      if (isOver && Number.isFinite(handler.timeoutMs))
        this.timeoutNs = Math.max(this.timeoutNs, nowNs + handler.timeoutMs * 1e6)
      if (isOver || !handler.owner.alive) this.#awaited.delete(handler)
    }
  }
}
