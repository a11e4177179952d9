/**
 * Declares the order in which a share partition delivers its records: `log-order.ts`, or `priority-order.ts` in a queue
 * with priorities.
 *
 * An order offers the records for a fetch and reads them. Their states are in the window, so an order stores nothing,
 * and another one can replace it at any time.
 */
import type { Offset } from "../../core/base/ids.js"
import type { Env } from "../../core/env/env.js"
import type { ErrorCode } from "../../core/protocol/errors.js"
import type { Partition } from "../replication/partition.js"
import type { ShareSettings } from "../requests/share-settings.js"
import type { AcquiredRange, Demand } from "./acquisition.js"
import type { ChunkReader } from "./chunk-reader.js"
import type { ReadyLevel } from "./job-choice.js"
import type { ReadyJobs } from "./job-order.js"
import type { Lock, Run } from "./runs.js"
import type { StateBatch } from "./state-client.js"

/** How many jobs the rules of a queue let a fetch get now, and below which offset. */
export interface Allowance {
  readonly jobs: number
  readonly end: Offset
}

/** What an order uses of its share partition. */
export interface OrderHost {
  readonly env: Env
  readonly partition: Partition
  readonly chunks: ChunkReader
  endOffset(settings: ShareSettings): Offset
  allowance(): Allowance
  /** To be called after an acquisition. It can make further records ready. */
  plan(): void
  onBroken(error: unknown): void
}

/** What a fetch asks of one partition. */
export interface Wanted {
  readonly maxRecords: number
  readonly maxBytes: number
  readonly minBytes: number
  /** See `Demand`. */
  readonly chosen: readonly Offset[] | undefined
}

/** The bytes that a response has left. Its first batch may exceed them. */
export interface Room {
  readonly maxBytes: number
  readonly isFirst: boolean
}

export interface Acquired {
  readonly ranges: readonly AcquiredRange[]
  readonly count: number
  readonly records: Buffer
}

/** The window reports its changes with these calls. They must not change the window. */
export interface WindowListener {
  /** The records wait for the time of the batch. `keepsTurn`: their delivery has ended without a result. */
  waits(batch: StateBatch, keepsTurn: boolean): void
  /** A member is about to get the records, or has them from before this order. */
  acquiring(run: Run): void
  /** The lock of the records has ended. */
  unlocked(run: Run): void
  /** A waiting job returns to the window. */
  recalled(offset: Offset): void
  finished(first: Offset, last: Offset): void
}

export interface DeliveryOrder extends WindowListener {
  /** A record that the window knows could be delivered now. */
  readonly hasReady: boolean
  /** For a partition without unseen records: its jobs are held back only for a moment, and keep their places. */
  readonly resumesSoon: boolean
  /** Makes waiting records ready whose time has come. Returns the milliseconds until more can be. */
  advance(wallMs: number, endOffset: Offset): number
  /** At most so many records may be acquired now. 0: there is none. */
  unseen(settings: ShareSettings): number
  /** What a fetch may choose from, with `job-choice.ts`. Undefined: the order has only one sequence. */
  levels(): Iterator<ReadyLevel, undefined> | undefined
  /**
   * For a partition with unseen records: reads them, unless enough of them are in memory. A read that gets no records
   * resolves with a code.
   */
  prepare(wanted: Wanted, settings: ShareSettings): Promise<ErrorCode | undefined> | undefined
  /** For a partition with unseen records: the bytes in memory from the next one on. Infinite: the log has more. */
  preparedBytes(settings: ShareSettings): number
  /**
   * Acquires prepared records. The result has no ranges if all of them were skipped. Undefined: the next record is not
   * in memory, or its batch does not fit into the room.
   */
  acquire(demand: Demand, room: Room, settings: ShareSettings, lock: Lock): Acquired | undefined
  /** The `max` best priorities and the `max` largest tenants. Undefined: the order does not know them. */
  readyJobs(max: number): ReadyJobs | undefined
  /** Frees what it has read. */
  stop(): void
}
