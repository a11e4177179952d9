/**
 * Reads the metadata for a restore from the object store, and finds up to which time each topic is complete.
 *
 * It changes nothing in the store. Without a backup it makes metadata for the topics that have remote segments. Their
 * objects have only the id of the topic. Errors: CopyError, BackupError, ObjectStoreError, DamagedObjectError.
 */
import { BackupStore } from "../../../broker/backup/backup-store.js"
import { backupName, byLog, idOf, logKey, type Manifest } from "../../../broker/backup/manifest.js"
import { imageOf } from "../../../broker/backup/saved-metadata.js"
import { groupBy } from "../../../core/base/group-by.js"
import { type BrokerId, type Uuid, zeroUuid } from "../../../core/base/ids.js"
import { Slots } from "../../../core/base/slots.js"
import { bootstrapFeatures } from "../../../broker/requests/features.js"
import { listAll, type ObjectStore } from "../../../core/env/objects.js"
import {
  emptyImage,
  type MetadataImage,
  resourceTypes,
  type TopicImage,
  topicById,
} from "../../../broker/metadata/image.js"
import type { MetadataRecord } from "../../../broker/metadata/records.js"
import { replayBatch } from "../../../broker/metadata/replay.js"
import { confirmingDamage, isAboutObject } from "../../../broker/replication/tiered/tier-context.js"
import { describeObject, listedSegment } from "../../../broker/storage/tiered/object-description.js"
import { CopyError, type MetadataCopy } from "./metadata-copy.js"
import { partitionRecord } from "../../../broker/metadata/snapshot.js"
import { replicaChoices } from "../../../broker/metadata/replica-choice.js"

export interface StoreSource {
  readonly store: ObjectStore
  readonly keyPrefix: string
  /** Undefined: the only cluster in the store. */
  readonly clusterId: Uuid | undefined
  /** Undefined: the newest. */
  readonly backup: string | undefined
  /** For topics that no backup names, by their ids. */
  readonly names: ReadonlyMap<Uuid, string>
  /** It gets the replicas of these topics. */
  readonly nodeId: BrokerId
}

export interface TopicInStore {
  readonly name: string
  readonly partitions: number
  /** Wall time up to which all partitions are in the store. A text: why there is none. */
  readonly completeUpTo: number | string
}

export interface StoreCopy extends MetadataCopy {
  readonly topics: readonly TopicInStore[]
  /** For the operator. */
  readonly notes: readonly string[]
}

const descriptionsAtOnce = 32

export async function readStoreCopy(source: StoreSource): Promise<StoreCopy> {
  const { store, keyPrefix, names } = source
  const clusterId = await chooseCluster(source)
  const backups = new BackupStore(store, `${keyPrefix}${clusterId}/`)
  const { listed, others } = chooseBackups([...(await backups.list("manifests"))], source.backup)
  const manifest = await backups.newest(listed)
  const features = bootstrapFeatures.map((value): MetadataRecord => ({ type: "FeatureLevelRecord", value }))
  let image = manifest === undefined ? replayBatch(emptyImage, features, 0, 0) : imageOf(manifest)
  const topics = manifest === undefined ? [] : savedTopics(manifest, image, await backups.list("packs"))
  const notes = manifest === undefined ? [noBackup] : backupNotes(manifest, listed.at(-1)![0])
  if (others.length > 0) notes.push("other copies of this cluster have backups too, which --backup selects:", ...others)
  const tiered = await idsUnder(store, backups.clusterPrefix)
  for (const topic of tiered.flatMap((topicId) => topicById(image, topicId) ?? [])) {
    const added = await addedPartitions(backups, topic)
    if (added.length === 0) continue
    notes.push(
      `${topic.name} has got more partitions after the backup, and has ${topic.partitions.length + added.length}`,
    )
    image = replayBatch(image, added, image.offset + 1, image.epoch)
  }
  const unknown = tiered.filter((topicId) => !image.topicNames.has(topicId))
  const wrong = [...names.keys()].find((topicId) => !unknown.includes(topicId))
  if (wrong !== undefined)
    throw new CopyError(
      `--topic: ${wrong} is not the id of a topic without a name. These are: ${unknown.join(", ") || "none"}`,
    )
  if (manifest === undefined && unknown.length === 0)
    throw new CopyError(`${store.name} has no backup and no segments of cluster ${clusterId}`)
  for (const topicId of unknown) {
    const name = names.get(topicId) ?? (manifest === undefined ? `recovered-${topicId}` : undefined)
    if (name === undefined) {
      notes.push(
        `NOT restored: segments of a topic that was deleted before the backup or created after it. To restore it, add --topic NAME=${topicId}`,
      )
      continue
    }
    if (image.topics.has(name)) throw new CopyError(`--topic: another topic has the name ${name}`)
    const found = await describeTopic(store, `${backups.clusterPrefix}${topicId}/`)
    if (found.partitions === 0) continue
    topics.push({ name, partitions: found.partitions, completeUpTo: found.completeUpTo })
    image = replayBatch(image, topicRecords({ ...found, name, topicId }, source.nodeId), image.offset + 1, image.epoch)
  }
  topics.sort((a, b) => (a.name < b.name ? -1 : 1))
  return { clusterId, image, backup: manifest === undefined ? "" : backupName(manifest), topics, notes }
}

