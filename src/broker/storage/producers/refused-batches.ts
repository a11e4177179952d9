/**
 * Keeps the records of an idempotent producer in order after one of its batches was refused for a time, for example
 * because the disk was full or the partition had no leader.
 *
 * The rule: a later batch must not be stored before an earlier one that was refused, because the producer sends the
 * earlier one again. Two questions follow from it. They have separate memories, because these end at different times:
 *
 * - Which batch must come first? Each partition remembers this until the batch arrives, on any connection
 *   (`AwaitedBatches`). `AbsentPartitions` does it for partitions that this broker does not have yet.
 * - Which error does a refused batch get? Each connection remembers its refused batches (`RefusedBatches`). A client
 *   that connects again may not have received the earlier errors, so it must get them once more.
 */
import {
  batchBaseSequence,
  batchLastSequence,
  batchProducerEpoch,
  batchProducerId,
} from "../../../core/protocol/batch-header.js"
import { Errors } from "../../../core/protocol/errors.js"
import { hasSequence, isLaterSequence, isSequenceBetween, sequencePlus } from "../../../core/protocol/sequences.js"

/** Producers remembered per partition. The one that was added first is removed first. */
export const awaitedProducersMax = 1024
/** Partitions remembered that this broker does not have. The one that was added first is removed first. */
export const absentPartitionsMax = 256
/** Runs of refused batches remembered per connection. The oldest is removed first. */
export const refusedRunsMax = 1024

/** With these errors, a producer sends the same batch again. */
const temporaryErrors: ReadonlySet<number> = new Set([
  Errors.NOT_LEADER_OR_FOLLOWER,
  Errors.NOT_ENOUGH_REPLICAS,
  Errors.UNKNOWN_TOPIC_OR_PARTITION,
  Errors.UNKNOWN_TOPIC_ID,
  Errors.KAFKA_STORAGE_ERROR,
  Errors.REPLICA_NOT_AVAILABLE,
  Errors.LEADER_NOT_AVAILABLE,
  // The previous transaction has not ended.
  Errors.CONCURRENT_TRANSACTIONS,
])

export interface AwaitedBatch {
  readonly producerEpoch: number
  readonly sequence: number
}

/**
 * The first refused batch of each producer that a partition does not know.
 *
 * A log refuses later batches of a producer that it knows, because their sequence numbers leave a gap. But a producer
 * that it does not know may continue with any number, because its records may have expired. Kafka remembers refused
 * batches only for transactions (VerificationStateEntry, KIP-890).
 */
export class AwaitedBatches {
  readonly #batches = new Map<number, AwaitedBatch>()

  get size(): number {
    return this.#batches.size
  }

