/**
 * The mirrors in the cluster's metadata: their definitions, their topics and the state of each partition.
 *
 * They are stored as ConfigRecords with resource types of their own, which Apache Kafka skips. Only this module knows
 * that form. Source: KIP-1279 for the states.
 */
import { type LeaderEpoch, type Offset, type Uuid, zeroUuid } from "../../core/base/ids.js"
import { PersistentMap } from "../../core/base/persistent-map.js"
import type { MirrorState } from "../../core/protocol/mirror-states.js"
import type { MetadataImage, TopicImage } from "./image.js"
import type { MetadataRecord, ValueOf } from "./records.js"

export { type MirrorState, mirrorStates } from "../../core/protocol/mirror-states.js"

export interface Mirror {
  readonly name: string
  /** With secrets. The same object as long as no setting changes. */
  readonly settings: ReadonlyMap<string, string>
  /** What the copying of metadata must remember. */
  readonly values: PersistentMap<string>
}

/** The values of a mirror with this prefix tell the operator what a fail-back has replaced or left. */
export const failBackNotePrefix = "note:"

/**
 * The value with this name is the wall time at which the settings of the source's topics were last read. A value with
 * this prefix and the name of a topic says that the topic was left out then.
 */
export const settingsReadKey = "settings-read:"

/** A topic that is mirrored, was mirrored, or is read-only. */
export interface TopicMirror {
  /** Empty: its mirror was deleted, or it never had one. */
  readonly mirror: string
  /** The zero UUID if the source has no topic ids. Otherwise it equals the id here. */
  readonly sourceTopicId: Uuid
  /** Ids of the clusters that the records come from. The first is the source. */
  readonly chain: readonly string[]
  /** The partitions from this index on were added after the stop. */
  readonly partitions: number
  readonly atSource: "present" | "deleted" | "recreated"
  /** It refuses writes without being mirrored. */
  readonly isReadOnly: boolean
  /** Differs each time that a mirror creates the topic, which has the same id each time. Zero: a user created it. */
  readonly creationId: Uuid
  /** The topic had records before its mirror began. It keeps its retention, and saves each record that it removes. */
  readonly isFailBack: boolean
}

/** The records below `offset` were copied from this cluster. `epoch` is that of the last one. */
export interface LastMirrored {
  readonly clusterId: string
  readonly epoch: LeaderEpoch
  readonly offset: Offset
}

export const remarkLengthMax = 1000

export interface PartitionMirror {
  /** EPOCH_FENCING is never stored: an epoch is raised in one decision. */
  readonly state: MirrorState
  /** Increases with each change. */
  readonly stateEpoch: number
  /** The state in which the partition continues after a pause or a failure. */
  readonly activeState: "LOG_ALIGNMENT" | "ULE_RECOVERY" | "MIRRORING"
  /** The alignment removes all records. */
  readonly startsAgain: boolean
  /** The copy has started again, and has not caught up since. */
  readonly isRepeated: boolean
  /** The first leader epoch after the stop. All mirrored records have a lower one. -1: not stopped. */
  readonly stopEpoch: LeaderEpoch
  readonly lastMirrored: LastMirrored | null
  /** The source had deleted records below it before they were copied. -1: this has not happened. */
  readonly gapEndOffset: Offset
  /** The partition lacks no deletion from before this wall time. Stored only for compacted topics. -1: none. */
  readonly caughtUpAtMs: number
  /** The source's leader epoch in which the copy of a compacted partition began. -1: it has caught up since. */
  readonly firstCopyEpoch: LeaderEpoch
  /** The fail-back has removed the records from this offset on. -1: none. */
  readonly removedFromOffset: Offset
  /** The running alignment keeps the records below this offset. 0: none. -1: not decided. */
  readonly keptEndOffset: Offset
  /** Why the partition is FAILED. */
  readonly failure: string | null
  /** Which records are missing or were removed. */
  readonly remark: string | null
}

interface PartitionMirrors {
  /** By index. A partition without an entry has `newPartitionMirror`. */
  readonly states: PersistentMap<PartitionMirror>
  readonly stopped: number
}

