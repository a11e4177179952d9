/** `ottla query`: runs the statements of a SQL text. */
import { createHash } from "node:crypto"
import { getHeapStatistics } from "node:v8"
import { configureTopics } from "../../assignment/streams-topology.js"
import type { Position } from "../../client/admin/positions.js"
import type { ListedTopic } from "../../client/admin/topics.js"
import { thrownText } from "../../client/thrown-text.js"
import { Topology } from "../../streams/dsl/topology.js"
import { type ErrorDecision, type Failure, recordText } from "../../streams/errors.js"
import { StreamsCore } from "../../streams/runtime/core.js"
import type { Definition } from "../../streams/sql/definitions.js"
import { SqlError } from "../../streams/sql/errors.js"
import { LocalQuery } from "../../streams/sql/local-query.js"
import { parse } from "../../streams/sql/parser.js"
import { compileProgram, type Program, safeName } from "../../streams/sql/program.js"
import type { ShownQuery } from "../../streams/sql/queries.js"
import { type SchemaAccess, Sources } from "../../streams/sql/sources.js"
import type { Statement } from "../../streams/sql/syntax.js"
import { CommandError, exitCodes, UsageError } from "../errors.js"
import type { OutputForm } from "../forms.js"
import { readText } from "../kafka/client-properties.js"
import { parsePosition } from "../position.js"
import { whenAskedToStop } from "../run-until-stopped.js"
import type { RegistryFlags } from "../schema/registry.js"
import { runSession, type Session, type SessionFlags } from "../session.js"
import { type Entry, save, savedDefinitions } from "../../query/catalog.js"
import { type Batch, mergedRecords } from "../../query/merged-reader.js"
import type { QueryRegistry } from "../../query/query-registry.js"
import { type KnownTopic, prepareTopic } from "../../query/result-topic.js"
import { RowPrinter } from "./row-printer.js"

export interface QueryFlags extends SessionFlags, RegistryFlags {
  readonly file?: string
  readonly from?: string
  readonly output: OutputForm
  readonly schema: boolean
}

/** Further skipped records are only counted. */
const reportedFailuresMax = 10

async function statementsOf({ file }: QueryFlags, sql: string | undefined): Promise<Statement[]> {
  if (file === undefined && sql === undefined) throw new UsageError("give the SQL as an argument, or with --file")
  const texts = sql === undefined ? [] : [sql]
  if (file === "-") texts.unshift(await (await import("../schema/schema-text.js")).standardInput())
  else if (file !== undefined) texts.unshift(readText(file))
  return texts.flatMap(parse)
}

async function registryOf(session: Session, flags: QueryFlags): Promise<QueryRegistry | undefined> {
  if (!flags.schema && flags.registry !== undefined) throw new UsageError("--registry needs --schema")
  if (!flags.schema) return undefined
  const { QueryRegistry } = await import("../../query/query-registry.js")
  return new QueryRegistry(session, await (await import("../schema/records.js")).serdeFor(session, flags))
}

/** The existing topics that the queries may read. Their schemas are needed before the text can be compiled. */
function sourceTopics(
  statements: readonly Statement[],
  saved: readonly Definition[],
  topics: readonly string[],
): string[] {
  const selects = statements.flatMap((each) => (each.kind === "drop" ? [] : (each.select ?? [])))
  const names = new Set(
    selects.flatMap(({ from, joins }) => [from, ...joins].map(({ name }) => name.text.toUpperCase())),
  )
  const isRead = (name: string): boolean => names.has(name.toUpperCase())
  const named = new Set([
    ...saved.filter(({ name }) => isRead(name)).map(({ topic }) => topic),
    ...statements.map(
      (each) => each.kind === "create" && isRead(each.name.text) && each.properties.get("KAFKA_TOPIC")?.text,
    ),
  ])
  return topics.filter((topic) => isRead(topic) || named.has(topic))
}