  /** The batch was refused or its append was undone. Of several batches, the one with the smallest number counts. */
  awaitFrom(producerId: number, producerEpoch: number, sequence: number): void {
    const known = this.#batches.get(producerId)
    if (known !== undefined && known.producerEpoch > producerEpoch) return
    if (known?.producerEpoch === producerEpoch && !isLaterSequence(known.sequence, sequence)) return
    this.#batches.delete(producerId)
    this.#batches.set(producerId, { producerEpoch, sequence })
    if (this.#batches.size > awaitedProducersMax) this.#batches.delete(this.#batches.keys().next().value!)
  }

  /** The sequence number that must come before this batch. Undefined: the batch may be appended. */
  missingBefore(bytes: Uint8Array, at: number): number | undefined {
    const known = this.#batches.get(batchProducerId(bytes, at))
    if (known === undefined || known.producerEpoch !== batchProducerEpoch(bytes, at)) return undefined
    return isLaterSequence(batchBaseSequence(bytes, at), known.sequence) ? known.sequence : undefined
  }

  arrived(producerId: number): void {
    this.#batches.delete(producerId)
  }

  clear(): void {
    this.#batches.clear()
  }

  /** Adds the entries of `other`. */
  include(other: AwaitedBatches): void {
    for (const [producerId, { producerEpoch, sequence }] of other.#batches)
      this.awaitFrom(producerId, producerEpoch, sequence)
  }

  /** Replaces the entries with those of another replica of the same log. */
  replaceWith(other: AwaitedBatches): void {
    this.#batches.clear()
    for (const [producerId, batch] of other.#batches) this.#batches.set(producerId, batch)
  }
}

/**
 * The awaited batches of partitions that this broker does not have yet. A client may know a new leader earlier than the
 * leader does.
 *
 * The values come from clients and are not verified. They only delay later batches until the first one arrives.
 */
export class AbsentPartitions {
  readonly #awaited = new Map<string, AwaitedBatches>()

  /** `topic`: name or id, as the client sent it. */
  awaitedOf(topic: string, partition: number): AwaitedBatches {
    const key = `${topic}/${partition}`
    let awaited = this.#awaited.get(key)
    if (awaited === undefined) {
      this.#awaited.set(key, (awaited = new AwaitedBatches()))
      if (this.#awaited.size > absentPartitionsMax) this.#awaited.delete(this.#awaited.keys().next().value!)
    }
    return awaited
  }

  /** The partition is here now: returns and forgets what its log must wait for. */
  take(topic: string, partition: number): AwaitedBatches | undefined {
    const key = `${topic}/${partition}`
    const awaited = this.#awaited.get(key)
    this.#awaited.delete(key)
    return awaited
  }
}

/** A partition of this broker that has refused a batch. */
export interface RefusingPartition {
  /** Later batches of the producer must wait until this one is sent again. */
  awaitAgain(batch: Buffer): void
  /** Whether earlier batches may still come from the previous leader. */
  isAheadOfTurn(batch: Buffer): boolean
}

/** Batches of one producer that follow each other without a gap and were refused with the same error. */
interface RefusedRun {
  readonly producerEpoch: number
  readonly errorCode: number
  readonly firstSequence: number
  /** The sequence number after the last batch. */
  readonly nextSequence: number
}

/**
 * The refused batches of one connection.
 *
 * The sequence number of a batch behind a refused one is too high. Kafka returns OUT_OF_ORDER_SEQUENCE_NUMBER.
 * librdkafka then starts a new producer epoch and sends all unacknowledged batches of all partitions again, so some are
 * stored twice (librdkafka issue 4953). Here, such a batch gets the temporary error of the refused one, once. If the
 * first batch that reaches a new leader has a sequence number that is too high, it also gets a temporary error once.
 * The producer then repeats the batches in order. If the gap remains, the error is Kafka's.
 */
export class RefusedBatches {
  readonly #runs = new Map<string, RefusedRun>()

  constructor(private readonly absent: AbsentPartitions) {}

  /** `state`: the state of the connection. */
  static of(state: Record<string, unknown>, absent: AbsentPartitions): RefusedBatches {
    return (state.refusedBatches ??= new RefusedBatches(absent)) as RefusedBatches
  }

  /** `topic`: name or id, as the client sent it. */
  appended(topic: string, partition: number, batch: Buffer): void {
    if (this.#runs.size > 0) this.#runs.delete(runKey(topic, partition, batchProducerId(batch)))
  }

  /** The batch that this connection must send again. The partition forgets it if it refuses very many producers. */
  awaitedOf(topic: string, partition: number, producerId: number): AwaitedBatch | undefined {
    const run = this.#runs.get(runKey(topic, partition, producerId))
    return run && { producerEpoch: run.producerEpoch, sequence: run.firstSequence }
  }

  /**
   * Remembers a batch that was refused with `errorCode`, and returns the error for the client. `records` is not
   * validated. `home`: the partition, if this broker has it.
   */
  refused(
    topic: string,
    partition: number,
    records: Buffer | null,
    errorCode: number,
    home: RefusingPartition | undefined,
  ): number {
    if (!hasSequence(records)) return errorCode
    const producerId = batchProducerId(records)
    const producerEpoch = batchProducerEpoch(records)
    const sequence = batchBaseSequence(records)
    if (home === undefined) this.absent.awaitedOf(topic, partition).awaitFrom(producerId, producerEpoch, sequence)
    else if (temporaryErrors.has(errorCode)) home.awaitAgain(records)

    const key = runKey(topic, partition, producerId)
    const known = this.#runs.get(key)
    const run = known?.producerEpoch === producerEpoch ? known : undefined
    const nextSequence = sequencePlus(batchLastSequence(records), 1)
    const isOutOfOrder = errorCode === Errors.OUT_OF_ORDER_SEQUENCE_NUMBER
    if (isOutOfOrder && run?.nextSequence === sequence) {
      this.#runs.set(key, { ...run, nextSequence })
      return run.errorCode
    }
    const wasRefused = run !== undefined && isSequenceBetween(sequence, run.firstSequence, run.nextSequence)
    const isEarly = isOutOfOrder && !wasRefused && home?.isAheadOfTurn(records) === true
    const returned = isEarly ? Errors.NOT_ENOUGH_REPLICAS : errorCode
    if (!temporaryErrors.has(returned)) return returned
    this.#runs.delete(key)
    this.#runs.set(key, { producerEpoch, errorCode: returned, firstSequence: sequence, nextSequence })
    if (this.#runs.size > refusedRunsMax) this.#runs.delete(this.#runs.keys().next().value!)
    return returned
  }
}

const runKey = (topic: string, partition: number, producerId: number): string => `${topic}/${partition}/${producerId}`
