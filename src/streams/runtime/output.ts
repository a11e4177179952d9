/**
 * Sends the records of all tasks of a thread with one producer, and commits them together with the offsets.
 *
 * Invariant: after `broken` or `failed`, nothing is committed before the next `open`.
 */
import { inBackground } from "../../client/background.js"
import type { OffsetToCommit } from "../../client/consumer/group/offsets.js"
import type { ConsumerRecord } from "../../client/record.js"
import type { ClientCore } from "../../client/core.js"
import { ClientError, ClosedError } from "../../client/errors.js"
import { isolatesRecords } from "../../client/options/options.js"
import type { QueuedDelivery } from "../../client/producer/deliveries.js"
import type { PartitionQueue } from "../../client/producer/partition-queue.js"
import type { Producer } from "../../client/producer/producer.js"
import { anyTime, type ProducerRecord } from "../../client/producer-record.js"
import type { OpenTransaction } from "../../client/transactions/transaction.js"
import type { TransactionalProducer } from "../../client/transactions/transactional-producer.js"
import type { Env } from "../../core/env/env.js"
import type { OutputRecord } from "../engine/contract.js"
import { DeferredChanges } from "./deferred-changes.js"
import { fittedLetter } from "./fitted-letter.js"
import type { Group } from "./group.js"
import { KeptRecord } from "./kept-record.js"
import type { OffsetCopies } from "./offset-copies.js"
import type { Settings } from "./options.js"
import type { TopicLimits } from "./topic-limits.js"
import type { Topics } from "./topics.js"
import { TracedDelivery } from "../../client/producer/traced-delivery.js"
import { Tracing } from "../../client/tracing/tracing.js"

export interface Origin {
  readonly operator: string
  readonly record: ConsumerRecord | undefined
}

export interface Refusal {
  readonly error: ClientError
  readonly topic: string
  readonly key: OutputRecord["key"]
  /** Undefined: the record belongs to a changelog or is a dead letter. */
  readonly origin: Origin | undefined
  /** Its transaction cannot be committed without it. */
  readonly isAborted: boolean
}

export interface OutputEvents {
  /** The broker has created a topic for a record, which waits until this resolves. */
  created(topic: string): Promise<void>
  /** The record can never be stored. */
  refused(refusal: Refusal): void
  /** Records are lost, so the work since the last commit must be repeated. */
  broken(error: unknown): void
}

/** Errors that depend on the record or on the name of its topic. */
const refusals: ReadonlySet<string> = new Set([
  "RECORD_TOO_LARGE",
  "MESSAGE_TOO_LARGE",
  "RECORD_LIST_TOO_LARGE",
  "INVALID_CONFIG",
  "INVALID_RECORD",
  "INVALID_TIMESTAMP",
  "INVALID_TOPIC_EXCEPTION",
  "POLICY_VIOLATION",
  "MISSING_TOPIC",
])
/** Longer than the producer's default, because a task sends to many partitions. */
const lingerMs = 10
/** How long a topic that a function has chosen counts as missing before it is looked up again. */
const missingMs = 30_000
const missingTopicsMax = 1_000
/** Added to the commit interval. It is how long the transaction of a killed process can delay readers. */
const transactionSlackMs = 10_000
/** The default of Kafka's `transaction.max.timeout.ms`. */
const transactionTimeoutMsMax = 900_000

class Sent extends KeptRecord implements QueuedDelivery {
  queue: PartitionQueue | undefined
  readonly #operator: string | undefined

  constructor(
    private readonly session: Session,
    readonly topic: string,
    origin: Origin | undefined,
    readonly key: OutputRecord["key"],
    /** Only if a refusal would need another attempt: for dead letters, and for results in a transaction. */
    readonly output: OutputRecord | undefined,
  ) {
    super(origin?.record)
    this.#operator = origin?.operator
  }

  get origin(): Origin | undefined {
    return this.#operator === undefined ? undefined : { operator: this.#operator, record: this.record }
  }

  delivered(_baseOffset: number, _index: number): void {}

  failed(error: Error): void {
    this.session.failed(error, this)
  }
}

/** Shared by all records of one partition of a changelog. */
class Logged extends Sent {
  end = -1

  override delivered(baseOffset: number, index: number): void {
    if (baseOffset >= 0) this.end = Math.max(this.end, baseOffset + index + 1)
  }
}

/** What belongs to one producer. */
interface Session {
  readonly owner: Producer | TransactionalProducer
  producer: Producer | undefined
  transaction: OpenTransaction | undefined
  problem: unknown
  failed(error: Error, sent: Sent): void
}

