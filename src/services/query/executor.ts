/** Runs the statements of a SQL text, for the command, the prompt, the HTTP API and the console. */
import { ClientError } from "../../client/errors.js"
import { SqlError } from "../../streams/sql/errors.js"
import { throwWithRemedy } from "../../streams/sql/failed-record.js"
import { compileProgram } from "../../streams/sql/program.js"
import type { Command, Written } from "../../streams/sql/script.js"
import type { Statement } from "../../streams/sql/syntax.js"
import { insertValues } from "./insert-values.js"
import { describe, explain, explainQuery, show } from "./listings.js"
import { print } from "./print.js"
import { type Application, reportedFailuresMax, Run, type RunOptions } from "./run.js"
import { select } from "./select.js"
import { changed } from "./settings.js"
import { define, insertSelect, terminate } from "./written-queries.js"

/** Statements that are compiled together, or one other. */
type Step = Written<Statement>[] | Written<Command>

const readingKinds: readonly Written["kind"][] = [
  "select",
  "print",
  "set",
  "show",
  "describe",
  "explain",
  "explainQuery",
]

/** A command compiles its queries together, so that a mistake in the last one creates nothing. */
function stepsOf(statements: readonly Written[], isCommand: boolean): Step[] {
  const steps: Step[] = []
  for (const each of statements) {
    const last = steps.at(-1)
    if (each.kind !== "select" && each.kind !== "create" && each.kind !== "drop") steps.push(each)
    else if (isCommand && Array.isArray(last)) last.push(each)
    else steps.push([each])
  }
  return steps
}

function checkEnds(steps: readonly Step[]): void {
  const last = [steps.at(-1) ?? []].flat().findLast(({ kind }) => kind === "select" || kind === "print")
  for (const each of steps.flat()) {
    const endless =
      each.kind === "select"
        ? !each.select.limit && each.select.emit
        : each.kind === "print" && !each.limit && each.first
    if (endless && each !== last)
      throw new SqlError(endless, "this query does not end, so the next one cannot start. Add LIMIT")
  }
}

async function runCommand(run: Run, command: Exclude<Written<Command>, { kind: "insertSelect" }>): Promise<void> {
  switch (command.kind) {
    case "insertValues":
      return insertValues(run, command)
    case "print":
      return print(run, command)
    case "show":
      return show(run, command.first, command.listing)
    case "describe":
      return describe(run, command)
    case "explain":
      return explain(run, command.statement)
    case "explainQuery":
      return explainQuery(run, command.id)
    case "terminate":
      return terminate(run, command.first, command.id)
    case "set": {
      const { settings, note } = changed(run.settings, command.property, command.value)
      run.settings = settings
      run.session.say(note)
      return run.options.emit({ type: "settings", settings })
    }
  }
}

/** Stops at the first error; earlier statements keep their effect. Errors: SqlError and other ClientErrors. */
export async function execute(statements: readonly Written[], options: RunOptions): Promise<void> {
  const steps = stepsOf(statements, options.application !== undefined)
  checkEnds(steps)
  const change = options.isReadOnly && statements.find(({ kind }) => !readingKinds.includes(kind))
  if (change) throw new SqlError(change.first, "the console is read-only")
  // Only applications need it, and signals are a large part of the cost of a pull query.
  const stopping = options.application && new AbortController()
  const signal = stopping ? AbortSignal.any([options.signal, stopping.signal]) : options.signal
  const run = new Run({ ...options, signal })
  const running: Promise<unknown>[] = []
  const failures: unknown[] = []
  const start = (application: Application): void => {
    const ended = application.run({ signal }).catch((error: unknown) => failures.push(error))
    running.push(ended.finally(() => stopping?.abort()))
  }
  const runProgram = async (step: readonly Written<Statement>[]): Promise<void> => {
    const surroundings = await run.surroundings(step)
    const program = compileProgram(step, surroundings)
    const writes = program.created.some(({ query }) => query)
    const pull = program.shown.find((each) => each.select.emit === undefined)
    if (pull && (writes || running.length > 0))
      throw new SqlError(pull.select.at, "CREATE ... AS SELECT does not end. Add EMIT CHANGES, or use a second command")
    const isSaved = program.shown.length === 0 || writes || step !== steps.at(-1)
    for (const each of await define(run, step, program, surroundings, isSaved)) start(each)
    for (const each of program.shown) if (!signal.aborted) await select(run, each, surroundings).catch(throwWithRemedy)
  }
  try {
    await run.load(statements)
    for (const step of steps) {
      if (options.signal.aborted)
        throw new ClientError("ABORTED", "the statements were stopped before their end", false)
      if (signal.aborted) break
      if (Array.isArray(step)) await runProgram(step)
      else if (step.kind === "insertSelect") for (const each of await insertSelect(run, step)) start(each)
      else await runCommand(run, step)
    }
    if (!statements.some(({ kind }) => kind === "select" || kind === "print")) await Promise.all(running)
  } finally {
    stopping?.abort()
    await Promise.all([...running, run.close()])
  }
  if (failures.length > 0) throwWithRemedy(failures[0])
  if (run.skipped > reportedFailuresMax) run.session.say(`${run.skipped} records were skipped`)
  await options.emit({ type: "done", skipped: run.skipped })
}
