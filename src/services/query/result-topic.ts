/** Gives the topic of a CREATE the partitions, the replicas and the retention that the statement asks for. */
import { resultRetention } from "../../streams/runtime/result-retention.js"
import { SqlError } from "../../streams/sql/errors.js"
import type { Created } from "../../streams/sql/program.js"
import type { SchemaAccess } from "../../streams/sql/sources.js"
import type { QuerySession } from "./contract.js"
import { createTopic } from "./catalog.js"
import { resultSources } from "./result-retention.js"

export interface KnownTopic {
  readonly topicId: string
  readonly partitions: number
  readonly replicationFactor: number | undefined
}

/** RETENTION is a minimum, as in ksqlDB, so a longer retention stays. */
async function raiseRetention({ admin, say }: QuerySession, name: string, ms: number): Promise<void> {
  const [described] = await admin.describeConfigs([{ type: "topic", name, keys: ["retention.ms"] }])
  let { error } = described!
  if (described!.error === undefined) {
    const present = Number(described!.configs[0]?.value)
    if (present < 0 || present >= ms) return
    const changes = [{ name: "retention.ms", value: String(ms) }]
    error = (await admin.incrementalAlterConfigs([{ type: "topic", name, changes }]))[0]!.error
  }
  if (error === undefined) say(`retention.ms of the topic ${name} was raised to ${ms}`)
  else if (error.code !== "TOPIC_AUTHORIZATION_FAILED") throw error
  else say(`note: you may not configure the topic ${name}. For RETENTION, its retention.ms must be at least ${ms}`)
}

/** Adds a new topic to `known`. Errors: SqlError; those of the admin client. */
export async function prepareTopic(
  session: QuerySession,
  created: Created,
  known: Map<string, KnownTopic>,
  access: SchemaAccess,
  signal: AbortSignal,
): Promise<KnownTopic> {
  const { statement, definition, query, replicas: replicationFactor } = created
  const { topic: name, isTable, window } = definition
  const retentionMs = statement.select?.window?.retention?.ms
  const existing = known.get(name)
  if (existing !== undefined) {
    const counts = { PARTITIONS: existing.partitions, REPLICAS: existing.replicationFactor }
    for (const [property, count] of Object.entries(counts)) {
      const at = statement.properties.get(property)
      if (at !== undefined && count !== undefined && Number(at.text) !== count)
        throw new SqlError(at, `the topic ${name} has ${count} ${property.toLowerCase()}`)
    }
    if (retentionMs !== undefined) await raiseRetention(session, name, retentionMs)
    return existing
  }
  const source = query?.sources[0]?.topic
  const partitions = created.partitions ?? known.get(source!)!.partitions
  const configs: Record<string, string> = {}
  if (isTable) configs["cleanup.policy"] = window === undefined ? "compact" : "compact,delete"
  const expires = query !== undefined && configs["cleanup.policy"] !== "compact"
  const keptMs = expires
    ? resultRetention(await resultSources(session, query.sources, access, signal), retentionMs)
    : undefined
  if (keptMs !== undefined) configs["retention.ms"] = String(keptMs)
  const topicId = await createTopic(session, { name, partitions, replicationFactor, configs })
  known.set(name, { topicId, partitions, replicationFactor })
  const retention = keptMs === undefined ? "" : `, retention.ms=${keptMs}`
  session.say(`topic ${name} was created: ${partitions} partition${partitions === 1 ? "" : "s"}${retention}`)
  return known.get(name)!
}
