/** Admin requests that create, extend, delete and describe topics. */
import { Errors } from "../../core/protocol/errors.js"
import type { ResponseOf } from "../../core/protocol/message.js"
import { createPartitions as createPartitionsApi } from "../../core/protocol/messages/create-partitions.js"
import { createTopics as createTopicsApi } from "../../core/protocol/messages/create-topics.js"
import { deleteTopics as deleteTopicsApi } from "../../core/protocol/messages/delete-topics.js"
import { describeTopicPartitions } from "../../core/protocol/messages/describe-topic-partitions.js"
import { BrokerError } from "../errors.js"
import {
  type Call,
  type CallOptions,
  matched,
  outcome,
  type ItemOutcome,
  type Result,
  results,
  type Routing,
} from "../cluster/routing.js"
import { type OptionNames, refuseUnknownOptions } from "../options/unknown-options.js"

export interface NewTopic {
  readonly name: string
  /** Default: the controller's `num.partitions`. */
  readonly partitions?: number | undefined
  /** Default: the controller's `default.replication.factor`, or with Ottla one on each machine, up to three. */
  readonly replicationFactor?: number | undefined
  /** Brokers of each partition, with the preferred leader first. Replaces `partitions` and `replicationFactor`. */
  readonly assignments?: readonly (readonly number[])[]
  readonly configs?: Readonly<Record<string, string>>
}

const newTopicOptionNames: OptionNames<NewTopic> = {
  name: true,
  partitions: true,
  replicationFactor: true,
  assignments: true,
  configs: true,
}

/**
 * The key of a field of new topics that is not exported from the package. Nobody has chosen their number of replicas,
 * so Ottla's brokers may give them more, now or later.
 */
export const mayGrow: unique symbol = Symbol.for("ottla.mayGrow")

export interface GrowingTopic extends NewTopic {
  readonly [mayGrow]?: boolean
}

export interface CreatedTopic {
  readonly topicId: string
  readonly partitions: number
  readonly replicationFactor: number
}

export interface NewPartitions {
  readonly name: string
  /** New total number of partitions. */
  readonly count: number
  /** Brokers of each new partition. Default: the controller chooses them. */
  readonly assignments?: readonly (readonly number[])[]
}

const newPartitionsOptionNames: OptionNames<NewPartitions> = { name: true, count: true, assignments: true }

export interface ListedTopic {
  readonly name: string
  readonly topicId: string
  readonly isInternal: boolean
  readonly partitions: number
  readonly replicationFactor: number
}

export interface PartitionDescription {
  readonly partition: number
  /** -1: the partition has no leader. */
  readonly leader: number
  readonly leaderEpoch: number
  readonly replicas: readonly number[]
  readonly isr: readonly number[]
  /** Eligible leader replicas (KIP-966). Empty if the broker does not support them. */
  readonly eligibleLeaders: readonly number[]
  readonly lastKnownEligibleLeaders: readonly number[]
  readonly offline: readonly number[]
}

export interface TopicDescription {
  readonly topicId: string
  readonly isInternal: boolean
  /** By partition number. */
  readonly partitions: readonly PartitionDescription[]
}

export interface ValidateOptions extends CallOptions {
  /** Validates the request without changing anything. */
  readonly validateOnly?: boolean
}

const absence = (name: string | null, errorCode: number): string | undefined =>
  errorCode === Errors.UNKNOWN_TOPIC_OR_PARTITION ? `there is no topic ${name}` : undefined

const noTopicId = "AAAAAAAAAAAAAAAAAAAAAA"
/** Largest number of partitions in one response. */
const describedPartitionsMax = 2000
/** A result of `listTopics` and a typed topic can be passed to `createTopics` and `createPartitions`. */
const ignoredFields: readonly (keyof ListedTopic | "codecs")[] = [
  "topicId",
  "isInternal",
  "partitions",
  "replicationFactor",
  "codecs",
]

