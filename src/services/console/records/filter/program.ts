/**
 * Converts an expression to functions that evaluate it. No code is generated, and the work for a record is limited.
 *
 * As in CEL, a failure is a value: `false && x` is false and `true || x` is true, also if `x` fails and in any order.
 */
import { closestName } from "../../../../core/base/closest-name.js"
import { loadRe2js } from "../../../../core/base/re2.js"
import { patternSize } from "../../../../core/schema/json/patterns.js"
import { Failure } from "../schemas.js"
import { binaryOperations, isMap, noTimestamp, type Operation, typeOf, unaryOperations } from "./functions.js"
import { isSlow, numeric } from "./numbers.js"
import { type Expression, ExpressionError } from "./syntax.js"

/** For one record: some tens of milliseconds. A step is one operation, one item, or 16 characters. */
const stepsMax = 1_000_000
const charactersPerStep = 16
/** For a time or an exact decimal. */
const slowSteps = 50
/** The length of a regular expression, with its repetitions written out. */
const patternSizeMax = 1000

type Evaluate = () => unknown
type Call = Extract<Expression, { kind: "call" }>
type Names = ReadonlyMap<string, Evaluate>

const tooMuchWork = new Failure(`the expression needs more than ${stepsMax} steps`)
const notBoolean = (value: unknown): Failure =>
  value instanceof Failure ? value : new Failure(`a condition is ${typeOf(value)}, not true or false`)
const shownName = (name: unknown): string => String(name).slice(0, 100)

function stepsOf(value: unknown): number {
  if (Array.isArray(value)) return value.length
  return (typeof value === "string" ? value.length / charactersPerStep : 0) + (isSlow(value) ? slowSteps : 0)
}

class Compiler {
  stepsLeft = 0

  compile(expression: Expression, names: Names): Evaluate {
    if (expression.kind === "call") return this.#counted(this.#call(expression, names))
    if (expression.kind === "literal") return () => expression.value
    const found = names.get(expression.name)
    if (found === undefined) throw unknown(expression, [...names.keys()])
    return found
  }

  #counted(evaluate: Evaluate): Evaluate {
    return () => (--this.stepsLeft < 0 ? tooMuchWork : evaluate())
  }

  #call(call: Call, names: Names): Evaluate {
    const { name, args, at } = call
    if (name === "exists" || name === "all") return this.#quantifier(call, names)
    if (name === "has") return this.#has(call, names)
    const all = args.map((each) => this.compile(each, names))
    const [first, second, third] = all as [Evaluate, Evaluate, Evaluate]
    if (name === "&&" || name === "||") return junction(name === "||", first, second)
    if (name === "?") return () => choose(first(), second, third)
    if (name === "[]") return () => this.#list(all)
    if (name === ".") return () => field(first(), second())
    const operation =
      name === "matches" ? this.#matcher(call) : (binaryOperations.get(name) ?? unaryOperations.get(name))
    if (operation === undefined) throw unknown(call, functionNames)
    if (args.length !== (unaryOperations.has(name) ? 1 : 2))
      throw new ExpressionError(at, `write it as ${unaryOperations.has(name) ? `${name}(x)` : `x.${name}(y)`}`)
    checkLiterals(call, operation)
    return this.#applied(name, operation, first, second)
  }

  #list(items: readonly Evaluate[]): unknown {
    this.stepsLeft -= items.length
    const values = items.map((each) => each())
    return values.find((each) => each instanceof Failure) ?? values
  }

  #applied(name: string, operation: Operation, first: Evaluate, second: Evaluate | undefined): Evaluate {
    const isSearch = name === "in" || name === "contains"
    const isArithmetic = ["+", "-", "*", "%"].includes(name)
    return () => {
      const [a, b] = [first(), second?.()]
      if (a instanceof Failure) return a
      if (b instanceof Failure) return b
      const hasList = isSearch && (Array.isArray(a) || Array.isArray(b))
      this.stepsLeft -= hasList ? (stepsOf(a) + 1) * (stepsOf(b) + 1) : stepsOf(a) + stepsOf(b)
      if (isArithmetic && !(Number.isSafeInteger(a) && Number.isSafeInteger(b))) this.stepsLeft -= slowSteps
      const result = this.stepsLeft < 0 ? tooMuchWork : operation(a, b)
      if (name === "size" && isMap(a) && typeof result === "number") this.stepsLeft -= result * charactersPerStep
      return result ?? new Failure(`${name} cannot be used with ${typeOf(a)}${second ? ` and ${typeOf(b)}` : ""}`)
    }
  }

  #matcher({ args: [, pattern], at }: Call): Operation {
    if (pattern?.kind !== "literal" || typeof pattern.value !== "string")
      throw new ExpressionError(at, 'write it as x.matches("regular expression")')
    const size = patternSize(pattern.value)
    if (size > patternSizeMax) throw new ExpressionError(pattern.at, "the regular expression is too large")
    const compiled = compilePattern(pattern.value, pattern.at)
    return (text) => {
      if (typeof text !== "string") return undefined
      this.stepsLeft -= size * (1 + stepsOf(text))
      return this.stepsLeft < 0 ? tooMuchWork : compiled.test(text)
    }
  }

  /** Unlike in CEL, it is false if an outer field is missing too. */
  #has({ args, at }: Call, names: Names): Evaluate {
    const [path] = args
    if (args.length !== 1 || path?.kind !== "call" || path.name !== ".")
      throw new ExpressionError(at, "write it as has(value.field)")
    const evaluate = this.compile(path, names)
    return () => {
      const value = evaluate()
      return value instanceof MissingField ? false : value instanceof Failure ? value : true
    }
  }

  #quantifier({ name, args, at }: Call, names: Names): Evaluate {
    const [target, variable, body] = args
    if (args.length !== 3 || variable?.kind !== "name")
      throw new ExpressionError(at, `write it as list.${name}(item, condition)`)
    let item: unknown
    const collection = this.compile(target!, names)
    const condition = this.compile(
      body!,
      new Map(names).set(variable.name, () => item),
    )
    const decisive = name === "exists"
    return () => {
      const value = collection()
      if (value instanceof Failure) return value
      const items = isMap(value) ? Object.keys(value) : value
      if (!Array.isArray(items)) return new Failure(`${name} cannot be used with ${typeOf(value)}`)
      this.stepsLeft -= items.length * (items === value ? 1 : charactersPerStep)
      let result: boolean | Failure = !decisive
      for (item of items) {
        if (this.stepsLeft < 0) return tooMuchWork
        const found = condition()
        if (found === decisive) return decisive
        if (found !== !decisive) result = notBoolean(found)
      }
      return result
    }
  }
}

