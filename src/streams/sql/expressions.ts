/**
 * Compiles expressions to functions.
 *
 * NULL follows three-valued logic. An operation fails the record if it has no result, as a division by 0, or if it
 * would have to guess what an undeclared value is.
 */
import { aggregateFunctions } from "./aggregates.js"
import { boundedMap } from "./budget.js"
import { canonical, compare } from "./comparisons.js"
import { booleanOf, converted, textOf } from "./conversions.js"
import { advice, SqlError, unsupported } from "./errors.js"
import { argumentOf, scalarFunctions } from "./functions.js"
import { checkCharacters, type ScalarFunction } from "./functions/scalar.js"
import { lambdaCall, lambdaFunctions } from "./lambdas.js"
import { BadInput, badInput, outOfRange, type Rules, rulesFor, tried } from "./no-result.js"
import { calculate, doubleOf, isNumber, type Operator, Overflow, resultType } from "./numbers.js"
import { isLike } from "./patterns.js"
import type { Compiled, Resolver, Row } from "./resolver.js"
import { inType } from "./rounding.js"
import { type Expression, isTableCall } from "./syntax.js"
import { timestampOf, unitsOf } from "./times.js"
import {
  arrayOf,
  columnsIn,
  commonType,
  findColumn,
  isContainer,
  isKnown,
  isLiteralDecimal,
  isNumeric,
  itemOf,
  type Type,
  types,
  typeText,
} from "./types.js"
import {
  byDeclaredType,
  byMeaning,
  equalityWithLiteral,
  isUndeclared,
  NeedsCast,
  neededNumber,
  type Order,
  orderWithLiteral,
  quoted,
  refuse,
} from "./undeclared.js"
import { fieldOf, isList, isTime, type Value } from "./values.js"

export type { Compiled, Resolver, Row }

type Present = NonNullable<Value>
type Operation = (args: readonly Compiled[], expression: Expression, rules: Rules) => Compiled

function need(expression: Expression, { type }: Compiled, what: string, fits: (type: Type) => boolean): void {
  if (isKnown(type) && !fits(type)) throw new SqlError(expression.at, `expected ${what}, but this is ${type.kind}`)
}

const needBoolean = (expression: Expression, compiled: Compiled): void =>
  need(expression, compiled, "a condition", ({ kind }) => kind === "BOOLEAN")

export const needNumber = (expression: Expression, compiled: Compiled): void =>
  need(expression, compiled, "a number", isNumeric)

/** An undeclared key is a text, also if a query has written a boolean to it. Errors: NeedsCast. */
const truth = (value: Value): boolean | null =>
  typeof value === "boolean" || value === null ? value : (booleanOf(value) ?? refuse(value, "TRUE or FALSE"))

function bounded(value: Value | undefined): Value {
  if (typeof value === "string" || Buffer.isBuffer(value)) checkCharacters(value.length)
  return value ?? null
}

const isNaNOrInfinite = (value: Value): boolean => typeof value === "number" && !Number.isFinite(value)

/** For a result that has NaN or an infinity only from its arguments. */
const passedOn = (value: Value, { isLenient }: Rules): Value => (isLenient && isNaNOrInfinite(value) ? null : value)

const misfit = (value: Value, type: Type): string => `${quoted(value)} does not fit ${typeText(type)}`

/** Errors: NoResult. */
function convertedOrFailed(value: Value, type: Type, rules: Rules): Value {
  const result = converted(value, type, types.any, "cast", rules.isLenient)
  return result === undefined ? rules.noResult(misfit(value, type)) : result
}

const binary = (type: Type, [left, right]: readonly Compiled[], run: (a: Present, b: Present) => Value): Compiled => ({
  type,
  run: (row) => {
    const a = left!.run(row)
    const b = a === null ? null : right!.run(row)
    return a === null || b === null ? null : bounded(run(a, b))
  },
})

const joinedTexts: Operation = (args) =>
  binary(types.string, args, (a, b) => textOf(a, args[0]!.type) + textOf(b, args[1]!.type))