export class Output {
  /** The client itself is not traced, because it also sends the records of changelogs. */
  readonly tracing: Tracing | undefined
  #session: Session | undefined
  /** Existing topics. A changelog has its deliveries by partition. */
  readonly #routes = new Map<string, (Logged | undefined)[] | null>()
  /** By topic: until when. */
  readonly #missing = new Map<string, number>()
  /** Records that wait for the producer's memory or for their topic. While there are any, nothing is processed. */
  #held: (readonly [ProducerRecord, QueuedDelivery])[] = []
  #heldHead = 0
  readonly #deferred: DeferredChanges
  #lookUp: Promise<void> | undefined
  #transactionTimeoutMs: number
  #firstSentMs: number | undefined
  #isEnded = false

  constructor(
    private readonly env: Env,
    private readonly client: ClientCore,
    private readonly topics: Topics,
    private readonly copies: OffsetCopies,
    readonly limits: TopicLimits,
    private readonly settings: Settings,
    /** Undefined: at least once. */
    private readonly transactionalId: string | undefined,
    commitIntervalMs: number,
    private readonly events: OutputEvents,
  ) {
    this.#transactionTimeoutMs = Math.min(commitIntervalMs + transactionSlackMs, transactionTimeoutMsMax)
    this.#deferred = new DeferredChanges(topics.changelogs)
    if (settings.client.tracing !== false) this.tracing = new Tracing(env.clock, client.cluster.options.clientId)
  }

