/**
 * Decides when the handlers of a run start, so that a job that kills its worker does not take other jobs with it.
 *
 * A suspect is a job in a late attempt whose last attempt has ended without a result. It runs alone, for a limited
 * time. Apache Kafka does not tell how an attempt has ended, so there only the first jobs of a run can be suspects.
 */
import type { Timer } from "../../core/env/env.js"
import type { LockedRecord } from "./delivery.js"
import { Ack } from "./lock.js"
import type { ShareMember } from "./share-member.js"

export interface GateHost {
  readonly member: ShareMember
  readonly attempts: { readonly count: number }
  /** How long a suspect waits for the running handlers, and how long other jobs then wait for it. */
  readonly aloneMs: number
  hasJobStartedAfter(monotonicMs: number): boolean
  /** `ended` must follow. */
  start(delivery: LockedRecord): void
}

/** One interruption is usual, as when a worker is killed. Its jobs should not then run one after the other. */
const suspectFromAttempt = 3

export class StartGate {
  /** At most this number of further jobs are fetched one by one, because they may be suspects. */
  oneByOne = 0
  #waiting: LockedRecord[] = []
  #alone: LockedRecord | undefined
  /** Deliveries whose letters are being stored, and which the broker would give up after a crash. */
  readonly #last = new Set<LockedRecord>()
  /** Ends the wait of a suspect, or its time alone. */
  #timer: Timer | undefined
  #hasWaited = false

  constructor(private readonly host: GateHost) {}

  /** The largest number of jobs to fetch now. */
  get room(): number {
    if (this.#alone !== undefined || this.#waiting.length > 0 || this.#last.size > 0) return 0
    return this.oneByOne > 0 ? 1 : Number.POSITIVE_INFINITY
  }

  /** A crash costs each held job an attempt. So more may be held only if each would still get an attempt alone. */
  get mayHoldMore(): boolean {
    return this.room === Number.POSITIVE_INFINITY && this.host.attempts.count >= suspectFromAttempt
  }

  get isEmpty(): boolean {
    return this.#waiting.length === 0
  }

  /** Call it without deliveries when anything has changed. */
  pass(deliveries: readonly LockedRecord[] = []): void {
    const { attempts, start } = this.host
    for (const delivery of deliveries)
      if (delivery.deliveryCount <= attempts.count) this.#waiting.push(delivery)
      else {
        if (!delivery.lock.partition.isQueue) this.#last.add(delivery)
        start(delivery)
      }
    if (this.#waiting.length === 0 || this.#last.size > 0) return
    this.#waiting = this.#waiting.filter(({ lock }) => lock.lost === undefined)
    const suspect = this.#alone ?? this.#waiting.find((delivery) => this.#isSuspect(delivery))
    if (suspect === undefined) {
      this.oneByOne = 0
      this.#endTimer()
      for (const delivery of this.#waiting.splice(0)) start(delivery)
      return
    }
    // A crash would cost each job that this worker holds an attempt.
    this.giveBack((delivery) => delivery !== suspect && delivery.lock.partition.isQueue)
    if (this.#alone === undefined) this.#startAlone(suspect)
  }

  #isSuspect({ deliveryCount, lock }: LockedRecord): boolean {
    if (deliveryCount < Math.max(2, Math.min(suspectFromAttempt, this.host.attempts.count))) return false
    return lock.partition.isQueue ? lock.wasInterrupted : this.oneByOne > 0
  }

  #startAlone(suspect: LockedRecord): void {
    const { member, aloneMs, hasJobStartedAfter, start } = this.host
    const { clock, timers } = member.env
    const isCalm = member.isQuiet && member.isAcknowledged && !hasJobStartedAfter(clock.monotonicMs() - aloneMs)
    if (!isCalm && !this.#hasWaited) {
      this.#timer ??= timers.after(aloneMs, () => {
        this.#hasWaited = true
        member.stir()
      })
      return
    }
    this.#endTimer()
    this.#timer = timers.after(aloneMs, () => this.ended(suspect))
    this.#waiting = this.#waiting.filter((delivery) => delivery !== suspect)
    this.#alone = suspect
    this.oneByOne = suspect.lock.partition.isQueue ? 1 : this.oneByOne - 1
    start(suspect)
  }

  ended(delivery: LockedRecord): void {
    this.#last.delete(delivery)
    if (this.#alone === delivery) {
      this.#alone = undefined
      this.#endTimer()
    }
    this.host.member.stir()
  }

  #endTimer(): void {
    this.#timer?.cancel()
    this.#timer = undefined
    this.#hasWaited = false
  }

  giveBack(isChosen: (delivery: LockedRecord) => boolean): void {
    for (const delivery of this.#waiting) if (isChosen(delivery)) delivery.lock.acknowledge(Ack.giveBack)
    this.#waiting = this.#waiting.filter((delivery) => !isChosen(delivery))
  }

  close(): void {
    this.giveBack(() => true)
    this.#endTimer()
  }
}
