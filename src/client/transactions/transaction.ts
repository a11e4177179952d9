/**
 * One transaction: sends records and offsets that consumers see together or not at all, and commits or aborts it.
 *
 * Invariant: after an error, nothing more is sent, and the transaction can only be aborted. A batch never gets a new
 * sequence number or epoch within its transaction.
 */
import type { Env } from "../../core/env/env.js"
import type { CompressionType } from "../../core/protocol/batch-header.js"
import { Errors, errorByCode } from "../../core/protocol/errors.js"
import { inBackground } from "../background.js"
import type { OffsetAndMetadata } from "../consumer/group/commits.js"
import type { GroupConsumer } from "../consumer/group/group-consumer.js"
import { partitionKey } from "../consumer/group/membership.js"
import type { OffsetsOfGroup } from "../consumer/group/transactional-reading.js"
import type { TopicPartition } from "../consumer/record-reader.js"
import { BrokerError, ClientError, ConfigError, copyOf, GroupError, type Stored, TransactionError } from "../errors.js"
import type { ProducerIdentity } from "../producer/partition-queue.js"
import type { Producer } from "../producer/producer.js"
import type { ProducerRecord } from "../producer-record.js"
import type { RecordMetadata } from "../record.js"
import type { TopicLife } from "../positions/topic-life.js"
import type { ReportedLog } from "../producer/partition-queue.js"
import type { ProducerControl } from "../producer/sender-transactions.js"
import {
  expiredMessage,
  fencedMessage,
  isFenced,
  type TransactionRequests,
  transactionErrorOf,
} from "./transaction-requests.js"

/** Offsets of a group that are committed without one of its members. */
export interface GroupOffsetsToSend {
  readonly groupId: string
  readonly offsets: readonly OffsetAndMetadata[]
}

/** All errors are TransactionErrors, whose `nextStep` says what to do. */
export interface Transaction {
  /** The transaction can be committed or aborted. */
  readonly isOpen: boolean
  /**
   * Resolves when the record is stored. The call need not be awaited: `commit` waits for all records, and fails if one
   * of them is not stored.
   */
  send(record: ProducerRecord): Promise<RecordMetadata>
  /** Sends any number of records in order. */
  sendAll(records: readonly ProducerRecord[]): Promise<RecordMetadata[]>
  /**
   * Adds the offsets after the records that the consumer has returned. They are committed with the transaction, and
   * only if the partitions still belong to this consumer. After an abort, call `consumer.seekToCommitted()`.
   */
  sendOffsets(from: GroupConsumer<unknown> | GroupOffsetsToSend): Promise<void>
  /** Resolves when the transaction is committed. After an error with the next step "retry", the result is not known. */
  commit(): Promise<void>
  /** Resolves when the transaction is aborted. */
  abort(): Promise<void>
}

export interface TransactionParts {
  readonly env: Env
  readonly producer: Producer
  readonly control: ProducerControl
  readonly requests: TransactionRequests
  readonly identity: ProducerIdentity
  readonly isVersion2: boolean
  /** The producer can do nothing more. Returns the first such error. */
  ruined(error: TransactionError): TransactionError
  /** The next transaction has this identity. */
  ended(next: ProducerIdentity): void
}

type State = "open" | "committing" | "aborting" | "ended"

export class OpenTransaction implements Transaction {
  #state: State = "open"
  /** Why the transaction can only be aborted. */
  #failure: TransactionError | undefined
  /** The coordinator may know the transaction. */
  #hasBegun = false
  /** Sequence numbers are missing, so that the next transaction needs a new epoch. */
  #needsEpoch = false
  /** Records that are being encoded. */
  readonly #encoding = new Set<Promise<unknown>>()
  /** Calls of `sendAll` and `sendOffsets` that have no result yet. */
  readonly #sending = new Set<Promise<unknown>>()
  readonly #committed: (() => void)[] = []
  /** With transaction version 1, partitions are added before their first record. */
  readonly #added = new Set<string>()
  readonly #toAdd = new Map<string, TopicPartition>()
  #adding: Promise<void> | undefined
  #ending: Promise<void> | undefined

  constructor(private readonly parts: TransactionParts) {}

