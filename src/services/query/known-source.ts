/** Confirms the saved definition of the one source of a SELECT in one round trip, without the list of all topics. */
import { ConnectionError } from "../../client/errors.js"
import { latestTimestamp, type Lookup } from "../../client/cluster/lookup.js"
import { Errors } from "../../core/protocol/errors.js"
import type { Definition } from "../../streams/sql/definitions.js"
import type { Written } from "../../streams/sql/script.js"
import { catalogTopic, recentCatalog, versionOf } from "./catalog.js"
import type { QuerySession, SeenTopic } from "./contract.js"
import { seenTopics } from "./service/rights.js"

export interface KnownSource {
  readonly definition: Definition
  readonly topic: SeenTopic
}

/** Undefined: the text needs all topics and definitions. `lookup` has the caller's login. Errors: ClientError. */
export async function knownSource(
  session: QuerySession,
  lookup: Lookup,
  statements: readonly Written[],
): Promise<KnownSource | undefined> {
  const [only] = statements
  if (statements.length > 1 || only?.kind !== "select" || only.select.joins.length > 0) return undefined
  const recent = recentCatalog(session)
  const entry = recent?.entries.get(only.select.from.name.name)
  if (!recent || !entry) return undefined
  const leaderIds = lookup.known(catalogTopic)?.partitions.map(({ leaderId }) => leaderId)
  if (leaderIds === undefined) return undefined
  const { definition, topicId } = entry
  const partitions = leaderIds.map((_, partition) => ({ topic: catalogTopic, partition }))
  // After an error the version differs. The full load then repeats the request, and reports a lasting error.
  const ends = lookup.offsetsAt(partitions, latestTimestamp).catch(() => [])
  const seen = await seenTopics(lookup.cluster, [catalogTopic, definition.topic]).catch(asUnanswered)
  const [catalog, topic] = [seen?.get(catalogTopic), seen?.get(definition.topic)]
  // An earlier leader can have an old end, or not respond.
  if (catalog === undefined || catalog.leaderIds.join() !== leaderIds.join()) {
    lookup.cluster.refresh()
    return undefined
  }
  if (topic?.errorCode !== Errors.NONE || topic.topicId !== topicId) return undefined
  return versionOf(catalog.topicId, await ends) === recent.version ? { definition, topic } : undefined
}

/** The full load waits for a broker that restarts. */
function asUnanswered(error: unknown): undefined {
  if (error instanceof ConnectionError) return undefined
  throw error
}
