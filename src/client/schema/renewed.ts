/** Limits how long a server uses schemas that it has loaded. */
import type { Clock } from "../../core/env/env.js"

/**
 * After this time a user asks the registry again, which checks the rights. The compiled schemas stay. Together with
 * `rightsMsMax` of the registry, it is the second within which a changed ACL applies.
 */
export const serdeMsMax = 500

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
