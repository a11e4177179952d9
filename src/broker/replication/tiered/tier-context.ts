/** What the parts of tiered storage on one broker share: store, metadata, settings, counts and reports. */
import type { Offset, Uuid } from "../../../core/base/ids.js"
import { DiskError, type Env } from "../../../core/env/env.js"
import { type ObjectStore, ObjectStoreError } from "../../../core/env/objects.js"
import { pause } from "../../../core/env/waiting.js"
import type { CleanupGate } from "../../storage/deletion/cleanup-gate.js"
import { DamagedSegmentError } from "../../storage/tiered/object-content.js"
import type { ObjectReader } from "../../storage/tiered/object-reader.js"
import {
  DamagedObjectError,
  objectOf,
  type RemoteObject,
  type RemoteSegment,
} from "../../storage/tiered/remote-segment.js"
import type { Partition } from "../partition.js"
import type { SegmentLists } from "./segment-lists.js"
import type { Activity, TieredReplica } from "./tiered-replica.js"

/** Limits bytes per second. */
export interface Quota {
  /** Time until more bytes may be used. */
  waitMs(): number
  take(bytes: number): void
}

export interface TierOptions {
  readonly env: Env
  readonly store: ObjectStore
  readonly reader: ObjectReader
  readonly lists: SegmentLists
  readonly gate: CleanupGate
  /** See `partitionPrefix`. */
  readonly clusterPrefix: string
  /** An object is deleted no earlier than this after the decision. */
  readonly deleteDelayMs: number
  readonly intervalMs: () => number
  readonly copyQuota: Quota
  readonly fetchQuota: Quota
  readonly partitions: () => Iterable<Partition>
  /** Whether the topic has switched tiered storage off, and wants its remote records deleted. */
  readonly isSwitchedOff: (topic: string) => boolean
  /** The cluster was restored from the store, and the original may still use it. */
  readonly isReadOnly: () => boolean
  readonly trustedWallMs: () => number
  /** Resolves with true when the log start offset is on the disk. */
  readonly checkpointLogStart: (partition: Partition) => Promise<boolean>
}

/** The same problem of a broker is logged once in this time. */
const logIntervalMs = 60_000

export class TierContext {
  readonly counts = { copiedBytes: 0, copiedSegments: 0, readBytes: 0 }
  readonly errors: Record<Activity, number> = { metadata: 0, copy: 0, read: 0, verify: 0 }
  readonly #loggedMs = new Map<string, number>()

  constructor(readonly options: TierOptions) {}

  objectOf({ partition }: TieredReplica, segment: RemoteSegment): RemoteObject {
    return objectOf(this.options.clusterPrefix, partition, segment)
  }

  pause(ms: number): Promise<void> {
    return pause(this.options.env.timers, ms)
  }

  /** Runs something that uses the object of a copied segment, and remembers whether the object is usable. */
  async using<T>(replica: TieredReplica, segmentId: Uuid, use: () => Promise<T>): Promise<T> {
    try {
      const result = await use()
      replica.doubted.delete(segmentId)
      return result
    } catch (error) {
      if (isAboutObject(error)) replica.doubted.add(segmentId)
      throw error
    }
  }

  /** Counts and logs a failure, and keeps it for DescribeRemoteLogs. */
  failed(replica: TieredReplica, activity: Activity, error: unknown): void {
    if (error instanceof ObjectStoreError && error.problem === "closed") return
    const isExpected = expectedErrors.some((kind) => error instanceof kind)
    const problem = isExpected ? (error as Error).message : String((error as Error).stack ?? error)
    this.errors[activity]++
    replica.problems.set(activity, problem)
    const { clock, log } = this.options.env
    const kind = `${activity} ${error instanceof ObjectStoreError ? error.problem : (error as Error).name}`
    if (clock.monotonicMs() - (this.#loggedMs.get(kind) ?? Number.NEGATIVE_INFINITY) < logIntervalMs) return
    this.#loggedMs.set(kind, clock.monotonicMs())
    const isPassing = error instanceof MetadataError || (error as ObjectStoreError).problem === "unavailable"
    const message = isExpected ? failures[activity] : unexpectedFailure
    log.log(isPassing ? "warn" : "error", message, { partition: replica.partition.name, problem })
  }
}

export const unexpectedFailure = "tiered storage has an internal error"

const failures: Record<Activity, string> = {
  metadata: "the list of remote segments is not available",
  copy: "a segment was not copied to the object store",
  read: "records cannot be read from the object store",
  verify: "local segments are kept, because their copies cannot be read",
}

/** `__remote_log_metadata` cannot be used now. */
export class MetadataError extends Error {
  override name = "MetadataError"
}

export class MissingSegmentError extends Error {
  override name = "MissingSegmentError"
  constructor(offset: Offset) {
    super(`offset ${offset} is not on the disk, and __remote_log_metadata names no segment with it`)
  }
}

const expectedErrors = [
  ObjectStoreError,
  DiskError,
  DamagedObjectError,
  DamagedSegmentError,
  MetadataError,
  MissingSegmentError,
]

/** The store has answered, and this one object is not as it was written. */
export const isAboutObject = (error: unknown): boolean =>
  error instanceof DamagedObjectError ||
  (error instanceof ObjectStoreError && (error.problem === "missing" || error.problem === "too-short"))

const readsMax = 3

/** Repeats a read before its object counts as missing or damaged, because records are given up then. */
export async function confirmingDamage<T>(read: () => Promise<T>): Promise<T> {
  for (let reads = 1; ; reads++)
    try {
      return await read()
    } catch (error) {
      if (reads === readsMax || !isAboutObject(error)) throw error
    }
}
