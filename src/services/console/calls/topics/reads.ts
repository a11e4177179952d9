/** Answers the calls that list and describe topics. */
import * as v from "valibot"
import { isValidTopicName } from "../../../../core/base/ids.js"
import {
  allows,
  askAny,
  metadataOf,
  quickAdmin,
  type TopicMetadata,
  withoutResult,
} from "../../../../client/admin/diagnosis/inquirer.js"
import { accept } from "../../../../client/cluster/routing.js"
import { Errors } from "../../../../core/protocol/errors.js"
import { describeConfigs } from "../../../../core/protocol/messages/describe-configs.js"
import type { Handlers, UserClients } from "../../handler.js"
import type { ListedTopic, TopicCalls } from "../../shared/topics.js"
import { clusterAllows, isInternal } from "../brokers.js"
import { resultsTopicsAmong } from "../results-topics.js"
import { logsOf } from "./logs.js"
import { protocolText } from "./settings.js"
import { effectiveMinIsr } from "../../../../core/base/min-isr.js"

type Partition = TopicMetadata["partitions"][number]

const topicResource = 2

const isUnderReplicated = ({ leaderId, isrNodes, replicaNodes }: Partition): boolean =>
  leaderId >= 0 && isrNodes.length < replicaNodes.length

const listed = (topic: TopicMetadata, resultsTopics: ReadonlySet<string>): ListedTopic => ({
  name: topic.name!,
  isInternal: isInternal(topic) || resultsTopics.has(topic.name!),
  partitions: topic.partitions.length,
  replicas: topic.partitions.reduce((most, { replicaNodes }) => Math.max(most, replicaNodes.length), 0),
  offline: topic.partitions.filter(({ leaderId }) => leaderId < 0).length,
  underReplicated: topic.partitions.filter(isUnderReplicated).length,
})

/** One topic, or none if it does not exist. Null: all. Errors: ClientError. */
export async function topicsOf(
  clients: UserClients,
  name: string | null,
  withOperations = false,
): Promise<TopicMetadata[]> {
  if (name !== null && !isValidTopicName(name)) return []
  const { topics } = await metadataOf(clients, name === null ? null : [name], withOperations)
  const existing = topics.filter(({ errorCode }) => errorCode !== Errors.UNKNOWN_TOPIC_OR_PARTITION)
  if (name !== null) for (const { errorCode } of existing) accept(errorCode, `topic ${name}`)
  return existing
}

/** Returns a function that finds a value. It is null if the user may not read it. */
async function settingsOf(clients: UserClients, topics: readonly TopicMetadata[], configurationKeys: string[]) {
  const resources = topics
    .filter((each) => allows(each.topicAuthorizedOperations, "describeConfigs"))
    .map(({ name }) => ({ resourceType: topicResource, resourceName: name!, configurationKeys }))
  const answer = await askAny(clients, describeConfigs, { resources }).catch(withoutResult)
  const found = new Map(answer?.results.map(({ resourceName, configs }) => [resourceName, configs]))
  return (topic: string, key: string): string | null =>
    found.get(topic)?.find(({ name }) => name === key)?.value ?? null
}

/** An ACL may also allow names with a prefix. That shows only in the topics that have the prefix. */
async function mayCreate(clients: UserClients): Promise<boolean> {
  if (await clusterAllows(clients, "create")) return true
  const topics = await topicsOf(clients, null, true)
  return topics.length === 0 || topics.some((each) => allows(each.topicAuthorizedOperations, "create"))
}

const numberOf = (text: string | null): number | null => (text === null ? null : Number(text))
export const sumOf = (values: readonly (number | null)[]): number | null =>
  values.reduce((sum, each) => (sum === null || each === null ? null : sum + each), 0)

/** Returns the minimum of each partition. It asks for reassignments only if a partition seems to be below it. */
async function minIsrsOf(
  clients: UserClients,
  topic: string,
  partitions: readonly Partition[],
  wanted: number,
): Promise<(partition: Partition) => number> {
  const adding = new Map<number, readonly number[]>()
  const minIsrOf = ({ replicaNodes, partitionIndex }: Partition): number =>
    effectiveMinIsr(wanted, replicaNodes, adding.get(partitionIndex) ?? [])
  const seemsBelow = partitions.some((each) => each.leaderId >= 0 && each.isrNodes.length < minIsrOf(each))
  if (seemsBelow && (await clusterAllows(clients, "describe")))
    for (const move of (await quickAdmin(clients).listPartitionReassignments().catch(withoutResult)) ?? [])
      if (move.topic === topic) adding.set(move.partition, move.adding)
  return minIsrOf
}