const arithmetic =
  (operator: Operator): Operation =>
  (args, expression, rules) => {
    if (
      operator === "+" &&
      args.some(({ type }) => type.kind === "STRING") &&
      !args.some(({ type }) => isNumeric(type))
    )
      return joinedTexts(args, expression, rules)
    for (const [index, each] of args.entries()) needNumber(expression.args[index]!, each)
    const type = resultType(operator, args[0]!.type, args[1]!.type)
    const calculatedAs = args.some((each) => each.type.kind === "DOUBLE") ? types.double : type
    return binary(type, args, (one, other) => {
      const a = neededNumber(one)
      const b = neededNumber(other)
      const result = calculate(operator, a, b, calculatedAs)
      if (!isNaNOrInfinite(result)) return result
      if ((operator === "/" || operator === "%") && doubleOf(b) === 0)
        return rules.noResult(
          "division by 0",
          "put it into TRY(...). A new query can also divide by NULLIF(divisor, 0)",
        )
      return isNaNOrInfinite(a) || isNaNOrInfinite(b) ? passedOn(result, rules) : rules.noResult(outOfRange)
    })
  }

const needsOrder = (expression: Expression): boolean =>
  expression.kind === "operator" && ["<", "<=", ">", ">=", "BETWEEN"].includes(expression.name)

/** `convert` returns undefined for a value that is no time. Even a lenient query fails if it must order that value. */
const asTime = (
  { type: from, run }: Compiled,
  type: Type,
  convert: (value: Value) => Value | undefined,
  isOrdered: boolean,
  rules: Rules,
): Compiled => ({
  type,
  run: (row) => {
    const value = run(row)
    if (value === null) return null
    return (
      convert(value) ??
      (isOrdered && isUndeclared(from) ? refuse(value, "a time") : rules.noResult(misfit(value, type)))
    )
  },
})

/** Converts the texts that are compared with a time. Refuses values that can never be equal. */
function comparable(args: readonly Compiled[], expression: Expression, rules: Rules): Compiled[] {
  const family = ({ type }: Compiled): string => (isNumeric(type) || type.kind === "TIMESTAMP" ? "number" : type.kind)
  const isTimestamp = (each: Expression, index: number): boolean =>
    args[index]!.type.kind === "TIMESTAMP" ||
    (each.kind === "column" && ["ROWTIME", "WINDOWSTART", "WINDOWEND"].includes(each.at.name))
  const container = args.find(({ type }) => isContainer(type))
  if (container && needsOrder(expression)) throw new SqlError(expression.at, `${container.type.kind} has no order`)
  const hasTime = expression.args.some(isTimestamp)
  const known = args.filter(({ type }, index) => isKnown(type) && expression.args[index]!.kind !== "literal")
  const model = known[0]
  return args.map((each, index) => {
    const given = expression.args[index]!
    const text = given.kind === "literal" && typeof given.value === "string" ? given.value : undefined
    if ((hasTime || model?.type.kind === "DATE") && text !== undefined) {
      const time = timestampOf(text)
      if (time === undefined || /^\d{5,}$/.test(text))
        throw new SqlError(given.at, "expected a time such as '2026-01-31T10:00:00'")
      const value = hasTime && time.digits === 3 ? unitsOf(time) : time
      return { type: types.timestamp, run: () => value }
    }
    if (hasTime && ["TIME", "BYTES"].includes(each.type.kind))
      throw new SqlError(given.at, `TIMESTAMP cannot be compared with ${each.type.kind}`)
    if (hasTime && family(each) !== "number")
      return asTime(each, types.timestamp, timestampOf, needsOrder(expression), rules)
    // The number is compared faster than the Decimal.
    const number = given.kind === "literal" && isLiteralDecimal(each.type) ? canonical(given.value) : undefined
    const isTimeText =
      text === undefined && /^(DATE,STRING|STRING,TIME)$/.test([model?.type.kind, each.type.kind].sort().join())
    if (isTimeText) return each
    // The literal stays as it is, so an integer can be compared with '1.5'.
    const isConvertible =
      given.kind === "literal" && model && converted(given.value, model.type, types.any, "cast", true) !== undefined
    if (model && !hasTime && isKnown(each.type) && family(each) !== family(model) && !isConvertible)
      throw new SqlError(given.at, `${model.type.kind} cannot be compared with ${each.type.kind}. Use CAST`)
    return number === undefined ? each : { type: each.type, run: () => number }
  })
}

