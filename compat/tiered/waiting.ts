/** Waits for a state that brokers reach in the background. */
import { setTimeout as sleep } from "node:timers/promises"

const lookAgainMs = 100

/** Repeats `check` until it does not throw. Errors: its last one, after `timeoutMs`. */
export async function eventually<T>(what: string, check: () => Promise<T>, timeoutMs = 60_000): Promise<T> {
  for (const deadlineMs = Date.now() + timeoutMs; ; await sleep(lookAgainMs)) {
    try {
      return await check()
    } catch (error) {
      if (Date.now() > deadlineMs)
        throw new Error(`not within ${timeoutMs} ms: ${what}: ${(error as Error).message}`, { cause: error })
    }
  }
}

/** The results of an admin call. Errors: the first error among them. */
export function succeeded<T extends { readonly error?: Error | undefined }>(
  results: readonly T[],
): Exclude<T, { error: Error }>[] {
  for (const { error } of results) if (error !== undefined) throw error
  return results as Exclude<T, { error: Error }>[]
}
