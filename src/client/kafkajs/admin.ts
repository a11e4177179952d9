/**
 * The admin client of kafkajs, on top of Ottla's client.
 *
 * If one item of a call fails, the whole call fails, as in kafkajs.
 */
import type { ConfigResource } from "../admin/configs.js"
import { BrokerError } from "../errors.js"
import type { Clock } from "../../core/env/env.js"
import { Errors } from "../../core/protocol/errors.js"
import * as acls from "./acls.js"
import { check, checkArray, checkDistinctTopics, checkName, checkTopics, isId, isName } from "./arguments.js"
import type { Connection } from "./connection.js"
import { ConfigResourceTypes, ConfigSource } from "./constants.js"
import type { PartitionOffset, TopicPartitions } from "./consumer-types.js"
import {
  asKafkaJSError,
  KafkaJSAggregateError,
  KafkaJSAlterPartitionReassignmentsError,
  KafkaJSBrokerNotFound,
  KafkaJSCreateTopicError,
  KafkaJSDeleteGroupsError,
  KafkaJSDeleteTopicRecordsError,
  KafkaJSError,
  KafkaJSNonRetriableError,
  KafkaJSOffsetOutOfRange,
  type KafkaJSProtocolError,
  throwFirst,
  translated,
} from "./errors.js"
import { Events } from "./events.js"
import { describedGroups, type GroupDescriptions } from "./group-descriptions.js"
import type { Logger } from "./logger.js"
import type { PartitionMetadata } from "./partitioners.js"
import { partitionsIn } from "./topic-partitions.js"

export interface ITopicConfig {
  topic: string
  numPartitions?: number
  replicationFactor?: number
  replicaAssignment?: { partition: number; replicas: number[] }[]
  configEntries?: { name: string; value: string }[]
}

export interface ITopicPartitionConfig {
  topic: string
  count: number
  assignments?: number[][]
}

export interface ITopicMetadata {
  name: string
  partitions: PartitionMetadata[]
}

export interface ResourceConfigQuery {
  type: ConfigResourceTypes
  name: string
  configNames?: string[]
}

export interface IResourceConfig {
  type: ConfigResourceTypes
  name: string
  configEntries: { name: string; value: string }[]
}

export type SeekEntry = PartitionOffset

const adminEvents = {
  CONNECT: "admin.connect",
  DISCONNECT: "admin.disconnect",
  REQUEST: "admin.network.request",
  REQUEST_TIMEOUT: "admin.network.request_timeout",
  REQUEST_QUEUE_SIZE: "admin.network.request_queue_size",
} as const

const resourceTypes: Readonly<Partial<Record<ConfigResourceTypes, ConfigResource["type"]>>> = {
  [ConfigResourceTypes.TOPIC]: "topic",
  [ConfigResourceTypes.BROKER]: "broker",
  [ConfigResourceTypes.BROKER_LOGGER]: "broker-logger",
}

const sources: Readonly<Record<string, ConfigSource>> = {
  topic: ConfigSource.TOPIC_CONFIG,
  "dynamic-topic": ConfigSource.TOPIC_CONFIG,
  "dynamic-broker": ConfigSource.DYNAMIC_BROKER_CONFIG,
  "dynamic-default-broker": ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG,
  "static-broker": ConfigSource.STATIC_BROKER_CONFIG,
  default: ConfigSource.DEFAULT_CONFIG,
  "dynamic-broker-logger": ConfigSource.DYNAMIC_BROKER_LOGGER_CONFIG,
}

const memberErrors: readonly number[] = [Errors.UNKNOWN_MEMBER_ID, Errors.REBALANCE_IN_PROGRESS]

type Failing = { readonly error?: unknown }

export class Admin {
  readonly events = adminEvents
  readonly #events: Events<typeof adminEvents>

  constructor(
    private readonly parts: {
      readonly connection: Connection
      readonly clock: Pick<Clock, "wallMs">
      readonly logger: Logger
    },
  ) {
    this.#events = new Events(adminEvents, parts.clock, parts.logger)
    parts.connection.reportTo(this.#events)
  }

  get #core() {
    return this.parts.connection.admin
  }

  async connect(): Promise<void> {
    await this.parts.connection.open()
    this.#events.emit("admin.connect", null)
  }

  async disconnect(): Promise<void> {
    await this.parts.connection.close()
    this.#events.emit("admin.disconnect", null)
  }

  logger(): Logger {
    return this.parts.logger
  }

