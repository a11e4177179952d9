/**
 * The place of one follower in a shared reader: the records that wait for it, and how far the topic was searched.
 *
 * Invariant: each wanted record between its start and `searched` was put into `#ready` once, in the order of its
 * partition. In the state "live" that also holds up to the offsets of the live reader.
 */
import { Buffer } from "node:buffer"
import type { Env, Timer } from "../../core/env/env.js"
import type { StreamShare } from "../../core/http/stream-memory.js"
import type { ConsumerRecord } from "../record.js"
import { advance, type Offsets } from "./offsets.js"
import type { Wakeups } from "./wakeups.js"

/** Adjacent wanted records of one partition. Subscriptions get the same array where they can. */
export type Run = readonly ConsumerRecord[]

/**
 * "live": it gets its records from the live reader. "gap": the gap reader searches up to `gapEnd`, and the live records
 * are held back. "full": it gets no records until it has taken those that wait. "over": it gets none any more.
 */
export type SubscriptionState = "live" | "gap" | "full" | "over"

export interface SubscriptionOptions {
  /** The bytes of the key as latin1. Undefined: all records. */
  readonly key: string | undefined
  readonly from: Offsets
  /** It fails if it is behind the live reader by more offsets than this. */
  readonly gapMax: number
  /** The size at which its waiting records are enough. */
  bytesMax(): number
  /** Counts the waiting records of an event stream. */
  readonly share?: StreamShare | undefined
}

export interface SubscriptionOwner {
  readonly env: Pick<Env, "clock" | "timers">
  readonly wakeups: Wakeups
  /** The offsets of the live reader. */
  readonly offsets: Offsets
  /** Called when the subscription has taken its last waiting record. */
  drained(subscription: Subscription): void
  leave(subscription: Subscription): void
}

const recordOverheadBytes = 200
/** The events of a run are kept as long as its records. */
const heldBytesPerRecordByte = 2

export function sizeOf(run: Run): number {
  let bytes = 0
  for (const { key, value, headers } of run) {
    bytes += recordOverheadBytes + (key?.length ?? 0) + (value?.length ?? 0)
    for (const header of headers) bytes += header.key.length + (header.value?.length ?? 0)
  }
  return bytes
}

const copy = (bytes: Buffer | null): Buffer | null => (bytes === null ? null : Buffer.from(bytes))

export const ownCopyOf = (record: ConsumerRecord): ConsumerRecord => ({
  ...record,
  key: copy(record.key),
  value: copy(record.value),
  headers: record.headers.map(({ key, value }) => ({ key, value: copy(value) })),
})

const copiedRecords = new WeakMap<ConsumerRecord, ConsumerRecord>()
const copiedRuns = new WeakMap<Run, Run>()

/**
 * A fetched record refers to the memory of its whole response, which a small record of one key must not keep. All
 * subscriptions to the key get the same copy, so it must not reach a program.
 */
const sharedCopyOf = (run: Run): Run =>
  copiedRuns.getOrInsertComputed(run, () => run.map((record) => copiedRecords.getOrInsertComputed(record, ownCopyOf)))

export class Subscription {
  state: SubscriptionState = "full"
  readonly options: Omit<SubscriptionOptions, "from">
  readonly searched: number[]
  gapEnd: Offsets = []
  /** Why it is over. It applies after the waiting records. */
  failure: { readonly error: unknown } | undefined
  /** It was full at least once. */
  wasFull = false
  #ready: Run[] = []
  #readyBytes = 0
  /** The records of the first run that were taken one by one. */
  #takenCount = 0
  #held: Run[] = []
  #heldBytes = 0
  #wake: (() => void) | undefined
  #timer: Timer | undefined
  /** The end of the last wait. */
  #dueMs = 0

  constructor(
    private readonly owner: SubscriptionOwner,
    { key, from, gapMax, bytesMax, share }: SubscriptionOptions,
  ) {
    this.options = { key, gapMax, bytesMax, share }
    this.searched = [...from].map((offset) => offset ?? 0)
  }

  /** The next records. They stay until `shift`. */
  get first(): Run | undefined {
    return this.#ready[0]
  }

  /** The next record, for those who do not use `first`. It stays until `shiftRecord`. */
  get firstRecord(): ConsumerRecord | undefined {
    return this.#ready[0]?.[this.#takenCount]
  }

