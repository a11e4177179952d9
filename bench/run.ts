/** Runs a program of a benchmark to its end. */
import { type RunOptions, runOk } from "../verify/harness/processes.js"

/** Loads and builds can take longer than the steps of a test. */
export const timeoutMs = 600_000

/** Resolves with stdout. Rejects with the end of the output if the program fails. */
export const runLong = (command: string, args: readonly string[], options: RunOptions = {}): Promise<string> =>
  runOk(command, args, { timeoutMs, ...options })
