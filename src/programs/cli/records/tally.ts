/** Counts the results of the lines of `ottla produce`, reports their problems, and decides when the reading ends. */
import { ClientError, TimeoutError } from "../../../client/errors.js"
import { exitCodes } from "../../command/errors.js"
import { reasonOf } from "../../command/session.js"

/** After a record that is too large, a smaller one may be stored. Any other error would occur again. */
const aboutSize: ReadonlySet<string> = new Set(["MESSAGE_TOO_LARGE", "RECORD_LIST_TOO_LARGE", "RECORD_TOO_LARGE"])
/** After so many in a row, the limit of the topic is too low for this input. */
const tooLargeInRowMax = 100

export class Tally {
  /** Number of the last line that was read. 0 for the record of `--file`. */
  line = 0
  /** No further line may be read. */
  isOver = false
  readonly #over = Promise.withResolvers<void>()
  /** Resolves when `isOver` is set. */
  readonly over: Promise<void> = this.#over.promise
  #stored = 0
  #notStored = 0
  #inDoubt = 0
  #firstFailedLine = Number.POSITIVE_INFINITY
  #tooLargeInRow = 0
  #lastingError: Error | undefined

  constructor(private readonly say: (text: string) => void) {}

  get hasFailures(): boolean {
    return this.#notStored + this.#inDoubt > 0
  }

  /** The exit code of a command that has not done all of its work. */
  get exitCode(): number {
    if (this.#stored > 0) return exitCodes.partial
    return this.#lastingError instanceof TimeoutError ? exitCodes.timedOut : exitCodes.failed
  }

  end(): void {
    this.isOver = true
    this.#over.resolve()
  }

  stored(): void {
    this.#stored++
    this.#tooLargeInRow = 0
  }

  /** The current line was not sent. `problem` names it. */
  notSent(problem: string): void {
    this.#count(this.line, false)
    this.say(problem)
  }

  /** The producer reports an error for the record of this line. */
  failed(error: Error, line: number): void {
    const { code = "", stored } = error instanceof ClientError ? error : {}
    this.#count(line, stored !== "no")
    if (aboutSize.has(code)) {
      this.say(atLine(line, error.message))
      if (++this.#tooLargeInRow < tooLargeInRowMax || this.isOver) return
      this.say(`${tooLargeInRowMax} records in a row were too large`)
    } else if (this.#lastingError === undefined) {
      // The other records in flight get the same error.
      this.#lastingError = error
      this.say(atLine(line, reasonOf(error)))
    }
    this.end()
  }

  #count(line: number, mayBeStored: boolean): void {
    if (mayBeStored) this.#inDoubt++
    else this.#notStored++
    this.#firstFailedLine = Math.min(this.#firstFailedLine, line)
  }

  /** 40 records were stored, 2 were not stored (the first in line 7); nothing was read after line 42 */
  summary(isReadToEnd: boolean): string {
    const counts = [`${this.#stored} ${this.#stored === 1 ? "record was" : "records were"} stored`]
    if (this.#inDoubt > 0) counts.push(`${this.#inDoubt} may have been stored`)
    if (this.#notStored > 0) counts.push(`${this.#notStored} ${this.#notStored === 1 ? "was" : "were"} not stored`)
    const which = this.#notStored + this.#inDoubt > 1 ? "the first in line" : "line"
    const first = this.hasFailures && this.line > 0 ? ` (${which} ${this.#firstFailedLine})` : ""
    const rest = isReadToEnd ? "" : this.line > 0 ? `; nothing was read after line ${this.line}` : "; no line was read"
    return counts.join(", ") + first + rest
  }
}

export const atLine = (line: number, problem: string): string => (line > 0 ? `line ${line}: ${problem}` : problem)
