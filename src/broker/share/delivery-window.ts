/**
 * The states of the records of one share partition, from the first unfinished record to the last one that was read,
 * and the changes between these states (KIP-932).
 *
 * It does no I/O. Each change that must survive a fail-over is added to a list, which `state-writer.ts` stores. An
 * acquisition is stored as "available" with its delivery count, so a release needs no write.
 */
import { invariant } from "../../base/assert.js"
import type { Offset } from "../../base/ids.js"
import { type ErrorCode, Errors } from "../../protocol/errors.js"
import type { DeliveryCounts } from "./delivery-counts.js"
import { isFinished, type Lock, type Run, Runs, type RunState, sizeOf, type Unit } from "./runs.js"
import type { StateBatch } from "./state-client.js"

export const acknowledgeTypes = { gap: 0, accept: 1, release: 2, reject: 3, renew: 4 } as const

/** Kafka's numbers of the states. */
const stored = { available: 0, accepted: 2, archived: 4 } as const

/**
 * The count of finished records after a delayed one. It replaces their stored counts, because the coordinator keeps the
 * highest count. So any number of them is one batch.
 */
const joinedDeliveryCount = 0x7fff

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

export interface AcknowledgeRules {
  readonly deliveryLimit: number
  /** The lock of renewed records. Undefined: the group does not allow renewals. */
  readonly renewed: Lock | undefined
}

export interface StateChanges {
  readonly startOffset: Offset
  readonly deliveryCompleteCount: number
  readonly batches: StateBatch[]
}

export class DeliveryWindow {
  readonly runs: Runs
  /** Numbers of records in each state. */
  readonly sizes: Record<RunState, number> = {
    unread: 0,
    delayed: 0,
    available: 0,
    acquired: 0,
    accepted: 0,
    archived: 0,
  }
  /** Unfinished records that are or were delayed. */
  #delayedOpen = 0
  /** All records below it are finished or were delayed. */
  #plainFrom: Offset
  /** No record below it is available or unread. */
  #availableFrom: Offset
  #changes: StateBatch[] = []
  #takenStart: Offset

  /** `batches` are ordered and do not overlap. */
  constructor(
    startOffset: Offset,
    batches: readonly StateBatch[],
    private readonly counts: DeliveryCounts,
  ) {
    this.runs = new Runs(startOffset)
    this.#plainFrom = this.#availableFrom = this.#takenStart = startOffset
    // Only delayed records can be unfinished before joined ones.
    const delayedBelow = batches.findLast((each) => each.deliveryCount === joinedDeliveryCount)?.firstOffset ?? 0
    for (const { firstOffset, lastOffset, deliveryState, deliveryCount } of batches) {
      const isOpen = deliveryState < stored.accepted
      if (lastOffset < this.runs.end || (isOpen && deliveryCount <= 0)) continue
      const first = Math.max(firstOffset, this.runs.end)
      this.#extendTo(lastOffset)
      this.runs.change(first, lastOffset, (run) => {
        run.deliveryCount = deliveryCount
        if (isOpen) run.unit = { last: lastOffset, size: sizeOf(run) }
        if (isOpen && lastOffset < delayedBelow) {
          run.notBeforeMs = 1
          this.#delayedOpen += sizeOf(run)
        }
        this.#move(run, isOpen ? "available" : deliveryState === stored.accepted ? "accepted" : "archived")
      })
    }
    this.settle()
  }

  /** The records that count for the limit of locks. Delayed records do not hold back the records after them. */
  get inFlight(): number {
    return this.runs.end - this.#plainFrom
  }

