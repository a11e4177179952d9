/**
 * Holds the records of a share partition that wait for a time: delayed ones, and retries of a queue.
 *
 * They need no lock and no place in the window, and about ten bytes each. An offset is added only while it is absent.
 */
import type { Offset } from "../../core/base/ids.js"
import { StateBatches } from "../coordinator/share/state-batches.js"
import { attemptsOf } from "./runs.js"
import type { StateBatch } from "./state-client.js"

const countOf = ({ firstOffset, lastOffset }: StateBatch): number => lastOffset - firstOffset + 1

/** The time of a unique job that waits for the running job of its key. It is never stored. */
export const heldMs: number = 2 ** 50

export const isRetry = (batch: StateBatch): boolean => attemptsOf(batch) > 0

export class WaitingRecords {
  readonly #batches = new StateBatches()
  #count = 0
  #retries = 0
  #dueMs = Number.POSITIVE_INFINITY

  get count(): number {
    return this.#count
  }

  /** No record is due before this wall time. */
  get dueMs(): number {
    return this.#dueMs
  }

  /** Infinite without records. */
  get firstOffset(): Offset {
    return this.#batches.firstOffset
  }

  add(batch: StateBatch): void {
    this.#batches.add([batch])
    this.#changeCounts(batch, countOf(batch))
    this.#dueMs = Math.min(this.#dueMs, batch.notBeforeMs)
  }

  #changeCounts(batch: StateBatch, by: number): void {
    this.#count += by
    if (isRetry(batch)) this.#retries += by
  }

  at(offset: Offset): StateBatch | undefined {
    const [batch] = this.#batches.list(offset, 1)
    return batch?.firstOffset === offset ? batch : undefined
  }

  /** At most `max` batches with the offsets from `offset` on, in their order. */
  from(offset: Offset, max: number): StateBatch[] {
    return this.#batches.list(offset, max)
  }

  /** In the order of their offsets. */
  due(wallMs: number): Iterable<StateBatch> {
    return this.#batches.until(wallMs)
  }

  /** `retrying`: records that have had an attempt and are not due. */
  countsAt(wallMs: number): { due: number; retrying: number } {
    let [due, retrying] = [0, this.#retries]
    for (const batch of this.#batches.until(wallMs)) {
      due += countOf(batch)
      if (isRetry(batch)) retrying -= countOf(batch)
    }
    return { due, retrying }
  }

  /** Removes and returns at most `max` records that are due, those with the lowest offsets first. */
  take(wallMs: number, max: number, below: Offset = Number.POSITIVE_INFINITY): StateBatch[] {
    const taken: StateBatch[] = []
    let left = max
    for (const batch of this.#batches.until(wallMs)) {
      const lastOffset = Math.min(batch.lastOffset, batch.firstOffset + left - 1, below - 1)
      if (lastOffset < batch.firstOffset) break
      taken.push({ ...batch, lastOffset })
      left -= countOf(taken.at(-1)!)
    }
    for (const batch of taken) {
      this.#batches.removeStart(batch, batch.lastOffset)
      this.#changeCounts(batch, -countOf(batch))
    }
    this.#dueMs = this.#batches.earliestMs()
    return taken
  }

  removeAt(offset: Offset): StateBatch | undefined {
    const batch = this.#batches.removeAt(offset)
    if (batch !== undefined) this.#changeCounts(batch, -1)
    return batch
  }

  removeBelow(offset: Offset): void {
    for (const batch of this.#batches.until(Number.POSITIVE_INFINITY)) {
      if (batch.firstOffset >= offset) break
      this.#changeCounts(batch, -Math.min(countOf(batch), offset - batch.firstOffset))
    }
    this.#batches.removeBelow(offset)
  }
}
