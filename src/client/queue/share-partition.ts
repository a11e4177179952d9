/**
 * The locks that a member has in one partition of one broker, and their acknowledgements.
 *
 * A broker refuses all acknowledgements of a partition in a request if one of its locks is lost. They are then sent
 * again in smaller sets, until the lost ones are found. In a queue, a lock that the session cannot serve is detached
 * instead.
 */
import type { Uuid } from "../../core/base/ids.js"
import { Errors, errorByCode } from "../../core/protocol/errors.js"
import { BrokerError } from "../errors.js"
import { Ack, type AckListener, isOwnAck, Lock, renewalRefusal } from "./lock.js"

export interface AcknowledgementBatch {
  readonly firstOffset: number
  lastOffset: number
  readonly acknowledgeTypes: [Ack]
}

interface Sent {
  readonly lock: Lock
  readonly type: Ack
  readonly listeners: readonly AckListener[] | undefined
}

/** After these errors, the broker has no locks of the partition. */
export const leaderErrors: ReadonlySet<number> = new Set([
  Errors.NOT_LEADER_OR_FOLLOWER,
  Errors.FENCED_LEADER_EPOCH,
  Errors.FENCED_STATE_EPOCH,
  Errors.UNKNOWN_TOPIC_OR_PARTITION,
  Errors.UNKNOWN_TOPIC_ID,
])

export class SharePartition {
  /** The member fetches from it. Otherwise only its remaining locks are acknowledged. */
  isAssigned = false
  /** The broker's session contains it. */
  isInSession = false
  /**
   * The broker treats the group as a queue, and has SettleJobs. Each response with records sets this again, because a
   * group can become a queue while its workers run.
   */
  isQueue = false
  /** By their first offset. */
  readonly locks = new Map<number, Lock>()
  #queue: Lock[] = []
  #sent: Sent[] = []
  #sendsMax = Number.POSITIVE_INFINITY

  constructor(
    readonly topic: string,
    readonly topicId: Uuid,
    readonly index: number,
    /** Called when there is an acknowledgement to send. */
    private readonly queued: (partition: SharePartition) => void,
    /** Takes a lock away from the partition. Only called in a queue. */
    private readonly detach: (lock: Lock) => void = () => {},
  ) {}

  acquire(offset: number, lastOffset: number, endMs: number, deliveryCount = 0): Lock {
    const earlier = this.locks.get(offset)
    // The response to a release can arrive after the next delivery.
    if (earlier?.awaitsResult === false) earlier.lose("the broker has delivered the record again")
    const lock = new Lock(this, offset, lastOffset, endMs, deliveryCount)
    this.locks.set(offset, lock)
    return lock
  }

  enqueue(lock: Lock): void {
    if (this.#queue.push(lock) === 1) this.queued(this)
  }

  forget(lock: Lock): void {
    if (this.locks.get(lock.offset) === lock) this.locks.delete(lock.offset)
  }

  /** The session no longer has the locks. Those of a queue are claimed without it. */
  loseAll(why: string): void {
    for (const lock of [...this.locks.values()])
      if (this.isQueue && lock.queued !== Ack.gap) {
        if (lock.sent === undefined) this.detach(lock)
      } else if (!lock.awaitsResult) lock.lose(why)
    this.#queue = this.#queue.filter(({ carrier }) => carrier === this)
  }

  /** Returns true if all waiting acknowledgements belonged to locks that are lost by now. */
  dropLost(): boolean {
    if (this.#queue.some(({ queued }) => queued !== undefined)) return false
    this.#queue = []
    return true
  }

  get hasRenewals(): boolean {
    return this.#queue.some(({ queued }) => queued === Ack.renew)
  }

  /** Returns the batches for one request. `answered`, `unanswered` or `lost` must follow. */
  send(): AcknowledgementBatch[] {
    const waiting = this.#queue.filter(({ queued }) => queued !== undefined).sort((a, b) => a.offset - b.offset)
    this.#queue = waiting.length > this.#sendsMax ? waiting.splice(this.#sendsMax) : []
    if (this.#queue.length > 0) this.queued(this)
    const batches: AcknowledgementBatch[] = []
    for (const lock of waiting) {
      if (this.isQueue && (isOwnAck(lock.queued!) || lock.delayMs > 0 || lock.report !== undefined)) {
        this.detach(lock)
        continue
      }
      const type = isOwnAck(lock.queued!) ? Ack.release : lock.queued!
      this.#sent.push({ lock, type, listeners: lock.listeners })
      lock.sent = type
      lock.queued = lock.listeners = undefined
      const last = batches.at(-1)
      if (last?.acknowledgeTypes[0] === type && last.lastOffset + 1 === lock.offset) last.lastOffset = lock.lastOffset
      else batches.push({ firstOffset: lock.offset, lastOffset: lock.lastOffset, acknowledgeTypes: [type] })
    }
    return batches
  }

  /** `endMs`: the new end of renewed locks. Returns false if the next attempt should wait. */
  answered(errorCode: number, message: string | null, endMs: number): boolean {
    const count = this.#sent.length
    const why = () => (message || (errorByCode(errorCode)?.message ?? `error ${errorCode}`)).replace(/\.$/, "")
    if (errorCode === Errors.NONE) this.#confirmed(endMs)
    else if (leaderErrors.has(errorCode)) this.lost(`the partition has moved or is deleted (${why()})`)
    else if (errorCode === Errors.INVALID_RECORD_STATE && this.isQueue) this.lost(why())
    else if (errorCode === Errors.INVALID_RECORD_STATE && count > 1) {
      this.#sendsMax = Math.ceil(count / 2)
      this.unanswered()
    } else if (errorCode === Errors.INVALID_RECORD_STATE) this.#refused(why())
    else if (errorByCode(errorCode)?.retriable === true || errorCode === Errors.UNKNOWN_SERVER_ERROR) {
      this.unanswered()
      return false
    } else this.#lose(new BrokerError(errorCode, "the broker refuses the acknowledgement", message).message)
    return true
  }

  #confirmed(endMs: number): void {
    this.#sendsMax *= 2
    for (const { lock, type, listeners } of this.#takeSent()) {
      if (type === Ack.renew) lock.endMs = endMs
      else this.forget(lock)
      if (listeners !== undefined) for (const listener of listeners) listener(lock.lost)
    }
  }

  #refused(why: string): void {
    // Only the text tells this case from a lost lock.
    if (this.#sent[0]?.type !== Ack.renew || !/renew/i.test(why)) {
      this.#lose(`the broker says: ${why}`)
      return
    }
    const { lock, listeners = [] } = this.#takeSent()[0]!
    lock.isKept = false
    for (const listener of listeners) listener(renewalRefusal())
  }

  /** The acknowledgements in flight are sent again. */
  unanswered(): void {
    for (const { lock, type, listeners } of this.#takeSent()) {
      // Another attempt would apply to the later delivery.
      if (this.locks.get(lock.offset) !== lock) lock.lose("the broker has delivered the record again")
      lock.acknowledge(type, listeners)
    }
  }

  /** Like `loseAll`, also for the locks whose acknowledgements are in flight. */
  lost(why: string): void {
    if (this.isQueue) this.unanswered()
    else this.#lose(why)
    this.loseAll(why)
  }

  #lose(why: string): void {
    for (const { lock, type, listeners } of this.#takeSent()) {
      lock.lose(why)
      lock.acknowledge(type, listeners)
    }
  }

  #takeSent(): Sent[] {
    const sent = this.#sent
    this.#sent = []
    for (const { lock } of sent) lock.sent = undefined
    return sent
  }
}
