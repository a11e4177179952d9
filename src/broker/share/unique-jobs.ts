/**
 * Decides which jobs of a partition stay in a queue with unique keys. It gets the unfinished records in their order.
 *
 * The keys are not stored. Invariant: the same calls for the records that are still unfinished give the same state. So
 * a tombstone stays unfinished until the job that it has found running has ended.
 */
import { hash } from "node:crypto"
import type { Offset } from "../../core/base/ids.js"
import type { RecordView } from "../../core/protocol/record-batch.js"
import type { DeliveryWindow } from "./delivery-window.js"
import { forEachIn } from "./offset-maps.js"
import { attemptsOf, awaitsLetter, isFinished } from "./runs.js"
import { endedMs } from "./stored-runs.js"

/** Shared by all partitions of a broker. */
export interface KeyBudget {
  used: number
  max(): number
}

export interface KeyedRecord {
  readonly offset: Offset
  readonly key: Uint8Array
  readonly isTombstone: boolean
  /** When it is due. Undefined: the window has it already. */
  readonly notBeforeMs: number | undefined
}

/** A key whose job had begun when a later record came. */
interface Succession {
  /** More than one only if they began before the queue was unique. */
  begun: Offset[]
  tombstone?: Offset | undefined
  /** Lets the key's newest job start. */
  release?: (() => void) | undefined
}

/** A longer key is known by its hash. The keys of stored outcomes depend on this. */
const plainKeyBytesMax = 64

/** A job that a redrive has appended is older than its offset, so it must replace no other. */
export const isAppendedAgain = ({ headers }: RecordView): boolean =>
  headers.some(({ key }) => key === "__dlq.errors.letter")

/** Its characters are bytes. */
export function nameOf(key: Uint8Array): string {
  if (key.length > plainKeyBytesMax) return `sha256:${hash("sha256", key)}`
  return Buffer.from(key.buffer, key.byteOffset, key.length).toString("latin1")
}

export class UniqueJobs {
  /** The unfinished jobs whose keys have exceeded the budget are in this range. Undefined: there are none. */
  untracked: { first: Offset; last: Offset } | undefined
  /** The newest unfinished job of each key. */
  readonly #offsets = new Map<string, Offset>()
  /** The other unfinished jobs of a key, which had begun when a later record came. */
  readonly #earlier = new Map<string, Offset[]>()
  readonly #keys = new Map<Offset, string>()
  readonly #successions = new Map<string, Succession>()

