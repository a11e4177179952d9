/** Closes the parts of a program when the process is asked to stop. */
import { constants } from "node:os"

const signals = ["SIGINT", "SIGTERM"] as const
/** A terminal sends Ctrl-C to npm and to the program, and npm passes it on. That is not a second signal. */
const repeatedSignalMs = 500

export type Closable = { close(): unknown } | (() => unknown)

const givenParts = new WeakSet<Closable>()

/** Such a part must not react to the signals itself, or it would close before its turn. */
export const isClosedOnSignal = (part: Closable): boolean => givenParts.has(part)

/**
 * At the first SIGINT or SIGTERM, closes the parts one after the other, and calls those that are functions. The process
 * then ends when it has nothing left to do. A second signal ends it at once. If a part fails, its error is printed, the
 * others are closed nevertheless, and the exit code is 1.
 */
export function closeOnSignal(...parts: readonly Closable[]): void {
  for (const part of parts) givenParts.add(part)
  let sinceMs: number | undefined
  const listener = async (signal: (typeof signals)[number]): Promise<void> => {
    if (sinceMs !== undefined) {
      if (performance.now() > sinceMs + repeatedSignalMs) process.exit(128 + constants.signals[signal])
      return
    }
    sinceMs = performance.now()
    for (const part of parts)
      try {
        await close(part)
      } catch (error) {
        console.error(error)
        process.exitCode = 1
      }
  }
  for (const signal of signals) process.on(signal, listener)
}

/** `close` of Node's servers returns no promise, but their disposal does. */
function close(part: Closable): unknown {
  if (!("close" in part)) return part()
  return Symbol.asyncDispose in part ? (part as AsyncDisposable)[Symbol.asyncDispose]() : part.close()
}
