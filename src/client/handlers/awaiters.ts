/**
 * Finds out whether a handler waits for the running function. `close` and the test clock wait for handlers, so they
 * would otherwise wait for their own caller until a time limit.
 *
 * The answer comes from the asynchronous stack trace, which costs nothing until it is read. AsyncLocalStorage would
 * also follow calls that no handler awaits.
 */
const framesMax = 200
let marks = 0

/** A function with a name of its own, which is in the stack trace of everything that it waits for. */
export class Mark {
  readonly name: string = `awaited by Ottla ${++marks}`
  /** Settles as `result` does, after a call of `ended`. A second listener of `result` ends the trace. */
  readonly wait: (result: unknown, ended: () => void) => Promise<void> = {
    // The name of a method survives bundlers, which rename functions.
    async [this.name](result: unknown, ended: () => void): Promise<void> {
      try {
        await result
      } finally {
        ended()
      }
    },
  }[this.name]!
}

/**
 * Returns the names of the functions that wait for the running one. Call it after an `await`: before that, the trace
 * also has callers that will not wait.
 */
export function awaiterNames(): ReadonlySet<string> {
  const { prepareStackTrace, stackTraceLimit } = Error
  // `Reflect.set` does not throw if `Error` is frozen.
  Reflect.set(Error, "stackTraceLimit", framesMax)
  Reflect.set(Error, "prepareStackTrace", (_: Error, frames: NodeJS.CallSite[]): string =>
    frames.map((frame) => frame.getFunctionName()).join("\n"),
  )
  const names = String(new Error().stack)
  Reflect.set(Error, "prepareStackTrace", prepareStackTrace)
  Reflect.set(Error, "stackTraceLimit", stackTraceLimit)
  return new Set(names.split("\n"))
}
