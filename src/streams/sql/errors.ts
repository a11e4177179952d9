/** Declares the error for a SQL text. Its message shows the line, with carets under the word. */
import { closestName } from "../../core/base/closest-name.js"
import { ClientError } from "../../client/errors.js"

/** A word of a text. */
export interface Place {
  readonly source: string
  readonly start: number
  readonly end: number
}

/** Of a longer line, only this number of characters before and after the start of the word is shown. */
const shownCharactersMax = 100

export type SqlErrorCode = "INVALID_SQL" | "UNSUPPORTED_SQL" | "UNKNOWN_SOURCE"

export class SqlError extends ClientError {
  override name = "SqlError"
  /** Both start at 1. */
  readonly line: number
  readonly column: number

  constructor({ source, start, end }: Place, reason: string, code: SqlErrorCode = "INVALID_SQL") {
    const lines = source.slice(0, start).split(/\r\n?|\n/)
    const head = lines.at(-1)!
    const before = head.length > shownCharactersMax ? `...${head.slice(-shownCharactersMax)}` : head
    const after = source.slice(start, start + shownCharactersMax).split(/[\r\n]/, 1)[0]!
    const carets = "^".repeat(Math.max(1, [...after.slice(0, end - start)].length))
    // An escaped control character, or white space without a width, would move the word away from its carets.
    const shown = (before + after).replace(/[\p{Cc}\s]/gu, " ")
    const where = `line ${lines.length}, column ${head.length + 1}`
    super(code, `${where}: ${reason}\n  ${shown}\n  ${" ".repeat([...before].length)}${carets}`, false)
    this.line = lines.length
    this.column = head.length + 1
  }
}

export const unsupported = (at: Place, what: string, remedy?: string): SqlError =>
  new SqlError(at, `${what} is not supported${remedy === undefined ? "" : `. ${remedy}`}`, "UNSUPPORTED_SQL")

const listedNamesMax = 12

/** Returns a sentence with the closest name, or with all names if they are few. It starts with ". ". */
export function advice(name: string, names: readonly string[], listedMax = listedNamesMax): string {
  const upper = names.map((each) => each.toUpperCase())
  const closest = closestName(name.toUpperCase(), upper)
  if (closest !== undefined) return `. Did you mean ${names[upper.indexOf(closest)]}?`
  return names.length > 0 && names.length <= listedMax ? `. Use one of ${names.join(", ")}` : ""
}

/** For all places where a statement can run. */
export const schemasAdvice = `SET 'ottla.schema' = 'true' ("Use schemas" in the console, or ottla query --schema)`
