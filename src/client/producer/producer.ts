/**
 * The producer: sends records and returns where each was stored.
 *
 * Chooses the partition of a record, limits the memory of waiting records and resolves the promise of each. `sender.ts`
 * sends the batches. Invariant with `idempotent`, the default: records with the same key are stored in the order in
 * which they are sent, also after retries.
 */
import { boundedStop } from "../../core/env/bounded-stops.js"
import type { Env, Timer } from "../../core/env/env.js"
import { resultWithin } from "../../core/env/waiting.js"
import { batchHeaderBytes } from "../../core/protocol/batch-header.js"
import { Errors, errorByCode } from "../../core/protocol/errors.js"
import { type Abortable, onlySignal, unlessAborted } from "../abort.js"
import type { Cluster, TopicView } from "../cluster/cluster.js"
import { type Duration, optionMs } from "../options/duration.js"
import { ClientError, ClosedError, ConfigError, notStored, TimeoutError } from "../errors.js"
import { partitionOfKey } from "../../core/base/murmur2.js"
import { AbortedSends } from "./aborted-sends.js"
import { BatchMemory } from "./batch-memory.js"
import { DelayLimits } from "./delay-limits.js"
import { hasJobFields, withJobHeaders } from "./job-fields.js"
import { asNewEvent } from "./event-ids.js"
import {
  allStored,
  errorOfCall,
  PendingDelivery,
  type QueuedDelivery,
  type Settled,
  Settling,
  SettlingDelivery,
} from "./deliveries.js"
import { KeylessTurn } from "./keyless-turn.js"
import type { PartitionQueue, ReportedLog } from "./partition-queue.js"
import { ProducerBatch } from "./producer-batch.js"
import type { RecordMetadata } from "../record.js"
import { problemOf } from "./record-problems.js"
import { Sender, type SenderEvents, type SenderOptions } from "./sender.js"
import type { SenderTransactions } from "./sender-transactions.js"
import { TopicQueues } from "./topic-queues.js"
import { tickMs, WaitingRecords } from "./waiting-records.js"
import { topicRefusal } from "../cluster/topic-refusal.js"
import type { Tracing } from "../tracing/tracing.js"
import { TracedDelivery } from "./traced-delivery.js"
import { refuseUnknownOptions, unknownOptionIn } from "../options/unknown-options.js"
import { snapshotOfRecord } from "./snapshot.js"
import type { ProducerRecord } from "../producer-record.js"
import { timeMs } from "../options/time.js"

/** The key of a field of records that is not exported from the package. */
export const partitioner: unique symbol = Symbol("partitioner")

export interface PartitionedRecord extends ProducerRecord {
  /**
   * Chooses the partition when the topic is known, and may be called again if the record has to wait. Undefined: the
   * usual rule applies. If it throws, the record fails.
   */
  readonly [partitioner]?: (topic: TopicView) => number | undefined
}

export interface ProducerOptions extends SenderOptions {
  readonly batchBytes: number
  /** Size of a batch that is opened while a full one of its partition waits. */
  readonly followingBatchBytes: number
  /** Records without a key change the partition with the first batch after this size. */
  readonly keylessTurnBytes: number
  readonly bufferBytes: number
  readonly maxBlockMs: number
  /** `deliveryTimeoutMs` includes the time that a record waits for memory or for its topic. */
  readonly limitsWaiting: boolean
  /** Its topics are created again after a deletion. A reader must not end because someone has removed its letters. */
  readonly recreatesTopics?: boolean
  readonly tracing?: Tracing | undefined
}

/**
 * A partition counts as missing after this number of metadata responses. The first response may have been requested
 * before the partition was created, or come from a broker that is behind.
 */
const viewsWithoutPartition = 2

const noArray = (): ClientError => notStored(new ConfigError("records: it is not an array. Use send for one record"))

