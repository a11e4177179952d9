/** Sends records to a producer at a limited rate. At most `unstoredMax` records are in flight. */
import type { ProducerRecord, RecordMetadata } from "../../../client/index.js"
import { offsetOf, type QueuedDelivery } from "../../../client/producer/deliveries.js"
import type { Env } from "../../../core/env/env.js"
import { pause } from "../../../core/env/waiting.js"

/** Records in flight. */
export const unstoredMax = 10_000

/** Timers are late, and the sender may make up for so much. Otherwise it could not reach a high rate. */
const latenessMsMax = 20

export interface SendOutcome {
  stored(metadata: RecordMetadata): void
  /** `line` is the number that was given with the record. */
  failed(error: Error, line: number): void
}

/** A producer, or its transactions. */
interface Destination {
  deliver(record: ProducerRecord, delivery: PacedDelivery): void
  flush(): Promise<void>
}

/** The only object that the sender creates for a record. */
export class PacedDelivery implements QueuedDelivery {
  queue: QueuedDelivery["queue"]

  constructor(
    private readonly outcome: SendOutcome,
    private readonly line: number,
    private readonly done: () => void,
  ) {}

  delivered(baseOffset: number, index: number, timestamp: number): void {
    const { topic, partition } = this.queue!
    this.stored({ topic, partition, offset: BigInt(offsetOf(baseOffset, index)), timestamp })
  }

  stored(metadata: RecordMetadata): void {
    this.outcome.stored(metadata)
    this.done()
  }

  failed(error: Error): void {
    this.outcome.failed(error, this.line)
    this.done()
  }
}

export class PacedSender {
  #underWay = 0
  /** The time of the next record, with a limited rate. */
  #dueMs: number | undefined
  /** `room` and `finish` can wait at the same time. */
  #changed: PromiseWithResolvers<void> | undefined

  /** `perSecond`: undefined for no limit. With `catchesUp` it is an average, which is exceeded after a delay. */
  constructor(
    private readonly producer: Destination,
    private readonly env: Env,
    private readonly perSecond?: number,
    private readonly options: { readonly catchesUp?: boolean } = {},
  ) {}

  /** Sends a record and reports its result once. If it returns a promise, the next record must wait for it. */
  send(record: ProducerRecord, outcome: SendOutcome, line = 0): Promise<void> | undefined {
    this.add(record, outcome, line)
    return this.room()
  }

  /** Like `send` without the wait, for records that belong to one batch. `room` follows the last of them. */
  add(record: ProducerRecord, outcome: SendOutcome, line = 0): void {
    if (this.perSecond !== undefined) {
      const nowMs = this.env.clock.monotonicMs()
      if (this.#dueMs === undefined || (nowMs - this.#dueMs > latenessMsMax && !this.options.catchesUp))
        this.#dueMs = nowMs
      this.#dueMs += 1000 / this.perSecond
    }
    this.#underWay++
    this.producer.deliver(record, new PacedDelivery(outcome, line, this.#done))
  }

  /** If it returns a promise, the next record must wait for it. */
  room(): Promise<void> | undefined {
    const waitMs = this.#dueMs === undefined ? 0 : this.#dueMs - this.env.clock.monotonicMs()
    if (waitMs >= 1) return this.#pause(waitMs)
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
    this.#changed ??= Promise.withResolvers()
    return this.#changed.promise
  }

  readonly #done = (): void => {
    this.#underWay--
    this.#changed?.resolve()
    this.#changed = undefined
  }
}
