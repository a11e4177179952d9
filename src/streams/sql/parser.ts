/** Parses the statements of a SQL text. */
import { type BeforeFirstRow, beforeFirstRowProperty, beforeFirstRowValues } from "../before-first-row.js"
import { advice, SqlError, unsupported } from "./errors.js"
import { ExpressionParser, unitMs } from "./expression-parser.js"
import type { Create, Expression, From, Join, Select, SelectItem, Statement, Window } from "./syntax.js"
import { compactText, type Token, Tokens } from "./tokens.js"

const joinsMax = 16
/** Of a SELECT, a GROUP BY or a declaration. */
const columnsMax = 1000

const joinKinds: Readonly<Record<string, Join["kind"]>> = {
  INNER: "join",
  LEFT: "leftJoin",
  RIGHT: "rightJoin",
  FULL: "outerJoin",
}
const clauses = ["FROM", "WHERE", "GROUP", "WINDOW", "HAVING", "PARTITION", "EMIT", "LIMIT", "JOIN", "WITHIN"]
// biome-ignore format: one list
const propertyNames = [
  "KAFKA_TOPIC", "VALUE_FORMAT", "KEY_FORMAT", "FORMAT", "TIMESTAMP", "PARTITIONS", "REPLICAS", "WINDOW_TYPE",
  "WINDOW_SIZE", "TIMESTAMP_FORMAT", "WRAP_SINGLE_VALUE", "KEY_DELIMITER", "VALUE_DELIMITER",
  "KEY_SCHEMA_FULL_NAME", "VALUE_SCHEMA_FULL_NAME",
]
const otherStatements = ["INSERT", "SET", "UNSET", "SHOW", "LIST", "DESCRIBE", "EXPLAIN", "PRINT", "TERMINATE", "ALTER"]

/** Reads a number and a unit, such as `5 MINUTES`. Returns milliseconds. */
export function duration(tokens: Tokens): number {
  if (!/^\d+$/.test(tokens.peek().text) || tokens.peek().kind !== "number") tokens.fail("a time such as 5 MINUTES")
  const count = tokens.take()
  const ms = Number(count.text) * unitMs(tokens)
  if (ms > 2 ** 48) throw new SqlError(count, "this time is too long")
  return ms
}

export class Parser {
  readonly #expressions: ExpressionParser

  constructor(private readonly tokens: Tokens) {
    this.#expressions = new ExpressionParser(tokens)
  }

  readonly statement = (): Statement => this.#statement()
  readonly sourceName = (): Token => this.#sourceName()

  #statement(): Statement {
    const { tokens } = this
    const other = tokens.skip(...otherStatements)
    if (other)
      throw unsupported(
        other,
        other.name,
        "The statements are SELECT, CREATE and DROP, and at the start SET 'ottla.on.error' = 'skip'",
      )
    const at = tokens.expect("SELECT", "CREATE", "DROP")
    if (at.name === "SELECT") return { kind: "select", select: this.#select(at) }
    if (at.name === "CREATE") return this.#create()
    const what = tokens.expect("STREAM", "TABLE")
    const ifExists = this.#phrase("IF", "EXISTS")
    const name = this.#sourceName()
    if (tokens.is("DELETE")) throw unsupported(tokens.peek(), "DELETE TOPIC", "Use ottla topic delete")
    return { kind: "drop", what, name, ifExists }
  }

