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

export interface UnprovenTopics {
  /** The application keeps a record of such topics, which lacks these. */
  readonly unrecorded: readonly string[]
  /** Only their name speaks for the application: Kafka Streams keeps no record, or the user may not read it. */
  readonly onlyNamed: readonly string[]
}

/** Returns those of `names` that nothing shows to be topics of the application. Errors: those of the client. */
export async function unprovenTopics(
  client: ClientCore,
  applicationId: string,
  group: Group | undefined,
  names: readonly string[],
): Promise<UnprovenTopics> {
  const admin = client.impatientAdmin()
  const declared = (group?.topology ?? []).flatMap((each) => [...each.changelogTopics, ...each.repartitionSourceTopics])
  const undeclared = names.filter((name) => !declared.some((each) => each.name === name))
  if (undeclared.length === 0) return { unrecorded: [], onlyNamed: [] }
  const existing = new Set((await admin.listTopics()).map(({ name }) => name))
  const formats = formatsTopic(applicationId)
  // An application without state has only the copies of its offsets.
  const withoutFormats = existing.has(offsetCopiesTopic(applicationId)) ? [] : undefined
  const recorded = existing.has(formats) ? await topicsWithFormats(client, formats) : withoutFormats
  const offsets = await admin.listGroupOffsets(applicationId)
  const doubtful = undeclared.filter(
    (name) => !recorded?.includes(name) && !offsets.some(({ metadata }) => hasWritten(metadata, name)),
  )
  const unrecorded = recorded === undefined ? [] : doubtful.filter((name) => recordedSuffix.test(name))
  // A store has the name of the repartition topic that fills it.
  const isRead = (name: string): boolean =>
    offsets.some(({ topic }) => topic === name.replace(/-changelog$/, "-repartition"))
  return { unrecorded, onlyNamed: doubtful.filter((name) => !unrecorded.includes(name) && !isRead(name)) }
}