function checkOrder({ created, shown }: Program, flags: QueryFlags): void {
  const endless = shown.slice(0, -1).find(({ select }) => select.emit && !select.limit)
  if (endless)
    throw new SqlError(endless.select.emit!, "this query does not end, so the next one cannot start. Add LIMIT")
  const pull = shown.find(({ select }) => select.emit === undefined)
  if (pull && created.some(({ query }) => query))
    throw new SqlError(pull.select.at, "CREATE ... AS SELECT does not end. Add EMIT CHANGES, or use a second command")
  if (flags.from !== undefined && shown.length === 0) throw new UsageError("--from needs a SELECT without CREATE")
}

function checkPartitions(
  statement: Program["created"][number]["statement"],
  topology: Topology,
  partitionsOf: (topic: string) => number | undefined,
): void {
  const topics = configureTopics(topology.plan("query").subtopologies, partitionsOf)
  if (topics.status !== "incorrectlyPartitioned") return
  const remedy = "Copy one source with CREATE ... WITH (PARTITIONS = n) AS SELECT, and join the copy"
  throw new SqlError(statement.name, `${topics.detail.replace(/\.$/, "")}. ${remedy}`)
}

class Run {
  printed = 0
  skipped = 0
  readonly stopping = new AbortController()

  constructor(
    private readonly session: Session,
    private readonly access: SchemaAccess & { readonly registry: QueryRegistry | undefined },
  ) {}