export class Producer implements AsyncDisposable {
  readonly #queues = new TopicQueues({
    isIdle: (topic) => !this.cluster.interest.has(topic),
    retire: (queue) => this.#sender.retire(queue),
  })
  /** They are removed from the metadata requests when all their waiting records have failed. */
  readonly #refusedTopics = new Set<string>()
  readonly #sender: Sender
  readonly #memory: BatchMemory
  readonly #waiting: WaitingRecords
  #timer: Timer | undefined
  #isGoingOn = false
  #delayLimits: DelayLimits | undefined
  #awaitsMetadata = false
  #batches = 0
  #openBatches = 0
  /** Open batches whose records have already failed. */
  #expiredBatches = 0
  readonly #aborted = new AbortedSends((count) => this.#goOnWithoutGivenUp(count))
  readonly #emptied: (() => void)[] = []
  #closing: Promise<void> | undefined
  readonly #neededTopics = (): string[] => [...this.#waiting.topics, ...this.#sender.topics]

  constructor(
    private readonly env: Env,
    private readonly cluster: Cluster,
    private readonly options: ProducerOptions,
    /** Called once, when the producer is closed. */
    private readonly closed: () => void,
    /** Undefined: the records are not part of transactions. */
    private readonly transactions?: SenderTransactions,
  ) {
    const { bufferBytes, maxBlockMs, limitsWaiting, deliveryTimeoutMs } = options
    const totalMsMax = limitsWaiting ? deliveryTimeoutMs : Number.POSITIVE_INFINITY
    this.#memory = new BatchMemory(options)
    this.#waiting = new WaitingRecords(bufferBytes, maxBlockMs, totalMsMax)
    const events: SenderEvents = {
      done: (batch) => this.#done(batch),
      expired: () => {
        this.#expiredBatches++
        this.#resolveEmptied()
      },
      replaced: (batch, parts) => {
        for (const { memory } of parts) this.#memory.usedBytes += memory.length
        this.#openBatches += parts.length
        this.#done(batch)
      },
    }
    this.#sender = new Sender(env, cluster, options, events, transactions)
    cluster.interest.add(this.#neededTopics, options.recreatesTopics)
    transactions?.connect({
      goOn: () => this.#sender.goOn(),
      abandon: (errorOf) => this.#abandon(errorOf),
      compressWith: (compression) => this.#sender.compressWith(compression),
    })
  }

  /** Bytes of records that are not stored yet. */
  get bufferedBytes(): number {
    return this.#memory.usedBytes
  }

  /**
   * Resolves when the record is stored, as `acks` requires. While `bufferBytes` are in use, the record waits for at
   * most `maxBlock`. To send no faster than the brokers store, await each call, or a number of calls together.
   *
   * `signal` ends the wait. The record is then withdrawn, unless a broker may already have it.
   *
   * Errors, each with `stored`: ConfigError for an invalid record; BrokerError if the broker refuses it; TimeoutError;
   * AuthenticationError; ClosedError; the signal's reason.
   */
  send(record: ProducerRecord, options: Abortable = {}): Promise<RecordMetadata> {
    this.options.tracing?.look()
    return new Promise((resolve, reject) =>
      this.#accept(record, new PendingDelivery(resolve, reject), options.signal, this.#refusalOf("send", options)),
    )
  }

  /** Returns the error of a call that can store none of its records. */
  #refusalOf(call: string, options: Abortable): ClientError | undefined {
    const problem = unknownOptionIn(call, options, onlySignal)
    return problem === undefined ? this.#whyNoMore() : notStored(new ConfigError(problem))
  }

  /**
   * Sends any number of records in order. Resolves when all are stored. Otherwise it rejects with the first error when
   * each record has its result; `results` of the error lists them.
   *
   * Errors: as `send`. After the errors `INVALID_CONFIG`, `BUFFER_FULL`, `RECORD_TOO_LARGE` and `CLOSED`, none of the
   * records is stored. The exception are errors that only the cluster can detect: an invalid topic, or a partition that
   * does not exist.
   */
  async sendAll(records: readonly ProducerRecord[], options: Abortable = {}): Promise<RecordMetadata[]> {
    if (!Array.isArray(records)) throw noArray()
    const { signal } = options
    let error: unknown = signal?.aborted === true ? signal.reason : this.#refusalOf("sendAll", options)
    for (let index = 0; error === undefined && index < records.length; index++) error = this.#problemOf(records[index]!)
    if (error !== undefined && this.options.tracing?.look()) this.options.tracing.refused(records, error)
    if (error !== undefined)
      throw errorOfCall(
        error,
        records.map(() => ({ stored: "no", error })),
        signal,
      )
    const topics = records.map(({ topic }) => topic)
    const settled = await this.#settle(records, (record, delivery) => this.#take(record, delivery, signal))
    return allStored(topics, settled, signal)
  }

  /**
   * Sends records in order. Resolves when each is stored or has failed, and rejects only for wrong arguments.
   * For many records, this is faster than one promise per record. Errors of single records: as `send`.
   */
  sendAllSettled(records: readonly ProducerRecord[], options: Abortable = {}): Promise<Settled> {
    if (!Array.isArray(records)) return Promise.reject(noArray())
    const problem = unknownOptionIn("sendAllSettled", options, onlySignal)
    if (problem !== undefined) return Promise.reject(notStored(new ConfigError(problem)))
    const refused = this.#whyNoMore()
    return this.#settle(records, (record, delivery) => this.#accept(record, delivery, options.signal, refused))
  }

  /**
   * Like `send`, without a promise. `delivery.failed` may be called before this method returns.
   * @internal
   */
  deliver(record: ProducerRecord, delivery: QueuedDelivery): void {
    this.#accept(record, delivery, undefined, this.#whyNoMore())
  }

  /**
   * The client allows the creation of missing topics.
   * @internal
   */
  get createsTopics(): boolean {
    return this.cluster.options.allowAutoTopicCreation
  }

  /**
   * Records wait for memory or for their topic.
   * @internal
   */
  get hasWaiting(): boolean {
    return !this.#waiting.isEmpty
  }

  /**
   * Undefined: this producer has stored nothing in the partition.
   * @internal
   */
  logOf(topic: string, partition: number): ReportedLog | undefined {
    return this.#queues.get(topic)?.[partition]?.log
  }

  #settle(
    records: readonly ProducerRecord[],
    take: (record: ProducerRecord, delivery: QueuedDelivery) => void,
  ): Promise<Settled> {
    this.options.tracing?.look()
    return new Promise((resolve) => {
      const settling = new Settling(records.length, resolve)
      for (let index = 0; index < records.length; index++) take(records[index]!, new SettlingDelivery(settling, index))
    })
  }

  #accept(
    record: ProducerRecord,
    delivery: QueuedDelivery,
    signal: AbortSignal | undefined,
    refused: ClientError | undefined,
  ): void {
    const problem = refused ?? this.#problemOf(record)
    const error: unknown = signal?.aborted === true ? signal.reason : problem
    if (error !== undefined && this.options.tracing?.isOn) this.options.tracing.refused([record], error)
    if (signal?.aborted === true) delivery.failed(signal.reason as Error, "no")
    else if (problem !== undefined) delivery.failed(notStored(problem))
    else this.#take(record, delivery, signal)
  }

  #take(given: ProducerRecord, delivery: QueuedDelivery, signal: AbortSignal | undefined): void {
    const { tracing } = this.options
    if (tracing === undefined || !tracing.isOn) return void this.#add(given, delivery, signal)
    const { record, operation } = tracing.send(given)
    // The headers must not make the record larger than a request.
    this.#add(
      this.#problemOfSize(record) === undefined ? record : given,
      new TracedDelivery(delivery, operation),
      signal,
    )
  }

  /** Adds the record to a batch, or to the waiting records. */
  #add(given: ProducerRecord, wanted: QueuedDelivery, signal: AbortSignal | undefined): void {
    const own = given.timestamp === undefined ? given : asNewEvent(given)
    const record = hasJobFields(own) ? withJobHeaders(own, this.env.clock.wallMs()) : own
    const delivery = signal === undefined ? wanted : this.#aborted.watch(wanted, signal)
    if (!this.#waiting.hasOf(record.topic) && this.#put(record, delivery)) return
    this.#waiting.add(snapshotOfRecord(record), delivery, this.env.clock.monotonicMs())
    this.#watchWaiting()
  }

  /** Runs once for all records that are given up in the same turn of the event loop. */
  #goOnWithoutGivenUp(count: number): void {
    this.#waiting.givenUp(count)
    this.#sender.goOn()
    if (this.#waiting.isEmpty || this.#isGoingOn) return
    this.#isGoingOn = true
    this.env.timers.soon(() => {
      this.#isGoingOn = false
      this.#goOn()
    })
  }

  /** An error that applies to every record at the moment. */
  #whyNoMore(): ClientError | undefined {
    if (this.#closing !== undefined) return new ClosedError("the producer")
    if (!this.#waiting.isFull) return undefined
    const { bufferBytes } = this.options
    const why = this.#waiting.isHanging ? ", and the brokers have taken none for seconds" : ""
    const what = `records of several times bufferBytes = ${bufferBytes} are waiting${why}. Await the promises of send() to slow down`
    return new ClientError("BUFFER_FULL", what, true)
  }

  #problemOf(record: ProducerRecord): ClientError | undefined {
    const problem = problemOf(record)
    return problem === undefined ? this.#problemOfSize(record) : new ConfigError(problem)
  }

  #problemOfSize(record: ProducerRecord): ClientError | undefined {
    const { key, value, headers } = record
    const { requestBytesMax } = this.options
    // A character has at most three bytes in UTF-8.
    const isSmall = headers === undefined && 3 * ((key?.length ?? 0) + (value?.length ?? 0)) + 200 < requestBytesMax
    const bytes = isSmall ? 0 : ProducerBatch.bytesFor(key, value, headers)
    if (bytes <= requestBytesMax) return undefined
    const what = `a record of ${bytes} bytes for ${record.topic} is larger than maxRequestBytes = ${requestBytesMax}`
    return new ClientError("RECORD_TOO_LARGE", what, false)
  }

  /** Returns false if the record has to wait. `sinceMs`: when it has begun to wait. */
  #put(record: ProducerRecord, delivery: QueuedDelivery, sinceMs?: number): boolean {
    const topic = this.cluster.topic(record.topic)
    if (topic === undefined || topic.partitions.length === 0) {
      const refusal = this.cluster.refusalOf(record.topic)
      if (refusal !== undefined) {
        delivery.failed(notStored(refusal))
        this.#refusedTopics.add(record.topic)
        return true
      }
      const info = topic === undefined ? undefined : errorByCode(topic.errorCode)
      // The permission may have been granted since the last response.
      const mayPass = info?.retriable === true || topic?.errorCode === Errors.TOPIC_AUTHORIZATION_FAILED
      if (topic !== undefined && topic.errorCode !== Errors.NONE && !mayPass) {
        delivery.failed(
          notStored(new ClientError(info?.name ?? "UNKNOWN", topicRefusal(record.topic, topic.errorCode), false)),
        )
        this.cluster.forget(record.topic)
        return true
      }
      this.#goOnAfterMetadata()
      return false
    }
    const unfit = record.notBefore === undefined ? undefined : this.#checkDelay(record)
    if (unfit === "unknown") return false
    if (unfit !== undefined) {
      delivery.failed(notStored(unfit))
      return true
    }
    const { key, value, headers } = record
    let partition: number
    try {
      partition = this.#partitionFor(record, topic)
    } catch (error) {
      delivery.failed(error as Error, "no")
      return true
    }
    if (partition >= topic.partitions.length) {
      delivery.viewsNeeded ??= this.cluster.views + viewsWithoutPartition
      if (this.cluster.views < delivery.viewsNeeded) {
        this.#goOnAfterMetadata()
        this.cluster.refresh()
        return false
      }
      const last = topic.partitions.length - 1
      delivery.failed(
        notStored(
          new ConfigError(`topic ${record.topic} has no partition ${partition}. Its partitions are 0 to ${last}`),
        ),
      )
      return true
    }
    const queue = this.#queues.getOrAdd(record.topic, partition)
    const timestamp = timeMs(record.timestamp ?? this.env.clock.wallMs())
    const { open } = queue
    if (open !== undefined) {
      if (open.append(key, value, headers, timestamp, delivery)) {
        delivery.queue = queue
        return true
      }
      const neededBytes = open.bytes + ProducerBatch.bytesFor(key, value, headers) - batchHeaderBytes
      if (neededBytes > open.memory.length && neededBytes <= queue.openBytesMax) {
        if (!this.#memory.grow(open, neededBytes, queue.openBytesMax)) return false
        delivery.queue = queue
        if (open.append(key, value, headers, timestamp, delivery)) return true
      }
      queue.closeOpen()
      this.#queues.keyless.get(record.topic)?.filled(partition)
      this.#sender.stirred(queue)
      if (record.partition === undefined && (key === undefined || key === null))
        return this.#put(record, delivery, sinceMs)
    }
    const { requestBytesMax, bufferBytes } = this.options
    queue.openBytesMax = Math.min(this.#batchBytes(queue), requestBytesMax, bufferBytes)
    const recordBytes = ProducerBatch.bytesFor(key, value, headers)
    const memory = this.#memory.forNewBatch(recordBytes, queue.lastBytes, queue.openBytesMax)
    if (memory === undefined) return false
    queue.open = new ProducerBatch(memory, this.env.clock.monotonicMs(), this.#batches++)
    if (sinceMs !== undefined && this.options.limitsWaiting) queue.open.sinceMs = sinceMs
    this.#openBatches++
    delivery.queue = queue
    queue.open.append(key, value, headers, timestamp, delivery)
    this.#sender.stirred(queue)
    return true
  }

  #checkDelay({ topic, notBefore }: ProducerRecord): ReturnType<DelayLimits["check"]> {
    const delayMs = Number(notBefore) - Math.ceil(this.env.clock.wallMs())
    this.#delayLimits ??= new DelayLimits(this.cluster, () => this.#goOn())
    return delayMs <= 0 ? undefined : this.#delayLimits.check(topic, delayMs)
  }

  /** If the program is faster than the broker, larger batches delay no record. */
  #batchBytes(queue: PartitionQueue): number {
    const { batchBytes, followingBatchBytes, bufferBytes } = this.options
    if (queue.ready.length === 0 || queue.refusesLargeBatches) return batchBytes
    // One batch must not take all memory, or none could be filled while it is sent.
    return Math.max(batchBytes, Math.min(followingBatchBytes, Math.floor(bufferBytes / 4)))
  }

  #partitionFor(record: PartitionedRecord, topic: TopicView): number {
    const chosen = record[partitioner]?.(topic) ?? record.partition
    if (chosen !== undefined) return chosen
    const { key } = record
    if (key !== null && key !== undefined) return partitionOfKey(key, topic.partitions.length)
    const turn = this.#queues.keyless.get(record.topic) ?? this.#firstTurn(record.topic)
    return turn.take(topic.partitions, record.value?.length ?? 0)
  }

  #firstTurn(topic: string): KeylessTurn {
    const batchOf = (partition: number): number => this.#queues.get(topic)?.[partition]?.open?.order ?? this.#batches
    const turn = new KeylessTurn(this.env.random, this.options.keylessTurnBytes, batchOf)
    this.#queues.keyless.set(topic, turn)
    return turn
  }

  #done(batch: ProducerBatch): void {
    this.#memory.give(batch.memory)
    this.#openBatches--
    if (batch.isExpired) this.#expiredBatches--
    if (!this.#waiting.isEmpty) this.#goOn()
    this.#resolveEmptied()
  }

  /** All records have their result. A transaction also waits for expired batches, which must not reach the next one. */
  get #isEmptied(): boolean {
    return this.#waiting.isEmpty && this.#openBatches === (this.transactions === undefined ? this.#expiredBatches : 0)
  }

  #resolveEmptied(): void {
    if (!this.#isEmptied) return
    for (const resolve of this.#emptied.splice(0)) resolve()
  }

  #goOnAfterMetadata(): void {
    if (this.#awaitsMetadata) return
    this.#awaitsMetadata = true
    this.cluster.onRefreshed(() => {
      this.#awaitsMetadata = false
      this.#goOn()
    })
    // A failed request is repeated only while something waits for it.
    if (this.cluster.failure !== undefined) this.cluster.refresh()
  }

  /** Adds as many waiting records to batches as possible. */
  #goOn(): void {
    this.#waiting.offer(
      this.env.clock.monotonicMs(),
      (record, delivery, sinceMs) => this.#put(record, delivery, sinceMs),
      (record, delivery, isTotalOver) => delivery.failed(notStored(this.#waitedTooLong(record, isTotalOver))),
    )
    for (const topic of this.#refusedTopics) this.cluster.forget(topic)
    this.#refusedTopics.clear()
    this.#watchWaiting()
    this.#resolveEmptied()
  }

  #waitedTooLong({ topic, partition = 0 }: ProducerRecord, isTotalOver: boolean): TimeoutError {
    const { bufferBytes, maxBlockMs, deliveryTimeoutMs } = this.options
    const { failure } = this.cluster
    const after = isTotalOver ? `after deliveryTimeout = ${deliveryTimeoutMs} ms` : `after maxBlock = ${maxBlockMs} ms`
    const count = this.cluster.topic(topic)?.partitions.length ?? 0
    const what = count > 0 ? `partition ${partition} of ${topic}` : `topic ${topic}`
    const problem = this.#queues.get(topic)?.find((queue) => queue?.problem !== undefined)?.problem
    const why = problem === undefined ? "" : `: ${problem}`
    if (partition < count)
      return new TimeoutError(`no free memory in bufferBytes = ${bufferBytes} ${after}${why}`, failure)
    if (failure instanceof Error) return new TimeoutError(`${what} is not known ${after}: ${failure.message}`, failure)
    return new TimeoutError(`${what} does not exist or has no leader ${after}`, failure)
  }

  #watchWaiting(): void {
    if (this.#waiting.isEmpty) {
      // A timer of the client keeps the process alive, so it must not run without need.
      this.#timer?.cancel()
      this.#timer = undefined
      return
    }
    if (this.#timer !== undefined) return
    const leftMs = this.#waiting.nextDeadlineMs! - this.env.clock.monotonicMs()
    this.#timer = this.env.timers.after(Math.min(tickMs, Math.max(1, leftMs)), () => {
      this.#timer = undefined
      if (leftMs >= tickMs) this.#waiting.tick()
      this.#goOn()
    })
  }

  /**
   * Resolves when all records that were sent before are stored or have failed. Batches are sent without `linger` in
   * the meantime. Errors: the signal's reason. The records are sent in any case.
   */
  async flush(options: Abortable = {}): Promise<void> {
    refuseUnknownOptions("flush", options, onlySignal)
    if (this.#isEmptied) return
    this.#sender.hurry(true)
    try {
      await unlessAborted(options, () => new Promise<void>((resolve) => this.#emptied.push(resolve)))
    } finally {
      this.#sender.hurry(false)
    }
  }

  /** `Sender.abandon`, also for records that wait for memory or for their topic. */
  #abandon(errorOf: (() => ClientError) | undefined): void {
    this.#sender.abandon(errorOf)
    if (errorOf !== undefined) for (const delivery of this.#waiting.takeAll()) delivery.failed(notStored(errorOf()))
    this.#watchWaiting()
    this.#resolveEmptied()
  }

  /**
   * Sends the remaining records for at most `timeout` (default: `deliveryTimeout`). Records that are left then fail
   * with ClosedError.
   */
  close(options: { readonly timeout?: Duration } = {}): Promise<void> {
    refuseUnknownOptions("close", options, { timeout: true })
    const timeoutMs = optionMs("timeout", options.timeout ?? this.options.deliveryTimeoutMs)
    this.#closing ??= boundedStop(this.#close(timeoutMs)).finally(this.closed)
    return this.#closing
  }

  async #close(timeoutMs: number): Promise<void> {
    const flushed = this.flush()
    if (timeoutMs > 0) await resultWithin(this.env.timers, timeoutMs, flushed)
    this.#timer?.cancel()
    const error = notStored(new ClosedError("the producer", "the record was not stored"))
    for (const delivery of this.#waiting.takeAll()) delivery.failed(error)
    this.#sender.close()
    this.cluster.interest.remove(this.#neededTopics, this.#queues.topics)
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}
