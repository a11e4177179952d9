/** Writes the rows of Ottla and of PostgreSQL in one form, and compares them as multisets. */
import type { Column } from "./expressions.js"

export interface Answer {
  readonly due: readonly string[]
  /** They belong to windows that may still be open. */
  readonly allowed: readonly string[]
}

/** Enough for exact amounts, and too few for the rounding errors of an average. */
const fractionDigits = 9
const shownRowsMax = 4
const numberPattern = /^-?\d+(\.\d+)?(e[+-]?\d+)?$/

function valueText(type: Column["type"], value: unknown): string {
  if (value === null || value === undefined) return "NULL"
  const text = value instanceof Date ? value.toISOString() : String(value)
  const isNumber = numberPattern.test(text)
  if (type === "number" && isNumber) return String(Number(Number(text).toFixed(fractionDigits)))
  const time = type === "time" && new Date(isNumber ? Number(text) : text).toJSON()
  return time || JSON.stringify(text)
}

export const rowText = (columns: readonly Pick<Column, "type">[], values: readonly unknown[]): string =>
  columns.map(({ type }, index) => valueText(type, values[index])).join(" | ")

/** Each row of `others` removes one equal row. */
function without(rows: readonly string[], others: readonly string[]): string[] {
  const left = [...rows]
  for (const other of others) if (left.includes(other)) left.splice(left.indexOf(other), 1)
  return left.sort((one, other) => one.localeCompare(other, "en", { numeric: true }))
}

/** Returns undefined if the rows are right. */
export function differenceOf(rows: readonly string[], { due, allowed }: Answer): string | undefined {
  const [missing, wrong] = [without(due, rows), without(rows, [...due, ...allowed])]
  if (missing.length + wrong.length === 0) return undefined
  return [
    `${missing.length} of ${due.length} rows are missing, and ${wrong.length} are wrong`,
    ...missing.slice(0, shownRowsMax).map((row) => `  only PostgreSQL: ${row}`),
    ...wrong.slice(0, shownRowsMax).map((row) => `  only Ottla:      ${row}`),
  ].join("\n")
}
