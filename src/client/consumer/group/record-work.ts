/**
 * Calls the handler of a `run` for several records at the same time. Records of the same partition, or with the same
 * key in it, are processed one after the other, in the order of offsets.
 *
 * A record that waits for its next attempt delays only the records that must follow it. Invariant: `unfinished`
 * contains every record whose handler has not resolved and that is not in a dead-letter topic.
 */
import { Bag } from "../../../core/base/bag.js"
import type { Clock, Env, Timer } from "../../../core/env/env.js"
import { type Deferred, deferred, within } from "../../../core/env/waiting.js"
import { inBackground } from "../../background.js"
import { batchMax, Call, excusedLine, excusedPauseMs, type RecordHandler } from "../../handlers/call.js"
import { type Handlers, notCalled } from "../../handlers/handlers.js"
import type { LoopTurn } from "../../progress/loop-turn.js"
import type { RecordInWork } from "../../progress/stuck-records.js"
import { thrownText } from "../../thrown-text.js"
import { needsPlace } from "../../positions/open-batches.js"
import type { Position } from "../../positions/position.js"
import type { ConsumerRecord } from "../../record.js"
import type { FailedRecords } from "./failed-records.js"
import type { RunWithPartitions } from "./run-partitions.js"

export interface RecordWorkOptions {
  readonly concurrency: number
  readonly order: "partition" | "key"
  readonly failures: FailedRecords
  readonly turn: LoopTurn
  readonly handlers: Handlers
  readonly run: RunWithPartitions
}

/** A partition is held at this number of unfinished records, until half of them are finished. */
const partitionRecordsMax = 1_000
/**
 * Above one of these totals, each partition takes only a few records at a time. If none took any, the first partitions
 * would keep all others waiting.
 */
const crowdedRecords = 4_000
const crowdedBytes = 32 << 20
const fewRecords = 32
const stockPerHandler = 4
/** Limits for all unfinished records and the size of their values. One more poll may be added to them. */
const recordsMax = 100_000
const valueBytesMax = 64 << 20
/** A partition with a stuck record takes no more records above this size, so that the others have memory too. */
const stuckPartitionBytesMax = 4 << 20
/** Paused partitions and those with a stuck record do not count for the limits of the total, but for this one. */
const stuckBytesMax = 256 << 20
const errorLengthMax = 200
/** A batch is halved after a failure, until the record that fails is alone. Quick ones double, and slow ones shrink. */
const batching = { first: 32, quickMs: 2_000, slowMs: 5_000 } as const

interface Entry {
  record: ConsumerRecord
  readonly offset: number
  readonly bytes: number
  attempts: number
  /** The time of its first failure, and the reason of its last. */
  failure: { readonly sinceMs: number; readonly error: string } | undefined
}

interface Lane {
  readonly key: string
  readonly partition: PartitionWork
  readonly waiting: Entry[]
  /** Offset of the record that runs or is the next one. */
  offset: number
  /** Other lanes go far ahead. Waiting records are copied, because each would keep a whole response in memory. */
  isBehind: boolean
}

interface PartitionWork {
  readonly position: Position
  /** Signals of running handlers that have used theirs, and of dead letters that are being sent. */
  readonly signals: Set<AbortController>
  /** The unfinished records. */
  readonly entries: Set<Entry>
  /** One timer for each record that waits for its next attempt. */
  readonly delays: Set<Timer>
  /** The unfinished records that have failed or hang. */
  readonly stuck: Set<Entry>
  /** The lanes whose next record can start. */
  readonly ready: Lane[]
  /** The lanes that wait for `resume`. */
  readonly paused: Lane[]
  /** Size of the values of `entries`. */
  bytes: number
  readonly lanes: Map<string, Lane>
  /** The largest number of records in the next call, if the handler takes batches. */
  batchSize: number
  active: number
  /** Resolves when `active` is 0. A rebalance and the end of the run can wait for it at the same time. */
  idle: Deferred | undefined
  isDropped: boolean
  isAborted: boolean
}

class RecordCall extends Call {
  declare readonly run: RunWithPartitions
  #controllers: AbortController[] | undefined

  constructor(
    run: RunWithPartitions,
    readonly entry: Entry,
    private readonly partition: PartitionWork,
    readonly sinceMs: number,
  ) {
    super(run, entry.record, entry.attempts)
  }

