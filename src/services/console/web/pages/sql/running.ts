/** Runs a SQL text on the server, and collects its results while they arrive. */
import { useEffect, useRef, useState } from "preact/hooks"
import type { SqlEvent, SqlSettings } from "../../../shared/sql.js"
import { call, failureOf, reloadAll } from "../../kit/api.js"

export const rowsMax = 1000
export const columnsMax = 100
/** Results and notes. The oldest are removed. */
const partsMax = 100

export interface Result {
  /** Types by name. */
  readonly columns: Map<string, string>
  /** A row of a table has its id as the key, and one of a stream a number. */
  readonly rows: Map<string | number, ReadonlyMap<string, string | null>>
  received: number
  isCut: boolean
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
      this.#result = { columns, rows: new Map(), received: 0, isCut: false }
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
      if (rows.size <= rowsMax) continue
      rows.delete(rows.keys().next().value!)
      result.isCut = true
    }
  }
}

export interface Running {
  readonly output: Output | undefined
  readonly settings: SqlSettings
  setSettings(settings: SqlSettings): void
  run(sql: string): Promise<Output>
  stop(): void
}

export function useRunning(): Running {
  const [{ output }, show] = useState<{ readonly output?: Output }>({})
  const [settings, setSettings] = useState<SqlSettings>({})
  const stopping = useRef<AbortController | undefined>(undefined)
  const stop = (): void => stopping.current?.abort()
  useEffect(() => () => stopping.current?.abort(), [])
  const run = async (sql: string): Promise<Output> => {
    stop()
    stopping.current = new AbortController()
    const { signal } = stopping.current
    const own = new Output()
    const update = (): unknown => stopping.current?.signal === signal && show({ output: own })
    let started: { readonly id: string } | undefined
    try {
      update()
      started = await call("sql.start", { sql, settings })
      while (own.state === "Running") {
        for (const event of await call("sql.next", started, { signal, isPoll: true }))
          if (event.type === "settings") setSettings(event.settings)
          else own.add(event)
        update()
      }
    } catch (error) {
      if (signal.aborted) own.state = "Stopped"
      else own.add({ type: "error", message: failureOf(error).detail })
      update()
      // If this fails too, the server ends the statement after a time.
      if (started) await Promise.allSettled([call("sql.stop", started)])
    }
    reloadAll()
    return own
  }
  return { output, settings, setSettings, run, stop }
}
