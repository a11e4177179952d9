/**
 * Holds the records of a share partition that wait outside its window: delayed ones, those that return to a queue, and
 * the new jobs that `key-scan.ts` has read.
 *
 * Jobs that are set aside wait here too, but are never taken. See `kept-jobs.ts`.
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
  readonly #aside = new StateBatches()
  #count = 0
  #asideCount = 0
  #asideDueMs = Number.POSITIVE_INFINITY
  #retries = 0
  #dueMs = Number.POSITIVE_INFINITY

  get count(): number {
    return this.#count
  }

  /** A part of `count`. */
  get asideCount(): number {
    return this.#asideCount
  }

  /** No job that is aside is due before this wall time. */
  get asideDueMs(): number {
    return this.#asideCount === 0 ? Number.POSITIVE_INFINITY : this.#asideDueMs
  }

  /** Only new jobs are due before this wall time. */
  get dueMs(): number {
    return this.#dueMs
  }

  /** Infinite without records. */
  get firstOffset(): Offset {
    return Math.min(this.#new.firstOffset, this.#timed.firstOffset, this.#aside.firstOffset)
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

  addAside(batch: StateBatch): void {
    this.#asideDueMs = Math.min(this.asideDueMs, batch.notBeforeMs)
    this.#changeCounts(batch, countOf(batch))
    this.#asideCount += countOf(batch)
    this.#aside.add([batch])
  }

  /** Makes `asideDueMs` exact. */
  renewAsideDueMs(): void {
    this.#asideDueMs = this.#aside.earliestMs()
  }

  /** The jobs that are aside and due at that time, from the batch that has or follows `from` on. */
  aside(wallMs: number, from: Offset): Generator<StateBatch> {
    return this.#aside.until(wallMs, from)
  }

  /** All records that are not aside: the new jobs and the others, each in the order of their offsets. */
  deliverable(): Generator<StateBatch>[] {
    return [this.#new.until(Number.POSITIVE_INFINITY), this.#timed.until(Number.POSITIVE_INFINITY)]
  }

  /** No job is aside afterwards. */
  endAside(): void {
    for (const batch of this.#aside.until(Number.POSITIVE_INFINITY)) {
      this.#changeCounts(batch, -countOf(batch))
      this.add(batch)
    }
    this.#aside.removeBelow(Number.MAX_SAFE_INTEGER)
    this.#asideCount = 0
  }

  #changeCounts(batch: StateBatch, by: number): void {
    this.#count += by
    if (isRetry(batch)) this.#retries += by
  }

  at(offset: Offset): StateBatch | undefined {
    return this.#new.at(offset) ?? this.#timed.at(offset) ?? this.#aside.at(offset)
  }

  /** At most `max` batches with the offsets from `offset` on, in their order. */
  from(offset: Offset, max: number): StateBatch[] {
    return [...this.#new.list(offset, max), ...this.#timed.list(offset, max), ...this.#aside.list(offset, max)]
      .sort((a, b) => a.firstOffset - b.firstOffset)
      .slice(0, max)
  }

  /** The new jobs, the other due records and the due ones that are aside, each in the order of their offsets. */
  due(wallMs: number): Generator<StateBatch>[] {
    return [this.#new.until(wallMs), this.#timed.until(wallMs), this.#aside.until(wallMs)]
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
    const aside = this.#aside.removeAt(offset)
    if (aside !== undefined) this.#asideCount--
    const batch = aside ?? this.#new.removeAt(offset) ?? this.#timed.removeAt(offset)
    if (batch !== undefined) this.#changeCounts(batch, -1)
    return batch
  }

  removeBelow(offset: Offset): void {
    for (const batches of [this.#new, this.#timed, this.#aside]) {
      for (const batch of batches.until(Number.POSITIVE_INFINITY)) {
        if (batch.firstOffset >= offset) break
        const count = Math.min(countOf(batch), offset - batch.firstOffset)
        this.#changeCounts(batch, -count)
        if (batches === this.#aside) this.#asideCount -= count
      }
      batches.removeBelow(offset)
    }
  }
}
