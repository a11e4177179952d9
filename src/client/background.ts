/**
 * Handles the errors of promises that nothing awaits.
 *
 * An unhandled rejection would end the user's process, and the user could not catch it. Here it is logged, and `failed`
 * informs the code that waits for a result.
 */
import type { Env } from "../core/env/env.js"

/**
 * `what`: description of the work for the log. Such an error is a defect of Ottla, because work that can fail handles
 * its own errors.
 */
export function inBackground(
  env: Pick<Env, "log">,
  what: string,
  work: Promise<unknown>,
  failed: (error: unknown) => void = () => {},
): void {
  work
    .catch((error: unknown) => {
      const text = error instanceof Error ? (error.stack ?? error.message) : String(error)
      env.log.log("error", `the client has failed while ${what}. This is a defect of Ottla`, { error: text })
      failed(error)
    })
    .catch(() => {})
}
