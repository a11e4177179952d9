/**
 * The producer of kafkajs, on top of Ottla's client.
 *
 * kafkajs has `acks`, `compression` and `timeout` per call, Ottla's client per producer. Calls with the same values
 * share a producer and keep their order.
 */
import { excludesWaiting, spreadsEachBatch } from "../options/options.js"
import type { ReportedLog } from "../producer/partition-queue.js"
import type { Producer as CoreProducer } from "../producer/producer.js"
import type { ProducerRecord as CoreRecord } from "../producer-record.js"
import type { RecordMetadata as Stored } from "../record.js"
import type { TransactionalProducer } from "../transactions/transactional-producer.js"
import type { Clock } from "../../core/env/env.js"
import type { Connection } from "./connection.js"
import { CompressionTypes } from "./constants.js"
import { KafkaJSNonRetriableError, KafkaJSNotImplemented, translated } from "./errors.js"
import { Events } from "./events.js"
import type { Logger } from "./logger.js"
import { compressionOf, type Message } from "./messages.js"
import { type ICustomPartitioner, type Partitioner, recordsOf } from "./partitioners.js"
import type { RetryOptions } from "./retry.js"
import { beginTransaction, type Transaction } from "./transaction.js"
import type { TransactionCommits } from "./transaction-commits.js"

export interface ProducerConfig {
  createPartitioner?: ICustomPartitioner
  retry?: RetryOptions
  metadataMaxAge?: number
  allowAutoTopicCreation?: boolean
  idempotent?: boolean
  transactionalId?: string
  transactionTimeout?: number
  maxInFlightRequests?: number
}

export interface ProducerRecord {
  topic: string
  messages: Message[]
  acks?: number
  timeout?: number
  compression?: CompressionTypes
}

export interface TopicMessages {
  topic: string
  messages: Message[]
}

export interface ProducerBatch {
  acks?: number
  timeout?: number
  compression?: CompressionTypes
  topicMessages?: TopicMessages[]
}

export interface RecordMetadata {
  topicName: string
  partition: number
  errorCode: number
  baseOffset?: string
  logAppendTime?: string
  logStartOffset?: string
}

/** A producer or a transaction of Ottla's client. */
export interface RecordSink {
  sendAll(records: readonly CoreRecord[]): Promise<Stored[]>
  /** @internal */
  logOf(topic: string, partition: number): ReportedLog | undefined
}

const producerEvents = {
  CONNECT: "producer.connect",
  DISCONNECT: "producer.disconnect",
  REQUEST: "producer.network.request",
  REQUEST_TIMEOUT: "producer.network.request_timeout",
  REQUEST_QUEUE_SIZE: "producer.network.request_queue_size",
} as const

const defaultTimeoutMs = 30_000

export interface ProducerParts {
  readonly connection: Connection
  readonly clock: Pick<Clock, "wallMs">
  readonly logger: Logger
  readonly transactionCommits?: TransactionCommits
}

export class Producer {
  readonly events = producerEvents
  readonly #events: Events<typeof producerEvents>
  readonly #producers = new Map<string, CoreProducer>()
  #transactional: TransactionalProducer | undefined
  #transaction: Transaction | undefined
  #isBeginning = false
  readonly #choose: Partitioner | undefined

  constructor(
    private readonly parts: ProducerParts,
    private readonly config: ProducerConfig = {},
  ) {
    this.#events = new Events(producerEvents, parts.clock, parts.logger)
    parts.connection.reportTo(this.#events)
    this.#choose = config.createPartitioner?.()
  }

  async connect(): Promise<void> {
    await this.parts.connection.open()
    this.#events.emit("producer.connect", null)
  }

  /** Stores the messages of earlier calls of `send` first. */
  async disconnect(): Promise<void> {
    this.#producers.clear()
    this.#transactional = this.#transaction = undefined
    await translated(this.parts.connection.close())
    this.#events.emit("producer.disconnect", null)
  }

  isIdempotent(): boolean {
    return this.config.idempotent === true
  }

  logger(): Logger {
    return this.parts.logger
  }

  on: Events<typeof producerEvents>["on"] = (name, listener) => this.#events.on(name, listener)

  /**
   * Begins a transaction. Only messages that are sent with the returned object belong to it. Errors: KafkaJSError and
   * its subclasses.
   */
  async transaction(): Promise<Transaction> {
    const { transactionalId, transactionTimeout } = this.config
    if (transactionalId === undefined || transactionalId === "")
      throw new KafkaJSNonRetriableError("Must provide transactional id for transactional producer")
    if (this.#isBeginning || this.#transaction?.isActive() === true)
      throw new KafkaJSNonRetriableError(
        "There is already an ongoing transaction for this producer. Please end the transaction before beginning another.",
      )
    this.#isBeginning = true
    try {
      this.#transactional ??= await translated(() =>
        this.parts.connection.client.producer({
          ...this.#coreOptions(),
          transactionalId,
          ...(transactionTimeout !== undefined && { transactionTimeout }),
        }),
      )
      this.#transaction = await beginTransaction(
        this.#transactional,
        (batch, sink) => this.#send(batch, true, sink),
        this.parts.transactionCommits,
      )
      return this.#transaction
    } finally {
      this.#isBeginning = false
    }
  }

