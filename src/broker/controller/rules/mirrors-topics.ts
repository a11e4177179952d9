/**
 * Decides on the actions of AlterMirror for one topic: adds it to a mirror, pauses or stops it, or makes it read-only.
 *
 * The records of one topic are one atomic change. A topic is attached only if its id proves that it is the source's.
 */
import { zeroUuid } from "../../../core/base/ids.js"
import { type MetadataImage, resourceTypes, type TopicImage, topicById } from "../../metadata/image.js"
import {
  activeMirrorOf,
  mirrorByName,
  mirrorValueRecord,
  newPartitionMirror,
  ordinaryTopic,
  type PartitionMirror,
  partitionMirror,
  settingsReadKey,
  type TopicMirror,
  topicMirror,
  topicMirrorRecord,
} from "../../metadata/mirrors.js"
import type { MetadataRecord } from "../../metadata/records.js"
import { Errors } from "../../../core/protocol/errors.js"
import type { RequestOf } from "../../../core/protocol/message.js"
import { type alterMirror, mirrorActions } from "../../../core/protocol/messages/alter-mirror.js"
import { alterOperations, type ConfigRules, incrementalAlterConfigs } from "./configs.js"
import { unknownMirror } from "./mirrors.js"
import { epochIncrement, PartitionChanges, stopIncrement } from "./mirrors-partitions.js"
import { failure, type Outcome } from "./outcome.js"
import { createPartitions, createTopics, type TopicDefaults, withLeaderEpoch } from "./topics.js"

export const chainLengthMax = 16

export interface MirrorRules {
  readonly clusterId: string
  readonly defaults: TopicDefaults
  readonly configRules: ConfigRules
}

export type WantedTopic = RequestOf<typeof alterMirror>["topics"][number]
type Decided = Outcome<MetadataRecord[]>

const invalid = (message: string) => failure(Errors.INVALID_REQUEST, message)

export function alterMirroredTopic(
  image: MetadataImage,
  mirror: string,
  action: number,
  wanted: WantedTopic,
  rules: MirrorRules,
): Decided {
  const isAboutWrites = action === mirrorActions.makeReadOnly || action === mirrorActions.makeWritable
  if (!isAboutWrites && mirrorByName(image, mirror) === undefined) return unknownMirror(mirror)
  if (wanted.name.startsWith("__")) return invalid("Internal topics belong to one cluster and cannot be mirrored.")
  if (action === mirrorActions.addTopics) return addTopic(image, mirror, wanted, rules)
  const topic = image.topics.get(wanted.name)
  if (topic === undefined) return failure(Errors.UNKNOWN_TOPIC_OR_PARTITION, "The topic does not exist.")
  const entry = topicMirror(image, topic.topicId) ?? ordinaryTopic
  if (isAboutWrites) {
    const isReadOnly = action === mirrorActions.makeReadOnly
    return { ok: entry.isReadOnly === isReadOnly ? [] : [topicMirrorRecord(topic.topicId, { ...entry, isReadOnly })] }
  }
  if (entry.mirror !== mirror) return invalid(`The topic ${topic.name} does not belong to the mirror ${mirror}.`)
  if (action !== mirrorActions.updateTopics) {
    const records = changeStates(image, topic, entry, action, rules.clusterId)
    // Cleanup waits until the link has read the settings again, because the source may have changed them in the pause.
    const isResumed = action === mirrorActions.resume && records.length > 0
    return { ok: isResumed ? [mirrorValueRecord(mirror, settingsReadKey + topic.name, "false"), ...records] : records }
  }
  if (statesOf(image, topic).some(isEnding)) return invalid(`The mirroring of ${topic.name} was stopped.`)
  return updateTopic(image, topic, entry, wanted, rules)
}

const isEnding = (partition: PartitionMirror | undefined): boolean =>
  partition === undefined || partition.state === "STOPPING" || partition.state === "STOPPED"

const statesOf = (image: MetadataImage, { topicId, partitions }: TopicImage) =>
  partitions.map((_, index) => partitionMirror(image, topicId, index))

