/** Compiles TRANSFORM, FILTER and REDUCE, whose arguments are lambda functions. */
import { textOf } from "./conversions.js"
import { SqlError } from "./errors.js"
import { depthMax } from "./json.js"
import { type Rules, rulesFor } from "./no-result.js"
import { Overflow } from "./numbers.js"
import type { Compiled, Resolver, Row } from "./resolver.js"
import type { Expression } from "./syntax.js"
import { arrayOf, commonType, isKnown, itemOf, mapOf, type Type, types } from "./types.js"
import { quoted } from "./undeclared.js"
import { type Fields, isFields, isList, type Value } from "./values.js"

/** For one call, with the calls inside it. A step is a value that is read or computed, or a part of a text. */
const stepsMax = 5_000_000
const charactersPerStep = 16

type Compile = (expression: Expression, resolver: Resolver) => Compiled
/** The item of an array, or the key and the value of a map. */
type Entry = readonly Value[]

interface Lambda {
  readonly type: Type
  readonly run: (row: Row, args: Entry) => Value
}

/** Holds the variables of a call and of the calls inside it, and counts their steps. */
class Variables implements Resolver {
  readonly types: Type[] = []
  readonly values: Value[] = []
  steps = 0

  constructor(private readonly outer: Resolver) {}

  get isLenient(): boolean {
    return this.outer.isLenient
  }

  readonly warn: Resolver["warn"] = (at, reason) => this.outer.warn(at, reason)
  readonly sighting: Resolver["sighting"] = (id, at, inSchema) => this.outer.sighting(id, at, inSchema)

  resolve(expression: Expression): Compiled | undefined {
    const isVariable = expression.kind === "variable"
    if (isVariable && this.types[expression.slot] === undefined) return undefined
    const found = isVariable
      ? { type: this.types[expression.slot]!, run: () => this.values[expression.slot]! }
      : this.outer.resolve(expression)
    return found && this.guarded(expression.at, found)
  }

  guarded(_: unknown, { type, run }: Compiled): Compiled {
    return { type, run: (row) => this.counted(run(row)) }
  }

  /** REDUCE can double the size of a value, or add a level, with each item. Errors: Overflow. */
  counted(value: Value, depth = 0): Value {
    this.steps += typeof value === "string" || Buffer.isBuffer(value) ? 1 + value.length / charactersPerStep : 1
    if (this.steps > stepsMax) throw new Overflow(`a lambda function needs more than ${stepsMax} steps`)
    if (depth > depthMax) throw new Overflow(`a value has more than ${depthMax} levels`)
    if (isList(value) || isFields(value)) for (const each of Object.values(value)) this.counted(each, depth + 1)
    return value
  }
}

interface Call {
  /** Of the array or the map. */
  readonly type: Type
  readonly isMap: boolean
  readonly args: readonly Expression[]
  readonly rules: Rules
  value(index: number): Compiled
  /** Its variables have the types `before`, and then those of an entry. */
  lambda(index: number, ...before: readonly Type[]): Lambda
}

interface Loop {
  readonly type: Type
  readonly run: (row: Row, entries: readonly Entry[] | null) => Value
}

/** Errors: NoResult. */
function mapOfEntries(entries: readonly Entry[], rules: Rules): Fields | null {
  const map: Fields = Object.fromEntries(
    entries.flatMap(([key, value]) => (key === null ? [] : [[textOf(key!), value!]])),
  )
  return Object.keys(map).length === entries.length ? map : rules.noResult("a key is NULL, or two are equal")
}

function transform({ isMap, rules, lambda }: Call): Loop {
  const first = lambda(1)
  if (!isMap)
    return { type: arrayOf(first.type), run: (row, entries) => entries?.map((each) => first.run(row, each)) ?? null }
  const second = lambda(2)
  return {
    type: mapOf(second.type),
    run: (row, entries) =>
      entries &&
      mapOfEntries(
        entries.map((each) => [first.run(row, each), second.run(row, each)]),
        rules,
      ),
  }
}

function filter({ type, isMap, args, rules, lambda }: Call): Loop {
  const test = lambda(1)
  if (isKnown(test.type) && test.type.kind !== "BOOLEAN")
    throw new SqlError(args[1]!.at, `expected a condition, but this is ${test.type.kind}`)
  const whole = (entries: readonly Entry[]): Value =>
    isMap ? mapOfEntries(entries, rules) : entries.map(([item]) => item!)
  return { type, run: (row, entries) => entries && whole(entries.filter((each) => test.run(row, each) === true)) }
}

