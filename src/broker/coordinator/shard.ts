/**
 * The state of a coordinator for one partition of its internal topic.
 *
 * It is loaded from the log when the broker becomes the leader, changed by appending records, and dropped when the
 * leadership ends. The state always equals a replay of the log. If records that were already applied are lost, the
 * state is dropped and loaded again.
 *
 * The state is ahead of the committed records. So a read waits for the records that were pending when it started: an
 * offset must not be returned before it is safe.
 */
import { invariant } from "../../core/base/assert.js"
import type { LeaderEpoch, Offset } from "../../core/base/ids.js"
import { RepeatedTexts, RepeatingReader } from "../../core/base/repeated-texts.js"
import { Writer } from "../../core/base/writer.js"
import type { Env, FileRegion } from "../../core/env/env.js"
import { RareWarning } from "../../core/observe/rare-warning.js"
import { BatchBuilder, recordBytesMax } from "../../core/protocol/batch-builder.js"
import {
  batchHeaderBytes,
  batchMaxTimestamp,
  batchProducerId,
  isControlBatch,
  isTransactionalBatch,
} from "../../core/protocol/batch-header.js"
import { EncodeError } from "../../core/protocol/codec.js"
import { Errors, type ErrorCode, errorName } from "../../core/protocol/errors.js"
import { batchesIn } from "../../core/protocol/record-batch.js"
import { RecordCursor } from "../../core/protocol/record-cursor.js"
import type { Partition } from "../replication/partition.js"
import { markerBatch, type ProducerIdentity } from "../replication/partition-transactions.js"
import { inMemory } from "../replication/replica-copy.js"
import { type Refusal, StateMachine } from "../rsm/state-machine.js"
import { markerIn, type TransactionMarker } from "../storage/producers/producer-state.js"
import { Deadlines } from "./deadlines.js"

/** Wall time for stored timestamps, monotonic time for durations, in milliseconds. Read once for each decision. */
export interface Now {
  readonly wallMs: number
  readonly monotonicMs: number
}

/** The result of a decision. */
export interface ShardOutcome<R> {
  /** Appended as one atomic batch, unless `mayBeSplit`, and applied before the next decision. */
  readonly records: readonly R[]
  /** The records keep their meaning if a crash preserves only some of them. So they may need several batches. */
  readonly mayBeSplit?: boolean
  /** The records are part of a transaction of this producer. They count when it is committed. */
  readonly producer?: ProducerIdentity
  /**
   * Called once: with NONE when the records and all earlier ones are committed, or with an error. After an error either
   * none of them was applied, or the shard is unloaded and loaded again. Other decisions may have run in between, so
   * the state must be read again.
   */
  readonly onWritten?: (error: ErrorCode) => void
}

/** A record whose value is null is a tombstone. */
export interface ShardRecord {
  readonly value: object | null
}

export interface ShardTimers<R> {
  /**
   * Runs `decide` after `delayMs`, like the decision of a request, and its records are written in the same way.
   * Replaces an existing timer with the same key. This is cheap enough to be done for every heartbeat.
   *
   * A time-out whose records were refused has not happened: on a full disk a member stays and needs its timer again. So
   * the `onWritten` of each timed decision must handle an error.
   */
  schedule(key: string, delayMs: number, decide: (now: Now) => ShardOutcome<R>): void
  cancel(key: string): void
  /** Counts a step of a long decision. True: end it, and pass the rest to `continueLater`. */
  mustPause(): boolean
  /** Like `schedule`, but `decide` runs in a later slice of long work. */
  continueLater(decide: (now: Now) => ShardOutcome<R>): void
}

