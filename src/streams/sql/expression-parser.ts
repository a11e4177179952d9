/** Parses expressions and types. */
import { Decimal } from "../../core/schema/typed/decimal.js"
import type { TimeDigits } from "../../core/schema/typed/times.js"
import { advice, SqlError, unsupported } from "./errors.js"
import { integerOf } from "./numbers.js"
import type { Expression, ExpressionKind } from "./syntax.js"
import type { Token, Tokens } from "./tokens.js"
import { type Type, types } from "./types.js"
import type { Value } from "./values.js"

/** Parsing, compiling and evaluating are recursive. */
const depthMax = 200

const tooDeep = (at: Token): SqlError =>
  new SqlError(at, `this has more than ${depthMax} levels. For a long list of alternatives, use IN`)

function node(at: Token, kind: ExpressionKind, args: readonly Expression[] = []): Expression {
  const depth = args.reduce((deepest, each) => Math.max(deepest, each.depth), 0) + 1
  if (depth > depthMax) throw tooDeep(at)
  return { ...kind, at, args, depth }
}

const operator = (at: Token, name: string, args: readonly Expression[]): Expression =>
  node(at, { kind: "operator", name }, args)

const literal = (at: Token, value: Value, type: Type): Expression => node(at, { kind: "literal", value, type })

const typesByName = new Map<string, Type>([
  ["BOOLEAN", types.boolean],
  ["INT", types.int],
  ["INTEGER", types.int],
  ["BIGINT", types.bigint],
  ["DOUBLE", types.double],
  ["STRING", types.string],
  ["VARCHAR", types.string],
  ["TIMESTAMP", types.timestamp],
  ["TIME", types.time],
  ["DATE", types.date],
  ["BYTES", types.bytes],
  ["UUID", types.uuid],
])

/** As in ksqlDB, only a number with an exponent is a DOUBLE. */
function numberLiteral(at: Token, sign = ""): Expression {
  const value = Decimal.parse(sign + at.text)
  if (value === undefined || !Number.isFinite(Number(at.text))) throw new SqlError(at, "this number is too large")
  if (/e/i.test(at.text)) return literal(at, value.toNumber(), types.double)
  const { unscaled, precision, scale } = value
  const isWhole = !at.text.includes(".")
  if (isWhole && BigInt.asIntN(64, unscaled) !== unscaled)
    throw new SqlError(at, `this is too large for BIGINT. For a DECIMAL, write ${at.text}.0`)
  if (isWhole) return literal(at, integerOf(unscaled), Number(at.text) < 2 ** 31 ? types.int : types.bigint)
  const size = { precision: Math.max(precision, scale + 1), scale }
  return literal(at, value, { kind: "DECIMAL", size, isLiteral: true })
}

/** As in PostgreSQL. */
const precisionMax = 1000

function wholeNumber(tokens: Tokens, min: number, max: number): number {
  const { kind, text } = tokens.peek()
  const fits = kind === "number" && /^\d+$/.test(text) && Number(text) >= min && Number(text) <= max
  return fits ? Number(tokens.take().text) : tokens.fail(`a whole number from ${min} to ${max}`)
}

function decimalType(tokens: Tokens): Type {
  tokens.expect("(")
  const precision = wholeNumber(tokens, 1, precisionMax)
  tokens.expect(",")
  const scale = wholeNumber(tokens, 0, precision)
  tokens.expect(")")
  return { kind: "DECIMAL", size: { precision, scale } }
}

function timeDigits(tokens: Tokens): TimeDigits {
  if (!/^[369]$/.test(tokens.peek().text)) tokens.fail("3, 6 or 9")
  const digits = wholeNumber(tokens, 3, 9) as TimeDigits
  tokens.expect(")")
  return digits
}

/** Returns a function that reads the names of the fields of one STRUCT. */
function fieldNames(tokens: Tokens): () => string {
  const names = new Set<string>()
  return () => {
    const at = tokens.anyName("the name of a field")
    if (names.has(at.name)) throw new SqlError(at, "this field is given twice")
    names.add(at.name)
    return at.name
  }
}

const unitsMs = { MILLISECOND: 1, SECOND: 1000, MINUTE: 60_000, HOUR: 3_600_000, DAY: 86_400_000 }

/** Reads a word such as MINUTES. */
export function unitMs(tokens: Tokens): number {
  const names = Object.keys(unitsMs)
  const unit = tokens.skip(...names) ?? tokens.expect(...names.map((name) => `${name}S`))
  return unitsMs[unit.name.replace(/S$/, "") as keyof typeof unitsMs]
}

/** Of lambda functions inside each other. The body of each REDUCE is compiled twice. */
const variablesMax = 12

export class ExpressionParser {
  readonly #variables: string[] = []
  #depth = 0

  constructor(private readonly tokens: Tokens) {}

  #nested<T>(parse: () => T): T {
    if (++this.#depth > depthMax) throw tooDeep(this.tokens.peek())
    const result = parse()
    this.#depth--
    return result
  }