const noBackup =
  "the store has no intact backup, only segments. They lack the names and settings of topics, groups, schemas and ACLs. Each topic gets one replica and no retention; --topic NAME=ID gives it a name"

function backupNotes(manifest: Manifest, newestName: string): string[] {
  const notes = manifest.omittedSecrets.map((secret) => `a backup has no passwords; set again: ${secret}`)
  if (newestName !== backupName(manifest)) notes.push(`the backup ${newestName} is damaged; an earlier one is used`)
  if (!manifest.hasWholeTransactions || manifest.logs.some(({ timeMs }) => timeMs !== manifest.timeMs))
    notes.push(
      "the cluster had a fault during the backup: a transaction after the earliest of these times can be incomplete",
    )
  return notes
}

type Listed = readonly (readonly [name: string, bytes: number])[]

/** Returns the manifests that may be used, and a line for the newest one of each other generation. */
function chooseBackups(all: Listed, wanted: string | undefined): { listed: Listed; others: string[] } {
  const generations = [...groupBy(all, ([name]) => idOf(name).generation).values()]
  const newest = generations.map((each) => idOf(each.at(-1)![0]))
  const lines = newest.map((id) => `  ${backupName(id)}  ${new Date(id.number).toISOString()}`)
  if (wanted !== undefined) {
    const listed = all.filter(([name]) => name === wanted)
    if (listed.length > 0) return { listed, others: [] }
    throw new CopyError([`--backup: the store lacks ${wanted}. The newest are:`, ...lines].join("\n"))
  }
  if (newest.some(({ number }) => number > newest.at(-1)!.number))
    throw new CopyError(
      ["the original has newer backups than its restored copy. Choose one with --backup:", ...lines].join("\n"),
    )
  return { listed: generations.at(-1) ?? [], others: lines.slice(0, -1) }
}

/** Records for the partitions that have segments and that the backup lacks. */
async function addedPartitions(
  { objects, clusterPrefix }: BackupStore,
  { topicId, partitions }: TopicImage,
): Promise<MetadataRecord[]> {
  const numbers = await idsUnder(objects, `${clusterPrefix}${topicId}/`, /^\d{1,6}$/)
  const length = Math.max(0, ...numbers.map((number) => Number(number) + 1 - partitions.length))
  return Array.from({ length }, (_, at) =>
    partitionRecord(topicId, partitions.length + at, partitions[at % partitions.length]!),
  )
}

async function chooseCluster({ store, keyPrefix, clusterId }: StoreSource): Promise<Uuid> {
  if (clusterId !== undefined) return clusterId
  const found = await idsUnder(store, keyPrefix)
  if (found.length === 1) return found[0]!
  if (found.length === 0)
    throw new CopyError(`${store.name} has no cluster under the key prefix "${keyPrefix}": check rsm.config.key.prefix`)
  const lines = [`${store.name} has several clusters. Choose one with --cluster-id:`]
  for (const id of found) {
    const backups = new BackupStore(store, `${keyPrefix}${id}/`)
    const manifest = await backups.newest([...(await backups.list("manifests"))])
    const about =
      manifest && `backup of ${new Date(manifest.timeMs).toISOString()} with ${manifest.logs.length} partitions`
    lines.push(`  ${id}  ${about ?? "no backup"}`)
  }
  throw new CopyError(lines.join("\n"))
}

