/** Parses the expression of a search. The syntax is a part of CEL, the Common Expression Language. */
import type { ExactNumber } from "../../../../core/schema/typed/json.js"
import { numberOf } from "./numbers.js"

export type Literal = null | boolean | ExactNumber | string

export type Expression = { readonly at: number } & (
  | { readonly kind: "literal"; readonly value: Literal }
  | { readonly kind: "name"; readonly name: string }
  /** Also an operator, a list (`[]`), and a field or an item (`.`). The target of a method is its first argument. */
  | { readonly kind: "call"; readonly name: string; readonly args: readonly Expression[] }
)

export class ExpressionError extends Error {
  constructor(at: number, what: string) {
    super(`at character ${at + 1}: ${what}`)
  }
}

/** From the weakest to the strongest. */
const levels = [["||"], ["&&"], ["==", "!=", "<", "<=", ">", ">=", "in"], ["+", "-"], ["*", "/", "%"]]
const depthMax = 50

const tokenPattern =
  /r"[^"]*"|r'[^']*'|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|\d+(?:\.\d+)?(?:e[+-]?\d+)?|[\p{L}_][\p{L}\d_]*|[=!<>]=|&&|\|\||\S/gsu
const isName = (text: string): boolean => /^[\p{L}_][\p{L}\d_]*$/u.test(text)
const words = new Map<string, Literal>(Object.entries({ true: true, false: false, null: null }))
const escapes = new Map(Object.entries({ n: "\n", r: "\r", t: "\t", "\\": "\\", '"': '"', "'": "'" }))
const advice = new Map(Object.entries({ "=": "==", "&": "&&", "|": "||", and: "&&", or: "||", AND: "&&", OR: "||" }))

interface Token {
  /** Empty: the end. */
  readonly text: string
  readonly at: number
}

function stringOf({ text, at }: Token): string {
  if (text.length === 1) throw new ExpressionError(at, `the text has no closing ${text}`)
  if (text.startsWith("r")) return text.slice(2, -1)
  return text.slice(1, -1).replace(/\\(u[\da-fA-F]{4}|.)/gs, (all, code: string, index: number) => {
    const character = code.length > 1 ? String.fromCharCode(Number.parseInt(code.slice(1), 16)) : escapes.get(code)
    if (character !== undefined) return character
    throw new ExpressionError(at + index + 1, `${all} is unknown; write \\${all}, or r before the text`)
  })
}

class Parser {
  readonly #tokens: Token[]
  #depth = 0

  constructor(source: string) {
    const tokens = [...source.matchAll(tokenPattern)].map((found) => ({ text: found[0], at: found.index }))
    this.#tokens = [...tokens, { text: "", at: source.length }].reverse()
  }

  get #next(): Token {
    return this.#tokens.at(-1)!
  }

  #take(...texts: string[]): Token | undefined {
    return texts.includes(this.#next.text) ? this.#tokens.pop() : undefined
  }

  #unexpected(wanted: string): ExpressionError {
    const { text, at } = this.#next
    if (advice.has(text)) return new ExpressionError(at, `write ${advice.get(text)} instead of ${text}`)
    return new ExpressionError(at, text === "" ? `${wanted} is missing` : `${wanted} is expected, not ${text}`)
  }

  expect(text: string): void {
    if (!this.#take(text)) throw this.#unexpected(text || "an operator")
  }

  expression(): Expression {
    if (++this.#depth > depthMax) throw new ExpressionError(this.#next.at, `it has more than ${depthMax} levels`)
    let result = this.#binary(0)
    const question = this.#take("?")
    if (question) {
      const chosen = this.expression()
      this.expect(":")
      result = { kind: "call", name: "?", at: question.at, args: [result, chosen, this.expression()] }
    }
    this.#depth--
    return result
  }

  #binary(level: number): Expression {
    const operators = levels[level]
    if (operators === undefined) return this.#unary()
    let left = this.#binary(level + 1)
    for (let token = this.#take(...operators); token; token = this.#take(...operators))
      left = { kind: "call", name: token.text, at: token.at, args: [left, this.#binary(level + 1)] }
    return left
  }

  #unary(): Expression {
    const sign = this.#take("!", "-")
    if (sign === undefined) return this.#member()
    const { text: name, at } = sign
    const zero = { kind: "literal", value: 0, at } as const
    return { kind: "call", name, at, args: name === "!" ? [this.#unary()] : [zero, this.#unary()] }
  }

  #member(): Expression {
    let target = this.#primary()
    for (let token = this.#take(".", "["); token; token = this.#take(".", "[")) {
      if (token.text === "[") {
        target = { kind: "call", name: ".", at: token.at, args: [target, this.expression()] }
        this.expect("]")
        continue
      }
      if (!isName(this.#next.text)) throw this.#unexpected("a name")
      const { text: name, at } = this.#tokens.pop()!
      if (this.#take("(")) target = { kind: "call", name, at, args: [target, ...this.#list(")")] }
      else if (target.kind === "name" && target.name === "record") target = { kind: "name", name, at }
      else target = { kind: "call", name: ".", at, args: [target, { kind: "literal", value: name, at }] }
    }
    return target
  }

  #primary(): Expression {
    const { text, at } = this.#next
    if (this.#take("[")) return { kind: "call", name: "[]", at, args: this.#list("]") }
    if (this.#take("(")) {
      const inner = this.expression()
      this.expect(")")
      return inner
    }
    if (!/^["'\d\p{L}_]/u.test(text)) throw this.#unexpected("a value")
    this.#tokens.pop()
    if (/^\d/.test(text)) return { kind: "literal", at, value: numberOf(text) }
    if (!isName(text)) return { kind: "literal", at, value: stringOf({ text, at }) }
    if (words.has(text)) return { kind: "literal", at, value: words.get(text) as Literal }
    return this.#take("(") ? { kind: "call", name: text, at, args: this.#list(")") } : { kind: "name", name: text, at }
  }

  #list(closing: string): Expression[] {
    const items: Expression[] = []
    if (this.#take(closing)) return items
    do items.push(this.expression())
    while (this.#take(","))
    this.expect(closing)
    return items
  }
}

/** Errors: ExpressionError. */
export function parse(source: string): Expression {
  const parser = new Parser(source)
  const expression = parser.expression()
  parser.expect("")
  return expression
}

/** The fields of `name` that the expression reads. Undefined: it also uses the whole value. */
export function fieldsOf(expression: Expression, name: string): string[] | undefined {
  if (expression.kind !== "call") return expression.kind === "name" && expression.name === name ? undefined : []
  const [target, field] = expression.args
  const isField = expression.name === "." && target?.kind === "name" && target.name === name
  if (isField && field?.kind === "literal" && typeof field.value === "string") return [field.value]
  const all = expression.args.map((each) => fieldsOf(each, name))
  return all.every((each) => each !== undefined) ? [...new Set(all.flat())] : undefined
}