/** Chooses how the first argument is compared with the one at `index`. */
function orderOf(args: readonly Compiled[], index: number, expression: Expression): Order {
  const [isLeft, isRight] = [isUndeclared(args[0]!.type), isUndeclared(args[index]!.type)]
  const isOrder = needsOrder(expression)
  if (isLeft === isRight) return isLeft && isOrder ? byMeaning : compare
  const typedIndex = isLeft ? index : 0
  const given = expression.args[typedIndex]!
  const isText = given.kind === "literal" && args[typedIndex]!.type.kind === "STRING"
  const withText = isText ? (isOrder ? orderWithLiteral : equalityWithLiteral)(given.value as string) : undefined
  if (withText === undefined) return isOrder ? byDeclaredType : compare
  return isLeft ? withText : (_, value) => -withText(value)
}

type Holds = (order: number) => boolean

/** Tests the order of the first argument and the one at `index`. */
function ordered(args: readonly Compiled[], index: number, expression: Expression, holds: Holds): Compiled {
  const [pair, order] = [[args[0]!, args[index]!], orderOf(args, index, expression)]
  // The direct call is faster.
  if (order === compare) return binary(types.boolean, pair, (a, b) => holds(compare(a, b)))
  return binary(types.boolean, pair, (a, b) =>
    holds(typeof a === "number" && typeof b === "number" ? compare(a, b) : order(a, b)),
  )
}

const comparison =
  (holds: Holds): Operation =>
  (args, expression, rules) =>
    ordered(comparable(args, expression, rules), 1, expression, holds)

/** `decisive` is the value that decides alone: false for AND, true for OR. */
const connected = (args: readonly Compiled[], decisive: boolean): Compiled => ({
  type: types.boolean,
  run: (row) => {
    let result: boolean | null = !decisive
    for (const each of args) {
      const value = truth(each.run(row))
      if (value === decisive) return decisive
      if (value === null) result = null
    }
    return result
  },
})

const logic =
  (decisive: boolean): Operation =>
  (args, expression) => {
    for (const [index, each] of args.entries()) needBoolean(expression.args[index]!, each)
    return connected(args, decisive)
  }

/** Evaluates the first argument once, and the test with its value. */
const withSubject =
  (test: Operation): Operation =>
  (args, expression, rules) => {
    const [subject, ...others] = comparable(args, expression, rules) as [Compiled, ...Compiled[]]
    let value: Value = null
    const { run } = test([{ type: subject.type, run: () => value }, ...others], expression, rules)
    return {
      type: types.boolean,
      run: (row) => {
        value = subject.run(row)
        return run(row)
      },
    }
  }

/** Returns the result after the first value that equals the subject, or the last argument. */
function choice(subject: Compiled, args: readonly Compiled[], orders: readonly Order[]): Compiled {
  const last = args.length - 1
  return {
    type: commonType(args.filter((_, index) => index % 2 === 1 || index === last).map(({ type }) => type)),
    run: (row) => {
      const wanted = subject.run(row)
      for (let index = 0; wanted !== null && index < last; index += 2) {
        const value = args[index]!.run(row)
        if (value !== null && orders[index]!(wanted, value) === 0) return args[index + 1]!.run(row)
      }
      return args[last]!.run(row)
    },
  }
}