  shiftRecord(): void {
    if (++this.#takenCount === this.#ready[0]!.length) this.shift()
  }

  shift(): void {
    this.#takenCount = 0
    this.#readyBytes -= this.#letGo(this.#ready.shift()!)
    if (this.#ready.length > 0) return
    // An empty array keeps the room that it once had.
    this.#ready = []
    this.owner.drained(this)
  }

  /** Where a later subscription continues with the first record that this one has not taken. */
  get offsets(): Offsets {
    const offsets = [...this.searched]
    if (this.state === "live") advance(offsets, this.owner.offsets)
    for (const [record] of this.#ready.toReversed()) offsets[record!.partition] = Number(record!.offset)
    const next = this.firstRecord
    if (next !== undefined) offsets[next.partition] = Number(next.offset)
    return offsets
  }

  /** Calls `wake` once: when there are records, when it is over, or after the time. */
  whenReady(timeoutMs: number | undefined, wake: () => void): void {
    this.#wake = wake
    const dueMs = this.owner.env.clock.monotonicMs() + (timeoutMs ?? Number.POSITIVE_INFINITY)
    const isEarlier = dueMs < this.#dueMs
    this.#dueMs = dueMs
    if (timeoutMs !== undefined && (isEarlier || this.#timer === undefined)) this.#checkAfter(timeoutMs)
  }

  /** The timer outlasts a wait, because a new one for each record would cost more than the record. */
  #checkAfter(ms: number): void {
    const { clock, timers } = this.owner.env
    this.#timer?.cancel()
    this.#timer = timers.after(ms, () => {
      this.#timer = undefined
      const leftMs = this.#dueMs - clock.monotonicMs()
      if (leftMs < 1) this.wakeUp()
      else if (Number.isFinite(leftMs)) this.#checkAfter(Math.floor(leftMs))
    })
  }

  wakeUp(): void {
    const wake = this.#wake
    this.#wake = undefined
    if (this.state === "over") this.#timer?.cancel()
    if (wake === undefined) return
    // Subscriptions to all records copy nothing.
    if (this.options.key === undefined) wake()
    else this.owner.wakeups.add(wake)
  }

  close(): void {
    this.owner.leave(this)
  }

  get isFull(): boolean {
    return this.#readyBytes >= this.options.bytesMax()
  }

  get holdsRecords(): boolean {
    return this.#held.length > 0
  }

  get holdsTooMuch(): boolean {
    return this.#heldBytes >= this.options.bytesMax()
  }

  /** Adds those of the records that are after `searched` and before `endOffset`. */
  add(records: Run, endOffset: number = Number.POSITIVE_INFINITY): void {
    const wanted = this.#wanted(records, endOffset)
    if (wanted.length === 0) return
    const { partition, offset } = wanted.at(-1)!
    this.searched[partition] = Number(offset) + 1
    this.#readyBytes += this.#put(this.#ready, wanted)
    this.wakeUp()
  }

  /** Keeps live records until the gap before them is read. */
  hold(records: Run): void {
    this.#heldBytes += this.#put(this.#held, this.#wanted(records, Number.POSITIVE_INFINITY))
  }

  /** The gap is read, so the held records follow. */
  release(): void {
    this.#ready = this.#ready.concat(this.#held)
    this.#readyBytes += this.#heldBytes
    this.#held = []
    this.#heldBytes = 0
    if (this.#ready.length > 0) this.wakeUp()
  }

  /** Drops the latest waiting records until this size is left, but never `first`. Call it in the state "full". */
  keepOnly(bytesMax: number): void {
    while (this.#readyBytes > bytesMax && this.#ready.length > 1) {
      const run = this.#ready.pop()!
      this.#readyBytes -= this.#letGo(run)
      this.searched[run[0]!.partition] = Number(run[0]!.offset)
    }
  }

  dropHeld(): void {
    for (const run of this.#held) this.#letGo(run)
    this.#held = []
    this.#heldBytes = 0
  }

  #wanted(records: Run, endOffset: number): Run {
    const startOffset = this.searched[records[0]!.partition] ?? 0
    if (records[0]!.offset >= startOffset && records.at(-1)!.offset < endOffset) return records
    return records.filter(({ offset }) => offset >= startOffset && offset < endOffset)
  }

  /** Returns the size of the records. */
  #put(queue: Run[], records: Run): number {
    if (records.length === 0) return 0
    const run = this.options.key === undefined ? records : sharedCopyOf(records)
    const bytes = sizeOf(run)
    queue.push(run)
    this.options.share?.hold(run, heldBytesPerRecordByte * bytes)
    return bytes
  }

  /** Returns the size of the run, which has left its queue. */
  #letGo(run: Run): number {
    this.options.share?.release(run)
    return sizeOf(run)
  }
}
