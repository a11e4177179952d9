/** Compiles the statements of a SQL text, and builds the topology of their queries. */
import { isPlain } from "../../core/schema/json/exact-json.js"
import { Decimal } from "../../core/schema/typed/decimal.js"
import type { BeforeFirstRow } from "../before-first-row.js"
import { checkOptions } from "../dsl/options.js"
import { Topology } from "../dsl/topology.js"
import {
  countProperty,
  declared,
  type Definition,
  topicName,
  type TopicSchemas,
  unchecked,
  undeclared,
} from "./definitions.js"
import { advice, SqlError, unsupported, schemasAdvice } from "./errors.js"
import { mustBeRepeated, stopAt } from "./failed-record.js"
import { canonicalNumber, doubleOf } from "./numbers.js"
import { parseTopology } from "./parser.js"
import { type ShownQuery, shownQuery, type SqlRow, type WrittenQuery, writtenQuery } from "./queries.js"
import { checkReplacement, savedQuery } from "./saved-query.js"
import { withSchemas } from "./schema-sources.js"
import type { ScopeOptions } from "./scope.js"
import type { SelectContext } from "./select.js"
import { type SchemaAccess, type SchemaDecoder, Sources } from "./sources.js"
import type { Create, Statement } from "./syntax.js"
import type { Token } from "./tokens.js"
import { structOf, type Type } from "./types.js"
import { type Fields, mapScalars, type Scalar, type Value } from "./values.js"

export interface Surroundings extends SchemaAccess, Pick<ScopeOptions, "onWarning" | "isSkipping"> {
  /** The topics of the cluster. Default: each name is a topic, as it is written. */
  readonly topics?: readonly string[] | undefined
  /** What earlier texts have defined. */
  readonly definitions?: readonly Definition[] | undefined
  /** With `registry`: by topic. */
  readonly schemas?: ReadonlyMap<string, TopicSchemas> | undefined
  /** For the query of an INSERT: the stream that it writes, and its meaning if it is stored. */
  readonly insert?: ({ readonly target?: Definition } & Pick<Definition, "version" | "beforeFirstRow">) | undefined
  /** What SET has chosen. Without it, a saved query keeps its own choice. */
  readonly beforeFirstRow?: BeforeFirstRow | undefined
}

export interface Created {
  readonly statement: Create
  readonly definition: Definition
  readonly partitions: number | undefined
  readonly replicas: number | undefined
  readonly query: WrittenQuery | undefined
}

export interface Program {
  /** In the order of the text. A later statement that drops or replaces a definition removes it from here. */
  readonly created: readonly Created[]
  readonly dropped: readonly string[]
  /** The names that IF NOT EXISTS has left as they are. */
  readonly kept: readonly string[]
  readonly shown: readonly ShownQuery[]
}

/** The name of a query as a part of the name of a topic. */
export const safeName = (name: string): string => name.replace(/[^\w-]/g, "_").slice(0, 60)

class Compiler implements Program {
  created: Created[] = []
  readonly dropped: string[] = []
  readonly kept: string[] = []
  readonly shown: ShownQuery[] = []
  readonly #definitions: Map<string, Definition>
  readonly #undeclared = new Map<string, Definition>()

  constructor(private readonly surroundings: Surroundings) {
    this.#definitions = new Map(surroundings.definitions?.map((each) => [each.name, each]))
  }