const operations: Readonly<Record<string, Operation>> = {
  "+": arithmetic("+"),
  "-": arithmetic("-"),
  "*": arithmetic("*"),
  "/": arithmetic("/"),
  "%": arithmetic("%"),
  "||": joinedTexts,
  "=": comparison((order) => order === 0),
  "<>": comparison((order) => order !== 0),
  "<": comparison((order) => order < 0),
  "<=": comparison((order) => order <= 0),
  ">": comparison((order) => order > 0),
  ">=": comparison((order) => order >= 0),
  AND: logic(false),
  OR: logic(true),
  NOT: ([inner], { args }) => {
    needBoolean(args[0]!, inner!)
    return {
      type: types.boolean,
      run: (row) => {
        const value = truth(inner!.run(row))
        return value === null ? null : !value
      },
    }
  },
  NULL: ([inner]) => ({ type: types.boolean, run: (row) => inner!.run(row) === null }),
  TRY: ([inner]) => ({ type: inner!.type, run: tried(inner!.run) }),
  DISTINCT: (args, expression, rules) => {
    const both = comparable(args, expression, rules)
    const [left, right] = both
    const order = orderOf(both, 1, expression)
    return {
      type: types.boolean,
      run: (row) => {
        const [a, b] = [left!.run(row), right!.run(row)]
        return a === null || b === null ? a !== b : order(a, b) !== 0
      },
    }
  },
  BETWEEN: withSubject((args, expression) =>
    connected(
      [ordered(args, 1, expression, (order) => order >= 0), ordered(args, 2, expression, (order) => order <= 0)],
      false,
    ),
  ),
  IN: withSubject((args, expression) =>
    connected(
      args.slice(1).map((_, index) => ordered(args, index + 1, expression, (order) => order === 0)),
      true,
    ),
  ),
  LIKE: (args, expression, rules) =>
    called({ parameters: "ss?s", type: () => types.boolean, run: isLike, patternsFrom: 1 }, args, expression, rules),
  CASE: (args, expression) => {
    for (let index = 0; index < args.length - 1; index += 2) needBoolean(expression.args[index]!, args[index]!)
    return choice(
      { type: types.boolean, run: () => true },
      args,
      args.map(() => (_, value) => (truth(value) ? 0 : 1)),
    )
  },
  "CASE OF": (all, expression) => {
    const [subject, ...args] = all
    return choice(
      subject!,
      args,
      args.map((_, index) => orderOf(all, index + 1, expression)),
    )
  },
  "[]": (args, expression, rules) => {
    need(expression.args[0]!, args[0]!, "an ARRAY or a MAP", (type) => "item" in type)
    return binary(itemOf(args[0]!.type), args, (whole, index) => {
      if (!isList(whole)) return passedOn(fieldOf(whole, textOf(index), true) ?? null, rules)
      const at = isNumber(index) ? doubleOf(index) : 0
      return at === 0 ? null : passedOn(whole.at(at > 0 ? at - 1 : at) ?? null, rules)
    })
  },
  ARRAY: (args, _, rules) => {
    const { type, values } = alike(args, rules)
    return { type: arrayOf(type), run: values }
  },
  MAP: (args, _, rules) => {
    const { type, values } = alike(
      args.filter((_, index) => index % 2 === 1),
      rules,
    )
    const entry = (row: Row, value: Value, index: number): [string, Value][] => {
      const key = args[2 * index]!.run(row)
      return key === null ? (rules.noResult("a key is NULL") ?? []) : [[textOf(key), value]]
    }
    return {
      type: { kind: "MAP", item: type },
      run: (row) => Object.fromEntries(boundedMap(values(row), (value, index) => entry(row, value, index)).flat()),
    }
  },
}

/** Texts among other values are converted to the type of those. */
function alike(args: readonly Compiled[], rules: Rules): { type: Type; values: (row: Row) => Value[] } {
  const all = args.map(({ type }) => type)
  const others = commonType(all.filter(({ kind }) => kind !== "STRING"))
  const common = isKnown(others) ? others : commonType(all)
  const hasText = all.some(({ kind }) => kind === "STRING")
  const type = common.kind === "DECIMAL" && hasText ? { ...common, size: undefined } : common
  return {
    type,
    values: (row) =>
      boundedMap(args, (each) =>
        each.type.kind === "STRING" ? convertedOrFailed(each.run(row), type, rules) : each.run(row),
      ),
  }
}

const parameterTypes: Readonly<Record<string, readonly [string, (type: Type) => boolean]>> = {
  n: ["a number", isNumeric],
  x: ["a number", isNumeric],
  l: ["a number", isNumeric],
  y: ["BYTES", ({ kind }) => kind === "BYTES"],
  d: ["a DATE", ({ kind }) => ["DATE", "TIMESTAMP", "STRING", "INT", "BIGINT"].includes(kind)],
  o: ["a TIME", ({ kind }) => ["TIME", "TIMESTAMP", "STRING", "INT", "BIGINT"].includes(kind)],
  s: ["a text", ({ kind }) => kind !== "BYTES"],
  a: ["an ARRAY", ({ kind }) => kind === "ARRAY"],
  m: ["a MAP", ({ kind }) => kind === "MAP"],
}

const argumentsMax = 1000