export interface MirrorsImage {
  /** By name. */
  readonly definitions: PersistentMap<Mirror>
  /** By topic id, as is `partitions`. */
  readonly topics: PersistentMap<TopicMirror>
  readonly partitions: PersistentMap<PartitionMirrors>
}

export const noMirrors: MirrorsImage = {
  definitions: PersistentMap.empty(),
  topics: PersistentMap.empty(),
  partitions: PersistentMap.empty(),
}

export const ordinaryTopic: TopicMirror = {
  mirror: "",
  sourceTopicId: zeroUuid,
  chain: [],
  partitions: 0,
  atSource: "present",
  isReadOnly: false,
  creationId: zeroUuid,
  isFailBack: false,
}

/** A partition that a mirror has created is empty, so it needs no alignment. */
export const newPartitionMirror: PartitionMirror = {
  state: "MIRRORING",
  stateEpoch: 0,
  activeState: "MIRRORING",
  startsAgain: false,
  isRepeated: false,
  stopEpoch: -1,
  lastMirrored: null,
  gapEndOffset: -1,
  caughtUpAtMs: -1,
  firstCopyEpoch: -1,
  removedFromOffset: -1,
  keptEndOffset: -1,
  failure: null,
  remark: null,
}

export const mirrorByName = ({ mirrors }: MetadataImage, name: string): Mirror | undefined =>
  mirrors.definitions.get(name)

export const topicMirror = ({ mirrors }: MetadataImage, topicId: Uuid): TopicMirror | undefined =>
  mirrors.topics.size === 0 ? undefined : mirrors.topics.get(topicId)

/** Undefined: the partition was never mirrored. */
export function partitionMirror(image: MetadataImage, topicId: Uuid, index: number): PartitionMirror | undefined {
  if (index < 0 || index >= (topicMirror(image, topicId)?.partitions ?? 0)) return undefined
  return image.mirrors.partitions.get(topicId)?.states.get(String(index)) ?? newPartitionMirror
}

/** The name of the topic's mirror, if at least one of its partitions is not STOPPED. */
export function activeMirrorOf(image: MetadataImage, topicId: Uuid): string | undefined {
  const topic = topicMirror(image, topicId)
  if (topic === undefined) return undefined
  return topic.partitions > (image.mirrors.partitions.get(topicId)?.stopped ?? 0) ? topic.mirror : undefined
}

/** All topics with an entry, or those of one mirror, also stopped ones. It visits the topics of all mirrors. */
export function* mirroredTopics(image: MetadataImage, mirror?: string): IterableIterator<[TopicImage, TopicMirror]> {
  for (const [topicId, entry] of image.mirrors.topics)
    if (mirror === undefined || entry.mirror === mirror)
      yield [image.topics.get(image.topicNames.get(topicId)!)!, entry]
}

/** Why clients may not write to a partition. Undefined: they may. */
export function writeRefusal(image: MetadataImage, topicId: Uuid, index: number): string | undefined {
  const topic = topicMirror(image, topicId)
  if (topic === undefined) return undefined
  const name = image.topicNames.get(topicId)
  if ((partitionMirror(image, topicId, index)?.state ?? "STOPPED") !== "STOPPED")
    return `The topic ${name} is read-only, because the mirror ${topic.mirror} copies it. Write to the source, or promote or stop the mirror.`
  return topic.isReadOnly ? `The topic ${name} was made read-only, because another cluster continues it.` : undefined
}

const types = { settings: 100, values: 101, topic: 102, partition: 103 } as const

export const isMirrorRecord = ({ resourceType }: ValueOf<"ConfigRecord">): boolean =>
  resourceType >= types.settings && resourceType <= types.partition

export const isMirrorSettingRecord = ({ resourceType }: ValueOf<"ConfigRecord">): boolean =>
  resourceType === types.settings

const record = (resourceType: number, resourceName: string, name: string, value: string | null): MetadataRecord => ({
  type: "ConfigRecord",
  value: { resourceType, resourceName, name, value },
})

/** Fields with their default are left out. */
const encode = <T extends object>(value: T, defaults: T): string =>
  JSON.stringify(Object.fromEntries(Object.entries(value).filter(([name, each]) => each !== defaults[name as keyof T])))