  get isWanted(): boolean {
    return !this.partition.isAborted
  }

  protected override get readTopicId(): string | undefined {
    return this.partition.position.life.topicId
  }

  isConfirmed(): Promise<boolean> {
    return this.run.partitions.isConfirmed(this.record)
  }

  override get nextOffset(): number {
    const { entries, position } = this.partition
    const own = new Set([this.record, ...(this.following ?? [])].map(({ offset }) => Number(offset)))
    for (const { offset } of entries) if (!own.has(offset)) return Math.min(offset, position.offset)
    return position.offset
  }

  /** It aborts with the partition, until `end`. */
  newAborter(): AbortController {
    const controller = new AbortController()
    if (this.partition.isAborted) controller.abort()
    else this.partition.signals.add(controller)
    this.#controllers = [controller, ...(this.#controllers ?? [])]
    return controller
  }

  end(): void {
    if (this.#controllers !== undefined) for (const each of this.#controllers) this.partition.signals.delete(each)
  }
}

export class RecordWork {
  readonly #partitions = new Map<Position, PartitionWork>()
  /** The partitions that have ready lanes, in the order of their turns. */
  readonly #ready: PartitionWork[] = []
  readonly #running = new Bag<RecordCall>()
  /** Undefined: the handler takes single records. */
  readonly #batchMax: number | undefined
  #concurrency: number
  #count = 0
  #bytes = 0
  #isStopped = false
  #isPausing = false
  #onRoom: (() => void) | undefined
  failure: { readonly error: unknown } | undefined

  constructor(
    private readonly env: Env,
    private readonly handler: RecordHandler<unknown>,
    private readonly options: RecordWorkOptions,
    /**
     * Called when a handler has ended, with or without an error. `wantsRecords`: its partition is no longer held, or
     * there is nothing else to do.
     */
    private readonly onSettled: (wantsRecords: boolean) => void,
    /** Called when `isDelayed` of a position has changed. */
    private readonly onDelayed: () => void,
  ) {
    this.#concurrency = options.concurrency
    this.#batchMax = Object(handler)[batchMax]
  }

  private get clock(): Clock {
    return this.env.clock
  }

  get hasRunning(): boolean {
    return this.#running.size > 0
  }

