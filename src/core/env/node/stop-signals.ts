/** Stops work cleanly on SIGINT and SIGTERM, and then lets the signal end the process. */
import { constants } from "node:os"
import { isMainThread } from "node:worker_threads"

const signals = ["SIGINT", "SIGTERM"] as const

/** All work shares one listener, so the process ends only after the last of it. */
const running = new Set<AbortController>()
let received: { readonly signal: NodeJS.Signals; readonly wasAlone: boolean } | undefined

function stopListening(): void {
  for (const signal of signals) process.off(signal, listener)
}

function listener(signal: NodeJS.Signals): void {
  if (received !== undefined) {
    stopListening()
    if (process.listenerCount(signal) === 0) process.kill(process.pid, signal)
    // The first process of a container ignores a signal without a listener.
    process.exit(128 + constants.signals[signal])
  }
  received = { signal, wasAlone: process.listenerCount(signal) === 1 }
  for (const each of running) each.abort()
}

/** `lastError` gets an error of the work that the caller may not see, because the process is about to end. */
export async function untilStopSignal(
  work: (signal: AbortSignal) => Promise<void>,
  lastError: (error: unknown) => void,
): Promise<void> {
  const own = new AbortController()
  if (!isMainThread) return work(own.signal)
  // In front, so that listeners of `once` are still counted.
  if (running.size === 0) for (const signal of signals) process.prependListener(signal, listener)
  running.add(own)
  if (received !== undefined) own.abort()
  try {
    await work(own.signal)
  } catch (error) {
    if (received?.wasAlone === true) lastError(error)
    throw error
  } finally {
    running.delete(own)
    if (running.size === 0) {
      const last = received
      received = undefined
      stopListening()
      if (last?.wasAlone === true) process.kill(process.pid, last.signal)
    }
  }
}