export interface ShardState<R> {
  /** Applies a record that was written at the wall time `writtenMs`. Nothing else changes the state in the log. */
  replay(record: R, writtenMs: number): void
  /** Applies a record of an open transaction. */
  replayPending?(record: R, producerId: number): void
  /** A transaction has ended: its pending records count, or are dropped. */
  replayEnd?(producerId: number, isCommit: boolean): void
  /** The log is applied and committed: start timers. */
  loaded(now: Now): void
  /** Answers waiting requests with `error`. The state is not used afterwards. */
  unloaded(error: ErrorCode): void
}

export interface ShardCodec<R extends ShardRecord> {
  /** The records of the topic have no keys. */
  readonly isKeyless?: boolean
  /** Writes the key and, directly after it, the value. Returns the position of the value. A tombstone has no value. */
  write(record: R, writer: Writer<FileRegion>): number
  /** Undefined: a record of an unknown type or version, which is ignored. */
  decode(cursor: RecordCursor): R | undefined
}

export interface ShardOptions<S extends ShardState<R>, R extends ShardRecord> {
  readonly env: Env
  readonly partition: Partition
  readonly codec: ShardCodec<R>
  /** `max.message.bytes` of the internal topic. */
  readonly batchBytesMax: () => number
  readonly newState: (shard: Shard<S, R>) => S
  /** The shard has ended. The owner decides whether to load a new one. */
  readonly onUnloaded: (shard: Shard<S, R>, reason: string) => void
  readonly onBroken: (error: unknown) => void
}

/** Decisions of a shard that are not committed yet. */
export const pendingDecisionsMax = 100_000
/** Size of a read while loading, which limits the time of one turn of the event loop. */
const loadBytes = 64 << 10
/** Records per batch of a decision that may be split. */
const splitRecordsMax = 1000
/** Buffer for the records of a typical decision. It grows if necessary. */
const encodedBytes = 1024

const refusalErrors: Record<Refusal, ErrorCode> = {
  "not-leader": Errors.COORDINATOR_NOT_AVAILABLE,
  "lost-leadership": Errors.NOT_COORDINATOR,
  "too-many-pending": Errors.COORDINATOR_LOAD_IN_PROGRESS,
}

/** Another broker takes over, and the clients repeat their requests there. */
const movedErrors: readonly ErrorCode[] = [
  Errors.NOT_COORDINATOR,
  Errors.COORDINATOR_NOT_AVAILABLE,
  Errors.NOT_LEADER_OR_FOLLOWER,
]

/** Records of a transaction, which have a batch of their own. */
class PendingRecords<R> {
  constructor(
    readonly producer: ProducerIdentity,
    readonly records: readonly R[],
  ) {}
}

type Entry<R> = R | PendingRecords<R> | TransactionEnd

class TransactionEnd {
  constructor(readonly marker: TransactionMarker) {}
}

export class Shard<S extends ShardState<R>, R extends ShardRecord> implements ShardTimers<R> {
  readonly state: S
  readonly leaderEpoch: LeaderEpoch
  readonly #notWritten: RareWarning
  /** Resolves with NONE when requests can be decided here, or with the error for them. */
  readonly loaded: Promise<ErrorCode>
  readonly #machine: StateMachine<S, Entry<R>>
  readonly #deadlines: Deadlines
  #status: "loading" | "active" | "unloaded" = "loading"
  #nextOffset: Offset
  /** The next batch for the log. */
  readonly #open = new BatchBuilder()
  /**
   * Buffer for the records of one decision, and the lengths of their keys and values: -1 for the value of a tombstone.
   */
  readonly #encoded = new Writer<FileRegion>(encodedBytes)
  readonly #lengths: number[] = []
  #batchesInFlight = 0
  #flushIsComing = false
  /** The shard itself has refused an append because of its size. */
  #tooLarge = false
  /** Defined during `hold`: the offset that is committed meanwhile. */
  #held: { committedTo: Offset | undefined } | undefined

