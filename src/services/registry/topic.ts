/** Creates the topic of the registry, and checks that it is safe to write to an existing one. */
import type { Admin } from "../../client/admin/admin.js"
import { ClientError } from "../../client/errors.js"
import type { Lookup } from "../../client/cluster/lookup.js"
import type { Env } from "../../core/env/env.js"
import { errors } from "./errors.js"
import { type GrowingTopic, mayGrow } from "../../client/admin/topics.js"

export const defaultTopic = "_schemas"
/** The group in which Confluent's registry and Karapace elect their writer, by default. */
const otherRegistries = { groupId: "schema-registry", protocolType: "sr" }
/** The first one that the cluster accepts is used. */
const replicationFactors = [3, 2, 1]
/** A check that takes longer is skipped, so that one silent broker does not stop the registry. */
const checkTimeoutMs = 1000

/** Errors: RegistryError, ClientError. */
export async function prepareTopic(
  env: Env,
  admin: Admin,
  lookup: Lookup,
  topic: string,
  exists: boolean,
): Promise<void> {
  if (!exists) await create(admin, topic)
  const skipped = (error: unknown): [] => {
    if (!(error instanceof ClientError)) throw error
    env.log.log("debug", "the schema registry skips a check of its topic", { reason: error.message })
    return []
  }
  const limit = { timeout: checkTimeoutMs }
  const [{ partitions }, [settings], groups] = await Promise.all([
    lookup.find(topic),
    admin.describeConfigs([{ type: "topic", name: topic, keys: ["cleanup.policy"] }], limit).catch(skipped),
    topic === defaultTopic ? admin.listGroups(limit).catch(skipped) : [],
  ])
  if (partitions.length !== 1)
    throw errors.storeFailed(`the topic ${topic} has ${partitions.length} partitions, and must have one`)
  const policy = settings?.error === undefined ? settings?.configs[0]?.value : undefined
  if (policy !== undefined && policy !== "compact")
    throw errors.storeFailed(
      `the topic ${topic} has cleanup.policy=${policy}, so retention would delete schemas; set it to compact`,
    )
  const { groupId, protocolType } = otherRegistries
  const other = groups.find((each) => each.groupId === groupId && each.protocolType === protocolType)
  if (other !== undefined && !["empty", "dead"].includes(other.state.toLowerCase()))
    throw errors.otherLeader(
      `another schema registry uses ${topic} (the group ${groupId} has members); send changes to it, or stop it`,
    )
}

async function create(admin: Admin, name: string): Promise<void> {
  for (const replicationFactor of replicationFactors) {
    const configs = { "cleanup.policy": "compact" }
    const topic: GrowingTopic = { name, partitions: 1, replicationFactor, configs, [mayGrow]: true }
    const [created] = await admin.createTopics([topic])
    const error = created?.error
    if (error === undefined || error.code === "TOPIC_ALREADY_EXISTS") return
    if (error.code !== "INVALID_REPLICATION_FACTOR" || replicationFactor === 1) throw error
  }
}
