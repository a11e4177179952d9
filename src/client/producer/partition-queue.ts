/**
 * The batches of one partition in order: the open one, the full ones and those in flight.
 *
 * Assigns sequence numbers. A batch gets its number when it is first sent and keeps it until its result is known, so
 * that the broker can recognise a repetition. Invariants: batches are sent in the order in which they were filled.
 * While a batch must be sent again, no later batch is sent. No number is used twice in an epoch, and batches without a
 * number follow all batches that have one.
 */
import type { Lane as ConnectionLane } from "../cluster/cluster.js"
import { sequencePlus } from "../../core/protocol/sequences.js"
import type { ProducerBatch } from "./producer-batch.js"

export interface ProducerIdentity {
  readonly producerId: number
  /** The first epoch. Each partition increases its own epoch from there, except in transactions. */
  readonly producerEpoch: number
  /** The identity belongs to a transactional id. Its coordinator assigns each epoch, as a new identity. */
  readonly isTransactional?: boolean
}

export const producerEpochMax = 0x7fff

/** One of the connections to a broker. */
export interface Lane {
  readonly leaderId: number
  readonly connection: ConnectionLane
  /** Requests in flight. */
  requests: number
}

/** What a leader has reported about its log when it stored a batch. */
export interface ReportedLog {
  readonly logStartOffset: number
  /** The timestamps of the records are the broker's time. */
  readonly hasAppendTime: boolean
}

export class PartitionQueue {
  /** The batch to which records are added. */
  open: ProducerBatch | undefined
  /** The size up to which it may grow, and the size that the one before it has reached. */
  openBytesMax = 0
  lastBytes = 0
  /** Batches that are full or must be sent again, in order. */
  readonly ready: ProducerBatch[] = []
  /** Batches in flight, in order. */
  readonly inFlight: ProducerBatch[] = []
  /** No batch is sent before this monotonic time. */
  blockedUntilMs = 0
  /** Why the last attempt of a batch has failed, until one is delivered. It also delays the batches behind it. */
  problem: string | undefined
  /** The connection on which the last batch was sent. */
  lane: Lane | undefined
  /**
   * When the last batch of the current epoch was stored. Before the first one, and after a long pause, the broker has
   * no sequence to compare with: if it refused a batch, it would accept the next one as the first. So no other batch
   * may be in flight together with that one.
   */
  storedMs = Number.NEGATIVE_INFINITY
  /** A batch of the current epoch was given up but may still be stored. Then the batches after it can be stored too. */
  mayGapClose = false
  /** The topic has refused a batch because of its size. */
  refusesLargeBatches = false
  /** From the response for the last stored batch. */
  log: ReportedLog | undefined
  #identity: ProducerIdentity | undefined
  #producerEpoch = -1
  #nextSequence = 0
  /** The current epoch assigns no more numbers. The next batch without a number starts a new epoch. */
  #isEpochOver = false
  /**
   * The batch of this `order` will never be stored. The broker refuses all batches with higher numbers in the current
   * epoch.
   */
  #gapAt = Number.POSITIVE_INFINITY
  /** Number of batches that were sent so far. */
  #sent = 0

  constructor(
    readonly topic: string,
    readonly partition: number,
  ) {}

  get isEmpty(): boolean {
    return this.open === undefined && this.ready.length === 0 && this.inFlight.length === 0
  }

  get isRetrying(): boolean {
    return this.ready.length > 0 && this.ready[0]!.attempts > 0
  }

