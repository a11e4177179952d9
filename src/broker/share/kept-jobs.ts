/**
 * Decides which unfinished jobs of a partition have their key and their priority in memory. The others are set aside:
 * they wait in the window, and no worker gets them before `generations.ts` has brought them back.
 *
 * Invariant: the scanned and unfinished records of a key are either all given to `UniqueJobs`, or all unchecked. Only
 * a check is between both states. It gives them in the order of the log, as the scan of a new leader does.
 */
import type { Offset } from "../../core/base/ids.js"
import type { Clock } from "../../core/env/env.js"
import { priorityOf } from "../../core/protocol/job-headers.js"
import type { RecordView } from "../../core/protocol/record-batch.js"
import type { Range } from "./aside-reads.js"
import { AskedKeys } from "./asked-keys.js"
import { notBeforeOf } from "./chunk.js"
import type { DeliveryWindow } from "./delivery-window.js"
import type { BudgetShare } from "./job-budget.js"
import { JobOrder } from "./job-order.js"
import { hashOfKey, hashOfName, KeyFilter } from "./key-filter.js"
import type { RunningTenants } from "./running-tenants.js"
import type { StateBatch } from "./state-client.js"
import { endedMs } from "./stored-runs.js"
import { isAppendedAgain, nameOf, UniqueJobs } from "./unique-jobs.js"
import { heldMs } from "./waiting-records.js"

/** The rest of the room is for ready jobs. */
const delayedShare = 7 / 8
/** The size of the filter, as a share of the room. A check has a second one. */
const filterShare = 1 / 16
const wantedBytesPerKey = 4
/**
 * With "first", a new job that is set aside is stored with a time that is so much too early. So each later leader can
 * tell it from a job that was kept because it came while its predecessor ran.
 */
const undecidedMs = 1

export interface KeptRules {
  readonly stays: "first" | "last" | undefined
  readonly hasPriorities: boolean
}

export interface KeptHost {
  readonly tenants: RunningTenants
  onCancelled(offset: Offset): void
}

/** What the window knows of a job. */
export type JobState = Pick<StateBatch, "deliveryCount" | "notBeforeMs">

const runningState: JobState = { deliveryCount: 1, notBeforeMs: 0 }

interface Check {
  readonly names: ReadonlySet<string>
  /** Has `names`. Most records of a long backlog are not among them, and this tells it much faster. */
  readonly wanted: KeyFilter
  /** Gets the keys that stay aside, and then replaces the filter. */
  readonly filter: KeyFilter
}

export class KeptJobs {
  readonly jobs: UniqueJobs | undefined
  readonly order: JobOrder | undefined
  /** All unfinished jobs of these keys are in memory, if there are any. */
  readonly asked: AskedKeys<true>
  /** Ready jobs are aside for lack of room, so new ones must not pass them. */
  isCrowded = false
  /** Grows when jobs are set aside that may be better than those in memory. */
  arrivals = 0
  /** Unchecked jobs that a worker had when the scan read them. */
  readonly #running = new Set<Offset>()
  readonly #runningByKey = new Map<string, Offset>()
  /** Has the keys of all unchecked records. */
  #filter: KeyFilter | undefined
  #check: Check | undefined

  constructor(
    private readonly window: DeliveryWindow,
    { stays, hasPriorities }: KeptRules,
    private readonly share: BudgetShare,
    clock: Pick<Clock, "monotonicMs">,
    host: KeptHost,
  ) {
    this.jobs = stays && new UniqueJobs(window, stays, share, host.onCancelled)
    this.order = hasPriorities ? new JobOrder(share, host.tenants) : undefined
    this.asked = new AskedKeys(clock, share)
  }

  /** Undefined: it is no unique job and no cancellation. */
  nameOf(record: RecordView | undefined): string | undefined {
    return this.jobs !== undefined && record?.key && !isAppendedAgain(record) ? nameOf(record.key) : undefined
  }

  has(offset: Offset): boolean {
    return this.order?.has(offset) ?? this.jobs?.nameAt(offset) !== undefined
  }