export async function createTopics(
  routing: Routing,
  topics: readonly GrowingTopic[],
  { validateOnly = false, ...options }: ValidateOptions = {},
): Promise<Result<{ readonly name: string }, CreatedTopic>[]> {
  for (const topic of topics) refuseUnknownOptions("a new topic", topic, newTopicOptionNames, ignoredFields)
  // If a response is lost, the request is sent again. The id lets the broker return the result of the first attempt
  // instead of an error that the topic exists.
  const requestId = routing.newRequestId()
  const outcomes = await routing.each(topics, routing.begin(options, "validateOnly"), async (batch, call) => {
    const answer = await routing.controller(
      createTopicsApi,
      {
        requestId,
        topics: batch.map(
          ({ name, partitions, replicationFactor, assignments = [], configs = {}, [mayGrow]: grows = false }) => ({
            name,
            numPartitions: assignments.length > 0 ? -1 : (partitions ?? -1),
            replicationFactor: assignments.length > 0 ? -1 : (replicationFactor ?? -1),
            assignments: assignments.map((brokerIds, partitionIndex) => ({
              partitionIndex,
              brokerIds: [...brokerIds],
            })),
            configs: Object.entries(configs).map(([key, value]) => ({ name: key, value })),
            mayGrow: grows,
          }),
        ),
        timeoutMs: routing.leftMs(call),
        validateOnly,
      },
      call,
    )
    return matched(
      batch,
      ({ name }) => name,
      answer.topics.map((topic) => [topic.name, topic] as const),
      ({ name, topicId, numPartitions, replicationFactor, errorCode, errorMessage }) =>
        outcome(errorCode, `topic ${name}`, { topicId, partitions: numPartitions, replicationFactor }, errorMessage),
    )
  })
  return results(
    topics.map(({ name }) => ({ name })),
    outcomes,
  )
}

export async function deleteTopics(
  routing: Routing,
  names: readonly string[],
  options: CallOptions = {},
): Promise<Result<{ readonly name: string }>[]> {
  const outcomes = await routing.each(names, routing.begin(options), async (batch, call) => {
    const answer = await routing.controller(
      deleteTopicsApi,
      {
        topics: batch.map((name) => ({ name, topicId: noTopicId })),
        topicNames: [],
        timeoutMs: routing.leftMs(call),
      },
      call,
    )
    return matched(
      batch,
      (name) => name,
      answer.responses.map((topic) => [topic.name ?? "", topic] as const),
      ({ name, errorCode, errorMessage }) =>
        outcome(errorCode, `topic ${name}`, {}, absence(name, errorCode) ?? errorMessage),
    )
  })
  return results(
    names.map((name) => ({ name })),
    outcomes,
  )
}

export async function createPartitions(
  routing: Routing,
  topics: readonly NewPartitions[],
  { validateOnly = false, ...options }: ValidateOptions = {},
): Promise<Result<{ readonly name: string }>[]> {
  for (const topic of topics)
    refuseUnknownOptions("a topic in createPartitions", topic, newPartitionsOptionNames, ignoredFields)
  const outcomes = await routing.each(topics, routing.begin(options, "validateOnly"), async (batch, call) => {
    const answer = await routing.controller(
      createPartitionsApi,
      {
        topics: batch.map(({ name, count, assignments }) => ({
          name,
          count,
          assignments: assignments?.map((brokerIds) => ({ brokerIds: [...brokerIds] })) ?? null,
        })),
        timeoutMs: routing.leftMs(call),
        validateOnly,
      },
      call,
    )
    return matched(
      batch,
      ({ name }) => name,
      answer.results.map((topic) => [topic.name, topic] as const),
      ({ name, errorCode, errorMessage }) => outcome(errorCode, `topic ${name}`, {}, errorMessage),
    )
  })
  return results(
    topics.map(({ name }) => ({ name })),
    outcomes,
  )
}

