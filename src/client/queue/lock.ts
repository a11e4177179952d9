/**
 * The lock that a broker gives a member for one record, and the acknowledgement that waits to be sent for it.
 *
 * Invariant: a lock gets at most one final acknowledgement, and each listener of an acknowledgement is called once.
 */
import { Errors } from "../../core/protocol/errors.js"
import { noTenant, type TenantId } from "../../core/protocol/job-headers.js"
import { BrokerError, ClientError } from "../errors.js"
import type { SharePartition } from "./share-partition.js"

/**
 * Kafka's codes. `gap`: the offsets have no records for programs. `giveBack` is Ottla's: a release of a job that was
 * not started, which costs no attempt in a queue. `decline` is the same for a job that the worker cannot decode. If the
 * broker refuses it, the lock is unsettled again.
 */
export const Ack = { gap: 0, accept: 1, release: 2, reject: 3, renew: 4, giveBack: 5, decline: 6 } as const
export type Ack = (typeof Ack)[keyof typeof Ack]

export const isOwnAck = (type: Ack): boolean => type === Ack.giveBack || type === Ack.decline

/**
 * In a queue with results: the result of an accepted job, or the error of a rejected one. A string says why the result
 * of an accepted job cannot be stored.
 */
export type Report = Uint8Array | null | string

/** Called without an error when the broker has confirmed. */
export type AckListener = (error: ClientError | undefined) => void

/** The member no longer has the lock of a record. The record may be delivered again, also to another member. */
export class LockLostError extends ClientError {
  override name = "LockLostError"
  constructor(
    readonly topic: string,
    readonly partition: number,
    readonly offset: bigint,
    why: string,
  ) {
    const what = `the lock of the record at offset ${offset} of ${topic}-${partition} is lost`
    super("LOCK_LOST", `${what}: ${why}. The record may be delivered again`, false)
  }
}

export const renewalRefusal = (): BrokerError =>
  new BrokerError(
    Errors.INVALID_RECORD_STATE,
    "renew",
    "the group forbids it. Set its share.renew.acknowledge.enable to true",
  )

/** Sends the acknowledgements of locks. */
export interface LockCarrier {
  enqueue(lock: Lock): void
  forget(lock: Lock): void
}

export class Lock {
  carrier: LockCarrier
  /** The delay of a release, which the broker of a queue stores. */
  delayMs = 0
  report: Report | undefined
  /** See `JobOrder.mayLinger`. */
  mayLinger = false
  /** The attempt before this delivery has ended without a result. Only the broker of a queue reports it. */
  wasInterrupted = false
  tenantId: TenantId = noTenant
  /** The acknowledgement that is not sent yet. */
  queued: Ack | undefined
  listeners: AckListener[] | undefined
  /** The acknowledgement in flight. */
  sent: Ack | undefined
  /** The final acknowledgement is queued, in flight or confirmed. */
  isSettled = false
  /** The member renews the lock in time. */
  isKept = false
  /** Why the lock is lost. */
  lost: LockLostError | undefined
  onLost: ((error: LockLostError) => void) | undefined

  constructor(
    readonly partition: SharePartition,
    readonly offset: number,
    /** Greater than `offset` only for a gap. */
    readonly lastOffset: number,
    /** Monotonic time. The broker's lock ends a little later. */
    public endMs: number,
    /** The broker's count, which names this delivery in SettleJobs. It includes deliveries that are no attempts. */
    readonly deliveryCount: number,
  ) {
    this.carrier = partition
  }

  /** A final acknowledgement replaces a renewal that is not sent yet. */
  acknowledge(type: Ack, listeners?: readonly AckListener[]): void {
    if (this.lost !== undefined) {
      for (const listener of listeners ?? []) listener(this.lost)
      return
    }
    if (listeners !== undefined) this.listeners = [...(this.listeners ?? []), ...listeners]
    if (type !== Ack.renew) this.isSettled = true
    const isFirst = this.queued === undefined
    if (isFirst || type !== Ack.renew) this.queued = type
    if (isFirst) this.carrier.enqueue(this)
  }

  /** Only the response can tell whether the record was finished in time. */
  get awaitsResult(): boolean {
    return this.sent !== undefined && this.sent !== Ack.renew
  }

  lose(why: string): void {
    if (this.lost !== undefined) return
    const { topic, index } = this.partition
    const error = new LockLostError(topic, index, BigInt(this.offset), why)
    const { listeners = [] } = this
    this.lost = error
    this.queued = this.listeners = undefined
    this.carrier.forget(this)
    for (const listener of listeners) listener(error)
    this.onLost?.(error)
  }
}
