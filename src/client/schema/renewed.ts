/** Limits how long a server uses schemas that it has loaded. */
import type { Clock } from "../../env/env.js"

/** Compiled schemas are dropped after this time, so that a changed ACL also applies to reading. */
export const serdeMsMax = 60_000

/** Returns a function that creates the value again when it is older than `msMax`. */
export function renewed<T>(clock: Clock, msMax: number, create: () => T): () => T {
  let value: T
  let sinceMs = Number.NEGATIVE_INFINITY
  return () => {
    if (clock.monotonicMs() - sinceMs <= msMax) return value
    sinceMs = clock.monotonicMs()
    return (value = create())
  }
}