  readonly #onError = ({ kind, record, error }: Failure): ErrorDecision => {
    if (kind === "produce") return "stop"
    if (++this.skipped <= reportedFailuresMax)
      this.session.say(`skipped ${recordText(record)}: ${error instanceof Error ? error.message : thrownText(error)}`)
    return "skip"
  }

  /** Creates topics and saves definitions. Returns the applications of the queries that write topics. */
  async create(
    { created, dropped, kept, shown }: Program,
    topics: readonly ListedTopic[],
    saved: readonly Definition[],
  ): Promise<StreamsCore[]> {
    const { session } = this
    const known = new Map<string, KnownTopic>(topics.map((each) => [each.name, each]))
    const isSaved = shown.length === 0 || created.some(({ query }) => query)
    const entries = new Map<string, Entry | null>(dropped.map((name) => [name, null]))
    const applications: StreamsCore[] = []
    const continued = new Set(saved.map(({ name }) => name).filter((name) => !dropped.includes(name)))
    for (const name of kept) session.say(`note: ${name} exists, and is not changed`)
    for (const each of created) {
      const { statement, definition, query } = each
      const { name, topic } = definition
      const topology = new Topology()
      query?.build(new Sources(topology, {}, this.access))
      if (query !== undefined) checkPartitions(statement, topology, (source) => known.get(source)?.partitions)
      if (query !== undefined && known.has(topic) && !continued.has(name))
        session.say(
          `note: the topic ${topic} exists. Its records stay, and are wrong if another query has written them`,
        )
      for (const schema of query?.schemas ?? []) await this.access.registry!.register(topic, schema)
      const { topicId } = await prepareTopic(session, each, known)
      if (definition.firstQuery !== undefined && !saved.some((old) => old.query === definition.query))
        session.say(`note: stop each process with the earlier query of ${name}, because it shares the work`)
      if (isSaved) entries.set(name, { definition, topicId })
      if (query === undefined) continue
      // Offsets and state belong to one query and one topic.
      const hash = createHash("sha256")
        .update(`${topicId} ${definition.firstQuery ?? definition.query}`)
        .digest("hex")
        .slice(0, 8)
      const applicationId = `ottla-sql-${safeName(name)}-${hash}`
      const options = { ...session.clientOptions, applicationId, onError: this.#onError }
      applications.push(new StreamsCore(session.env, topology, options))
      session.say(`${name} is written to the topic ${topic} by the application ${applicationId}`)
    }
    await save(session, topics, entries)
    if (applications.length === 0)
      for (const [name, entry] of entries) session.say(`${name} was ${entry === null ? "dropped" : "declared"}`)
    return applications
  }

  async *#records({ sources, select }: ShownQuery, from: Position, { timeOf }: LocalQuery): AsyncGenerator<Batch> {
    const { session, stopping } = this
    // A join needs all rows of a table.
    const tablesFrom: Position = sources.length > 1 ? { kind: "earliest" } : from
    const tables = new Map(sources.filter(({ isTable }) => isTable).map(({ topic }) => [topic, tablesFrom]))
    const streams = new Map(sources.filter(({ topic }) => !tables.has(topic)).map(({ topic }) => [topic, from]))
    if (select.emit !== undefined)
      return yield* mergedRecords(session, new Map([...tables, ...streams]), true, stopping.signal, timeOf)
    // In a pull query, a stream meets the present rows of a table.
    if (tables.size > 0)
      for await (const { records, isAtEnd } of mergedRecords(session, tables, false, stopping.signal, timeOf))
        yield { records, isAtEnd: isAtEnd && streams.size === 0 }
    if (streams.size > 0) yield* mergedRecords(session, streams, false, stopping.signal, timeOf)
  }

  async show(query: ShownQuery, from: Position, form: OutputForm): Promise<void> {
    const { session, access } = this
    const { signal } = this.stopping
    const memoryBytesMax = Math.floor(getHeapStatistics().heap_size_limit / 2)
    const local = new LocalQuery(session.env, query, { onError: this.#onError, access, memoryBytesMax })
    const printer = new RowPrinter(
      form,
      query.columns.map(({ name }) => name),
    )
    let hasNoted = false
    for await (const { records, isAtEnd } of this.#records(query, from, local)) {
      await printer.print(await local.process(records))
      if (!hasNoted && (isAtEnd || local.isComplete))
        for (const note of query.missingFields()) {
          session.say(`note: ${note}`)
          hasNoted = true
        }
      if (local.isComplete) break
    }
    // A part of the records would give a wrong answer.
    if (signal.aborted && query.select.emit === undefined)
      throw new CommandError("the query was stopped before its end")
    await printer.print(local.finish())
    printer.end()
    this.printed += printer.count
    if (local.lateCount > 0)
      session.say(
        `note: closed windows have refused ${local.lateCount} late records. A longer GRACE PERIOD accepts them`,
      )
  }
}

async function runText(session: Session, flags: QueryFlags, sql: string | undefined): Promise<number> {
  const statements = await statementsOf(flags, sql)
  const from = parsePosition(flags.from ?? "earliest", session.env.clock.wallMs())
  const registry = await registryOf(session, flags)
  const access = { registry, decodeSchema: registry?.decodeJson }
  const run = new Run(session, access)
  const { signal } = run.stopping
  const topics = await session.admin.listTopics()
  const definitions = await savedDefinitions(session, topics, signal)
  const names = topics.map(({ name }) => name)
  const schemas = await registry?.schemasOf(sourceTopics(statements, definitions, names), signal)
  const onWarning = (message: string): void => session.say(`note: ${message}`)
  const program = compileProgram(statements, { ...access, topics: names, definitions, schemas, onWarning })
  checkOrder(program, flags)
  const applications = await run.create(program, topics, definitions)
  const stop = (): void => run.stopping.abort()
  whenAskedToStop(stop)
  const showAll = async (): Promise<void> => {
    for (const each of program.shown) if (!signal.aborted) await run.show(each, from, flags.output)
  }
  const work = [...applications.map((each) => each.run({ signal })), ...(program.shown.length > 0 ? [showAll()] : [])]
  for (const result of await Promise.allSettled(work.map((each) => each.finally(stop))))
    if (result.status === "rejected") throw result.reason
  if (run.skipped > reportedFailuresMax) session.say(`${run.skipped} records were skipped`)
  if (run.skipped === 0) return exitCodes.ok
  return run.printed > 0 || applications.length > 0 ? exitCodes.partial : exitCodes.failed
}

export const query = (flags: QueryFlags, sql: string | undefined): Promise<void> =>
  runSession(flags, (session) =>
    runText(session, flags, sql).catch((error: unknown) => {
      if (!(error instanceof SqlError)) throw error
      throw new CommandError(error.message, error.code === "UNKNOWN_SOURCE" ? exitCodes.notFound : exitCodes.usage)
    }),
  )