  /** A name without quotes also finds a topic that differs only in case. */
  #topicOf(at: Token): string {
    const { topics } = this.surroundings
    if (topics === undefined || topics.includes(at.text)) return topicName(at, at.text)
    const similar = at.kind === "word" ? topics.filter((topic) => topic.toUpperCase() === at.name) : []
    if (similar.length === 1) return similar[0]!
    const hint = advice(at.text, [...topics.filter((topic) => !topic.startsWith("_")), ...this.#definitions.keys()], 0)
    const what = at.kind === "string" ? "topic" : "topic, stream or table"
    throw new SqlError(at, `there is no ${what} ${at.text}${hint}`, "UNKNOWN_SOURCE")
  }

  #definitionOf(at: Token): Definition {
    const byTopic = (topic: string): Definition | undefined =>
      [...this.#definitions.values()].find((each) => each.query !== undefined && each.topic === topic)
    const known = this.#definitions.get(at.name) ?? byTopic(at.text)
    if (known !== undefined) return known
    const topic = this.#topicOf(at)
    if (!this.#undeclared.has(topic)) this.#undeclared.set(topic, undeclared(topic.toUpperCase(), topic))
    return byTopic(topic) ?? this.#undeclared.get(topic)!
  }

  /** A query that continues keeps the schemas that its `earlier` sources had, because they give its state its form. */
  #context(name: string, earlier: readonly Definition[] = [], version = 3): Omit<SelectContext, "isWritten"> {
    const { registry, decodeSchema, schemas, onWarning, isSkipping, beforeFirstRow = "fail" } = this.surroundings
    const sources = new Map<Definition, Definition>()
    const definitionOf = (at: Token): Definition => {
      const definition = this.#definitionOf(at)
      const former = earlier.find((each) => each.name === definition.name)
      const found = former ? former.schemas : registry && (schemas?.get(definition.topic) ?? {})
      const read = version < 3 ? unchecked(definition) : definition
      const source = sources.get(definition) ?? (found ? withSchemas(at, read, found) : read)
      if (source.key.schema && registry === undefined)
        throw new SqlError(at, `its keys have the format of the schema registry. Use ${schemasAdvice}`)
      if ((source.hasSchema || source.value.schema) && decodeSchema === undefined)
        throw new SqlError(
          at,
          `its values have the format of the schema registry. Use ${schemasAdvice}, or decodeSchema in a program`,
        )
      sources.set(definition, source)
      return source
    }
    return { name, definitionOf, onWarning, isSkipping, beforeFirstRow, isLenient: version < 3 }
  }

  #written(statement: Create, earlier: Definition | undefined): WrittenQuery {
    const { name } = statement
    const saved = earlier?.query === undefined ? undefined : savedQuery(earlier.query)
    const hasDoubleLiterals = saved !== undefined && earlier!.version === undefined
    const keepsSchemas = hasDoubleLiterals || earlier?.isTable || saved?.text === statement.query
    const { registry, schemas, onWarning, insert } = this.surroundings
    const version = saved ? earlier!.version : (insert?.version ?? 3)
    const context = this.#context(safeName(name.name), keepsSchemas ? saved?.sources : undefined, version ?? 1)
    const stored = saved ? earlier : insert?.version === undefined ? undefined : insert
    const beforeFirstRow = this.surroundings.beforeFirstRow ?? (stored ? (stored.beforeFirstRow ?? "first") : "fail")
    const query = writtenQuery(
      statement,
      { ...context, hasDoubleLiterals, beforeFirstRow, isContinued: saved !== undefined },
      registry !== undefined,
      version,
      insert?.target,
    )
    if (query.schemas.length > 0 && registry === undefined)
      throw unsupported(name, "a result with a schema while schemas are off", `Use JSON, or ${schemasAdvice}`)
    if (query.sources.some((source) => source.schemas === undefined && schemas?.get(source.topic)?.value))
      onWarning?.(
        `${name.name} was created without the types of its schemas, and continues so. Its decimals, times and keys can be wrong. DROP it and create it again`,
      )
    return query
  }

