/**
 * Tells which of the topics with an internal name an application has really had, from the records that it keeps.
 *
 * A user can give a topic such a name too: `shop-prices-changelog` need not be a store of the application `shop`.
 */
import type { ClientCore } from "../../client/core.js"
import { BrokerError } from "../../client/errors.js"
import { hasWritten } from "../engine/commit-metadata.js"
import { formatsTopic, offsetCopiesTopic } from "../plan/own-topics.js"
import type { Group } from "./applications.js"

/** The record of formats has each store and repartition topic, but not the topics of foreign-key joins. */
const recordedSuffix = /-(?:changelog|repartition)$/i

/** The topics in the record of formats. Undefined: the user may not read it. */
async function topicsWithFormats(client: ClientCore, topic: string): Promise<string[] | undefined> {
  await using consumer = client.consumer({ partitions: [{ topic, partition: 0 }], until: "latest" })
  const names: string[] = []
  try {
    for await (const { key } of consumer) names.push(String(key).split(" ")[0]!)
    return names
  } catch (error) {
    if (error instanceof BrokerError && error.code === "TOPIC_AUTHORIZATION_FAILED") return undefined
    throw error
  }
}

/**
 * Returns those of `names` that are in no record of the application. There are none if it has no records that the user
 * can read: Kafka Streams keeps none, and reserves all these names. Errors: those of the client.
 */
export async function unrecordedTopics(
  client: ClientCore,
  applicationId: string,
  group: Group | undefined,
  names: readonly string[],
): Promise<string[]> {
  const admin = client.impatientAdmin()
  const declared = (group?.topology ?? []).flatMap((each) => [...each.changelogTopics, ...each.repartitionSourceTopics])
  const doubtful = names.filter((name) => recordedSuffix.test(name) && !declared.some((each) => each.name === name))
  if (doubtful.length === 0) return []
  const existing = new Set((await admin.listTopics()).map(({ name }) => name))
  const formats = formatsTopic(applicationId)
  // An application without state has only the copies of its offsets.
  if (!existing.has(formats) && !existing.has(offsetCopiesTopic(applicationId))) return []
  const recorded = existing.has(formats) ? await topicsWithFormats(client, formats) : []
  if (recorded === undefined) return []
  const offsets = await admin.listGroupOffsets(applicationId)
  return doubtful.filter(
    (name) => !recorded.includes(name) && !offsets.some(({ metadata }) => hasWritten(metadata, name)),
  )
}