export async function listTopics(
  routing: Routing,
  { includeInternal = false, ...options }: CallOptions & { readonly includeInternal?: boolean } = {},
): Promise<ListedTopic[]> {
  const { topics } = await routing.one(routing.begin(options, "includeInternal"), async (call) => {
    const answer = await routing.topics(undefined, call)
    return outcome(answer.errorCode, "the list of topics", answer)
  })
  return topics
    .filter(({ isInternal }) => includeInternal || !isInternal)
    .map(({ name, topicId, isInternal, partitions }) => ({
      name: name ?? "",
      topicId,
      isInternal,
      partitions: partitions.length,
      replicationFactor: Math.max(0, ...partitions.map(({ replicaNodes }) => replicaNodes.length)),
    }))
    .sort((a, b) => (a.name < b.name ? -1 : 1))
}

export async function describeTopics(
  routing: Routing,
  names?: readonly string[],
  options: CallOptions = {},
): Promise<Result<{ readonly name: string }, TopicDescription>[]> {
  const call = routing.begin(options)
  const wanted = names ?? (await listTopics(routing, { ...options, includeInternal: true })).map(({ name }) => name)
  const outcomes = await routing.each(wanted, call, async (batch) => {
    const topics = await described(routing, batch, call)
    return matched(
      batch,
      (name) => name,
      topics.map((topic) => [topic.name, topic] as const),
      (topic): ItemOutcome<TopicDescription> => {
        const { name, errorCode, topicId, isInternal, partitions } = topic
        return outcome(errorCode, `topic ${name}`, { topicId, isInternal, partitions }, absence(name, errorCode))
      },
    )
  })
  return results(
    wanted.map((name) => ({ name })),
    outcomes,
  )
}

interface Described extends TopicDescription {
  readonly name: string
  readonly errorCode: number
  readonly partitions: PartitionDescription[]
}

async function described(routing: Routing, names: readonly string[], call: Call): Promise<readonly Described[]> {
  const topics = new Map<string, Described>()
  let cursor: ResponseOf<typeof describeTopicPartitions>["nextCursor"] = null
  try {
    do {
      const answer: ResponseOf<typeof describeTopicPartitions> = await routing.any(
        describeTopicPartitions,
        {
          topics: [...new Set(names)].sort().map((name) => ({ name })),
          responsePartitionLimit: describedPartitionsMax,
          cursor,
        },
        call,
      )
      take(topics, answer.topics)
      cursor = answer.nextCursor
    } while (cursor !== null)
  } catch (error) {
    if (!(error instanceof BrokerError) || error.errorCode !== Errors.UNSUPPORTED_VERSION) throw error
    take(topics, (await routing.topics(names, call)).topics)
  }
  return [...topics.values()]
}

/** A partition in the format of either API. Only the newer API has the eligible leaders. */
type AnyPartition = ResponseOf<typeof describeTopicPartitions>["topics"][number]["partitions"][number]
type AnyTopic = Omit<ResponseOf<typeof describeTopicPartitions>["topics"][number], "partitions"> & {
  readonly partitions: readonly (Omit<AnyPartition, "eligibleLeaderReplicas" | "lastKnownElr"> &
    Partial<AnyPartition>)[]
}

function take(topics: Map<string, Described>, received: readonly AnyTopic[]): void {
  for (const { name, errorCode, topicId, isInternal, partitions } of received) {
    const topic = topics.get(name ?? "") ?? { name: name ?? "", errorCode, topicId, isInternal, partitions: [] }
    topics.set(topic.name, topic)
    for (const each of partitions)
      topic.partitions[each.partitionIndex] = {
        partition: each.partitionIndex,
        leader: each.leaderId,
        leaderEpoch: each.leaderEpoch,
        replicas: each.replicaNodes,
        isr: each.isrNodes,
        eligibleLeaders: each.eligibleLeaderReplicas ?? [],
        lastKnownEligibleLeaders: each.lastKnownElr ?? [],
        offline: each.offlineReplicas,
      }
  }
}
