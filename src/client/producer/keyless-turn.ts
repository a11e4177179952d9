/**
 * Chooses the partition for the records without a key of one topic. The partitions with a leader take turns.
 *
 * A turn ends with a full batch, or with the batch in which it has reached its size, so that no batch is cut short.
 * Source: KIP-794.
 */
import type { Random } from "../../core/env/env.js"
import type { PartitionView } from "../cluster/cluster.js"

/** The size of a turn. It is independent of `batchBytes`, because a light stream never fills a batch. */
export const keylessTurnBytes: number = 16 << 10
/** Counted for each record beside its value, so that empty records end a turn too. */
const recordOverheadBytes = 64

export class KeylessTurn {
  /** -1: no turn has begun. */
  partition = -1
  #leftBytes = 0
  /** The `order` of the batch that has got the last record. */
  #batch = -1

  constructor(
    private readonly random: Random,
    private readonly turnBytes: number,
    /** Returns the `order` of the batch that gets the next record of a partition. */
    private readonly batchOf: (partition: number) => number,
  ) {}

  /** Returns the partition of the next record. */
  take(partitions: readonly PartitionView[], valueLength: number): number {
    const last = this.#batch
    if (this.partition >= 0) this.#batch = this.batchOf(this.partition)
    if ((this.#leftBytes <= 0 && this.#batch !== last) || this.partition < 0 || this.partition >= partitions.length) {
      this.#begin(partitions)
      this.#batch = this.batchOf(this.partition)
    }
    this.#leftBytes -= valueLength + recordOverheadBytes
    return this.partition
  }

  /** A batch of this partition is full. */
  filled(partition: number): void {
    if (partition === this.partition) this.#leftBytes = 0
  }

  /** The first turn is chosen at random, so that producers with few records use different partitions. */
  #begin(partitions: readonly PartitionView[]): void {
    const { length } = partitions
    const next = this.partition < 0 ? this.random.int(length) : this.partition + 1
    let skipped = 0
    while (skipped < length && (partitions[(next + skipped) % length]?.leaderId ?? -1) < 0) skipped++
    this.partition = (next + skipped) % length
    this.#leftBytes = this.turnBytes
  }
}
