/**
 * Keeps one local store in step with its topic: a partition of a changelog, or all partitions of a global table.
 *
 * Invariant: without its uncommitted writes, the store is the result of the records before `#checkpoint`.
 */
import type { Position } from "../../client/positions/position.js"
import type { ConsumerRecord } from "../../client/record.js"
import { ClosedError } from "../../client/errors.js"
import { thrownText } from "../../client/thrown-text.js"
import type { Env } from "../../core/env/env.js"
import { recordText, StreamsError } from "../errors.js"
import type { StorePlan } from "../plan/plan.js"
import type { ByteStore } from "./byte-store.js"
import { type Bounds, type ChangelogBounds, mismatchOf, pastDeletedMarker, unreadable } from "./changelog-bounds.js"
import type { ChangelogReader, Reading } from "./changelog-reader.js"
import type { Checkpoint, KeptStore } from "./kept-store.js"

export interface CopyContext {
  readonly env: Env
  readonly reader: ChangelogReader
  readonly bounds: ChangelogBounds
  readonly isTransactional: boolean
  failed(error: StreamsError): void
}

export interface CopySource {
  readonly store: StorePlan
  /** Undefined: the store has no changelog. */
  readonly topic: string | undefined
  /** Undefined: a global table. */
  readonly partition: number | undefined
  restorer(bytes: ByteStore): (record: ConsumerRecord) => void | Promise<void>
}

/** Other work runs after this many records or bytes. */
export const sliceRecordsMax = 2_000
const sliceBytesMax = 1 << 20
const openTransactionWarningMs = 15_000

/** The reading from one call of `read` to the next call of `read` or `stop`. */
interface Run {
  /** Undefined: the end was reached, or is not waited for. */
  waiting: { resolve(): void; reject(error: unknown): void } | undefined
  readonly follows: boolean
  parts: { readonly position: Position; readonly generation: number; readonly start: number; readonly end: number }[]
  /** Offsets that earlier parts have read. */
  restored: number
  restorer?: (record: ConsumerRecord) => void | Promise<void>
  askedAtMs: number
  warnsAtMs: number
}

export class StoreCopy implements Reading {
  /** See `TaskState.wasEmptied`. */
  wasEmptied = false
  #checkpoint: Checkpoint | undefined
  /** The checkpoint comes from a file, and was not compared with the topic yet. */
  #isFromFile = false
  /** Work on the files, one step after the other. After a failure it stays rejected. */
  #files: Promise<void>
  #run: Run | undefined
  /** Of the last run. Undefined: its ends are not known. */
  #counts: { restored: number; lag: number } | undefined

