/**
 * Limits the rate at which a reassignment copies replicas, and removes this limit, like `kafka-reassign-partitions.sh`.
 *
 * The limit is stored in settings of brokers and topics. Source: KIP-73.
 */
import type { Admin } from "../admin.js"
import type { BrokerState } from "../cluster-state.js"
import type { ConfigChange } from "../configs.js"
import type { TopicPartition } from "../../cluster/routing.js"
import { topicSettings } from "./read-state.js"
import { brokersOfNode } from "./nodes.js"

const rates = ["leader.replication.throttled.rate", "follower.replication.throttled.rate"] as const
const lists = {
  leader: "leader.replication.throttled.replicas",
  follower: "follower.replication.throttled.replicas",
} as const

export interface ThrottledMove extends TopicPartition {
  readonly from: readonly number[]
  readonly replicas: readonly number[]
}

/**
 * Limits the data that these moves copy into each node, and the data that they copy out of each node, to
 * `bytesPerSecond`. The brokers of a node that take part get equal shares. A broker that is not among `known` counts as
 * a node, as in Kafka's tool. Errors: the error that a broker returned.
 */
export async function setThrottles(
  admin: Admin,
  moves: readonly ThrottledMove[],
  bytesPerSecond: number,
  known: readonly BrokerState[] = [],
): Promise<void> {
  const involved = new Set(moves.flatMap(({ from, replicas }) => [...from, ...replicas]))
  // A stopped broker cannot be asked to change its settings.
  const brokers = (await admin.describeCluster()).brokers.map(({ id }) => id).filter((id) => involved.has(id))
  const resources = brokers.map((id) => {
    const sharing = brokersOfNode(known, id).filter((each) => brokers.includes(each.id)).length
    const value = String(Math.ceil(bytesPerSecond / Math.max(1, sharing)))
    return { type: "broker" as const, name: String(id), changes: rates.map((name) => ({ name, value })) }
  })
  const topics = new Map<string, { leader: string[]; follower: string[] }>()
  for (const { topic, partition, from, replicas } of moves) {
    const own = topics.get(topic) ?? { leader: [], follower: [] }
    topics.set(topic, own)
    own.leader.push(...from.map((id) => `${partition}:${id}`))
    own.follower.push(...replicas.filter((id) => !from.includes(id)).map((id) => `${partition}:${id}`))
  }
  const listed = [...topics].map(([name, own]) => ({
    type: "topic" as const,
    name,
    changes: (["leader", "follower"] as const).map((side) => ({ name: lists[side], value: own[side].join(",") })),
  }))
  await alter(admin, [...listed, ...resources])
}

/** Returns the topics whose throttles name single replicas. `*` is an operator's lasting choice, not a move's. */
export async function throttledTopics(admin: Admin): Promise<string[]> {
  const topics = (await admin.describeTopics()).map(({ name }) => name)
  const settings = await topicSettings(admin, topics, lists.leader)
  return [...settings].filter(([, list]) => list !== "" && list !== "*").map(([topic]) => topic)
}

/** Removes the limits of these topics and of all running brokers, and returns these. Errors: as `setThrottles`. */
export async function clearThrottles(admin: Admin, topics: readonly string[]): Promise<string[]> {
  const brokers = (await admin.describeCluster()).brokers.map(({ id }) => String(id))
  const gone = (names: readonly string[]): ConfigChange[] => names.map((name) => ({ name, operation: "delete" }))
  await alter(admin, [
    ...brokers.map((name) => ({ type: "broker" as const, name, changes: gone(rates) })),
    ...topics.map((name) => ({ type: "topic" as const, name, changes: gone(Object.values(lists)) })),
  ])
  return brokers
}

async function alter(admin: Admin, resources: Parameters<Admin["incrementalAlterConfigs"]>[0]): Promise<void> {
  for (const { error } of await admin.incrementalAlterConfigs(resources)) if (error !== undefined) throw error
}
