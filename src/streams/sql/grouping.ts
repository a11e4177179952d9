/** Compiles GROUP BY with its windows and its aggregates. */
import type { GroupedStream } from "../dsl/grouped.js"
import { Stream } from "../dsl/stream.js"
import type { Table } from "../dsl/table.js"
import type { Windows } from "../dsl/windows.js"
import { type Aggregate, collectedMax, type Order, ofTable, type SetEntries } from "./aggregate.js"
import { aggregateFunctions } from "./aggregates.js"
import { boundedMap } from "./budget.js"
import { type EntryStore, entryStore } from "./count-distinct.js"
import { type Place, SqlError } from "./errors.js"
import { compile, type Compiled, needNumber, type Resolver, type Row } from "./expressions.js"
import { decodeKey, keyOfValues, nullGroupKey, recordOf } from "./formats.js"
import { doubleOf, isNumber } from "./numbers.js"
import { failingOnce, keyLayout, namer, type Relation } from "./relation.js"
import type { Scope, Term } from "./scope.js"
import { binaryCodec, boundsOf, innerKey, type Key, type Rows, type Sources } from "./sources.js"
import { type Expression, expressionText, type Select } from "./syntax.js"
import { isKnown, itemOf, structOf, types } from "./types.js"
import { isUndeclared, neededNumber } from "./undeclared.js"
import type { Value } from "./values.js"
import { windowsOf } from "./windows.js"

/** What these names compute in a query that 0.6 has saved, as in ksqlDB. */
const earlierMeanings: ReadonlyMap<string, string> = new Map([
  ["COUNT_DISTINCT", "APPROX_COUNT_DISTINCT"],
  ["STDDEV_SAMP", "VAR_SAMP"],
])

/** The values of GROUP BY, the arguments of the aggregates, and the place of the record. `entries` is never stored. */
type Input = readonly [group: readonly Value[], args: readonly Value[], order: Order, entries?: SetEntries]
/** `rows`: how many rows of a table the group has. The state of 0.6 lacks it. */
type State = readonly [group: readonly Value[], states: readonly unknown[], rows?: number]

export const hasAggregate = (expression: Expression): boolean =>
  (expression.kind === "call" && aggregateFunctions.has(expression.name)) || expression.args.some(hasAggregate)

export const isWindowBound = (expression: Expression): boolean =>
  expression.kind === "column" && ["WINDOWSTART", "WINDOWEND"].includes(expression.at.name)

/** The names are those in the result of ksqlDB's TOPK. */
function asOneArgument(inputs: readonly Compiled[]): Compiled {
  if (inputs.length <= 1) return inputs[0] ?? { type: types.int, run: () => 1 }
  const fields = inputs.map(({ type }, index) => ({ name: index === 0 ? "sort_col" : `col${index - 1}`, type }))
  const valuesOf = (row: Row): Value[] => boundedMap(inputs, ({ run }) => run(row))
  return { type: structOf(fields), run: (row) => recordOf(fields, valuesOf(row)) }
}

/** Gives each input the store, in the task of its group. */
function withEntries(
  { grouping }: GroupedStream<Key, Input>,
  { spec, open }: EntryStore,
  name: string,
): GroupedStream<Key, Input> {
  return new Stream<Key, Input>(grouping.flowFor(name, undefined))
    .processValues<Input>(
      (context) => ({
        process: ({ value: [group, args, order], timestamp }) => ({
          value: [group, args, order, open(context, timestamp)],
        }),
      }),
      { stores: [spec] },
    )
    .groupByKey({ name })
}

/** A row of a group has three parts: the values of GROUP BY, the states of the aggregates, and the window. */
export class Grouping implements Resolver {
  readonly #keys: readonly Term[]
  readonly #calls: (Term & { readonly aggregate: Aggregate })[] = []

  constructor(
    private readonly scope: Scope,
    private readonly select: Select,
    private readonly input: Relation,
  ) {
    this.#keys = select.groupBy.map((each) => scope.term(each))
  }

  get isLenient(): boolean {
    return this.scope.isLenient
  }

  warn(at: Place, reason: string): void {
    this.scope.warn(at, reason)
  }

  readonly sighting: Resolver["sighting"] = (id, at, inSchema) => this.scope.sighting(id, at, inSchema)

  guarded(at: Place, { type, run }: Compiled): Compiled {
    return { type, run: this.scope.nullIfSkipped(at, run) }
  }

