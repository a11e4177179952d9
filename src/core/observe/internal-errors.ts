/**
 * Logs and counts unexpected exceptions in the code of a connection. The caller closes that connection, and the process
 * continues. Only a broken invariant stops it.
 *
 * The simulator and the fuzzer fail on the log line, so that a closed connection hides no defect from them.
 */
import { InvariantError, internalErrorMessage, stackOf } from "../base/assert.js"
import type { Env } from "../env/env.js"
import { RareWarning } from "./rare-warning.js"

const throwAgain = (error: InvariantError): never => {
  throw error
}

export class InternalErrors {
  count = 0
  readonly #warning: RareWarning

  /** `onInvariantBroken` stops the node. Without it, such an error is thrown again. */
  constructor(
    env: Pick<Env, "clock" | "log">,
    private readonly onInvariantBroken: (error: InvariantError) => void = throwAgain,
  ) {
    this.#warning = new RareWarning(env, internalErrorMessage, "error")
  }

  /** `fields` describe the connection. */
  report(error: unknown, fields: Readonly<Record<string, unknown>>): void {
    this.count++
    this.#warning.log({ ...fields, error: stackOf(error) })
    if (error instanceof InvariantError) this.onInvariantBroken(error)
  }
}
