/**
 * Knows the handlers of the tested program that are running, and how long the clock still waits for them.
 *
 * A handler may wait for a real database, or hang because the test wants to see its time-out. Only the time tells them
 * apart. So the limit shrinks after each handler that has exceeded it, and is restored by one that ends within it.
 */
import { awaiterNames, Mark } from "../../client/handlers/awaiters.js"
import type { Owner } from "../../core/sim/scheduler.js"

/** The clock waits in steps of this real time. */
export const handlerStepMs = 5
/** All waits for hanging handlers together must fit into the 5 s that vitest and jest give a test. */
const waitMsMax = 2_000
/** A first attempt gets more, because its record may be healthy although others hang. */
const firstWaitMsMin = 400
const waitMsMin = 20
const shrinkFactor = 4

/** A poll only looks for work, again and again. */
type Kind = "work" | "poll"

interface Handler {
  readonly kind: Kind
  readonly owner: Owner
  readonly mark: Mark
  readonly timeoutMs: number
  readonly waitMsMin: number
  waitedMs: number
}

export class RunningHandlers {
  readonly #running = new Set<Handler>()
  readonly #awaited = new Set<Handler>()
  #limitMs = waitMsMax
  /** The latest time of the world at which a handler that was given up reaches its time-out. */
  timeoutNs: number = Number.NEGATIVE_INFINITY

  /** Returns a promise that settles as `ended` does. */
  add(
    kind: Kind,
    owner: Owner,
    ended: PromiseLike<unknown>,
    timeoutMs: number = Number.POSITIVE_INFINITY,
    attempt = 1,
  ): Promise<void> {
    const leastMs = attempt === 1 ? firstWaitMsMin : waitMsMin
    const handler: Handler = { kind, owner, mark: new Mark(), timeoutMs, waitMsMin: leastMs, waitedMs: 0 }
    this.#running.add(handler)
    this.#awaited.add(handler)
    return handler.mark.wait(ended, () => {
      this.#running.delete(handler)
      if (this.#awaited.delete(handler) && handler.waitedMs > 0) this.#limitMs = waitMsMax
    })
  }

  /** If a handler awaits the running function, the clock does not wait for that handler until `work` has settled. */
  async exceptCaller(work: Promise<void>): Promise<void> {
    const names = this.areAwaited ? awaiterNames() : undefined
    const caller = [...this.#awaited].find(({ mark }) => names?.has(mark.name))
    if (caller === undefined) return work
    this.#awaited.delete(caller)
    try {
      await work
    } finally {
      if (this.#running.has(caller)) this.#awaited.add(caller)
    }
  }

  get areAwaited(): boolean {
    return this.#awaited.size > 0
  }

  get isWorkAwaited(): boolean {
    return [...this.#awaited].some(({ kind }) => kind === "work")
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
