/** Answers SHOW, DESCRIBE and EXPLAIN with rows. */
import { Topology } from "../../streams/dsl/topology.js"
import { aggregateFunctions } from "../../streams/sql/aggregates.js"
import { type Definition, isRowKey } from "../../streams/sql/definitions.js"
import { scalarFunctions } from "../../streams/sql/functions.js"
import { lambdaFunctions } from "../../streams/sql/lambdas.js"
import { compileProgram } from "../../streams/sql/program.js"
import type { ShownQuery, WrittenQuery } from "../../streams/sql/queries.js"
import { savedQuery } from "../../streams/sql/saved-query.js"
import type { Command, InsertSelect, Listing } from "../../streams/sql/script.js"
import { type SchemaAccess, Sources } from "../../streams/sql/sources.js"
import type { Statement } from "../../streams/sql/syntax.js"
import { oneLine, type Token } from "../../streams/sql/tokens.js"
import { columnsIn, typeText } from "../../streams/sql/types.js"
import { accessOf, compileFrozen } from "./frozen-query.js"
import { formatName, insertion, sourceOf } from "./insertion.js"
import type { Run } from "./run.js"
import { properties } from "./settings.js"
import { savedTopology } from "./saved-topology.js"
import { statusOf, topologyIn } from "./written-queries.js"

type Cells = readonly (string | number | boolean | undefined)[]

/** The other columns are texts. */
const columnTypes: Readonly<Record<string, string>> = { PARTITIONS: "INT", REPLICAS: "INT", WINDOWED: "BOOLEAN" }

async function table(run: Run, names: readonly string[], rows: readonly Cells[]): Promise<void> {
  await run.begin(Object.fromEntries(names.map((name) => [name, columnTypes[name] ?? "STRING"])))
  await run.rows(rows.map((cells) => Object.fromEntries(names.map((name, index) => [name, cells[index] ?? null]))))
  await run.options.emit({ type: "end" })
}

const facts = (run: Run, rows: readonly Cells[]): Promise<void> =>
  table(
    run,
    ["PROPERTY", "VALUE"],
    rows.filter(([, value]) => value !== undefined).map((cells) => cells.map(String)),
  )

const valueFormat = ({ formats, value }: Definition): string => formats?.value ?? formatName(value)

interface Lister {
  readonly columns: readonly string[]
  rows(run: Run, at: Token): Promise<Cells[]>
}

const definitions = (isTable: boolean): Lister => ({
  columns: ["NAME", "TOPIC", "KEY_FORMAT", "VALUE_FORMAT", "WINDOWED"],
  rows: async (run) =>
    [...run.definitions.values()]
      .filter((each) => each.isTable === isTable)
      .map((each) => [each.name, each.topic, formatName(each.key), valueFormat(each), each.window !== undefined]),
})

const topics = (isAll: boolean): Lister => ({
  columns: ["NAME", "PARTITIONS", "REPLICAS"],
  rows: async (run) =>
    [...run.topics]
      .filter(([name]) => isAll || !/^(_|ottla-sql-)/.test(name))
      .map(([name, { partitions, replicationFactor }]) => [name, partitions, replicationFactor]),
})

const listers: Readonly<Record<Listing, Lister>> = {
  STREAMS: definitions(false),
  TABLES: definitions(true),
  TOPICS: topics(false),
  "ALL TOPICS": topics(true),
  QUERIES: {
    columns: ["ID", "STATE", "NAME", "TOPIC", "ERROR", "SQL"],
    rows: async (run, at) =>
      (await run.service(at).list()).map(({ query, state, error }) => [
        query.id,
        state,
        query.name,
        query.topic,
        error,
        oneLine(query.text),
      ]),
  },
  PROPERTIES: {
    columns: ["NAME", "VALUE"],
    rows: async ({ settings, options }) => [
      ...Object.entries(properties).map(([name, [first]]) => [name, settings[name] ?? first]),
      ["ottla.cluster.id", (await options.admin.describeCluster()).clusterId ?? undefined],
      ["ottla.query.service", String(options.queries !== undefined)],
    ],
  },
  FUNCTIONS: {
    columns: ["NAME", "KIND"],
    rows: async () => [
      ...[...scalarFunctions.keys(), ...lambdaFunctions.keys()].map((name) => [name, "SCALAR"]),
      ...[...aggregateFunctions.keys()].map((name) => [name, "AGGREGATE"]),
      ...["EXPLODE", "CUBE_EXPLODE"].map((name) => [name, "TABLE"]),
    ],
  },
}

