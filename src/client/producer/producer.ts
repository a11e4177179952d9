/**
 * The producer: sends records and returns where each was stored.
 *
 * Chooses the partition of a record, limits the memory of waiting records and resolves the promise of each. `sender.ts`
 * sends the batches. Invariant with `idempotent`, the default: records with the same key are stored in the order in
 * which they are sent, also after retries.
 */
import type { Env, Timer } from "../../env/env.js"
import { Errors, errorByCode } from "../../protocol/errors.js"
import { type Abortable, unlessAborted } from "../abort.js"
import type { Cluster, TopicView } from "../cluster.js"
import { ClientError, ClosedError, ConfigError, notStored, TimeoutError } from "../errors.js"
import { partitionOfKey } from "../murmur2.js"
import { PartitionQueue } from "./partition-queue.js"
import { type Bytes, type Delivery, type Headers, ProducerBatch } from "./producer-batch.js"
import { problemOf } from "./record-problems.js"
import { Sender, type SenderOptions } from "./sender.js"
import type { SenderTransactions } from "./sender-transactions.js"
import { WaitingRecords } from "./waiting-records.js"

export interface ProducerRecord {
  readonly topic: string
  readonly key?: Bytes
  /** null: a tombstone. */
  readonly value?: Bytes
  readonly headers?: Headers
  /**
   * Default: chosen by the hash of the key, as in Kafka's Java client. Records without a key go to one partition per
   * batch.
   */
  readonly partition?: number
  /** Milliseconds since 1970. Default: now. */
  readonly timestamp?: number
}

export interface RecordMetadata {
  readonly topic: string
  readonly partition: number
  readonly offset: bigint
  readonly timestamp: number
}

export interface ProducerOptions extends SenderOptions {
  readonly batchBytes: number
  /** Size of a batch that is opened while a full one of its partition waits. */
  readonly followingBatchBytes: number
  readonly bufferBytes: number
  readonly maxBlockMs: number
}

/** Number of unused batch buffers that are kept. */
const spareBatchesMax = 64
/**
 * A partition counts as missing after this number of metadata responses. The first response may have been requested
 * before the partition was created, or come from a broker that is behind.
 */
const viewsWithoutPartition = 2

/** The results of many records, each at the index of its record. */
export interface Settled {
  /** -1: the record is not stored, or it is stored at an unknown offset. */
  readonly offsets: number[]
  readonly partitions: number[]
  readonly timestamps: number[]
  readonly failed: ReadonlyMap<number, Error>
}

export interface QueuedDelivery extends Delivery {
  queue: PartitionQueue | undefined
  /** The caller no longer waits for the record. It is not sent if it is in no batch yet. */
  readonly isGivenUp?: boolean
  /** Set if the partition is not known. The record is refused when this number of metadata responses has arrived. */
  viewsNeeded?: number
}

/** The results of records that are awaited together. */
class Settling implements Settled {
  readonly offsets: number[] = []
  readonly partitions: number[] = []
  readonly timestamps: number[] = []
  readonly failed = new Map<number, Error>()

  constructor(
    public left: number,
    readonly resolve: (settled: Settled) => void,
  ) {
    for (const of of [this.offsets, this.partitions, this.timestamps])
      for (let index = 0; index < left; index++) of.push(-1)
  }

  settledOne(): void {
    if (--this.left === 0) this.resolve(this)
  }
}

class SettlingDelivery implements QueuedDelivery {
  queue: PartitionQueue | undefined

  constructor(
    private readonly settling: Settling,
    private readonly place: number,
  ) {}

  delivered(baseOffset: number, index: number, timestamp: number): void {
    const { settling, place } = this
    if (baseOffset >= 0) settling.offsets[place] = baseOffset + index
    settling.partitions[place] = this.queue!.partition
    settling.timestamps[place] = timestamp
    settling.settledOne()
  }

