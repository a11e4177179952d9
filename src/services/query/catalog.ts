/** Saves the definitions of streams and tables in a compacted topic, so that later commands know them. */
import * as v from "valibot"
import type { Admin } from "../../client/admin/admin.js"
import type { ListedTopic, NewTopic } from "../../client/admin/topics.js"
import { ClientError } from "../../client/errors.js"
import { decimalDigitsMax } from "../../core/schema/typed/decimal.js"
import type { Definition } from "../../streams/sql/definitions.js"
import type { QuerySession } from "./contract.js"
import { mergedRecords } from "./merged-reader.js"

export const catalogTopic = "_ottla_sql"

/** A definition ends with its topic: one that is created again has another id. */
export interface Entry {
  readonly definition: Definition
  readonly topicId: string
  /** The statement of a query, as it was written. It is outside the definition, on which ids of applications depend. */
  readonly text?: string | undefined
}

const digits = v.pipe(v.number(), v.integer(), v.minValue(-decimalDigitsMax), v.maxValue(2 * decimalDigitsMax))
const column = v.object({ name: v.string(), type: v.lazy(() => type) })
const type: v.GenericSchema = v.variant("kind", [
  v.object({ kind: v.picklist(["ANY", "NULL", "BOOLEAN", "INT", "BIGINT", "DOUBLE", "STRING", "TIMESTAMP"]) }),
  v.object({ kind: v.picklist(["DATE", "TIME", "BYTES"]) }),
  v.object({ kind: v.literal("DECIMAL"), size: v.optional(v.object({ precision: digits, scale: digits })) }),
  v.object({ kind: v.picklist(["ARRAY", "MAP"]), item: v.lazy(() => type) }),
  v.object({ kind: v.literal("STRUCT"), fields: v.array(column) }),
])
const layout = v.object({ format: v.picklist(["KAFKA", "JSON", "DELIMITED", "NONE"]), columns: v.array(column) })
const entry = v.object({
  topicId: v.string(),
  text: v.optional(v.string()),
  definition: v.object({ name: v.string(), isTable: v.boolean(), topic: v.string(), key: layout, value: layout }),
})

function entryOf(value: Buffer): Entry | undefined {
  try {
    const json: unknown = JSON.parse(value.toString())
    return v.is(entry, json) ? (json as Entry) : undefined
  } catch {
    return undefined
  }
}

/** By name. Undefined: the entry is invalid. */
type Entries = ReadonlyMap<string, Entry | null | undefined>

interface ReadCatalog {
  readonly version: string
  readonly atMs: number
  readonly entries: Entries
}

/** Of each caller, so that a pull query does not read the topic. The right to read is checked again after a time. */
const lastRead = new WeakMap<Admin, ReadCatalog>()
const lastReadMsMax = 30_000

export const versionOf = (topicId: string, ends: readonly (bigint | number | undefined)[]): string =>
  `${topicId} ${ends.join()}`

/** It is valid only if its version is still that of the topic. */
export function recentCatalog({ admin, env }: QuerySession): ReadCatalog | undefined {
  const last = lastRead.get(admin)
  return last && env.clock.monotonicMs() - last.atMs < lastReadMsMax ? last : undefined
}

async function entriesOf(session: QuerySession, topic: ListedTopic, signal: AbortSignal): Promise<Entries> {
  const { admin, env } = session
  const ends = await admin.listOffsets(
    Array.from({ length: topic.partitions }, (_, partition) => ({
      topic: catalogTopic,
      partition,
      at: "latest" as const,
    })),
  )
  const offsets = ends.map((end) => {
    if (end.error !== undefined) throw end.error
    return end.offset
  })
  const [version, atMs, last] = [versionOf(topic.topicId, offsets), env.clock.monotonicMs(), recentCatalog(session)]
  if (last?.version === version) return last.entries
  const entries = new Map<string, Entry | null | undefined>()
  for await (const { records } of mergedRecords(
    session,
    new Map([[catalogTopic, { kind: "earliest" }]]),
    "all",
    signal,
  ))
    for (const { key, value } of records) entries.set(String(key), value && entryOf(value))
  if (!signal.aborted) lastRead.set(admin, { version, atMs, entries })
  return entries
}

export async function savedEntries(
  session: QuerySession,
  topics: readonly ListedTopic[],
  signal: AbortSignal,
): Promise<Entry[]> {
  const byName = new Map(topics.map((each) => [each.name, each]))
  if (!byName.has(catalogTopic)) return []
  const entries = await entriesOf(session, byName.get(catalogTopic)!, signal).catch((error: unknown) => {
    if (!(error instanceof ClientError) || error.code !== "TOPIC_AUTHORIZATION_FAILED") throw error
    session.say(`note: you may not read ${catalogTopic}, so the streams and tables of earlier commands are unknown`)
    return []
  })
  return [...entries].flatMap(([name, saved]) => {
    if (saved === undefined) session.say(`note: the definition of ${name} in ${catalogTopic} is invalid and is ignored`)
    return saved && byName.get(saved.definition.topic)?.topicId === saved.topicId ? [saved] : []
  })
}

/** Returns the id of the topic. Another command may create it at the same time. */
export async function createTopic({ admin }: QuerySession, topic: NewTopic): Promise<string> {
  const [created] = await admin.createTopics([topic])
  if (created!.error === undefined) return created!.topicId
  if (created!.error.code !== "TOPIC_ALREADY_EXISTS") throw created!.error
  const [described] = await admin.describeTopics([topic.name])
  if (described!.error !== undefined) throw described!.error
  return described!.topicId
}

/** An entry of null removes the name. */
export async function save(
  session: QuerySession,
  topics: ReadonlyMap<string, unknown>,
  entries: ReadonlyMap<string, Entry | null>,
): Promise<void> {
  if (entries.size === 0) return
  if (!topics.has(catalogTopic))
    await createTopic(session, { name: catalogTopic, partitions: 1, configs: { "cleanup.policy": "compact" } })
  const producer = session.client.producer()
  for (const [key, saved] of entries)
    await producer.send({ topic: catalogTopic, key, value: saved && JSON.stringify(saved) })
  await producer.close()
}
