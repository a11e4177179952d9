/** Writes CSV (RFC 4180) that spreadsheets open as UTF-8, and in which no text becomes a formula. */

export type Cell = string | number | boolean | null

/** A spreadsheet evaluates a cell with such a start. Some locales also split a line at semicolons and tabs. */
const formula = /(^|[;\t\r\n])((?:[^\S\t\r\n]|")*[=+\-@＝＋－＠])/g
/** A spreadsheet would remove leading zeros or round digits. */
const changedNumber = /^(?:0\d+|\d{16,})$/

function cellText(cell: Cell): string {
  if (typeof cell !== "string") return String(cell ?? "")
  const text = changedNumber.test(cell) ? `'${cell}` : cell.replace(formula, "$1'$2")
  return `"${text.replaceAll('"', '""')}"`
}

export const csvOf = (rows: readonly (readonly Cell[])[]): string =>
  `\ufeff${rows.map((row) => `${row.map(cellText).join(",")}\r\n`).join("")}`
