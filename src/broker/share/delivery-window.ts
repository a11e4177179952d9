/**
 * The states of the records of one share partition, from the first unfinished record to the last one that was read,
 * and the changes between these states (KIP-932). `acknowledgements.ts` and `lock-ends.ts` decide when a lock ends.
 *
 * It does no I/O. Each change that must survive a fail-over is added to a list, which `state-writer.ts` stores. An
 * acquisition is stored as "available" with its delivery count, so a release needs a write only in a queue.
 *
 * The coordinator keeps the higher delivery count of an offset, and then the higher state. So a record is not acquired
 * again before its last acquisition is stored: a late write would otherwise replace an acceptance.
 */
import { invariant } from "../../core/base/assert.js"
import type { Offset } from "../../core/base/ids.js"
import { pageOfBatchesMax } from "../coordinator/share/contract.js"
import type { ErrorCode } from "../../core/protocol/errors.js"
import type { ShareSettings } from "../requests/share-settings.js"
import type { DeliveryCounts } from "./delivery-counts.js"
import type { DeliveryOrder } from "./delivery-order.js"
import { forEachIn } from "./offset-maps.js"
import {
  attemptsOf,
  awaitsLetter,
  isFinished,
  type LetterState,
  type Lock,
  newLock,
  type Run,
  Runs,
  type RunState,
  sizeOf,
  type Unit,
} from "./runs.js"
import { ownerDistanceOf, SpareJobs } from "./spare-jobs.js"
import type { StateBatch } from "./state-client.js"
import { batchOf, endedMs, endedMsOf, joinedDeliveryCount, stored, UnstoredBatches } from "./stored-runs.js"
import { heldMs, WaitingRecords } from "./waiting-records.js"

export const acknowledgeTypes = { gap: 0, accept: 1, release: 2, reject: 3, renew: 4 } as const

/** Of one share partition. Then later records wait, unless `key-scan.ts` reads them: one may cancel a job. */
export const waitingRecordsMax = 10_000_000
/**
 * Further jobs without attempts wait outside the window, until letters can be stored. While so many records wait for
 * Kafka's letters, no new ones are delivered.
 */
export const deadRecordsMax = 10_000
const deadPauseMs = 600_000
/** Keeps each delivery count below `joinedDeliveryCount`. */
const uncountedMax = 10_000

export interface AcknowledgedRange {
  readonly firstOffset: Offset
  readonly lastOffset: Offset
  /** One for the whole range, or one for each offset. */
  readonly acknowledgeTypes: readonly number[]
}

export interface Refusal {
  readonly errorCode: ErrorCode
  readonly errorMessage: string | null
}

export type WindowRules = Pick<ShareSettings, "deliveryLimit" | "maxLocks" | "queue" | "rules" | "kafkaLetterTopic">

/** `interrupted`: the member has given no result. `uncounted`: in a queue, the delivery was no attempt. */
export type Ending = "released" | "interrupted" | "uncounted"

export interface StateChanges {
  readonly startOffset: Offset
  readonly deliveryCompleteCount: number
  readonly batches: StateBatch[]
}

export class DeliveryWindow {
  readonly runs: Runs
  readonly waiting = new WaitingRecords()
  /** Jobs that are set aside whenever they wait, until `bringBack`. */
  readonly unchecked = new Set<Offset>()
  /** Numbers of records in each state. */
  readonly sizes: Record<RunState, number> = {
    unread: 0,
    available: 0,
    acquired: 0,
    dead: 0,
    archiving: 0,
    accepted: 0,
    archived: 0,
    passed: 0,
  }
  /** Called for records that are finished or forgotten. It must not change the window. */
  onFinished: ((first: Offset, last: Offset) => void) | undefined
  /** Called before a run is accepted or archived. It must not change the window. */
  onFinishing: ((run: Run, isAccepted: boolean) => void) | undefined
  /** Called when the lock of a run ends. It must not change the window. */
  onUnlocked: ((first: Offset, last: Offset) => void) | undefined
  order: DeliveryOrder
  #returned = 0
  /** All records below it are finished, are `archiving` or were delayed. */
  #plainFrom: Offset
  /** No record below it is available or unread. */
  #availableFrom: Offset
  readonly #changes = new UnstoredBatches()
  readonly #spares = new SpareJobs(this.#changes)
  #takenStart: Offset
  /** Of the last call of `returnDue`. */
  #wallMs = 0

