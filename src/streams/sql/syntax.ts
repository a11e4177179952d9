/** Declares the statements and expressions that the parser returns. */
import type { Place } from "./errors.js"
import { oneLine, type Token } from "./tokens.js"
import type { Column, Type } from "./types.js"
import type { Value } from "./values.js"

export type Expression = {
  readonly at: Token
  readonly args: readonly Expression[]
  /** Levels of expressions, with this one. */
  readonly depth: number
  /** All its words. Default: `at`. */
  readonly span?: Place
} & ExpressionKind

export type ExpressionKind =
  | { readonly kind: "literal"; readonly value: Value; readonly type: Type }
  /** `at` is the name of the column, or of the field after `->`. */
  | { readonly kind: "column"; readonly qualifier: Token | undefined }
  | { readonly kind: "field" }
  /** The TIMESTAMP of the clock. */
  | { readonly kind: "now" }
  /** Its argument is its body. The variables of the lambda functions around it have the slots before its own. */
  | { readonly kind: "lambda"; readonly firstSlot: number; readonly count: number }
  | { readonly kind: "variable"; readonly slot: number }
  | { readonly kind: "call" | "operator"; readonly name: string }
  | { readonly kind: "cast"; readonly type: Type; readonly isTry: boolean }
  | { readonly kind: "struct"; readonly names: readonly string[] }

const shownCharactersMax = 100
/** TRY can catch a message with the text for each record. */
const texts = new WeakMap<Expression, string>()

/** For a message. */
export const expressionText = (expression: Expression): string =>
  texts.getOrInsertComputed(expression, ({ at, span = at }) => {
    const text = oneLine(span.source.slice(span.start, span.end))
    return text.length > shownCharactersMax ? `${text.slice(0, shownCharactersMax)}...` : text
  })

export const isTableCall = ({ kind, at }: Expression): boolean =>
  kind === "call" && (at.name === "EXPLODE" || at.name === "CUBE_EXPLODE")

export type SelectItem =
  | { readonly expression: Expression; readonly alias: Token | undefined }
  /** `expression->*`. */
  | { readonly expression: Expression; readonly fields: Token }
  | { readonly star: Token; readonly qualifier: Token | undefined }

export interface From {
  readonly name: Token
  readonly alias: Token
}

export interface Join extends From {
  readonly at: Token
  readonly kind: "join" | "leftJoin" | "rightJoin" | "outerJoin"
  readonly within:
    | { readonly at: Token; readonly before: number; readonly after: number; readonly grace: number | undefined }
    | undefined
  readonly on: Expression
}

export interface Window {
  readonly at: Token
  readonly isSession: boolean
  /** For sessions: the gap. */
  readonly sizeMs: number
  readonly advanceMs: number
  readonly graceMs: number | undefined
  readonly retention: { readonly at: Token; readonly ms: number } | undefined
}

export interface Select {
  readonly at: Token
  readonly items: readonly SelectItem[]
  readonly from: From
  readonly joins: readonly Join[]
  readonly window: Window | undefined
  readonly where: Expression | undefined
  readonly groupBy: readonly Expression[]
  readonly partitionBy: readonly Expression[]
  readonly having: Expression | undefined
  /** CHANGES or FINAL. */
  readonly emit: Token | undefined
  readonly limit: Token | undefined
}

export interface Create {
  readonly kind: "create"
  /** STREAM or TABLE. */
  readonly what: Token
  readonly orReplace: boolean
  readonly ifNotExists: boolean
  /** CREATE SOURCE. */
  readonly isReadOnly: boolean
  readonly name: Token
  readonly columns: readonly (Column & { readonly at: Token; readonly isKey: boolean })[]
  readonly properties: ReadonlyMap<string, Token>
  readonly select: Select | undefined
  /** The query without comments, and with uniform spaces and case. */
  readonly query: string
}

export type Statement =
  | Create
  | { readonly kind: "select"; readonly select: Select }
  | { readonly kind: "drop"; readonly what: Token; readonly name: Token; readonly ifExists: boolean }
