/** Creates and drops streams and tables, and starts and ends the queries that write them. */
import { configureTopics } from "../../core/assignment/streams-topology.js"
import type { Topology } from "../../streams/dsl/topology.js"
import type { Definition } from "../../streams/sql/definitions.js"
import { advice, SqlError } from "../../streams/sql/errors.js"
import { type Program, safeName } from "../../streams/sql/program.js"
import type { WrittenQuery } from "../../streams/sql/queries.js"
import type { InsertSelect, Written } from "../../streams/sql/script.js"
import type { SchemaAccess } from "../../streams/sql/sources.js"
import type { Statement } from "../../streams/sql/syntax.js"
import { oneLine, type Token } from "../../streams/sql/tokens.js"
import { type Entry, save } from "./catalog.js"
import type { FrozenQuery, PlannedQuery, QueryStatus } from "./contract.js"
import { closesCycle, cycleReason } from "./cycles.js"
import { meaningOf } from "./frozen-query.js"
import { insertion, targetOf } from "./insertion.js"
import { prepareTopic } from "./result-topic.js"
import type { Application, Run, RunSurroundings } from "./run.js"
import { savedTopology } from "./saved-topology.js"
import { onErrorOf, startOf } from "./settings.js"
import { applicationIdOf, writersOf } from "./writers.js"

const planned = ({ name, topic }: Definition, { sources, schemas }: WrittenQuery): PlannedQuery => ({
  name,
  topic,
  sourceTopics: [...new Set(sources.map((each) => each.topic))],
  subjects: schemas.map(({ part }) => `${topic}-${part}`),
})

async function refuseCycle(run: Run, name: Token, own: PlannedQuery): Promise<void> {
  const others = ((await run.options.queries?.()?.list()) ?? []).map((each) => each.query)
  if (closesCycle(own, others)) throw new SqlError(name, cycleReason)
}

/** `own` names the application: the definition of a CREATE, or that of the query of an INSERT. */
export function topologyIn(run: Run, own: Definition, query: WrittenQuery, access: SchemaAccess): Topology {
  const { topics, definitions } = run
  const topicId = topics.get(own.topic)?.topicId
  const applicationId = topicId && applicationIdOf(own, topicId)
  return savedTopology(query, access, { applicationId, topics, writers: writersOf(definitions.values(), topics) })
}

/** Refuses a query that cannot run, and then registers its schemas. */
async function prepare(
  run: Run,
  at: Token,
  result: Definition,
  query: WrittenQuery,
  surroundings: RunSurroundings,
  own = result,
): Promise<Topology> {
  const topology = topologyIn(run, own, query, surroundings)
  const topics = configureTopics(topology.plan("query").subtopologies, (topic) => run.topics.get(topic)?.partitions)
  const remedy = "Copy one source with CREATE ... WITH (PARTITIONS = n) AS SELECT, and join the copy"
  if (topics.status === "incorrectlyPartitioned")
    throw new SqlError(at, `${topics.detail.replace(/\.$/, "")}. ${remedy}`)
  await refuseCycle(run, at, planned(result, query))
  if (run.options.application === undefined) await run.service(at).check(planned(result, query))
  for (const schema of query.schemas) await surroundings.registry!.register(result.topic, schema)
  return topology
}

function frozen(
  run: Run,
  statement: Written,
  result: Definition,
  query: WrittenQuery,
  { schemas }: RunSurroundings,
): FrozenQuery {
  const { topicId } = run.topics.get(result.topic)!
  const isInsert = statement.kind === "insertSelect"
  const applicationId = applicationIdOf(isInsert ? query.definition : result, topicId)
  const prefix = isInsert ? "INSERTQUERY" : result.isTable ? "CTAS" : "CSAS"
  const id = (isInsert && statement.id?.text) || `${prefix}_${safeName(result.name)}_${applicationId.slice(-8)}`
  const plan = planned(result, query)
  return {
    ...plan,
    id: id.toUpperCase().replaceAll("-", "_"),
    applicationId,
    topicId,
    sourceTopicIds: plan.sourceTopics.map((topic) => run.topics.get(topic)!.topicId),
    text: statement.text,
    version: query.definition.version,
    beforeFirstRow: query.definition.beforeFirstRow,
    result,
    definitions: query.sources.flatMap(({ name }) => run.definitions.get(name) ?? []),
    schemas: schemas && [...schemas],
    from: startOf(run.settings),
    onError: onErrorOf(run.settings),
  }
}

