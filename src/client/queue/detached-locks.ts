/**
 * Sends the acknowledgements of the locks that have left their session, with SettleJobs.
 *
 * A lock of a queue comes here when its connection or its leader has changed, or when Kafka's requests cannot express
 * its acknowledgement. Invariant: a lock has at most one acknowledgement in flight.
 */
import { inBackground } from "../background.js"
import type { Cluster } from "../cluster/cluster.js"
import { ClientError } from "../errors.js"
import { Ack, type Lock, type LockCarrier, renewalRefusal } from "./lock.js"
import { type JobAction, type JobOrder, type JobOutcome, JobSettler } from "./settle-jobs.js"

export interface DetachedHost {
  readonly cluster: Cluster
  readonly group: string
  readonly memberId: string
  stir(): void
}

/** The action, and its outcome if it is repeated after a lost response. */
const actions: Readonly<Record<Ack, readonly [JobAction, JobOutcome]>> = {
  [Ack.gap]: ["reject", "finished"],
  [Ack.accept]: ["accept", "finished"],
  [Ack.reject]: ["reject", "finished"],
  [Ack.release]: ["release", "released"],
  [Ack.giveBack]: ["giveBack", "released"],
  [Ack.decline]: ["decline", "released"],
  [Ack.renew]: ["renew", "done"],
}
/** Time for an acknowledgement whose lock is about to end. */
const settleMsMin = 2_000
/** Time for the report of a run. The broker keeps the lock while it cannot store the outcome. */
const reportMsMax = 3_600_000

export class DetachedLocks implements LockCarrier {
  readonly locks = new Set<Lock>()
  readonly #sending = new Set<Lock>()
  #settler: JobSettler | undefined

  constructor(private readonly host: DetachedHost) {}

  get isIdle(): boolean {
    return this.#sending.size === 0
  }

  /** Sends the waiting acknowledgement of the lock, or claims it. Its session must have none in flight. */
  adopt(lock: Lock): void {
    if (lock.lost !== undefined) return
    lock.carrier.forget(lock)
    lock.carrier = this
    lock.queued ??= Ack.renew
    this.locks.add(lock)
    this.enqueue(lock)
  }

  /** Tells the leaders again that this member has the jobs. */
  claimAll(): void {
    for (const lock of this.locks) if (!lock.isSettled) lock.acknowledge(Ack.renew)
  }

  enqueue(lock: Lock): void {
    if (this.#sending.has(lock)) return
    this.#sending.add(lock)
    inBackground(this.host.cluster.env, "settling a job", this.#sendAll(lock))
  }

  forget(lock: Lock): void {
    this.locks.delete(lock)
  }

  async #sendAll(lock: Lock): Promise<void> {
    while (lock.queued !== undefined) {
      const { queued: type, listeners = [] } = lock
      lock.sent = type
      lock.queued = lock.listeners = undefined
      const refusal = await this.#send(lock, type)
      lock.sent = undefined
      for (const listener of listeners) listener(lock.lost ?? refusal)
    }
    this.#sending.delete(lock)
    this.host.stir()
  }

  /** Returns an error that leaves the lock as it is. */
  async #send(lock: Lock, type: Ack): Promise<ClientError | undefined> {
    const { cluster, group: groupId, memberId } = this.host
    const { offset, deliveryCount, delayMs, report, mayLinger } = lock
    const { topic, topicId, index: partition } = lock.partition
    const [action, repeated] = actions[type]
    const order: JobOrder = {
      groupId,
      memberId,
      topic,
      topicId,
      partition,
      offset,
      deliveryCount,
      action,
      delayMs,
      report,
      mayLinger,
    }
    const leastMs = report !== undefined && lock.isKept ? reportMsMax : settleMsMin
    const withinMs = Math.max(leastMs, lock.endMs - cluster.env.clock.monotonicMs())
    this.#settler ??= new JobSettler(cluster)
    try {
      const { outcome, lockEndMs } = await this.#settler.settle(order, withinMs)
      if (outcome === "overdue") lock.isSettled = false
      else if (outcome !== "done" && outcome !== repeated) lock.lose("the broker has ended this delivery")
      else if (type === Ack.renew) lock.endMs = lockEndMs
      else this.forget(lock)
    } catch (error) {
      if (!(error instanceof ClientError)) throw error
      if (type === Ack.renew && error.code === "INVALID_RECORD_STATE") {
        lock.isKept = false
        return renewalRefusal()
      }
      if (type === Ack.decline && error.code === "INVALID_REQUEST") lock.isSettled = false
      else lock.lose(error.message)
    }
    return undefined
  }

  close(): void {
    for (const lock of this.locks) lock.lose("the queue is closed")
    this.#settler?.close()
  }
}
