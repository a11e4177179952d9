/**
 * Remembers the waits of the last seconds, and says how long they usually were.
 *
 * Waits that overlap count once, with the length of the longest. So the result does not depend on the number of
 * partitions or requests that have waited.
 */

/** Waits are measured in steps of this time. */
export const waitStepMs = 20
/** The time in which waits count against a broker, and the time that shows what is usual. */
export const recentMs = 3000
export const rememberedMs = 10_000
const slotCount = rememberedMs / waitStepMs

export class RecentWaits {
  /** A ring that has, for each step, the length of the longest wait during it. */
  readonly #slots = new Float32Array(slotCount)
  #newestStep = Number.NEGATIVE_INFINITY

  /** A wait has lasted for `waitMs` now. */
  add(nowMs: number, waitMs: number): void {
    this.#forgetOld(nowMs)
    const steps = Math.min(slotCount, Math.round(waitMs / waitStepMs))
    for (let back = 0; back < steps; back++) {
      const slot = slotOf(this.#newestStep - back)
      this.#slots[slot] = Math.max(this.#slots[slot]!, waitMs)
    }
  }

  /** The largest length for which the waits of at least that length have taken `totalMs`. 0: there were too few. */
  lengthMs(nowMs: number, totalMs: number, withinMs = recentMs): number {
    this.#forgetOld(nowMs)
    const waitsMs: number[] = []
    for (let back = 0; back < withinMs / waitStepMs; back++) {
      const waitMs = this.#slots[slotOf(this.#newestStep - back)]!
      if (waitMs > 0) waitsMs.push(waitMs)
    }
    const needed = Math.ceil(totalMs / waitStepMs)
    return waitsMs.length < needed ? 0 : Math.round(waitsMs.sort((a, b) => b - a)[needed - 1]!)
  }

  #forgetOld(nowMs: number): void {
    const step = Math.floor(nowMs / waitStepMs)
    if (step - this.#newestStep >= slotCount) this.#slots.fill(0)
    else for (let next = this.#newestStep + 1; next <= step; next++) this.#slots[slotOf(next)] = 0
    this.#newestStep = step
  }
}

const slotOf = (step: number): number => ((step % slotCount) + slotCount) % slotCount