  constructor(
    startOffset: Offset,
    readonly counts: DeliveryCounts,
    readonly rules: () => WindowRules,
    firstOrder: (window: DeliveryWindow) => DeliveryOrder,
  ) {
    this.runs = new Runs(startOffset)
    this.#plainFrom = this.#availableFrom = this.#takenStart = startOffset
    this.order = firstOrder(this)
  }

  /** Adds the next stored batches, which are ordered and do not overlap. */
  load(batches: readonly StateBatch[], monotonicMs: number): void {
    // Only delayed records can be unfinished before joined ones.
    const delayedBelow = batches.findLast((each) => each.deliveryCount === joinedDeliveryCount)?.firstOffset ?? 0
    for (const batch of batches) {
      const { firstOffset, lastOffset, deliveryState, deliveryCount, notBeforeMs } = batch
      const isArchiving = deliveryState === stored.archiving
      const isOpen = deliveryState < stored.accepted
      if (lastOffset < this.runs.end || (isOpen && deliveryCount <= 0 && notBeforeMs <= 0)) continue
      const first = Math.max(firstOffset, this.runs.end)
      const distance = ownerDistanceOf(batch)
      this.#extendTo(lastOffset)
      if (distance !== undefined) {
        for (let offset = first; offset <= lastOffset; offset++) this.#loadSpare(offset, offset - distance)
        continue
      }
      this.runs.change(first, lastOffset, (run) => {
        run.deliveryCount = deliveryCount
        run.uncounted = batch.uncounted
        run.declines = batch.declines
        if (isArchiving) {
          // The reason is not stored. Kafka concludes it in the same way.
          run.wasRejected = attemptsOf(run) < this.rules().deliveryLimit
          this.#move(run, "archiving")
        } else if (deliveryCount === joinedDeliveryCount && !isOpen) this.#close(run, "passed")
        else if (!isOpen) this.#close(run, deliveryState === stored.accepted ? "accepted" : "archived")
        else if (notBeforeMs > 0) this.#wait(run, notBeforeMs)
        else {
          run.unit = { last: lastOffset, size: sizeOf(run) }
          run.wasInterrupted = notBeforeMs === 0
          if (lastOffset < delayedBelow) this.#setWaited(run, endedMs.released)
          this.#move(run, notBeforeMs < 0 ? "acquired" : "available")
          if (notBeforeMs < 0) run.lock = { ...newLock("", monotonicMs - notBeforeMs, 0), isUncounted: true }
        }
      })
    }
    this.settle()
  }

  /** The records that count for the limit of locks. No job and no delayed record holds back the records after it. */
  get inFlight(): number {
    return this.isQueue ? this.sizes.acquired : this.runs.end - this.#plainFrom
  }

  /** New records may enter the window. */
  get hasRoom(): boolean {
    return this.mayGrow && this.inFlight < this.rules().maxLocks && !this.hasManyChanges
  }

  /** The records that wait for their time or their letters leave room for more. */
  get mayGrow(): boolean {
    return this.sizes.archiving < deadRecordsMax && this.waiting.count < waitingRecordsMax
  }

  /** Available and acquired records that have waited. */
  get returned(): number {
    return this.#returned
  }

  get isQueue(): boolean {
    return this.rules().queue !== undefined
  }

