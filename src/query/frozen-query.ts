/** Builds the topology of a stored query. */
import { Topology } from "../streams/dsl/topology.js"
import { parse } from "../streams/sql/parser.js"
import { compileProgram } from "../streams/sql/program.js"
import { Sources } from "../streams/sql/sources.js"
import type { FrozenQuery } from "./contract.js"
import type { QueryRegistry } from "./query-registry.js"

/** It needs `given` if the query has `schemas`, and registers the schemas of the result there. Errors: SqlError. */
export async function topologyOf(frozen: FrozenQuery, given: QueryRegistry | undefined): Promise<Topology> {
  const registry = frozen.schemas && given
  const access = { registry, decodeSchema: registry?.decodeJson }
  const { created } = compileProgram(parse(frozen.text), {
    ...access,
    topics: frozen.sourceTopics,
    definitions: [...frozen.definitions, frozen.result],
    schemas: frozen.schemas && new Map(frozen.schemas),
  })
  const query = created[0]!.query!
  for (const schema of query.schemas) await registry!.register(frozen.topic, schema)
  const topology = new Topology()
  query.build(new Sources(topology, {}, access))
  return topology
}