/** Returns the application if the command must run it. */
async function start(run: Run, query: FrozenQuery, topology: Topology): Promise<Application[]> {
  const { application, queries } = run.options
  if (application === undefined) await queries!().start(query)
  else run.started.add(query.applicationId)
  const writer = application ? `application ${query.applicationId}` : `query ${query.id}`
  run.session.say(`${query.name} is written to the topic ${query.topic} by the ${writer}`)
  return application ? [application(topology, query, run.onError)] : []
}

/** As in ksqlDB, DROP ends the query that has created the name, and is refused while others use it. */
async function release(run: Run, name: Token): Promise<void> {
  if (run.options.queries === undefined || !run.definitions.has(name.name)) return
  const service = run.service(name)
  const users = (await service.list())
    .map(({ query }) => query)
    .filter(({ result, definitions }) => [result, ...definitions].some((each) => each.name === name.name))
  const others = users.filter((query) => query.name !== name.name || !/^C[ST]AS_/.test(query.id))
  if (others.length > 0)
    throw new SqlError(name, `queries use ${name.text}. First TERMINATE ${others.map(({ id }) => id).join(", ")}`)
  for (const { id } of users) await service.terminate(id)
}

/** Creates topics, saves definitions and starts queries. */
export async function define(
  run: Run,
  statements: readonly Written<Statement>[],
  { created, dropped, kept }: Program,
  surroundings: RunSurroundings,
  isSaved: boolean,
): Promise<Application[]> {
  const { session, topics, definitions } = run
  const entries = new Map<string, Entry | null>(dropped.map((name) => [name, null]))
  const queries = new Map<FrozenQuery, Topology>()
  for (const each of statements) if (each.kind === "drop") await release(run, each.name)
  for (const name of dropped) definitions.delete(name)
  for (const name of kept) session.say(`note: ${name} exists, and is not changed`)
  for (const each of created) {
    const { statement, definition, query } = each
    const { name, topic } = definition
    const earlier = definitions.get(name)
    const topology = query && (await prepare(run, statement.name, definition, query, surroundings))
    if (query !== undefined && topics.has(topic) && earlier === undefined)
      session.say(`note: the topic ${topic} exists. Its records stay, and are wrong if another query has written them`)
    const { topicId } = await prepareTopic(session, each, topics, surroundings, run.options.signal)
    if (run.options.application && definition.firstQuery !== undefined && earlier?.query !== definition.query)
      session.say(`note: stop each process with the earlier query of ${name}, because it shares the work`)
    const text = query && oneLine((statement as Written).text)
    run.texts.set(name, text)
    if (isSaved) entries.set(name, { definition, topicId, text })
    if (query) queries.set(frozen(run, statement as Written, definition, query, surroundings), topology!)
    definitions.set(name, definition)
  }
  await save(session, topics, entries)
  if (queries.size === 0)
    for (const [name, entry] of entries) session.say(`${name} was ${entry === null ? "dropped" : "declared"}`)
  return (await Promise.all([...queries].map(([query, topology]) => start(run, query, topology)))).flat()
}

export async function insertSelect(run: Run, statement: Written<InsertSelect>): Promise<Application[]> {
  const { name } = statement
  const surroundings = await run.surroundings([statement])
  let query = insertion(statement, surroundings)
  const target = targetOf(name, surroundings)
  const others = ((await run.options.queries?.()?.list()) ?? []).map((each) => each.query)
  const ownId = applicationIdOf(query.definition, run.topics.get(target.topic)!.topicId)
  const stored = others.find(({ applicationId }) => applicationId === ownId)
  if (stored) query = insertion(statement, { ...surroundings, insert: meaningOf(stored) })
  const own = frozen(run, statement, run.definitions.get(target.name) ?? target, query, surroundings)
  const rival = others.find(({ id, applicationId }) => (id === own.id) !== (applicationId === own.applicationId))
  if (rival) throw new SqlError(statement.id ?? name, `the query ${rival.id} has the same id or the same text`)
  return start(run, own, await prepare(run, name, target, query, surroundings, query.definition))
}

export function statusOf(all: readonly QueryStatus[], id: Token): QueryStatus {
  const found = all.find(({ query }) => query.id === id.name)
  if (found !== undefined) return found
  const hint = advice(
    id.name,
    all.map(({ query }) => query.id),
  )
  throw new SqlError(id, `there is no query ${id.text}${hint}`, "UNKNOWN_SOURCE")
}

export async function terminate(run: Run, at: Token, id: Token | undefined): Promise<void> {
  const service = run.service(at)
  const all = await service.list()
  for (const { query } of id ? [statusOf(all, id)] : all) {
    await service.terminate(query.id)
    run.session.say(`the query ${query.id} was terminated`)
  }
}