export async function show(run: Run, at: Token, listing: Listing): Promise<void> {
  const { columns, rows } = listers[listing]
  await table(
    run,
    columns,
    (await rows(run, at)).sort(([one], [other]) => (one! < other! ? -1 : 1)),
  )
}

export async function describe(run: Run, command: Extract<Command, { kind: "describe" }>): Promise<void> {
  const source = sourceOf(command.name, await run.surroundings([command]))
  const { key, value, isTable, topic, window, query } = source
  const values = value.columns.length > 0 ? value.columns : columnsIn(source.schemas?.value?.type)
  const keys = key.columns.filter((each) => !isRowKey(each) || values.length === 0)
  await table(
    run,
    ["FIELD", "TYPE", "KEY"],
    [
      ...keys.map(({ name, type }) => [name, typeText(type), isTable ? "PRIMARY KEY" : "KEY"]),
      ...values.map(({ name, type }) => [name, typeText(type), ""]),
    ],
  )
  if (values.length === 0) run.session.say("note: its value has no declared columns, so each field of the JSON is one")
  if (!command.isExtended) return
  const queries = ((await run.options.queries?.()?.list()) ?? []).map((each) => each.query)
  await facts(run, [
    ["name", source.name],
    ["type", isTable ? "TABLE" : "STREAM"],
    ["topic", topic],
    ["partitions", run.topics.get(topic)?.partitions],
    ["key format", formatName(key)],
    ["value format", valueFormat(source)],
    ["timestamp", source.timestamp],
    ["window", typeof window === "number" ? `${window} ms` : window],
    ["query", query && (run.texts.get(source.name) ?? savedQuery(query).text)],
    ...queries.filter((each) => each.topic === topic).map(({ id }) => ["written by", id]),
    ...queries.filter((each) => each.sourceTopics.includes(topic)).map(({ id }) => ["read by", id]),
  ])
}

function shownTopology(query: ShownQuery, access: SchemaAccess): Topology {
  const topology = new Topology()
  query.build(new Sources(topology, {}, access, { meetsPresentRows: query.select.emit === undefined }), () => {})
  return topology
}

function planOf(query: ShownQuery | WrittenQuery, topology: Topology, applicationId = "query"): Cells[] {
  const columns =
    "definition" in query ? [...query.definition.key.columns, ...query.definition.value.columns] : query.columns
  return [
    ["type", "definition" in query ? "PERSISTENT" : query.select.emit ? "PUSH" : "PULL"],
    ...query.sources.map(({ topic }) => ["reads", topic]),
    ["writes", "definition" in query ? query.definition.topic : undefined],
    ...columns.map(({ name, type }) => ["column", `${name} ${typeText(type)}`]),
    ...topology
      .describe(applicationId)
      .text.split("\n")
      .filter((line) => line.trim() !== "")
      .map((line) => ["topology", line]),
  ]
}

export async function explain(run: Run, statement: Statement | InsertSelect): Promise<void> {
  const surroundings = await run.surroundings([statement])
  const explained = (query: WrittenQuery, own = query.definition): Promise<void> =>
    facts(run, planOf(query, topologyIn(run, own, query, surroundings)))
  if (statement.kind === "insertSelect") return explained(insertion(statement, surroundings))
  const { shown, created, kept } = compileProgram([statement], surroundings)
  if (kept.length > 0) return run.session.say(`note: ${kept[0]} exists, and would not be changed`)
  if (shown[0] === undefined) return explained(created[0]!.query!, created[0]!.definition)
  return facts(run, planOf(shown[0], shownTopology(shown[0], surroundings)))
}

export async function explainQuery(run: Run, id: Token): Promise<void> {
  const { query, state, author, error } = statusOf(await run.service(id).list(), id)
  const registry = query.schemas && (await run.registry())
  const { applicationId } = query
  const compiled = compileFrozen(query, registry)
  const topology = savedTopology(compiled, accessOf(registry), {
    applicationId,
    topics: run.topics,
    writers: new Map(),
  })
  await facts(run, [
    ["id", query.id],
    ["state", state],
    ["error", error],
    ["author", author],
    ["application", query.applicationId],
    ["sql", oneLine(query.text)],
    ...planOf(compiled, topology, applicationId),
  ])
}
