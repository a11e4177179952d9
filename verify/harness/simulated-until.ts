/** Waits in simulated time until a condition holds. */
import { ViolationError } from "../history.js"
import type { Condition } from "./until.js"

export interface SimulatedWait {
  readonly withinMs: number
  /** Lets time pass between two looks. */
  pass(waitedMs: number): Promise<unknown>
  /** Describes the state for the error. */
  state?(): string | Promise<string>
}

/** Resolves with the first result of `read`. Rejects if `read` throws or the time is over. */
export async function untilSimulated<T>(
  world: { readonly nowMs: number },
  what: string,
  read: Condition<T>,
  { withinMs, pass, state }: SimulatedWait,
): Promise<T> {
  for (const startMs = world.nowMs; ; await pass(world.nowMs - startMs)) {
    const found = await read()
    if (found !== undefined && found !== false) return found
    if (world.nowMs - startMs > withinMs)
      throw new ViolationError(`liveness: not within ${withinMs} ms: ${what}${state ? `: ${await state()}` : ""}`)
  }
}