  /** For each unfinished record, in the order of the log. `state` is undefined if it is unread. */
  add(
    offset: Offset,
    record: RecordView | undefined,
    state: JobState | undefined,
    wallMs: number,
    limit: number,
  ): void {
    const { window } = this
    const name = this.nameOf(record)
    const isTombstone = name !== undefined && record!.value === null
    const dueMs = state?.notBeforeMs ?? (record && notBeforeOf(record)) ?? 0
    const isDelayed = dueMs > wallMs
    const mayBeAside = name !== undefined && this.#mayBeAside(name)
    const isTaken = state !== undefined && window.isTaken(offset)
    const needsNoRoom = (): boolean =>
      isTaken || (name === undefined ? this.order === undefined : isTombstone || this.#isKnown(name))
    if (!mayBeAside && (this.#hasRoom(isDelayed, wallMs, limit) || needsNoRoom())) {
      this.#keep(offset, record, name, state ?? (isDelayed ? dueMs : endedMs.released))
      return
    }
    const { order } = this
    if (order !== undefined) order.bestPriority = Math.min(order.bestPriority, record ? priorityOf(record) : 0)
    if (order !== undefined || !this.isCrowded) this.arrivals++
    if (!mayBeAside && !isDelayed) this.isCrowded = true
    if (isTaken) {
      this.#running.add(offset)
      this.#runningByKey.set(name!, offset)
    }
    this.#noteAside(name)
    if (state !== undefined) return void window.setAside(offset)
    const isUndecided = name !== undefined && !isTombstone && this.jobs!.stays === "first" && !this.#isRunning(name)
    window.enqueueAside(
      offset,
      (isDelayed && !isTombstone ? dueMs : endedMs.released) - (isUndecided ? undecidedMs : 0),
    )
  }

  /** True: `jobs` has all unfinished jobs of the key that the scan has read. Otherwise a check will find them. */
  ask(name: string): boolean {
    if (this.#check?.names.has(name)) return false
    const isKnown = !this.#mayBeAside(name) && this.asked.found(name) === undefined
    return isKnown || this.asked.ask(name) === true
  }

  /** Until `endCheck`, the records of these keys are set aside when they come. */
  beginCheck(names: Set<string>): void {
    for (const name of this.asked.beginRead()) if (this.#mayBeAside(name)) names.add(name)
    const wanted = new KeyFilter(names.size * wantedBytesPerKey)
    for (const name of names) wanted.add(hashOfName(name))
    this.#check = { names, wanted, filter: this.#newFilter() }
  }

  /** The next `max` ranges of unchecked records from the offset on. */
  uncheckedFrom(offset: Offset, max: number): (Range & JobState)[] {
    const { window } = this
    const aside = window.waiting.aside(Infinity, offset).take(max).toArray()
    if (this.#running.size === 0) return aside
    const end = aside.length === max ? aside.at(-1)!.lastOffset : Infinity
    const running = [...this.#running]
      .filter((at) => at >= offset && at <= end && window.unchecked.has(at) && window.isTaken(at))
      .map((at) => ({ firstOffset: at, lastOffset: at, ...runningState }))
    return [...aside, ...running].sort((a, b) => a.firstOffset - b.firstOffset)
  }

  /** For each unchecked record, in the order of the log. `isChosen` counts for a job without a key. */
  check(offset: Offset, record: RecordView | undefined, state: JobState, isChosen: boolean): void {
    const { names, wanted, filter } = this.#check!
    const hash = this.jobs !== undefined && record?.key ? hashOfKey(record.key) : undefined
    if (hash !== undefined && !isChosen && !wanted.mayHave(hash)) return void filter.add(hash)
    const name = this.nameOf(record)
    if (name === undefined ? isChosen : names.has(name)) {
      this.#running.delete(offset)
      this.window.unchecked.add(offset)
      this.#keep(offset, record, name, state)
    } else if (name !== undefined) filter.add(hash!)
  }

  /** `isComplete`: the check has got all unchecked records, not only chosen ones without a key. */
  endCheck(isComplete: boolean): void {
    const { names, filter } = this.#check!
    if (isComplete) this.#filter = filter
    this.#check = undefined
    this.asked.endRead((name) => names.has(name) || undefined)
  }

  /** After `endCheck`: lets workers get the checked jobs, one with each step. */
  *bringBack(): Generator<void> {
    const { window } = this
    for (const offset of [...window.unchecked]) yield this.#running.has(offset) ? undefined : window.bringBack(offset)
    for (const offset of this.#running) if (!window.unchecked.has(offset)) this.#running.delete(offset)
    if (this.#running.size === 0) this.#runningByKey.clear()
  }

  /** Frees the memory of a job and of the others of its key, unless one of them runs. Not during a check. */
  setAside(offset: Offset): void {
    const name = this.jobs?.nameAt(offset)
    if (name === undefined ? !this.has(offset) || !this.#isPlain(offset) : this.asked.isAwaited(name)) return
    const offsets = name === undefined ? [offset] : this.jobs!.remove(name)
    if (offsets.length === 0) return
    if (name !== undefined) this.asked.forget(name)
    this.#noteAside(name)
    // A successor is of no use in memory before its predecessor is due, unless they take turns.
    let fromMs = 0
    for (const each of offsets) {
      this.order?.forget(each, each)
      const wasDeclined = offsets.length > 1 && this.window.wasDeclined(each)
      this.window.setAside(each, wasDeclined ? 0 : fromMs)
      if (!wasDeclined) fromMs = this.window.waiting.at(each)!.notBeforeMs
    }
  }

  /** Lets the oldest spare job of a running job wait again, if the key is in memory. `record` is its record. */
  revive(owner: Offset, offset: Offset, record: RecordView): void {
    const { window, jobs } = this
    const name = jobs?.nameAt(owner)
    const isPinned = name !== undefined && window.isTaken(owner) && !window.unchecked.has(owner)
    if (!isPinned || window.spareOf(owner) !== offset || !jobs!.mayTakeTurns(name)) return
    this.order?.note(offset, record)
    window.reviveSpareOf(owner, Math.max(endedMs.released, notBeforeOf(record) ?? 0))
    jobs!.addToTurns(name, offset)
  }

  /** Call it after locks have ended, and before the next acquisition. */
  follow(): void {
    this.jobs?.follow()
    const { unchecked, waiting } = this.window
    if (this.#filter === undefined || this.#check !== undefined || waiting.asideCount + unchecked.size > 0) return
    this.#filter = undefined
    this.asked.clear()
  }

  #isRunning(name: string): boolean {
    const offset = this.#runningByKey.get(name)
    return offset !== undefined && this.#running.has(offset) && this.window.isTaken(offset)
  }

  /** A waiting job that is no tombstone behind a running job. */
  #isPlain(offset: Offset): boolean {
    return !this.window.isTaken(offset) && this.window.waiting.at(offset)?.notBeforeMs !== heldMs
  }

  #hasRoom(isDelayed: boolean, wallMs: number, limit: number): boolean {
    if (this.isCrowded && this.window.waiting.asideDueMs <= wallMs) return false
    return this.share.bytes < (isDelayed ? limit * delayedShare : limit)
  }

  #isKnown(name: string): boolean {
    return this.jobs!.has(name) || (this.#filter !== undefined && this.asked.found(name) === true)
  }

  #mayBeAside(name: string): boolean {
    if (this.#filter === undefined) return false
    return this.#check?.names.has(name) || (this.#filter.mayHave(hashOfName(name)) && !this.#isKnown(name))
  }

  #noteAside(name: string | undefined): void {
    if (name === undefined) return
    this.#filter ??= this.#newFilter()
    const hash = hashOfName(name)
    this.#filter.add(hash)
    this.#check?.filter.add(hash)
  }

  #newFilter(): KeyFilter {
    return new KeyFilter(this.jobs === undefined ? 0 : this.share.target() * filterShare)
  }

  /** `state`: for an unread record, the time at which it is due. */
  #keep(offset: Offset, record: RecordView | undefined, name: string | undefined, state: JobState | number): void {
    const { window, order } = this
    const notBeforeMs = typeof state === "number" ? state : undefined
    const history = typeof state === "number" ? "new" : this.#decide(offset, record, state) ? "undecided" : "kept"
    order?.note(offset, record)
    const staysAside = window.unchecked.size > 0 && window.unchecked.has(offset) && !window.isTaken(offset)
    if (order !== undefined && notBeforeMs === undefined && !staysAside) window.reorder(offset)
    if (name !== undefined) this.jobs!.add({ offset, name, isTombstone: record!.value === null, notBeforeMs, history })
    else if (notBeforeMs !== undefined) window.enqueue(offset, notBeforeMs)
  }

  /** Gives a job its real time. False: it has it already. See `undecidedMs`. */
  #decide(offset: Offset, record: RecordView | undefined, { deliveryCount, notBeforeMs }: JobState): boolean {
    if (deliveryCount > 0 || record === undefined || notBeforeMs === endedMs.released) return false
    const realMs = notBeforeMs + undecidedMs
    if (realMs !== (notBeforeMs < endedMs.released ? endedMs.released : notBeforeOf(record))) return false
    this.window.postpone(offset, realMs)
    return true
  }
}
