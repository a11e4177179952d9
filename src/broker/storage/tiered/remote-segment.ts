/** Describes a part of a log that is one object in the object store, and gives the keys of these objects. */
import type { LeaderEpoch, Offset, Uuid } from "../../../core/base/ids.js"
import type { EpochEntry } from "../log/leader-epoch-cache.js"
import { segmentName } from "../segment/segment.js"

/** Kafka's numbers. A segment only moves to higher states. Only a copied one is read. */
export const segmentStates = { none: -1, copying: 0, copied: 1, deleting: 2, deleted: 3 } as const

/** Where the indexes and the footer are in an object. Known when the object is written. */
export interface TrailerPlace {
  readonly trailerPosition: number
  readonly trailerBytes: number
  readonly trailerChecksum: number
}

export const noTrailer: TrailerPlace = { trailerPosition: 0, trailerBytes: 0, trailerChecksum: 0 }

export interface RemoteSegment extends TrailerPlace {
  readonly segmentId: Uuid
  readonly state: number
  /** Of the leader that wrote the object. */
  readonly leaderEpoch: LeaderEpoch
  /** The first batch may begin below it. */
  readonly startOffset: Offset
  /** Exclusive. */
  readonly endOffset: Offset
  /** No record has a later one. */
  readonly maxTimestamp: number
  /** Size of the batches. */
  readonly bytes: number
  /** The leader epochs of its records. */
  readonly epochs: readonly EpochEntry[]
  /** It has markers of aborted transactions. */
  readonly hasAborted: boolean
}

export interface RemotePartition {
  readonly topicId: Uuid
  readonly partition: number
}

export interface RemoteObject {
  readonly key: string
  readonly segment: RemoteSegment
}

/**
 * The start of all keys of a partition. `clusterPrefix` has the cluster's id, because a mirrored topic has the same id
 * in two clusters, and these may share a bucket.
 */
export const partitionPrefix = (clusterPrefix: string, { topicId, partition }: RemotePartition): string =>
  `${clusterPrefix}${topicId}/${partition}/`

export const objectOf = (clusterPrefix: string, partition: RemotePartition, segment: RemoteSegment): RemoteObject => ({
  key: `${partitionPrefix(clusterPrefix, partition)}${segmentName(segment.startOffset)}-${segment.leaderEpoch}-${segment.segmentId}.seg`,
  segment,
})

/** An object does not have the bytes that were written. */
export class DamagedObjectError extends Error {
  override name = "DamagedObjectError"
  constructor(key: string, problem: string) {
    super(`the object ${key} is damaged or was replaced: ${problem}`)
  }
}