function called(scalar: ScalarFunction, args: readonly Compiled[], expression: Expression, rules: Rules): Compiled {
  if (scalar.forBytes && args.some(({ type }) => type.kind === "BYTES"))
    return called(scalar.forBytes, args, expression, rules)
  const { parameters, patternsFrom = args.length, forUndeclared } = scalar
  const all = parameters.replace(/[?*]/g, "")
  const min = parameters.includes("?") ? parameters.indexOf("?") : all.length
  const max = parameters.endsWith("*") ? argumentsMax : all.length
  if (args.length < min || args.length > max) {
    const count = min === max ? `${min} argument${min === 1 ? "" : "s"}` : `${min} to ${max} arguments`
    throw new SqlError(expression.at, `${expression.at.name} needs ${count}, not ${args.length}`)
  }
  const letters = args.map((_, index) => all[index] ?? all.at(-1)!)
  const kinds = letters.map((letter) => letter.toLowerCase())
  for (const [index, each] of args.entries()) {
    const wanted = parameterTypes[kinds[index]!]
    if (wanted) need(expression.args[index]!, each, ...wanted)
  }
  const timeKind = ["TIMESTAMP", "DATE", "TIME"].find((kind) => args.some(({ type }) => type.kind === kind))
  if (parameters === "V*" && timeKind !== undefined) {
    const type = commonType(args.map((each) => each.type).filter(({ kind }) => kind === timeKind))
    const convert = (value: Value): Value | undefined => converted(value, type)
    const times = args.map((each) => asTime(each, type, convert, forUndeclared !== undefined, rules))
    return called({ ...scalar, parameters: "V?V*" }, times, expression, rules)
  }
  const holdsUndeclared = ({ type }: Compiled): boolean => isUndeclared("item" in type ? type.item : type)
  const hasUndeclared = kinds[0] === "a" ? holdsUndeclared(args[0]!) : args.some(({ type }) => isUndeclared(type))
  const run = ((hasUndeclared && forUndeclared) || scalar.run) as (...args: Value[]) => Value | undefined
  const pattern = expression.args[patternsFrom]
  if (pattern?.kind === "literal" && pattern.value !== null)
    try {
      const example = (each: Expression, index: number): Value =>
        (each.kind === "literal" ? argumentOf(kinds[index]!, each.value, each.type) : null) ??
        argumentOf(kinds[index]!, !"sy".includes(kinds[index]!) ? 0 : index === 2 ? "UTC" : "", types.any) ??
        null
      run(...expression.args.map(example))
    } catch (error) {
      if (!(error instanceof BadInput)) throw new SqlError(pattern.at, (error as Error).message, "UNSUPPORTED_SQL")
    }
  const computesTime = /[idos]/.test(parameters)
  const type = scalar.type(args.map((each) => each.type))
  const calculates = "nx".includes(kinds[0]!)
  const resultOf = (values: Value[]): Value => {
    const result = bounded(run(...values))
    if (isTime(result) && computesTime) return converted(result, type) ?? badInput(misfit(result, type))
    if (!isNaNOrInfinite(result)) return kinds[0] === "x" ? inType(result, type) : result
    if (scalar.keepsNaN) return result
    return calculates && !values.some(isNaNOrInfinite) ? badInput(outOfRange) : passedOn(result, rules)
  }
  return {
    type,
    run: (row) => {
      const argument = (each: Compiled, index: number): Value => {
        const given = each.run(row)
        const value = argumentOf(kinds[index]!, given, each.type)
        return value === undefined ? rules.noResult(`${quoted(given)} does not fit argument ${index + 1}`) : value
      }
      if (scalar.takesFirstValue) {
        let value: Value = null
        for (let index = 0; value === null && index < args.length; index++) value = argument(args[index]!, index)
        return resultOf([value])
      }
      const values = max === argumentsMax ? boundedMap(args, argument) : args.map(argument)
      if (values.some((value, index) => value === null && letters[index] === kinds[index])) return null
      try {
        return resultOf(values)
      } catch (error) {
        if (error instanceof Overflow || error instanceof NeedsCast) throw error
        // A lenient query with another result than NULL gets no note that it is NULL.
        if (rules.isLenient && error instanceof BadInput && error.lenientResult !== null) return error.lenientResult
        return rules.noResult((error as Error).message)
      }
    },
  }
}

const pathOf = ({ at, args }: Expression): string => `${args.map(pathOf).join()}->${at.name}`

