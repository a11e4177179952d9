/**
 * Counts the stops in this process that have their own time limit, such as `stopTimeout`.
 *
 * `closeOnSignal` gives up no part while there is one. It cannot tell that from the part: a function or the hook of a
 * framework may close a client.
 */
let running = 0

export const isInBoundedStop = (): boolean => running > 0

/** Counts `stop` until it has settled, and returns it. */
export function boundedStop<T>(stop: Promise<T>): Promise<T> {
  const end = (): void => void running--
  running++
  stop.then(end, end)
  return stop
}
