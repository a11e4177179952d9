/** Implements `runWithin` and `runPromises` (`env.ts`). */
import { createContext, Script } from "node:vm"
import { Watchdog } from "./watchdog.js"

let lasting: { readonly watchdog: Watchdog | undefined } | undefined
/** An own context keeps the function out of the global object. */
let caller: { readonly script: Script; readonly context: { run?: (() => void) | undefined } } | undefined

/** The time limit of `node:vm` starts a thread and waits for its end, which is slow on a busy machine. */
function runWithOwnThread(limitMs: number, run: () => void): void {
  caller ??= { script: new Script("run()"), context: createContext({}) }
  const { script, context } = caller
  context.run = run
  try {
    script.runInContext(context, { timeout: limitMs })
  } catch (error) {
    if ((error as { code?: unknown }).code !== "ERR_SCRIPT_EXECUTION_TIMEOUT") throw error
  } finally {
    context.run = undefined
  }
}

export function runWithin(limitMs: number, run: () => void): boolean {
  let hasStarted = false
  let hasReturned = false
  let thrown: { readonly error: unknown } | undefined
  const watched = (): void => {
    hasStarted = true
    try {
      run()
    } catch (error) {
      thrown = { error }
    }
    hasReturned = true
  }
  const wholeMs = Math.min(Math.ceil(limitMs), 2 ** 31 - 1)
  lasting ??= { watchdog: Watchdog.open() }
  lasting.watchdog?.tryRun(wholeMs, watched)
  if (!hasStarted) runWithOwnThread(wholeMs, watched)
  if (thrown !== undefined) throw thrown.error
  return hasReturned
}

/** Node calls this internal function between two timers. Without it, the callbacks run after the present turn. */
export function runPromises(): void {
  const runtime = process as { _tickCallback?: () => void }
  runtime._tickCallback?.()
}
