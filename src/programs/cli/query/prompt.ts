/** Reads statements from a terminal, runs them, and keeps their history in a file. */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { createInterface } from "node:readline"
import { SqlError } from "../../../streams/sql/errors.js"
import { compactText, type Token, Tokens, UnclosedError } from "../../../streams/sql/tokens.js"
import { exitCodes } from "../../command/errors.js"
import { configDirectory } from "../../command/connection/profiles.js"
import type { Io } from "../../command/io.js"
import { exitCodeOf, reasonOf, say } from "../../command/session.js"
import type { EventPrinter, Runner } from "./event-printer.js"

const historyMax = 1000
const help =
  "End a statement with ;. Ctrl-C stops it, and exit or Ctrl-D leaves. Try SHOW TOPICS; or SELECT * FROM topic LIMIT 5;"

const historyFile = (io: Io): string => join(configDirectory(io), "query-history")

/** The prompt also works where it cannot read or write its history. */
function withHistory<T>(work: () => T): T | undefined {
  try {
    return work()
  } catch (error) {
    if ((error as NodeJS.ErrnoException).syscall === undefined) throw error
    return undefined
  }
}

/** The newest is first. */
const savedHistory = (io: Io): string[] =>
  withHistory(() => readFileSync(historyFile(io), "utf8").split("\n").filter(Boolean).reverse()) ?? []

const withEntry = (history: readonly string[], entry: string): string[] =>
  [entry, ...history.filter((each) => each !== entry)].slice(0, historyMax)

/** The file is read again, because other prompts also write it. */
function saveEntry(io: Io, entry: string): void {
  withHistory(() => {
    mkdirSync(dirname(historyFile(io)), { recursive: true, mode: 0o700 })
    writeFileSync(historyFile(io), `${withEntry(savedHistory(io), entry).reverse().join("\n")}\n`, { mode: 0o600 })
  })
}

/** Returns a finished text as one line without comments, which is empty if it has no words. */
function finished(text: string): string | undefined {
  let words: Token[]
  try {
    words = new Tokens(text).all.slice(0, -1)
  } catch (error) {
    if (!(error instanceof SqlError)) throw error
    const isOpen = error instanceof UnclosedError || !text.trimEnd().endsWith(";")
    return isOpen ? undefined : text.trim().replaceAll("\n", " ")
  }
  const last = words.at(-1)
  if (last !== undefined && (last.kind !== "symbol" || last.text !== ";")) return undefined
  return compactText(words)
}

export async function prompt(io: Io, runner: Runner, printer: EventPrinter): Promise<number> {
  let history = savedHistory(io)
  const shown = [...history]
  const lines = createInterface({
    input: io.stdin,
    output: io.stderr,
    history: shown,
    historySize: historyMax,
  })
  // The history has whole statements, and readline would add each line.
  const showHistory = (): unknown => shown.splice(0, shown.length, ...history)
  let text = ""
  let running: AbortController | undefined
  let isClosed = false
  // Pasted lines are on the screen already, and need no prompt.
  let waiting = 0
  lines.on("line", () => waiting++)
  const ask = (): void => {
    showHistory()
    lines.setPrompt(text === "" ? "ottla> " : "    -> ")
    if (!isClosed && waiting === 0) lines.prompt(true)
  }
  const interrupt = (): void => {
    running?.abort()
    if (running !== undefined) return
    text = ""
    lines.write(null, { ctrl: true, name: "e" })
    lines.write(null, { ctrl: true, name: "u" })
    ask()
  }
  // A closed readline leaves Ctrl-C to the terminal, which then ends the process.
  lines.on("SIGINT", interrupt).on("close", () => {
    isClosed = true
  })
  const run = async (sql: string, entry: string): Promise<void> => {
    // A text in quotes with several lines has no form of one line.
    if (!entry.includes("\n")) {
      history = withEntry(history, entry)
      saveEntry(io, entry)
    }
    running = new AbortController()
    await runner([sql], printer, running.signal).catch((error: unknown) => {
      if (exitCodeOf(error) === undefined) throw error
      say(io, reasonOf(error))
    })
    running = undefined
  }
  say(io, help)
  ask()
  try {
    for await (const line of lines) {
      waiting--
      if (text === "" && /^\s*(exit|quit)[\s;]*$/i.test(line)) break
      if (text === "" && /^\s*help[\s;]*$/i.test(line)) say(io, help)
      else text += `${line}\n`
      const entry = finished(text)
      if (entry && entry !== ";") await run(text, entry)
      if (entry !== undefined) text = ""
      ask()
    }
  } finally {
    lines.close()
  }
  return exitCodes.ok
}
