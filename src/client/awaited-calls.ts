/**
 * Calls a function of the program that `close` waits for, and lets `close` find out whether such a function is its
 * caller. They would otherwise wait for each other until a time limit.
 *
 * The answer comes from the asynchronous stack trace, which costs nothing until it is read. AsyncLocalStorage would
 * slow down all promises of the process on Node 20 and 22. A call from a timer or an event is not recognised.
 */
const frameName = "awaited by Ottla"
const framesMax = 200

/** The name of a method survives bundlers, which rename functions. */
export const { [frameName]: callAwaited } = {
  async "awaited by Ottla"(call: () => unknown): Promise<void> {
    await call()
  },
}

/** Whether the running code was called by `callAwaited`, directly or through functions that await each other. */
export function isInAwaitedCall(): boolean {
  const { prepareStackTrace, stackTraceLimit } = Error
  // `Reflect.set` does not throw if `Error` is frozen.
  Reflect.set(Error, "stackTraceLimit", framesMax)
  Reflect.set(Error, "prepareStackTrace", (_: Error, frames: NodeJS.CallSite[]): string =>
    frames.map((frame) => frame.getFunctionName()).join("\n"),
  )
  const names = String(new Error().stack)
  Reflect.set(Error, "prepareStackTrace", prepareStackTrace)
  Reflect.set(Error, "stackTraceLimit", stackTraceLimit)
  return names.includes(frameName)
}