  add(statement: Statement): void {
    if (statement.kind === "create") this.#create(statement)
    else if (statement.kind === "select")
      this.shown.push(shownQuery(statement.select, this.#context(`select-${this.shown.length + 1}`)))
    else {
      const { name, what, ifExists } = statement
      const known = this.#definitions.get(name.name)
      const kind = known?.isTable ? "TABLE" : "STREAM"
      if (known !== undefined && kind !== what.name)
        throw new SqlError(what, `${name.text} is a ${kind}. Use DROP ${kind}`)
      if (known === undefined && !ifExists) {
        const hint = advice(name.name, [...this.#definitions.keys()])
        throw new SqlError(name, `there is no stream or table ${name.text}${hint}`, "UNKNOWN_SOURCE")
      }
      this.#definitions.delete(name.name)
      this.created = this.created.filter(({ definition }) => definition.name !== name.name)
      this.dropped.push(name.name)
    }
  }

  #create(statement: Create): void {
    const { name, select, properties } = statement
    const earlier = this.#definitions.get(name.name)
    const saved = earlier?.query === undefined ? undefined : savedQuery(earlier.query)
    const isCreated = this.created.some((each) => each.definition === earlier)
    // The same query continues, because only its command runs it.
    if (earlier !== undefined && statement.ifNotExists && (isCreated || saved?.text !== statement.query)) {
      this.kept.push(name.name)
      return
    }
    const [partitions, replicas] = [countProperty(statement, "PARTITIONS"), countProperty(statement, "REPLICAS")]
    const query = select && this.#written(statement, earlier)
    const topicAt = properties.get("KAFKA_TOPIC") ?? name
    let definition =
      query?.definition ??
      declared(statement, partitions === undefined ? this.#topicOf(topicAt) : topicName(topicAt, topicAt.text))
    if (earlier && statement.orReplace && (earlier.isReadOnly || statement.isReadOnly))
      throw new SqlError(name, "OR REPLACE is not for a SOURCE. Use DROP first")
    if (isCreated && !statement.orReplace) throw new SqlError(name, "this name is created twice")
    if (earlier?.query !== undefined) {
      if (earlier.query !== definition.query || earlier.topic !== definition.topic)
        checkReplacement(statement, earlier, definition)
      const first = earlier.firstQuery ?? earlier.query
      if (first !== definition.query) definition = { ...definition, firstQuery: first }
    }
    const source = [...this.#definitions.values()].find((each) => each.isReadOnly && each.topic === definition.topic)
    if (query && source)
      throw new SqlError(topicAt, `this is the topic of the SOURCE ${source.name}, which is only read`)
    this.created = this.created.filter((each) => each.definition !== earlier)
    this.#definitions.set(name.name, definition)
    this.created.push({ statement, definition, partitions, replicas, query })
  }
}

/** Errors: SqlError. */
export function compileProgram(statements: readonly Statement[], surroundings: Surroundings): Program {
  const compiler = new Compiler(surroundings)
  for (const statement of statements) compiler.add(statement)
  return compiler
}

/** Without `logicalTypes`. A fraction that no statement has declared as DECIMAL is the nearest number. */
function plainNumber(value: Scalar, type: Type): Value {
  if (!(value instanceof Decimal) || (type.kind === "DECIMAL" && !type.isLiteral)) return value
  const number = canonicalNumber(value)
  return typeof number === "bigint" ? number : doubleOf(number)
}

export interface SqlOptions {
  /** In rows, a fraction with more digits than a number shows is a Decimal, also without a declaration. */
  readonly logicalTypes?: boolean | undefined
  /** Gets the rows of a SELECT without CREATE. It may be asynchronous. */
  readonly onRow?: ((row: SqlRow) => unknown) | undefined
  /** Returns the JSON of a value that starts with a zero byte, as those of the schema registry do. */
  readonly decodeSchema?: SchemaDecoder | undefined
}

/**
 * Compiles SQL in the syntax of ksqlDB to one topology with all its queries. It creates no topics. Errors: SqlError;
 * TopologyError.
 */
export function sql(text: string, options: SqlOptions = {}): Topology {
  checkOptions("sql", options, ["onRow", "decodeSchema", "logicalTypes"])
  const { onRow, decodeSchema, logicalTypes } = options
  const { statements, isSkipping, beforeFirstRow } = parseTopology(text)
  const { created, shown } = compileProgram(statements, { decodeSchema, beforeFirstRow })
  const topology = new Topology()
  topology.replaceStop((failure) => (isSkipping && !mustBeRepeated(failure) ? "skip" : stopAt(failure)))
  const sources = new Sources(topology, {}, { decodeSchema })
  for (const { query } of created) query?.build(sources)
  for (const { select, columns, build } of shown) {
    if (onRow === undefined) throw new SqlError(select.at, "a SELECT without CREATE needs the option onRow")
    if (select.emit === undefined)
      throw unsupported(select.at, "a SELECT without EMIT in a topology", "Add EMIT CHANGES, or use ottla query")
    let left = Number(select.limit?.text ?? Number.POSITIVE_INFINITY)
    const type = structOf(columns)
    const plain = (row: SqlRow): SqlRow => ({ ...row, values: mapScalars(row.values, type, plainNumber) as Fields })
    build(sources, (row) => left-- > 0 && onRow(logicalTypes || isPlain(row.values) ? row : plain(row)))
  }
  return topology
}