/** The type that holds the state before and after a step. The digits of a decimal can grow with each step. */
function stateType(before: Type, after: Type): Type {
  if ("item" in before && after.kind === before.kind) return { ...before, item: stateType(before.item, itemOf(after)) }
  if (before.kind === "STRUCT" && after.kind === "STRUCT") {
    const earlier = (name: string): Type => before.fields.find((each) => each.name === name)?.type ?? types.null
    return {
      ...after,
      fields: after.fields.map((each) => ({ ...each, type: stateType(earlier(each.name), each.type) })),
    }
  }
  const type = commonType([before, after])
  return type.kind === "DECIMAL" && JSON.stringify(before) !== JSON.stringify(after)
    ? { ...type, size: undefined }
    : type
}

function reduce({ value, lambda }: Call): Loop {
  const initial = value(1)
  const type = stateType(initial.type, lambda(2, initial.type).type)
  const step = lambda(2, type)
  return {
    type,
    run: (row, entries) => {
      const start = initial.run(row)
      return start === null
        ? null
        : (entries ?? []).reduce<Value>((state, each) => step.run(row, [state, ...each]), start)
    },
  }
}

interface LambdaFunction {
  /** The number of variables of each argument, for an array and for a map. */
  readonly shapes: readonly [string, string]
  readonly examples: readonly [string, string]
  create(call: Call): Loop
}

export const lambdaFunctions: ReadonlyMap<string, LambdaFunction> = new Map<string, LambdaFunction>([
  [
    "TRANSFORM",
    { shapes: ["0,1", "0,2,2"], examples: ["x => x + 1", "(k, v) => k, (k, v) => v + 1"], create: transform },
  ],
  ["FILTER", { shapes: ["0,1", "0,2"], examples: ["x => x > 1", "(k, v) => v > 1"], create: filter }],
  ["REDUCE", { shapes: ["0,0,2", "0,0,3"], examples: ["0, (s, x) => s + x", "0, (s, k, v) => s + v"], create: reduce }],
])

/** Errors: SqlError. */
export function lambdaCall(expression: Expression, resolver: Resolver, compile: Compile): Compiled {
  const { at, args } = expression
  const rules = rulesFor(expression, resolver)
  const { shapes, examples, create } = lambdaFunctions.get(at.name)!
  const variables = resolver instanceof Variables ? resolver : new Variables(resolver)
  const value = (index: number): Compiled => compile(args[index]!, resolver)
  const shape = args.map((each) => (each.kind === "lambda" ? each.count : 0)).join()
  const isMap = shape === shapes[1]
  const collection = shapes.includes(shape) ? value(0) : undefined
  if (collection === undefined || (isKnown(collection.type) && collection.type.kind !== (isMap ? "MAP" : "ARRAY")))
    throw new SqlError(at, `expected ${at.name}(array, ${examples[0]}) or ${at.name}(map, ${examples[1]})`)
  const lambda: Call["lambda"] = (index, ...before) => {
    const { firstSlot, args: body } = args[index] as Extract<Expression, { kind: "lambda" }>
    const all = [...before, ...(isMap ? [types.string] : []), itemOf(collection.type)]
    for (const [offset, type] of all.entries()) variables.types[firstSlot + offset] = type
    const { type, run } = compile(body[0]!, variables)
    return {
      type,
      run: (row, values) => {
        for (const [offset, each] of values.entries()) variables.values[firstSlot + offset] = each
        return variables.counted(run(row))
      },
    }
  }
  const { type, run } = create({ type: collection.type, isMap, args, rules, value, lambda })
  return {
    type,
    run: (row) => {
      if (variables !== resolver) variables.steps = 0
      const whole = collection.run(row)
      if (isMap && isFields(whole)) return run(row, Object.entries(whole))
      if (!isMap && isList(whole))
        return run(
          row,
          whole.map((item) => [item]),
        )
      return run(row, whole === null ? null : rules.noResult(`${quoted(whole)} is not ${isMap ? "a map" : "an array"}`))
    },
  }
}
