/** Splits a SQL text into tokens, and reads them one after the other. */
import { advice, type Place, SqlError } from "./errors.js"

export interface Token extends Place {
  readonly kind: "word" | "quoted" | "string" | "number" | "symbol" | "end"
  /** Without quotes. */
  readonly text: string
  /** Like `text`, but a word is in upper case. */
  readonly name: string
}

/** The text ends inside quotes or a comment, so another line can complete it. */
export class UnclosedError extends SqlError {}

const textCharactersMax = 1_000_000

const patterns = [
  ["space", /\s+|--[^\r\n]*/y],
  ["number", /(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?(?![\p{L}\d_])/iuy],
  ["word", /[\p{L}\d_@][\p{L}\p{M}\d_@]*/uy],
  ["symbol", /->|:=|=>|<>|!=|<=|>=|\|\||[-+*/%=<>(),.;[\]]/y],
] as const

/** Inside quotes, a quote is written twice. */
function quotedAt(source: string, start: number): Token {
  const quote = source[start]!
  let end = source.indexOf(quote, start + 1)
  while (end >= 0 && source[end + 1] === quote) end = source.indexOf(quote, end + 2)
  if (end < 0) throw new UnclosedError({ source, start, end: start + 1 }, `this ${quote} is not closed`)
  const text = source.slice(start + 1, end).replaceAll(quote + quote, quote)
  return { kind: quote === "'" ? "string" : "quoted", text, name: text, source, start, end: end + 1 }
}

/** Returns a token, or the end of white space or of a comment. */
function tokenAt(source: string, start: number): Token | number {
  if ("'\"`".includes(source[start]!)) return quotedAt(source, start)
  if (source.startsWith("/*", start)) {
    const end = source.indexOf("*/", start + 2)
    if (end < 0) throw new UnclosedError({ source, start, end: start + 2 }, "this comment is not closed")
    return end + 2
  }
  for (const [kind, pattern] of patterns) {
    pattern.lastIndex = start
    const text = pattern.exec(source)?.[0]
    if (text === undefined) continue
    const end = start + text.length
    return kind === "space" ? end : { kind, text, name: text.toUpperCase(), source, start, end }
  }
  throw new SqlError({ source, start, end: start + 1 }, "this character is allowed only inside quotes")
}

/** The tokens as they were written. One space replaces the white space and the comments between two of them. */
export const compactText = (tokens: readonly Token[]): string =>
  tokens
    .map(
      ({ source, start, end }, index) =>
        (start > (tokens[index - 1]?.end ?? start) ? " " : "") + source.slice(start, end),
    )
    .join("")

export const oneLine = (text: string): string => compactText(new Tokens(text).all)

// biome-ignore format: one list
const reserved = new Set([
  "SELECT", "FROM", "WHERE", "GROUP", "HAVING", "WINDOW", "PARTITION", "EMIT", "LIMIT", "AS", "ON", "JOIN", "INNER",
  "LEFT", "RIGHT", "FULL", "OUTER", "WITHIN", "AND", "OR", "NOT", "IN", "IS", "LIKE", "BETWEEN", "CASE", "WHEN", "THEN",
  "ELSE", "END", "NULL", "TRUE", "FALSE", "DISTINCT", "CREATE", "WITH", "ORDER", "UNION",
])

export class Tokens {
  readonly all: Token[] = []
  index = 0
  /** What `accept` was asked for at the current token. */
  #expected: string[] = []

  /** Errors: SqlError. */
  constructor(source: string) {
    if (source.length > textCharactersMax)
      throw new SqlError({ source, start: 0, end: 1 }, `the text has more than ${textCharactersMax} characters`)
    for (let at = 0; at < source.length;) {
      const token = tokenAt(source, at)
      if (typeof token !== "number") this.all.push(token)
      at = typeof token === "number" ? token : token.end
    }
    const end = this.all.at(-1)?.end ?? 0
    this.all.push({ kind: "end", text: "", name: "", source, start: end, end })
  }

  peek(ahead = 0): Token {
    return this.all[this.index + ahead] ?? this.all.at(-1)!
  }

  take(): Token {
    const token = this.peek()
    if (token.kind !== "end") this.index++
    this.#expected = []
    return token
  }

  is(name: string, ahead = 0): boolean {
    const token = this.peek(ahead)
    return token.name === name && (token.kind === "word" || token.kind === "symbol")
  }

  /** Takes the next token if it is one of these keywords or symbols. An error at this token lists them. */
  accept(...names: readonly string[]): Token | undefined {
    if (names.some((name) => this.is(name))) return this.take()
    this.#expected.push(...names)
    return undefined
  }

  /** Like `accept`, for words that an error does not list. */
  skip(...names: readonly string[]): Token | undefined {
    return names.some((name) => this.is(name)) ? this.take() : undefined
  }

  expect(...names: readonly string[]): Token {
    return this.accept(...names) ?? this.fail()
  }

  get isAtName(): boolean {
    const { kind, name } = this.peek()
    return kind === "quoted" || (kind === "word" && !reserved.has(name))
  }

  name(what: string): Token {
    return this.isAtName ? this.take() : this.fail(what)
  }

  /** A name in a place where a keyword cannot be meant. */
  anyName(what: string): Token {
    return this.peek().kind === "word" ? this.take() : this.name(what)
  }

  list<T>(item: () => T): T[] {
    const items = [item()]
    while (this.accept(",")) items.push(item())
    return items
  }

  /** Reads one or more statements, up to the end of the text. */
  statements<T>(statement: () => T): T[] {
    const statements: T[] = []
    do {
      while (this.skip(";"));
      if (this.peek().kind === "end" && statements.length > 0) break
      statements.push(statement())
    } while (this.peek().kind !== "end" && this.expect(";"))
    return statements
  }

  fail(what?: string): never {
    const token = this.peek()
    const names = [...new Set(this.#expected)]
    const all = [...names.map((name) => (/^\w/.test(name) ? name : `"${name}"`)), ...(what === undefined ? [] : [what])]
    const expected = all.length > 1 ? `${all.slice(0, -1).join(", ")} or ${all.at(-1)}` : all[0]
    const words = names.filter((name) => name.length > 2)
    const hint = token.kind === "word" ? advice(token.name, words, 0) : ""
    throw new SqlError(token, `expected ${expected}${token.kind === "end" ? ", but the text ends" : hint}`)
  }
}