  resolve(expression: Expression): Compiled | undefined {
    const part = (part: number, index: number, { type }: Pick<Compiled, "type">): Compiled => ({
      type,
      run: (row) => row[part]![index]!,
    })
    if (this.select.window !== undefined && isWindowBound(expression))
      return part(2, expression.at.name === "WINDOWSTART" ? 0 : 1, { type: types.bigint })
    if (expression.kind === "call" && aggregateFunctions.has(expression.name)) {
      const id = this.scope.idOf(expression)
      const known = this.#calls.findIndex((call) => call.id === id)
      const index = known >= 0 ? known : this.#calls.push({ ...this.#call(expression), id }) - 1
      const { type, result } = this.#calls[index]!.aggregate
      return { type, run: (row) => result(row[1]![index]) }
    }
    const index = this.#keyIndex(expression)
    if (index >= 0) return part(0, index, this.#keys[index]!)
    if (expression.kind === "now")
      throw new SqlError(expression.at, `with GROUP BY, use it in an aggregate such as MAX(${expression.at.name}())`)
    if (expression.kind !== "column") return this.scope.resolve(expression)
    const { text } = expression.at
    if (this.select.items.some((item) => "alias" in item && item.alias?.text.toUpperCase() === text.toUpperCase()))
      throw new SqlError(expression.at, `${text} is the name of a result. Repeat its expression here`)
    throw new SqlError(
      expression.at,
      `${text} must be in GROUP BY, or in an aggregate such as LATEST_BY_OFFSET(${text})`,
    )
  }

  #keyIndex(expression: Expression): number {
    const { groupBy, window } = this.select
    const hasBound = (each: Expression): boolean => isWindowBound(each) || each.args.some(hasBound)
    if (!groupBy.some(({ depth }) => depth === expression.depth) || (window && hasBound(expression))) return -1
    const id = this.scope.idOf(expression)
    return this.#keys.findIndex((key) => key.id === id)
  }

  /** The id of an expression of GROUP BY. */
  keyId(expression: Expression): string | undefined {
    return this.#keys[this.#keyIndex(expression)]?.id
  }

