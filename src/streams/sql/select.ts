/** Compiles a SELECT to its rows and the columns of its result. */
import type { BeforeFirstRow } from "../before-first-row.js"
import { boundedMap } from "./budget.js"
import { type Definition, isRowKey, rowKey } from "./definitions.js"
import { type Place, SqlError } from "./errors.js"
import { compile, type Compiled, condition, type Resolver, type Row } from "./expressions.js"
import { keyOfValues } from "./formats.js"
import { Grouping, hasAggregate, isWindowBound } from "./grouping.js"
import { joined } from "./joins.js"
import { failingOnce, keyLayout, namer, type Relation } from "./relation.js"
import {
  type ColumnTerm,
  isOpen,
  jsonOf,
  keyColumns,
  schemaColumns,
  Scope,
  type ScopeOptions,
  type Source,
  valueColumns,
  windowColumns,
} from "./scope.js"
import { emptySlot, type Key, type Sources } from "./sources.js"
import type { Expression, From, Select } from "./syntax.js"
import { hasTableCall, TableCalls } from "./table-functions.js"
import type { Token } from "./tokens.js"
import type { Column } from "./types.js"
import { fieldOf, isFields, type Value } from "./values.js"
import { type QueryKind, withGrace } from "./windows.js"

export interface ResultColumn extends Compiled, Column {
  /** The column of the key that it shows. */
  readonly keyIndex: number | undefined
  /** 0 for WINDOWSTART and 1 for WINDOWEND of the key. */
  readonly boundIndex: number | undefined
}

/** The fields of a source without declared columns, for `*`. */
export interface ResultFields {
  entries(row: Row): (readonly [string, Value])[]
}

export interface Selection {
  readonly relation: Relation
  readonly items: readonly (ResultColumn | ResultFields)[]
  readonly scope: Scope
  /** The last condition of a pull query whose result is a table. `relation` does not apply it. */
  readonly keeps?: ((row: Row) => boolean) | undefined
}

export interface SelectContext extends Omit<ScopeOptions, "isWritten">, QueryKind {
  /** The start of the names of operators, stores and internal topics. */
  readonly name: string
  /** The result has a schema that allows no further fields. */
  readonly isClosed?: boolean | undefined
  readonly beforeFirstRow: BeforeFirstRow
  definitionOf(name: Token): Definition
}

interface Item extends Compiled, Column {
  readonly at: Place
  /** The name if another column has `name` too. */
  readonly longName?: string | undefined
  readonly id: string | undefined
  readonly boundIndex?: number | undefined
}

const boundIndexOf = (name: string): number => (name === "WINDOWSTART" ? 0 : 1)

function filtered(relation: Relation, matches: (row: Row) => boolean, isGrouped: boolean): Relation {
  const build: Relation["build"] = (sources) => {
    const rows = relation.build(sources)
    if (rows.table === undefined) return { stream: rows.stream.filter(matches) }
    return { table: rows.table.filter(isGrouped ? failingOnce(rows.table, matches, false) : matches) }
  }
  return { ...relation, build }
}

function partitioned(scope: Scope, { partitionBy }: Select, relation: Relation): Relation {
  if (relation.isTable) throw new SqlError(partitionBy[0]!.at, "PARTITION BY needs a stream")
  const given = partitionBy.filter((each) => each.kind !== "literal" || each.value !== null)
  if (given.length > 0 && given.length < partitionBy.length)
    throw new SqlError(partitionBy[0]!.at, "PARTITION BY NULL removes the key, so it cannot have other expressions")
  const [terms, nameOf] = [given.map((each) => scope.term(each)), namer(scope)]
  const columns = given.map((each, index) => ({ name: nameOf(each), type: terms[index]!.type }))
  const key = keyLayout(relation.key, columns)
  const oldKeys = relation.keyIds.flat()
  const usesOnlyKey = (each: Expression): boolean =>
    each.kind === "column" ? oldKeys.includes(scope.idOf(each)) : each.args.every(usesOnlyKey)
  const needsValue = given.map((each) => !usesOnlyKey(each))
  const keyOf = (row: Row, old: Key | null): Key | null => {
    const isEmpty = row[1]?.[emptySlot] === true
    const values = boundedMap(terms, ({ run }, index) => (isEmpty && needsValue[index] ? null : run(row)))
    const inner = keyOfValues(key, values)
    return inner === null || old === null || typeof old === "string" ? inner : { ...old, key: inner }
  }
  const build = (sources: Sources) => {
    const rows = relation.build(sources)
    const { stream } = rows as Extract<typeof rows, { stream: unknown }>
    return { stream: stream.selectKey(keyOf) }
  }
  return { ...relation, key, keyIds: terms.map(({ id }) => [id]), build }
}