  #phrase(first: string, ...rest: readonly string[]): boolean {
    if (!this.tokens.accept(first)) return false
    for (const word of rest) this.tokens.expect(word)
    return true
  }

  #columns<T>(item: () => T): T[] {
    const at = this.tokens.peek()
    const items = this.tokens.list(item)
    if (items.length > columnsMax) throw new SqlError(at, `this list has more than ${columnsMax} columns`)
    return items
  }

  /** Like the name of a topic, it may contain "-" and "." without quotes. */
  #sourceName(): Token {
    const { tokens } = this
    const first = tokens.name("the name of a topic, a stream or a table")
    if (first.kind === "quoted") return first
    let { end } = first
    const continues = ({ start, kind, text }: Token): boolean =>
      start === end && (kind === "word" || kind === "number" || (kind === "symbol" && "-.".includes(text)))
    while (continues(tokens.peek())) end = tokens.take().end
    const text = first.source.slice(first.start, end)
    return { ...first, end, text, name: text.toUpperCase() }
  }

  #create(): Create {
    const { tokens } = this
    const orReplace = tokens.is("OR") && this.#phrase("OR", "REPLACE")
    const source = tokens.skip("SOURCE")
    if (tokens.is("TYPE") || tokens.is("SINK")) throw unsupported(tokens.peek(), `CREATE ${tokens.peek().name}`)
    const what = tokens.expect("STREAM", "TABLE")
    if (orReplace && tokens.is("IF")) throw new SqlError(tokens.peek(), "use either OR REPLACE or IF NOT EXISTS")
    const ifNotExists = tokens.is("IF") && this.#phrase("IF", "NOT", "EXISTS")
    const name = this.#sourceName()
    const columns = tokens.accept("(") ? this.#columns(() => this.#column(what)) : []
    if (columns.length > 0) tokens.expect(")")
    const properties = this.#phrase("WITH", "(") ? this.#properties() : new Map<string, Token>()
    const start = tokens.index
    const select = columns.length === 0 && tokens.accept("AS") ? this.#select(tokens.expect("SELECT")) : undefined
    if (source && select) throw new SqlError(source, "a SOURCE is only read, so it cannot have a query")
    const words = tokens.all.slice(start, tokens.index)
    const query = words.map(({ kind, name }) => (kind === "string" || kind === "quoted" ? JSON.stringify(name) : name))
    return {
      kind: "create",
      what,
      orReplace,
      ifNotExists,
      isReadOnly: source !== undefined,
      name,
      columns,
      properties,
      select,
      query: query.join(" "),
    }
  }

  #column(what: Token): Create["columns"][number] {
    const { tokens } = this
    const at = tokens.name("the name of a column")
    const type = this.#expressions.type()
    if (tokens.is("HEADER") || tokens.is("HEADERS")) throw unsupported(tokens.peek(), "a column of headers")
    if (what.name === "STREAM" && tokens.is("PRIMARY"))
      throw new SqlError(tokens.peek(), "the keys of a stream are not unique. Use KEY, or CREATE TABLE")
    return { at, name: at.name, type, isKey: this.#phrase("PRIMARY", "KEY") || this.#phrase("KEY") }
  }

  #properties(): Map<string, Token> {
    const { tokens } = this
    const properties = new Map<string, Token>()
    tokens.list(() => {
      const at = tokens.peek().kind === "string" ? tokens.take() : tokens.anyName("the name of a property")
      const name = at.name.toUpperCase().replace("VALUE_AVRO_SCHEMA_", "VALUE_SCHEMA_")
      if (!propertyNames.includes(name))
        throw new SqlError(at, `this property is not supported${advice(name, propertyNames)}`, "UNSUPPORTED_SQL")
      if (properties.has(name)) throw new SqlError(at, "this property is given twice")
      tokens.expect("=")
      const isFlag = name === "WRAP_SINGLE_VALUE" && tokens.peek().kind === "word"
      if (!isFlag && !["string", "number"].includes(tokens.peek().kind))
        tokens.fail("a number, or a text in single quotes")
      properties.set(name, tokens.take())
    })
    tokens.expect(")")
    if (["FORMAT", "KEY_FORMAT", "VALUE_FORMAT"].every((name) => properties.has(name)))
      throw new SqlError(properties.get("FORMAT")!, "FORMAT has no effect beside KEY_FORMAT and VALUE_FORMAT")
    return properties
  }

  #select(at: Token): Select {
    const { tokens } = this
    const { expression } = this.#expressions
    const items = this.#columns(() => this.#item())
    tokens.expect("FROM")
    const from = this.#from()
    const joins: Join[] = []
    for (let join = this.#join(); join !== undefined; join = this.#join())
      if (joins.push(join) > joinsMax) throw new SqlError(join.at, `a query can have ${joinsMax} joins`)
    const window = tokens.accept("WINDOW") && this.#window()
    const where = tokens.accept("WHERE") && expression()
    const groupBy = this.#phrase("GROUP", "BY") ? this.#keys() : []
    const partitionBy = groupBy.length === 0 && this.#phrase("PARTITION", "BY") ? this.#keys() : []
    const having = tokens.accept("HAVING") && expression()
    if (tokens.is("ORDER") || tokens.is("UNION")) throw unsupported(tokens.peek(), tokens.peek().name)
    let limit = this.#limit()
    const emit = tokens.accept("EMIT") && tokens.expect("CHANGES", "FINAL")
    limit ??= this.#limit()
    return { at, items, from, joins, window, where, groupBy, partitionBy, having, emit, limit }
  }

  #limit(): Token | undefined {
    const { tokens } = this
    if (!tokens.accept("LIMIT")) return undefined
    return tokens.peek().kind === "number" && /^\d+$/.test(tokens.peek().text) ? tokens.take() : tokens.fail("a number")
  }

  #keys(): Expression[] {
    const { tokens } = this
    const isEnclosed = this.#isAtList() && tokens.skip("(")
    const keys = this.#columns(this.#expressions.expression)
    if (isEnclosed) tokens.expect(")")
    return keys
  }

  /** True for `(a, b)`, and false for `(a + b) * 2`. */
  #isAtList(): boolean {
    const { tokens } = this
    if (!tokens.is("(")) return false
    for (let [ahead, depth] = [1, 1]; depth > 0 && tokens.peek(ahead).kind !== "end"; ahead++) {
      if (depth === 1 && tokens.is(",", ahead)) return true
      if (tokens.is("(", ahead) || tokens.is("[", ahead)) depth++
      if (tokens.is(")", ahead) || tokens.is("]", ahead)) depth--
    }
    return false
  }

  #item(): SelectItem {
    const { tokens } = this
    if (tokens.is("*")) return { star: tokens.take(), qualifier: undefined }
    if (tokens.is(".", 1) && tokens.is("*", 2))
      return { qualifier: tokens.take(), star: tokens.take() && tokens.take() }
    const expression = this.#expressions.expression()
    if (tokens.skip("->")) return { expression, fields: tokens.expect("*") }
    return { expression, alias: this.#alias(["FROM"], [",", "FROM"]) }
  }

  /** A word without AS that is similar to a keyword is an alias only if a keyword or a symbol of `next` follows it. */
  #alias(keywords: readonly string[], next: readonly string[]): Token | undefined {
    const { tokens } = this
    if (tokens.skip("AS")) return tokens.name("an alias")
    if (!tokens.isAtName) return undefined
    const isFollowed = tokens.peek(1).kind === "end" || next.some((word) => tokens.is(word, 1))
    return isFollowed || advice(tokens.peek().name, keywords, 0) === "" ? tokens.take() : undefined
  }

  #from(): From {
    const name = this.#sourceName()
    const next = [...clauses, "ON", "INNER", "LEFT", "RIGHT", "FULL", ";"]
    return { name, alias: this.#alias(clauses, next) ?? name }
  }

  #join(): Join | undefined {
    const { tokens } = this
    const side = tokens.skip("INNER", "LEFT", "RIGHT", "FULL")
    if (side && side.name !== "INNER") tokens.accept("OUTER")
    const at = side ? tokens.expect("JOIN") : tokens.accept("JOIN")
    if (at === undefined) return undefined
    const kind = joinKinds[side?.name ?? "INNER"]!
    const from = this.#from()
    const within = this.#within()
    tokens.expect("ON")
    return { ...from, at, kind, within, on: this.#expressions.expression() }
  }

  #within(): Join["within"] {
    const { tokens } = this
    const at = tokens.accept("WITHIN")
    if (at === undefined) return undefined
    const isPair = tokens.skip("(")
    const before = duration(tokens)
    const after = isPair && tokens.accept(",") ? duration(tokens) : before
    if (isPair) tokens.expect(")")
    return { at, before, after, grace: this.#phrase("GRACE", "PERIOD") ? duration(tokens) : undefined }
  }

  #window(): Window {
    const { tokens } = this
    // A window may have a name, which nothing refers to.
    if (tokens.isAtName && tokens.peek(1).kind === "word" && tokens.is("(", 2)) tokens.take()
    const at = tokens.expect("TUMBLING", "HOPPING", "SESSION")
    tokens.expect("(")
    tokens.skip("SIZE")
    const sizeMs = duration(tokens)
    let advanceMs = sizeMs
    if (at.name === "HOPPING") {
      tokens.expect(",")
      this.#phrase("ADVANCE", "BY")
      advanceMs = duration(tokens)
    }
    let graceMs: number | undefined
    let retention: Window["retention"]
    while (tokens.accept(",")) {
      const word = tokens.expect("GRACE", "RETENTION")
      if ((word.name === "GRACE" ? graceMs : retention) !== undefined) throw new SqlError(word, "this is given twice")
      if (word.name === "RETENTION") retention = { at: word, ms: duration(tokens) }
      else graceMs = tokens.expect("PERIOD") && duration(tokens)
    }
    if (retention !== undefined && retention.ms < sizeMs + (graceMs ?? 0))
      throw new SqlError(retention.at, "RETENTION must be at least the size of the window plus its GRACE PERIOD")
    tokens.expect(")")
    return { at, isSession: at.name === "SESSION", sizeMs, advanceMs, graceMs, retention }
  }
}