  readonly expression = (): Expression =>
    this.#nested(() => this.#chain(["OR"], () => this.#chain(["AND"], () => this.#negation())))

  /** Its last word has just been read. */
  #spanned({ source, start }: Token, expression: Expression): Expression {
    return expression.span ? expression : { ...expression, span: { source, start, end: this.tokens.peek(-1).end } }
  }

  #chain(names: readonly string[], operand: () => Expression): Expression {
    const first = this.tokens.peek()
    let left = this.#spanned(first, operand())
    for (let at = this.tokens.skip(...names); at !== undefined; at = this.tokens.skip(...names))
      left = this.#spanned(first, operator(at, at.name, [left, this.#spanned(this.tokens.peek(), operand())]))
    return left
  }

  #negation(): Expression {
    const at = this.tokens.skip("NOT")
    return at === undefined ? this.#predicate() : operator(at, "NOT", [this.#nested(() => this.#negation())])
  }

  #predicate(): Expression {
    const { tokens } = this
    const first = tokens.peek()
    const left = this.#sum()
    const comparison = tokens.skip("=", "<>", "!=", "<", "<=", ">", ">=")
    if (comparison)
      return this.#spanned(first, operator(comparison, comparison.name.replace("!=", "<>"), [left, this.#sum()]))
    const is = tokens.skip("IS")
    const not = is ? tokens.accept("NOT") : tokens.skip("NOT")
    const names = is ? ["NULL", "DISTINCT"] : ["BETWEEN", "IN", "LIKE"]
    const at = is || not ? tokens.expect(...names) : tokens.skip(...names)
    if (at === undefined) return left
    const test = this.#spanned(first, operator(at, at.name, [left, ...this.#operandsAfter(at.name)]))
    return not ? operator(not, "NOT", [test]) : test
  }

  #operandsAfter(word: string): Expression[] {
    const { tokens } = this
    if (word === "NULL") return []
    if (word === "IN") return this.#enclosed("(", ")", this.expression)
    if (word === "DISTINCT") tokens.expect("FROM")
    const first = this.#sum()
    const hasSecond = word === "BETWEEN" ? tokens.expect("AND") : word === "LIKE" && tokens.skip("ESCAPE")
    return hasSecond ? [first, this.#sum()] : [first]
  }

  #enclosed<T>(open: string, close: string, item: () => T): T[] {
    this.tokens.expect(open)
    const items = this.tokens.is(close) ? [] : this.tokens.list(item)
    this.tokens.expect(close)
    return items
  }

  #sum(): Expression {
    return this.#chain(["||"], () => this.#chain(["+", "-"], () => this.#chain(["*", "/", "%"], () => this.#signed())))
  }

  #signed(): Expression {
    const { tokens } = this
    const sign = tokens.skip("-", "+")
    if (sign && tokens.peek().kind === "number") return numberLiteral(tokens.take(), sign.name)
    if (sign) return operator(sign, sign.name, [literal(sign, 0, types.int), this.#nested(() => this.#signed())])
    let value = this.#primary()
    while (tokens.is("[") || (tokens.is("->") && !tokens.is("*", 1))) {
      const at = tokens.take()
      if (at.name === "[") {
        value = operator(at, "[]", [value, this.expression()])
        tokens.expect("]")
      } else value = node(tokens.anyName("the name of a field"), { kind: "field" }, [value])
    }
    return value
  }

  #primary(): Expression {
    const { tokens } = this
    const at = tokens.peek()
    if (at.kind === "number") return numberLiteral(tokens.take())
    if (at.kind === "string") return literal(tokens.take(), at.text, types.string)
    if (tokens.skip("NULL")) return literal(at, null, types.null)
    if (tokens.skip("TRUE", "FALSE")) return literal(at, at.name === "TRUE", types.boolean)
    if (tokens.skip("CASE")) return this.#case(at)
    if (tokens.is("SELECT")) throw unsupported(at, "a query inside a query", "Use CREATE ... AS SELECT before it")
    if (tokens.is("DISTINCT")) throw unsupported(at, "DISTINCT", "Use GROUP BY or COUNT_DISTINCT")
    if (this.#isAtLambda()) return this.#lambda()
    if (tokens.skip("(")) {
      const inner = this.expression()
      tokens.expect(")")
      return inner
    }
    if (tokens.is("ARRAY") && tokens.is("[", 1))
      return operator(tokens.take(), "ARRAY", this.#enclosed("[", "]", this.expression))
    tokens.name("an expression")
    if (at.kind === "word" && tokens.is("(")) return this.#spanned(at, this.#call(at))
    const slot = this.#variables.lastIndexOf(at.name)
    if (slot >= 0 && !tokens.is(".")) return node(at, { kind: "variable", slot })
    if (!tokens.skip(".")) return node(at, { kind: "column", qualifier: undefined })
    return node(tokens.anyName("the name of a column"), { kind: "column", qualifier: at })
  }

  #isAtLambda(): boolean {
    const { tokens } = this
    if (!tokens.is("(")) return tokens.is("=>", 1)
    let ahead = 2
    while (tokens.is(",", ahead)) ahead += 2
    return tokens.is(")", ahead) && tokens.is("=>", ahead + 1)
  }

  #lambda(): Expression {
    const { tokens } = this
    const name = (): string => tokens.name("the name of a variable").name
    const names = tokens.is("(") ? this.#enclosed("(", ")", name) : [name()]
    const at = tokens.expect("=>")
    const firstSlot = this.#variables.length
    if (new Set(names).size < names.length) throw new SqlError(at, "two variables have the same name")
    if (firstSlot + names.length > variablesMax)
      throw new SqlError(at, `lambda functions inside each other can have ${variablesMax} variables`)
    this.#variables.push(...names)
    const body = this.expression()
    this.#variables.length = firstSlot
    return node(at, { kind: "lambda", firstSlot, count: names.length }, [body])
  }

  #call(at: Token): Expression {
    const { tokens } = this
    const pairs = <K>(key: () => K): (readonly [K, Expression])[] =>
      this.#enclosed("(", ")", () => [key(), tokens.expect(":=") && this.expression()] as const)
    if (at.name === "MAP") return operator(at, "MAP", pairs(this.expression).flat())
    if (at.name === "STRUCT") {
      const fields = pairs(fieldNames(tokens))
      const values = fields.map(([, value]) => value)
      return node(at, { kind: "struct", names: fields.map(([name]) => name) }, values)
    }
    if (at.name === "TRY") {
      tokens.take()
      const value = this.expression()
      tokens.expect(")")
      return operator(at, "TRY", [value])
    }
    if (at.name === "CAST" || at.name === "TRY_CAST") {
      tokens.take()
      const value = this.expression()
      tokens.expect("AS")
      const type = this.type()
      tokens.expect(")")
      return node(at, { kind: "cast", type, isTry: at.name === "TRY_CAST" }, [value])
    }
    if (/^(DATE|TIME|TIMESTAMP)(ADD|SUB)$/.test(at.name)) {
      tokens.take()
      const unit = literal(tokens.peek(), unitMs(tokens), types.int)
      return node(at, { kind: "call", name: at.name }, [unit, ...this.#enclosed(",", ")", this.expression)])
    }
    if (at.name !== "COUNT" && tokens.is("*", 1))
      throw new SqlError(at, `only COUNT has the argument *${advice(at.name, ["COUNT"], 0)}`)
    const argument = (): Expression =>
      at.name === "COUNT" && tokens.is("*") ? literal(tokens.take(), 1, types.int) : this.expression()
    const args = this.#enclosed("(", ")", argument)
    if (args.length === 0 && ["UNIX_TIMESTAMP", "UNIX_DATE"].includes(at.name)) args.push(node(at, { kind: "now" }))
    return node(at, { kind: "call", name: at.name }, args)
  }

  /** The arguments are the subject if there is one, pairs of condition and result, and the result of ELSE. */
  #case(at: Token): Expression {
    const { tokens } = this
    const subject = tokens.is("WHEN") ? undefined : this.expression()
    const args = subject ? [subject] : []
    for (let when: Token | undefined = tokens.expect("WHEN"); when; when = tokens.accept("WHEN")) {
      const condition = this.expression()
      tokens.expect("THEN")
      args.push(condition, this.expression())
    }
    args.push(tokens.accept("ELSE") ? this.expression() : literal(at, null, types.null))
    tokens.expect("END")
    return operator(at, subject ? "CASE OF" : "CASE", args)
  }

  type(): Type {
    const { tokens } = this
    const at = tokens.anyName("a type")
    const inner = (): Type => this.#nested(() => this.type())
    if ((at.name === "TIME" || at.name === "TIMESTAMP") && tokens.skip("("))
      return { kind: at.name, digits: timeDigits(tokens) }
    if (at.name === "VARCHAR" && tokens.is("(")) this.#enclosed("(", ")", () => tokens.expect("STRING"))
    const simple = typesByName.get(at.name)
    if (simple !== undefined) return simple
    if (at.name === "STRUCT") {
      if (tokens.skip("<>")) return { kind: "STRUCT", fields: [] }
      const name = fieldNames(tokens)
      const field = () => ({ name: name(), type: inner() })
      return { kind: "STRUCT", fields: this.#enclosed("<", ">", field) }
    }
    if (at.name === "DECIMAL") return decimalType(tokens)
    if (at.name !== "ARRAY" && at.name !== "MAP")
      throw new SqlError(
        at,
        `this type is unknown${advice(at.name, [...typesByName.keys(), "DECIMAL", "ARRAY", "MAP", "STRUCT"])}`,
      )
    tokens.expect("<")
    if (at.name === "MAP") {
      if (inner().kind !== "STRING") throw unsupported(at, "a MAP with other keys than STRING")
      tokens.expect(",")
    }
    const item = inner()
    tokens.expect(">")
    return { kind: at.name, item }
  }
}