  #call({ at, args }: Expression): Compiled & { readonly aggregate: Aggregate } {
    const name = (this.isLenient && earlierMeanings.get(at.name)) || at.name
    const { signatures, needsNumbers, needsFinite, takesItems, columns, create } = aggregateFunctions.get(name)!
    const columnCount = columns === "two" ? 2 : columns === "any" ? Math.max(1, args.length - 1) : 1
    const rest = args.slice(columnCount)
    const literals = rest.map((each) => (each.kind === "literal" ? each.value : null))
    const signature = literals.map((value) => (isNumber(value) ? "n" : (typeof value)[0])).join("")
    if ((args.length < columnCount && at.name !== "COUNT") || !signatures.includes(signature)) {
      const forms = signatures.map(
        (each) => `${at.name}(${columns === "two" ? "x, y" : "x"}${each.replace("b", ", TRUE").replace("n", ", 3")})`,
      )
      throw new SqlError(at, `expected ${forms.join(" or ")}`)
    }
    const count = literals.filter(isNumber).map(doubleOf)[0]
    if (count !== undefined && !(Number.isInteger(count) && count >= 1 && count <= collectedMax))
      throw new SqlError(rest[0]!.at, `expected a whole number from 1 to ${collectedMax}`)
    const inputs = args.slice(0, columnCount).map((each) => {
      const input = compile(each, this.scope)
      if (takesItems && isKnown(input.type) && input.type.kind !== "ARRAY")
        throw new SqlError(at, `expected ${at.name}(array)`)
      if (needsNumbers) needNumber(each, takesItems ? { ...input, type: itemOf(input.type) } : input)
      const checksFinite = needsFinite === true && !this.isLenient
      if (!checksFinite && (!needsNumbers || takesItems || !isUndeclared(input.type))) return input
      // The record fails before the repartition topic. There the error names it, and WHERE can leave it out.
      const run = (row: Row): Value => {
        const value = input.run(row)
        if (value !== null && typeof value !== "number") neededNumber(value)
        if (checksFinite && typeof value === "number" && !Number.isFinite(value))
          throw new Error(`${at.name} has no result for ${value}. Leave such records out with WHERE`)
        return value
      }
      return { ...input, run }
    })
    const argument = asOneArgument(inputs)
    const created = create(argument.type, count, !literals.includes(false), columnCount)
    if (this.input.isTable && created.subtract === undefined)
      throw new SqlError(
        at,
        `the rows of a table change, and ${at.name} cannot remove one. Use COUNT, SUM, AVG or COLLECT_LIST`,
      )
    const call = { ...argument, aggregate: created }
    const { type, run, aggregate } = this.input.isTable ? ofTable(call) : call
    return { type, run, aggregate: { ...aggregate, result: this.scope.nullIfSkipped(at, aggregate.result) } }
  }

  #refuseNull(index: number): never {
    const text = expressionText(this.select.groupBy[index]!)
    throw new Error(
      `${text} is NULL, which the key of this result cannot hold. Add WHERE ${text} IS NOT NULL. A new query can also group by COALESCE(${text}, ...)`,
    )
  }

  /** Call it after the expressions of SELECT and HAVING are compiled. */
  relation(name: string, isWritten: boolean): Relation {
    const { scope, select, input } = this
    if (select.window !== undefined && input.isTable) throw new SqlError(select.window.at, "WINDOW needs a stream")
    const windows = windowsOf(select)
    const nameOf = namer(scope)
    const columns = select.groupBy.map((each, index) => ({ name: nameOf(each), type: this.#keys[index]!.type }))
    const key = keyLayout(input.key, columns)
    const keyIds = this.#keys.map(({ id }) => [id])
    const keepsKey =
      key.format === "KAFKA" &&
      input.key.format === "KAFKA" &&
      input.window === undefined &&
      input.keyIds[0]?.[0] === keyIds[0]?.[0] &&
      select.joins.length === 0
    const keyOf = ([group]: Input): Key | null => {
      if (group.includes(null) && scope.isLenient) return null
      if (group.includes(null) && isWritten) this.#refuseNull(group.indexOf(null))
      return group.length === 0 ? "\0" : (keyOfValues(key, group) ?? nullGroupKey)
    }
    // A state without the text of its key is smaller and is parsed faster.
    const isInKey = keepsKey && columns[0]?.type.kind === "STRING" && !input.isTable && !windows && !select.having
    // Records without a key are in any partition, so only a single task can make one group of them.
    const withKeys = (rows: Rows, { use }: Sources): Rows => {
      if (!keepsKey || scope.isLenient || rows.table !== undefined) return rows
      const { flow } = rows.stream.selectKey((_, own) => own ?? (use.isOneTask ? nullGroupKey : this.#refuseNull(0)))
      return { stream: new Stream({ ...rows.stream.flow, node: flow.node }) }
    }
    const build = (sources: Sources): Rows => {
      const states = this.#aggregated(
        withKeys(input.build(sources), sources),
        sources,
        sources.named(name),
        windows,
        keepsKey ? undefined : keyOf,
        isInKey,
      )
      const table = (states as Table<Key, State>).mapValues(
        ([group, all], key): Row => [
          isInKey ? decodeKey(input.key, innerKey(key)) : group,
          all as readonly Value[],
          boundsOf(key),
        ],
      )
      return { table }
    }
    const window = windows && (windows.kind === "session" ? "session" : windows.sizeMs)
    return { isTable: true, key, keyIds, window, build }
  }

  #aggregated(
    rows: Rows,
    { storage }: Sources,
    name: string,
    windows: Windows | undefined,
    keyOf: ((input: Input) => Key | null) | undefined,
    isInKey: boolean,
  ): unknown {
    const aggregates = this.#calls.map(({ aggregate }) => aggregate)
    const needsTime = aggregates.some((each) => each.needsTime)
    const orderOf = ([, part]: Row): Order =>
      (part && needsTime ? [part[2], part[1], part[0]] : (part?.[2] ?? 0)) as Order
    const inputOf = (row: Row): Input => [
      isInKey ? [] : boundedMap(this.#keys, ({ run }) => run(row)),
      boundedMap(this.#calls, ({ run }) => run(row)),
      orderOf(row),
    ]
    const initial = (): State => [[], aggregates.map((each) => each.initial)]
    const needsEntries = aggregates.some((each) => each.needsEntries)
    const add = ([, states]: State, [group, args, order, entries]: Input): State => {
      const next = aggregates.map((each, index) =>
        each.needsEntries ? states[index] : each.add(states[index], args[index]!, order),
      )
      // These are last, so a record that fails leaves no entry.
      if (needsEntries)
        for (const [index, each] of aggregates.entries())
          if (each.needsEntries) next[index] = each.add(next[index], args[index]!, order, entries)
      return [group, next]
    }
    const [grouping, options] = [
      { name, key: binaryCodec as never },
      { ...storage, name: `${name}-aggregate` },
    ]
    if (rows.table !== undefined) {
      const subtract = ([group, states]: State, [, args]: Input): State => [
        group,
        aggregates.map((each, index) => each.subtract!(states[index], args[index]!)),
      ]
      // A group ends with its last row. Without GROUP BY, the only group stays.
      const counted =
        (change: typeof add, by: number) =>
        (state: State, input: Input): State | null => {
          const [group, states] = change(state, input)
          if (state[2] === undefined) return [group, states]
          return state[2] + by === 0 && group.length > 0 ? null : [group, states, state[2] + by]
        }
      const empty = (): State | null => [[], initial()[1], 0]
      const member = (row: Row, key: Key): { key: Key | null; value: Input } => {
        const value = inputOf(row)
        return { key: keyOf === undefined ? key : keyOf(value), value }
      }
      return rows.table
        .groupBy(failingOnce(rows.table, member, { key: null, value: [[], [], 0] }), grouping)
        .aggregate(empty, counted(add, 1) as never, counted(subtract, -1) as never, options)
    }
    const inputs = rows.stream.mapValues(inputOf)
    const byGroup = keyOf === undefined ? inputs.groupByKey(grouping) : inputs.groupBy(keyOf, grouping)
    const store = needsEntries ? entryStore(`${name}-distinct`, windows, storage) : undefined
    const grouped = store === undefined ? byGroup : withEntries(byGroup, store, name)
    if (windows === undefined) return grouped.aggregate(initial, add, options)
    const merge = ([, one]: State, [group, other]: State): State => [
      group,
      aggregates.map((each, index) => each.merge(one[index], other[index])),
    ]
    return windows.kind === "session"
      ? grouped.windowedBy(windows as Windows<"session">).aggregate(initial, add, merge, options)
      : grouped.windowedBy(windows as Windows<"hopping">).aggregate(initial, add, options)
  }
}
