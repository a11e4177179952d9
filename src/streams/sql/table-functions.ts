/** Compiles EXPLODE and CUBE_EXPLODE, which turn one row into several. */
import type { StreamRecord } from "../operators/processor.js"
import { boundedMap, Budget } from "./budget.js"
import { SqlError } from "./errors.js"
import { compile, type Compiled, type Resolver, type Row } from "./expressions.js"
import { checkItems, type List } from "./functions/scalar.js"
import { rulesFor } from "./no-result.js"
import type { Relation } from "./relation.js"
import type { Scope } from "./scope.js"
import { innerKey, type Key, type RowStream } from "./sources.js"
import { type Expression, isTableCall } from "./syntax.js"
import { isKnown, itemOf } from "./types.js"
import { quoted } from "./undeclared.js"
import { isList } from "./values.js"

/** Each way to replace some of the values with NULL. */
function cube(values: List): List {
  const places = values.flatMap((value, index) => (value === null ? [] : [index])).reverse()
  checkItems(2 ** places.length * values.length)
  return Array.from({ length: 2 ** places.length }, (_, bits) =>
    values.map((value, index) => (value !== null && (bits >> places.indexOf(index)) & 1 ? value : null)),
  )
}

export const hasTableCall = (expression: Expression): boolean =>
  isTableCall(expression) || expression.args.some(hasTableCall)

/** A row gets another part, with one result of each call. A call with fewer results than the others gives NULL. */
export class TableCalls implements Resolver {
  readonly #calls: ((row: Row) => List)[] = []

  constructor(private readonly scope: Scope) {}

  get isLenient(): boolean {
    return this.scope.isLenient
  }

  readonly warn: Resolver["warn"] = (at, reason) => this.scope.warn(at, reason)
  readonly sighting: Resolver["sighting"] = (id, at, inSchema) => this.scope.sighting(id, at, inSchema)

  resolve(expression: Expression): Compiled | undefined {
    if (!isTableCall(expression)) return this.scope.resolve(expression)
    const { at, args } = expression
    const array = args.length === 1 ? compile(args[0]!, this.scope) : undefined
    if (array === undefined || (isKnown(array.type) && array.type.kind !== "ARRAY"))
      throw new SqlError(at, `expected ${at.name}(array)`)
    const isCube = at.name === "CUBE_EXPLODE"
    const rules = rulesFor(expression, this)
    const index = this.#calls.length
    this.#calls.push((row) => {
      const values = array.run(row)
      if (values === null) return []
      if (!isList(values))
        return rules.noResult(`${quoted(values)} is not an array`, "use TRY_CAST for its argument") ?? []
      checkItems(values.length)
      return isCube ? cube(values) : values
    })
    return { type: isCube ? array.type : itemOf(array.type), run: (row) => row.at(-1)![index]! }
  }

  /** `input` is a stream. Its rows get a part with the values of `results`. */
  relation(input: Relation, results: readonly Compiled["run"][]): Relation {
    const rowsOf = (row: Row, key: Key | null, { headers }: StreamRecord<Key | null, Row>): Row[] => {
      const lists = boundedMap(this.#calls, (call) => call(row))
      const length = lists.reduce((longest, list) => Math.max(longest, list.length), 0)
      const budget = new Budget()
      const headerBytes = headers.reduce((sum, each) => sum + 2 + each.key.length + (each.value?.length ?? 0), 0)
      return Array.from({ length }, (_, index) => {
        budget.spend(headerBytes + (innerKey(key)?.length ?? 0))
        const withItems = [...row, lists.map((list) => list[index] ?? null)]
        return [...row, results.map((run) => budget.counted(run(withItems)))]
      })
    }
    return {
      ...input,
      build: (sources) => ({ stream: (input.build(sources) as { stream: RowStream }).stream.flatMapValues(rowsOf) }),
    }
  }
}
