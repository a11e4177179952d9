/** Writes CSV (RFC 4180) that spreadsheets open as UTF-8, and in which no cell becomes a formula. */

export type Cell = string | number | boolean | null

/** A spreadsheet evaluates a cell with such a start. */
const formula = /^(?:[\t\r\n]|[\s\p{Cc}"]*[=+\-@＝＋－＠])/u
/** It converts such a text to a number, a date, a time or a boolean, and then writes that in its own way. */
const converted =
  /^\s*(?:true|false|[$€£(]?[.,]?\d[\d.,]*(?:e[+-]?\d+)?\s?[%)€]?|\d+[-/:]\d[\d\-/:., ]*(?:[ap]m)?)\s*$/i
/** No spreadsheet changes its digits. */
const plainNumber = /^(?:0|[1-9]\d{0,10})$/
/** Longer texts are no numbers. */
const convertedLengthMax = 400

/** A text that starts with the mark gets one too, so removing one mark from each cell restores all values. */
const needsMark = (text: string): boolean =>
  text.startsWith("'") ||
  formula.test(text) ||
  (text.length <= convertedLengthMax && converted.test(text) && !plainNumber.test(text))

function cellText(cell: Cell): string {
  if (typeof cell !== "string") return String(cell ?? "")
  const text = needsMark(cell) ? `'${cell}` : cell
  return `"${text.replaceAll('"', '""')}"`
}

export const csvOf = (rows: readonly (readonly Cell[])[]): string =>
  `\ufeff${rows.map((row) => `${row.map(cellText).join(",")}\r\n`).join("")}`
