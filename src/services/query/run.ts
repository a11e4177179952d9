/** Holds what the statements of one text share: the topics and definitions, the settings and the output. */
import type { Position } from "../../client/admin/positions.js"
import type { Lookup } from "../../client/cluster/lookup.js"
import type { Producer } from "../../client/producer/producer.js"
import type { Serde } from "../../client/schema/serde.js"
import type { Topology } from "../../streams/dsl/topology.js"
import type { ErrorDecision, Failure } from "../../streams/errors.js"
import { type Definition, schemaFormats } from "../../streams/sql/definitions.js"
import { type Place, unsupported } from "../../streams/sql/errors.js"
import { reasonText } from "../../streams/sql/failed-record.js"
import type { Surroundings } from "../../streams/sql/program.js"
import type { Command, Written } from "../../streams/sql/script.js"
import type { Statement } from "../../streams/sql/syntax.js"
import type { Token } from "../../streams/sql/tokens.js"
import type { Fields } from "../../streams/sql/values.js"
import { savedEntries } from "./catalog.js"
import type { FrozenQuery, QueryEvent, QuerySession, QuerySettings, RunningQueries } from "./contract.js"
import { type KnownSource, knownSource } from "./known-source.js"
import type { QueryRegistry } from "./query-registry.js"
import type { KnownTopic } from "./result-topic.js"
import { beforeFirstRowOf, onErrorOf } from "./settings.js"

export interface Application {
  run(options: { readonly signal: AbortSignal }): Promise<unknown>
}

export interface RunOptions extends Omit<QuerySession, "say"> {
  readonly settings: QuerySettings
  readonly signal: AbortSignal
  /** No further records are read until it resolves. */
  emit(event: QueryEvent): Promise<void>
  /** For the state of one SELECT. */
  readonly memoryBytesMax: number
  /** Where each SELECT starts, in place of the settings. */
  readonly from?: Position | undefined
  /** It has the caller's login. With it, a SELECT that follows another text needs fewer requests. */
  readonly lookup?: Lookup | undefined
  readonly isReadOnly?: boolean | undefined
  readonly serde?: (() => Promise<Serde>) | undefined
  /** It is called only for statements that need the service. */
  readonly queries?: (() => RunningQueries) | undefined
  /** Without a service, a command runs the queries that write topics itself. */
  readonly application?:
    | ((topology: Topology, query: FrozenQuery, onError: (failure: Failure) => ErrorDecision) => Application)
    | undefined
}

export interface RunSurroundings extends Surroundings {
  readonly registry: QueryRegistry | undefined
}

/** Further skipped records are only counted. */
export const reportedFailuresMax = 10
const eventRowsMax = 500

/** The streams and tables whose columns a statement needs. */
function namesIn(statement: Statement | Command): Token[] {
  const select = "select" in statement ? statement.select : undefined
  const sources = select ? [select.from, ...select.joins].map(({ name }) => name) : []
  const isDefining = statement.kind === "create" || statement.kind === "drop"
  return "name" in statement && !isDefining ? [statement.name, ...sources] : sources
}

export class Run {
  skipped = 0
  settings: QuerySettings
  readonly session: QuerySession
  /** Both are read once, and then follow the statements, because other brokers learn of a new topic later. */
  readonly topics = new Map<string, KnownTopic>()
  readonly definitions = new Map<string, Definition>()
  /** The statements of the definitions that have a query, by name. */
  readonly texts = new Map<string, string | undefined>()
  /** The ids of the applications that the command runs itself. */
  readonly started = new Set<string>()
  /** If it is set, `topics` and `definitions` have only this source. */
  source: KnownSource | undefined
  #serde: Serde | undefined
  #producer: Producer | undefined

  constructor(readonly options: RunOptions) {
    const { env, client, admin, emit } = options
    this.settings = options.settings
    this.session = { env, client, admin, say: (message) => void emit({ type: "note", message }) }
  }