/** The ids that follow the prefix in keys. It reads at most one page for each folder. */
async function idsUnder(store: ObjectStore, prefix: string, pattern = /^[\w-]{22}$/): Promise<string[]> {
  const folderOf = (key: string): string | undefined => /^[^/]*(?=\/)/.exec(key.slice(prefix.length))?.[0]
  const folders = new Set<string>()
  for (let page = await store.list(prefix); page.length > 0;) {
    for (const { key } of page) folders.add(folderOf(key) ?? "")
    const { key } = page.at(-1)!
    const afterFolder = `${prefix}${folderOf(key)}/~`
    page = await store.list(prefix, folderOf(key) !== undefined && afterFolder > key ? afterFolder : key)
  }
  return [...folders].filter((name) => pattern.test(name))
}

function savedTopics(manifest: Manifest, image: MetadataImage, packs: ReadonlyMap<string, number>): TopicInStore[] {
  const logs = byLog(manifest.logs)
  const timeOf = (topicId: Uuid, partition: number): number | string => {
    const log = logs.get(logKey({ topicId, partition }))
    if (log === undefined) return `partition ${partition} is in no backup`
    const lost = log.chunks.find(({ pack, position, bytes }) => bytes > 0 && (packs.get(pack) ?? 0) < position + bytes)
    return lost === undefined ? log.timeMs : `partition ${partition} lacks the object ${lost.pack}`
  }
  return [...image.topics.values()].map(({ name, topicId, partitions }) => ({
    name,
    partitions: partitions.length,
    completeUpTo: earliest(partitions.map((_, partition) => timeOf(topicId, partition))),
  }))
}

const earliest = (times: readonly (number | string)[]): number | string =>
  times.find((time) => typeof time === "string") ??
  (times as number[]).reduce((a, b) => Math.min(a, b), Number.POSITIVE_INFINITY)

async function describeTopic(
  store: ObjectStore,
  prefix: string,
): Promise<Omit<TopicInStore, "name"> & { leaderEpoch: number }> {
  const segments = (await listAll(store, prefix)).flatMap((object) => (object.bytes > 0 && listedSegment(object)) || [])
  const byPartition = groupBy(segments, ({ key }) => Number.parseInt(key.slice(prefix.length), 10))
  const partitions = Math.max(-1, ...byPartition.keys()) + 1
  const slots = new Slots(descriptionsAtOnce)
  const timeOf = async (partition: number): Promise<number | string> => {
    const last = byPartition
      .get(partition)
      ?.sort((a, b) => a.leaderEpoch - b.leaderEpoch)
      .at(-1)
    if (last === undefined) return `partition ${partition} has no segment`
    try {
      return (await confirmingDamage(() => describeObject(store, last))).maxTimestamp
    } catch (error) {
      if (!isAboutObject(error)) throw error
      return (error as Error).message
    }
  }
  const times = await Promise.all(
    Array.from({ length: partitions }, (_, partition) => slots.run(() => timeOf(partition))),
  )
  const leaderEpoch = segments.reduce((highest, segment) => Math.max(highest, segment.leaderEpoch), 0)
  return { partitions, completeUpTo: earliest(times), leaderEpoch }
}

function topicRecords(
  { name, topicId, partitions, leaderEpoch }: { name: string; topicId: Uuid; partitions: number; leaderEpoch: number },
  nodeId: BrokerId,
): MetadataRecord[] {
  const state = {
    replicas: [nodeId],
    directories: [zeroUuid],
    isr: [],
    removingReplicas: [],
    addingReplicas: [],
    elr: [],
    lastKnownElr: [],
    leader: -1,
    leaderRecoveryState: 0,
    leaderEpoch,
    partitionEpoch: 0,
  }
  // The former retention is unknown, and that of the cluster could delete the records.
  const settings = {
    "remote.storage.enable": "true",
    "cleanup.policy": "delete",
    "retention.ms": "-1",
    "retention.bytes": "-1",
  }
  const resource = { resourceType: resourceTypes.topic, resourceName: name }
  return [
    { type: "TopicRecord", value: { name, topicId } },
    ...Array.from({ length: partitions }, (_, partition) =>
      partitionRecord(topicId, partition, { ...state, replicaChoice: replicaChoices.grows }),
    ),
    ...Object.entries(settings).map(
      ([setting, value]): MetadataRecord => ({ type: "ConfigRecord", value: { ...resource, name: setting, value } }),
    ),
  ]
}
