/**
 * Stops a running command cleanly after a signal.
 *
 * Exit codes: 0 stopped, 1 not stopped cleanly. A second SIGINT or SIGTERM ends the process immediately.
 */
import type { Env } from "../../core/env/env.js"
import type { Io } from "./io.js"

/** Time limit of a clean stop. After that the process ends, and the next start recovers. */
const stopTimeoutMs = 60_000

/** Ctrl-C, a supervisor, and a closed terminal. */
export const stopSignals = ["SIGINT", "SIGTERM", "SIGHUP"] as const

/** For a command that ends soon after the first signal. A second signal ends it at once. */
export function whenAskedToStop(io: Io, stop: () => void): void {
  for (const signal of stopSignals) io.once(signal, stop)
}

/** `stopAll` resolves with true if the stop was clean. */
export function runUntilStopped(env: Env, stopAll: () => Promise<boolean>): void {
  const stopping = new AbortController()
  const giveUp = (reason: string): never => {
    env.log.log("error", `the stop was not clean: ${reason}`)
    process.exit(1)
  }
  const stop = (signal: string) => {
    if (stopping.signal.aborted) process.exit(1)
    stopping.abort()
    env.log.log("info", "stopping", { signal })
    setTimeout(() => giveUp(`it has not ended within ${stopTimeoutMs / 1000} s`), stopTimeoutMs).unref()
    stopAll().then(
      (clean) => process.exit(clean ? 0 : 1),
      (error: unknown) => giveUp(error instanceof Error ? error.message : String(error)),
    )
  }
  process.on("SIGINT", stop)
  process.on("SIGTERM", stop)
  // The terminal was closed. Repeated signals for the same reason do not end the stop.
  process.on("SIGHUP", () => {
    if (!stopping.signal.aborted) stop("SIGHUP")
  })
}
