/**
 * Stores the records of a request in one transaction: all of them or none.
 *
 * A producer has one transaction at a time, so requests in progress use different producers. Their transactional ids
 * are new in each gateway, and the cluster forgets them after `transactional.id.expiration.ms`.
 */
import type { Env } from "../../../core/env/env.js"
import { BrokerError, ClientError, notStored, TimeoutError, TransactionError } from "../../../client/errors.js"
import type { ProducerRecord } from "../../../client/producer-record.js"
import type { RecordMetadata } from "../../../client/record.js"
import type { TransactionalProducer, TransactionOwner } from "../../../client/transactions/transactional-producer.js"
import { pause } from "../../../core/env/waiting.js"

/** Producers, and so transactions at the same time. Further requests wait. */
export const atomicProducersMax = 32
/** Time between two attempts. */
const retryMs = 50

/** Decides about the commit of a transaction whose records are sent. */
export interface CommitGuard {
  mayCommit(owner: TransactionOwner, stored: readonly RecordMetadata[]): Promise<boolean>
  /** Returns whether the producer may begin another transaction. */
  committed(): Promise<boolean>
}

export class AtomicRecords {
  readonly #idle: TransactionalProducer[] = []
  #count = 0
  readonly #waiting: (() => void)[] = []

  constructor(
    private readonly env: Env,
    private readonly open: (uniqueId: string) => TransactionalProducer,
    /** Time for all attempts of a request. The last one may take longer. */
    private readonly timeoutMs: number,
  ) {}

  /** Errors: ClientError. Its `stored` is "maybe" if it is not known whether the transaction is committed. */
  async store(records: readonly ProducerRecord[], guard?: CommitGuard): Promise<RecordMetadata[]> {
    const { clock, timers } = this.env
    const endMs = clock.monotonicMs() + this.timeoutMs
    for (;;) {
      try {
        return await this.#attempt(records, guard)
      } catch (error) {
        if (!(error instanceof TransactionError)) throw error
        if (error.stored === "maybe")
          throw Object.assign(new TimeoutError(error.reason, error), { stored: error.stored })
        // The id of an idle producer has expired. The next attempt has another producer.
        if (error.code === "INVALID_PRODUCER_ID_MAPPING" && clock.monotonicMs() < endMs) continue
        if (!error.retriable || clock.monotonicMs() + retryMs >= endMs) throw whyNotStored(error)
      }
      await pause(timers, retryMs)
    }
  }

  /** Errors: TransactionError. If `stored` is "no", the transaction is aborted. */
  async #attempt(records: readonly ProducerRecord[], guard: CommitGuard | undefined): Promise<RecordMetadata[]> {
    const producer = await this.#take()
    let isCommitting = false
    let isUsable = true
    try {
      const result = await producer.transaction(async (transaction) => {
        const stored = await transaction.sendAll(records)
        isUsable = guard === undefined
        const mayCommit = guard === undefined || (await guard.mayCommit(producer.owner, stored))
        if (!mayCommit) {
          isUsable = true
          throw new ClientError("CONCURRENT_TRANSACTIONS", "another request has the same Idempotency-Key", true)
        }
        isCommitting = true
        return stored
      })
      if (guard !== undefined) isUsable = await guard.committed()
      return result
    } catch (error) {
      if (error instanceof TransactionError) {
        isUsable &&= error.nextStep !== "new producer"
        error.stored = isCommitting && !isUsable ? "maybe" : "no"
      }
      throw error
    } finally {
      this.#giveBack(producer, isUsable)
    }
  }

  async #take(): Promise<TransactionalProducer> {
    for (;;) {
      const idle = this.#idle.pop()
      if (idle !== undefined) return idle
      if (this.#count < atomicProducersMax) {
        const producer = this.open(this.env.random.uuid())
        this.#count++
        return producer
      }
      await new Promise<void>((resolve) => this.#waiting.push(resolve))
    }
  }

  #giveBack(producer: TransactionalProducer, isUsable: boolean): void {
    if (isUsable) this.#idle.push(producer)
    else {
      this.#count--
      producer.close().catch((error: unknown) => {
        this.env.log.log("debug", "a transactional producer did not close cleanly", { reason: String(error) })
      })
    }
    this.#waiting.shift()?.()
  }
}

/** The cause, without advice for programs that use a transactional producer themselves. */
function whyNotStored(error: TransactionError): ClientError {
  const { cause, code, reason, retriable } = error
  if (cause instanceof BrokerError)
    return notStored(new BrokerError(cause.errorCode, "no record is stored", cause.message))
  // Reaching the time limit means here that the transaction is aborted.
  if (cause instanceof ClientError && !retriable) return notStored(cause)
  return notStored(new ClientError(code === "TIMED_OUT" ? "COORDINATOR_NOT_AVAILABLE" : code, reason, retriable))
}