  /** The record whose handler has been running longest. */
  get oldest(): RecordInWork | undefined {
    let oldest: RecordCall | undefined
    this.#running.each((call) => {
      if (oldest === undefined || call.sinceMs <= oldest.sinceMs) oldest = call
    })
    return oldest && { sinceMs: oldest.sinceMs, ...oldest.record }
  }

  /** The records whose handlers run or have failed. */
  get inWork(): RecordInWork[] {
    const all: RecordInWork[] = []
    this.#running.each(({ entry: { record, failure }, sinceMs, problem }) => {
      if (!failure) all.unshift({ ...record, sinceMs, error: problem })
    })
    for (const { stuck } of this.#partitions.values())
      for (const { record, failure } of stuck) if (failure) all.push({ ...record, ...failure })
    return all
  }

  /** The handler of this record hangs, so its partition must leave the memory to the others. */
  hangs(position: Position, offset: number): void {
    const partition = this.#partitions.get(position)
    for (const entry of partition?.entries ?? []) if (entry.offset === offset) this.#stuck(partition!, entry)
  }

  /** Gives the waiting records their own memory, because each keeps its whole batch. */
  copyWaiting(position: Position): void {
    for (const { waiting } of this.#partitions.get(position)?.lanes.values() ?? [])
      for (const each of waiting) each.record = withOwnMemory(each.record)
  }

  /** The program has paused or resumed the partition. */
  pauseChanged(position: Position): void {
    if (position.isPaused) return void this.#notifyRoom()
    for (const lane of this.#partitions.get(position)?.paused.splice(0) ?? []) this.#makeReady(lane)
    // No handler may start inside the program's call.
    if (!this.#isPausing) this.#pumpAfter(Promise.resolve())
  }

  #stuck(partition: PartitionWork, entry: Entry): void {
    partition.stuck.add(entry)
    this.#holdIfFull(partition)
    this.#notifyRoom()
  }

  get #isCrowded(): boolean {
    return this.#count >= crowdedRecords || this.#bytes >= crowdedBytes
  }

  /** The largest number of records to add at a time. */
  wantedOf(position: Position): number {
    if (!this.#isCrowded) return partitionRecordsMax / 2
    // Its batch may be closed soon, and the records must keep the handlers busy until its next turn.
    const needsStock = needsPlace(position) && this.#bytes < crowdedBytes
    return Math.max(fewRecords, needsStock ? stockPerHandler * this.options.concurrency : 0)
  }

  get isFull(): boolean {
    let [count, bytes] = [this.#count, this.#bytes]
    if (count < recordsMax && bytes < valueBytesMax) return false
    for (const partition of this.#partitions.values())
      if ((partition.stuck.size > 0 || partition.position.isPaused) && !partition.isDropped) {
        count -= partition.entries.size
        bytes -= partition.bytes
      }
    return count >= recordsMax || bytes >= valueBytesMax || this.#bytes - bytes >= stuckBytesMax
  }

  get isByKey(): boolean {
    return this.options.order === "key"
  }

  /** Offsets of the unfinished records in ascending order. */
  unfinished(position: Position): number[] {
    // If the log has lost its end, later entries may have lower offsets than earlier ones.
    return Array.from(this.#partitions.get(position)?.entries ?? [], ({ offset }) => offset).sort((a, b) => a - b)
  }

  get positions(): readonly Position[] {
    return [...this.#partitions.keys()]
  }

  add(position: Position, records: readonly ConsumerRecord[]): void {
    // Records are also added when no more handlers are started. Otherwise they would count as processed.
    let partition = this.#partitions.get(position)
    if (partition === undefined) {
      partition = {
        position,
        signals: new Set(),
        entries: new Set(),
        delays: new Set(),
        stuck: new Set(),
        ready: [],
        paused: [],
        bytes: 0,
        lanes: new Map(),
        batchSize: Math.min(batching.first, this.#batchMax ?? 1),
        active: 0,
        idle: undefined,
        isDropped: false,
        isAborted: false,
      }
      this.#partitions.set(position, partition)
    }
    for (const record of records) {
      const bytes = record.value?.length ?? 0
      const entry: Entry = {
        record,
        offset: Number(record.offset),
        bytes,
        attempts: 0,

        failure: undefined,
      }
      if (!partition.isDropped) this.#bytes += bytes
      partition.bytes += bytes
      partition.entries.add(entry)
      this.#enqueue(partition, entry)
    }
    if (!partition.isDropped) this.#count += records.length
    this.#holdIfFull(partition)
    this.#pump()
  }

  #holdIfFull({ position, entries, stuck, bytes, isDropped }: PartitionWork): void {
    if (isDropped) return
    const isStuck = stuck.size > 0
    const few = this.isByKey ? Math.max(fewRecords, 2 * this.options.concurrency) : fewRecords
    // With an order by key, the records that wait behind a stuck one must not take the place of the other keys.
    const isLimited = this.#isCrowded && !(isStuck && this.isByKey)
    const countMax = isLimited ? Math.min(few, partitionRecordsMax) : partitionRecordsMax
    position.isHeld =
      entries.size >= (position.isHeld ? countMax / 2 : countMax) || (isStuck && bytes >= stuckPartitionBytesMax)
    this.#setDelayed(position, position.isHeld && isStuck)
  }

  #setDelayed(position: Position, isDelayed: boolean): void {
    if (position.isDelayed === isDelayed) return
    position.isDelayed = isDelayed
    this.onDelayed()
  }

  #enqueue(partition: PartitionWork, entry: Entry): void {
    const key = this.#laneOf(entry)
    const lane = partition.lanes.get(key)
    if (lane !== undefined) {
      const isFar = this.isByKey && entry.offset - lane.offset > partitionRecordsMax
      if (lane.isBehind || isFar) entry.record = withOwnMemory(entry.record)
      lane.waiting.push(entry)
      return
    }
    const fresh: Lane = { key, partition, waiting: [entry], offset: entry.offset, isBehind: false }
    partition.lanes.set(key, fresh)
    this.#makeReady(fresh)
  }

  #makeReady(lane: Lane): void {
    if (lane.partition.ready.push(lane) === 1) this.#ready.push(lane.partition)
  }

  #laneOf({ record: { key }, offset }: Entry): string {
    if (!this.isByKey) return ""
    // Records without a key may be processed in any order.
    return key === null ? `#${offset}` : `=${key.toString("latin1")}`
  }

  #pump(): void {
    const { turn } = this.options
    while (!this.#isStopped && !this.#isPausing && this.#running.size < this.#concurrency && this.#ready.length > 0) {
      const nowMs = this.clock.monotonicMs()
      const pause = turn.pause(nowMs)
      if (pause !== undefined) return void this.#pumpAfter(pause)
      const partition = this.#ready.shift()!
      if (partition.isDropped) continue
      const lane = partition.ready.shift()!
      if (partition.ready.length > 0) this.#ready.push(partition)
      turn.handOut()
      // Further attempts go on, because the program may resume when one succeeds.
      if (partition.position.isPaused && lane.waiting[0]!.attempts === 0) partition.paused.push(lane)
      else this.#start(lane, lane.waiting.shift()!, nowMs)
    }
  }

  #pumpAfter(pause: Promise<void>): void {
    this.#isPausing = true
    const pumped = pause.then(() => {
      this.#isPausing = false
      this.#pump()
    })
    inBackground(this.env, "starting handlers", pumped)
  }

  #start(lane: Lane, entry: Entry, nowMs: number): void {
    const { partition } = lane
    partition.active++
    lane.offset = entry.offset
    entry.attempts++
    const { failures, handlers, run } = this.options
    const call = new RecordCall(run, entry, partition, nowMs)
    if (this.#batchMax !== undefined)
      call.following = lane.waiting
        .slice(0, entry.attempts > 1 ? 0 : partition.batchSize - 1)
        .map(({ record }) => record)
    const running = this.#running.add(call)
    const ended = (isDone: boolean, delayMs?: number) => {
      const wasHeld = partition.position.isHeld
      this.#running.remove(running)
      call.end()
      partition.active--
      if (isDone) this.#finished(partition, entry)
      if (isDone && call.following !== undefined) this.#finishedBatch(lane, call.following.length, nowMs)
      if (partition.active === 0) partition.idle?.resolve()
      if (delayMs !== undefined) this.#startAgain(lane, entry, delayMs)
      else if (lane.waiting.length > 0) this.#makeReady(lane)
      else if (partition.lanes.get(lane.key) === lane) partition.lanes.delete(lane.key)
      this.onSettled((wasHeld && !partition.position.isHeld) || this.#running.size + this.#ready.length === 0)
      this.#pump()
    }
    const failed = (error: unknown) => {
      // A handler whose signal has aborted may throw.
      if (!partition.isAborted) {
        failures.warn("a handler has failed, which ends the run", entry.record, error, {})
        this.failure ??= { error }
        this.halt()
      }
      ended(false)
    }
    Promise.resolve(handlers.withRecord(call, this.handler, nowMs)).then(
      () => ended(true),
      async (error) => {
        // The run has halted or the partition is dropped, so the next record of the lane does not start.
        if (error === notCalled) return ended(false)
        const { excuseFor, following = [] } = call
        const excuse = excuseFor && (await excuseFor(error))
        const waits = excuse !== undefined
        if (excuse === "deadlock" && following.length > 0 && this.#concurrency > 1) {
          failures.warn(
            "batches change the same rows, so the run continues with one at a time",
            entry.record,
            error,
            {},
          )
          this.#concurrency = 1
        }
        if (!waits && following.length > 0 && !partition.isAborted) {
          failures.warn("a batch has failed, and is tried again in halves", entry.record, error, {})
          partition.batchSize = (following.length + 1) >> 1
          entry.attempts--
          return ended(false, 0)
        }
        if (partition.isAborted || !(waits || failures.handlesErrors)) return failed(error)
        const sinceMs = entry.failure?.sinceMs ?? this.clock.monotonicMs()
        entry.failure = { sinceMs, error: thrownText(error).slice(0, errorLengthMax) }
        if (waits) {
          entry.attempts--
          failures.warn(excusedLine, entry.record, error, {})
          return ended(false, excusedPauseMs)
        }
        // A time-out has aborted the handler's own signal.
        return failures
          .failed(entry.record, error, entry.attempts, call.newAborter())
          .then((delayMs) => ended(delayMs === undefined, delayMs), failed)
      },
    )
  }

  #finishedBatch({ partition, waiting }: Lane, following: number, beganMs: number): void {
    for (const entry of waiting.splice(0, following)) this.#finished(partition, entry)
    const tookMs = this.clock.monotonicMs() - beganMs
    const size = following + 1
    if (tookMs > batching.slowMs) partition.batchSize = Math.ceil(size / 2)
    else if (tookMs < batching.quickMs)
      partition.batchSize = Math.min(this.#batchMax!, Math.max(partition.batchSize, 2 * size))
  }

  #startAgain(lane: Lane, entry: Entry, delayMs: number): void {
    const { partition, waiting } = lane
    if (partition.isAborted) return
    waiting.unshift(entry)
    if (this.isByKey && !lane.isBehind) {
      lane.isBehind = true
      for (const each of waiting) each.record = withOwnMemory(each.record)
    }
    this.env.timers.expectWork?.(delayMs)
    const timer = this.env.timers.after(delayMs, () => {
      partition.delays.delete(timer)
      this.#makeReady(lane)
      this.#pump()
    })
    partition.delays.add(timer)
    this.#stuck(partition, entry)
  }

  #finished(partition: PartitionWork, entry: Entry): void {
    partition.entries.delete(entry)
    partition.stuck.delete(entry)
    partition.bytes -= entry.bytes
    if (partition.isDropped) return
    this.#released([entry])
    this.#holdIfFull(partition)
    this.#notifyRoom()
  }

  #released(entries: Iterable<Entry>): void {
    for (const { bytes } of entries) {
      this.#count--
      this.#bytes -= bytes
    }
  }

  #notifyRoom(): void {
    const notify = this.#onRoom
    this.#onRoom = undefined
    notify?.()
  }

  /** Resolves when there is space for more records, a handler has failed, or the run ends. */
  async room(): Promise<void> {
    while (this.isFull && !this.#isStopped)
      await new Promise<void>((resolve) => {
        this.#onRoom = resolve
      })
  }

  /** Resolves when all records are finished, or no more handlers are started. */
  async finished(): Promise<void> {
    while (this.#count > 0 && !this.#isStopped)
      await new Promise<void>((resolve) => {
        this.#onRoom = resolve
      })
  }

  /** Starts no more handlers. */
  halt(): void {
    this.#isStopped = true
    this.options.handlers.halt()
    this.#notifyRoom()
  }

  /** Aborts the signals of the running handlers. Call `halt` first. The state of each partition is kept. */
  abort(): void {
    for (const partition of this.#partitions.values()) abort(partition)
  }

  /** Resolves when the running handlers have ended, and their dead letters are stored. */
  idle(): Promise<unknown> {
    return idleOf([...this.#partitions.values()])
  }

  /**
   * Starts no more handlers of these partitions, and aborts the signals of the running ones. Resolves when they have
   * ended, or after `withinMs`.
   */
  async drop(positions: readonly Position[], withinMs: number): Promise<void> {
    const dropped = positions.flatMap((position) => this.#partitions.get(position) ?? [])
    for (const partition of dropped) {
      partition.isDropped = true
      this.#released(partition.entries)
    }
    this.#notifyRoom()
    for (const partition of dropped) abort(partition)
    this.options.handlers.wake()
    if (dropped.some(({ active }) => active > 0)) await within(this.env.timers, withinMs, idleOf(dropped))
  }

  /** Removes the state of a partition. */
  forget(position: Position): void {
    const partition = this.#partitions.get(position)
    if (partition === undefined) return
    this.#partitions.delete(position)
    abort(partition)
    if (partition.isDropped) return
    partition.isDropped = true
    position.isHeld = false
    this.#setDelayed(position, false)
    this.#released(partition.entries)
    this.#notifyRoom()
  }
}

const idleOf = (partitions: readonly PartitionWork[]): Promise<unknown> =>
  Promise.all(partitions.map((partition) => partition.active > 0 && (partition.idle ??= deferred()).promise))

function abort(partition: PartitionWork): void {
  partition.isAborted = true
  for (const controller of partition.signals) controller.abort()
  partition.signals.clear()
  for (const timer of partition.delays) timer.cancel()
  partition.delays.clear()
}

function withOwnMemory(record: ConsumerRecord): ConsumerRecord {
  const copy = (bytes: Buffer | null): Buffer | null => (bytes === null ? null : Buffer.from(bytes))
  const headers = record.headers.map(({ key, value }) => ({ key, value: copy(value) }))
  return { ...record, key: copy(record.key), value: copy(record.value), headers }
}
