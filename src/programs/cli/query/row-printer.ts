/** Prints the rows of a query while they arrive, as a table or as JSON. */
import type { ShownColumn } from "../../../services/query/contract.js"
import { textOf } from "../../../streams/sql/conversions.js"
import { jsonText } from "../../../streams/sql/json.js"
import type { SqlRow } from "../../../streams/sql/queries.js"
import { isTimeColumn } from "../../../streams/sql/time-columns.js"
import { isTime, type Value } from "../../../streams/sql/values.js"
import type { OutputForm } from "../forms.js"
import type { Io } from "../../command/io.js"
import { printLines } from "../output.js"
import { visible } from "../../command/text.js"
import { roomForOutput } from "../../command/broken-pipe.js"

/** Records can have any number of fields. With more, a table starts again with those of the current row. */
const columnsMax = 1000
/** A longer cell moves only the rest of its own line. */
const widthMax = 60

const cellOf = (value: Value): string =>
  visible(value === null ? "NULL" : isTime(value) ? String(value) : textOf(value))

/** A number that is not a possible time stays a number. */
const timeCellOf = (value: Value): string => (typeof value === "number" && new Date(value).toJSON()) || cellOf(value)

export class RowPrinter {
  count = 0
  /** By the names of the columns. */
  #widths: Map<string, number>
  #head = ""
  readonly #times: ReadonlySet<string>

  constructor(
    private readonly io: Io,
    private readonly form: OutputForm,
    private readonly columns: readonly ShownColumn[],
  ) {
    this.#widths = new Map(columns.map(({ name }) => [name, visible(name).length]))
    this.#times = new Set(columns.filter(({ name, type }) => isTimeColumn(name, type)).map(({ name }) => name))
  }

  async print(rows: readonly SqlRow[]): Promise<void> {
    if (rows.length === 0) return
    printLines(
      this.io,
      this.form === "table" ? this.#tableLines(rows) : rows.map((row, index) => this.#jsonLine(row, index)),
    )
    this.count += rows.length
    await roomForOutput(this.io)
  }

  /** In an array, the comma starts the next line, so that each line is complete at once. */
  #jsonLine({ values, isDeleted }: SqlRow, index: number): string {
    const json = jsonText(isDeleted ? { ...values, $deleted: true } : values)
    return this.form === "jsonl" ? json : `${this.count + index === 0 ? "[" : ","}${json}`
  }

  #line(cell: (name: string) => string): string {
    return [...this.#widths].map(([name, width]) => cell(name).padEnd(width)).join("  ")
  }

  /** The head is printed again when the columns or their widths change. */
  #tableLines(rows: readonly SqlRow[]): string[] {
    const cells = rows.map(
      ({ values }) =>
        new Map(
          Object.entries(values).map(([name, value]) => [name, (this.#times.has(name) ? timeCellOf : cellOf)(value)]),
        ),
    )
    const lines: string[] = []
    for (let start = 0, end = 0; start < rows.length; start = end) {
      if (this.#widths.size > Math.max(columnsMax, this.columns.length)) this.#widths = new Map()
      do {
        for (const [name, { length }] of cells[end++]!)
          this.#widths.set(name, Math.max(this.#widths.get(name) ?? visible(name).length, Math.min(length, widthMax)))
      } while (end < rows.length && this.#widths.size <= columnsMax)
      const head = this.#line(visible).trimEnd()
      if (head !== this.#head) lines.push(head)
      this.#head = head
      for (let index = start; index < end; index++) {
        const line = this.#line((name) => cells[index]!.get(name) ?? "")
        lines.push(rows[index]!.isDeleted ? `${line}  (deleted)` : line.trimEnd())
      }
    }
    return lines
  }

  end(): void {
    if (this.form === "json") printLines(this.io, [this.count === 0 ? "[]" : "]"])
    if (this.form === "table" && this.count === 0 && this.columns.length > 0)
      printLines(this.io, [this.#line(visible).trimEnd()])
  }
}