  constructor(
    private readonly window: DeliveryWindow,
    readonly stays: "first" | "last",
    private readonly budget: KeyBudget,
    private readonly onCancelled: (offset: Offset) => void,
  ) {
    window.onFinished = (first, last) => forEachIn(this.#keys, first, last, (offset) => this.#forget(offset))
  }

  nameAt(offset: Offset): string | undefined {
    return this.#keys.get(offset)
  }

  /** Undefined: no job is unfinished, or a later record has come while it ran. */
  newestOf(name: string): Offset | undefined {
    return this.#offsets.get(name)
  }

  /** The oldest job first. */
  unfinishedOf(name: string): Offset[] {
    const newest = this.#offsets.get(name)
    return [...(this.#earlier.get(name) ?? []), ...(newest === undefined ? [] : [newest])]
  }

  add(record: KeyedRecord, keysMax: number): void {
    const { window } = this
    const { offset, isTombstone, notBeforeMs } = record
    const key = nameOf(record.key)
    const hasBegun = notBeforeMs === undefined && this.#isTaken(offset)
    const before = this.#offsets.get(key)
    if (isTombstone) window.counts.cancellations++
    if (before !== undefined) {
      if (this.#isTaken(before)) this.#precedes(key, before)
      else if (isTombstone || this.stays === "last" || this.#waitsForDeclined(key))
        this.#drop(before, isTombstone ? "cancelled" : "replaced")
      else if (hasBegun || this.#getsSuccessor(before, notBeforeMs === undefined)) this.#precedes(key, before)
      else return void this.#drop(offset, "replaced")
    }
    const succession = this.#successions.get(key)
    if (isTombstone && (succession === undefined || succession.tombstone !== undefined)) return void window.drop(offset)
    if (notBeforeMs !== undefined) window.enqueue(offset, notBeforeMs)
    if (succession !== undefined && !hasBegun) {
      const release = window.hold(offset)
      if (isTombstone) succession.tombstone = offset
      else succession.release = release
    }
    if (isTombstone) return
    if (succession === undefined && before === undefined && this.budget.used >= keysMax)
      this.untracked = { first: this.untracked?.first ?? offset, last: offset }
    else {
      this.#offsets.set(key, offset)
      this.#keys.set(offset, key)
      this.budget.used++
    }
  }

  /** Call it after locks have ended, and before the next acquisition. */
  follow(): void {
    if (this.#successions.size === 0) return
    for (const [key, succession] of this.#successions) {
      const { tombstone } = succession
      succession.begun = succession.begun.filter((offset) => {
        const state = this.#stateOf(offset)
        if (state !== "waiting") return state === "running"
        if (tombstone === undefined && this.stays === "first") return true
        this.#drop(offset, tombstone === undefined ? "replaced" : "cancelled")
        return false
      })
      if (succession.begun.length === 0) this.#end(key, succession)
    }
    this.window.settle()
  }

  /** The queue is no longer unique in this way, or the partition is unloaded. */
  stop(): void {
    for (const [key, succession] of this.#successions) this.#end(key, succession)
    this.window.settle()
    this.window.onFinished = undefined
    this.budget.used -= this.#keys.size
  }

  #end(key: string, { tombstone, release }: Succession): void {
    this.#successions.delete(key)
    if (tombstone !== undefined && tombstone >= this.window.runs.start) this.window.drop(tombstone)
    release?.()
  }

  #stateOf(offset: Offset): "running" | "waiting" | "ended" {
    const { runs, waiting } = this.window
    const run = offset < runs.start ? undefined : runs.at(offset)
    if (run === undefined || awaitsLetter(run)) return "ended"
    if (isFinished(run)) return waiting.at(offset) === undefined ? "ended" : "waiting"
    return run.state === "acquired" ? "running" : "waiting"
  }

  /** A worker has it, or its dead letter is being stored. */
  #isTaken(offset: Offset): boolean {
    const run = this.window.runs.at(offset)
    return run !== undefined && (run.state === "acquired" || awaitsLetter(run))
  }

  /**
   * For the waiting job of a queue with "first". After a delivery, only a delay shows that its handler runs again: its
   * attempts may be used up, or its worker may have the result. A job that `wasKept` has come while this one ran.
   */
  #getsSuccessor(offset: Offset, wasKept: boolean): boolean {
    const { runs, waiting, rules } = this.window
    const run = runs.at(offset)!
    if (!isFinished(run)) return run.deliveryCount > 0
    if (this.#wasDeclined(offset)) return true
    const batch = waiting.at(offset)!
    const runsAgain = batch.notBeforeMs > endedMs.released && attemptsOf(batch) < rules().deliveryLimit
    return batch.deliveryCount > 0 && (wasKept || !runsAgain)
  }

  /** A worker could not decode the job, so it may never run. */
  #wasDeclined(offset: Offset): boolean {
    return ((this.window.waiting.at(offset) ?? this.window.runs.at(offset))?.declines ?? 0) > 0
  }

  /** Then the newest job stays with "first" too, because its sender is the most likely to be repaired. */
  #waitsForDeclined(key: string): boolean {
    return this.#earlier.get(key)?.some((offset) => this.#wasDeclined(offset)) === true
  }

  #precedes(key: string, offset: Offset): void {
    const succession = this.#successions.get(key) ?? { begun: [] }
    succession.release?.()
    succession.release = undefined
    succession.begun.push(offset)
    this.#successions.set(key, succession)
    this.#offsets.delete(key)
    this.#earlier.getOrInsert(key, []).push(offset)
  }

  #drop(offset: Offset, reason: "replaced" | "cancelled"): void {
    this.window.counts[reason]++
    if (reason === "cancelled") this.onCancelled(offset)
    this.window.drop(offset)
  }

  #forget(offset: Offset): void {
    const key = this.#keys.get(offset)
    if (key === undefined) return
    this.#keys.delete(offset)
    this.budget.used--
    if (this.#offsets.get(key) === offset) return void this.#offsets.delete(key)
    const earlier = this.#earlier.get(key)!
    earlier.splice(earlier.indexOf(offset), 1)
    if (earlier.length === 0) this.#earlier.delete(key)
  }
}