  constructor(
    private readonly context: CopyContext,
    private readonly source: CopySource,
    readonly store: KeptStore,
    /** Resolves when the files may be used. */
    isFree: Promise<void> | undefined,
  ) {
    this.#files = Promise.resolve(isFree).then(async () => {
      this.#checkpoint = await store.load()
      this.#isFromFile = this.#checkpoint !== undefined
    })
    // `read` reports the error.
    this.#files.catch(() => {})
  }

  get counts(): { readonly restored: number; readonly lag: number; readonly position: number } | undefined {
    const position = Object.values(this.#checkpoint?.offsets ?? {}).reduce((sum, offset) => sum + offset, 0)
    return this.#counts && { ...this.#counts, position }
  }

  /** Reads to the present end and resolves. `follows`: reading continues after that. */
  read(follows: boolean): Promise<void> {
    return new Promise((resolve, reject) => this.#start(follows, { resolve, reject }))
  }

  follow(): void {
    this.#start(true, undefined)
  }

  committed(changelogEnds: ReadonlyMap<string, bigint | number>): void {
    if (!this.store.writes.remembers) return
    this.store.writes.commit()
    this.wasEmptied = false
    const checkpoint = this.#checkpoint!
    const { env, bounds } = this.context
    const [topic, partition] = [this.source.topic ?? "", this.source.partition!]
    const end = Number(changelogEnds.get(topic) ?? -1)
    const written = end > (checkpoint.offsets[partition] ?? 0) && {
      offsets: { [partition]: end },
      epochs: { [partition]: bounds.leaderEpochOf(topic, partition) },
    }
    this.#reach({ ...checkpoint, ...written, completeAtMs: env.clock.wallMs() })
  }

  /** Does not reject. */
  async close(keeps: boolean): Promise<void> {
    this.#stop(new ClosedError("the restore"))
    this.store.rollBack()
    await this.#files.catch(() => {})
    await this.store.close(keeps).catch((error: unknown) => {
      this.context.env.log.log("warn", "a store was not closed", {
        store: this.source.store.name,
        reason: thrownText(error),
      })
    })
  }

  check(): void {
    const run = this.#run
    if (run === undefined || run.parts.length === 0 || !this.#isValid(run)) return
    const { topic: source, partition: own } = this.source
    if (own === undefined && this.context.reader.partitionCount(source!) > run.parts.length)
      return void this.#connect(run)
    this.#count(run)
    if (this.#finishes(run) || run.waiting === undefined) return
    const { env } = this.context
    for (const { position, end } of run.parts) {
      const { topic, partition, offset, highWatermark, lastStableOffset } = position
      if (offset >= end || highWatermark < 0) continue
      // The log may have lost its end.
      if (offset >= highWatermark) return void this.#connect(run)
      if (offset < lastStableOffset || env.clock.monotonicMs() < run.warnsAtMs) continue
      run.warnsAtMs = Number.POSITIVE_INFINITY
      env.log.log("warn", "a restore waits until an open transaction ends or times out", { topic, partition, offset })
    }
  }

  async apply(position: Position): Promise<void> {
    const run = this.#run!
    if (!this.#isValid(run)) return
    const { parts } = run
    let record: ConsumerRecord | undefined
    try {
      for (let records = 0, bytes = 0; records < sliceRecordsMax && bytes < sliceBytesMax; records++) {
        record = undefined
        record = position.next()
        if (record === undefined) break
        bytes += (record.key?.length ?? 0) + (record.value?.length ?? 0)
        const applying = run.restorer!(record)
        if (applying === undefined) continue
        await applying
        if (run.parts !== parts) return
      }
    } catch (error) {
      if (run.parts !== parts) return
      // A part of the slice is in the store.
      this.store.reached(undefined)
      const failure = record === undefined ? unreadable(position.topic, error) : this.#refusal(record, error)
      this.#files = Promise.reject(failure)
      this.#files.catch(() => {})
      return this.fail(failure)
    }
    if (!this.#isValid(run)) return
    const { topicId, offsets, epochs, completeAtMs } = this.#checkpoint!
    const isAtEnd = parts.every((part) => part.position.lag === 0)
    this.#reach({
      topicId,
      offsets: { ...offsets, [position.partition]: position.offset },
      epochs: { ...epochs, [position.partition]: position.offsetEpoch },
      completeAtMs: isAtEnd ? this.context.env.clock.wallMs() : completeAtMs,
    })
    this.#count(run)
    this.#finishes(run)
  }

  fail(error: unknown): void {
    const failure = unreadable(this.source.topic ?? this.source.store.name, error)
    const isAwaited = this.#run?.waiting !== undefined
    this.#stop(failure)
    if (!isAwaited) this.context.failed(failure)
  }

  #refusal(record: ConsumerRecord, error: unknown): StreamsError {
    if (error instanceof StreamsError) return error
    return new StreamsError(
      "RESTORE_FAILED",
      `the store ${this.source.store.name} cannot be restored from ${recordText(record)}: ${thrownText(error)}. If the ` +
        "topology has changed, give the store another name or reset the application",
      error,
    )
  }

  #reach(checkpoint: Checkpoint): void {
    this.#checkpoint = checkpoint
    this.store.reached(checkpoint)
  }

  #start(follows: boolean, waiting: Run["waiting"]): void {
    this.#stop(new ClosedError("the restore"))
    this.store.rollBack()
    this.store.writes.remembers = false
    this.#counts = undefined
    this.#run = { waiting, follows, parts: [], restored: 0, askedAtMs: 0, warnsAtMs: 0 }
    this.#connect(this.#run)
  }

  #stop(error: Error): void {
    const run = this.#run
    if (run === undefined) return
    this.#run = undefined
    this.#disconnect(run)
    run.waiting?.reject(error)
  }

  #disconnect(run: Run): void {
    for (const { position, start } of run.parts) {
      run.restored += Math.max(0, position.offset - start)
      this.context.reader.remove(position)
    }
    run.parts = []
  }

  /** Compares the store with its topic, and starts to fetch. `loss`: why the store must be emptied in any case. */
  #connect(run: Run, loss?: string): void {
    this.#disconnect(run)
    if (loss !== undefined) this.#clear(loss)
    this.#prepare(run)
      .then((bounds) => {
        if (bounds !== undefined && this.#run === run) this.#fetch(run, bounds)
      })
      .catch((error: unknown) => this.#run === run && this.fail(error))
  }

  async #prepare(run: Run): Promise<Bounds | undefined> {
    const { topic, partition } = this.source
    const { env, bounds: brokers, isTransactional } = this.context
    await this.#files
    if (topic === undefined) return { topicId: "", askedAtMs: env.clock.wallMs(), partitions: [] }
    const bounds = await brokers.of(topic, partition, this.#checkpoint, () => this.#run === run)
    if (bounds === undefined || this.#checkpoint === undefined) return bounds
    if (this.#run !== run) return undefined
    // The marker of the last commit follows the checkpoint of a task.
    const markers = isTransactional && partition !== undefined ? 1 : 0
    if (markers > 0) this.#checkpoint = pastDeletedMarker(this.#checkpoint, bounds)
    let loss = mismatchOf(this.#checkpoint, bounds)
    if (!loss && this.#isFromFile && (await brokers.mayLackTombstones(topic, this.#checkpoint, bounds, markers)))
      loss = "the store is older than delete.retention.ms of the topic, so it may have missed deletions"
    if (this.#run !== run) return undefined
    if (loss !== undefined) this.#clear(loss)
    await this.#files
    return bounds
  }

  #clear(reason: string): void {
    const { topic, partition } = this.source
    const store = this.source.store.name
    this.context.env.log.log("warn", "a store is restored from the start", { store, topic, partition, reason })
    this.#checkpoint = this.#counts = undefined
    this.store.reached(undefined)
    this.#files = this.#files.then(() => this.store.clear())
    this.#files.catch(() => {})
    // Running tasks must not read a global table that is incomplete.
    if (partition === undefined && this.#run?.waiting === undefined)
      this.fail(new Error(`${reason}. Start the application again, so that it loads the global table ${store} again`))
  }

  #fetch(run: Run, { topicId, askedAtMs, partitions }: Bounds): void {
    const { env, reader } = this.context
    const offsets: Record<number, number> = {}
    for (const { partition, start } of partitions) offsets[partition] = this.#checkpoint?.offsets[partition] ?? start
    if (this.#checkpoint === undefined) this.wasEmptied = partitions.some(({ start, end }) => start === end && end > 0)
    this.#isFromFile = false
    const epochs = this.#checkpoint?.epochs
    this.#reach({ topicId, offsets, epochs, completeAtMs: this.#checkpoint?.completeAtMs ?? askedAtMs })
    run.askedAtMs = askedAtMs
    run.warnsAtMs = env.clock.monotonicMs() + openTransactionWarningMs
    if (partitions.length > 0) run.restorer = this.source.restorer(this.store.bytes)
    run.parts = partitions.map(({ partition, end }) => {
      const position = reader.add(this.source.topic!, partition, offsets[partition]!, epochs?.[partition] ?? -1, this)
      return { position, generation: position.generation, start: position.offset, end }
    })
    this.#count(run)
    this.#finishes(run)
  }

  /** Starts again if the fetched records do not continue those in the store. */
  #isValid(run: Run): boolean {
    if (run.parts.some(({ position, generation }) => position.generation !== generation))
      this.#connect(run, "the topic no longer has the records that follow those in the store")
    else if (
      run.parts.some(({ position }) => position.life.isOver) ||
      this.context.bounds.isReplaced(this.source.topic!, this.#checkpoint!.topicId)
    )
      this.#connect(run)
    else return true
    return false
  }

  #count({ parts, waiting, restored }: Run): void {
    const counts = { restored, lag: 0 }
    for (const { position, start, end } of parts) {
      counts.restored += position.offset - start
      counts.lag += Math.max(0, (waiting ? end : Math.max(end, position.lastStableOffset)) - position.offset)
    }
    this.#counts = counts
  }

  #finishes(run: Run): boolean {
    const { waiting } = run
    if (run.parts.some(({ position, end }) => position.offset < end)) return false
    // Tasks read a complete global table, so its draft is finished when it is closed.
    if (this.store.isDraft && (waiting !== undefined || this.source.partition !== undefined)) {
      this.#files = this.#files.then(() => this.store.finishDraft!())
      this.#connect(run)
      return true
    }
    if (waiting === undefined) return false
    run.waiting = undefined
    const checkpoint = this.#checkpoint!
    this.#reach({ ...checkpoint, completeAtMs: Math.max(checkpoint.completeAtMs, run.askedAtMs) })
    if (!run.follows) {
      this.#disconnect(run)
      this.#run = undefined
      this.store.writes.remembers = true
    }
    waiting.resolve()
    return true
  }
}
