/** Reads all pages of a list that the server sends in pages, for the filter, the order and the export of a table. */
import { useEffect, useRef, useState } from "preact/hooks"
import type { Failure } from "../../shared/calls.js"
import { failureOf, whenChanged } from "./api.js"
import { useParam } from "./router.js"

/** The rows are in the memory of the browser. */
const rowsMax = 100_000
const lengthMax = 200e6

/** `from` undefined: the first page. `next` null: the last one. Errors: CallError. */
export type ReadPage<Row> = (
  from: string | undefined,
  signal: AbortSignal,
) => Promise<{ readonly rows: readonly Row[]; readonly next: string | null }>

export interface AllRows<Row> {
  readonly rows: readonly Row[]
  readonly state: "reading" | "complete" | "at its limit" | "failed"
  readonly error?: Failure
}

export interface AllPages<Row> {
  /** Undefined: the table has no filter and no order, and shows one page. */
  readonly shown: AllRows<Row> | undefined
  /** The last reading, also one for an export. */
  readonly last: AllRows<Row> | undefined
  /** Reads them again. Undefined: another reading has replaced this one. */
  read(): Promise<AllRows<Row> | undefined>
}

/** For a table without an `id`. The pages are read again after an action, and when `version` changes. */
export function useAllPages<Row>(readPage: ReadPage<Row>, version: string): AllPages<Row> {
  const [[filter], [sort]] = [useParam("q"), useParam("sort")]
  const isNeeded = filter.trim() !== "" || sort !== ""
  const [last, setLast] = useState<AllRows<Row>>()
  const reading = useRef<AbortController | undefined>(undefined)
  const read = async (): Promise<AllRows<Row> | undefined> => {
    reading.current?.abort()
    reading.current = new AbortController()
    const { signal } = reading.current
    let all: AllRows<Row> = { rows: [], state: "reading" }
    // The rows of the last reading stay until the new ones are complete.
    const show = () => setLast((old) => (old && old.rows.length > all.rows.length ? { ...old, state: "reading" } : all))
    for (let from: string | undefined, length = 0; all.state === "reading";) {
      show()
      try {
        const { rows, next } = await readPage(from, signal)
        length += JSON.stringify(rows).length
        const isFull = all.rows.length + rows.length >= rowsMax || length >= lengthMax
        all = { rows: all.rows.concat(rows), state: next === null ? "complete" : isFull ? "at its limit" : "reading" }
        from = next ?? undefined
      } catch (error) {
        all = { ...all, state: "failed", error: failureOf(error) }
      }
      if (signal.aborted) return undefined
    }
    setLast(all)
    return all
  }
  useEffect(() => () => reading.current?.abort(), [])
  useEffect(() => {
    if (!isNeeded) return
    void read()
    return whenChanged(read)
  }, [isNeeded, version])
  return { shown: isNeeded ? (last ?? { rows: [], state: "reading" }) : undefined, last, read }
}