/** Refuses a time that would fail for each record, or match none. */
function checkLiterals({ name, args }: Call, operation: Operation): void {
  const literal = args.find((each) => each.kind === "literal")
  if (typeof literal?.value !== "string") return
  const isWithTime =
    /^[=!<>]/.test(name) && args.some((each) => each.kind === "name" && /^timestamp(Ms)?$/.test(each.name))
  const isTime = name === "timestamp" ? operation(literal.value, undefined) !== noTimestamp : true
  if (!isTime || (isWithTime && numeric(literal.value) === undefined))
    throw new ExpressionError(literal.at, noTimestamp.reason)
}

const functionNames = [...binaryOperations.keys(), ...unaryOperations.keys(), "matches", "has", "exists", "all"].filter(
  (name) => /^\w{3}/.test(name),
)

function unknown({ name, at }: { readonly name: string; readonly at: number }, known: readonly string[]) {
  return new ExpressionError(
    at,
    `${name} is unknown; write ${closestName(name, known) ?? `one of ${known.join(", ")}`}`,
  )
}

function compilePattern(source: string, at: number): { test(text: string): boolean } {
  const { RE2JS, RE2JSException } = loadRe2js()
  try {
    return RE2JS.compile(source)
  } catch (error) {
    throw error instanceof RE2JSException ? new ExpressionError(at, error.message) : error
  }
}

const junction =
  (decisive: boolean, first: Evaluate, second: Evaluate): Evaluate =>
  () => {
    const a = first()
    if (a === decisive) return a
    const b = second()
    if (b === decisive) return b
    return a !== !decisive ? notBoolean(a) : b !== !decisive ? notBoolean(b) : b
  }

const choose = (condition: unknown, chosen: Evaluate, otherwise: Evaluate): unknown =>
  typeof condition !== "boolean" ? notBoolean(condition) : condition ? chosen() : otherwise()

class MissingField extends Failure {}

function field(target: unknown, name: unknown): unknown {
  if (target instanceof Failure) return target
  if (name instanceof Failure) return name
  if (Array.isArray(target) && typeof name === "number")
    return target[name] === undefined ? new MissingField(`the list has no item ${name}`) : target[name]
  if (typeof name !== "string") return new Failure(`the name of a field is ${typeOf(name)}`)
  if (isMap(target) && Object.hasOwn(target, name)) return target[name]
  return new MissingField(`${isMap(target) ? "there is" : `${typeOf(target)} has`} no field ${shownName(name)}`)
}

/** `names` return the values for the present record, or a Failure. Errors: ExpressionError. */
export function compile(expression: Expression, names: Names): () => boolean | Failure {
  const compiler = new Compiler()
  const evaluate = compiler.compile(expression, names)
  return () => {
    compiler.stepsLeft = stepsMax
    const result = evaluate()
    return typeof result === "boolean" ? result : notBoolean(result)
  }
}
