/**
 * Checks invariants of Ottla's own code, also in production. A violation throws an `InvariantError`, and the node
 * stops.
 */
export class InvariantError extends Error {
  override name = "InvariantError"
}

/** Checks an invariant, also in production. The message explains what a violation would mean. */
export function invariant(condition: unknown, meaning: string): asserts condition {
  if (!condition) throw new InvariantError(meaning)
}

/** The stack of an error, or the text of any other thrown value. */
export const stackOf = (error: unknown): string =>
  error instanceof Error ? (error.stack ?? error.message) : String(error)

/**
 * Turns an exception in the middle of a change of shared state into a broken invariant. The state is incomplete then,
 * so closing one connection would not be enough.
 */
export const interruptedChange = (state: string, error: unknown): InvariantError =>
  error instanceof InvariantError
    ? error
    : new InvariantError(`a change of ${state} was interrupted: ${stackOf(error)}`)

/** The log line for any other unexpected exception in the code of a connection. */
export const internalErrorMessage = "a connection was closed because of an internal error"