function field(inner: Compiled, expression: Expression, resolver: Resolver): Compiled {
  const { at, args } = expression
  const { type } = inner
  need(args[0]!, inner, "a STRUCT before ->", ({ kind }) => kind === "STRUCT")
  const isExact = at.kind === "quoted"
  const fields = columnsIn(type)
  const found = findColumn(fields, at.text, isExact)
  if (found) return { type: found.type, run: (row) => fieldOf(inner.run(row), found.name, true) ?? null }
  // A record of another version of the schema can have further fields.
  const isFromSchema = "isFromSchema" in type || fields[0]?.isFromSchema === true
  const names = fields.map(({ name }) => name)
  if (type.kind === "STRUCT" && !isFromSchema)
    throw new SqlError(at, `there is no field ${at.text}${advice(at.text, names)}`)
  const sighting = resolver.sighting(pathOf(expression), at, fields)
  const run = (row: Row): Value => {
    const outer = inner.run(row)
    const value = fieldOf(outer, at.text, isExact, isFromSchema)
    sighting.see(outer, value)
    return value ?? null
  }
  return { type: itemOf(type), run }
}

function cast(
  { type: from, run }: Compiled,
  { at, type, isTry }: Expression & { kind: "cast" },
  rules: Rules,
): Compiled {
  const shape = (each: Type): unknown => isContainer(each) && each.kind.replace("MAP", "STRUCT")
  if (isKnown(from) && type.kind !== "STRING" && shape(from) !== shape(type))
    throw new SqlError(at, `${from.kind} cannot be converted to ${type.kind}`)
  return {
    type,
    run: (row) => {
      const value = run(row)
      const result = converted(value, type, from, "cast", rules.isLenient)
      return result !== undefined || isTry ? (result ?? null) : rules.noResult(misfit(value, type), "use TRY_CAST")
    },
  }
}

/** Errors: SqlError. */
export function compile(expression: Expression, resolver: Resolver): Compiled {
  const resolved = resolver.resolve(expression)
  if (resolved !== undefined) return resolved
  const { at } = expression
  const guarded = (operation: Compiled): Compiled => resolver.guarded?.(at, operation) ?? operation
  if (expression.kind === "now") throw unsupported(at, `${at.name}() in this place`)
  if (isTableCall(expression))
    throw new SqlError(
      at,
      `${at.name} is allowed only in the SELECT of a stream without GROUP BY, and not inside another one`,
    )
  if (expression.kind === "lambda") throw new SqlError(at, "a lambda function is only for TRANSFORM, FILTER and REDUCE")
  if (expression.kind === "variable")
    throw new SqlError(at, "an aggregate or EXPLODE cannot use the variable of a lambda function")
  if (expression.kind === "call" && lambdaFunctions.has(expression.name))
    return guarded(lambdaCall(expression, resolver, compile))
  if (expression.kind === "call" && !scalarFunctions.has(expression.name)) {
    if (aggregateFunctions.has(expression.name))
      throw new SqlError(at, "an aggregate is allowed only in SELECT and HAVING, and not inside another one")
    const hint = advice(at.name, [...scalarFunctions.keys(), ...aggregateFunctions.keys(), ...lambdaFunctions.keys()])
    throw unsupported(at, `the function ${at.name}`, hint.slice(2) || undefined)
  }
  const args = expression.args.map((each) => compile(each, resolver))
  const [first] = args as [Compiled]
  const rules = rulesFor(expression, resolver)
  switch (expression.kind) {
    case "literal":
      return { type: expression.type, run: () => expression.value }
    case "operator":
      return guarded(operations[expression.name]!(args, expression, rules))
    case "call":
      return guarded(called(scalarFunctions.get(expression.name)!, args, expression, rules))
    case "cast":
      return cast(first, expression, rules)
    case "struct": {
      const { names } = expression
      return {
        type: { kind: "STRUCT", fields: names.map((name, index) => ({ name, type: args[index]!.type })) },
        run: (row) => Object.fromEntries(boundedMap(names, (name, index) => [name, args[index]!.run(row)] as const)),
      }
    }
    default:
      return field(first, expression, resolver)
  }
}

export function condition(expression: Expression, resolver: Resolver): (row: Row) => boolean {
  const compiled = compile(expression, resolver)
  needBoolean(expression, compiled)
  return (row) => truth(compiled.run(row)) === true
}
