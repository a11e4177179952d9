/**
 * Decides which jobs of a partition stay in a queue with unique keys. It gets the unfinished records in their order.
 *
 * The keys are not stored. Invariant: the same calls for the records that are still unfinished give the same state. So
 * a tombstone stays unfinished until the job that it has found running has ended.
 *
 * With "first", a key with a declined job and further jobs has `key-turns.ts` in place of a succession.
 */
import { hash } from "node:crypto"
import type { Offset } from "../../core/base/ids.js"
import type { RecordView } from "../../core/protocol/record-batch.js"
import type { DeliveryWindow } from "./delivery-window.js"
import type { BudgetShare } from "./job-budget.js"
import { KeyTurns } from "./key-turns.js"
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
export const plainKeyBytesMax = 64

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
  /** The other unfinished jobs of a key, which had begun when a later record came. The oldest job first. */
  readonly #earlier = new Map<string, Offset[]>()
  readonly #keys = new Map<Offset, string>()
  readonly #successions = new Map<string, Succession>()
  readonly #turns = new Map<string, KeyTurns>()
  /** The keys whose turns must be followed. */
  readonly #changedTurns = new Set<string>()

  constructor(
    private readonly window: DeliveryWindow,
    readonly stays: "first" | "last",
    private readonly share: Pick<BudgetShare, "add">,
    private readonly onCancelled: (offset: Offset) => void,
  ) {
    window.onFinished = (first, last) => forEachIn(this.#keys, first, last, (offset) => this.#forget(offset))
    window.onUnlocked = (first, last) => {
      if (this.#turns.size > 0) forEachIn(this.#keys, first, last, (offset) => this.#changed(this.#keys.get(offset)!))
    }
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
    if (isTombstone) window.counts.cancellations++
    if (isTombstone && this.#turns.has(key)) this.#cancelTurns(key)
    const before = this.#offsets.get(key)
    if (!isTombstone && this.#needsTurns(key, before, record)) {
      const isKept =
        before === undefined ||
        window.wasDeclined(before) ||
        window.isTaken(before) ||
        this.#wasDelivered(record) ||
        this.#getsSuccessor(before, history)
      if (!isKept) return void this.#dropFor(before, offset)
      if (notBeforeMs !== undefined) window.enqueue(offset, notBeforeMs)
      return void this.addToTurns(key, offset)
    }
    if (before !== undefined) {
      if (window.isTaken(before)) this.#precedes(key, before)
      else if (isTombstone || this.stays === "last") this.#drop(before, isTombstone ? "cancelled" : "replaced")
      else if (hasBegun || this.#getsSuccessor(before, history)) this.#precedes(key, before)
      else return void this.#dropFor(before, offset)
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
    this.#remember(key, offset)
  }

  /** No tombstone waits for the running job of the key, which it cancels. */
  mayTakeTurns(name: string): boolean {
    return this.stays === "first" && this.#successions.get(name)?.tombstone === undefined
  }

  /** For a job that the window has, if the key `mayTakeTurns`. It can be older than other jobs of the key. */
  addToTurns(name: string, offset: Offset): void {
    const turns = this.#turnsOf(name)
    const [earlier, newest] = [this.#earlier.getOrInsert(name, []), this.#offsets.get(name)]
    if (newest !== undefined) earlier.push(newest)
    earlier.splice(earlier.findLastIndex((each) => each < offset) + 1, 0, offset)
    this.#offsets.set(name, earlier.pop()!)
    if (earlier.length === 0) this.#earlier.delete(name)
    this.#remember(name, offset)
    turns.add(offset)
    this.#changed(name)
  }

  /** Forgets the jobs of a key and returns them, the oldest first. There are none if one of them is running. */
  remove(name: string): Offset[] {
    const offsets = this.unfinishedOf(name)
    const succession = this.#successions.get(name)
    if (succession?.tombstone !== undefined || offsets.some((offset) => this.window.isTaken(offset))) return []
    if (succession !== undefined) this.#end(name, succession)
    this.#endTurns(name)
    for (const offset of offsets) this.#forget(offset)
    return offsets
  }

  /** Call it after locks have ended, and before the next acquisition. */
  follow(): void {
    if (this.#successions.size + this.#changedTurns.size === 0) return
    for (const [key, succession] of this.#successions) {
      if (this.#followsDeclined(key)) {
        this.#turnsOf(key)
        continue
      }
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
    for (const key of this.#changedTurns) this.#followTurns(key)
    this.#changedTurns.clear()
    this.window.settle()
  }

  /** The queue has stopped being unique in this way, or the partition is unloaded. */
  stop(): void {
    for (const [key, succession] of this.#successions) this.#end(key, succession)
    for (const key of this.#turns.keys()) this.#endTurns(key)
    this.window.settle()
    this.window.onFinished = this.window.onUnlocked = undefined
  }

  #needsTurns(key: string, before: Offset | undefined, record: KeyedRecord): boolean {
    if (this.#turns.has(key)) return true
    if (before === undefined || !this.mayTakeTurns(key)) return false
    const { window } = this
    const isDeclined = record.notBeforeMs === undefined && window.wasDeclined(record.offset)
    return isDeclined || window.wasDeclined(before) || this.#followsDeclined(key)
  }

  #followsDeclined(key: string): boolean {
    const begun = this.#successions.get(key)?.begun
    return begun?.some((offset) => this.window.wasDeclined(offset)) === true && this.mayTakeTurns(key)
  }

  #wasDelivered({ offset, notBeforeMs }: KeyedRecord): boolean {
    const { runs, waiting } = this.window
    return notBeforeMs === undefined && (waiting.at(offset) ?? runs.at(offset)!).deliveryCount > 0
  }

  /** They replace the succession of the key. */
  #turnsOf(key: string): KeyTurns {
    return this.#turns.getOrInsertComputed(key, () => {
      const [succession, turns] = [this.#successions.get(key), new KeyTurns(this.window)]
      if (succession !== undefined) this.#end(key, succession)
      for (const offset of this.unfinishedOf(key)) turns.add(offset)
      this.#changedTurns.add(key)
      return turns
    })
  }

  #changed(key: string): void {
    if (this.#turns.has(key)) this.#changedTurns.add(key)
  }

  #followTurns(key: string): void {
    const earlier = this.#earlier.get(key) ?? []
    if (earlier.length + Number(this.#offsets.has(key)) > 1) return void this.#turns.get(key)!.follow()
    this.#endTurns(key)
    if (earlier.length > 0) this.#offsets.set(key, earlier[0]!)
    this.#earlier.delete(key)
  }

  #endTurns(key: string): void {
    this.#turns.get(key)?.stop()
    this.#turns.delete(key)
    this.#changedTurns.delete(key)
  }

  /** Only a running job is left, which the tombstone then waits for. */
  #cancelTurns(key: string): void {
    this.#endTurns(key)
    for (const offset of this.unfinishedOf(key).reverse())
      if (!this.window.isTaken(offset)) this.#drop(offset, "cancelled")
    const running = this.unfinishedOf(key)
    this.#earlier.delete(key)
    for (const offset of running) this.#precedes(key, offset)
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
    if (history === "kept" || (history === "new" && job === run) || this.window.wasDeclined(offset)) return true
    return job.notBeforeMs <= endedMs.released || attemptsOf(job) >= rules().deliveryLimit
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

  #dropFor(owner: Offset, offset: Offset): void {
    this.window.counts.replaced++
    this.window.dropFor(owner, offset)
  }

  #remember(key: string, offset: Offset): void {
    this.#keys.set(offset, key)
    this.share.add(keyBytesOf(key))
  }

  #forget(offset: Offset): void {
    const key = this.#keys.get(offset)
    if (key === undefined) return
    this.#keys.delete(offset)
    this.share.add(-keyBytesOf(key))
    this.#turns.get(key)?.remove(offset)
    this.#changed(key)
    if (this.#offsets.get(key) === offset) return void this.#offsets.delete(key)
    const earlier = this.#earlier.get(key)!
    earlier.splice(earlier.lastIndexOf(offset), 1)
    if (earlier.length === 0) this.#earlier.delete(key)
  }
}
