/**
 * Decides how large the reserve of a log directory is, and who may use how much of the disk.
 *
 * The room of a directory is its free space plus the bytes that its reserve holds. Limits are multiples of the full
 * size of the reserve.
 */
import { batchBytes, isControlBatch } from "../../../core/protocol/batch-header.js"
import { partitionMetadataFile } from "../files/checkpoint-files.js"
import { cleanedSuffix } from "../segment/segment.js"

const [KiB, MiB] = [1024, 1024 * 1024]

/** The reserve shrinks by multiples of this size. */
export const pieceBytes = 16 * KiB

/**
 * A tenth of a small disk, 64 MiB from 640 MiB to 256 GiB, and 1 GiB from 4 TiB on. The `directories` of a process may
 * be on one disk, so they share the tenth.
 */
export function defaultReserveBytes(diskBytes: number, directories = 1): number {
  const bytes = Math.min(diskBytes / 10 / directories, Math.max(64 * MiB, diskBytes / 4096), 1024 * MiB)
  return bytes - (bytes % pieceBytes)
}

/** The kinds of appends, in the order in which a disk that fills up refuses them. */
export const ranks = { producer: 0, follower: 1, coordinator: 2, metadata: 3 } as const
export type Rank = (typeof ranks)[keyof typeof ranks]

/** The limits of the room for each rank. Only the disk itself refuses metadata. */
export const roomLimits = [
  { refusedBelow: 2, resumesAt: 2.5 },
  { refusedBelow: 1.125, resumesAt: 1.5 },
  { refusedBelow: 0.25, resumesAt: 0.3125 },
  { refusedBelow: Number.NEGATIVE_INFINITY, resumesAt: 0 },
] as const

const topicRanks: ReadonlyMap<string, Rank> = new Map([
  ["__consumer_offsets", ranks.coordinator],
  ["__transaction_state", ranks.coordinator],
  ["__share_group_state", ranks.coordinator],
  ["__idempotency_keys", ranks.coordinator],
  // An upload needs records here before it frees any space.
  ["__remote_log_metadata", ranks.metadata],
  ["__cluster_metadata", ranks.metadata],
])

export const rankOfTopic = (topic: string): Rank => topicRanks.get(topic) ?? ranks.producer

/** Markers in the topics of users end transactions, so they have the rank of coordinators. */
export function rankOfAppend(topic: string, bytes: Buffer, isCopy: boolean): Rank {
  const rank = topicRanks.get(topic)
  if (rank !== undefined) return rank
  for (let at = 0; at < bytes.length; at += batchBytes(bytes, at))
    if (!isControlBatch(bytes, at)) return isCopy ? ranks.follower : ranks.producer
  return ranks.coordinator
}

/** The share of the reserve that a change of this file or folder must leave. `name` is relative to the directory. */
export function keptShare(name: string): number {
  const [, topic, file] = /^([^/]+)-\d+(?:\.\w+-future)?(?:\/(.+))?$/.exec(name) ?? []
  // Checkpoints, the journal, and the new names of deleted folders.
  if (topic === undefined || topic === "__cluster_metadata") return 0
  const isOfUsers = rankOfTopic(topic) === ranks.producer
  if (isOfUsers && file?.endsWith(cleanedSuffix)) return 1
  const isNewLog = file === undefined || file.startsWith(partitionMetadataFile)
  return isOfUsers && isNewLog ? 0.75 : 0.125
}
