/**
 * The part that both consumers share: returns the fetched records to the program. The partitions take turns, and so
 * does the event loop.
 *
 * Subclasses decide which partitions are read. Invariant: an iteration takes one record at a time, so `position` is
 * where a restart continues. After `close` no records are returned and no call waits.
 */
import { endLoops } from "../../core/env/close-part.js"
import type { Env, Timer } from "../../core/env/env.js"
import { contentBytesOf } from "../../core/protocol/record-outline.js"
import type { Cluster } from "../cluster/cluster.js"
import { type ClientError, ClosedError, ConfigError } from "../errors.js"
import type { BatchEvent, Observed } from "../tracing/observer.js"
import { LoopTurn } from "../progress/loop-turn.js"
import { type AcrossPartitions, acrossWaitOf, BatchWait } from "./batch-wait.js"
import { type DecodedPart, decodeParts } from "./decoded-parts.js"
import { Fetcher, type FetcherOptions } from "./fetcher.js"
import type { Jump, Position } from "../positions/position.js"
import { LoopBodies } from "./loop-bodies.js"
import { ProgramPauses } from "./program-pauses.js"
import type { ConsumerRecord } from "../record.js"
import type { TopicLives } from "./topic-lives.js"
import { type Duration, optionMs } from "../options/duration.js"
import type { ReadTopics } from "../options/read-topics.js"
import { failed, type Status, stopped } from "../status.js"
import { type Abortable, onlySignal } from "../abort.js"
import { type OptionNames, refuseUnknownOptions } from "../options/unknown-options.js"
import { TransactionWait } from "./transaction-wait.js"
import { checkedTime, type Reset } from "../options/options.js"
import type { Time } from "../options/time.js"

export interface TopicPartition {
  readonly topic: string
  readonly partition: number
}

export interface PollOptions {
  readonly max?: number
  readonly timeout?: Duration
  readonly signal?: AbortSignal
}

const pollOptionNames: OptionNames<PollOptions> = { max: true, timeout: true, signal: true }

/** The options of a poll after their check. */
export interface Polling {
  readonly max?: number | undefined
  readonly timeoutMs?: number | undefined
  readonly signal?: AbortSignal | undefined
  /** The result has records of any partitions, and they wait this long for further ones. */
  readonly acrossWaitMs?: number | undefined
}

export interface BatchesOptions extends AcrossPartitions {
  /** Largest number of records in a batch. Default: 500. */
  readonly max?: number
  readonly signal?: AbortSignal
}

export const batchesOptionNames: OptionNames<BatchesOptions> = {
  max: true,
  acrossPartitions: true,
  maxWait: true,
  signal: true,
}

/** Records of one partition, at least one. Its position is after them. */
export interface Taken {
  readonly position: Position
  /** The offset of the position before. Offsets without records may lie between it and the first record. */
  readonly fromOffset: number
  readonly records: readonly ConsumerRecord[]
}

/** Default of `max`. */
export const batchRecordsMax = 500

const anotherPoll = (): ConfigError => new ConfigError("poll: another poll or an iteration is already waiting")

export interface ReaderOptions extends FetcherOptions, Pick<ReadTopics, "typedTopics"> {
  readonly maxBlockMs: number
}

export abstract class RecordReader<R = ConsumerRecord> implements AsyncDisposable {
  /** @internal */
  readonly turn: LoopTurn
  protected readonly fetcher: Fetcher
  private readonly pauses: ProgramPauses
  readonly #observed: Observed<BatchEvent>
  readonly #bodies: LoopBodies
  /** Only with `until`. */
  readonly #transactionWait: TransactionWait | undefined
  #wake: (() => void) | undefined
  #failure: ClientError | undefined
  /** The error of the last call that has read. */
  #lastError: { readonly error: unknown } | undefined
  /** A poll of a consumer with typed topics is running. */
  #isTypedPoll = false
  #isClosed = false
  #wasAtEnd = false

