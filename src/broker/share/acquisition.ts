/**
 * Decides which records a member acquires.
 *
 * The rules are Kafka's. Without a strict limit, a member gets whole batches of the log and whole units. From half of
 * the delivery limit on, a unit is delivered in ever smaller parts, and the last delivery of a record is alone. So a
 * record that makes its member crash does not use up the deliveries of other records.
 * Source: KIP-932, KIP-1206; Kafka's SharePartition.
 */
import type { Offset } from "../../core/base/ids.js"
import { isControlBatch } from "../../core/protocol/batch-header.js"
import { wholePayloadBytesMax } from "../../core/protocol/record-batch.js"
import type { Chunk, ChunkBatch, Delay, SearchedBatch } from "./chunk.js"
import type { DeliveryWindow, WindowRules } from "./delivery-window.js"
import { attemptsOf, type Lock, type Run, type Unit } from "./runs.js"
import { endedMs } from "./stored-runs.js"

/** Records of one large batch that enter the window at once. */
const admittedMax = 10_000

export interface Demand {
  readonly maxRecords: number
  /** `maxRecords` is a strict limit. */
  readonly isStrict: boolean
  /** The preferred size of a unit. */
  readonly batchSize: number
  /** In a queue with priorities: the jobs that the fetch has chosen from this partition. */
  readonly chosen: readonly Offset[] | undefined
}

export interface AcquiredRange {
  readonly firstOffset: Offset
  lastOffset: Offset
  readonly deliveryCount: number
  readonly uncounted: number
  readonly wasInterrupted: boolean
}

export class Acquisition {
  readonly ranges: AcquiredRange[] = []
  count = 0

  constructor(
    protected readonly window: DeliveryWindow,
    protected readonly demand: Demand,
    protected readonly rules: WindowRules,
    private readonly lock: Lock,
  ) {}

  /** Acquires a ready job of a queue with priorities. False: the response gets no further records. */
  takeWaiting(offset: Offset): boolean {
    const { window } = this
    const { notBeforeMs, ...waiting } = window.waiting.at(offset)!
    if (this.count > 0 && notBeforeMs === endedMs.interrupted && attemptsOf(waiting) >= this.#reducedFrom) return false
    window.recall(offset)
    return this.takeUnit({ last: offset, size: 1 }, offset, offset, 1)
  }

  get #reducedFrom(): number {
    return Math.max(2, Math.ceil(this.rules.deliveryLimit / 2))
  }

  /** Acquires available records in `[first, last]`. False: the response gets no further records. */
  protected takeUnit(unit: Unit, first: Offset, last: Offset, wanted: number): boolean {
    const { window, ranges } = this
    const { deliveryLimit } = this.rules
    const reducedFrom = this.#reducedFrom
    const isReduced = this.#highestCount(first, last) >= reducedFrom
    if (isReduced && this.count > 0) return false
    let limit = this.demand.isStrict ? wanted : Number.POSITIVE_INFINITY
    let taken = 0
    let wasReduced = false
    for (let offset = first; offset <= last && taken < limit;) {
      const run = window.runs.at(offset)!
      const { state, deliveryCount, uncounted } = run
      const wasInterrupted = run.wasInterrupted && this.lock.keepMs > 0
      const failures = this.#failuresOf(run)
      let until = Math.min(run.last, last)
      if (state === "available" && attemptsOf(run) >= deliveryLimit) window.exhaust(offset, until)
      else if (state === "available") {
        if (deliveryLimit > 2 && failures === deliveryLimit - 1) {
          if (taken > 0) break
          limit = 1
        } else if (failures >= reducedFrom && !wasReduced) {
          wasReduced = true
          limit = Math.min(limit, Math.max(taken + 1, unit.size >> Math.min(31, failures - reducedFrom + 1)))
        }
        until = Math.min(until, offset + limit - taken - 1)
        window.acquire(offset, until, this.lock)
        const before = taken > 0 ? ranges.at(-1)! : undefined
        const isEqual =
          before?.deliveryCount === deliveryCount + 1 &&
          before.uncounted === uncounted &&
          before.wasInterrupted === wasInterrupted
        if (isEqual && before.lastOffset === offset - 1) before.lastOffset = until
        else
          ranges.push({
            firstOffset: offset,
            lastOffset: until,
            deliveryCount: deliveryCount + 1,
            uncounted,
            wasInterrupted,
          })
        taken += until - offset + 1
      }
      offset = until + 1
    }
    this.count += taken
    return !isReduced || taken === 0
  }

  /** A job whose worker has reported a result is no danger for other jobs. */
  #failuresOf(run: Run): number {
    return this.rules.queue === undefined || run.wasInterrupted ? attemptsOf(run) : 0
  }

  /** Of the available records. */
  #highestCount(first: Offset, last: Offset): number {
    const { runs } = this.window
    let highest = 0
    for (let index = runs.indexAt(first); (runs.all[index]?.first ?? last + 1) <= last; index++) {
      const run = runs.all[index]!
      if (run.state === "available") highest = Math.max(highest, this.#failuresOf(run))
    }
    return highest
  }
}