function starItems(
  scope: Scope,
  select: Select,
  star: Token,
  only: Source | undefined,
  { isWritten, isClosed }: SelectContext,
) {
  const isJoin = scope.sources.length > 1
  const item = (column: ColumnTerm, prefix: string): Item => ({ ...column, at: star, name: prefix + column.name })
  const items = (only === undefined ? scope.sources : [only]).flatMap((source): (Item | ResultFields)[] => {
    const prefix = isJoin ? `${source.alias.name}_` : ""
    const keys = keyColumns(source).filter(
      (column) =>
        source.definition.isTable ||
        column.name !== rowKey.name ||
        !(isRowKey(column) || source.definition.schemas?.key),
    )
    const bounds = isWritten ? [] : windowColumns(source)
    const described = isWritten ? schemaColumns(source) : []
    const names = new Set(described.map(({ name }) => name))
    const entries = (row: Row): (readonly [string, Value])[] => {
      const json = jsonOf(source, row)
      return Object.entries(isFields(json) ? json : {})
        .filter(([name]) => !names.has(name))
        .map(([name, value]) => [prefix + name, value])
    }
    const first = [
      ...keys.map((each) => item(each, prefix)),
      ...bounds.map((each, boundIndex) => ({ ...item(each, prefix), boundIndex })),
    ]
    const isComplete = described.length > 0 && (isClosed || source.definition.schemas?.value?.format !== "JSON_SR")
    // A field with the name of a declared key is that key.
    const fields = described.filter((field) => !keys.some(({ name }) => name === field.name))
    const named = [...valueColumns(source), ...fields].map((each) => item(each, prefix))
    const values = isOpen(source) && !isComplete ? [...named, { entries }] : named
    return isWritten && select.partitionBy.length > 0 && !isJoin ? [...values, ...first] : [...first, ...values]
  })
  const joinKey = only === undefined ? scope.joinKeyColumn : undefined
  return joinKey === undefined ? items : [item(joinKey, ""), ...items]
}

function fieldItems(at: Token, { type, run }: Compiled): Item[] {
  if (type.kind !== "STRUCT") throw new SqlError(at, "->* needs a STRUCT whose fields are declared")
  return type.fields.map((field) => ({
    ...field,
    at,
    id: undefined,
    run: (row) => fieldOf(run(row), field.name, true) ?? null,
  }))
}

function itemsOf(scope: Scope, select: Select, resolver: Resolver, context: SelectContext) {
  const grouping = resolver instanceof Grouping ? resolver : undefined
  const nameOf = namer(scope)
  return select.items.flatMap((item): (Item | ResultFields)[] => {
    if ("star" in item) {
      if (grouping) throw new SqlError(item.star, "with GROUP BY, name the columns instead of *")
      return starItems(scope, select, item.star, item.qualifier && scope.source(item.qualifier), context)
    }
    if ("fields" in item) return fieldItems(item.fields, compile(item.expression, resolver))
    const { expression, alias } = item
    const { at } = expression
    const compiled = compile(expression, resolver)
    const isBound = isWindowBound(expression) && (grouping === undefined || select.window !== undefined)
    const name = alias?.name ?? (isBound ? at.name : nameOf(expression))
    const qualifier = expression.kind === "column" && alias === undefined ? expression.qualifier : undefined
    const id = grouping ? grouping.keyId(expression) : scope.idOf(expression)
    const longName = qualifier && `${qualifier.name}_${at.name}`
    return [
      {
        type: compiled.type,
        run: compiled.run,
        at: alias ?? at,
        name,
        longName,
        id,
        boundIndex: isBound ? boundIndexOf(at.name) : undefined,
      },
    ]
  })
}