  /** Replaces the producer. When it resolves, the transaction of the previous one is committed or aborted. */
  async open(): Promise<void> {
    const openMs = this.env.clock.monotonicMs() - (this.#firstSentMs ?? Number.POSITIVE_INFINITY)
    // Slow functions need longer transactions.
    if (openMs > this.#transactionTimeoutMs)
      this.#transactionTimeoutMs = Math.min(Math.ceil(2 * openMs), transactionTimeoutMsMax)
    const { client, transactionalId, topics } = this
    await this.#closeProducer()
    if (this.#isEnded) throw new ClosedError("the application")
    const { linger = lingerMs, transactionTimeout = this.#transactionTimeoutMs, ...others } = this.settings.producer
    const plain = { ...others, linger, [isolatesRecords]: true }
    const owner =
      transactionalId === undefined
        ? client.producer(plain)
        : client.producer({ ...plain, transactionalId, transactionTimeout })
    const session: Session = {
      ...{ owner, producer: "deliver" in owner ? owner : undefined, transaction: undefined, problem: undefined },
      failed: (error, sent) => this.#failed(session, error, sent),
    }
    this.#session = session
    this.#routes.clear()
    for (const topic of topics.all) this.#routes.set(topic, topics.changelogs.has(topic) ? [] : null)
    this.#routes.set(this.copies.topic, [])
    await this.#begin(session)
  }

  /** The brokers learn of a transaction only with its first record. */
  async #begin(session: Session): Promise<void> {
    this.#firstSentMs = undefined
    if (!("open" in session.owner)) return
    session.transaction = await session.owner.open()
    session.producer = session.transaction.producer
  }

  send(output: OutputRecord, origin?: Origin): void {
    if (output.followsResults === true && this.transactionalId === undefined) this.#deferred.add(output)
    else if (origin !== undefined) this.#sendChecked(output, origin)
    else if (this.topics.changelogs.has(output.topic)) this.#send(output)
    else
      for (const record of fittedLetter(output, this.limits, this.env.clock.wallMs()))
        this.#sendChecked(record, undefined)
  }

  #sendChecked(output: OutputRecord, origin: Origin | undefined): void {
    const error = this.limits.problemOf(output)
    if (error === undefined) this.#send(output, origin)
    else if (this.#session?.problem === undefined)
      this.events.refused({ error, topic: output.topic, key: output.key, origin, isAborted: false })
  }

  get needsCommit(): boolean {
    return this.#deferred.isFull
  }

  #send(output: OutputRecord, origin?: Origin): void {
    const session = this.#session
    if (session?.producer === undefined || session.problem !== undefined) return
    const { topic, partition, key, value, timestamp } = output
    const headers = output.headers.length > 0 ? output.headers : undefined
    const record = { topic, partition, key, value, timestamp, headers, [anyTime]: true }
    const route = this.#routes.get(topic)
    const sent =
      route && origin === undefined
        ? (route[partition!] ??= new Logged(session, topic, undefined, null, undefined))
        : new Sent(session, topic, origin, key, origin && session.transaction === undefined ? undefined : output)
    this.#firstSentMs ??= this.env.clock.monotonicMs()
    const traced = origin && this.tracing?.isOn ? this.tracing.send(record as ProducerRecord, origin.record) : undefined
    const final = traced?.record ?? (record as ProducerRecord)
    const delivery = traced === undefined ? sent : new TracedDelivery(sent, traced.operation)
    if (route === undefined || this.isFull) this.#held.push([final, delivery])
    else session.producer.deliver(final, delivery)
  }

  get isFull(): boolean {
    return this.#held.length > 0 || this.#session?.producer?.hasWaiting !== false
  }

  /** Gives held records to the producer while it has memory. */
  drain(): void {
    const session = this.#session
    while (this.#heldHead < this.#held.length && session?.producer?.hasWaiting === false) {
      const [record, sent] = this.#held[this.#heldHead]!
      const { topic } = record
      const isMissing = (this.#missing.get(topic) ?? 0) > this.env.clock.monotonicMs()
      if (!isMissing && !this.#routes.has(topic)) {
        this.#lookFor(session, topic)
        return
      }
      this.#heldHead++
      if (isMissing) sent.failed(new ClientError("MISSING_TOPIC", `the topic ${topic} does not exist`, false))
      else session.producer.deliver(record, sent)
    }
    if (this.#heldHead > 0 && this.#heldHead === this.#held.length) this.#dropHeld()
  }

  #dropHeld(): void {
    this.#held = []
    this.#heldHead = 0
  }

  #lookFor(session: Session, topic: string): void {
    if (this.#lookUp !== undefined) return
    const found = (missing: readonly string[]) => {
      if (this.#missing.size >= missingTopicsMax) this.#missing.clear()
      if (missing.length === 0) this.#routes.set(topic, null)
      else this.#missing.set(topic, this.env.clock.monotonicMs() + missingMs)
    }
    const findMissing = async (): Promise<string[]> => {
      if (await this.topics.exists(topic)) return []
      const missing = await this.topics.missingOf([topic])
      if (missing.length === 0) await this.events.created(topic)
      return missing
    }
    this.#lookUp = findMissing()
      .then(found, (error: unknown) => this.#broken(session, error))
      .finally(() => (this.#lookUp = undefined))
    inBackground(this.env, "looking for a topic", this.#lookUp)
  }

  #failed(session: Session, error: Error, { topic, origin, key, output }: Sent): void {
    if (session !== this.#session) return
    const isAborted = session.transaction?.failure !== undefined
    if (!(error instanceof ClientError) || error.retriable || !refusals.has(error.code))
      return void this.#broken(session, error)
    const needsAttempt = output !== undefined && (isAborted || origin === undefined)
    const isLearned = needsAttempt && this.limits.learn(output, error)
    if (!isLearned) this.events.refused({ error, topic, key, origin, isAborted })
    // The next attempt finds the problem before it sends the record.
    else if (isAborted) this.#broken(session, error)
    else this.send(output)
  }

  #broken(session: Session, error: unknown): void {
    if (session !== this.#session || session.problem !== undefined) return
    session.problem = session.transaction?.failure ?? error
    this.#dropHeld()
    this.events.broken(session.problem)
  }

  /** The application stops: nothing more is sent or committed. */
  halt(error: unknown): void {
    if (this.#session !== undefined) this.#session.problem ??= error
    this.#dropHeld()
  }

  async #flush(session: Session): Promise<void> {
    do {
      this.drain()
      await this.#lookUp
      await session.producer!.flush()
    } while (this.isFull && session === this.#session && session.problem === undefined)
    if (session !== this.#session) throw new ClosedError("the application")
    if (session.problem !== undefined) throw session.problem
  }

  /** Stores all records, then commits. After an error, call `open`: a transaction may or may not be committed. */
  async commit(group: Group, offsets: readonly OffsetToCommit[]): Promise<void> {
    const session = this.#session
    if (session === undefined) throw new ClosedError("the application")
    const { transaction } = session
    if (transaction === undefined) {
      await this.#flush(session)
      for (const records of this.#deferred.take()) {
        for (const record of records) this.#send(record)
        await this.#flush(session)
      }
      await group.commit(offsets)
      for (const copy of this.copies.recordsOf(offsets)) this.#send(copy)
      return this.#flush(session)
    }
    if (session.problem !== undefined) throw session.problem
    for (const copy of this.copies.recordsOf(offsets)) this.#send(copy)
    await Promise.all([transaction.sendOffsets(group.forTransaction(offsets)), this.#flush(session)])
    await transaction.commit()
    await this.#begin(session)
  }

  /** Returns the offset after the last stored record since the previous call. Undefined: there was none. */
  takeEnd(changelog: string, partition: number): number | undefined {
    const logged = this.#routes.get(changelog)?.[partition]
    if (logged === undefined || logged.end < 0) return undefined
    const { end } = logged
    logged.end = -1
    return end
  }

  /** Drops the records that are not stored, and aborts the transaction. */
  close(): Promise<void> {
    this.#isEnded = true
    return this.#closeProducer()
  }

  async #closeProducer(): Promise<void> {
    const owner = this.#session?.owner
    this.#session = undefined
    this.#deferred.take()
    this.#dropHeld()
    if (owner !== undefined) await ("deliver" in owner ? owner.close({ timeout: 0 }) : owner.close())
  }
}