  on: Events<typeof adminEvents>["on"] = (name, listener) => this.#events.on(name, listener)

  async listTopics(): Promise<string[]> {
    return (await translated(this.#core.listTopics())).map(({ name }) => name)
  }

  /** Returns false if one of the topics already exists. */
  async createTopics({
    topics,
    validateOnly = false,
    timeout,
  }: {
    validateOnly?: boolean
    waitForLeaders?: boolean
    timeout?: number
    topics: ITopicConfig[]
  }): Promise<boolean> {
    checkDistinctTopics(topics)
    for (const { topic, configEntries = [] } of topics) {
      const what = `configEntries for topic "${topic}"`
      check(Array.isArray(configEntries), `${what}, must be an array`)
      for (const [index, entry] of configEntries.entries()) {
        check(typeof entry === "object" && entry !== null, `${what}. Entry ${index} must be an object`)
        for (const field of ["name", "value"] as const)
          check(
            typeof entry[field] === "string" || (field === "value" && entry.value === null),
            `${what}. Entry ${index} must have a valid "${field}" property`,
          )
      }
    }
    const wanted = topics.map(({ topic, numPartitions, replicationFactor, replicaAssignment, configEntries = [] }) => ({
      name: topic,
      ...(numPartitions !== undefined && numPartitions > 0 && { partitions: numPartitions }),
      ...(replicationFactor !== undefined && replicationFactor > 0 && { replicationFactor }),
      ...(replicaAssignment !== undefined && {
        assignments: [...replicaAssignment].sort((a, b) => a.partition - b.partition).map(({ replicas }) => replicas),
      }),
      configs: Object.fromEntries(configEntries.map(({ name, value }) => [name, value])),
    }))
    const options = { validateOnly, ...(timeout !== undefined && { timeout }) }
    const results = await translated(this.#core.createTopics(wanted, options))
    const isThere = ({ error }: Failing) =>
      error instanceof BrokerError && error.errorCode === Errors.TOPIC_ALREADY_EXISTS
    throwAll(
      "Topic creation errors",
      results
        .filter((result) => !isThere(result))
        .map(({ name, error }) => errorOfItem(KafkaJSCreateTopicError, error, { topic: name })),
    )
    return !results.some(isThere)
  }

  async deleteTopics({ topics, timeout }: { topics: string[]; timeout?: number }): Promise<void> {
    checkArray("topics", topics)
    check(
      topics.every((topic) => typeof topic === "string"),
      "topics array, the names must be a valid string",
    )
    const options = timeout === undefined ? {} : { timeout }
    throwFirst(await translated(this.#core.deleteTopics(topics, options)))
  }

  async createPartitions({
    topicPartitions,
    validateOnly = false,
    timeout,
  }: {
    validateOnly?: boolean
    timeout?: number
    topicPartitions: ITopicPartitionConfig[]
  }): Promise<boolean> {
    checkDistinctTopics(topicPartitions, "topic partitions")
    const wanted = topicPartitions.map(({ topic, count, assignments }) => ({
      ...{ name: topic, count },
      ...(assignments !== undefined && { assignments }),
    }))
    const options = { validateOnly, ...(timeout !== undefined && { timeout }) }
    throwFirst(await translated(this.#core.createPartitions(wanted, options)))
    return true
  }

  async fetchTopicMetadata({ topics }: { topics?: string[] } = {}): Promise<{ topics: ITopicMetadata[] }> {
    const results = await translated(this.#core.describeTopics(topicNames(topics)))
    throwFirst(results)
    return {
      topics: results.map((result) => ({
        name: result.name,
        partitions: partitionsIn(result),
      })),
    }
  }

  async #partitions(topic: string): Promise<number[]> {
    const { topics } = await this.fetchTopicMetadata({ topics: [topic] })
    return topics[0]!.partitions.map(({ partitionId }) => partitionId)
  }

  async #offsets(topic: string, at: "earliest" | "latest" | { timestamp: number }): Promise<Map<number, bigint>> {
    const partitions = await this.#partitions(topic)
    const found = await translated(this.#core.listOffsets(partitions.map((partition) => ({ topic, partition, at }))))
    throwFirst(found)
    return new Map(found.flatMap((each) => ("offset" in each ? [[each.partition, each.offset] as const] : [])))
  }

  async fetchTopicOffsets(topic: string): Promise<(SeekEntry & { high: string; low: string })[]> {
    const [low, high] = [await this.#offsets(topic, "earliest"), await this.#offsets(topic, "latest")]
    return [...high].map(([partition, end]) => ({
      ...{ partition, offset: String(end), high: String(end) },
      low: String(low.get(partition) ?? 0n),
    }))
  }

  /** Returns the end of a partition if no record is that recent, or if there is no timestamp. */
  async fetchTopicOffsetsByTimestamp(topic: string, timestamp?: number): Promise<SeekEntry[]> {
    const ends = await this.#offsets(topic, "latest")
    const found = timestamp === undefined ? ends : await this.#offsets(topic, { timestamp })
    return [...ends].map(([partition, end]) => {
      const offset = found.get(partition) ?? -1n
      return { partition, offset: String(offset < 0n ? end : offset) }
    })
  }

  async fetchOffsets({
    groupId,
    topics,
    resolveOffsets = false,
  }: {
    groupId: string
    topics?: string[]
    resolveOffsets?: boolean
  }): Promise<{ topic: string; partitions: (PartitionOffset & { metadata: string | null })[] }[]> {
    checkName("groupId", groupId)
    const wanted = topicNames(topics)
    const committed = await translated(this.#core.listGroupOffsets(groupId))
    const names = wanted ?? [...new Set(committed.map(({ topic }) => topic))]
    return Promise.all(
      names.map(async (topic) => {
        const ends = resolveOffsets ? await this.#offsets(topic, "latest") : undefined
        const partitions = wanted === undefined ? undefined : await this.#partitions(topic)
        const known = committed.filter((each) => each.topic === topic)
        const all = partitions ?? known.map(({ partition }) => partition)
        return {
          topic,
          partitions: all.map((partition) => {
            const its = known.find((each) => each.partition === partition)
            const offset = its?.offset ?? ends?.get(partition) ?? -1n
            return { partition, offset: String(offset), metadata: its?.metadata || null }
          }),
        }
      }),
    )
  }

  async setOffsets({ groupId, topic, partitions }: { groupId: string; topic: string; partitions: SeekEntry[] }) {
    checkName("groupId", groupId)
    checkName("topic", topic)
    check(Array.isArray(partitions), "partitions")
    const [earliest, latest] = [await this.#offsets(topic, "earliest"), await this.#offsets(topic, "latest")]
    const offsets = partitions.map(({ partition, offset }) => {
      const given = BigInt(offset)
      const named = given === -1n ? latest.get(partition) : given === -2n ? earliest.get(partition) : given
      return { topic, partition, offset: named ?? given }
    })
    try {
      throwFirst(await translated(this.#core.alterGroupOffsets(groupId, offsets)))
    } catch (error) {
      // A coordinator refuses the commit in this way while the group has members.
      if (!memberErrors.includes((error as KafkaJSProtocolError).code)) throw error
      const { state } = (await this.describeGroups([groupId])).groups[0]!
      const message = `The consumer group must have no running instances, current state: ${state}`
      throw new KafkaJSNonRetriableError(message, error)
    }
  }

  async resetOffsets({ groupId, topic, earliest = false }: { groupId: string; topic: string; earliest?: boolean }) {
    checkName("groupId", groupId)
    const partitions = await this.#partitions(topic)
    const offset = earliest ? "-2" : "-1"
    await this.setOffsets({ groupId, topic, partitions: partitions.map((partition) => ({ partition, offset })) })
  }

  async describeCluster(): Promise<{
    brokers: { nodeId: number; host: string; port: number }[]
    controller: number | null
    clusterId: string
  }> {
    const { brokers, controllerId, clusterId } = await translated(this.#core.describeCluster())
    return {
      brokers: brokers.map(({ id, host, port }) => ({ nodeId: id, host, port })),
      controller: controllerId < 0 ? null : controllerId,
      clusterId,
    }
  }

  async describeConfigs({
    resources,
    includeSynonyms = false,
  }: {
    resources: ResourceConfigQuery[]
    includeSynonyms?: boolean
  }) {
    const wanted = namedResources(resources).map((named, index) => {
      const resource = resources[index]!
      const { configNames = null } = resource
      check(Array.isArray(configNames ?? []), `resource configNames ${configNames}: ${JSON.stringify(resource)}`)
      return { ...named, ...(configNames !== null && { keys: configNames }) }
    })
    const results = await translated(this.#core.describeConfigs(wanted, { includeSynonyms }))
    throwFirst(results)
    return {
      throttleTime: 0,
      resources: results.map((result, index) => ({
        ...{ errorCode: 0, errorMessage: "", resourceName: result.name, resourceType: resources[index]!.type },
        configEntries: ("configs" in result ? result.configs : []).map((entry) => ({
          ...{ configName: entry.name, configValue: entry.value ?? "", isDefault: entry.isDefault },
          ...{ configSource: sources[entry.source] ?? ConfigSource.UNKNOWN, isSensitive: entry.isSensitive },
          readOnly: entry.isReadOnly,
          configSynonyms: entry.synonyms.map(({ name, value, source }) => ({
            ...{ configName: name, configValue: value ?? "", configSource: sources[source] ?? ConfigSource.UNKNOWN },
          })),
        })),
      })),
    }
  }

  /** Changes only the given settings. kafkajs also resets all others to their defaults. */
  async alterConfigs({ validateOnly = false, resources }: { validateOnly?: boolean; resources: IResourceConfig[] }) {
    const wanted = namedResources(resources).map((named, index) => {
      const resource = resources[index]!
      const { configEntries } = resource
      check(Array.isArray(configEntries), `resource configEntries ${configEntries}: ${JSON.stringify(resource)}`)
      check(
        configEntries.every(
          (entry) => isName(entry?.name) && (typeof entry.value === "string" || entry.value === null),
        ),
        `resource config value: ${JSON.stringify(resource)}`,
      )
      return { ...named, changes: configEntries.map(({ name, value }) => ({ name, value })) }
    })
    throwFirst(await translated(this.#core.incrementalAlterConfigs(wanted, { validateOnly })))
    return {
      throttleTime: 0,
      resources: resources.map(({ type, name }) => ({
        ...{ errorCode: 0, errorMessage: null, resourceName: name, resourceType: type },
      })),
    }
  }

  async listGroups(): Promise<{ groups: { groupId: string; protocolType: string }[] }> {
    const groups = await translated(this.#core.listGroups())
    return { groups: groups.map(({ groupId, protocolType }) => ({ groupId, protocolType })) }
  }

  describeGroups(groupIds: string[]): Promise<GroupDescriptions> {
    return describedGroups(this.#core, groupIds)
  }

  async deleteGroups(groupIds: string[]): Promise<{ groupId: string; errorCode: number }[]> {
    checkArray("groupIds", groupIds)
    for (const groupId of groupIds) check(typeof groupId === "string", `groupId name: ${String(groupId)}`)
    const results = await translated(this.#core.deleteGroups(groupIds))
    const groups = results.flatMap(({ groupId, error }) => {
      if (error === undefined) return []
      const known = asKafkaJSError(error)
      const errorCode = error instanceof BrokerError ? error.errorCode : -1
      return [{ groupId, errorCode, error: known instanceof KafkaJSError ? known : new KafkaJSError(known) }]
    })
    if (groups.length > 0) throw new KafkaJSDeleteGroupsError("Error in DeleteGroups", groups)
    return results.map(({ groupId }) => ({ groupId, errorCode: 0 }))
  }

  async deleteTopicRecords({ topic, partitions }: { topic: string; partitions: SeekEntry[] }): Promise<void> {
    check(isName(topic), `topic "${topic}"`)
    check(Array.isArray(partitions), "partitions")
    if (partitions.length === 0) return
    const existing = await this.#partitions(topic)
    const error = new KafkaJSBrokerNotFound("Could not find the leader for the partition", { retriable: false })
    const missing = partitions.filter(({ partition }) => !existing.includes(Number(partition)))
    if (missing.length > 0) throw deletionError(missing.map(({ partition, offset }) => ({ partition, offset, error })))
    const wanted = partitions.map(({ partition, offset }) => ({
      ...{ topic, partition },
      before: offset === "-1" ? ("latest" as const) : BigInt(offset),
    }))
    const failed = (await translated(this.#core.deleteRecords(wanted))).flatMap(({ partition, error }, index) => {
      if (error === undefined) return []
      const isOutside = error instanceof BrokerError && error.errorCode === Errors.OFFSET_OUT_OF_RANGE
      const its = isOutside ? errorOfItem(KafkaJSOffsetOutOfRange, error, { topic, partition })! : asKafkaJSError(error)
      return [{ partition, offset: partitions[index]!.offset, error: its }]
    })
    if (failed.length === 0) return
    const cause = deletionError(failed)
    throw new KafkaJSNonRetriableError(cause, cause)
  }

  async alterPartitionReassignments({
    topics,
  }: {
    topics: { topic: string; partitionAssignment: { partition: number; replicas: number[] }[] }[]
    timeout?: number
  }): Promise<void> {
    checkTopics(topics)
    const wanted = topics.flatMap(({ topic, partitionAssignment }) => {
      check(Array.isArray(partitionAssignment), `partitions array: ${partitionAssignment} for topic: ${topic}`)
      return partitionAssignment.map(({ partition, replicas }) => {
        check(isId(partition), `partitions index: ${partition} for topic: ${topic}`)
        // Null cancels a reassignment.
        check(
          replicas === null || (Array.isArray(replicas) && replicas.every(isId)),
          `replica assignment: ${replicas} for topic: ${topic} on partition: ${partition}`,
        )
        return { topic, partition, replicas }
      })
    })
    const results = await translated(this.#core.alterPartitionReassignments(wanted))
    throwAll(
      "Errors altering partition reassignments",
      results.map(({ topic, partition, error }) =>
        errorOfItem(KafkaJSAlterPartitionReassignmentsError, error, { topic, partition }),
      ),
    )
  }

  /** The result has the names of kafkajs's types, `topic` and `partitionIndex`, and those that kafkajs returns. */
  async listPartitionReassignments({ topics }: { topics?: TopicPartitions[]; timeout?: number } = {}) {
    checkTopics(topics ?? [])
    const wanted = topics?.flatMap(({ topic, partitions }) => {
      const what = `partition array: ${partitions} for topic: ${topic}`
      check(Array.isArray(partitions), what)
      check(partitions.every(isId), `${what}. The partition indices have to be a valid number greater than 0.`)
      return partitions.map((partition) => ({ topic, partition }))
    })
    const ongoing = await translated(this.#core.listPartitionReassignments(wanted))
    const names = [...new Set(ongoing.map(({ topic }) => topic))]
    return {
      topics: names.map((topic) => ({
        ...{ topic, name: topic },
        partitions: ongoing
          .filter((each) => each.topic === topic)
          .map(({ partition, replicas, adding, removing }) => ({
            ...{ partitionIndex: partition, partition, replicas: [...replicas] },
            ...{ addingReplicas: [...adding], removingReplicas: [...removing] },
          })),
      })),
    }
  }

  async createAcls({ acl }: { acl: acls.AclEntry[] }): Promise<boolean> {
    return acls.createAcls(this.#core, acl)
  }

  async describeAcls(filter: acls.AclFilter): Promise<acls.DescribeAclResponse> {
    return acls.describeAcls(this.#core, filter)
  }

  async deleteAcls({ filters }: { filters: acls.AclFilter[] }): Promise<acls.DeleteAclResponse> {
    return acls.deleteAcls(this.#core, filters)
  }
}

/** Undefined: all topics, which an empty list also means. */
function topicNames(topics: string[] | undefined): string[] | undefined {
  checkArray("topics", topics ?? [])
  for (const topic of topics ?? []) checkName("topic", topic)
  return topics?.length ? topics : undefined
}

/** Checks all types and then all names, so that the error is about the same mistake as in kafkajs. */
function namedResources(resources: readonly ResourceConfigQuery[]): ConfigResource[] {
  checkArray("resources", resources)
  for (const each of resources) check(each.type in resourceTypes, `resource type ${each.type}: ${JSON.stringify(each)}`)
  return resources.map((each) => {
    check(typeof each.name === "string", `resource name ${each.name}: ${JSON.stringify(each)}`)
    return { type: resourceTypes[each.type]!, name: each.name }
  })
}

/** Gives a refusal of a broker the class `Kind` and the fields that name its item. */
function errorOfItem(Kind: typeof KafkaJSProtocolError, error: unknown, item: object): Error | undefined {
  if (error === undefined) return undefined
  return Object.assign(error instanceof BrokerError ? new Kind(error) : asKafkaJSError(error), item)
}

function throwAll(message: string, ofItems: readonly (Error | undefined)[]): void {
  const errors = ofItems.filter((error) => error !== undefined)
  if (errors.length > 0) throw new KafkaJSAggregateError(message, errors)
}

function deletionError(partitions: KafkaJSDeleteTopicRecordsError["partitions"]): KafkaJSDeleteTopicRecordsError {
  const message = `Error while deleting records: ${partitions[0]!.error.message}`
  return Object.assign(new KafkaJSDeleteTopicRecordsError(message, { retriable: false }), { partitions })
}