  /**
   * Resolves when all messages are stored, with one result per partition. With `acks: 0` it resolves when they are
   * sent, without results. Errors: KafkaJSError and its subclasses.
   */
  send({ topic, messages, ...rest }: ProducerRecord): Promise<RecordMetadata[]> {
    return this.sendBatch({ ...rest, topicMessages: [{ topic, messages }] })
  }

  sendBatch(batch: ProducerBatch): Promise<RecordMetadata[]> {
    return this.#send(batch, this.config.idempotent === true, ({ acks, compression, timeout }) =>
      this.#producer(acks, compression, timeout),
    )
  }

  /** Gives the messages to the client before its first `await`, so that `disconnect` and `commit` include them. */
  async #send(
    batch: ProducerBatch,
    isIdempotent: boolean,
    sink: (batch: ProducerBatch) => RecordSink,
  ): Promise<RecordMetadata[]> {
    const { acks = -1, topicMessages = [] } = batch
    for (const { topic, messages } of topicMessages) {
      if (typeof topic !== "string" || topic === "") throw new KafkaJSNonRetriableError("Invalid topic")
      if (!Array.isArray(messages))
        throw new KafkaJSNonRetriableError(`Invalid messages array [${String(messages)}] for topic "${topic}"`)
    }
    if (isIdempotent && acks !== -1)
      throw new KafkaJSNonRetriableError(
        "Not requiring ack for all messages invalidates the idempotent producer's EoS guarantees",
      )
    const records = topicMessages.flatMap(({ topic, messages }) => recordsOf(topic, messages, this.#choose))
    this.parts.connection.checkOpen()
    return translated(async () => {
      const target = sink(batch)
      const stored = await target.sendAll(records)
      return acks === 0 ? [] : answers(stored, target)
    })
  }

  #producer(acks = -1, compression: CompressionTypes = CompressionTypes.None, timeoutMs = defaultTimeoutMs) {
    if (acks !== -1 && acks !== 1 && acks !== 0)
      throw new KafkaJSNotImplemented(`acks: ${acks} is neither -1 (all in-sync replicas), 1 (the leader) nor 0`)
    const key = `${acks}/${compression}/${timeoutMs}`
    let producer = this.#producers.get(key)
    if (producer === undefined) {
      producer = this.parts.connection.client.producer({
        ...this.#coreOptions(timeoutMs),
        acks: acks === -1 ? "all" : acks,
        compression: compressionOf(compression),
      })
      this.#producers.set(key, producer)
    }
    return producer
  }

  #coreOptions(timeoutMs = defaultTimeoutMs) {
    const { maxInFlightRequests, retry } = this.config
    return {
      // kafkajs sends messages immediately.
      linger: 0,
      batchBytes: 1 << 20,
      // kafkajs has no limit of its own. The broker refuses messages that are too large.
      maxRequestBytes: 32 << 20,
      deliveryTimeout: Math.max(timeoutMs, retry?.maxRetryTime ?? defaultTimeoutMs),
      [excludesWaiting]: true,
      // kafkajs changes the partition with each message.
      [spreadsEachBatch]: true,
      ...(maxInFlightRequests !== undefined && { maxInFlightRequests: Math.min(5, maxInFlightRequests) }),
    }
  }
}

function answers(stored: readonly Stored[], sink: RecordSink): RecordMetadata[] {
  const firsts = new Map<string, Stored>()
  for (const each of stored) {
    const key = `${each.topic}/${each.partition}`
    const known = firsts.get(key)
    if (known === undefined || each.offset < known.offset) firsts.set(key, each)
  }
  return [...firsts.values()].map(({ topic, partition, offset, timestamp }) => {
    const log = sink.logOf(topic, partition)
    return {
      topicName: topic,
      partition,
      errorCode: 0,
      baseOffset: String(offset),
      logAppendTime: String(log?.hasAppendTime ? timestamp : -1),
      logStartOffset: String(log?.logStartOffset ?? -1),
    }
  })
}
