/**
 * Stores the state of consecutive offsets as runs of offsets with the same state.
 *
 * Invariant: the runs cover `[start, end)` in order and without gaps. `delivery-window.ts` decides about the states.
 */
import { invariant } from "../../core/base/assert.js"
import type { Offset } from "../../core/base/ids.js"

/**
 * `unread`: no request has read these records since the state was loaded. They may be delayed or aborted. `dead`: jobs
 * without attempts, whose letters are not stored yet. `archiving`: rejected or given up, and Kafka's letters (KIP-1191)
 * are not stored yet. `passed`: finished, unless `WaitingRecords` has them.
 */
export type RunState = "unread" | "available" | "acquired" | LetterState | "accepted" | "archived" | "passed"
export type LetterState = "dead" | "archiving"

export interface Lock {
  readonly memberId: string
  /** Monotonic time. Infinite until the acquisition is stored and the member gets the records. */
  deadlineMs: number
  /** The session has ended before the member got the records. */
  isAbandoned: boolean
  /** If it ends without a result, the cause is not the job. */
  isUncounted: boolean
  /** How long it stays without the member's connection. Infinite: it belongs to no session. */
  readonly keepMs: number
}

export const newLock = (memberId: string, deadlineMs: number, keepMs: number): Lock => ({
  memberId,
  deadlineMs,
  isAbandoned: false,
  isUncounted: false,
  keepMs,
})

/** Records that were first acquired together. Later acquisitions keep them together, as in Kafka. */
export interface Unit {
  readonly last: Offset
  readonly size: number
}

export interface Run {
  first: Offset
  /** Inclusive. */
  last: Offset
  state: RunState
  deliveryCount: number
  /** The part of `deliveryCount` that is no attempt. */
  uncounted: number
  /** See `declined-jobs.ts`. */
  declines: number
  /** The last attempt has ended without a result. */
  wasInterrupted: boolean
  /** Why it is `archiving`. False: it has reached the delivery limit. */
  wasRejected: boolean
  unit: Unit | undefined
  lock: Lock | undefined
  /** Wall time. 0: the record was never delayed. */
  notBeforeMs: number
}

export const sizeOf = ({ first, last }: Pick<Run, "first" | "last">): number => last - first + 1

export const isFinished = ({ state }: Run): boolean =>
  state === "accepted" || state === "archived" || state === "passed"

export const awaitsLetter = ({ state }: Run): boolean => state === "dead" || state === "archiving"

export const attemptsOf = (run: Pick<Run, "deliveryCount" | "uncounted">): number => run.deliveryCount - run.uncounted

export class Runs {
  readonly all: Run[] = []
  #start: Offset
  #end: Offset

  constructor(start: Offset) {
    this.#start = this.#end = start
  }

  get start(): Offset {
    return this.#start
  }

  get end(): Offset {
    return this.#end
  }

  /** Adds unread offsets up to `last`. */
  extendTo(last: Offset): void {
    if (last < this.#end) return
    const first = this.#end
    this.all.push({
      first,
      last,
      state: "unread",
      deliveryCount: 0,
      uncounted: 0,
      declines: 0,
      wasInterrupted: false,
      wasRejected: false,
      unit: undefined,
      lock: undefined,
      notBeforeMs: 0,
    })
    this.#end = last + 1
  }

  /** The index of the first run that ends at or after `offset`. */
  indexAt(offset: Offset): number {
    let low = 0
    let high = this.all.length
    while (low < high) {
      const middle = (low + high) >>> 1
      if (this.all[middle]!.last < offset) low = middle + 1
      else high = middle
    }
    return low
  }

  at(offset: Offset): Run | undefined {
    return this.all[this.indexAt(offset)]
  }

  /** Calls `change` for the runs that cover exactly `[first, last]`, and joins equal finished runs afterwards. */
  change(first: Offset, last: Offset, change: (run: Run) => void): void {
    const from = this.#split(first)
    const to = this.#split(last + 1)
    for (let index = from; index < to; index++) change(this.all[index]!)
    this.#join(Math.max(0, from - 1), Math.min(to, this.all.length - 1))
  }

  /** Moves the start forward, also beyond the end. Returns the removed runs. */
  removeBelow(offset: Offset): Run[] {
    invariant(offset >= this.#start, "the start of a delivery window must not move back")
    const removed = this.all.splice(0, this.#split(offset))
    this.#start = offset
    this.#end = Math.max(this.#end, offset)
    invariant((this.all[0]?.first ?? this.#end) === offset, "the runs must begin at the start of their window")
    return removed
  }

  /** Returns the index of the run that then begins at `offset`. */
  #split(offset: Offset): number {
    const index = this.indexAt(offset)
    const run = this.all[index]
    if (run === undefined || run.first >= offset) return index
    this.all.splice(index + 1, 0, { ...run, first: offset })
    run.last = offset - 1
    return index + 1
  }

  #join(from: number, to: number): void {
    let kept = from
    for (let index = from + 1; index <= to; index++) {
      const before = this.all[kept]!
      const run = this.all[index]!
      if (isFinished(run) && run.state === before.state && run.deliveryCount === before.deliveryCount)
        before.last = run.last
      else this.all[++kept] = run
    }
    if (kept < to) this.all.splice(kept + 1, to - kept)
  }
}
