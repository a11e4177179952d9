/** Keeps the order of a connection's requests while Produce requests wait for the checks of their records. */
import type { RequestConnection } from "./services.js"

/** Resolves when the waiting requests have appended their records. Undefined: there are none. */
export const earlierAppends = ({ state }: RequestConnection): Promise<void> | undefined =>
  state.earlierAppends as Promise<void> | undefined

/** Calls `run` after `checks` and the earlier requests. Later requests wait for its result. */
export function inOrder<T>(
  connection: RequestConnection,
  checks: readonly Promise<void>[],
  run: () => T | Promise<T>,
): Promise<T> {
  const { state } = connection
  const result = Promise.all([earlierAppends(connection), ...checks]).then(run)
  const ended = (): void => {
    if (state.earlierAppends === own) state.earlierAppends = undefined
  }
  const own = result.then(ended, ended)
  state.earlierAppends = own
  return result
}
