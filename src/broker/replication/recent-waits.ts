/**
 * Remembers the waits of the last seconds, and says how long they usually were.
 *
 * Waits that overlap count once, with the length of the longest. So the result does not depend on the number of
 * partitions or requests that have waited.
 */

/** Waits are measured in steps of this time. */
export const waitStepMs = 20
export const waitsRememberedMs = 3000
const slotCount = waitsRememberedMs / waitStepMs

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
  lengthMs(nowMs: number, totalMs: number): number {
    this.#forgetOld(nowMs)
    const needed = Math.ceil(totalMs / waitStepMs)
    let count = 0
    for (const waitMs of this.#slots) if (waitMs > 0) count++
    return count < needed ? 0 : Math.round(this.#slots.slice().sort()[slotCount - needed]!)
  }

  #forgetOld(nowMs: number): void {
    const step = Math.floor(nowMs / waitStepMs)
    if (step - this.#newestStep >= slotCount) this.#slots.fill(0)
    else for (let next = this.#newestStep + 1; next <= step; next++) this.#slots[slotOf(next)] = 0
    this.#newestStep = step
  }
}

const slotOf = (step: number): number => ((step % slotCount) + slotCount) % slotCount
