/** Waits in real time until a condition holds. */
import { setTimeout as sleep } from "node:timers/promises"

/** The default of all time limits. It only ends a hang, so it is far above the time that a busy machine needs. */
export const hangMs = 180_000

export interface UntilOptions {
  readonly withinMs?: number | undefined
  readonly everyMs?: number
  /** Describes the state for the error. */
  readonly state?: () => string
}

/** False and undefined mean "not yet". */
export type Condition<T> = () => Promise<T | false | undefined> | T | false | undefined

/** Resolves with the first result of `read`. Rejects if `read` throws or the time is over. */
export async function until<T>(what: string, read: Condition<T>, options: UntilOptions = {}): Promise<T> {
  const { withinMs = hangMs, everyMs = 50, state } = options
  for (const endMs = performance.now() + withinMs; ; await sleep(everyMs)) {
    const found = await read()
    if (found !== undefined && found !== false) return found
    if (performance.now() > endMs) throw new Error(`not within ${withinMs} ms: ${what}${state ? `: ${state()}` : ""}`)
  }
}

/** Repeats `attempt` until it does not throw. */
export async function eventually<T>(what: string, attempt: () => Promise<T>, options: UntilOptions = {}): Promise<T> {
  let failure: unknown
  const read: Condition<{ value: T }> = async () => {
    try {
      return { value: await attempt() }
    } catch (error) {
      failure = error
      return undefined
    }
  }
  return (await until(what, read, { state: () => String(failure), ...options })).value
}