/** Gives each column its own name, and finds the columns that show the key. */
function resultItems(items: readonly (Item | ResultFields)[], { keyIds }: Relation): Selection["items"] {
  const columns = items.filter((item) => "name" in item)
  const keys = keyIds.map((ids) => ids.map((id) => columns.find((item) => item.id === id)).find(Boolean))
  const names = new Set<string>()
  return items.map((item) => {
    if (!("name" in item)) return item
    const { at, type, run, longName, boundIndex, isFromSchema } = item
    const name = longName && columns.some((each) => each !== item && each.name === item.name) ? longName : item.name
    if (names.has(name)) throw new SqlError(at, `two columns have the name ${name}. Give one of them another with AS`)
    names.add(name)
    return { name, type, run, isFromSchema, boundIndex, keyIndex: keys.includes(item) ? keys.indexOf(item) : undefined }
  })
}

/** All results of a record are computed before the first is sent. They are the last part of their rows. */
function exploded({ relation, items, scope }: Selection, calls: TableCalls): Selection {
  type Entries = ReturnType<ResultFields["entries"]>
  const results = items.map((item) =>
    "name" in item ? (row: Row): Entries => [[item.name, item.run(row)]] : item.entries,
  )
  const computed = items.map((item, index) => {
    const entries = (row: Row): Entries => row.at(-1)![index] as Entries
    return "name" in item ? { ...item, run: (row: Row): Value => entries(row)[0]![1] } : { entries }
  })
  return { relation: calls.relation(relation, results), items: computed, scope }
}

/** Errors: SqlError. */
export function compileSelect(parsed: Select, context: SelectContext): Selection {
  const select = withGrace(parsed, context)
  const { name, isWritten, definitionOf } = context
  const { joins, where, groupBy, partitionBy, having, window } = select
  const isGrouped =
    groupBy.length > 0 || select.items.some((item) => "expression" in item && hasAggregate(item.expression))
  if (!isGrouped && (window ?? having)) throw new SqlError((window ?? having)!.at, "this needs GROUP BY")
  if (isGrouped && partitionBy.length > 0) throw new SqlError(partitionBy[0]!.at, "an aggregate needs GROUP BY")
  if (isGrouped && isWritten && groupBy.length === 0)
    throw new SqlError(select.at, "a table needs a key. Add GROUP BY, for example GROUP BY 1")

  const scope = new Scope(context)
  const explodes = select.items.some((item) => "expression" in item && hasTableCall(item.expression))
  const keepsEmpty = isWritten && !isGrouped && !explodes && joins.length === 0 && where === undefined
  const read = (from: From): [Relation, Source] => {
    const definition = definitionOf(from.name)
    const source = scope.add(definition, from.alias)
    const { isTable, key, window } = definition
    const build = (sources: Sources) =>
      sources.rows(definition, source.index, `${name}-${source.index}`, {
        keepsEmpty,
        usesClock: scope.usesClock,
        isLenient: scope.isLenient,
      })
    return [{ isTable, key, window, keyIds: keyColumns(source).map(({ id }) => [id]), build }, source]
  }
  let [relation] = read(select.from)
  for (const [index, join] of joins.entries())
    relation = joined(scope, join, `${name}-join-${index + 1}`, relation, ...read(join), context.beforeFirstRow)
  const isPull = select.emit === undefined && !isWritten
  const matches = where && condition(where, scope)
  const isWhereLast = isPull && relation.isTable && !isGrouped
  if (matches && !isWhereLast) relation = filtered(relation, matches, isGrouped)
  if (partitionBy.length > 0) relation = partitioned(scope, select, relation)
  const grouping = isGrouped ? new Grouping(scope, select, relation) : undefined
  const tableCalls = explodes && !relation.isTable ? new TableCalls(scope) : undefined
  const items = itemsOf(scope, select, grouping ?? tableCalls ?? scope, context)
  const groupMatches = grouping && having && condition(having, grouping)
  relation = grouping?.relation(`${name}-group`, isWritten) ?? relation
  if (groupMatches && !isPull) relation = filtered(relation, groupMatches, false)
  const keeps = isWhereLast ? matches : isPull ? groupMatches : undefined
  const selection = { relation, items: resultItems(items, relation), scope, keeps }
  return tableCalls ? exploded(selection, tableCalls) : selection
}
