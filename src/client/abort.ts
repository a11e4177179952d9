/**
 * Ends a call of the client when the signal in its options aborts: the call rejects with the signal's reason.
 *
 * A request that was already sent is not cancelled. A broker may still carry it out.
 */
import type { OptionNames } from "./options/unknown-options.js"

export interface Abortable {
  readonly signal?: AbortSignal | undefined
}

/** For calls whose only option is `signal`. */
export const onlySignal: OptionNames<Abortable> = { signal: true }

/**
 * Rejects as soon as the signal aborts, without waiting for the work. Does not start the work if the signal is already
 * aborted.
 */
export function unlessAborted<T>({ signal }: Abortable, work: () => Promise<T>): Promise<T> {
  if (signal === undefined) return work()
  return new Promise((resolve, reject) => {
    const abort = () => reject(signal.reason)
    if (signal.aborted) return abort()
    signal.addEventListener("abort", abort, { once: true })
    void work()
      .then(resolve, reject)
      .finally(() => signal.removeEventListener("abort", abort))
  })
}