  constructor(
    /** @internal */
    readonly env: Env,
    cluster: Cluster,
    private readonly fetcherOptions: ReaderOptions,
    topics: readonly string[],
  ) {
    this.#observed = cluster.observer.batch
    this.turn = new LoopTurn(env)
    this.#bodies = new LoopBodies(env)
    this.fetcher = new Fetcher(env, cluster, fetcherOptions, {
      added: (position) => this.pauses.added(position),
      arrived: () => this.wakeUp(),
      recreated: (topic) => this.recreated(topic),
      foundStarts: (positions) => this.foundStarts(positions),
      closedBatch: (position) => this.closedBatch(position),
      jumped: (jump) => this.jumped(jump),
      moved: () => this.moved(),
      failed: (error) => this.fail(error),
    })
    if (fetcherOptions.until !== undefined)
      this.#transactionWait = new TransactionWait(
        cluster,
        fetcherOptions.maxBlockMs,
        () => this.fetcher.positions,
        (error) => this.fail(error),
      )
    this.pauses = new ProgramPauses(this.fetcher, topics, (position, isPaused) => this.#setPaused(position, isPaused))
  }

  protected abstract get groupId(): string | undefined

  /** The consumer knows all partitions that it has to read at the moment. */
  protected abstract get hasItsPartitions(): boolean

  /** The status of a consumer that has neither stopped nor failed. */
  protected abstract get readingStatus(): Status