/** Acquires in the order of the log. */
export class ChunkAcquisition extends Acquisition {
  /** The acquisition has stopped before this large batch, because its delays are unknown. */
  unsearched: ChunkBatch | undefined
  #decompressedBytes = 0

  constructor(
    window: DeliveryWindow,
    private readonly chunk: Chunk,
    demand: Demand,
    rules: WindowRules,
    lock: Lock,
    private readonly wallMs: number,
    private readonly searched: SearchedBatch | undefined,
  ) {
    super(window, demand, rules, lock)
  }

  /** Acquires from the window's next offset, which the chunk must have, up to `last` at most. */
  run(last: Offset): this {
    const { window, chunk, demand, rules } = this
    let offset = window.nextOffset()
    // Compaction has removed these records.
    const { first } = chunk.batches[chunk.indexAt(offset)]!
    if (first > offset) window.skip(offset, first - 1)
    offset = Math.max(offset, first)
    this.#skipAborted(offset, Math.min(last, window.runs.end - 1))
    window.settle()
    const room = rules.maxLocks - window.inFlight
    const wanted = room > 0 ? Math.min(demand.maxRecords, room) : demand.maxRecords
    while (this.count < wanted && offset <= last) {
      const run = window.runs.at(offset)
      offset = Math.max(offset, run?.first ?? window.runs.end)
      if (offset > last) break
      if (run === undefined || run.state === "unread") {
        if (!this.#admit(offset, Math.min(last, run?.last ?? last), wanted - this.count)) break
      } else if (run.state !== "available") offset = run.last + 1
      else {
        const unit = run.unit!
        if (!this.takeUnit(unit, offset, Math.min(last, unit.last), wanted - this.count)) break
        offset = unit.last + 1
      }
    }
    window.settle()
    return this
  }

  /** Adds about `wanted` records from `first` on to the window. False: no more may be added now. */
  #admit(first: Offset, lastMax: Offset, wanted: number): boolean {
    const { window, chunk, demand, rules, searched } = this
    if (this.unsearched !== undefined) return false
    const isNew = first >= window.runs.end
    if (this.#decompressedBytes >= wholePayloadBytesMax || (isNew && !window.hasRoom)) return false
    let last = Math.min(lastMax, first + (isNew ? Math.min(wanted, rules.maxLocks - window.inFlight) : wanted) - 1)
    const lastBatch = chunk.batches[chunk.indexAt(last)]!
    if (lastBatch.first <= last) last = Math.min(lastMax, lastBatch.last, Math.max(last, first + admittedMax - 1))
    const delays: Delay[] = []
    const unitStarts = [first]
    for (let index = chunk.indexAt(first); (chunk.batches[index]?.first ?? last + 1) <= last; index++) {
      const batch = chunk.batches[index]!
      const found =
        batch.last === searched?.last ? { delays: searched.delays, decompressedBytes: 0 } : chunk.delaysIn(batch)
      if (found === undefined) {
        this.unsearched = batch
        last = batch.first - 1
        if (last < first) return false
        break
      }
      if (!demand.isStrict && batch.first - unitStarts.at(-1)! >= Math.max(1, demand.batchSize))
        unitStarts.push(batch.first)
      for (const delay of found.delays) {
        // Inside a loaded window, a record whose time has come may be far before the others.
        if (delay.offset < first || delay.offset > last || (isNew && delay.notBeforeMs <= this.wallMs)) continue
        delays.push(delay)
      }
      this.#decompressedBytes += found.decompressedBytes
      if (this.#decompressedBytes >= wholePayloadBytesMax) last = Math.min(last, batch.last)
    }
    for (const [index, start] of unitStarts.entries()) window.admit(start, (unitStarts[index + 1] ?? last + 1) - 1)
    this.#skipAborted(first, last)
    for (const { offset, notBeforeMs } of delays) window.delay(offset, notBeforeMs, this.wallMs)
    window.settle()
    return true
  }

  #skipAborted(first: Offset, last: Offset): void {
    const { batches, aborted, bytes } = this.chunk
    // The markers of transactions must not count for a limit.
    const skipsMarkers = this.rules.rules !== undefined
    if (!(aborted?.length || skipsMarkers) || first > last) return
    for (let index = this.chunk.indexAt(first); (batches[index]?.first ?? last + 1) <= last; index++) {
      const batch = batches[index]!
      if (batch.isAborted || (skipsMarkers && isControlBatch(bytes, batch.start)))
        this.window.skip(Math.max(first, batch.first), Math.min(last, batch.last))
    }
  }
}
