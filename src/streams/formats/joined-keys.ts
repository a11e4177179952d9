/**
 * Checks that a join writes its keys with the bytes that they have in the topic of the other side.
 *
 * Other bytes go to other partitions. A schema that lacks only a comment has another id, and so other bytes.
 */
import { jsonCodecs, registryCodecs } from "../../client/typed/codec-origins.js"
import type { ConsumerRecord } from "../../client/record.js"
import { SchemaRegistryError } from "../../client/schema-errors.js"
import { idInPrefix } from "../../client/schema/wire-format.js"
import { inTopic, isNotAboutRecord } from "../../client/typed/topic.js"
import { StreamsError } from "../errors.js"
import type { Plan } from "../plan/plan.js"
import type { EarlierRun } from "./earlier-run.js"
import { tableRemedy } from "./placed-keys.js"
import type { Place } from "./places.js"
import type { StoredPart } from "./stored-codec.js"

/** The source topics in whose partitions these keys must arrive. */
function partnersOf(plan: Plan, { topic, node }: Place, { side, sources = [], codec }: StoredPart): string[] {
  if (node.source?.topics[0]?.hasPartitioner) return []
  const { nodes, copartitionGroups } = plan.subtopologies.find((each) => each.nodes.includes(node))!
  const group = copartitionGroups.find((each) => each.includes(topic)) ?? []
  const joined = nodes.flatMap((each) => each.source?.topics ?? []).filter(({ name }) => group.includes(name))
  return (side === "right" ? sources : joined)
    .filter(({ isInternal, key }) => !isInternal && key === codec.given)
    .map(({ name }) => name)
}

/** Returns one of the keys if the codec gives none of them its bytes. Errors: SchemaRegistryError; ConfigError. */
async function changedKey(
  place: Place,
  { codec }: StoredPart,
  topic: string,
  records: readonly ConsumerRecord[],
): Promise<Buffer | undefined> {
  const reader = inTopic(codec.given, { topic, part: "key" })
  const writer = inTopic(codec.use === "fixed" ? codec.ofTopic : codec, { topic: place.topic, part: "key" })
  let changed: Buffer | undefined
  for (const { key, headers } of records) {
    if (key === null) continue
    try {
      const value = (await reader.decode(key, headers)) as never
      if (key.equals(Buffer.from(await writer.encode(value, undefined)))) return undefined
      changed = key
    } catch (error) {
      // A codec that registers nothing finds no schema for an internal topic.
      if (error instanceof SchemaRegistryError && error.code === "SUBJECT_NOT_FOUND") return key
      // `onError` decides about an invalid record when it is processed.
      if (isNotAboutRecord(error)) throw error
    }
  }
  return changed
}

/** Refuses a new join, and warns of one that has run before. Errors: StreamsError; those of the client. */
export async function checkJoinedKeys(run: EarlierRun, plan: Plan, place: Place, part: StoredPart): Promise<void> {
  const { given } = part.codec
  if (place.kind === "local" || part.part !== "key" || !(registryCodecs.has(given) || jsonCodecs.has(given))) return
  for (const topic of partnersOf(plan, place, part)) {
    if (run.topics.get(topic) === 1) continue
    const key = await changedKey(place, part, topic, await run.lastRecordsOf(topic))
    if (key === undefined) continue
    const id = idInPrefix(key)
    const text =
      `the keys of ${topic} have other bytes than their codec writes for ${place.title}, so the join looks in the ` +
      `wrong partitions. ${id === undefined ? "Read" : `Give that codec the option \`id: ${id}\`, or read`} ` +
      `the topic with stream(topic).repartition(). ${tableRemedy}`
    if (!run.topics.has(place.topic)) throw new StreamsError("INCOMPATIBLE_KEYS", text)
    run.client.cluster.env.log.log("warn", `${text}. Then run: ottla streams reset ${run.settings.applicationId}`)
  }
}