  get delayedOpen(): number {
    return this.#delayedOpen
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
      if (run.state !== "available" || run.notBeforeMs > 0) return
      run.notBeforeMs = Math.max(1, notBeforeMs)
      this.#delayedOpen++
      if (notBeforeMs > nowMs) this.#move(run, "delayed")
    })
  }

  /** Archives the records that no member has: aborted ones, and offsets without a record. */
  skip(first: Offset, last: Offset): void {
    this.#extendTo(last)
    this.runs.change(first, last, (run) => {
      if (run.state !== "acquired" && !isFinished(run)) this.#finish(run, "archived")
    })
  }

  /** Archives available records that have reached the delivery limit. */
  exhaust(first: Offset, last: Offset): void {
    this.runs.change(first, last, (run) => this.#release(run, 0))
  }

  /** For available records. */
  acquire(first: Offset, last: Offset, lock: Lock): void {
    this.runs.change(first, last, (run) => {
      invariant(run.state === "available", "only an available record can be acquired")
      this.counts.delivered += sizeOf(run)
      if (run.deliveryCount++ > 0) this.counts.redelivered += sizeOf(run)
      this.#move(run, "acquired")
      run.lock = lock
      this.#store(run, stored.available)
    })
  }

  /** Applies all ranges or none. As in Kafka, records before the start are ignored. */
  acknowledge(memberId: string, ranges: readonly AcknowledgedRange[], rules: AcknowledgeRules): Refusal | undefined {
    for (const range of ranges) {
      const refusal = this.#check(memberId, range, rules)
      if (refusal !== undefined) return refusal
    }
    for (const { firstOffset, lastOffset, acknowledgeTypes: types } of ranges) {
      for (let first = Math.max(firstOffset, this.runs.start); first <= lastOffset; ) {
        const type = types[types.length === 1 ? 0 : first - firstOffset]!
        let last = types.length === 1 ? lastOffset : first
        while (last < lastOffset && types[last + 1 - firstOffset] === type) last++
        this.runs.change(first, last, (run) => this.#apply(run, type, rules))
        first = last + 1
      }
    }
    this.settle()
    return undefined
  }

  #check(memberId: string, range: AcknowledgedRange, rules: AcknowledgeRules): Refusal | undefined {
    const { runs } = this
    const { firstOffset, lastOffset } = range
    if (lastOffset < runs.start) return undefined
    if (lastOffset >= runs.end) {
      const errorCode = runs.all.length === 0 ? Errors.INVALID_RECORD_STATE : Errors.INVALID_REQUEST
      return { errorCode, errorMessage: `Offset ${lastOffset} was not acquired.` }
    }
    const refusal = (errorMessage: string): Refusal => ({ errorCode: Errors.INVALID_RECORD_STATE, errorMessage })
    for (let index = runs.indexAt(firstOffset); (runs.all[index]?.first ?? runs.end) <= lastOffset; index++) {
      const { lock, first } = runs.all[index]!
      if (lock?.memberId !== memberId || lock.deadlineMs === Number.POSITIVE_INFINITY)
        return refusal(`The member does not have the lock of offset ${Math.max(first, firstOffset)}.`)
    }
    if (rules.renewed === undefined && range.acknowledgeTypes.includes(acknowledgeTypes.renew))
      return refusal("Renewing acquisition locks is not enabled for the group.")
    return undefined
  }

  #apply(run: Run, type: number, { deliveryLimit, renewed }: AcknowledgeRules): void {
    // Two ranges may have one offset in common.
    if (run.state !== "acquired") return
    if (type === acknowledgeTypes.renew) run.lock = renewed
    else if (type === acknowledgeTypes.release) {
      this.counts.released += sizeOf(run)
      this.#release(run, deliveryLimit)
    } else if (type === acknowledgeTypes.accept) {
      this.counts.accepted += sizeOf(run)
      this.#finish(run, "accepted")
    } else {
      if (type === acknowledgeTypes.reject) this.counts.rejected += sizeOf(run)
      this.#finish(run, "archived")
    }
  }

  /**
   * Releases the records of a member. Those whose fetch has no response yet stay locked until it has. So a write
   * that arrives late cannot have a higher delivery count than a later acknowledgement, which it would replace.
   */
  releaseAll(memberId: string, deliveryLimit: number): void {
    if (this.sizes.acquired === 0) return
    for (const run of this.runs.all) {
      if (run.lock?.memberId !== memberId) continue
      if (run.lock.deadlineMs === Number.POSITIVE_INFINITY) run.lock.isAbandoned = true
      else {
        this.counts.released += sizeOf(run)
        this.#release(run, deliveryLimit)
      }
    }
    this.#settleAll()
  }

  /** Ends the locks and delays whose time has come. Returns the milliseconds until the next one ends. */
  expire(monotonicMs: number, wallMs: number, deliveryLimit: number): number {
    let nextMs = Number.POSITIVE_INFINITY
    for (const run of this.runs.all) {
      if (run.state !== "acquired" && run.state !== "delayed") continue
      const leftMs = run.lock === undefined ? run.notBeforeMs - wallMs : run.lock.deadlineMs - monotonicMs
      if (leftMs > 0) nextMs = Math.min(nextMs, leftMs)
      else {
        if (run.lock !== undefined) this.counts[run.lock.isAbandoned ? "released" : "expired"] += sizeOf(run)
        this.#release(run, deliveryLimit)
      }
    }
    this.#settleAll()
    return nextMs
  }

  /** The log has deleted the records below `offset`. */
  forgetBelow(offset: Offset): void {
    if (offset <= this.runs.start) return
    this.#removeBelow(offset)
    this.settle()
  }

  /** Moves the start over finished records. To be called after `admit`, `delay`, `skip` and `exhaust`. */
  settle(): void {
    const { runs } = this
    let finished = 0
    while (finished < runs.all.length && isFinished(runs.all[finished]!)) finished++
    if (finished > 0) this.#removeBelow(runs.all[finished - 1]!.last + 1)
    for (let run = runs.at(this.#plainFrom); run !== undefined; run = runs.at(this.#plainFrom)) {
      if (!isFinished(run) && run.notBeforeMs === 0) return
      this.#plainFrom = run.last + 1
      if (isFinished(run) && run.deliveryCount !== joinedDeliveryCount)
        runs.change(run.first, run.last, (each) => this.#finish(each, "archived"))
    }
  }

  get hasChanges(): boolean {
    return this.#changes.length > 0 || this.#takenStart !== this.runs.start
  }

  /** What has changed since the last call. */
  takeChanges(): StateChanges {
    const startOffset = (this.#takenStart = this.runs.start)
    const batches = this.#changes
      .filter(({ lastOffset }) => lastOffset >= startOffset)
      .map((batch) => (batch.firstOffset < startOffset ? { ...batch, firstOffset: startOffset } : batch))
    this.#changes = []
    const deliveryCompleteCount = Math.min(this.sizes.accepted + this.sizes.archived, 0x7fffffff)
    return { startOffset, deliveryCompleteCount, batches }
  }

  #settleAll(): void {
    this.runs.change(this.runs.start, this.runs.end - 1, () => {})
    this.settle()
  }

  #extendTo(last: Offset): void {
    this.sizes.unread += Math.max(0, last + 1 - this.runs.end)
    this.runs.extendTo(last)
  }

  #removeBelow(offset: Offset): void {
    for (const run of this.runs.removeBelow(offset)) {
      this.sizes[run.state] -= sizeOf(run)
      if (run.notBeforeMs > 0) this.#delayedOpen -= sizeOf(run)
    }
    invariant(this.#delayedOpen >= 0, "a delayed record was finished twice")
    this.#plainFrom = Math.max(this.#plainFrom, offset)
  }

  #release(run: Run, deliveryLimit: number): void {
    if (run.deliveryCount < deliveryLimit) this.#move(run, "available")
    else {
      this.counts.exhausted += sizeOf(run)
      this.#finish(run, "archived")
    }
  }

  #finish(run: Run, outcome: "accepted" | "archived"): void {
    invariant(outcome === "archived" || run.state === "acquired", "only an acquired record can be accepted")
    const isJoined = run.last < this.#plainFrom
    const state = isJoined ? "archived" : outcome
    if (isJoined) run.deliveryCount = joinedDeliveryCount
    if (run.notBeforeMs > 0) this.#delayedOpen -= sizeOf(run)
    run.notBeforeMs = 0
    run.unit = undefined
    this.#move(run, state)
    this.#store(run, stored[state])
  }

  #move(run: Run, state: RunState): void {
    invariant(!isFinished(run) || state === "archived", "a finished record must not be delivered again")
    invariant(this.sizes[run.state] >= sizeOf(run), "each record of a window must be counted in its state")
    this.sizes[run.state] -= sizeOf(run)
    this.sizes[state] += sizeOf(run)
    run.state = state
    run.lock = undefined
    if (state === "available") this.#availableFrom = Math.min(this.#availableFrom, run.first)
  }

  #store({ first, last, deliveryCount }: Run, deliveryState: number): void {
    const before = this.#changes.at(-1)
    const continues =
      before?.lastOffset === first - 1 &&
      before.deliveryState === deliveryState &&
      before.deliveryCount === deliveryCount
    const batch = {
      firstOffset: continues ? before.firstOffset : first,
      lastOffset: last,
      deliveryState,
      deliveryCount,
    }
    this.#changes[this.#changes.length - (continues ? 1 : 0)] = batch
  }
}