  failed(error: Error): void {
    this.settling.failed.set(this.place, error)
    this.settling.settledOne()
  }
}

class PendingDelivery implements QueuedDelivery {
  queue: PartitionQueue | undefined

  constructor(
    private readonly resolve: (stored: RecordMetadata) => void,
    private readonly reject: (error: Error) => void,
  ) {}

  delivered(baseOffset: number, index: number, timestamp: number): void {
    const { topic, partition } = this.queue!
    // A broker may no longer know the offset of a repeated batch, and there is no offset with acks=0.
    this.resolve({ topic, partition, offset: baseOffset < 0 ? -1n : BigInt(baseOffset + index), timestamp })
  }

  failed(error: Error): void {
    this.reject(error)
  }
}

/** A delivery that can be ended by a signal. */
class AbortableDelivery implements QueuedDelivery {
  isGivenUp = false

  constructor(
    private readonly inner: QueuedDelivery,
    private readonly signal: AbortSignal,
    private readonly givenUp: () => void,
  ) {
    signal.addEventListener("abort", this.#abort, { once: true })
  }

  get queue(): PartitionQueue | undefined {
    return this.inner.queue
  }

  set queue(queue: PartitionQueue | undefined) {
    this.inner.queue = queue
  }

  delivered(baseOffset: number, index: number, timestamp: number): void {
    if (this.#isOver()) this.inner.delivered(baseOffset, index, timestamp)
  }

  failed(error: Error): void {
    if (this.#isOver()) this.inner.failed(error)
  }

  readonly #abort = (): void => {
    this.isGivenUp = true
    this.inner.failed(this.signal.reason)
    this.givenUp()
  }

  #isOver(): boolean {
    this.signal.removeEventListener("abort", this.#abort)
    return !this.isGivenUp
  }
}

interface Sticky {
  partition: number
  bytes: number
}

export class Producer implements AsyncDisposable {
  readonly #queues = new Map<string, (PartitionQueue | undefined)[]>()
  readonly #sticky = new Map<string, Sticky>()
  /** They are removed from the metadata requests when all their waiting records have failed. */
  readonly #refusedTopics = new Set<string>()
  readonly #sender: Sender
  readonly #spare: Buffer[] = []
  readonly #waiting: WaitingRecords
  #timer: Timer | undefined
  #isGoingOn = false
  #bufferedBytes = 0
  #batches = 0
  #openBatches = 0
  readonly #emptied: (() => void)[] = []
  #closing: Promise<void> | undefined

  constructor(
    private readonly env: Env,
    private readonly cluster: Cluster,
    private readonly options: ProducerOptions,
    /** Called once, when the producer is closed. */
    private readonly closed: () => void,
    /** Undefined: the records are not part of transactions. */
    transactions?: SenderTransactions,
  ) {
    this.#waiting = new WaitingRecords(options.bufferBytes, options.maxBlockMs)
    this.#sender = new Sender(
      env,
      cluster,
      options,
      (batch) => this.#done(batch),
      (batch) => this.#split(batch),
      transactions,
    )
    transactions?.connect({
      goOn: () => this.#sender.goOn(),
      abandon: (errorOf) => this.#abandon(errorOf),
      compressWith: (compression) => this.#sender.compressWith(compression),
    })
  }

  /** Bytes of records that are not stored yet. */
  get bufferedBytes(): number {
    return this.#bufferedBytes
  }

  /**
   * Resolves when the record is stored, as `acks` requires. While `bufferBytes` are in use, the record waits for at
   * most `maxBlockMs`. To send no faster than the brokers store, await each call, or a number of calls together.
   *
   * `signal` ends the wait. The record is not sent if it was still waiting for memory or for its topic. Otherwise it
   * may be stored.
   *
   * Errors: ConfigError for an invalid record; BrokerError if the broker refuses it; TimeoutError, whose message says
   * whether the record may be stored; AuthenticationError; ClosedError; the signal's reason.
   */
  send(record: ProducerRecord, { signal }: Abortable = {}): Promise<RecordMetadata> {
    return new Promise((resolve, reject) =>
      this.#accept(record, new PendingDelivery(resolve, reject), signal, this.#whyNoMore()),
    )
  }

  /**
   * Sends any number of records in order. Resolves when all are stored, and rejects with the first error.
   *
   * Errors: as `send`. After the errors `INVALID_CONFIG`, `BUFFER_FULL`, `RECORD_TOO_LARGE` and `CLOSED`, none of the
   * records is stored. The exception are errors that only the cluster can detect: an invalid topic, or a partition that
   * does not exist.
   */
  async sendAll(records: readonly ProducerRecord[], { signal }: Abortable = {}): Promise<RecordMetadata[]> {
    signal?.throwIfAborted()
    const refused = this.#whyNoMore()
    if (refused !== undefined) throw refused
    for (const record of records) {
      const problem = this.#problemOf(record)
      if (problem !== undefined) throw problem
    }
    return Promise.all(
      records.map(
        (record) =>
          new Promise<RecordMetadata>((resolve, reject) =>
            this.#take(record, new PendingDelivery(resolve, reject), signal),
          ),
      ),
    )
  }

  /**
   * Sends records in order. Resolves when each is stored or has failed, and never rejects. For many records, this is
   * faster than one promise per record. Errors of single records: as `send`.
   */
  sendAllSettled(records: readonly ProducerRecord[], { signal }: Abortable = {}): Promise<Settled> {
    return new Promise((resolve) => {
      const settling = new Settling(records.length, resolve)
      if (records.length === 0) resolve(settling)
      const refused = this.#whyNoMore()
      for (let index = 0; index < records.length; index++)
        this.#accept(records[index]!, new SettlingDelivery(settling, index), signal, refused)
    })
  }

  #accept(
    record: ProducerRecord,
    delivery: QueuedDelivery,
    signal: AbortSignal | undefined,
    refused: ClientError | undefined,
  ): void {
    const problem = refused ?? this.#problemOf(record)
    if (signal?.aborted === true) delivery.failed(signal.reason as Error)
    else if (problem !== undefined) delivery.failed(notStored(problem))
    else this.#take(record, delivery, signal)
  }

