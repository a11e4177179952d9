/** Parses a text that may also have the statements that need a cluster or a session, such as INSERT and SHOW. */
import { SqlError, unsupported } from "./errors.js"
import { ExpressionParser } from "./expression-parser.js"
import { Parser } from "./parser.js"
import type { Expression, Select, Statement } from "./syntax.js"
import { type Token, Tokens } from "./tokens.js"

export interface InsertValues {
  readonly kind: "insertValues"
  readonly name: Token
  readonly columns: readonly Token[] | undefined
  readonly values: readonly Expression[]
}

export interface InsertSelect {
  readonly kind: "insertSelect"
  readonly name: Token
  readonly id: Token | undefined
  readonly select: Select
  /** As in `Create`. */
  readonly query: string
}

export interface Print {
  readonly kind: "print"
  readonly name: Token
  readonly isFromBeginning: boolean
  readonly interval: number
  readonly limit: number | undefined
}

const listings = ["STREAMS", "TABLES", "TOPICS", "QUERIES", "PROPERTIES", "FUNCTIONS"] as const
export type Listing = (typeof listings)[number] | "ALL TOPICS"

export type Command =
  | InsertValues
  | InsertSelect
  | Print
  | { readonly kind: "set"; readonly property: Token; readonly value: Token | undefined }
  | { readonly kind: "show"; readonly listing: Listing }
  | { readonly kind: "describe"; readonly name: Token; readonly isExtended: boolean }
  | { readonly kind: "explain"; readonly statement: Statement | InsertSelect }
  | { readonly kind: "explainQuery"; readonly id: Token }
  /** Without an id: all queries. */
  | { readonly kind: "terminate"; readonly id: Token | undefined }

/** With its first word and its own text. */
export type Written<S = Statement | Command> = S & { readonly first: Token; readonly text: string }

const queryWords = ["SELECT", "CREATE", "DROP"]

class ScriptParser {
  readonly #parser: Parser

  readonly #commands: Readonly<Record<string, () => Command>> = {
    INSERT: () => this.#insert(),
    SET: () => ({ kind: "set", property: this.#string(), value: this.tokens.expect("=") && this.#string() }),
    UNSET: () => ({ kind: "set", property: this.#string(), value: undefined }),
    SHOW: () => this.#show(),
    LIST: () => this.#show(),
    DESCRIBE: () => this.#describe(),
    EXPLAIN: () => this.#explain(),
    PRINT: () => this.#print(),
    TERMINATE: () => ({ kind: "terminate", id: this.tokens.accept("ALL") ? undefined : this.#id() }),
  }

  constructor(private readonly tokens: Tokens) {
    this.#parser = new Parser(tokens)
  }

  statement(): Written {
    const { tokens } = this
    const first = tokens.peek()
    const other = tokens.skip("ALTER", "DEFINE", "UNDEFINE", "PAUSE", "RESUME", "ASSERT", "RUN")
    if (other) throw unsupported(other, other.name)
    const word = tokens.accept(...Object.keys(this.#commands))
    const statement = word ? this.#commands[word.name]!() : this.#parser.statement()
    return { ...statement, first, text: first.source.slice(first.start, tokens.peek(-1).end) }
  }

  #id(): Token {
    return this.tokens.name("the id of a query")
  }

  #string(): Token {
    return this.tokens.peek().kind === "string" ? this.tokens.take() : this.tokens.fail("a text in single quotes")
  }

  #count(): number {
    const { kind, text } = this.tokens.peek()
    if (kind !== "number" || !/^[1-9]\d*$/.test(text)) this.tokens.fail("a whole number above 0")
    return Number(this.tokens.take().text)
  }

  #enclosed<T>(content: () => T): T {
    this.tokens.expect("(")
    const result = content()
    this.tokens.expect(")")
    return result
  }

  #insert(): InsertValues | InsertSelect {
    const { tokens } = this
    tokens.expect("INTO")
    const name = this.#parser.sourceName()
    if (tokens.is("SELECT") || tokens.is("WITH")) return this.#insertSelect(name)
    const column = (): Token => tokens.name("the name of a column")
    const columns = tokens.is("(") ? this.#enclosed(() => tokens.list(column)) : undefined
    tokens.expect("VALUES")
    const values = this.#enclosed(() => tokens.list(new ExpressionParser(tokens).expression))
    return { kind: "insertValues", name, columns, values }
  }

  #insertSelect(name: Token): InsertSelect {
    const { tokens } = this
    const id =
      tokens.skip("WITH") && this.#enclosed(() => tokens.expect("QUERY_ID") && tokens.expect("=") && this.#string())
    if (id && !/^(?!ALL$|C[ST]AS_|INSERTQUERY_)[a-z_]\w{0,59}$/i.test(id.text))
      throw new SqlError(id, 'an id has up to 60 letters, digits and "_". ALL and the generated ids are reserved')
    const start = tokens.index
    if (!tokens.is("SELECT")) tokens.expect("SELECT")
    const { select } = this.#parser.statement() as { readonly select: Select }
    const query = JSON.stringify(tokens.all.slice(start, tokens.index).map((each) => [each.kind, each.name]))
    return { kind: "insertSelect", name, id, select, query }
  }

  #show(): Command {
    const { tokens } = this
    const listing = tokens.accept("ALL") ? `ALL ${tokens.expect("TOPICS").name}` : tokens.expect(...listings).name
    tokens.skip("EXTENDED")
    return { kind: "show", listing: listing as Listing }
  }

  #describe(): Command {
    const { tokens } = this
    if (tokens.is("STREAMS") || tokens.is("TABLES")) return this.#show()
    const hasTwoWords = ["word", "quoted"].includes(tokens.peek(1).kind) && !tokens.is("EXTENDED", 1)
    if (hasTwoWords && !tokens.is("EXTENDED")) throw unsupported(tokens.peek(), `DESCRIBE ${tokens.peek().name}`)
    // Older versions of ksqlDB have EXTENDED before the name.
    if (hasTwoWords) tokens.take()
    const name = this.#parser.sourceName()
    return { kind: "describe", name, isExtended: hasTwoWords || tokens.accept("EXTENDED") !== undefined }
  }

  #explain(): Command {
    const { tokens } = this
    if (![...queryWords, "INSERT"].some((word) => tokens.is(word))) return { kind: "explainQuery", id: this.#id() }
    const statement = this.statement()
    if ("select" in statement && statement.select !== undefined) return { kind: "explain", statement }
    throw new SqlError(statement.first, "EXPLAIN needs a statement with a SELECT, or the id of a query")
  }

  #print(): Print {
    const { tokens } = this
    const name = tokens.peek().kind === "string" ? tokens.take() : this.#parser.sourceName()
    const isFromBeginning = (tokens.accept("FROM") && tokens.expect("BEGINNING")) !== undefined
    const interval = tokens.accept("INTERVAL", "SAMPLE") ? this.#count() : 1
    return { kind: "print", name, isFromBeginning, interval, limit: tokens.accept("LIMIT") && this.#count() }
  }
}

/** Errors: SqlError. */
export function parseScript(text: string): Written[] {
  const tokens = new Tokens(text)
  const parser = new ScriptParser(tokens)
  return tokens.statements(() => parser.statement())
}