  constructor(private readonly options: ShardOptions<S, R>) {
    const { env, partition } = options
    this.leaderEpoch = partition.leaderEpoch
    this.#nextOffset = partition.log.logEndOffset
    this.#notWritten = new RareWarning(env, "the records of a coordinator's decision were not written")
    this.#deadlines = new Deadlines(env.clock, env.timers)
    this.state = options.newState(this)
    this.#machine = new StateMachine<S, Entry<R>>(
      { append: (records) => this.#append(records) },
      {
        initial: this.state,
        replay: (state, records) => {
          const writtenMs = env.clock.wallMs()
          for (const record of records) replay(state, record, writtenMs)
          return state
        },
        onCommitted() {},
        pendingMax: pendingDecisionsMax,
      },
    )
    this.loaded = this.#load()
  }

  get partition(): Partition {
    return this.options.partition
  }

  get isActive(): boolean {
    return this.#status === "active"
  }

  now(): Now {
    const { clock } = this.options.env
    return { wallMs: clock.wallMs(), monotonicMs: clock.monotonicMs() }
  }

  /**
   * Runs a decision on the newest state. The decision, or `onWritten` of its outcome, sends the response.
   *
   * Returned errors, without a decision: NOT_COORDINATOR, COORDINATOR_LOAD_IN_PROGRESS.
   */
  submit(decide: (now: Now) => ShardOutcome<R>): ErrorCode {
    if (this.#status !== "active")
      return this.#status === "loading" ? Errors.COORDINATOR_LOAD_IN_PROGRESS : Errors.NOT_COORDINATOR
    const outcome = decide(this.now())
    const { records, mayBeSplit } = outcome
    if (mayBeSplit === true && records.length > splitRecordsMax) {
      for (let at = 0; at < records.length - splitRecordsMax; at += splitRecordsMax)
        this.#perform({ records: records.slice(at, at + splitRecordsMax) })
      const rest = ((records.length - 1) % splitRecordsMax) + 1
      this.#perform({ ...outcome, records: records.slice(-rest) })
    } else this.#perform(outcome)
    return Errors.NONE
  }

  /**
   * Writes the end of a transaction into the log and applies it. Resolves with NONE when it is committed.
   *
   * Errors: NOT_COORDINATOR, COORDINATOR_LOAD_IN_PROGRESS, INVALID_PRODUCER_EPOCH, TRANSACTION_COORDINATOR_FENCED.
   */
  endTransaction(marker: TransactionMarker): Promise<ErrorCode> {
    if (this.#status !== "active")
      return Promise.resolve(this.#status === "loading" ? Errors.COORDINATOR_LOAD_IN_PROGRESS : Errors.NOT_COORDINATOR)
    const refused = this.options.partition.transactions.beginMarker(marker)
    if (refused !== Errors.NONE) return Promise.resolve(refused)
    return new Promise((resolve) => this.#performAll([new TransactionEnd(marker)], resolve))
  }

  #perform({ records, producer, onWritten }: ShardOutcome<R>): void {
    if (records.length === 0 && onWritten === undefined) return
    const isPending = producer !== undefined && records.length > 0
    this.#performAll(isPending ? [new PendingRecords(producer, records)] : records, onWritten)
  }

  #performAll(records: readonly Entry<R>[], onWritten: ShardOutcome<R>["onWritten"]): void {
    this.#tooLarge = false
    this.#machine.perform<ErrorCode>(
      () => ({ records, response: Errors.NONE }),
      0,
      this.#settling(records.length, onWritten),
    )
  }

  /** Created in a separate function, so that it does not keep the records in memory. */
  #settling(count: number, onWritten: ShardOutcome<R>["onWritten"]): (result: ErrorCode | Refusal) => void {
    return (result) => this.#settle(count, onWritten, result)
  }

