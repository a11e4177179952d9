/** Prints the events of SQL statements, and keeps their settings and the exit code. */
import type { QueryEvent, QuerySettings } from "../../../services/query/contract.js"
import { CommandError, exitCodes } from "../../command/errors.js"
import type { OutputForm } from "../forms.js"
import type { Io } from "../../command/io.js"
import { say } from "../../command/text.js"
import { RowPrinter } from "./row-printer.js"

/** Runs texts in the command or on a server. */
export type Runner = (texts: readonly string[], printer: EventPrinter, signal: AbortSignal) => Promise<void>

export const sqlExitCode = (code: string): number => (code === "UNKNOWN_SOURCE" ? exitCodes.notFound : exitCodes.usage)

export class EventPrinter {
  /** A row was printed, or a query has written a topic. */
  hasResult = false
  #skipped = 0
  #rows: RowPrinter | undefined

  constructor(
    private readonly io: Io,
    private readonly form: OutputForm,
    public settings: QuerySettings,
  ) {}

  readonly emit = async (event: QueryEvent): Promise<void> => {
    switch (event.type) {
      case "columns":
        this.#rows = new RowPrinter(this.io, this.form, event.columns)
        return
      case "rows":
        this.hasResult = true
        return this.#rows?.print(event.rows)
      case "end":
        this.#rows?.end()
        this.#rows = undefined
        return
      case "note":
        return say(this.io, event.message)
      case "settings":
        this.settings = event.settings
        return
      case "done":
        this.#skipped += event.skipped
        return
      case "error":
        throw new CommandError(event.message, event.line === undefined ? exitCodes.failed : sqlExitCode(event.code))
    }
  }

  get exitCode(): number {
    return this.#skipped === 0 ? exitCodes.ok : this.hasResult ? exitCodes.partial : exitCodes.failed
  }
}