  /** What the consumer is doing, and why it is not working. */
  get status(): Status {
    if (this.#lastError !== undefined) return failed(this.#lastError.error)
    return this.#isClosed ? stopped("the consumer is closed") : this.readingStatus
  }

  /**
   * The status has this error until the program reads again.
   * @internal
   */
  failedWith(error: unknown): void {
    if (!(error instanceof ClosedError)) this.#lastError = { error }
  }

  /** With the option `until`: all records before the end were returned. */
  get isAtEnd(): boolean {
    if (this.fetcherOptions.until === undefined) return false
    if (this.#isClosed) return this.#wasAtEnd
    for (const position of this.fetcher.positions) if (!position.isAtEnd) return false
    return this.hasItsPartitions
  }

  /** @internal */
  get hasTypedTopics(): boolean {
    return this.fetcherOptions.typedTopics.size > 0
  }

  /** @internal */
  get lives(): TopicLives {
    return this.fetcher.lives
  }

  /** @internal */
  reads(topic: string, partition: number): boolean {
    return this.fetcher.position(topic, partition) !== undefined
  }

  protected get isClosed(): boolean {
    return this.#isClosed
  }

  /** A call is waiting for records. */
  protected get isWaiting(): boolean {
    return this.#wake !== undefined
  }

  /** Resolves at the next `wakeUp`. Errors: ConfigError if another call is waiting. */
  protected woken(): Promise<void> {
    if (this.#wake !== undefined) throw anotherPoll()
    return new Promise<void>((resolve) => {
      this.#wake = resolve
    })
  }

  protected wakeUp(): void {
    const wake = this.#wake
    this.#wake = undefined
    wake?.()
  }

  /** The next call fails with this error, after the records that were read before are returned. */
  protected fail(error: ClientError): void {
    this.#failure ??= error
    this.wakeUp()
  }

  /** Called when the program asks for more records, which means that it has processed the previous ones. */
  protected abstract asked(): void
  /**
   * Called with records of one partition before a poll returns them. `fromOffset`: where they start. The list
   * is empty if only offsets without records were skipped.
   */
  protected abstract handedOut(position: Position, fromOffset: number, records: readonly ConsumerRecord[]): void
  /** Called when a poll finds no records. */
  protected abstract waitsForRecords(): void
  /** See `FetcherEvents`. */
  protected abstract recreated(topic: string): void
  /** See `FetcherEvents`. */
  protected foundStarts(_positions: readonly Position[]): void {}

  /** See `FetcherEvents`. */
  protected jumped(_jump: Jump): void {}
  /** See `FetcherEvents`. */
  protected moved(): void {}

  protected pauseChanged(_position: Position): void {}

  /** See `FetcherEvents`. */
  protected closedBatch(_position: Position): void {}

  /** Why the program must not get this record yet. Called only for records with headers. */
  protected refusalOf(_record: ConsumerRecord): ClientError | undefined {
    return undefined
  }

  /** A poll returns this number of records of the partition, or across partitions. */
  protected batchBegins(_position: Position | undefined, _records: number): void {}

  /** A further limit for a poll of this partition, or across partitions. */
  protected recordsMax(_position: Position | undefined, _nowMs: number): number {
    return Number.POSITIVE_INFINITY
  }

  /**
   * Returns up to `max` records of one partition as soon as there are any. Their size is limited by `bufferBytes`, but
   * at least one record is returned. The result is empty if `timeout` is over, `signal` aborts or `isAtEnd`.
   *
   * Errors: UnreadableError for records that cannot be read, and CodecError for those that cannot be decoded, for
   * each call until the next seek; SchemaRegistryError; BrokerError, TimeoutError, ConfigError and GroupError if
   * this consumer cannot continue; ClosedError.
   */
  async poll(options: PollOptions = {}): Promise<R[]> {
    refuseUnknownOptions("poll", options, pollOptionNames)
    const { max, timeout, signal } = options
    return this.pollWith({ max, signal, timeoutMs: timeout === undefined ? undefined : optionMs("timeout", timeout) })
  }

  /** @internal */
  async pollWith(given: Polling): Promise<R[]> {
    const { tracing, typedTopics } = this.fetcherOptions
    if (this.#isTypedPoll) throw anotherPoll()
    if (!((given.max ?? 1) > 0)) throw new ConfigError(`max: must be at least 1, not ${given.max}`)
    this.asked()
    this.#isTypedPoll = typedTopics.size > 0
    try {
      for (;;) {
        const taken = this.nextBatch(given)
        const records = await (tracing?.look() ? tracing.poll(this.groupId, taken, (record) => record) : taken)
        if (records.length === 0 || !this.#isTypedPoll) return records as R[]
        const result = this.#handOutDecoded(await decodeParts(typedTopics, records))
        if (result.length > 0) return result as R[]
      }
    } catch (error) {
      this.failedWith(error)
      throw error
    } finally {
      this.#isTypedPoll = false
    }
  }

  /**
   * Returns the records before the first one of their partition that cannot be decoded. The poll that begins the
   * partition with that one fails. A part is left out if its partition has moved to another member meanwhile, or the
   * program has chosen another offset.
   */
  #handOutDecoded(parts: readonly DecodedPart[]): unknown[] {
    if (this.#isClosed) throw new ClosedError("the consumer")
    const valid = parts.filter(
      ({ records: [first] }) => this.fetcher.position(first!.topic, first!.partition)?.decodingFrom !== undefined,
    )
    const failure = valid.find((part) => part.failure !== undefined && part.decoded.length === 0)?.failure
    const result: unknown[] = []
    for (const { records, decoded } of valid) {
      const { topic, partition, offset } = records[0]!
      if (failure !== undefined || decoded.length === 0) {
        this.seek(topic, partition, offset)
        continue
      }
      const position = this.positionOf(topic, partition)
      if (decoded.length < records.length) this.#seek(position, records[decoded.length]!.offset)
      position.decodingFrom = undefined
      // A commit during the decoding has ended the time in which the records count as unprocessed.
      this.handedOut(position, Number(offset), records)
      for (const each of decoded) result.push(each)
    }
    if (failure !== undefined) throw failure.error
    return result
  }

  /** Waits for the records of a poll. */
  protected async nextBatch(options: Polling): Promise<ConsumerRecord[]> {
    const { max = batchRecordsMax, timeoutMs, signal, acrossWaitMs } = options
    if (!this.#isClosed) this.#lastError = undefined
    let isOver = signal?.aborted === true
    let timer: Timer | undefined
    const end = () => {
      isOver = true
      this.wakeUp()
    }
    if (timeoutMs !== undefined) timer = this.env.timers.after(timeoutMs, end)
    signal?.addEventListener("abort", end, { once: true })
    const wait = acrossWaitMs ? new BatchWait(this.env.timers, acrossWaitMs, () => this.wakeUp()) : undefined
    try {
      for (;;) {
        const nowMs = this.env.clock.monotonicMs()
        const pause = this.turn.pause(nowMs)
        if (pause !== undefined) await pause
        const isAcross = acrossWaitMs !== undefined
        const wanted = isAcross ? Math.min(max, this.recordsMax(undefined, nowMs)) : max
        const waits = wait?.holds(this.#failure === undefined && this.fetcher.hasFewerThan(wanted)) === true
        if (waits) this.fetcher.stir()
        const records = waits ? [] : this.#takeBatch(wanted, isAcross, nowMs)
        if (records.length > 0) return records
        this.waitsForRecords()
        this.#transactionWait?.look()
        if (isOver || this.isAtEnd) return records
        await this.woken()
      }
    } finally {
      timer?.cancel()
      wait?.cancel()
      signal?.removeEventListener("abort", end)
    }
  }

  #takeBatch(wanted: number, isAcross: boolean, nowMs: number): ConsumerRecord[] {
    const records: ConsumerRecord[] = []
    if (this.#isClosed) throw new ClosedError("the consumer")
    let bytesLeft = this.fetcherOptions.bufferBytes
    while (records.length === 0 || (isAcross && records.length < wanted && bytesLeft > 0)) {
      const position = this.fetcher.ready(nowMs)
      if (position === undefined) break
      const fromOffset = position.offset
      const before = records.length
      const max = isAcross ? wanted : Math.min(wanted, this.recordsMax(position, nowMs))
      bytesLeft = this.#readInto(records, position, max, bytesLeft)
      const part = isAcross ? records.slice(before) : records
      if (this.#isTypedPoll && part.length > 0) position.decodingFrom = fromOffset
      this.batchBegins(isAcross ? undefined : position, records.length)
      this.handedOut(position, fromOffset, part)
      if (part.length > 0) this.publishBatch(position, part)
    }
    if (records.length === 0) this.#throwFailure()
    return records
  }

  /**
   * Returns the next records of one partition for a run, at most `maxOf` it. Undefined: there are none before `woken`
   * resolves. Errors: those of `poll`.
   *
   * It does not wait and calls no hook of a poll. The caller must account for the records before its next `await`,
   * because a commit treats all others before the position as processed.
   */
  protected take(maxOf: (position: Position) => number, nowMs: number): Taken | undefined {
    if (this.#isClosed) throw new ClosedError("the consumer")
    this.#lastError = undefined
    const records: ConsumerRecord[] = []
    for (;;) {
      const position = this.fetcher.ready(nowMs)
      if (position === undefined) break
      const fromOffset = position.offset
      this.#readInto(records, position, Math.min(batchRecordsMax, maxOf(position)), this.fetcherOptions.bufferBytes)
      if (records.length > 0) return { position, fromOffset, records }
    }
    this.#throwFailure()
    this.#transactionWait?.look()
    return undefined
  }

  /**
   * Adds records of the partition until the list has `max`, or they fill `bytesMax`. Returns the bytes that are left,
   * or 0 if the next record cannot be read.
   */
  #readInto(records: ConsumerRecord[], position: Position, max: number, bytesMax: number): number {
    const before = records.length
    let bytesLeft = bytesMax
    try {
      // Decompressed records may be much larger than the fetched bytes.
      while (records.length < max && bytesLeft > 0) {
        const record = position.next()
        if (record === undefined) break
        if (record.headers.length > 0) this.#stopIfRefused(position, record)
        records.push(record)
        bytesLeft -= contentBytesOf(record)
      }
    } catch (error) {
      // The records before the error are returned first. The next call throws the same error.
      if (records.length === 0) throw error
      this.fetcher.putFirst(position)
      bytesLeft = 0
    }
    this.fetcher.took(records.length - before)
    this.turn.handOut()
    if (!position.hasBuffered || position.bufferedBytes < this.fetcherOptions.partitionMaxBytes / 2) this.fetcher.stir()
    return bytesLeft
  }

  /** The position returns to a refused record. It is fetched again, so each later call checks it again. */
  #stopIfRefused(position: Position, record: ConsumerRecord): void {
    const refusal = this.refusalOf(record)
    if (refusal === undefined) return
    position.rewind(Number(record.offset))
    this.fetcher.stir()
    throw refusal
  }

  /** Throws the error of `fail` once. Call it only without records, because those that were read before come first. */
  #throwFailure(): void {
    const failure = this.#failure
    this.#failure = undefined
    if (failure !== undefined) throw failure
  }

  /** Tells the subscribers of the client's events that the program gets these records. */
  protected publishBatch(position: Position, records: readonly ConsumerRecord[]): void {
    if (!this.#observed.hasSubscribers) return
    const { topic, partition, lag } = position
    const { groupId } = this
    this.#observed.publish({ topic, partition, offset: records[0]!.offset, records: records.length, lag, groupId })
  }

  /** Returns the records in batches, by default of one partition. Ends like `records`. Errors: ConfigError. */
  batches(options: BatchesOptions = {}): AsyncGenerator<R[]> {
    refuseUnknownOptions("batches", options, batchesOptionNames)
    const { max, signal } = options
    return this.#iterate({ max, signal, acrossWaitMs: acrossWaitOf(options) }, (records) => records)
  }

  /** Returns the records one by one. Ends at `until`, when `signal` aborts, or when the consumer is closed. */
  records(options: Abortable = {}): AsyncGenerator<R> {
    refuseUnknownOptions("records", options, onlySignal)
    return this.#iterate({ max: 1, signal: options.signal }, (records) => records[0]!)
  }

  async *#iterate<T>(options: Polling, itemOf: (records: R[]) => T): AsyncGenerator<T> {
    const bodies = this.#bodies
    try {
      while (!this.#isClosed) {
        // Asking for the next record means that the previous one is processed, also if the iteration ends here.
        if (options.signal?.aborted === true) return void this.asked()
        if (bodies.isEnding) this.asked()
        const records = bodies.isEnding ? [] : await this.pollWith(options)
        // Records that have arrived during the stop stay unprocessed.
        if (bodies.isEnding) return await bodies.closed
        if (records.length === 0) {
          if (this.isAtEnd) return
          continue
        }
        bodies.began()
        try {
          yield itemOf(records)
        } finally {
          bodies.ended()
        }
      }
    } catch (error) {
      if (!(error instanceof ClosedError)) throw error
    }
  }

  /** @internal */
  [endLoops](limitMs: number): Promise<void> {
    return this.#bodies.end(limitMs, this.groupId)
  }

  [Symbol.asyncIterator](): AsyncGenerator<R> {
    return this.records()
  }

  /** Offset of the next record that is returned. Undefined: not known yet. */
  position(topic: string, partition: number): bigint | undefined {
    const offset = this.positionOf(topic, partition).returnedOffset
    return offset < 0 ? undefined : BigInt(offset)
  }

  /** Number of offsets up to the readable end, with markers and gaps. Undefined: not known yet. */
  lag(topic: string, partition: number): number | undefined {
    return this.positionOf(topic, partition).lag
  }

  /** Continues reading at this position. Records that were read ahead are dropped. */
  seek(topic: string, partition: number, to: bigint | Reset<Time>): void {
    this.#seek(this.positionOf(topic, partition), typeof to === "bigint" ? to : checkedTime("seek", to))
  }

  #seek(position: Position, to: bigint | Reset): void {
    position.decodingFrom = undefined
    if (typeof to === "bigint") position.seek(Number(to), position.epochFor(Number(to)))
    else position.resetTo(to)
    this.fetcher.stir()
  }

  /**
   * The program gets no records of the topic, or of one partition, until `resume`. A pause lasts through rebalances:
   * a partition that returns to this consumer is still paused. Other members read on.
   */
  pause(topic: string, partition?: number): void {
    this.pauses.set(topic, partition, true)
  }

  /** Ends the pause of a partition, or all pauses of a topic. */
  resume(topic: string, partition?: number): void {
    this.pauses.set(topic, partition, false)
  }

  /**
   * For readers that keep their own list of pauses. It does nothing for a partition that is not read.
   * @internal
   */
  setPaused({ topic, partition }: TopicPartition, isPaused: boolean): void {
    const position = this.fetcher.position(topic, partition)
    if (position !== undefined) this.#setPaused(position, isPaused)
  }

  #setPaused(position: Position, isPaused: boolean): void {
    position.isPaused = isPaused
    this.fetcher.stir()
    if (!isPaused) this.wakeUp()
    this.pauseChanged(position)
  }

  protected positionOf(topic: string, partition: number): Position {
    const position = this.fetcher.position(topic, partition)
    if (position === undefined) throw new ConfigError(`${topic}-${partition} is not read by this consumer`)
    return position
  }

  /** Stops reading and returning records. */
  protected endReading(): void {
    this.#wasAtEnd = this.isAtEnd
    this.#isClosed = true
    this.#bodies.close()
    this.#transactionWait?.end()
    this.fetcher.close()
    this.wakeUp()
  }

  abstract close(): Promise<void>

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}