  get isOpen(): boolean {
    return this.#state !== "ended" && this.#failure?.nextStep !== "new producer"
  }

  /** The transaction is committed or aborted. */
  get hasEnded(): boolean {
    return this.#state === "ended"
  }

  get isAborting(): boolean {
    return this.#state === "aborting"
  }

  /** For batches. Undefined: nothing more is sent. */
  get identity(): ProducerIdentity | undefined {
    return this.#failure === undefined && this.#state !== "ended" ? this.parts.identity : undefined
  }

  /** Why the transaction can only be aborted. */
  get failure(): TransactionError | undefined {
    return this.#failure
  }

  /**
   * A record that is given directly to this producer belongs to the transaction. If it fails before it is in a batch,
   * the transaction can still be committed.
   */
  get producer(): Producer {
    return this.parts.producer
  }

  get isVersion2(): boolean {
    return this.parts.isVersion2
  }

  send(record: ProducerRecord): Promise<RecordMetadata> {
    return this.#sent(this.#lateRefusal(), () => this.parts.producer.send(record))
  }

  sendEncoded(record: Promise<ProducerRecord>): Promise<RecordMetadata> {
    const given = record.then(
      (encoded) => ({ sent: this.#sent(this.#refusal(), () => this.parts.producer.send(encoded)) }),
      (error: unknown) => Promise.reject(this.#state === "ended" ? error : this.#fail(error)),
    )
    this.#encoding.add(given)
    const sent = given.finally(() => this.#encoding.delete(given)).then(({ sent }) => sent)
    sent.catch(() => {})
    return sent
  }

  sendAll(records: readonly ProducerRecord[]): Promise<RecordMetadata[]> {
    return this.#awaitedAtEnd(this.#sent(this.#lateRefusal(), () => this.parts.producer.sendAll(records)))
  }

  #awaitedAtEnd<T>(sent: Promise<T>): Promise<T> {
    this.#sending.add(sent)
    sent.catch(() => {}).finally(() => this.#sending.delete(sent))
    return sent
  }

  /** Undefined: the producer has stored nothing in the partition. */
  logOf(topic: string, partition: number): ReportedLog | undefined {
    return this.parts.producer.logOf(topic, partition)
  }

  /** Applies to records that are sent from now on. */
  compressWith(compression: CompressionType): void {
    this.parts.control.compressWith(compression)
  }

  #sent<T>(refused: TransactionError | undefined, send: () => Promise<T>): Promise<T> {
    const sent =
      refused === undefined
        ? send().catch((error: unknown) => Promise.reject(this.#fail(error)))
        : Promise.reject(withStored(refused, "no"))
    // `commit` reports the error too, so a program need not await each record.
    sent.catch(() => {})
    return sent
  }

  /** A record that is sent while `commit` waits for the others could be stored in the next transaction. */
  #lateRefusal(): TransactionError | undefined {
    return this.#refusal() ?? (this.#ending === undefined ? undefined : this.#hasNoMore())
  }

  #refusal(): TransactionError | undefined {
    return this.#state === "open" ? this.#failure : this.#hasNoMore()
  }

  #hasNoMore(): TransactionError {
    const what = this.#state === "ended" ? "the transaction has ended" : "the transaction is being ended"
    return new TransactionError("INVALID_TXN_STATE", what, "new transaction", false)
  }

  /** Nothing more is sent. Returns the error for the program. */
  #fail(error: unknown): TransactionError {
    const failure = asTransactionError(error)
    if (failure.nextStep === "new producer") this.parts.ruined(failure)
    if (this.#failure === undefined && this.#state !== "aborting") {
      this.#failure = failure
      this.parts.control.abandon(
        () => new ClientError(failure.code, `another record has failed: ${failure.message}`, true),
      )
    }
    return failure
  }

  /** A batch is not stored. */
  batchFailed(error: ClientError, wasNumbered: boolean): void {
    if (wasNumbered) this.#needsEpoch = true
    if (this.#state !== "aborting") this.#fail(error)
  }

  /** Whether batches of the partition may be sent. */
  mayContain(topic: string, partition: number): boolean {
    if (this.identity === undefined) return false
    this.#hasBegun = true
    if (this.parts.isVersion2) return true
    const key = partitionKey(topic, partition)
    if (this.#added.has(key)) return true
    this.#toAdd.set(key, { topic, partition })
    if (this.#adding === undefined) {
      this.#adding = this.#addPartitions().finally(() => (this.#adding = undefined))
      inBackground(this.parts.env, "adding partitions to a transaction", this.#adding)
    }
    return false
  }

  async #addPartitions(): Promise<void> {
    const { env, requests, control, identity } = this.parts
    // Adds all partitions with one request that get records at the same time.
    await new Promise<void>((resolve) => env.timers.soon(resolve))
    while (this.#toAdd.size > 0 && this.#failure === undefined) {
      const partitions = new Map(this.#toAdd)
      try {
        await requests.addPartitions(identity, [...partitions.values()])
      } catch (error) {
        this.#fail(error)
        return
      }
      for (const key of partitions.keys()) {
        this.#added.add(key)
        this.#toAdd.delete(key)
      }
      control.goOn()
    }
  }

  sendOffsets(from: GroupConsumer<unknown> | GroupOffsetsToSend | OffsetsOfGroup): Promise<void> {
    const refused = this.#lateRefusal()
    return this.#awaitedAtEnd(refused === undefined ? this.#sendOffsets(from) : Promise.reject(refused))
  }

  async #sendOffsets(from: GroupConsumer<unknown> | GroupOffsetsToSend | OffsetsOfGroup): Promise<void> {
    const { requests, identity, isVersion2 } = this.parts
    try {
      const source =
        "transactional" in from ? from.transactional.offsets() : "isOurs" in from ? from : offsetsWithoutMember(from)
      if (source.offsets.length === 0) return
      this.#hasBegun = true
      await requests.commitOffsets(identity, source, isVersion2)
      this.#committed.push(() => source.committed())
    } catch (error) {
      throw this.#fail(error)
    }
  }

  commit(): Promise<void> {
    if (this.#state === "aborting" || this.#state === "ended") return Promise.reject(this.#hasNoMore())
    return this.#ending ?? this.#endWith(this.#commit())
  }

  #endWith(work: Promise<void>): Promise<void> {
    const ending = work.finally(() => {
      if (this.#ending === ending) this.#ending = undefined
    })
    this.#ending = ending
    return ending
  }

  async #commit(): Promise<void> {
    const { producer, requests, identity, isVersion2 } = this.parts
    if (this.#state === "open") {
      await Promise.allSettled(this.#encoding)
      await Promise.allSettled([producer.flush(), ...this.#sending])
      const refused = this.#refusal()
      if (refused !== undefined) throw withStored(refused, "no")
      this.#state = "committing"
    }
    let next: ProducerIdentity | undefined
    try {
      if (this.#hasBegun) next = await requests.end(identity, true, isVersion2)
    } catch (error) {
      const failure = asTransactionError(error)
      if (failure.nextStep === "abort") this.#state = "open"
      if (failure.nextStep !== "retry") this.#fail(failure)
      throw withStored(failure, failure.nextStep === "abort" ? "no" : "maybe")
    }
    this.#end(next ?? identity)
    for (const committed of this.#committed) committed()
  }

  #end(next: ProducerIdentity): void {
    this.#state = "ended"
    this.parts.ended(next)
  }

  abort(): Promise<void> {
    if (this.#state === "ended") return Promise.reject(this.#hasNoMore())
    if (this.#state === "committing")
      return Promise.reject(
        new TransactionError(
          "INVALID_TXN_STATE",
          "the transaction may be committed already, so it cannot be aborted: call commit again",
          "retry",
          false,
        ),
      )
    return this.#state === "aborting" && this.#ending !== undefined ? this.#ending : this.#endWith(this.#abort())
  }

  async #abort(): Promise<void> {
    this.#state = "aborting"
    const { producer, control, requests, identity } = this.parts
    control.abandon(() => new ClientError("TRANSACTION_ABORTED", "the transaction is being aborted", true))
    // A batch that arrives after the end of its transaction would belong to the next one.
    await Promise.allSettled([producer.flush(), ...this.#sending, this.#adding])
    if (this.#failure?.nextStep === "new producer") throw this.#failure
    let next: ProducerIdentity | undefined
    try {
      next = await this.#endAborted()
      if (next === undefined && this.#needsEpoch) next = await requests.initialize(identity)
    } catch (error) {
      const { code, reason, nextStep } = asTransactionError(error)
      if (nextStep === "retry") throw error
      throw this.parts.ruined(new TransactionError(code, reason, "new producer", false, error))
    }
    this.#end(next ?? identity)
  }

  /** Returns the next identity if the coordinator assigns one. */
  async #endAborted(): Promise<ProducerIdentity | undefined> {
    const { requests, identity, isVersion2 } = this.parts
    if (!this.#hasBegun) return undefined
    try {
      return await requests.end(identity, false, isVersion2)
    } catch (error) {
      const code = error instanceof TransactionError ? error.code : ""
      // The first request to add partitions has not arrived, so there is no transaction.
      if (isVersion2 || code !== "INVALID_TXN_STATE") throw error
    }
    this.#needsEpoch = true
    return undefined
  }
}

/** The API of kafkajs adds the topic in which its consumer has read. */
type OffsetOfLife = OffsetAndMetadata & { readonly life?: TopicLife | undefined }

function offsetsWithoutMember({ groupId, offsets }: GroupOffsetsToSend): OffsetsOfGroup {
  if (typeof groupId !== "string" || groupId === "") throw new ConfigError("groupId: the name of the group is empty")
  return {
    groupId,
    instanceId: null,
    offsets: offsets.map(({ topic, partition, offset, metadata = "", life }: OffsetOfLife) => {
      if (typeof offset !== "bigint" || offset < 0n || offset > BigInt(Number.MAX_SAFE_INTEGER))
        throw new ConfigError(`offset of ${topic}-${partition}: ${offset} is not a bigint of at least 0n`)
      return { topic, partition, offset: Number(offset), leaderEpoch: -1, metadata, life }
    }),
    identity: { memberId: "", epoch: -1 },
    isOurs: () => true,
    refused: () => {},
    committed: () => {},
  }
}

/** Errors of single records and of consumers mean that the transaction must be aborted. */
export function asTransactionError(error: unknown): TransactionError {
  if (error instanceof TransactionError) return error
  if (!(error instanceof ClientError))
    return new TransactionError(
      "INTERNAL",
      error instanceof Error ? error.message : String(error),
      "abort",
      false,
      error,
    )
  const { code, retriable, stored } = error
  const reason = code === "INVALID_PRODUCER_ID_MAPPING" ? expiredMessage : error.message
  const message = error instanceof BrokerError && isFenced(error.errorCode) ? fencedMessage : reason
  if (code === "CLOSED") return new TransactionError(code, message, "new producer", false, error)
  const isAnswer = error instanceof BrokerError || error instanceof GroupError
  const isFinal = error instanceof BrokerError && !abortableBatchError(error.errorCode)
  const passes = retriable || (isAnswer && transactionErrorOf(error.errorCode, "").retriable)
  const failure = new TransactionError(code, message, isFinal ? "new producer" : "abort", passes, error)
  failure.stored = stored
  return Object.defineProperty(failure, "results", { value: error.results, configurable: true, writable: true })
}

/** Other calls may get the same error with another `stored`. */
export const withStored = (error: TransactionError, stored: Stored): TransactionError =>
  error.stored === stored ? error : Object.assign(copyOf(error), { stored })

/**
 * Whether the producer can continue after a batch was refused with this error. INVALID_PRODUCER_EPOCH does not tell:
 * the coordinator decides when the transaction is aborted.
 */
const finalBatchErrors: ReadonlySet<number> = new Set([
  Errors.PRODUCER_FENCED,
  Errors.INVALID_PRODUCER_ID_MAPPING,
  Errors.TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
  Errors.CLUSTER_AUTHORIZATION_FAILED,
  Errors.UNSUPPORTED_VERSION,
])
const abortableBatchError = (errorCode: number): boolean =>
  errorByCode(errorCode) !== undefined && !finalBatchErrors.has(errorCode)
