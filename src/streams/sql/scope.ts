/** Finds the columns of the sources of a query by their names. */
import type { Decimal } from "../../core/schema/typed/decimal.js"
import { identityOf } from "./comparisons.js"
import { type Definition, isRowKey, pseudoColumns, rowKey } from "./definitions.js"
import { advice, type Place, SqlError } from "./errors.js"
import { compile, type Compiled, type Resolver, type Row } from "./expressions.js"
import { isPresumedText, presumedText } from "./formats.js"
import { NoResult } from "./no-result.js"
import { doubleOf, Overflow } from "./numbers.js"
import { quoteAdvice, Sighting } from "./sightings.js"
import { clockSlot, firstKeySlot } from "./sources.js"
import type { Expression } from "./syntax.js"
import type { Token } from "./tokens.js"
import { type Column, columnsIn, findColumn, isLiteralDecimal, type Type, types } from "./types.js"
import { fieldOf, type Value } from "./values.js"

export interface Source {
  readonly definition: Definition
  readonly alias: Token
  /** Of its part in a row. Part 0 holds the key of the last join. */
  readonly index: number
}

export interface Term extends Compiled {
  /** The same for expressions that mean the same. */
  readonly id: string
}

export interface ColumnTerm extends Term {
  readonly name: string
  readonly isFromSchema?: boolean | undefined
  /** Empty for the key of a join. Several if a name without its source can be a field of several topics. */
  readonly sources: readonly Source[]
}

export const isOpen = ({ definition }: Source): boolean => definition.value.columns.length === 0
const declaredColumns = ({ definition }: Source): Column[] => [...definition.key.columns, ...definition.value.columns]

function slot(source: Source, position: number, column: Column): ColumnTerm {
  const { index } = source
  // With the spread first, V8 would make new hidden classes for each column of each query.
  return { id: `${index}.${position}`, sources: [source], run: (row) => row[index]?.[position] ?? null, ...column }
}

export function keyColumns(source: Source): ColumnTerm[] {
  const { key } = source.definition
  const columns = key.columns.map((column, index) => slot(source, firstKeySlot + index, column))
  return isPresumedText(key) ? columns.map((each) => ({ ...each, run: (row) => presumedText(each.run(row)) })) : columns
}

export function valueColumns(source: Source): ColumnTerm[] {
  const { key, value } = source.definition
  return value.columns.map((column, index) => slot(source, firstKeySlot + key.columns.length + index, column))
}

const pseudoOf = (source: Source): ColumnTerm[] =>
  pseudoColumns
    .map((name, index) => slot(source, index, { name, type: name === "ROWPARTITION" ? types.int : types.bigint }))
    .slice(0, source.definition.window === undefined ? 3 : 5)

export const windowColumns = (source: Source): ColumnTerm[] => pseudoOf(source).slice(3)

/** The whole value of a source without declared columns. */
export const jsonOf = ({ definition, index }: Source, row: Row): Value =>
  row[index]?.[firstKeySlot + definition.key.columns.length] ?? null

/** The fields that the schema of a source without declared columns has. */
export const schemaColumns = (source: Source): ColumnTerm[] =>
  columnsIn(isOpen(source) ? source.definition.schemas?.value?.type : undefined).map((column) => ({
    ...column,
    id: `${source.index}:${column.name}`,
    sources: [source],
    run: (row) => fieldOf(jsonOf(source, row), column.name, true) ?? null,
  }))

export interface ScopeOptions {
  /** For a saved query without a version, whose columns and keys have these types. */
  readonly hasDoubleLiterals?: boolean | undefined
  /**
   * For a query that was saved before version 3: an operation without a result is NULL, a row with NULL in GROUP BY
   * belongs to no group, and COUNT_DISTINCT is an estimate.
   */
  readonly isLenient?: boolean | undefined
  readonly isWritten?: boolean | undefined
  /** The query continues after a record that fails. */
  readonly isSkipping?: boolean | undefined
  /** It is called once for each place in the text. */
  readonly onWarning?: ((message: string) => void) | undefined
}

