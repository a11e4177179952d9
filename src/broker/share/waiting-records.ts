/**
 * Holds the records of a share partition that wait outside its window: delayed ones, those that return to a queue, and
 * the new jobs that `key-scan.ts` has read.
 *
 * They need no lock and no place in the window, and about ten bytes each. An offset is added only while it is absent.
 */
import type { Offset } from "../../core/base/ids.js"
import { StateBatches } from "../coordinator/share/state-batches.js"
import { attemptsOf } from "./runs.js"
import type { StateBatch } from "./state-client.js"
import { endedMs } from "./stored-runs.js"

export const countOf = ({ firstOffset, lastOffset }: StateBatch): number => lastOffset - firstOffset + 1

/** The time of a unique job that waits for the running job of its key. It is never stored. */
export const heldMs: number = 2 ** 50

export const isRetry = (batch: StateBatch): boolean => attemptsOf(batch) > 0

/** It has had neither a delivery nor a delay. */
export const isNew = (job: Pick<StateBatch, "deliveryCount" | "notBeforeMs">): boolean =>
  job.deliveryCount === 0 && job.notBeforeMs <= endedMs.released

export class WaitingRecords {
  readonly #new = new StateBatches()
  readonly #timed = new StateBatches()
  #count = 0
  #retries = 0
  #dueMs = Number.POSITIVE_INFINITY

  get count(): number {
    return this.#count
  }

  /** Only new jobs are due before this wall time. */
  get dueMs(): number {
    return this.#dueMs
  }

  /** Infinite without records. */
  get firstOffset(): Offset {
    return Math.min(this.#new.firstOffset, this.#timed.firstOffset)
  }

  /** Infinite without new jobs. */
  get firstNewOffset(): Offset {
    return this.#new.firstOffset
  }

  add(batch: StateBatch): void {
    this.#changeCounts(batch, countOf(batch))
    if (isNew(batch)) return void this.#new.add([batch])
    this.#timed.add([batch])
    this.#dueMs = Math.min(this.#dueMs, batch.notBeforeMs)
  }

  #changeCounts(batch: StateBatch, by: number): void {
    this.#count += by
    if (isRetry(batch)) this.#retries += by
  }

  at(offset: Offset): StateBatch | undefined {
    return this.#new.at(offset) ?? this.#timed.at(offset)
  }

  /** At most `max` batches with the offsets from `offset` on, in their order. */
  from(offset: Offset, max: number): StateBatch[] {
    return [...this.#new.list(offset, max), ...this.#timed.list(offset, max)]
      .sort((a, b) => a.firstOffset - b.firstOffset)
      .slice(0, max)
  }

  /** The new jobs and the other due records, each in the order of their offsets. */
  due(wallMs: number): Generator<StateBatch>[] {
    return [this.#new.until(wallMs), this.#timed.until(wallMs)]
  }

  /** `retrying`: records that have had an attempt and are not due. */
  countsAt(wallMs: number): { due: number; retrying: number } {
    let [due, retrying] = [0, this.#retries]
    for (const batches of this.due(wallMs))
      for (const batch of batches) {
        due += countOf(batch)
        if (isRetry(batch)) retrying -= countOf(batch)
      }
    return { due, retrying }
  }

  /** Removes and returns at most `max` new jobs, those with the lowest offsets first. */
  takeNew(max: number): StateBatch[] {
    return this.#take(this.#new, endedMs.released, max, 0, Number.POSITIVE_INFINITY)
  }

  /** The same for the other due records below `below`, from the batch that has or follows `from` on. */
  takeDue(wallMs: number, max: number, from: Offset, below: Offset): StateBatch[] {
    const taken = this.#take(this.#timed, wallMs, max, from, below)
    this.#dueMs = this.#timed.earliestMs()
    return taken
  }

  #take(batches: StateBatches, wallMs: number, max: number, from: Offset, below: Offset): StateBatch[] {
    const taken: StateBatch[] = []
    let left = max
    for (const batch of batches.until(wallMs, from)) {
      const lastOffset = Math.min(batch.lastOffset, batch.firstOffset + left - 1, below - 1)
      if (lastOffset < batch.firstOffset) break
      taken.push({ ...batch, lastOffset })
      left -= countOf(taken.at(-1)!)
    }
    for (const batch of taken) {
      batches.removeStart(batch, batch.lastOffset)
      this.#changeCounts(batch, -countOf(batch))
    }
    return taken
  }

  removeAt(offset: Offset): StateBatch | undefined {
    const batch = this.#new.removeAt(offset) ?? this.#timed.removeAt(offset)
    if (batch !== undefined) this.#changeCounts(batch, -1)
    return batch
  }

  removeBelow(offset: Offset): void {
    for (const batches of [this.#new, this.#timed]) {
      for (const batch of batches.until(Number.POSITIVE_INFINITY)) {
        if (batch.firstOffset >= offset) break
        this.#changeCounts(batch, -Math.min(countOf(batch), offset - batch.firstOffset))
      }
      batches.removeBelow(offset)
    }
  }
}
