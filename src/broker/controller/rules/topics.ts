/**
 * Decides on requests to create and delete topics, and to add partitions.
 *
 * Each function reads an image and returns records and the result of every item of the request. It changes nothing
 * itself. Source: Kafka's ReplicationControlManager, whose messages clients show to people.
 */
import { limitNeeds } from "../../../core/config/queue-rules.js"
import { limitedQueueOf } from "../../metadata/queues.js"
import { collidesInCase, collidesInSeparators } from "./collision-texts.js"
import { type BrokerId, isValidTopicName, type Uuid } from "../../../core/base/ids.js"
import {
  collisionName,
  configKey,
  type MetadataImage,
  resourceTypes,
  type TopicImage,
  topicById,
} from "../../metadata/image.js"
import { activeMirrorOf, partitionMirror } from "../../metadata/mirrors.js"
import type { MetadataRecord } from "../../metadata/records.js"
import { deletesObjects } from "../../metadata/restored.js"
import { Errors } from "../../../core/protocol/errors.js"
import { settingsStoreProblem } from "./object-store.js"
import { failure, type Outcome } from "./outcome.js"
import { PartitionIndex } from "./partition-index.js"
import { isCreatedBy, topicIdOf } from "./repeated-creation.js"
import { ReplicaLoad } from "./replica-load.js"
import {
  assignmentProblem,
  automaticAssignment,
  manualAssignment,
  newPartition,
  noLeaderProblem,
  partitionsPerRequestMax,
  place,
  replicaChoiceOf,
} from "./topic-assignment.js"
import { restoreOf } from "../../metadata/restored.js"

/** Charges a valid change to the quota of its sender (KIP-599). False: it is refused. Undefined: there is no quota. */
export type AdmitPartitions = ((count: number) => boolean) | undefined

const throttled = failure(Errors.THROTTLING_QUOTA_EXCEEDED, "The throttling quota has been exceeded.")

/** What decisions about topics need besides the image. */
export interface TopicDefaults {
  readonly numPartitions: number
  /** Undefined: one replica on each machine, up to the usual number. */
  readonly replicationFactor: number | undefined
  /** Undefined: the value is valid. Otherwise the reason why it is not. */
  readonly configProblem: (name: string, value: string | null) => string | undefined
  /** The same for all settings of a topic together. */
  readonly configConflict: (configs: ReadonlyMap<string, string>) => string | undefined
  readonly admitPartitions?: AdmitPartitions
  /** The file system of the controller ignores letter case. Those of the brokers are assumed to do the same. */
  readonly ignoresCase?: boolean
  readonly newUuid: () => Uuid
  /** Returns a random number below its argument, to spread first replicas. */
  readonly randomInt: (below: number) => number
  /** The index of the controller. Without it, each decision visits all partitions. */
  readonly index?: PartitionIndex
  /** Whether the broker is full or stuck. */
  readonly isAvoided?: (brokerId: number) => boolean
}

/** What the cluster has, including the topics that the same decision has accepted. */
interface Existing {
  readonly load: ReplicaLoad
  readonly collidingTopic: (name: string) => string | undefined
  readonly spellingOf: (name: string) => string | undefined
}

function indexOf(image: MetadataImage, { index = new PartitionIndex() }: TopicDefaults): PartitionIndex {
  index.follow(image.topics)
  return index
}

const metadataTopic = "__cluster_metadata"
const remoteMetadataTopic = "__remote_log_metadata"

/** Coordinators find the partition of a group or a transactional id by its hash and the number of partitions. */
const coordinatorTopics: ReadonlySet<string> = new Set([
  "__consumer_offsets",
  "__transaction_state",
  "__share_group_state",
  "__idempotency_keys",
  remoteMetadataTopic,
])

export interface CreatableTopic {
  readonly name: string
  readonly numPartitions: number
  readonly replicationFactor: number
  readonly assignments: readonly { readonly partitionIndex: number; readonly brokerIds: readonly BrokerId[] }[]
  readonly configs: readonly { readonly name: string; readonly value: string | null }[]
  /** Nobody has chosen `replicationFactor`, so the topic may get more replicas, now or later. */
  readonly mayGrow?: boolean
}

export interface CreatedTopic {
  readonly topicId: Uuid
  readonly numPartitions: number
  readonly replicationFactor: number
}

