/** Finds the applications of the queries that write streams and tables. */
import { createHash } from "node:crypto"
import type { Writer } from "../../streams/plan/graph.js"
import type { Definition } from "../../streams/sql/definitions.js"
import { safeName } from "../../streams/sql/program.js"
import { savedQuery } from "../../streams/sql/saved-query.js"

/** Offsets and state belong to one query and one topic. */
export function applicationIdOf({ name, firstQuery, query }: Definition, topicId: string): string {
  const hash = createHash("sha256")
    .update(`${topicId} ${firstQuery ?? query}`)
    .digest("hex")
  return `ottla-sql-${safeName(name)}-${hash.slice(0, 8)}`
}

/** By topic. `isExpected`: this application is going to run, although it has no members. */
export function writersOf(
  definitions: Iterable<Definition>,
  topics: ReadonlyMap<string, { readonly topicId: string }>,
  isExpected?: (applicationId: string) => Promise<boolean>,
): Map<string, Writer> {
  const writers = new Map<string, Writer>()
  for (const definition of definitions) {
    const { topic, query } = definition
    if (query === undefined || !topics.has(topic)) continue
    const applicationId = applicationIdOf(definition, topics.get(topic)!.topicId)
    const sourceTopics = [...new Set(savedQuery(query).sources.map((source) => source.topic))]
    writers.set(topic, { applicationId, sourceTopics, isExpected: isExpected && (() => isExpected(applicationId)) })
  }
  return writers
}
