/**
 * What a log directory remembers about the broker's last processes, so that the controller can judge its replicas when
 * the broker registers again.
 *
 * The file `broker-lives` has a checksum in its first line and JSON in the second. Apache Kafka ignores it. A process
 * is identified by its incarnation id.
 *
 * The id is on the disk before the broker registers. So a directory that lacks the id that the controller knows is a
 * restored copy, and its replicas are not eligible as leaders. A copy that was made during the same process cannot be
 * distinguished from a crash.
 */
import { type TopicPartition, topicPartitionName, type Uuid } from "../../../core/base/ids.js"
import { crc32c } from "../../../core/base/crc32c.js"

export const lifeRecordFile = "broker-lives"

/** Processes that are remembered until a controller confirms them. Further ones are not stored. */
export const unconfirmedLivesMax = 100
/** Topics that differ from the broker's default. With more, no topic counts as synced. */
export const otherTopicsMax = 1000
/** Partitions that are named as lost. With more, the whole directory counts as lost. */
export const lostPartitionsMax = 10_000

/** The topics whose records are acknowledged only after a sync: all or none, except for the named topics. */
export interface SyncedTopics {
  readonly isSynced: boolean
  readonly otherTopicIds: readonly Uuid[]
}

export interface LifeRecord {
  /**
   * The last process that a controller confirmed, and those after it. Undefined: unknown, because the file was damaged.
   */
  readonly incarnationIds: readonly Uuid[] | undefined
  /** Broker epoch of the confirmed process. -1: there was none. */
  readonly brokerEpoch: number
  /** Undefined: no process has stored it. */
  readonly synced: SyncedTopics | undefined
  /** Partitions whose folders are missing, which no controller knows yet. */
  readonly lost: readonly TopicPartition[]
  /** There are more lost partitions than can be named. */
  readonly lostMore: boolean
}

/** The record of a directory without the file: it is new, or only earlier versions or Apache Kafka have used it. */
export const emptyLifeRecord: LifeRecord = {
  incarnationIds: [],
  brokerEpoch: -1,
  synced: undefined,
  lost: [],
  lostMore: false,
}

/** Adds a process that starts. Returns the same record if it is full. */
export function withLife(record: LifeRecord, incarnationId: Uuid): LifeRecord {
  const { incarnationIds } = record
  if (incarnationIds === undefined || incarnationIds.length > unconfirmedLivesMax) return record
  return { ...record, incarnationIds: [...incarnationIds, incarnationId] }
}

/**
 * The controller has registered this process, and has the information about the earlier ones. All records in the logs
 * are on the disk.
 */
export const confirmedLife = (incarnationId: Uuid, brokerEpoch: number, synced: SyncedTopics): LifeRecord => ({
  ...emptyLifeRecord,
  incarnationIds: [incarnationId],
  brokerEpoch,
  synced,
})

export function withLost(record: LifeRecord, found: readonly TopicPartition[]): LifeRecord {
  const known = new Set(record.lost.map(({ topic, partition }) => topicPartitionName(topic, partition)))
  const lost = [
    ...record.lost,
    ...found.filter(({ topic, partition }) => !known.has(topicPartitionName(topic, partition))),
  ]
  return lost.length > lostPartitionsMax ? { ...record, lost: [], lostMore: true } : { ...record, lost }
}

export const isSynced = ({ isSynced, otherTopicIds }: SyncedTopics, topicId: Uuid): boolean =>
  isSynced !== otherTopicIds.includes(topicId)

/** A topic counts as synced only if both arguments say so. */
export function syncedInBoth(a: SyncedTopics, b: SyncedTopics): SyncedTopics {
  if (a.isSynced && b.isSynced) return boundedTopics(true, [...new Set([...a.otherTopicIds, ...b.otherTopicIds])])
  const [weak, other] = a.isSynced ? [b, a] : [a, b]
  return boundedTopics(
    false,
    weak.otherTopicIds.filter((topicId) => isSynced(other, topicId)),
  )
}

/** With too many exceptions, no topic counts as synced. */
export const boundedTopics = (isSynced: boolean, otherTopicIds: readonly Uuid[]): SyncedTopics =>
  otherTopicIds.length > otherTopicsMax ? { isSynced: false, otherTopicIds: [] } : { isSynced, otherTopicIds }

export const sameTopics = (a: SyncedTopics, b: SyncedTopics): boolean =>
  a.isSynced === b.isSynced &&
  a.otherTopicIds.length === b.otherTopicIds.length &&
  a.otherTopicIds.every((topicId) => b.otherTopicIds.includes(topicId))

const version = 1

export function encodeLifeRecord(record: LifeRecord): Buffer {
  const content = JSON.stringify({ version, ...record, incarnationIds: record.incarnationIds ?? null })
  return Buffer.from(`${checksum(content)}\n${content}\n`)
}

/** A damaged file or one of a later version yields an unknown record. */
export function decodeLifeRecord(bytes: Buffer): LifeRecord {
  const [storedChecksum, content = ""] = bytes.toString("utf8").split("\n")
  const unknown = { ...emptyLifeRecord, incarnationIds: undefined }
  if (storedChecksum !== checksum(content)) return unknown
  const { version: written, ...record } = JSON.parse(content) as LifeRecord & { version: number }
  return written === version
    ? { ...emptyLifeRecord, ...record, incarnationIds: record.incarnationIds ?? undefined }
    : unknown
}

const checksum = (content: string): string => (crc32c(Buffer.from(content)) >>> 0).toString(16)