function changeStates(
  image: MetadataImage,
  topic: TopicImage,
  entry: TopicMirror,
  action: number,
  clusterId: string,
): MetadataRecord[] {
  const { topicId } = topic
  const changes = new PartitionChanges()
  let { atSource } = entry
  if (action === mirrorActions.sourceDeleted) atSource = "deleted"
  else if (action === mirrorActions.sourceRecreated) atSource = "recreated"
  else if (action === mirrorActions.recover) atSource = "present"
  for (const [index, before] of statesOf(image, topic).entries()) {
    if (before === undefined || isEnding(before)) continue
    const change = (fields: Partial<PartitionMirror>) => changes.change(topicId, index, before, fields)
    const isPaused = before.state === "PAUSING" || before.state === "PAUSED"
    if (action === mirrorActions.stop) {
      const partition = topic.partitions[index]!
      const stopEpoch = partition.leaderEpoch + stopIncrement(clusterId)
      changes.raiseEpoch(topicId, index, partition, stopEpoch)
      change({ state: "STOPPING", stopEpoch, failure: null })
    } else if (action === mirrorActions.pause) {
      if (!isPaused && before.state !== "FAILED") change({ state: "PAUSING" })
    } else if (action === mirrorActions.resume) {
      if (isPaused) change({ state: before.activeState })
    } else if (action === mirrorActions.recover) {
      if (before.state === "FAILED") change({ state: before.activeState, failure: null })
    } else if (atSource !== entry.atSource) change({ state: "FAILED", failure: goneAtSource[atSource] })
  }
  return [
    ...changes.records,
    ...(atSource === entry.atSource ? [] : [topicMirrorRecord(topicId, { ...entry, atSource })]),
  ]
}

const goneAtSource = {
  present: null,
  deleted: "The topic was deleted at the source. Its records stay here: stop the mirror, or delete the topic.",
  recreated:
    "The topic was deleted and created again at the source. To copy the new one, stop the mirror, delete the topic here and start again.",
} as const

function addTopic(image: MetadataImage, mirror: string, wanted: WantedTopic, rules: MirrorRules): Decided {
  const { name, topicId: sourceTopicId, chain } = wanted
  if (chain.length === 0 || chain.length > chainLengthMax || chain.some((id) => id.length > 100))
    return invalid(`A topic needs the ids of 1 to ${chainLengthMax} clusters that it comes from.`)
  if (chain.includes(rules.clusterId))
    return invalid(
      `Mirroring ${name} would be a loop: its records come from this cluster. Stop the other mirror first.`,
    )
  if (wanted.partitions < 1) return invalid("A topic needs the number of partitions that it has at the source.")
  const source = { mirror, sourceTopicId, chain, atSource: "present", isReadOnly: false } as const
  const topic = image.topics.get(name)
  if (topic === undefined) return createTopic(image, { ...ordinaryTopic, ...source }, wanted, rules)
  const entry = topicMirror(image, topic.topicId) ?? ordinaryTopic
  const active = activeMirrorOf(image, topic.topicId)
  if (active !== undefined && active !== mirror)
    return invalid(`The mirror ${active} copies ${name} already. A topic can have only one source.`)
  const isFromThere = entry.chain[0] === chain[0]
  // Without ids, only a topic that was created as a copy of this source is known to be related.
  const isRelated =
    sourceTopicId === zeroUuid || entry.sourceTopicId === zeroUuid
      ? isFromThere || sourceTopicId === topic.topicId
      : sourceTopicId === topic.topicId
  if (!isRelated)
    return failure(
      Errors.TOPIC_ALREADY_EXISTS,
      `This cluster has another topic with the name ${name}: its id differs from the source's. Delete it, or exclude it from the mirror.`,
    )
  const states = statesOf(image, topic)
  if (states.some((each) => each?.state === "STOPPING"))
    return invalid(`The mirroring of ${name} is still stopping. Try again when it has stopped.`)
  if (active !== undefined && !isFromThere)
    return invalid(`The topic ${name} is copied from the cluster ${entry.chain[0]}. Stop its mirroring first.`)
  if (wanted.partitions < topic.partitions.length)
    return failure(
      Errors.INVALID_PARTITIONS,
      `The topic ${name} has ${topic.partitions.length} partitions here and ${wanted.partitions} at the source. Add partitions there.`,
    )
  if (active !== undefined) return updateTopic(image, topic, entry, wanted, rules)
  const updated = updateTopic(image, topic, { ...entry, ...source, partitions: -1, isFailBack: true }, wanted, rules)
  if ("failure" in updated) return updated
  const changes = new PartitionChanges()
  for (const [index, before = newPartitionMirror] of states.entries()) {
    const partition = topic.partitions[index]!
    // Produce requests that wait for their acknowledgement end with the leadership.
    changes.raiseEpoch(topic.topicId, index, partition, partition.leaderEpoch + 1)
    const [state, { lastMirrored }] = ["LOG_ALIGNMENT" as const, before]
    changes.change(topic.topicId, index, before, {
      ...newPartitionMirror,
      state,
      activeState: state,
      lastMirrored,
      startsAgain: wanted.startsAgain,
    })
  }
  // A change of settings may clear eligible leaders, which the records of epochs would restore.
  return { ok: [...changes.records, ...updated.ok] }
}

