/** Runs a SQL text for a remote caller, who takes its events at its own speed. */
import { ClientError, withoutAdvice } from "../../client/errors.js"
import { deferred, within } from "../../core/env/waiting.js"
import { textOf } from "../../streams/sql/conversions.js"
import { SqlError } from "../../streams/sql/errors.js"
import { jsonText } from "../../streams/sql/json.js"
import { parseScript } from "../../streams/sql/script.js"
import { isTime, type Value } from "../../streams/sql/values.js"
import type { QueryEvent } from "./contract.js"
import { execute } from "./executor.js"
import type { RunOptions } from "./run.js"

export type ServedOptions = Omit<RunOptions, "signal" | "emit" | "memoryBytesMax">

/** For the state of one SELECT. */
const memoryBytesMax = 16 << 20
/** The query waits while a batch of rows or this number of other events is not taken. */
const waitingEventsMax = 100
/** One for each event that follows the columns of a short result: rows, end and done. */
const furtherTakesMax = 3

/** One line of JSON, whose numbers have all their digits. */
function lineOf(event: QueryEvent): string {
  if (event.type !== "rows") return `${JSON.stringify(event)}\n`
  const rows = event.rows.map(({ values, isDeleted }) => `{"values":${jsonText(values)},"deleted":${isDeleted}}`)
  return `{"type":"rows","rows":[${rows.join()}]}\n`
}

export function cellText(value: Value, charactersMax: number): string | null {
  if (value === null) return null
  const text = isTime(value) ? String(value) : textOf(value)
  return text.length > charactersMax ? `${text.slice(0, charactersMax - 1)}…` : text
}

export class ServedRun {
  /** Never rejects. */
  readonly ended: Promise<void>
  /** The cause of the event `error`. */
  failure: unknown
  readonly #stopping = new AbortController()
  #events: QueryEvent[] = []
  #arrived = deferred()
  #taken = deferred()
  #hasEnded = false

  constructor(
    sql: string,
    private readonly options: ServedOptions,
  ) {
    this.ended = this.#run(sql)
  }

  async #run(sql: string): Promise<void> {
    const emit = async (event: QueryEvent): Promise<void> => {
      this.#events.push(event)
      this.#arrived.resolve()
      if (event.type === "rows" || this.#events.length >= waitingEventsMax) await this.#taken.promise
    }
    try {
      await execute(parseScript(sql), { ...this.options, signal: this.#stopping.signal, emit, memoryBytesMax })
    } catch (error) {
      this.failure = error
      this.#events.push(this.#errorEvent(error))
    }
    this.#hasEnded = true
    this.#arrived.resolve()
  }

  #errorEvent(error: unknown): QueryEvent {
    if (!(error instanceof ClientError))
      return {
        type: "error",
        code: "UNKNOWN_SERVER_ERROR",
        message: error instanceof Error ? error.message : String(error),
      }
    const message =
      error.code === "STATE_TOO_LARGE" && error.advice !== undefined
        ? `${withoutAdvice(error)}. Narrow it with WHERE, or use CREATE TABLE ... AS SELECT`
        : error.message
    const place = error instanceof SqlError ? { line: error.line, column: error.column } : {}
    return { type: "error", code: error.code, message, ...place }
  }

  /** All events were taken. */
  get isOver(): boolean {
    return this.#stopping.signal.aborted || (this.#hasEnded && this.#events.length === 0)
  }

  /** Returns no events after `waitMs` without one. */
  async take(waitMs: number): Promise<QueryEvent[]> {
    if (this.#events.length === 0 && !this.isOver) await within(this.options.env.timers, waitMs, this.#arrived.promise)
    if (this.#stopping.signal.aborted) return []
    this.#taken.resolve()
    this.#taken = deferred()
    this.#arrived = deferred()
    return this.#events.splice(0)
  }

  /** The lines of `first` and of the events that follow at once, so that a short answer needs one write. */
  async firstLines(first: readonly QueryEvent[]): Promise<string> {
    const events = [...first]
    for (let left = furtherTakesMax; left > 0 && !this.isOver; left--) {
      const further = await this.take(0)
      events.push(...further)
      if (further.length === 0 || events.filter(({ type }) => type === "rows").length > 1) break
    }
    return events.map(lineOf).join("")
  }

  /** An empty line keeps a quiet connection open. */
  async *lines(first: string, waitMs: number): AsyncGenerator<Buffer> {
    yield Buffer.from(first || "\n")
    while (!this.isOver) {
      const events = await this.take(waitMs)
      if (events.length > 0 || !this.isOver) yield Buffer.from(events.map(lineOf).join("") || "\n")
    }
  }

  stop(): void {
    this.#stopping.abort()
    this.#taken.resolve()
    this.#arrived.resolve()
  }
}
