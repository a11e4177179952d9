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
import type { BudgetShare } from "./job-budget.js"
import { forEachIn } from "./offset-maps.js"
import { attemptsOf, awaitsLetter, isFinished } from "./runs.js"
import { endedMs } from "./stored-runs.js"

export interface KeyedRecord {
  readonly offset: Offset
  /** See `nameOf`. */
  readonly name: string
  readonly isTombstone: boolean
  /** When it is due. Undefined: the window has it already. */
  readonly notBeforeMs: number | undefined
  /** `kept`: by an earlier call, also at another leader. `undecided`: it has been set aside since it came. */
  readonly history: "new" | "kept" | "undecided"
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

/** The memory of a job with this key: two entries of maps, and a text. */
export const keyBytesOf = (name: string): number => 130 + name.length

/** A job that a redrive has appended is older than its offset, so it must replace no other. */
export const isAppendedAgain = ({ headers }: RecordView): boolean =>
  headers.some(({ key }) => key === "__dlq.errors.letter")

/** Its characters are bytes. */
export function nameOf(key: Uint8Array): string {
  if (key.length > plainKeyBytesMax) return `sha256:${hash("sha256", key)}`
  return (Buffer.isBuffer(key) ? key : Buffer.from(key)).toString("latin1")
}

export class UniqueJobs {
  /** The newest unfinished job of each key. */
  readonly #offsets = new Map<string, Offset>()
  /** The other unfinished jobs of a key, which had begun when a later record came. */
  readonly #earlier = new Map<string, Offset[]>()
  readonly #keys = new Map<Offset, string>()
  readonly #successions = new Map<string, Succession>()

  constructor(
    private readonly window: DeliveryWindow,
    readonly stays: "first" | "last",
    private readonly share: Pick<BudgetShare, "add">,
    private readonly onCancelled: (offset: Offset) => void,
  ) {
    window.onFinished = (first, last) => forEachIn(this.#keys, first, last, (offset) => this.#forget(offset))
  }

  nameAt(offset: Offset): string | undefined {
    return this.#keys.get(offset)
  }

  has(name: string): boolean {
    return this.#offsets.has(name) || this.#earlier.has(name)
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

  add(record: KeyedRecord): void {
    const { window } = this
    const { offset, name: key, isTombstone, notBeforeMs, history } = record
    const hasBegun = notBeforeMs === undefined && window.isTaken(offset)
    const before = this.#offsets.get(key)
    if (isTombstone) window.counts.cancellations++
    if (before !== undefined) {
      if (window.isTaken(before)) this.#precedes(key, before)
      else if (isTombstone || this.stays === "last" || this.#waitsForDeclined(key))
        this.#drop(before, isTombstone ? "cancelled" : "replaced")
      else if (hasBegun || this.#getsSuccessor(before, history)) this.#precedes(key, before)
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
    this.#offsets.set(key, offset)
    this.#keys.set(offset, key)
    this.share.add(keyBytesOf(key))
  }

  /** Forgets the jobs of a key and returns them, the oldest first. There are none if one of them is running. */
  remove(name: string): Offset[] {
    const offsets = this.unfinishedOf(name)
    const succession = this.#successions.get(name)
    if (succession?.tombstone !== undefined || offsets.some((offset) => this.window.isTaken(offset))) return []
    if (succession !== undefined) this.#end(name, succession)
    for (const offset of offsets) this.#forget(offset)
    return offsets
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

  /** The queue has stopped being unique in this way, or the partition is unloaded. */
  stop(): void {
    for (const [key, succession] of this.#successions) this.#end(key, succession)
    this.window.settle()
    this.window.onFinished = undefined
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

  /**
   * For the waiting job of a queue with "first". After a delivery, only a delay shows that its handler runs again: its
   * attempts may be used up, or its worker may have the result. A job that was kept has come while this one ran.
   */
  #getsSuccessor(offset: Offset, history: KeyedRecord["history"]): boolean {
    const { runs, waiting, rules } = this.window
    const run = runs.at(offset)!
    const job = isFinished(run) ? waiting.at(offset)! : run
    if (job.deliveryCount === 0) return false
    if (history === "kept" || (history === "new" && job === run) || this.#wasDeclined(offset)) return true
    return job.notBeforeMs <= endedMs.released || attemptsOf(job) >= rules().deliveryLimit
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
    this.share.add(-keyBytesOf(key))
    if (this.#offsets.get(key) === offset) return void this.#offsets.delete(key)
    const earlier = this.#earlier.get(key)!
    earlier.splice(earlier.indexOf(offset), 1)
    if (earlier.length === 0) this.#earlier.delete(key)
  }
}