  get #finishedCount(): number {
    return this.sizes.accepted + this.sizes.archived + this.sizes.passed - this.waiting.count
  }

  /** The first record that is available or unread, or the end. */
  nextOffset(): Offset {
    const { runs, sizes } = this
    if (sizes.available + sizes.unread === 0) return (this.#availableFrom = runs.end)
    let index = runs.indexAt(this.#availableFrom)
    while (runs.all[index]!.state !== "available" && runs.all[index]!.state !== "unread") index++
    return (this.#availableFrom = runs.all[index]!.first)
  }

  /** Makes unread records, or those at the end, available. */
  admit(first: Offset, last: Offset): void {
    const unit: Unit = { last, size: last - first + 1 }
    this.#extendTo(last)
    this.runs.change(first, last, (run) => {
      invariant(run.state === "unread", "a record is admitted once")
      run.unit = unit
      this.#move(run, "available")
    })
  }

  /** For a record that was just admitted. */
  delay(offset: Offset, notBeforeMs: number, nowMs: number): void {
    this.runs.change(offset, offset, (run) => {
      if (run.state !== "available") return
      if (notBeforeMs > nowMs) this.#changes.add(this.#wait(run, notBeforeMs))
      else this.#setWaited(run, Math.max(endedMs.released, notBeforeMs))
    })
  }

  /** Lets an unread record wait, even if it is due. So a long backlog needs no runs. */
  enqueue(offset: Offset, notBeforeMs: number): void {
    this.#extendTo(offset)
    this.runs.change(offset, offset, (run) => this.#changes.add(this.#wait(run, notBeforeMs)))
  }

  /** Like `enqueue`, but no member gets the job before `bringBack`. */
  enqueueAside(offset: Offset, notBeforeMs: number): void {
    this.unchecked.add(offset)
    this.enqueue(offset, notBeforeMs)
    this.unchecked.delete(offset)
  }

  /** No member gets the job before `bringBack`, and this leader takes it for delayed until `fromMs`. */
  setAside(offset: Offset, fromMs = 0): void {
    if (this.isTaken(offset)) return void this.unchecked.add(offset)
    const batch = this.#removeWaiting(offset)
    this.waiting.addAside({ ...batch, notBeforeMs: Math.max(batch.notBeforeMs, fromMs) })
  }

  /** For a job in `unchecked`. */
  bringBack(offset: Offset): void {
    const batch = this.unchecked.delete(offset) ? this.waiting.removeAt(offset) : undefined
    if (batch !== undefined) this.#addWaiting(batch)
  }

  /** Call it before the order is replaced, because that is not told. */
  bringAllBack(): void {
    this.unchecked.clear()
    this.waiting.endAside()
  }

  /** Stores a later time for an available or waiting job. */
  postpone(offset: Offset, notBeforeMs: number): void {
    const batch = { ...this.#removeWaiting(offset), notBeforeMs }
    this.#addWaiting(batch)
    this.#changes.add(batch)
  }

  /** A worker has it, or its dead letter is being stored. */
  isTaken(offset: Offset): boolean {
    const run = offset < this.runs.start ? undefined : this.runs.at(offset)
    return run !== undefined && (run.state === "acquired" || awaitsLetter(run))
  }

  /** A worker could not decode the job, so it may never run. */
  wasDeclined(offset: Offset): boolean {
    return ((this.waiting.at(offset) ?? this.runs.at(offset))?.declines ?? 0) > 0
  }

  /** Like `drop`, for a duplicate of an unfinished job. See `spare-jobs.ts`. */
  dropFor(owner: Offset, offset: Offset): void {
    const { deliveryCount = 0 } = this.waiting.at(offset) ?? this.runs.at(offset) ?? {}
    if (deliveryCount > 0 || !this.#spares.add(owner, offset)) return void this.drop(offset)
    this.#extendTo(offset)
    if (!this.waiting.removeAt(offset)) this.runs.change(offset, offset, (run) => this.#close(run, "passed"))
    this.#finished(offset, offset)
  }

  /** The oldest duplicate that was dropped for this job. */
  spareOf(owner: Offset): Offset | undefined {
    return this.#spares.of(owner)[0]
  }

  /** Lets the job of `spareOf` wait again. */
  reviveSpareOf(owner: Offset, notBeforeMs: number): void {
    const batch = this.#spares.revive(owner, notBeforeMs)
    this.#addWaiting(batch)
    this.#changes.add(batch)
  }

  /** Archives a record that is not acquired. */
  drop(offset: Offset): void {
    const batch = this.waiting.removeAt(offset)
    if (batch === undefined) return void this.skip(offset, offset)
    const finished = { deliveryState: stored.passed, deliveryCount: joinedDeliveryCount, uncounted: 0, notBeforeMs: 0 }
    this.#changes.add({ ...batch, ...finished, declines: 0 })
    this.#finished(offset, offset)
  }

  /** Keeps an available or waiting record from members until the result is called. */
  hold(offset: Offset): () => void {
    const batch = this.#removeWaiting(offset)
    this.#addWaiting({ ...batch, notBeforeMs: heldMs })
    return () => {
      if (this.waiting.removeAt(offset) !== undefined) this.#addWaiting(batch)
    }
  }

  /** Gives `order` a job that the window has had before the order has noted it. */
  reorder(offset: Offset): void {
    if (this.runs.at(offset)!.state === "acquired") this.runs.change(offset, offset, (run) => this.order.acquiring(run))
    this.#waitIfAvailable(offset)
    const batch = this.waiting.at(offset)
    if (batch === undefined) return
    if (attemptsOf(batch) >= this.rules().deliveryLimit) this.recall(offset)
    else this.order.waits(batch, false)
  }

  /** Makes a waiting job available, or gives it up if it has no attempts left. */
  recall(offset: Offset): void {
    this.order.recalled(offset)
    this.takeBack([this.waiting.removeAt(offset)!])
  }

  /** See `DeliveryOrder.advance`. */
  returnDue(wallMs: number, endOffset: Offset): number {
    this.#wallMs = wallMs
    return this.order.advance(wallMs, endOffset)
  }

  /** Makes records available that were removed from `waiting`, or gives them up if they have no attempts left. */
  takeBack(batches: readonly StateBatch[]): void {
    const { deliveryLimit } = this.rules()
    for (const { firstOffset, lastOffset, deliveryCount, uncounted, declines, notBeforeMs } of batches)
      this.runs.change(firstOffset, lastOffset, (run) => {
        invariant(run.state === "passed", "a waiting record is in no other state")
        run.deliveryCount = deliveryCount
        run.uncounted = uncounted
        run.declines = declines
        run.wasInterrupted = notBeforeMs === endedMs.interrupted && deliveryCount > 0
        run.unit = { last: lastOffset, size: sizeOf(run) }
        this.#setWaited(run, notBeforeMs)
        this.#move(run, "available")
        if (attemptsOf(run) >= deliveryLimit) this.#exhaust(run)
      })
    this.settle()
  }

  /** Archives the records that no member has: aborted ones, and offsets without a record. */
  skip(first: Offset, last: Offset): void {
    this.#extendTo(last)
    this.runs.change(first, last, (run) => {
      if (run.state !== "acquired" && !isFinished(run)) this.finish(run, "archived")
    })
  }

  /** For available records that have reached the delivery limit. */
  exhaust(first: Offset, last: Offset): void {
    this.runs.change(first, last, (run) => this.#exhaust(run))
  }

  /** For available records. */
  acquire(first: Offset, last: Offset, lock: Lock): void {
    this.runs.change(first, last, (run) => {
      invariant(run.state === "available", "only an available record can be acquired")
      this.counts.delivered += sizeOf(run)
      this.order.acquiring(run)
      if (run.deliveryCount++ > 0) this.counts.redelivered += sizeOf(run)
      this.#move(run, "acquired")
      run.lock = lock
      this.#store(run, stored.available, 0 - lock.keepMs)
    })
  }

  /** Ends the lock of a run. With `notBeforeMs`, its records wait for this wall time. */
  release(run: Run, ending: Ending, notBeforeMs?: number): void {
    const { deliveryLimit, queue } = this.rules()
    if (ending !== "uncounted") run.wasInterrupted = ending === "interrupted"
    else if (queue !== undefined && run.uncounted < uncountedMax) run.uncounted++
    const hasAttempts = attemptsOf(run) < deliveryLimit
    // A job without a delay waits too, so that it takes turns with the others.
    if (hasAttempts && (notBeforeMs !== undefined || queue !== undefined)) {
      this.#changes.add(this.#wait(run, notBeforeMs ?? endedMsOf(run), ending !== "released"))
      return
    }
    if (queue !== undefined) this.#store(run, stored.available, endedMsOf(run))
    if (hasAttempts) this.#move(run, "available")
    else this.#exhaust(run)
  }

  /** Archives a run, in a group with Kafka's letters only after these are stored. */
  giveUp(run: Run, reason: "rejected" | "exhausted"): void {
    if (this.rules().kafkaLetterTopic === undefined) return void this.finish(run, "archived")
    run.wasRejected = reason === "rejected"
    this.#move(run, "archiving")
    this.#store(run, stored.archiving)
  }

  /** For records in this state whose letters are stored. A job of a queue may need Kafka's letter next. */
  lettersStored(first: Offset, last: Offset, state: LetterState): void {
    this.runs.change(first, last, (run) => {
      if (run.state !== state) return
      if (state === "dead") this.giveUp(run, "exhausted")
      else this.finish(run, "archived")
    })
  }

  finish(run: Run, outcome: "accepted" | "archived"): void {
    invariant(outcome === "archived" || run.state === "acquired", "only an acquired record can be accepted")
    invariant(run.state !== "passed", "a waiting record must not be stored as finished")
    const state = run.last < this.#plainFrom || this.isQueue ? "passed" : outcome
    this.onFinishing?.(run, outcome === "accepted")
    this.#close(run, state)
    this.#store(run, stored[state])
    this.#finished(run.first, run.last)
  }

  /** The log has deleted the records below `offset`. Returns the number of unfinished ones among them. */
  forgetBelow(offset: Offset): number {
    if (offset <= this.runs.start) return 0
    const count = offset - this.runs.start
    const finishedBefore = this.#finishedCount
    this.#finished(this.runs.start, offset - 1)
    this.waiting.removeBelow(offset)
    this.#removeBelow(offset)
    const unfinished = count - (finishedBefore - this.#finishedCount)
    this.settle()
    return unfinished
  }

  /** Moves the start over finished records. To be called after each series of changes. */
  settle(): void {
    const { runs } = this
    let finished = 0
    while (finished < runs.all.length && isFinished(runs.all[finished]!)) finished++
    if (finished > 0) this.#removeBelow(Math.min(runs.all[finished - 1]!.last + 1, this.waiting.firstOffset))
    for (let run = runs.at(this.#plainFrom); run !== undefined; run = runs.at(this.#plainFrom)) {
      if (!isFinished(run) && run.state !== "archiving" && run.notBeforeMs === 0) return
      this.#plainFrom = run.last + 1
      if (isFinished(run) && run.state !== "passed")
        runs.change(run.first, run.last, (each) => this.finish(each, "archived"))
    }
  }

  get hasManyChanges(): boolean {
    return this.#changes.length >= pageOfBatchesMax
  }

  get hasChanges(): boolean {
    return this.#changes.length > 0 || this.#takenStart !== this.runs.start
  }

  /** What has changed since the last call. */
  takeChanges(): StateChanges {
    const startOffset = (this.#takenStart = this.runs.start)
    const deliveryCompleteCount = Math.min(this.#finishedCount, 0x7fffffff)
    return { startOffset, deliveryCompleteCount, batches: this.#changes.takeFrom(startOffset) }
  }

  #loadSpare(offset: Offset, owner: Offset): void {
    const isSpare = this.#isUnfinished(owner)
    if (isSpare) this.#spares.link(owner, offset)
    this.runs.change(offset, offset, (run) => this.#close(run, isSpare ? "passed" : "archived"))
  }

  #isUnfinished(offset: Offset): boolean {
    return offset >= this.runs.start && (!isFinished(this.runs.at(offset)!) || this.waiting.at(offset) !== undefined)
  }

  #extendTo(last: Offset): void {
    this.sizes.unread += Math.max(0, last + 1 - this.runs.end)
    this.runs.extendTo(last)
  }

  #removeBelow(offset: Offset): void {
    for (const run of this.runs.removeBelow(offset)) {
      this.sizes[run.state] -= sizeOf(run)
      this.#setWaited(run, 0)
    }
    invariant(this.#returned >= 0, "a delayed record was finished twice")
    this.#plainFrom = Math.max(this.#plainFrom, offset)
  }

  #exhaust(run: Run): void {
    if (this.isQueue && this.sizes.dead >= deadRecordsMax) this.#wait(run, Math.ceil(this.#wallMs) + deadPauseMs)
    else if (this.isQueue) {
      this.#setWaited(run, 0)
      this.#move(run, "dead")
    } else {
      this.counts.exhausted += sizeOf(run)
      this.giveUp(run, "exhausted")
    }
  }

  /** `keepsTurn`: see `WindowListener.waits`. */
  #wait(run: Run, notBeforeMs: number, keepsTurn = false): StateBatch {
    const batch = batchOf(run, stored.available, notBeforeMs)
    this.#addWaiting(batch, keepsTurn)
    this.#close(run, "passed")
    return batch
  }

  /** The job keeps the time for which it has waited. */
  #waitIfAvailable(offset: Offset): void {
    if (this.runs.at(offset)!.state !== "available") return
    this.runs.change(offset, offset, (run) => {
      const hasTime = run.notBeforeMs > (run.deliveryCount === 0 ? 0 : endedMs.released)
      this.#wait(run, hasTime ? run.notBeforeMs : endedMsOf(run))
    })
  }

  #removeWaiting(offset: Offset): StateBatch {
    this.#waitIfAvailable(offset)
    return this.waiting.removeAt(offset)!
  }

  #addWaiting(batch: StateBatch, keepsTurn = false): void {
    const { firstOffset, lastOffset } = batch
    if (this.unchecked.size > 0 && firstOffset < lastOffset)
      for (let at = firstOffset; at <= lastOffset; at++)
        this.#addWaiting({ ...batch, firstOffset: at, lastOffset: at }, keepsTurn)
    else if (this.unchecked.has(firstOffset)) this.waiting.addAside(batch)
    else {
      this.waiting.add(batch)
      this.order.waits(batch, keepsTurn)
    }
  }

  #finished(first: Offset, last: Offset): void {
    if (this.unchecked.size > 0) forEachIn(this.unchecked, first, last, (offset) => this.unchecked.delete(offset))
    this.#spares.finished(first, last)
    this.onFinished?.(first, last)
    this.order.finished(first, last)
  }

  #setWaited(run: Run, notBeforeMs: number): void {
    this.#returned += (Math.sign(notBeforeMs) - Math.sign(run.notBeforeMs)) * sizeOf(run)
    run.notBeforeMs = notBeforeMs
  }

  #close(run: Run, state: "accepted" | "archived" | "passed"): void {
    if (state === "passed") run.deliveryCount = joinedDeliveryCount
    this.#setWaited(run, 0)
    run.uncounted = run.declines = 0
    run.unit = undefined
    this.#move(run, state)
  }

  #move(run: Run, state: RunState): void {
    const isFinal = run.state === "accepted" || run.state === "archived"
    invariant(!isFinal || state === "passed", "a finished record must not be delivered again")
    invariant(this.sizes[run.state] >= sizeOf(run), "each record of a window must be counted in its state")
    if (run.state === "acquired") {
      this.order.unlocked(run)
      this.onUnlocked?.(run.first, run.last)
    }
    this.sizes[run.state] -= sizeOf(run)
    this.sizes[state] += sizeOf(run)
    run.state = state
    run.lock = undefined
    if (state === "available") this.#availableFrom = Math.min(this.#availableFrom, run.first)
  }

  #store(run: Run, deliveryState: number, notBeforeMs = 0): void {
    this.#changes.add(batchOf(run, deliveryState, notBeforeMs))
  }
}
