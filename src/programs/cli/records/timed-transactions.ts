/** Sends records in transactions, and commits each transaction after a given time. */
import type { ProducerRecord, Transaction } from "../../../client/index.js"
import type { TransactionalProducer } from "../../../client/transactions/transactional-producer.js"
import type { Clock } from "../../../core/env/env.js"
import type { PacedDelivery } from "./paced-sender.js"

export class TimedTransactions {
  #open: Transaction | undefined
  #beganMs = 0

  constructor(
    private readonly producer: TransactionalProducer,
    private readonly clock: Clock,
    private readonly durationMs: number,
  ) {}

  /** Commits a transaction whose time is over, and begins the next. If it returns a promise, `deliver` must wait. */
  ready(): Promise<void> | undefined {
    if (this.#open !== undefined && this.clock.monotonicMs() - this.#beganMs < this.durationMs) return undefined
    return this.#next()
  }

  async #next(): Promise<void> {
    await this.flush()
    this.#open = await this.producer.begin()
    this.#beganMs = this.clock.monotonicMs()
  }

  deliver(record: ProducerRecord, delivery: PacedDelivery): void {
    this.#open!.send(record).then(
      (metadata) => delivery.stored(metadata),
      (error: Error) => delivery.failed(error),
    )
  }

  /** Commits the open transaction. */
  async flush(): Promise<void> {
    const transaction = this.#open
    this.#open = undefined
    await transaction?.commit()
  }
}
