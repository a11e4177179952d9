/**
 * Calls a function of the program that `close` waits for, and lets `close` find out whether such a function is its
 * caller. They would otherwise wait for each other until a time limit.
 *
 * The answer comes from the asynchronous stack trace, which costs nothing until it is read. AsyncLocalStorage would
 * slow down all promises of the process on Node 20 and 22. A call from a timer or an event is not recognised.
 */
import type { Timers } from "../core/env/env.js"

const awaitedName = "awaited by Ottla"
const runName = "run by Ottla"
const framesMax = 200

/** For listeners and the handler of `process`. The name of a method survives bundlers, which rename functions. */
export const { [awaitedName]: callAwaited } = {
  async "awaited by Ottla"(call: () => unknown): Promise<void> {
    await call()
  },
}

const { [runName]: awaitResult } = {
  async "run by Ottla"(result: unknown): Promise<void> {
    await result
  },
}

/** Wraps the handler of a `run`. The result is a promise only if that of the handler is one. */
export function runHandler<R, C extends { readonly attempt: number }>(
  timers: Timers,
  handler: (record: R, context: C) => unknown,
  timeoutMs: number | undefined,
): (record: R, context: C) => Promise<void> | undefined {
  const named = {
    "run by Ottla"(record: R, context: C): Promise<void> | undefined {
      const result = handler(record, context)
      if (typeof (result as Partial<Promise<unknown>> | undefined)?.then !== "function") return undefined
      const ended = awaitResult(result)
      timers.expectEnd?.(ended, timeoutMs, context.attempt)
      return ended
    },
  }
  return named[runName]
}

/** The names of the functions that have called the running code, directly or by awaiting each other. */
function callerNames(): string {
  const { prepareStackTrace, stackTraceLimit } = Error
  // `Reflect.set` does not throw if `Error` is frozen.
  Reflect.set(Error, "stackTraceLimit", framesMax)
  Reflect.set(Error, "prepareStackTrace", (_: Error, frames: NodeJS.CallSite[]): string =>
    frames.map((frame) => frame.getFunctionName()).join("\n"),
  )
  const names = String(new Error().stack)
  Reflect.set(Error, "prepareStackTrace", prepareStackTrace)
  Reflect.set(Error, "stackTraceLimit", stackTraceLimit)
  return names
}

/** Whether the running code was called by `callAwaited`. */
export const isInAwaitedCall = (): boolean => callerNames().includes(awaitedName)

/** Whether the running code was called by a function of `runHandler`. */
export const isInRunHandler = (): boolean => callerNames().includes(runName)