function createTopic(
  image: MetadataImage,
  entry: TopicMirror,
  wanted: WantedTopic,
  { defaults }: MirrorRules,
): Decided {
  const { name, partitions, replicationFactor } = wanted
  const topicId = wanted.topicId === zeroUuid ? defaults.newUuid() : wanted.topicId
  const other = topicById(image, topicId)
  if (other !== undefined) return invalid(`The topic ${other.name} has the id that ${name} has at the source.`)
  const configs = wanted.settings.filter(({ value }) => value !== null)
  const { records, results } = createTopics(
    image,
    [{ name, numPartitions: partitions, replicationFactor, assignments: [], configs }],
    { ...defaults, newUuid: () => topicId },
  )
  if ("failure" in results[0]!) return results[0]
  const created = { ...entry, partitions, creationId: defaults.newUuid() }
  return { ok: [...records.map(withFirstEpoch), topicMirrorRecord(topicId, created)] }
}

/** Most sources have low epochs, and need no further decision then. */
const withFirstEpoch = (record: MetadataRecord): MetadataRecord => withLeaderEpoch(record, epochIncrement)

/** `entry` is stored if its number of partitions is not the new one. */
function updateTopic(
  image: MetadataImage,
  { name, topicId, partitions: present }: TopicImage,
  entry: TopicMirror,
  wanted: WantedTopic,
  { defaults, configRules }: MirrorRules,
): Decided {
  const taken = wanted.settings.filter((each) => !entry.isFailBack || !each.name.startsWith("retention."))
  const configs = taken.map((each) => ({
    ...each,
    operation: each.value === null ? alterOperations.delete : alterOperations.set,
  }))
  const resource = { resourceType: resourceTypes.topic, resourceName: name, configs }
  const { records, results } = incrementalAlterConfigs(image, [resource], configRules)
  if ("failure" in results[0]!) return results[0]
  const partitions = Math.max(present.length, wanted.partitions)
  const changes = new PartitionChanges()
  if (partitions > present.length) {
    const added = createPartitions(image, [{ name, count: partitions, assignments: null }], defaults, true)
    if ("failure" in added.results[0]!) return added.results[0]
    records.push(...added.records.map(withFirstEpoch))
    const state = partitionMirror(image, topicId, 0)?.state
    if (state === "PAUSING" || state === "PAUSED")
      for (let index = present.length; index < partitions; index++)
        changes.change(topicId, index, newPartitionMirror, { state: "PAUSED" })
  }
  if (partitions !== entry.partitions) records.push(topicMirrorRecord(topicId, { ...entry, partitions }))
  return { ok: [...records, ...changes.records] }
}
