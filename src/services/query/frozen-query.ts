/** Builds the topology of a stored query. */
import type { Topology } from "../../streams/dsl/topology.js"
import { compileProgram, type Surroundings } from "../../streams/sql/program.js"
import type { WrittenQuery } from "../../streams/sql/queries.js"
import { type InsertSelect, parseScript } from "../../streams/sql/script.js"
import type { SchemaAccess } from "../../streams/sql/sources.js"
import type { Create } from "../../streams/sql/syntax.js"
import type { FrozenQuery } from "./contract.js"
import { insertion } from "./insertion.js"
import type { QueryRegistry } from "./query-registry.js"
import { type SavedSurroundings, savedTopology } from "./saved-topology.js"

export const accessOf = (registry: QueryRegistry | undefined): SchemaAccess => ({
  registry,
  decodeSchema: registry?.decodeJson,
})

/** What a stored INSERT must keep when it is compiled again. */
export const meaningOf = ({ version = 2, beforeFirstRow }: FrozenQuery): Surroundings["insert"] => ({
  version,
  beforeFirstRow,
})

export function compileFrozen(frozen: FrozenQuery, registry: QueryRegistry | undefined): WrittenQuery {
  const statement = parseScript(frozen.text)[0] as Create | InsertSelect
  const surroundings: Surroundings = {
    ...accessOf(registry),
    topics: statement.kind === "create" ? frozen.sourceTopics : [...frozen.sourceTopics, frozen.topic],
    definitions: [...frozen.definitions, frozen.result],
    schemas: frozen.schemas && new Map(frozen.schemas),
    insert: meaningOf(frozen),
  }
  if (statement.kind === "insertSelect") return insertion(statement, surroundings)
  return compileProgram([statement], surroundings).created[0]!.query!
}

/** It needs `given` if the query has `schemas`, and registers the schemas of the result there. Errors: SqlError. */
export async function topologyOf(
  frozen: FrozenQuery,
  given: QueryRegistry | undefined,
  cluster: Omit<SavedSurroundings, "applicationId">,
): Promise<Topology> {
  const registry = frozen.schemas && given
  const query = compileFrozen(frozen, registry)
  for (const schema of query.schemas) await registry!.register(frozen.topic, schema)
  return savedTopology(query, accessOf(registry), { ...cluster, applicationId: frozen.applicationId })
}
