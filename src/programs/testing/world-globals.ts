/**
 * Replaces the process's globals for time and random values by those of a simulated world.
 *
 * Replaces timers, `Date`, `performance.now` and `Math.random` while the world's code runs, and restores them
 * afterwards. Imported modules (`node:timers`, `node:timers/promises`, `node:crypto`), `AbortSignal.timeout`, sockets
 * and files cannot be replaced: they stay real.
 */
import type { Clock, Timer, Timers } from "../../core/env/env.js"
import type { SeededRandom } from "../../core/sim/random.js"

export interface WorldGlobals {
  readonly clock: Clock
  readonly timers: Timers
  readonly random: SeededRandom
}

type Run = (...values: unknown[]) => void

/** The object that `setTimeout`, `setInterval` and `setImmediate` return. */
class WorldTimer {
  timer: Timer | undefined

  constructor(
    private readonly timers: Timers,
    private readonly run: () => void,
    private readonly delayMs: number,
    private readonly isRepeated: boolean,
  ) {
    this.refresh()
  }

  refresh(): this {
    this.timer?.cancel()
    this.timer = this.timers.after(this.delayMs, () => {
      if (this.isRepeated) this.refresh()
      this.run()
    })
    return this
  }

  cancel(): void {
    this.timer?.cancel()
  }

  ref(): this {
    return this
  }

  unref(): this {
    return this
  }

  hasRef(): boolean {
    return true
  }

  [Symbol.dispose](): void {
    this.cancel()
  }
}

/** Returns a function that runs code with the world's globals instead of the process's. */
export function worldGlobals({ clock, timers, random }: WorldGlobals): (work: () => void) => void {
  const { Date: RealDate, clearTimeout: realClear, clearImmediate: realClearImmediate } = globalThis
  const start =
    (isRepeated: boolean) =>
    (run: Run, delayMs: unknown, ...values: unknown[]) =>
      new WorldTimer(timers, () => run(...values), Math.max(1, Number(delayMs) || 0), isRepeated)
  const stop = (real: (timer: never) => void) => (timer: unknown) => {
    if (timer instanceof WorldTimer) timer.cancel()
    else real(timer as never)
  }
  class WorldDate extends RealDate {
    constructor(...values: readonly unknown[]) {
      super(...((values.length === 0 ? [clock.wallMs()] : values) as [number]))
    }

    static override now(): number {
      return clock.wallMs()
    }
  }
  // Without `new`, `Date()` returns the present time as text.
  const worldDate = new Proxy(WorldDate, { apply: () => new WorldDate().toString() })
  WorldDate.prototype.constructor = worldDate
  const replaced: readonly (readonly [object, string, unknown])[] = [
    [globalThis, "setTimeout", start(false)],
    [globalThis, "setInterval", start(true)],
    [globalThis, "setImmediate", (run: Run, ...values: unknown[]) => start(false)(run, 0, ...values)],
    [globalThis, "clearTimeout", stop(realClear)],
    [globalThis, "clearInterval", stop(realClear)],
    [globalThis, "clearImmediate", stop(realClearImmediate)],
    [globalThis, "Date", worldDate],
    [performance, "now", () => clock.monotonicMs()],
    [Math, "random", () => random.next() / 2 ** 32],
  ]
  return (work) => {
    const before = replaced.map(([owner, name]) => Object.getOwnPropertyDescriptor(owner, name))
    for (const [owner, name, value] of replaced)
      Object.defineProperty(owner, name, { value, configurable: true, writable: true, enumerable: true })
    try {
      work()
    } finally {
      for (const [index, [owner, name]] of replaced.entries()) {
        const descriptor = before[index]
        // `now` is inherited.
        if (descriptor === undefined) Reflect.deleteProperty(owner, name)
        else Object.defineProperty(owner, name, descriptor)
      }
    }
  }
}
