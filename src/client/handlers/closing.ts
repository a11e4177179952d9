/**
 * The `close` of a client or a reader: runs its stop once, and lets each caller wait for it.
 *
 * A handler that awaits `close` cannot end before it. If that call begins the stop, the stop goes on without the
 * handler, whose record is read again. If the stop has begun elsewhere, the call resolves when the other handlers have
 * ended, so that this one can finish. Invariant: for every other caller, `close` resolves only at the end of the stop.
 */
import type { Timers } from "../../core/env/env.js"
import { within } from "../../core/env/waiting.js"
import { awaiterNames } from "./awaiters.js"
import type { Handlers } from "./handlers.js"

/** A handler may begin to await the promise of `close` later, or stop to, as in a race. */
const lookAgainMs = 250

export class Closing {
  #stopped: Promise<void> | undefined
  #hasBegunInside = false

  constructor(
    private readonly timers: Timers,
    private readonly stop: () => Promise<void>,
    /** Those that the stop waits for. */
    readonly handlers: () => readonly Handlers[],
    /** The stop cannot go on without the result of a handler. */
    private readonly needsResults = false,
  ) {}

  get hasBegun(): boolean {
    return this.#stopped !== undefined
  }

  /** Returns the stop, without a look at the caller. */
  begin(): Promise<void> {
    if (this.#stopped !== undefined) return this.#stopped
    let settleAs!: (stop: Promise<void>) => void
    // The stop aborts signals at once, and their listeners may call `close` again.
    this.#stopped = new Promise((resolve) => (settleAs = resolve))
    settleAs(this.stop())
    return this.#stopped
  }

  close(): Promise<void> {
    const isFirst = !this.hasBegun
    // A stream application's function counts as running only when it has returned its promise.
    const mayComeFromHandler = this.needsResults || this.handlers().some(({ running }) => running.count > 0)
    const stopped = this.begin()
    return mayComeFromHandler ? this.#waitAsCaller(stopped, isFirst) : stopped
  }

  async #waitAsCaller(stopped: Promise<void>, isFirst: boolean): Promise<void> {
    let hasStopped = false
    const ended = stopped.finally(() => (hasStopped = true))
    await Promise.race([ended, new Promise<void>((resolve) => this.timers.soon(resolve))])
    while (!hasStopped) {
      const awaiters = awaiterNames()
      const all = this.handlers().map(({ running }) => running)
      const isExcused = this.#hasBegunInside || (isFirst && !this.needsResults)
      const [forget] = all.flatMap((running) => running.awaitsClose(awaiters, isExcused) ?? [])
      if (forget !== undefined) this.#hasBegunInside = isExcused
      const waitsForOthers = forget !== undefined && !isExcused
      // The note stays until the handler ends, so that others that await a `close` need not wait for it.
      if (waitsForOthers && all.every(({ haveOthersEnded }) => haveOthersEnded)) return
      const others = waitsForOthers ? [Promise.all(all.map((each) => each.when(() => each.haveOthersEnded)))] : []
      await within(this.timers, lookAgainMs, Promise.race([ended, ...others]))
      forget?.()
    }
    return ended
  }
}
