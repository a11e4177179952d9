/** Walks over the unfinished offsets of a delivery window. Use an object only until the next `await`. */
import type { Offset } from "../../core/base/ids.js"
import type { DeliveryWindow } from "./delivery-window.js"
import { isFinished } from "./runs.js"
import type { StateBatch } from "./state-client.js"

const batchesPerLookup = 64

export class UnfinishedOffsets {
  /** The next waiting batches, in descending order. */
  #waiting: StateBatch[] = []

  constructor(private readonly window: DeliveryWindow) {}

  /** The batch of the last result, if that job waits outside the runs. */
  get batch(): StateBatch | undefined {
    return this.#waiting.at(-1)
  }

  /** The first unfinished offset from `from` on. From call to call, `from` only grows. */
  from(from: Offset): Offset {
    const { runs, waiting } = this.window
    let offset = Math.max(from, runs.start)
    for (let run = runs.at(offset); run !== undefined && isFinished(run); run = runs.at(offset)) {
      while ((this.batch?.lastOffset ?? offset) < offset) this.#waiting.pop()
      if (this.#waiting.length === 0) this.#waiting = waiting.from(offset, batchesPerLookup).reverse()
      const next = Math.max(offset, this.batch?.firstOffset ?? Number.POSITIVE_INFINITY)
      if (next <= run.last) return next
      offset = run.last + 1
    }
    return offset
  }
}
