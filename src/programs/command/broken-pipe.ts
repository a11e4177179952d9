/**
 * Handles errors of stdout and stderr, for example when the program that reads the output ends.
 *
 * Without a listener for these errors, Node ends the process with a stack trace. Invariant: a command that changes
 * something does not end with exit code 0 before its work is done.
 */
import { once } from "node:events"
import { type CommandError, exitCodes } from "./errors.js"
import type { Io, Output } from "./io.js"
import { say } from "./text.js"

/** "closed": the reader has ended, which is no error. "failed": for example, the disk is full. */
export type OutputState = "open" | "closed" | "failed"

/** The stdout of a process looks writable again after each error. */
const states = new WeakMap<Output, OutputState>()

export const outputStateOf = (io: Io): OutputState => states.get(io.stdout) ?? "open"

/** Lets the command of this process continue without output. After a failed write, its exit code is not 0. */
export function watchOutput(): void {
  process.stdout.on("error", noteError)
  process.stderr.on("error", ignore)
}

function noteError(error: NodeJS.ErrnoException): void {
  if (states.has(process.stdout)) return
  states.set(process.stdout, error.code === "EPIPE" ? "closed" : "failed")
  if (error.code === "EPIPE") return
  say(process, `standard output cannot be written: ${error.message}`)
  process.once("exit", () => {
    process.exitCode ||= exitCodes.failed
  })
}

/**
 * Ends the process with its reader. That is the normal end of a command whose purpose is its output, such as
 * `ottla cat orders | head`. A command that also changes something and has no end of its own gives `unfinished`.
 */
export function endWithReader(io: Io, unfinished?: CommandError): void {
  io.stdout.once("error", () => {
    if (unfinished !== undefined) say(io, unfinished.message)
    process.exit(unfinished?.exitCode ?? (outputStateOf(io) === "failed" ? exitCodes.failed : exitCodes.ok))
  })
}

/** If it returns a promise, further output must wait for it. It resolves also when the output ends. */
export function roomForOutput(io: Io): Promise<unknown> | undefined {
  return io.stdout.writableNeedDrain && outputStateOf(io) === "open"
    ? once(io.stdout, "drain").catch(ignore)
    : undefined
}

/** For a server: no error of its output counts, also not that of a closed terminal (EIO). */
export function outliveReaders(): void {
  process.stdout.off("error", noteError)
  for (const stream of [process.stdout, process.stderr]) stream.on("error", ignore)
}

function ignore(): void {}
