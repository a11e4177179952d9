/** Translates the runs of a window into state batches, and collects those that are not stored yet. */
import type { Offset } from "../../core/base/ids.js"
import type { Run } from "./runs.js"
import type { StateBatch } from "./state-client.js"

/** Kafka's numbers of the states. */
export const stored = { available: 0, accepted: 2, archiving: 3, archived: 4, passed: 4 } as const

/**
 * The count of finished records in a queue, or after a delayed one. It replaces their stored counts, because the
 * coordinator keeps the highest count. So any number of them is one batch.
 */
export const joinedDeliveryCount = 0x7fff

/** The values of `notBeforeMs` for a job whose delivery has ended, and that has no delay. */
export const endedMs = { interrupted: 1, released: 2 } as const

export const endedMsOf = ({ wasInterrupted }: Run): number => endedMs[wasInterrupted ? "interrupted" : "released"]

export const batchOf = (run: Run, deliveryState: number, notBeforeMs: number): StateBatch => ({
  firstOffset: run.first,
  lastOffset: run.last,
  deliveryState,
  deliveryCount: run.deliveryCount,
  uncounted: run.uncounted,
  declines: run.declines,
  notBeforeMs,
})

export class UnstoredBatches {
  #batches: StateBatch[] = []

  get length(): number {
    return this.#batches.length
  }

  add(batch: StateBatch): void {
    const before = this.#batches.at(-1)
    const continues =
      before?.lastOffset === batch.firstOffset - 1 &&
      before.deliveryState === batch.deliveryState &&
      before.deliveryCount === batch.deliveryCount &&
      before.uncounted === batch.uncounted &&
      before.declines === batch.declines &&
      before.notBeforeMs === batch.notBeforeMs
    if (continues) this.#batches[this.length - 1] = { ...batch, firstOffset: before.firstOffset }
    else this.#batches.push(batch)
  }

  takeFrom(startOffset: Offset): StateBatch[] {
    const batches = this.#batches
      .filter(({ lastOffset }) => lastOffset >= startOffset)
      .map((batch) => (batch.firstOffset < startOffset ? { ...batch, firstOffset: startOffset } : batch))
    this.#batches = []
    return batches
  }
}
