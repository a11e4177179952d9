/**
 * The transactional producer: runs one transaction after the other for a transactional id (KIP-98).
 *
 * `transaction.ts` has the rules of a transaction, `transaction-requests.ts` sends the requests. Invariant: after
 * another producer has taken over the transactional id, this one never sends again.
 */
import { within } from "../../core/env/waiting.js"
import { denialOf } from "../connections/denial.js"
import type { Env } from "../../core/env/env.js"
import { inBackground } from "../background.js"
import type { Cluster } from "../cluster/cluster.js"
import type { GroupConsumer } from "../consumer/group/group-consumer.js"
import { ClosedError, TransactionError } from "../errors.js"
import { type ProcessOptions, processInTransactions, type RecordsHandler } from "./exactly-once.js"
import { IdRenewal } from "./id-renewal.js"
import type { ProducerIdentity } from "../producer/partition-queue.js"
import { Producer, type ProducerOptions } from "../producer/producer.js"
import type { ProducerControl } from "../producer/sender-transactions.js"
import { asTransactionError, OpenTransaction, type Transaction, withStored } from "./transaction.js"
import { type TransactionRequestOptions, TransactionRequests } from "./transaction-requests.js"
import type { ConsumerRecord } from "../record.js"

export interface TransactionalProducerOptions extends ProducerOptions, TransactionRequestOptions {
  readonly metadataMaxAgeMs: number
}

export interface TransactionOwner extends ProducerIdentity {
  readonly transactionalId: string
  readonly isVersion2: boolean
}

/** How long `close` tries to abort an open transaction. Afterwards the coordinator aborts it by its time limit. */
const lastAbortMs = 5_000

export class TransactionalProducer implements AsyncDisposable {
  readonly #producer: Producer
  #control!: ProducerControl
  readonly #requests: TransactionRequests
  readonly #renewal: IdRenewal
  #identity: ProducerIdentity | undefined
  #initializing: Promise<ProducerIdentity> | undefined
  #isVersion2 = false
  /** When the transaction version of the cluster was last requested. */
  #versionMs = Number.NEGATIVE_INFINITY
  #current: OpenTransaction | undefined
  #isBeginning = false
  /** Why this producer can do nothing more. */
  #ruin: TransactionError | undefined
  #closing: Promise<void> | undefined

