/** Sends records to a producer at a limited rate. At most `unstoredMax` records are in flight. */
import type { ProducerRecord, RecordMetadata } from "../../../client/index.js"
import { PendingDelivery } from "../../../client/producer/deliveries.js"
import type { Env } from "../../../core/env/env.js"
import { pause } from "../../../core/env/waiting.js"

/** Records in flight. */
export const unstoredMax = 10_000

export interface SendOutcome {
  stored(metadata: RecordMetadata): void
  failed(error: Error): void
}

/** A producer, or its transactions. */
interface Destination {
  deliver(record: ProducerRecord, delivery: PendingDelivery): void
  flush(): Promise<void>
}

export class PacedSender {
  #underWay = 0
  #sent = 0
  #beganMs: number | undefined
  #room: (() => void) | undefined

  /** `perSecond`: undefined for no limit. */
  constructor(
    private readonly producer: Destination,
    private readonly env: Env,
    private readonly perSecond?: number,
  ) {}

  /** Sends a record and reports its result once. If it returns a promise, the next record must wait for it. */
  send(record: ProducerRecord, outcome: SendOutcome): Promise<void> | undefined {
    this.add(record, outcome)
    return this.room()
  }

  /** Like `send` without the wait, for records that belong to one batch. `room` follows the last of them. */
  add(record: ProducerRecord, outcome: SendOutcome): void {
    this.#beganMs ??= this.env.clock.monotonicMs()
    this.#sent++
    this.#underWay++
    const delivery = new PendingDelivery(
      (metadata) => {
        outcome.stored(metadata)
        this.#done()
      },
      (error: Error) => {
        outcome.failed(error)
        this.#done()
      },
    )
    this.producer.deliver(record, delivery)
  }

  /** If it returns a promise, the next record must wait for it. */
  room(): Promise<void> | undefined {
    if (this.perSecond !== undefined && this.#beganMs !== undefined) {
      const dueMs = this.#beganMs + (this.#sent * 1000) / this.perSecond
      const waitMs = dueMs - this.env.clock.monotonicMs()
      if (waitMs >= 1) return this.#pause(waitMs)
    }
    return this.#underWay < unstoredMax ? undefined : this.#hasRoom()
  }

  /** Resolves when all records are stored or have failed. */
  async finish(): Promise<void> {
    await this.producer.flush()
    while (this.#underWay > 0) await this.#change()
  }

  async #pause(waitMs: number): Promise<void> {
    await pause(this.env.timers, waitMs)
    await this.#hasRoom()
  }

  async #hasRoom(): Promise<void> {
    while (this.#underWay >= unstoredMax) await this.#change()
  }

  #change(): Promise<void> {
    return new Promise((resolve) => {
      this.#room = resolve
    })
  }

  #done(): void {
    this.#underWay--
    this.#room?.()
    this.#room = undefined
  }
}