/** A mirror exists while it has a setting or a value. */
export const mirrorSettingRecord = (mirror: string, name: string, value: string | null): MetadataRecord =>
  record(types.settings, mirror, name, value)

export const mirrorValueRecord = (mirror: string, name: string, value: string | null): MetadataRecord =>
  record(types.values, mirror, name, value)

export const topicMirrorRecord = (topicId: Uuid, topic: TopicMirror): MetadataRecord =>
  record(types.topic, topicId, "mirror", encode(topic, ordinaryTopic))

/**
 * `firstCopyEpoch` is stored with the time that it belongs to, and counts only until `caughtUpAtMs` changes. Nodes of
 * 0.7 ignore it without that time, and the records that a controller of 0.6 has stored can have an outdated one.
 */
export function partitionMirrorRecord(topicId: Uuid, index: number, partition: PartitionMirror): MetadataRecord {
  const stored = partition.firstCopyEpoch < 0 ? partition : { ...partition, firstCopyAtMs: partition.caughtUpAtMs }
  return record(types.partition, topicId, String(index), encode(stored, newPartitionMirror))
}

function decodePartition(value: string): PartitionMirror {
  const { firstCopyAtMs, ...stored } = { ...newPartitionMirror, ...JSON.parse(value) }
  return firstCopyAtMs === stored.caughtUpAtMs ? stored : { ...stored, firstCopyEpoch: -1 }
}

/** The mirrors after a record for which `isMirrorRecord` is true. */
export function replayMirrorRecord(image: MetadataImage, change: ValueOf<"ConfigRecord">): MirrorsImage {
  const { mirrors } = image
  const { resourceType, resourceName: key, name, value } = change
  if (resourceType === types.settings || resourceType === types.values)
    return { ...mirrors, definitions: changedDefinitions(mirrors.definitions, change) }
  // Metadata that Apache Kafka or 0.1 has continued can have these records for a deleted topic.
  if (value === null || !image.topicNames.has(key)) return mirrors
  if (resourceType === types.topic)
    return { ...mirrors, topics: mirrors.topics.set(key, { ...ordinaryTopic, ...JSON.parse(value) }) }
  const { states, stopped } = mirrors.partitions.get(key) ?? { states: PersistentMap.empty(), stopped: 0 }
  const after = decodePartition(value)
  const more = Number(after.state === "STOPPED") - Number(states.get(name)?.state === "STOPPED")
  const partitions = mirrors.partitions.set(key, { states: states.set(name, after), stopped: stopped + more })
  return { ...mirrors, partitions }
}

function changedDefinitions(
  definitions: PersistentMap<Mirror>,
  { resourceType, resourceName, name, value }: ValueOf<"ConfigRecord">,
): PersistentMap<Mirror> {
  const before = definitions.get(resourceName)
  let settings = before?.settings ?? new Map<string, string>()
  let values = before?.values ?? PersistentMap.empty<string>()
  if (resourceType === types.values) values = value === null ? values.delete(name) : values.set(name, value)
  else if (value === null) settings = new Map([...settings].filter(([each]) => each !== name))
  else settings = new Map(settings).set(name, value)
  if (settings.size === 0 && values.size === 0) return definitions.delete(resourceName)
  return definitions.set(resourceName, { name: resourceName, settings, values })
}

export function withoutTopic(mirrors: MirrorsImage, topicId: Uuid): MirrorsImage {
  if (!mirrors.topics.has(topicId)) return mirrors
  return { ...mirrors, topics: mirrors.topics.delete(topicId), partitions: mirrors.partitions.delete(topicId) }
}

/** The part of a snapshot. It must follow the topics. */
export function* mirrorRecords({ definitions, topics, partitions }: MirrorsImage): IterableIterator<MetadataRecord> {
  for (const mirror of definitions.values()) {
    for (const [name, value] of mirror.settings) yield mirrorSettingRecord(mirror.name, name, value)
    for (const [name, value] of mirror.values) yield mirrorValueRecord(mirror.name, name, value)
  }
  for (const [topicId, topic] of topics) yield topicMirrorRecord(topicId, topic)
  for (const [topicId, { states }] of partitions)
    for (const [index, state] of states) yield partitionMirrorRecord(topicId, Number(index), state)
}