/** Errors: SqlError. */
export function parse(text: string): Statement[] {
  const tokens = new Tokens(text)
  return tokens.statements(new Parser(tokens).statement)
}

export interface ParsedTopology {
  readonly statements: Statement[]
  readonly isSkipping: boolean
  readonly beforeFirstRow: BeforeFirstRow | undefined
}

/** The queries of a topology share their sources, so each SET is at the start and holds for all. Errors: SqlError. */
export function parseTopology(text: string): ParsedTopology {
  const tokens = new Tokens(text)
  const allowed = new Map<string, readonly string[]>([
    ["ottla.on.error", ["skip", "stop", "auto"]],
    [beforeFirstRowProperty, beforeFirstRowValues],
  ])
  const chosen = new Map<string, string>()
  for (;;) {
    const words = tokens.all.slice(tokens.index, tokens.index + 5)
    const [, name = "", value = ""] = /^set '(.+)' ?= ?'(.+)' ?;$/.exec(compactText(words).toLowerCase()) ?? []
    if (!allowed.get(name)?.includes(value)) break
    chosen.set(name, value)
    tokens.index += words.length
  }
  return {
    statements: tokens.statements(new Parser(tokens).statement),
    isSkipping: chosen.get("ottla.on.error") === "skip",
    beforeFirstRow: chosen.get(beforeFirstRowProperty) as BeforeFirstRow | undefined,
  }
}
