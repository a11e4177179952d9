/**
 * Limits how fast one address can guess passwords.
 *
 * After many failed logins, the results of all logins from the address are delayed, because a quick success would show
 * that a guess is right. A user whose last login from the address has succeeded does not wait, so a program with a
 * wrong password does not disturb others on its machine.
 */
import type { Clock } from "../../../core/env/env.js"

/** Failed logins of an address before results are delayed. */
export const failuresBurstMax = 100
/** Afterwards the address gets one result in this time. */
export const failureIntervalMs = 100
/** A login that would wait longer gets no result. */
export const resultWaitMsMax = 5000
/** Number of remembered addresses, and of remembered users. The oldest entry is dropped. */
export const rememberedMax = 50_000

export class FailedLogins {
  /** For each address, the monotonic time at which its failures no longer count. */
  readonly #clearAtMs = new Map<string, number>()
  readonly #succeeded = new Map<string, true>()

  constructor(private readonly clock: Clock) {}

  /** Counts a login. Returns how long its result must wait. Undefined: the client must not learn the result. */
  delayMs(address: string, user: string, isAccepted: boolean): number | undefined {
    const nowMs = this.clock.monotonicMs()
    const key = `${address} ${user}`
    const clearAtMs = Math.max(nowMs, this.#clearAtMs.get(address) ?? 0)
    const waitMs = this.#succeeded.delete(key)
      ? 0
      : Math.max(0, clearAtMs - nowMs - failuresBurstMax * failureIntervalMs)
    if (waitMs > resultWaitMsMax) return undefined
    if (isAccepted) remember(this.#succeeded, key, true)
    else remember(this.#clearAtMs, address, clearAtMs + failureIntervalMs)
    return waitMs
  }
}

function remember<V>(map: Map<string, V>, key: string, value: V): void {
  map.delete(key)
  map.set(key, value)
  if (map.size > rememberedMax) map.delete(map.keys().next().value!)
}