function problemsOf({ leaderId, replicaNodes, isrNodes, offlineReplicas }: Partition, inSyncMin: number): string[] {
  if (leaderId < 0) return ["no leader"]
  const late = replicaNodes.filter((id) => !isrNodes.includes(id) && !offlineReplicas.includes(id))
  return [
    isrNodes.length < inSyncMin && "below min.insync.replicas",
    offlineReplicas.length > 0 && `offline: ${offlineReplicas.join(", ")}`,
    late.length > 0 && `not in sync: ${late.join(", ")}`,
    leaderId !== replicaNodes[0] && "not the preferred leader",
  ].flatMap((problem) => problem || [])
}

export const readHandlers: Handlers<Pick<TopicCalls, `topics.${"list" | "usage" | "describe" | "partitions"}`>> = {
  "topics.list": {
    kind: "read",
    input: v.strictObject({}),
    async run(clients) {
      const [topics, may] = await Promise.all([topicsOf(clients, null), mayCreate(clients)])
      const resultsTopics = await resultsTopicsAmong(clients, topics)
      return { topics: topics.map((topic) => listed(topic, resultsTopics)), mayCreate: may }
    },
  },
  "topics.usage": {
    kind: "read",
    input: v.strictObject({ name: v.nullable(protocolText) }),
    async run(clients, input) {
      const topics = await topicsOf(clients, input.name, true)
      const [{ logOf, gaps }, setting] = await Promise.all([
        logsOf(clients, topics),
        settingsOf(clients, topics, ["cleanup.policy", "retention.ms", "retention.bytes"]),
      ])
      const rows = topics.map((topic) => {
        const name = topic.name!
        const logs = topic.partitions.map((each) => logOf(name, each))
        return {
          name,
          records: sumOf(logs.map(({ start, end }) => (start === null || end === null ? null : end - start))),
          bytes: sumOf(logs.map(({ bytes }) => bytes)),
          cleanupPolicy: setting(name, "cleanup.policy"),
          retentionMs: numberOf(setting(name, "retention.ms")),
          retentionBytes: numberOf(setting(name, "retention.bytes")),
        }
      })
      return { rows, gaps }
    },
  },
  "topics.describe": {
    kind: "read",
    input: v.strictObject({ name: protocolText }),
    async run(clients, { name }) {
      const [topic] = await topicsOf(clients, name, true)
      if (topic === undefined) return null
      const operations = topic.topicAuthorizedOperations
      // A coordinator loses its state if its topic gets other partitions, or loses records.
      const may = {
        read: allows(operations, "read"),
        alter: allows(operations, "alter") && !topic.isInternal,
        delete: allows(operations, "delete") && !topic.isInternal,
        describeConfigs: allows(operations, "describeConfigs"),
      }
      return { ...listed(topic, await resultsTopicsAmong(clients, [topic])), id: topic.topicId, may }
    },
  },
  "topics.partitions": {
    kind: "read",
    input: v.strictObject({ name: protocolText }),
    async run(clients, { name }) {
      const topics = await topicsOf(clients, name, true)
      const [{ logOf, gaps }, setting] = await Promise.all([
        logsOf(clients, topics),
        settingsOf(clients, topics, ["min.insync.replicas"]),
      ])
      const partitions = topics[0]?.partitions ?? []
      const minIsrOf = await minIsrsOf(clients, name, partitions, Number(setting(name, "min.insync.replicas")))
      const rows = partitions.map((each) => ({
        partition: each.partitionIndex,
        leader: each.leaderId < 0 ? null : each.leaderId,
        replicas: each.replicaNodes,
        isr: each.isrNodes,
        ...logOf(name, each),
        problems: problemsOf(each, minIsrOf(each)),
      }))
      return { rows: rows.sort((a, b) => a.partition - b.partition), gaps }
    },
  },
}
