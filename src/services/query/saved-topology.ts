/** Builds the topology of a saved query, with the placement of keys that its state has. */
import { Topology } from "../../streams/dsl/topology.js"
import type { Writer } from "../../streams/plan/graph.js"
import type { WrittenQuery } from "../../streams/sql/queries.js"
import { type SchemaAccess, Sources } from "../../streams/sql/sources.js"

export interface SavedSurroundings {
  /** Undefined: the topic of the result does not exist yet. */
  readonly applicationId: string | undefined
  readonly topics: ReadonlyMap<string, { readonly partitions: number }>
  readonly writers: ReadonlyMap<string, Writer>
}

/**
 * A query repartitions its tables and the sources of joins and groupings, because producers place keys differently. Its
 * stores then have other names. So the changelogs show whether the state of a query lies where the sources have its
 * keys: as with one partition, and in queries of 0.6. Such state can only continue there.
 */
export function savedTopology(
  query: WrittenQuery,
  access: SchemaAccess,
  { applicationId = "query", topics, writers }: SavedSurroundings,
): Topology {
  const build = (placesKeys: boolean) => {
    const topology = new Topology()
    query.build(new Sources(topology, {}, access, { placesKeys }))
    topology.waitFor(writers)
    const { subtopologies } = topology.plan(applicationId)
    return {
      topology,
      repartitions: subtopologies.flatMap((each) => each.repartitionSourceTopics).length,
      hasState: subtopologies.some(({ changelogTopics }) => changelogTopics.some(({ name }) => topics.has(name))),
    }
  }
  const { select, sources } = query
  const plain = build(false)
  // Even a copy of a table must find the last record of a key. In 0.6 it had no store that would show its placement.
  const copiesTable = sources[0]!.isTable && query.definition.version === 3
  if (select.joins.length === 0 && select.groupBy.length === 0 && !copiesTable) return plain.topology
  const placing = build(true)
  const isNeeded =
    placing.repartitions > plain.repartitions && sources.some(({ topic }) => topics.get(topic)?.partitions !== 1)
  return placing.hasState || (isNeeded && !plain.hasState) ? placing.topology : plain.topology
}