export class Scope implements Resolver {
  readonly sources: Source[] = []
  /** The type of the key that a join has made, if it is no column of a source. */
  joinKey: Type | undefined
  /** Its sources must add the time of the clock to their rows. */
  usesClock = false
  readonly #named = new Map<Source, Map<string, ColumnTerm>>()
  readonly #sightings = new Map<string, Sighting>()
  readonly #warned = new Set<Place>()

  constructor(private readonly options: ScopeOptions) {}

  get isLenient(): boolean {
    return this.options.isLenient === true
  }

  warn(at: Place, reason: string): void {
    if (!this.#warned.has(at)) this.options.onWarning?.(new SqlError(at, reason).message)
    this.#warned.add(at)
  }

  add(definition: Definition, alias: Token): Source {
    if (this.sources.some((each) => each.alias.name === alias.name))
      throw new SqlError(alias, "two sources have this name. Give one of them an alias")
    const source = { definition, alias, index: this.sources.length + 1 }
    this.sources.push(source)
    const columns = [...keyColumns(source), ...valueColumns(source), ...pseudoOf(source)]
    this.#named.set(source, new Map(columns.map((column) => [column.name, column])))
    return source
  }

  source(qualifier: Token): Source {
    const found =
      this.sources.find(({ alias }) => alias.name === qualifier.name) ??
      this.sources.find(({ definition }) => definition.name === qualifier.name)
    if (found !== undefined) return found
    const names = this.sources.map(({ alias }) => alias.text)
    const hint = `${advice(qualifier.text, names)}`.replace(/[^?]$/, "$&.")
    throw new SqlError(qualifier, `the query has no source ${qualifier.text}${hint} For a nested field, write a->b`)
  }

  get joinKeyColumn(): ColumnTerm | undefined {
    const { joinKey: type } = this
    return type && { name: rowKey.name, type, id: "0.0", sources: [], run: (row) => row[0]?.[0] ?? null }
  }

  /** Whether several sources declare the name, so that the name of a result needs that of its source. */
  isShared(name: string): boolean {
    return this.sources.filter((source) => this.#named.get(source)!.has(name)).length > 1
  }

  column(at: Token, qualifier: Token | undefined): ColumnTerm {
    const sources = qualifier === undefined ? this.sources : [this.source(qualifier)]
    const find = (columns: readonly ColumnTerm[]): ColumnTerm | [] =>
      findColumn(columns, at.text, at.kind === "quoted") ?? []
    const found = sources.flatMap((source) => {
      const named = this.#named.get(source)!
      return named.get(at.name) ?? find([...named.values()])
    })
    if (at.name === rowKey.name && qualifier === undefined && this.joinKey && found.every(isRowKey))
      return this.joinKeyColumn!
    if (found.length === 0 && at.name === rowKey.name)
      found.push(...sources.map(keyColumns).flatMap((keys) => (keys.length === 1 ? keys : [])))
    if (found.length === 1) return found[0]!
    if (found.length > 1) {
      const names = found.map((each) => `${each.sources[0]!.alias.text}.${at.text}`)
      throw new SqlError(at, `several sources have this column. Write ${names.join(" or ")}`)
    }
    if (pseudoColumns.includes(at.name))
      throw new SqlError(at, `${at.name} needs a source with windows. With WINDOW, use it in SELECT or HAVING`)
    const open = sources.filter(isOpen)
    const inSchemas = open.flatMap((source) => find(schemaColumns(source)))
    // An earlier source without a schema may have the field too.
    const before = open.filter(({ index }) => index < (inSchemas[0]?.sources[0]?.index ?? 0))
    if (inSchemas.length === 1 && before.every(({ definition }) => definition.schemas?.value)) return inSchemas[0]!
    if (open.length > 0) return this.#field(at, open)
    const names = sources.flatMap(declaredColumns).map(({ name }) => name)
    throw new SqlError(at, `there is no column ${at.text}${advice(at.text, names)}${quoteAdvice(at)}`)
  }

  #field(at: Token, sources: readonly Source[]): ColumnTerm {
    const id = `${sources.map(({ index }) => index).join()}:${at.kind}:${at.name}`
    const inSchemas = sources.map(schemaColumns)
    const lacksIt = inSchemas.every((each) => each.length > 0 && !findColumn(each, at.text, at.kind === "quoted"))
    const sighting = this.sighting(id, at, lacksIt ? inSchemas.flat() : [])
    // All spellings of one column must find the same field.
    const { text, kind } = sighting.at
    const run = (row: Row): Value => {
      for (const source of sources) {
        const json = jsonOf(source, row)
        const value = fieldOf(json, text, kind === "quoted", source.definition.schemas?.value !== undefined)
        sighting.see(json, value)
        if (value !== undefined) return value
      }
      return null
    }
    return { name: at.name, type: types.any, id, sources, run }
  }

  /** A message for each field that was looked for in records and was in none of them. */
  missingFields(): string[] {
    return [...this.#sightings.values()].flatMap(({ note }) => note ?? [])
  }

  sighting(id: string, at: Token, inSchema: readonly Column[]): Sighting {
    if (!this.#sightings.has(id))
      this.#sightings.set(id, new Sighting(at, inSchema, this.options.isWritten === true, this.warn.bind(this)))
    return this.#sightings.get(id)!
  }

  /**
   * For the results of groups: if their record were skipped, the earlier row would stay, with a part of a sum.
   * Without `onWarning` a NULL would be silent, so the record fails.
   */
  nullIfSkipped<T>(at: Place, run: (input: T) => Value): (input: T) => Value {
    const { onWarning, isSkipping, isLenient } = this.options
    if (onWarning === undefined || !(isSkipping || isLenient)) return run
    return (input) => {
      try {
        return run(input)
      } catch (error) {
        if (!(error instanceof Overflow || error instanceof NoResult)) throw error
        this.warn(at, `a result is NULL, because ${error.message}`)
        return null
      }
    }
  }

  /** When the newest record of the row was read. A table computes the same result again when it removes the row. */
  #now(): Compiled {
    this.usesClock = true
    const timesOf = (row: Row): number[] =>
      this.sources.map(({ index, definition }) => (row[index]?.[clockSlot(definition)] ?? 0) as number)
    return { type: types.timestamp, run: (row) => Math.max(...timesOf(row)) }
  }

  resolve(expression: Expression): Compiled | undefined {
    if (expression.kind === "now" && this.sources.length > 0) return this.#now()
    if (expression.kind === "column") return this.column(expression.at, expression.qualifier)
    if (!this.options.hasDoubleLiterals || expression.kind !== "literal" || !isLiteralDecimal(expression.type))
      return undefined
    const value = doubleOf(expression.value as Decimal)
    return { type: types.double, run: () => value }
  }

  idOf(expression: Expression): string {
    if (expression.kind === "column") return this.column(expression.at, expression.qualifier).id
    if (expression.kind === "literal") return `${expression.type.kind} ${identityOf(expression.value)}`
    const { at, args, depth: _, span: __, ...rest } = expression
    const name = expression.kind === "field" ? at.name : ""
    return `${JSON.stringify([rest, name])}(${args.map((each) => this.idOf(each)).join()})`
  }

  term(expression: Expression): Term {
    return { ...compile(expression, this), id: this.idOf(expression) }
  }

  sourcesOf(expression: Expression): Source[] {
    if (expression.kind === "column") return [...this.column(expression.at, expression.qualifier).sources]
    return expression.args.flatMap((each) => this.sourcesOf(each))
  }
}
