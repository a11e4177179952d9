/**
 * Remembers the jobs that "first" has dropped because of a job that is still unfinished, their owner. If a worker
 * declines the owner, the oldest of them waits again and owns the others.
 *
 * The stored state of an offset only rises. So a spare job is stored as archived without a delivery, with its owner in
 * place of a time, and is joined with the other finished records only when its owner ends. It has never run.
 */
import type { Offset } from "../../core/base/ids.js"
import { StateBatches } from "../coordinator/share/state-batches.js"
import type { StateBatch } from "./state-client.js"
import { joinedDeliveryCount, stored, type UnstoredBatches } from "./stored-runs.js"

/** Of one owner. Further duplicates are dropped for good. */
export const spareJobsMax = 16

const batchAt = (offset: Offset, deliveryCount: number, notBeforeMs: number): StateBatch => ({
  firstOffset: offset,
  lastOffset: offset,
  deliveryState: stored.archived,
  deliveryCount,
  uncounted: 0,
  declines: 0,
  notBeforeMs,
})

/**
 * The stored time is this minus the distance to the owner. So it rises when a later job becomes the owner, and the jobs
 * of a list that is sent again are one batch.
 */
const distanceBase = 2 ** 40

/** How far each job of the stored batch is behind its owner. Undefined: it has no spare jobs. */
export const ownerDistanceOf = ({ deliveryState, deliveryCount, notBeforeMs }: StateBatch): number | undefined =>
  deliveryState === stored.archived && deliveryCount === 0 && notBeforeMs > 0 ? distanceBase - notBeforeMs : undefined

/** In both tables, the time of a batch is a distance between offsets. So a spare job needs about 20 bytes at most. */
export class SpareJobs {
  /** From an owner to its newest spare job. The delivery count is the number of its spare jobs. */
  readonly #owners = new StateBatches()
  /** From a spare job to the one before it. */
  readonly #earlier = new StateBatches()

  constructor(private readonly changes: UnstoredBatches) {}

  /** Adds and stores the newest spare job of an owner. False: the owner has no room. */
  add(owner: Offset, offset: Offset): boolean {
    const isAdded = this.link(owner, offset)
    if (isAdded) this.changes.add(batchAt(offset, 0, distanceBase - (offset - owner)))
    return isAdded
  }

  /** Like `add`, for a job that is stored. */
  link(owner: Offset, offset: Offset): boolean {
    const { deliveryCount: count = 0, notBeforeMs: distance = 0 } = this.#owners.at(owner) ?? {}
    if (count >= spareJobsMax || offset <= owner + distance) return false
    if (count > 0) this.#earlier.add([batchAt(offset, 0, offset - owner - distance)])
    this.#owners.add([batchAt(owner, count + 1, offset - owner)])
    return true
  }

  /** The oldest job first. */
  of(owner: Offset): Offset[] {
    const newest = this.#owners.at(owner)
    if (newest === undefined) return []
    const offsets = [owner + newest.notBeforeMs]
    while (offsets.length < newest.deliveryCount)
      offsets.unshift(offsets[0]! - this.#earlier.at(offsets[0]!)!.notBeforeMs)
    return offsets
  }

  /** Makes the oldest spare job the owner of the others, and returns its state as a job that is due at that time. */
  revive(owner: Offset, notBeforeMs: number): StateBatch {
    const [offset, ...others] = this.#remove(owner)
    for (const other of others) this.add(offset!, other)
    // A delivery that is no attempt lets this state replace the stored one.
    return { ...batchAt(offset!, 1, notBeforeMs), deliveryState: stored.available, uncounted: 1 }
  }

  /** These records are finished, and so are their spare jobs. */
  finished(first: Offset, last: Offset): void {
    for (let owner = this.#ownerFrom(first, last); owner <= last; owner = this.#ownerFrom(owner + 1, last))
      for (const offset of this.#remove(owner)) this.changes.add(batchAt(offset, joinedDeliveryCount, 0))
  }

  #ownerFrom(first: Offset, last: Offset): Offset {
    if (first > last || last < this.#owners.firstOffset) return Number.POSITIVE_INFINITY
    return this.#owners.list(first, 1)[0]?.firstOffset ?? Number.POSITIVE_INFINITY
  }

  #remove(owner: Offset): Offset[] {
    const offsets = this.of(owner)
    this.#owners.removeAt(owner)
    for (const offset of offsets.slice(1)) this.#earlier.removeAt(offset)
    return offsets
  }
}
