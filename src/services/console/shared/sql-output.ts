/** Collects the results and the notes of a SQL text while they arrive. */
import type { SqlEvent } from "./sql.js"

const streamRowsMax = 1000
/** Any row of a table can be the one that matters, so a result keeps as many as the memory of the browser allows. */
const tableCellsMax = 500_000
export const columnsMax = 100
/** Results and notes. The oldest are removed. */
const partsMax = 100

export interface Result {
  /** Types by name. */
  readonly columns: Map<string, string>
  /** A row of a table has its id as the key, and one of a stream a number. */
  readonly rows: Map<string | number, ReadonlyMap<string, string | null>>
  received: number
  /** It lacks the earlier rows of a stream, or some rows of a table. */
  cut?: "stream" | "table"
}

export class Output {
  state: "Running" | "Done" | "Stopped" | "Failed" = "Running"
  /** A text is a note. */
  readonly parts: (Result | string)[] = []
  error: Extract<SqlEvent, { type: "error" }> | undefined
  #result: Result | undefined

  add(event: SqlEvent): void {
    if (event.type === "columns") {
      const columns = new Map(event.columns.slice(0, columnsMax).map(({ name, type }) => [name, type]))
      this.#result = { columns, rows: new Map(), received: 0 }
      this.parts.push(this.#result)
    }
    if (event.type === "rows") this.#addRows(this.#result!, event)
    if (event.type === "note") this.parts.push(event.message)
    if (event.type === "done") this.state = "Done"
    if (event.type === "error") {
      this.state = "Failed"
      this.error = event
    }
    if (this.parts.length > partsMax) this.parts.shift()
  }

  #addRows(result: Result, event: Extract<SqlEvent, { type: "rows" }>): void {
    const { columns, rows } = result
    for (const { id, isDeleted, cells } of event.rows) {
      for (const [name] of cells) if (!columns.has(name) && columns.size < columnsMax) columns.set(name, "ANY")
      result.received++
      if (isDeleted) rows.delete(id!)
      else rows.set(id ?? result.received, new Map(cells))
      if (id === null ? rows.size <= streamRowsMax : rows.size * columns.size <= tableCellsMax) continue
      rows.delete(rows.keys().next().value!)
      result.cut = id === null ? "stream" : "table"
    }
  }
}