  constructor(
    private readonly env: Env,
    cluster: Cluster,
    private readonly options: TransactionalProducerOptions,
    /** Called once, when the producer is closed. */
    private readonly closed: () => void,
  ) {
    const { transactionalId } = options
    const requests = new TransactionRequests(env, cluster, options)
    this.#requests = requests
    const current = () => this.#current
    const isVersion2 = () => this.#isVersion2
    this.#producer = new Producer(env, cluster, options, () => {}, {
      connect: (control) => (this.#control = control),
      transactionalId,
      get identity() {
        return current()?.identity
      },
      get produceApi() {
        return requests.produceApi(isVersion2())
      },
      mayContain: (topic, partition) => current()?.mayContain(topic, partition) ?? false,
      failed: (error, wasNumbered) => current()?.batchFailed(error, wasNumbered),
    })
    this.#renewal = new IdRenewal(env, requests, {
      idleIdentity: () => (this.#ruin === undefined && this.#current?.isOpen !== true ? this.#identity : undefined),
      renewed: (next) => (this.#identity = next),
    })
    // The transaction of a former process with this id is aborted at once. Consumers may be waiting for its offsets.
    const initialized = this.#initialize().catch((error: unknown) => {
      env.log.log("debug", "the transactional id is not initialized yet", { transactionalId, error: String(error) })
    })
    inBackground(env, "initializing a transactional id", initialized)
  }

  /**
   * Runs a function with a new transaction. Commits the transaction when the function resolves, and returns its result.
   * Aborts the transaction when the function throws, and throws the same error.
   *
   * Errors: those of the function; TransactionError. After an error with the next step "abort", the transaction is
   * already aborted, and `retriable` tells whether another call may succeed.
   */
  async transaction<T>(run: (transaction: Transaction) => T | Promise<T>): Promise<T> {
    const transaction = await this.#begin()
    let result: T
    try {
      result = await run(transaction)
    } catch (error) {
      await this.#abort(transaction)
      throw this.#ruin !== undefined && error instanceof TransactionError ? this.#ruin : error
    }
    // The function may have ended the transaction itself, or ignored an error of it.
    if (!transaction.hasEnded) await this.#commit(transaction)
    return result
  }

  async #commit(transaction: OpenTransaction): Promise<void> {
    try {
      await transaction.commit()
    } catch (error) {
      const failure = asTransactionError(error)
      const { nextStep, code, reason, stored = "maybe" } = failure
      if (nextStep === "abort") await this.#abort(transaction)
      if (nextStep !== "retry") throw withStored(this.#ruin ?? failure, stored)
      // Another call would run the function again, although its transaction may be committed.
      const what = `it is not known whether the transaction is committed: ${reason}`
      throw withStored(this.#ruined(new TransactionError(code, what, "new producer", false, error)), "maybe")
    }
  }

  /** Errors are not thrown: the next transaction begins with the abort of this one. */
  async #abort(transaction: OpenTransaction): Promise<void> {
    if (!transaction.isOpen) return
    try {
      await transaction.abort()
    } catch (error) {
      const { transactionalId } = this.options
      this.env.log.log("debug", "a transaction is not aborted yet", { transactionalId, error: String(error) })
    }
  }

  /**
   * Begins a transaction that the program commits or aborts itself. `transaction` does this by itself. A producer has
   * one transaction at a time. Errors: TransactionError; ClosedError.
   */
  begin(): Promise<Transaction> {
    return this.#begin()
  }

  /**
   * Like `begin`, for stream applications.
   * @internal
   */
  open(): Promise<OpenTransaction> {
    return this.#begin()
  }

  /**
   * What the coordinator needs to end the current transaction.
   * @internal
   */
  get owner(): TransactionOwner {
    return { ...this.#identity!, transactionalId: this.options.transactionalId, isVersion2: this.#isVersion2 }
  }

  async #begin(): Promise<OpenTransaction> {
    this.#check()
    if (this.#isBeginning || (this.#current?.isOpen === true && !this.#current.isAborting)) {
      const { transactionalId } = this.options
      const what = `transactional id ${transactionalId}: the previous transaction is still open. End it first, or use a second producer with another transactionalId`
      throw new TransactionError("CONCURRENT_TRANSACTIONS", what, "retry", true)
    }
    this.#isBeginning = true
    try {
      if (this.#current?.isOpen === true) await this.#current.abort()
      this.#identity ??= await this.#initialize()
      await this.#learnVersion()
      await this.#renewal.renewIfDue()
      this.#check()
      this.#control.abandon(undefined)
      this.#current = new OpenTransaction({
        env: this.env,
        producer: this.#producer,
        control: this.#control,
        requests: this.#requests,
        identity: this.#identity,
        isVersion2: this.#isVersion2,
        ruined: (error) => this.#ruined(error),
        ended: (next) => {
          // Batches compare identities to know whether a new epoch has begun.
          this.#identity = next
        },
      })
      return this.#current
    } finally {
      this.#isBeginning = false
    }
  }

  #check(): void {
    if (this.#closing !== undefined) throw new ClosedError("the producer")
    if (this.#ruin !== undefined) throw this.#ruin
  }

  #ruined(error: TransactionError): TransactionError {
    this.#ruin ??= error
    return this.#ruin
  }

  #initialize(): Promise<ProducerIdentity> {
    this.#initializing ??= this.#requests
      .initialize(undefined)
      .then((identity) => (this.#identity ??= identity))
      .catch((error: unknown) => {
        if (error instanceof TransactionError && error.nextStep === "new producer") this.#ruined(error)
        throw error
      })
      .finally(() => (this.#initializing = undefined))
    return this.#initializing
  }

  /** The version can be raised while the cluster runs. */
  async #learnVersion(): Promise<void> {
    const nowMs = this.env.clock.monotonicMs()
    if (nowMs - this.#versionMs < this.options.metadataMaxAgeMs) return
    try {
      this.#isVersion2 = await this.#requests.hasVersion2()
    } catch (error) {
      const { code, reason } = asTransactionError(error)
      throw new TransactionError(code, reason, "retry", denialOf(error) === undefined, error)
    }
    this.#versionMs = nowMs
  }

  /**
   * Reads records with the consumer and calls the handler with them and an open transaction. Commits the transaction
   * together with the offsets of the records, so that each record has an effect exactly once, also through rebalances
   * and restarts. The consumer needs `autoCommit: false`.
   *
   * If a transaction is aborted because the group or the cluster has changed, its records are processed again. Ends
   * at the consumer's `until`, or after the current transaction when `signal` aborts or the consumer is closed.
   * Errors: the error of the handler, after its transaction is aborted; those of `poll`; TransactionError.
   */
  async process<R = ConsumerRecord>(
    consumer: GroupConsumer<R>,
    handler: RecordsHandler<R>,
    options: ProcessOptions = {},
  ): Promise<void> {
    this.#check()
    this.#identity ??= await this.#initialize()
    try {
      await processInTransactions(this.env, this, this.#requests, this.options, consumer, handler, options)
    } catch (error) {
      consumer.failedWith?.(error)
      throw error
    }
  }

  /** Aborts the open transaction, if there is one. */
  close(): Promise<void> {
    this.#closing ??= this.#close().finally(this.closed)
    return this.#closing
  }

  async #close(): Promise<void> {
    this.#renewal.close()
    if (this.#current?.isOpen === true && this.#ruin === undefined)
      await within(this.env.timers, lastAbortMs, this.#abort(this.#current))
    await this.#producer.close({ timeout: 0 })
    this.#requests.close()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}