/** Returns the results in the order of the request. A name that is given twice is refused. */
export function createTopics(
  image: MetadataImage,
  topics: readonly CreatableTopic[],
  defaults: TopicDefaults,
): { records: MetadataRecord[]; results: Outcome<CreatedTopic>[] } {
  return new TopicCreations(topics).decide(image, defaults, Number.POSITIVE_INFINITY)
}

/** Creates the topics of one request in several parts. Limits of the request count over all parts. */
export class TopicCreations {
  #next = 0
  #partitionsLeft = partitionsPerRequestMax
  readonly #counts = new Map<string, number>()
  /** The new topic names, by their form for the check of collisions. */
  readonly #collisions = new Map<string, string>()
  /** The new topic names and those of the cluster's own topics, by their lower case. */
  readonly #spellings = new Map([metadataTopic, ...coordinatorTopics].map((name) => [name, name]))

  /** `requestId`: the same if the request is sent again. Topics that the first attempt created are then its result. */
  constructor(
    private readonly topics: readonly CreatableTopic[],
    private readonly requestId?: Uuid,
  ) {
    for (const { name } of topics) this.#counts.set(name, (this.#counts.get(name) ?? 0) + 1)
  }

  get isDone(): boolean {
    return this.#next === this.topics.length
  }

  /**
   * Decides on the next topics until there are `recordsMax` records. Returns the results in the order of the request.
   */
  decide(
    image: MetadataImage,
    defaults: TopicDefaults,
    recordsMax: number,
  ): { records: MetadataRecord[]; results: Outcome<CreatedTopic>[] } {
    const records: MetadataRecord[] = []
    const results: Outcome<CreatedTopic>[] = []
    const index = indexOf(image, defaults)
    const existing: Existing = {
      load: new ReplicaLoad(index.load),
      collidingTopic: (name) => index.collidingTopic(name) ?? this.#collisions.get(collisionName(name)),
      spellingOf: (name) => index.spellingOf(name) ?? this.#spellings.get(name.toLowerCase()),
    }
    while (!this.isDone && records.length < recordsMax && results.length < recordsMax)
      results.push(this.#decideOne(image, this.topics[this.#next++]!, defaults, existing, records))
    return { records, results }
  }

  #decideOne(
    image: MetadataImage,
    topic: CreatableTopic,
    defaults: TopicDefaults,
    existing: Existing,
    records: MetadataRecord[],
  ): Outcome<CreatedTopic> {
    // Its folder would be that of the metadata log.
    if (topic.name === metadataTopic)
      return failure(Errors.INVALID_REQUEST, `Creation of internal topic ${metadataTopic} is prohibited.`)
    if (this.#counts.get(topic.name)! > 1) return failure(Errors.INVALID_REQUEST, "Duplicate topic name.")
    const known = image.topics.get(topic.name)
    if (known !== undefined && this.requestId !== undefined && isCreatedBy(this.requestId, known)) {
      const { topicId, partitions } = known
      return {
        ok: { topicId, numPartitions: partitions.length, replicationFactor: partitions[0]!.replicas.length },
      }
    }
    const random = defaults.newUuid()
    const topicId = this.requestId === undefined ? random : topicIdOf(this.requestId, topic.name, random)
    const created = createTopic(image, topic, topicId, defaults, existing)
    if ("failure" in created) return created
    this.#partitionsLeft -= created.ok.result.numPartitions
    if (this.#partitionsLeft < 0)
      return failure(Errors.POLICY_VIOLATION, "Excessively large number of partitions per request.")
    if (defaults.admitPartitions?.(created.ok.result.numPartitions) === false) return throttled
    this.#collisions.set(collisionName(topic.name), topic.name)
    this.#spellings.set(topic.name.toLowerCase(), topic.name)
    for (const replicas of created.ok.assignment) existing.load.count(replicas)
    records.push(...created.ok.records)
    return { ok: created.ok.result }
  }
}

function createTopic(
  image: MetadataImage,
  topic: CreatableTopic,
  topicId: Uuid,
  defaults: TopicDefaults,
  { load, collidingTopic, spellingOf }: Existing,
): Outcome<{ records: MetadataRecord[]; assignment: readonly (readonly BrokerId[])[]; result: CreatedTopic }> {
  const { name } = topic
  if (!isValidTopicName(name)) return failure(Errors.INVALID_TOPIC_EXCEPTION, invalidTopicName(name))
  if (image.topics.has(name)) return failure(Errors.TOPIC_ALREADY_EXISTS, `Topic '${name}' already exists.`)
  const collision = collidingTopic(name)
  if (collision !== undefined) {
    return failure(Errors.INVALID_TOPIC_EXCEPTION, collidesInSeparators(name, collision))
  }
  const spelling = spellingOf(name) ?? name
  if (defaults.ignoresCase === true && spelling !== name)
    return failure(Errors.INVALID_TOPIC_EXCEPTION, collidesInCase(name, spelling))
  for (const config of topic.configs) {
    if (config.value === null)
      return failure(Errors.INVALID_CONFIG, `Null value not supported for topic configs: ${config.name}`)
    const problem = defaults.configProblem(config.name, config.value)
    if (problem !== undefined) return failure(Errors.INVALID_CONFIG, problem)
  }
  const values = new Map(topic.configs.map(({ name, value }) => [name, value ?? ""]))
  const conflict =
    defaults.configConflict(values) ?? settingsStoreProblem(image, resourceTypes.topic, values, new Map())
  if (conflict !== undefined) return failure(Errors.INVALID_CONFIG, conflict)
  const assignment =
    topic.assignments.length > 0 ? manualAssignment(image, topic) : automaticAssignment(image, topic, defaults, load)
  if ("failure" in assignment) return assignment
  const choice = replicaChoiceOf(image, topic, defaults, assignment.ok[0]!.length)
  return {
    ok: {
      records: [
        { type: "TopicRecord", value: { name, topicId } },
        ...topic.configs.map(
          (config): MetadataRecord => ({
            type: "ConfigRecord",
            value: { resourceType: resourceTypes.topic, resourceName: name, name: config.name, value: config.value },
          }),
        ),
        ...assignment.ok.map((replicas, partitionId) => newPartition(image, topicId, partitionId, replicas, choice)),
      ],
      assignment: assignment.ok,
      result: { topicId, numPartitions: assignment.ok.length, replicationFactor: assignment.ok[0]!.length },
    },
  }
}

export function invalidTopicName(name: string): string {
  if (name === "") return "Topic name is invalid: the empty string is not allowed"
  if (name === "." || name === "..") return `Topic name is invalid: '${name}' is not allowed`
  if (name.length > 249)
    return `Topic name is invalid: the length of '${name}' is longer than the max allowed length 249`
  return `Topic name is invalid: '${name}' contains one or more characters other than ASCII alphanumerics, '.', '_' and '-'`
}

export function deleteTopics(
  image: MetadataImage,
  topicIds: readonly Uuid[],
  admitPartitions?: AdmitPartitions,
): { records: MetadataRecord[]; results: Outcome<TopicImage>[] } {
  const records: MetadataRecord[] = []
  const removed = new Set<Uuid>()
  const results = topicIds.map((topicId): Outcome<TopicImage> => {
    const topic = topicById(image, topicId)
    if (topic === undefined || removed.has(topicId)) return failure(Errors.UNKNOWN_TOPIC_ID)
    if (topic.name === remoteMetadataTopic && hasTieredTopic(image))
      return failure(Errors.INVALID_REQUEST, `${topic.name} cannot be deleted while a topic has remote.storage.enable.`)
    // Only the brokers know whether objects of deleted topics are left.
    if (topic.name === remoteMetadataTopic && !keepsObjects(image))
      return failure(
        Errors.INVALID_REQUEST,
        `Without ${topic.name}, objects of deleted topics stay in the store. To accept this, set ${deletesObjects}=false for all brokers.`,
      )
    if (admitPartitions?.(topic.partitions.length) === false) return throttled
    removed.add(topicId)
    records.push({ type: "RemoveTopicRecord", value: { topicId } })
    return { ok: topic }
  })
  return { records, results }
}

export interface PartitionsToCreate {
  readonly name: string
  /** Total number of partitions that the topic should have. */
  readonly count: number
  /** The replicas of each new partition. Null: the controller chooses. */
  readonly assignments: readonly { readonly brokerIds: readonly BrokerId[] }[] | null
}

export function createPartitions(
  image: MetadataImage,
  topics: readonly PartitionsToCreate[],
  defaults: TopicDefaults,
  isForMirror = false,
): { records: MetadataRecord[]; results: Outcome<void>[] } {
  const records: MetadataRecord[] = []
  const counts = new Map<string, number>()
  for (const { name } of topics) counts.set(name, (counts.get(name) ?? 0) + 1)
  const load = new ReplicaLoad(indexOf(image, defaults).load)
  const results = topics.map((wanted): Outcome<void> => {
    if (counts.get(wanted.name)! > 1) return failure(Errors.INVALID_REQUEST, "Duplicate topic name.")
    const topic = image.topics.get(wanted.name)
    if (topic === undefined) return failure(Errors.UNKNOWN_TOPIC_OR_PARTITION)
    const mirror = isForMirror ? undefined : activeMirrorOf(image, topic.topicId)
    if (mirror !== undefined)
      return failure(Errors.INVALID_REQUEST, `The mirror ${mirror} copies ${topic.name}. Add partitions at the source.`)
    const present = topic.partitions.length
    if (wanted.count === present)
      return failure(Errors.INVALID_PARTITIONS, `Topic already has ${present} partition(s).`)
    if (wanted.count < present) {
      return failure(
        Errors.INVALID_PARTITIONS,
        `The topic ${topic.name} currently has ${present} partition(s); ${wanted.count} would not be an increase.`,
      )
    }
    if (coordinatorTopics.has(topic.name)) {
      return failure(
        Errors.INVALID_PARTITIONS,
        `The topic ${topic.name} keeps its ${present} partition(s): with another number, committed offsets and transactions would no longer be found.`,
      )
    }
    const limited = limitedQueueOf(image, topic.name)
    if (limited !== undefined)
      return failure(Errors.INVALID_PARTITIONS, `The queue ${limited} reads ${topic.name}, and ${limitNeeds}.`)
    const additional = wanted.count - present
    if (additional > partitionsPerRequestMax) {
      return failure(Errors.POLICY_VIOLATION, "Excessively large number of partitions per request.")
    }
    const factor = topic.partitions[0]!.replicas.length
    let placed: Outcome<(readonly BrokerId[])[]>
    if (wanted.assignments === null) placed = place(image, present, additional, factor, defaults, load)
    else if (wanted.assignments.length !== additional) {
      placed = failure(
        Errors.INVALID_REPLICA_ASSIGNMENT,
        `Attempted to add ${additional} additional partition(s), but only ${wanted.assignments.length} assignment(s) were specified.`,
      )
    } else {
      const problem = wanted.assignments
        .map(
          ({ brokerIds }, index) =>
            assignmentProblem(image, brokerIds, factor) ?? noLeaderProblem(image, brokerIds, present + index),
        )
        .find((text) => text !== undefined)
      placed =
        problem === undefined
          ? { ok: wanted.assignments.map(({ brokerIds }) => brokerIds) }
          : failure(Errors.INVALID_REPLICA_ASSIGNMENT, problem)
    }
    if ("failure" in placed) return placed
    if (defaults.admitPartitions?.(additional) === false) return throttled
    for (const replicas of placed.ok) load.count(replicas)
    const { replicaChoice } = topic.partitions[0]!
    const added = placed.ok.map((replicas, index) =>
      newPartition(image, topic.topicId, present + index, replicas, replicaChoice),
    )
    // The former source may add the same partitions. A fail-back recognises its other records by their epochs.
    const stopEpoch = isForMirror ? -1 : (partitionMirror(image, topic.topicId, 0)?.stopEpoch ?? -1)
    // The same holds for the original of a restored cluster, and its objects in the store.
    const epoch = Math.max(stopEpoch, restoreOf(image).generation)
    records.push(...added.map((record) => withLeaderEpoch(record, epoch)))
    return { ok: undefined }
  })
  return { records, results }
}

const keepsObjects = (image: MetadataImage): boolean =>
  image.configs.get(configKey(resourceTypes.broker, ""))?.get(deletesObjects)?.trim().toLowerCase() === "false"

const hasTieredTopic = (image: MetadataImage): boolean =>
  [...image.configs.entries()].some(
    ([, settings]) => settings.get("remote.storage.enable")?.trim().toLowerCase() === "true",
  )

export const withLeaderEpoch = (record: MetadataRecord, leaderEpoch: number): MetadataRecord =>
  record.type === "PartitionRecord" ? { ...record, value: { ...record.value, leaderEpoch } } : record
