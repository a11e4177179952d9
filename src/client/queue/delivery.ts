/** A record that a queue has received, with the methods that tell the broker what has happened to it. */
import type { Env } from "../../core/env/env.js"
import type { ConsumerRecord } from "../record.js"
import { durationMs } from "../options/duration.js"
import { ClientError, ConfigError } from "../errors.js"
import { Ack, type AckListener, type Lock, LockLostError } from "./lock.js"
import { holdMsMax, type LockKeeper } from "./lock-keeper.js"
import { acceptOptionNames, type AcceptOptions, releaseOptionNames, type ReleaseOptions } from "./options.js"
import type { ResultReports } from "./result-reports.js"
import { refuseUnknownOptions } from "../options/unknown-options.js"

/**
 * A record and its lock. While the lock lasts, no other member of the group receives the record. Call one of `accept`,
 * `release` and `reject` before `lockedUntil`. Otherwise the record is delivered again.
 *
 * All methods resolve when the broker has confirmed. Errors: LockLostError; ClientError with the code
 * `ALREADY_ACKNOWLEDGED` after an earlier `accept`, `release` or `reject`.
 */
export interface Delivery<Result = unknown> {
  readonly record: ConsumerRecord
  /** 1 for the first delivery. Ottla does not count one that no program has seen, or whose broker has failed. */
  readonly deliveryCount: number
  /**
   * Why the record must not be processed. `CORRUPT_MESSAGE` and `UNSUPPORTED_COMPRESSION_TYPE`: it cannot be read, and
   * `record` has neither key, value nor headers. `DELAY_TOO_LONG`: the broker has delivered it too early.
   */
  readonly error: ClientError | undefined
  /** When the lock ends, in milliseconds since 1970. */
  readonly lockedUntil: number
  /** Aborts with a LockLostError when the lock is lost. */
  readonly signal: AbortSignal
  /** The record is processed. If its `result` cannot be stored, that is logged, and its waiters get the cause. */
  accept(options?: AcceptOptions<Result>): Promise<void>
  /**
   * The record is to be delivered again. Ottla's broker stores a `delay`. With Apache Kafka the member keeps the lock
   * for this time, at most for a day or until the queue is closed, and the promise resolves afterwards.
   */
  release(options?: ReleaseOptions): Promise<void>
  /** The record cannot be processed, and is not delivered again. This writes no dead letter. */
  reject(): Promise<void>
  /** Extends the lock by the group's `share.record.lock.duration.ms`, counted from now. */
  renew(): Promise<void>
}

export class LockedRecord implements Delivery {
  #aborts: AbortController | undefined
  #isDecided = false
  #key: string | undefined

  constructor(
    private readonly member: {
      readonly env: Env
      readonly keeper: LockKeeper
      readonly results?: ResultReports | undefined
    },
    readonly lock: Lock,
    readonly record: ConsumerRecord,
    readonly deliveryCount: number,
    readonly error: ClientError | undefined,
  ) {}

  /** The same for each delivery of the record. It has the timestamp, because an unclean election reuses offsets. */
  get key(): string {
    const { partition, offset } = this.lock
    return (this.#key ??= `${offset} ${partition.index} ${this.record.timestamp} ${partition.topicId}`)
  }

  get lockedUntil(): number {
    const { clock } = this.member.env
    return Math.floor(clock.wallMs() + this.lock.endMs - clock.monotonicMs())
  }

  get signal(): AbortSignal {
    if (this.#aborts !== undefined) return this.#aborts.signal
    const aborts = new AbortController()
    const { lost, onLost } = this.lock
    this.#aborts = aborts
    if (lost !== undefined) aborts.abort(lost)
    this.lock.onLost = (error) => {
      onLost?.(error)
      aborts.abort(error)
    }
    return aborts.signal
  }

  /** The same delivery with a copy of its record. Use it instead of this object. */
  with(record: ConsumerRecord): LockedRecord {
    return new LockedRecord(this.member, this.lock, record, this.deliveryCount, this.error)
  }

  /** Releases the record and aborts the signal. */
  abandon(why: string): void {
    if (!this.lock.isSettled) this.lock.acknowledge(Ack.release)
    const { topic, partition, offset } = this.record
    this.abort(new LockLostError(topic, partition, offset, why))
  }

  abort(reason: ClientError): void {
    this.#aborts ??= new AbortController()
    this.#aborts.abort(reason)
  }

  /** Releases a record that no program has seen. In a queue this costs no attempt. */
  giveBack(): Promise<void> {
    return this.#acknowledge(Ack.giveBack)
  }

  async accept(options: AcceptOptions = {}): Promise<void> {
    refuseUnknownOptions("accept", options, acceptOptionNames)
    const { results } = this.member
    if (results === undefined && options.result !== undefined)
      throw new ConfigError("result: the queue needs the option results")
    if (results !== undefined && !this.#isDecided) {
      // The codec may wait for the schema registry.
      this.lock.isKept = true
      const report = await results.of(options.result, this.record)
      this.lock.isKept = false
      if (!this.#isDecided) this.lock.report = report
    }
    return this.#acknowledge(Ack.accept)
  }

  async release(options: ReleaseOptions = {}): Promise<void> {
    refuseUnknownOptions("release", options, releaseOptionNames)
    const { delay = 0 } = options
    const delayMs = durationMs(delay)
    if (delayMs > holdMsMax && !this.lock.partition.isQueue)
      throw new ConfigError(`delay: ${delay} is longer than a day. Send the record again with notBefore instead`)
    return this.#acknowledge(Ack.release, delayMs)
  }

  reject(): Promise<void> {
    return this.#acknowledge(Ack.reject)
  }

  renew(): Promise<void> {
    return this.#acknowledge(Ack.renew)
  }

  #acknowledge(type: Ack, delayMs = 0): Promise<void> {
    return new Promise((resolve, reject) => {
      if (this.#isDecided) {
        const { topic, partition, offset } = this.record
        const what = `the record at offset ${offset} of ${topic}-${partition} is already accepted, released or rejected`
        throw new ClientError("ALREADY_ACKNOWLEDGED", what, false)
      }
      if (this.lock.isSettled) {
        const { topic, partition, offset } = this.record
        throw new LockLostError(topic, partition, offset, "the queue is closed")
      }
      if (type !== Ack.renew) this.#isDecided = true
      const listener: AckListener = (error) => (error === undefined ? resolve() : reject(error))
      if (delayMs > 0) this.member.keeper.releaseAfter(this.lock, delayMs, [listener])
      else this.lock.acknowledge(type, [listener])
    })
  }
}
