/**
 * Checks batches that are too large to be decompressed at once.
 *
 * A check is divided into steps of some milliseconds, so that the event loop can serve other requests. A few batches
 * are checked at the same time, because each needs a codec's window in memory; others wait.
 */
import type { LongWork } from "../../core/env/long-work.js"

const checkedMax = 4

export class LargeBatches {
  #checked = 0
  readonly #waiting: (() => void)[] = []

  constructor(private readonly longWork: LongWork) {}

  /** The memory of the batch must stay valid until this resolves. */
  async check<Result>(batch: { check(): Iterator<unknown, Result> }): Promise<Result> {
    if (this.#checked < checkedMax) this.#checked++
    else await new Promise<void>((resolve) => this.#waiting.push(resolve))
    try {
      const steps = batch.check()
      for (;;) {
        const step = steps.next()
        if (step.done === true) return step.value
        await this.longWork.pause()
      }
    } finally {
      // The first waiting batch takes the free place.
      const next = this.#waiting.shift()
      if (next === undefined) this.#checked--
      else next()
    }
  }
}