  #settle(count: number, onWritten: ShardOutcome<R>["onWritten"], result: ErrorCode | Refusal): void {
    const error =
      typeof result === "number"
        ? result
        : result === "not-leader" && this.#tooLarge
          ? Errors.RECORD_LIST_TOO_LARGE
          : refusalErrors[result]
    if (error !== Errors.NONE && count > 0) {
      const fields = { partition: this.options.partition.name, error: errorName(error) }
      if (movedErrors.includes(error))
        this.options.env.log.log("debug", "a coordinator has moved during a write", fields)
      else this.#notWritten.log(fields)
    }
    try {
      onWritten?.(error)
    } catch (thrown) {
      this.options.onBroken(thrown)
    }
  }

  schedule(key: string, delayMs: number, decide: (now: Now) => ShardOutcome<R>): void {
    if (this.#status === "unloaded") return
    this.#deadlines.schedule(key, delayMs, () => this.#submitOwn(decide))
  }

  mustPause(): boolean {
    return this.options.env.longWork.mustPause()
  }

  continueLater(decide: (now: Now) => ShardOutcome<R>): void {
    this.options.env.longWork.later(() => {
      if (this.#status !== "unloaded") this.#submitOwn(decide)
    })
  }

  /** Submits a decision that no request waits for. */
  #submitOwn(decide: (now: Now) => ShardOutcome<R>): void {
    try {
      this.submit(decide)
    } catch (thrown) {
      this.options.onBroken(thrown)
    }
  }

  cancel(key: string): void {
    this.#deadlines.cancel(key)
  }

  /** Decisions are written, but nothing acts on them until `release`. */
  hold(): void {
    this.#held ??= { committedTo: undefined }
  }

  release(): void {
    const committedTo = this.#held?.committedTo
    this.#held = undefined
    if (committedTo !== undefined && this.isActive) this.#machine.committedTo(committedTo)
  }

  /** The leadership has ended, or the broker stops. */
  unload(reason: string, error: ErrorCode = Errors.NOT_COORDINATOR): void {
    if (this.#status === "unloaded") return
    this.#status = "unloaded"
    this.#deadlines.clear()
    this.#open.clear()
    this.#machine.lostLeadership(this.#nextOffset)
    this.state.unloaded(error)
    this.options.onUnloaded(this, reason)
  }

  async #load(): Promise<ErrorCode> {
    const { env, partition } = this.options
    const startMs = env.clock.monotonicMs()
    // Only the coordinator writes to this partition, and only when it is loaded, so the log has its final end now.
    const endOffset = this.#nextOffset
    try {
      const count = await this.#replayUpTo(endOffset)
      if (!this.#isWanted()) return Errors.NOT_COORDINATOR
      // A response must not depend on records that a new leader could still lose.
      if (partition.highWatermark < endOffset && (await this.#committed(endOffset)) !== Errors.NONE) {
        this.unload("the loaded records could not be committed")
        return Errors.NOT_COORDINATOR
      }
      if (!this.#isWanted()) return Errors.NOT_COORDINATOR
      this.#machine.load(this.state, endOffset)
      this.#status = "active"
      this.state.loaded(this.now())
      if (count > 0)
        env.log.log("info", "a coordinator has loaded its state", {
          partition: partition.name,
          records: count,
          ms: Math.round(env.clock.monotonicMs() - startMs),
        })
      return Errors.NONE
    } catch (error) {
      this.options.onBroken(error)
      return Errors.COORDINATOR_NOT_AVAILABLE
    }
  }

  /** False: the leadership has changed while loading. */
  #isWanted(): boolean {
    if (this.#status === "unloaded") return false
    const { partition } = this.options
    if (partition.checkLeader(this.leaderEpoch) === Errors.NONE) return true
    this.unload("this broker no longer leads the partition")
    return false
  }

  #committed(offset: Offset): Promise<ErrorCode> {
    return new Promise((resolve) =>
      this.options.partition.offsets.acknowledged.park(offset, (error) => resolve(error ?? Errors.NONE)),
    )
  }

  async #replayUpTo(endOffset: Offset): Promise<number> {
    const { env, partition, codec } = this.options
    let count = 0
    let unknown = 0
    let next = partition.log.logStartOffset
    const repeated = new RepeatedTexts()
    const newReader = (payload: Buffer) => new RepeatingReader(payload, repeated)
    while (next < endOffset && this.#isWanted()) {
      const read = await partition.log.read(next, { maxBytes: loadBytes, maxOffset: endOffset, checksAlways: true })
      if (!read.ok) {
        this.unload(`the log cannot be read at ${next}: ${read.message}`)
        return count
      }
      try {
        for (const payload of read.payloads) {
          // The state may keep views of a record, and the memory of the log is used again.
          const bytes = await inMemory([payload], payload.length)
          for (const { start } of batchesIn(bytes)) {
            const producerId = isTransactionalBatch(bytes, start) ? batchProducerId(bytes, start) : -1
            if (isControlBatch(bytes, start)) {
              const marker = markerIn(bytes, start)
              if (marker !== undefined && producerId >= 0) this.state.replayEnd?.(producerId, marker.isCommit)
              continue
            }
            const writtenMs = batchMaxTimestamp(bytes, start)
            const cursor = new RecordCursor(bytes, start, newReader)
            while (cursor.next()) {
              if (cursor.offset < next || (cursor.keyBytes < 0 && codec.isKeyless !== true)) continue
              const record = codec.decode(cursor)
              if (record === undefined) unknown++
              else if (producerId >= 0) this.state.replayPending?.(record, producerId)
              else this.state.replay(record, writtenMs)
              count++
            }
          }
        }
      } finally {
        read.release()
      }
      if (read.nextOffset <= next) break
      next = read.nextOffset
      if (next < endOffset) await env.longWork.pause()
    }
    if (unknown > 0)
      env.log.log("warn", "records of an unknown type were ignored", {
        partition: partition.name,
        count: unknown,
      })
    return count
  }

  /** Adds the records to the open batch. Undefined: they cannot be written, and none of them will be. */
  #append(entries: readonly Entry<R>[]): { baseOffset: Offset; nextOffset: Offset; epoch: number } | undefined {
    const { partition, env } = this.options
    if (!partition.takesAppends || partition.leaderEpoch !== this.leaderEpoch) return undefined
    const [first] = entries
    if (first instanceof PendingRecords || first instanceof TransactionEnd) return this.#appendAlone(first)
    const records = entries as readonly R[]
    const bytesMax = this.options.batchBytesMax()
    const bytes = this.#encode(records, bytesMax - batchHeaderBytes)
    if (bytes === undefined) {
      this.#tooLarge = true
      return undefined
    }
    // The records of a decision stay in one batch.
    if (this.#open.bytes + bytes > bytesMax) this.#flush()
    const baseOffset = this.#nextOffset
    this.#addEncodedTo(this.#open)
    this.#nextOffset += records.length
    // Decisions of the same turn, or made while a batch is being written, share a batch and its sync.
    if (this.#batchesInFlight === 0 && !this.#flushIsComing) {
      this.#flushIsComing = true
      env.timers.soon(() => {
        this.#flushIsComing = false
        this.#flush()
      })
    }
    return { baseOffset, nextOffset: this.#nextOffset, epoch: this.leaderEpoch }
  }

  /** Writes a batch of its own, after those of all earlier decisions. */
  #appendAlone(
    entry: PendingRecords<R> | TransactionEnd,
  ): { baseOffset: Offset; nextOffset: Offset; epoch: number } | undefined {
    this.#flush()
    const nowMs = this.options.env.clock.wallMs()
    let batch: Buffer
    let count = 1
    if (entry instanceof TransactionEnd) batch = markerBatch(entry.marker, nowMs)
    else {
      if (this.#encode(entry.records, this.options.batchBytesMax() - batchHeaderBytes) === undefined) {
        this.#tooLarge = true
        return undefined
      }
      this.#addEncodedTo(this.#open)
      count = this.#open.count
      batch = this.#open.build(nowMs, { ...entry.producer, isTransactional: true })
    }
    if (this.#status === "unloaded") return undefined
    const baseOffset = this.#nextOffset
    this.#nextOffset += count
    this.#write(batch, baseOffset, nowMs)
    return { baseOffset, nextOffset: this.#nextOffset, epoch: this.leaderEpoch }
  }

  #addEncodedTo(batch: BatchBuilder): void {
    for (let index = 0, at = 0; index < this.#lengths.length; index += 2) {
      const [keyBytes, valueBytes] = [this.#lengths[index]!, this.#lengths[index + 1]!]
      batch.add(this.#encoded, at, this.options.codec.isKeyless === true ? -1 : keyBytes, valueBytes)
      at += keyBytes + Math.max(0, valueBytes)
    }
  }

  /** Returns the largest size of the records in a batch. Undefined: they exceed the limit or cannot be encoded. */
  #encode(records: readonly R[], bytesMax: number): number | undefined {
    this.#encoded.clear()
    this.#lengths.length = 0
    try {
      return this.#encodeAll(records, bytesMax)
    } catch (error) {
      // A client can send more than a record can hold, such as an id that is too long.
      if (error instanceof EncodeError) return undefined
      throw error
    }
  }

  #encodeAll(records: readonly R[], bytesMax: number): number | undefined {
    let bytes = 0
    for (const record of records) {
      const at = this.#encoded.length
      const valueAt = this.options.codec.write(record, this.#encoded)
      const keyBytes = valueAt - at
      const valueBytes = record.value === null ? -1 : this.#encoded.length - valueAt
      this.#lengths.push(keyBytes, valueBytes)
      bytes += recordBytesMax(keyBytes, valueBytes)
      // Stops early for requests that are much too large.
      if (bytes > bytesMax) return undefined
    }
    return bytes
  }

  #flush(): void {
    if (this.#open.count === 0 || this.#status === "unloaded") return
    const nowMs = this.options.env.clock.wallMs()
    const baseOffset = this.#nextOffset - this.#open.count
    this.#write(this.#open.build(nowMs), baseOffset, nowMs)
  }

  #write(batch: Buffer, baseOffset: Offset, nowMs: number): void {
    const { partition, env } = this.options
    const result =
      partition.leaderEpoch === this.leaderEpoch
        ? partition.appendAsLeader(batch, { origin: "coordinator", requiredAcks: -1, nowMs })
        : { ok: false as const, message: "the leadership has changed" }
    // The state contains these records already, so it differs from the log.
    if (!result.ok) {
      this.unload(`records were refused: ${result.message}`)
      return
    }
    invariant(result.baseOffset === baseOffset, "only the coordinator writes to a partition of an internal topic")
    this.#batchesInFlight++
    const endOffset = result.lastOffset + 1
    const settled = (error?: ErrorCode) => {
      this.#batchesInFlight--
      if (this.#status === "unloaded") return
      if (error !== undefined) return this.unload("its last writes were not confirmed")
      if (this.#held === undefined) this.#machine.committedTo(endOffset)
      else this.#held.committedTo = endOffset
      if (this.#batchesInFlight === 0) this.#flush()
    }
    // With the flush policy `memory` the append itself is the acknowledgement.
    if (partition.highWatermark >= endOffset) env.timers.soon(settled)
    else partition.offsets.acknowledged.park(endOffset, settled)
  }
}

function replay<R extends ShardRecord>(state: ShardState<R>, entry: Entry<R>, writtenMs: number): void {
  if (entry instanceof PendingRecords)
    for (const record of entry.records) state.replayPending!(record, entry.producer.producerId)
  else if (entry instanceof TransactionEnd) state.replayEnd!(entry.marker.producerId, entry.marker.isCommit)
  else state.replay(entry, writtenMs)
}
