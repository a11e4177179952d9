/**
 * Limits the rate at which a reassignment copies replicas, and removes this limit, like `kafka-reassign-partitions.sh`.
 *
 * The limit is stored in settings of brokers and topics. Source: KIP-73.
 */
import type { Admin, ConfigChange, TopicPartition } from "../../../client/index.js"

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
 * Limits the data that these moves copy into each broker, and the data that they copy out of each broker, to
 * `bytesPerSecond`. Errors: the error that a broker returned.
 */
export async function setThrottles(
  admin: Admin,
  moves: readonly ThrottledMove[],
  bytesPerSecond: number,
): Promise<void> {
  const brokers = new Set(moves.flatMap(({ from, replicas }) => [...from, ...replicas]))
  const changes: ConfigChange[] = rates.map((name) => ({ name, value: String(bytesPerSecond) }))
  const resources = [...brokers].map((id) => ({ type: "broker" as const, name: String(id), changes }))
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

/**
 * Removes the limits of all brokers and of the topics of these partitions. Returns lines that describe the changes.
 * Errors: the error that a broker returned.
 */
export async function clearThrottles(admin: Admin, partitions: readonly TopicPartition[]): Promise<string[]> {
  const brokers = (await admin.describeCluster()).brokers.map(({ id }) => String(id))
  const topics = [...new Set(partitions.map(({ topic }) => topic))]
  const gone = (names: readonly string[]): ConfigChange[] => names.map((name) => ({ name, operation: "delete" }))
  await alter(admin, [
    ...brokers.map((name) => ({ type: "broker" as const, name, changes: gone(rates) })),
    ...topics.map((name) => ({ type: "topic" as const, name, changes: gone(Object.values(lists)) })),
  ])
  const some = (word: string, all: readonly string[]) => `${word}${all.length === 1 ? "" : "s"} ${all.join(",")}`
  return [
    `Clearing broker-level throttles on ${some("broker", brokers)}`,
    `Clearing topic-level throttles on ${some("topic", topics)}`,
  ]
}

async function alter(admin: Admin, resources: Parameters<Admin["incrementalAlterConfigs"]>[0]): Promise<void> {
  for (const { error } of await admin.incrementalAlterConfigs(resources)) if (error !== undefined) throw error
}