  /**
   * Number of batches that were sent since the oldest one in flight, including that one. Its response may be lost while
   * later batches are acknowledged by another leader. A broker recognises repetitions only among the last five batches
   * of a producer and treats older ones as errors in the sequence.
   */
  get span(): number {
    const oldest = this.inFlight.reduce((least, { place }) => Math.min(least, place), this.#sent)
    return this.#sent - oldest
  }

  /** The next batch to send. */
  get next(): ProducerBatch | undefined {
    return this.ready[0] ?? this.open
  }

  /** The open batch gets no more records. */
  closeOpen(): void {
    this.lastBytes = this.open!.bytes
    this.ready.push(this.open!)
    this.open = undefined
  }

  /**
   * Removes the next batch from the queue. `identity` is undefined if the producer is not idempotent. Returns undefined
   * if the batch must wait until all batches of the previous epoch have a result.
   */
  take(identity: ProducerIdentity | undefined): ProducerBatch | undefined {
    const batch = this.next!
    if (identity !== undefined && batch.baseSequence < 0 && !this.#number(batch, identity)) return undefined
    if (this.ready.length === 0) this.closeOpen()
    this.ready.shift()
    if (batch.attempts++ === 0) batch.place = this.#sent++
    this.inFlight.push(batch)
    return batch
  }

  #number(batch: ProducerBatch, identity: ProducerIdentity): boolean {
    const { producerId, producerEpoch, isTransactional = false } = identity
    const isOther = this.#identity !== identity
    if (isOther || this.#isEpochOver) {
      if (this.inFlight.length > 0 || (isTransactional && !isOther)) return false
      this.#producerEpoch = isOther ? producerEpoch : this.#producerEpoch + 1
      this.#identity = identity
      this.#isEpochOver = this.mayGapClose = false
      this.storedMs = Number.NEGATIVE_INFINITY
      this.#gapAt = Number.POSITIVE_INFINITY
      this.#nextSequence = 0
    }
    batch.number(producerId, this.#producerEpoch, this.#nextSequence)
    this.#nextSequence = sequencePlus(this.#nextSequence, batch.count)
    return true
  }

  hasNumbersOf(identity: ProducerIdentity | undefined): boolean {
    return this.#identity === identity
  }

  /** A new epoch is needed, but the producer id has no more epochs. */
  hasUsedUp(identity: ProducerIdentity | undefined): boolean {
    return this.#isEpochOver && this.#producerEpoch >= producerEpochMax && this.#identity === identity
  }

  /** The batch has a response, or will have none. Returns false if it was given up in the meantime. */
  landed(batch: ProducerBatch): boolean {
    const at = this.inFlight.indexOf(batch)
    if (at < 0) return false
    this.inFlight.splice(at, 1)
    return true
  }

  /** Whether no batch before it is without a result. */
  isFirst(batch: ProducerBatch): boolean {
    const isBefore = (other: ProducerBatch): boolean => other.order < batch.order
    return !this.inFlight.some(isBefore) && !this.ready.some(isBefore)
  }

  /** Returns a batch to its place among the waiting batches. */
  putBack(batch: ProducerBatch): void {
    let at = 0
    while (at < this.ready.length && this.ready[at]!.order < batch.order) at++
    this.ready.splice(at, 0, batch)
    if (batch.order > this.#gapAt) batch.forgetNumber()
  }

  /**
   * The batch will not be sent again with its number, and the number is never used for another batch.
   *
   * If the batch may be stored, the next number is not known. So later batches start a new epoch, and batches that were
   * already sent keep their numbers until a broker has responded. If the batch can never be stored, the broker also
   * refuses all batches with higher numbers, even those whose response was lost. So they get new numbers.
   */
  numberIsOver(batch: ProducerBatch): void {
    if (batch.baseSequence < 0) return
    this.#isEpochOver = true
    if (batch.isInDoubt) {
      this.mayGapClose = true
      return
    }
    this.#gapAt = Math.min(this.#gapAt, batch.order)
    for (const each of this.ready) if (each.order > batch.order) each.forgetNumber()
  }

  /** Removes a batch that is not in flight. Its number is never used again. */
  remove(batch: ProducerBatch): void {
    if (this.open === batch) this.open = undefined
    else this.ready.splice(this.ready.indexOf(batch), 1)
    this.numberIsOver(batch)
  }

  /** The oldest batch that is not in flight and has not expired. */
  get nextUnexpired(): ProducerBatch | undefined {
    return this.ready.find(({ isExpired }) => !isExpired) ?? this.open
  }

  /** Removes and returns the batches that are not in flight. */
  takeUnsent(): ProducerBatch[] {
    const taken = [...this.ready, ...(this.open === undefined ? [] : [this.open])]
    this.ready.length = 0
    this.open = undefined
    return taken
  }

  /** Removes and returns all batches. */
  takeAll(): ProducerBatch[] {
    return [...this.inFlight.splice(0), ...this.takeUnsent()]
  }
}