  async load(statements: readonly Written[]): Promise<void> {
    const { lookup } = this.options
    this.source = lookup && (await knownSource(this.session, lookup, statements))
    if (this.source === undefined) return this.loadAll()
    const { topic, definition } = this.source
    this.topics.set(topic.name, topic)
    this.definitions.set(definition.name, definition)
  }

  async loadAll(): Promise<void> {
    this.source = undefined
    const topics = await this.session.admin.listTopics()
    for (const topic of topics) this.topics.set(topic.name, topic)
    for (const { definition, text } of await savedEntries(this.session, topics, this.options.signal)) {
      this.definitions.set(definition.name, definition)
      this.texts.set(definition.name, text)
    }
  }

  get #isSkipping(): boolean {
    return onErrorOf(this.settings) === "skip"
  }

  /** For a query that starts now. A later SET does not change it. */
  get onError(): (failure: Failure) => ErrorDecision {
    const isSkipping = this.#isSkipping
    return (failure) => {
      if (!isSkipping || failure.kind === "produce" || failure.kind === "late") return "stop"
      this.skipped++
      if (this.skipped <= reportedFailuresMax) this.session.say(`skipped ${reasonText(failure)}`)
      return "skip"
    }
  }

  get producer(): Producer {
    this.#producer ??= this.session.client.producer({ linger: 0 })
    return this.#producer
  }

  service(at: Place): RunningQueries {
    const { queries, application } = this.options
    if (queries !== undefined) return queries()
    const remedy = application ? "Name one with --server" : "This server has none"
    throw unsupported(at, "this statement without a query service", remedy)
  }

  async registry(): Promise<QueryRegistry | undefined> {
    this.#serde ??= await this.options.serde?.()
    return this.#serde && new (await import("./query-registry.js")).QueryRegistry(this.session, this.#serde)
  }

  /** Loads the schemas of the topics that the statements read, which are needed before they can be compiled. */
  async surroundings(statements: readonly (Statement | Command)[]): Promise<RunSurroundings> {
    const [topics, definitions] = [[...this.topics.keys()], [...this.definitions.values()]]
    const names = new Set(statements.flatMap(namesIn).map(({ text }) => text.toUpperCase()))
    const isRead = (name: string): boolean => names.has(name.toUpperCase())
    const read = definitions.filter(({ name }) => isRead(name))
    const creates = statements.filter((each) => each.kind === "create")
    const hasSchemas =
      this.settings["ottla.schema"] === "true" ||
      read.some(({ hasSchema, key, value }) => hasSchema || key.schema || value.schema) ||
      creates.some(({ properties }) =>
        [...properties.values()].some(({ text }) => schemaFormats.includes(text.toUpperCase())),
      )
    const registry = hasSchemas ? await this.registry() : undefined
    const named = new Set([
      ...read.map(({ topic }) => topic),
      ...creates.map(({ name, properties }) => isRead(name.text) && properties.get("KAFKA_TOPIC")?.text),
    ])
    const schemas = await registry?.schemasOf(
      topics.filter((topic) => isRead(topic) || named.has(topic)),
      this.options.signal,
    )
    const onWarning = (message: string): void => this.session.say(`note: ${message}`)
    return {
      registry,
      decodeSchema: registry?.decodeJson,
      topics,
      definitions,
      schemas,
      onWarning,
      isSkipping: this.#isSkipping,
      beforeFirstRow: beforeFirstRowOf(this.settings),
    }
  }

  /** `columns` are types by name. */
  begin(columns: Readonly<Record<string, string>>): Promise<void> {
    return this.options.emit({
      type: "columns",
      columns: Object.entries(columns).map(([name, type]) => ({ name, type })),
    })
  }

  async rows(rows: readonly Fields[]): Promise<void> {
    for (let start = 0; start < rows.length; start += eventRowsMax) {
      const part = rows.slice(start, start + eventRowsMax)
      await this.options.emit({
        type: "rows",
        rows: part.map((values) => ({ values, isDeleted: false, id: undefined })),
      })
    }
  }

  async close(): Promise<void> {
    await this.#producer?.close()
  }
}
