/** Decides what `ottla query` does when the reader of its output ends. */
import { SqlError } from "../../../streams/sql/errors.js"
import { parseScript, type Written } from "../../../streams/sql/script.js"
import { endWithReader } from "../../command/broken-pipe.js"
import { CommandError, exitCodes } from "../../command/errors.js"
import type { Io } from "../../command/io.js"

const printingKinds: readonly Written["kind"][] = ["select", "print", "show", "describe", "explain", "explainQuery"]

const prints = ({ kind }: Written): boolean => printingKinds.includes(kind)
const changes = (each: Written): boolean => !prints(each) && each.kind !== "set"

/** Such a query continues during the later statements. */
const startsWriting = (each: Written): boolean =>
  each.kind === "insertSelect" || (each.kind === "create" && each.select !== undefined)

const printsWithoutEnd = (each: Written): boolean =>
  each.kind === "select" ? each.select.emit !== undefined && !each.select.limit : each.kind === "print" && !each.limit

const unfinished = (): CommandError =>
  new CommandError("standard output was closed before all statements had ended", exitCodes.partial)

/** Statements that may still have to change something continue without output, if they have an end. */
export function handleClosedOutput(io: Io, texts: readonly string[]): void {
  // The prompt has no texts.
  if (texts.length === 0) {
    endWithReader(io, unfinished())
    return
  }
  let statements: Written[]
  try {
    statements = texts.flatMap(parseScript)
  } catch (error) {
    // The run reports it.
    if (error instanceof SqlError) return
    throw error
  }
  const later = statements.slice(Math.max(0, statements.findIndex(prints)))
  if (!later.some(changes) && !statements.some(startsWriting)) endWithReader(io)
  else if (statements.some(printsWithoutEnd)) endWithReader(io, unfinished())
}