  /** Adds the record to a batch, or to the waiting records. */
  #take(record: ProducerRecord, wanted: QueuedDelivery, signal: AbortSignal | undefined): void {
    const delivery =
      signal === undefined ? wanted : new AbortableDelivery(wanted, signal, () => this.#goOnWithoutGivenUp())
    if (!this.#waiting.hasOf(record.topic) && this.#put(record, delivery)) return
    this.#waiting.add(record, delivery, this.env.clock.monotonicMs())
    this.#watchWaiting()
  }

  /** Runs once for all records that are given up in the same turn of the event loop. */
  #goOnWithoutGivenUp(): void {
    if (this.#waiting.isEmpty || this.#isGoingOn) return
    this.#isGoingOn = true
    this.env.timers.soon(() => {
      this.#isGoingOn = false
      this.#waiting.dropGivenUp()
      this.#goOn()
    })
  }

  /** An error that applies to every record at the moment. */
  #whyNoMore(): ClientError | undefined {
    if (this.#closing !== undefined) return new ClosedError("the producer")
    if (!this.#waiting.isFull) return undefined
    const { bufferBytes } = this.options
    const what = `more than bufferBytes = ${bufferBytes} of records are waiting. Await the promises of send() to slow down`
    return new ClientError("BUFFER_FULL", what, true)
  }

  #problemOf(record: ProducerRecord): ClientError | undefined {
    const problem = problemOf(record)
    if (problem !== undefined) return new ConfigError(problem)
    const { key, value, headers } = record
    const { requestBytesMax } = this.options
    // A character has at most three bytes in UTF-8.
    const isSmall = headers === undefined && 3 * ((key?.length ?? 0) + (value?.length ?? 0)) + 200 < requestBytesMax
    const bytes = isSmall ? 0 : ProducerBatch.bytesFor(key, value, headers)
    if (bytes <= requestBytesMax) return undefined
    const what = `a record of ${bytes} bytes for ${record.topic} is larger than maxRequestBytes = ${requestBytesMax}`
    return new ClientError("RECORD_TOO_LARGE", what, false)
  }

  /** Returns false if the record has to wait. */
  #put(record: ProducerRecord, delivery: QueuedDelivery): boolean {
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
          notStored(new ClientError(info?.name ?? "UNKNOWN", `topic ${record.topic}: ${info?.message}`, false)),
        )
        this.cluster.forget(record.topic)
        return true
      }
      this.cluster.onRefreshed(() => this.#goOn())
      return false
    }
    const { key, value, headers } = record
    const partition = this.#partitionFor(record, topic)
    if (partition >= topic.partitions.length) {
      delivery.viewsNeeded ??= this.cluster.views + viewsWithoutPartition
      if (this.cluster.views < delivery.viewsNeeded) {
        this.cluster.onRefreshed(() => this.#goOn())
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
    const queue = this.#queue(record.topic, partition)
    const timestamp = record.timestamp ?? this.env.clock.wallMs()
    if (queue.open !== undefined) {
      if (queue.open.append(key, value, headers, timestamp, delivery)) {
        delivery.queue = queue
        return true
      }
      queue.ready.push(queue.open)
      queue.open = undefined
      this.#unstick(record.topic, partition)
      this.#sender.stirred(queue)
      if (record.partition === undefined && (key === undefined || key === null)) return this.#put(record, delivery)
    }
    const { requestBytesMax, bufferBytes } = this.options
    const room = Math.min(this.#batchBytes(queue), requestBytesMax, bufferBytes)
    const bytes = Math.max(room, ProducerBatch.bytesFor(key, value, headers))
    if (this.#bufferedBytes > 0 && this.#bufferedBytes + bytes > this.options.bufferBytes) return false
    queue.open = new ProducerBatch(this.#memory(bytes), this.env.clock.monotonicMs(), this.#batches++)
    this.#bufferedBytes += bytes
    this.#openBatches++
    delivery.queue = queue
    queue.open.append(key, value, headers, timestamp, delivery)
    this.#sender.stirred(queue)
    return true
  }

  /** If the program is faster than the broker, larger batches delay no record. */
  #batchBytes(queue: PartitionQueue): number {
    const { batchBytes, followingBatchBytes, bufferBytes } = this.options
    const hasMemory = this.#bufferedBytes + followingBatchBytes <= bufferBytes / 2
    return queue.ready.length > 0 && hasMemory && !queue.refusesLargeBatches ? followingBatchBytes : batchBytes
  }

  #partitionFor(record: ProducerRecord, topic: TopicView): number {
    if (record.partition !== undefined) return record.partition
    const { key } = record
    if (key !== null && key !== undefined)
      return partitionOfKey(typeof key === "string" ? Buffer.from(key) : key, topic.partitions.length)
    const known = this.#sticky.get(record.topic)
    if (known !== undefined && known.partition < topic.partitions.length) return known.partition
    const led = topic.partitions.flatMap(({ leaderId }, index) => (leaderId < 0 ? [] : [index]))
    const partition =
      led.length > 0 ? led[this.env.random.int(led.length)]! : this.env.random.int(topic.partitions.length)
    this.#sticky.set(record.topic, { partition, bytes: 0 })
    return partition
  }

  #unstick(topic: string, partition: number): void {
    if (this.#sticky.get(topic)?.partition === partition) this.#sticky.delete(topic)
  }

  #queue(topic: string, partition: number): PartitionQueue {
    let queues = this.#queues.get(topic)
    if (queues === undefined) this.#queues.set(topic, (queues = []))
    return (queues[partition] ??= new PartitionQueue(topic, partition))
  }

  #memory(bytes: number): Buffer {
    if (bytes > this.options.batchBytes) return Buffer.allocUnsafeSlow(bytes)
    return this.#spare.pop() ?? Buffer.allocUnsafeSlow(bytes)
  }

  #done(batch: ProducerBatch): void {
    this.#bufferedBytes -= batch.memory.length
    this.#openBatches--
    if (batch.memory.length === this.options.batchBytes && this.#spare.length < spareBatchesMax)
      this.#spare.push(batch.memory)
    if (!this.#waiting.isEmpty) this.#goOn()
    this.#resolveEmptied()
  }

  #split(batch: ProducerBatch): readonly ProducerBatch[] {
    const half = (place: number): ProducerBatch => {
      const orderSpan = batch.orderSpan / 2
      const memory = Buffer.allocUnsafeSlow(batch.memory.length)
      return new ProducerBatch(memory, batch.createdMs, batch.order + place * orderSpan, orderSpan)
    }
    const halves = [half(0), half(1)] as const
    batch.splitInto(halves)
    for (const each of halves) {
      each.trim()
      this.#bufferedBytes += each.memory.length
      this.#openBatches++
    }
    this.#done(batch)
    return halves
  }

  #resolveEmptied(): void {
    if (this.#openBatches > 0 || !this.#waiting.isEmpty) return
    for (const resolve of this.#emptied.splice(0)) resolve()
  }

  /** Adds as many waiting records to batches as possible. */
  #goOn(): void {
    this.#waiting.offer(
      this.env.clock.monotonicMs(),
      (record, delivery) => this.#put(record, delivery),
      (record, delivery) => delivery.failed(notStored(this.#waitedTooLong(record))),
    )
    for (const topic of this.#refusedTopics) this.cluster.forget(topic)
    this.#refusedTopics.clear()
    this.#watchWaiting()
    this.#resolveEmptied()
  }

  #waitedTooLong({ topic, partition = 0 }: ProducerRecord): TimeoutError {
    const { bufferBytes, maxBlockMs } = this.options
    const { failure } = this.cluster
    const after = `after maxBlockMs = ${maxBlockMs}`
    const count = this.cluster.topic(topic)?.partitions.length ?? 0
    const what = count > 0 ? `partition ${partition} of ${topic}` : `topic ${topic}`
    if (partition < count) return new TimeoutError(`no free memory in bufferBytes = ${bufferBytes} ${after}`, failure)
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
    this.#timer = this.env.timers.after(Math.max(1, leftMs), () => {
      this.#timer = undefined
      this.#goOn()
    })
  }

  /**
   * Resolves when all records that were sent before are stored or have failed. Batches are sent without `lingerMs` in
   * the meantime. Errors: the signal's reason. The records are sent in any case.
   */
  async flush(options: Abortable = {}): Promise<void> {
    if (this.#openBatches === 0 && this.#waiting.isEmpty) return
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
   * Sends the remaining records for at most `timeoutMs` (default: `deliveryTimeoutMs`). Records that are left then fail
   * with ClosedError.
   */
  close({ timeoutMs = this.options.deliveryTimeoutMs }: { readonly timeoutMs?: number } = {}): Promise<void> {
    this.#closing ??= this.#close(timeoutMs).finally(this.closed)
    return this.#closing
  }

  async #close(timeoutMs: number): Promise<void> {
    const flushed = this.flush()
    if (timeoutMs > 0) {
      let timer: Timer | undefined
      await Promise.race([
        flushed,
        new Promise<void>((resolve) => {
          timer = this.env.timers.after(timeoutMs, resolve)
        }),
      ])
      timer?.cancel()
    }
    this.#timer?.cancel()
    const error = notStored(new ClosedError("the producer", "the record was not stored"))
    for (const delivery of this.#waiting.takeAll()) delivery.failed(error)
    this.#sender.close()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}
