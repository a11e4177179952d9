/**
 * Logs a warning when no broker can be reached, and a line when one responds again.
 *
 * The warning appears within three seconds, long before the calls of the program time out. It appears once per outage.
 */
import type { Clock, Logger, Timer, Timers } from "../../core/env/env.js"

/**
 * How long no broker must have responded before the warning. Requests that fail immediately are retried every second,
 * so the warning appears within three seconds.
 */
const warnAfterMs = 1_500

export class Reachability {
  /** Number of requests in flight that any broker may answer. */
  #asked = 0
  /** Time of the first request since the last response. */
  #sinceMs: number | undefined
  #hasWarned = false
  #timer: Timer | undefined
  readonly #problems = new Map<string, string>()

  constructor(
    private readonly env: { readonly clock: Clock; readonly timers: Timers },
    private readonly log: Logger,
    /** Whether a broker throttles this client because of a quota. It is reachable and responds later. */
    private readonly mustBeQuiet: () => boolean,
  ) {}

  asked(): void {
    this.#asked++
    const nowMs = this.env.clock.monotonicMs()
    this.#sinceMs ??= nowMs
    if (!this.#hasWarned && this.#timer === undefined) this.#wait(Math.max(1, this.#sinceMs + warnAfterMs - nowMs))
  }

  #wait(delayMs: number): void {
    this.#timer = this.env.timers.after(delayMs, () => {
      this.#timer = undefined
      if (this.mustBeQuiet()) this.#wait(warnAfterMs)
      else this.#warn()
    })
  }

  /** The request is sent to the next address. */
  tries(address: string): void {
    if (!this.#problems.has(address)) this.#problems.set(address, `${address}: it has not responded yet`)
  }

  /** The request to this address has failed. `what` starts with the address. */
  failed(address: string, what: string): void {
    this.#problems.set(address, what)
  }

  /** A broker has refused TLS or the login. The program gets this error, so no warning is needed. */
  denied(): void {
    this.#sinceMs = undefined
  }

  /** The request has ended. `answeredBy`: the address that responded. Undefined: none. */
  ended(answeredBy: string | undefined): void {
    this.#asked--
    if (answeredBy !== undefined) {
      this.#sinceMs = undefined
      this.#problems.clear()
      if (this.#hasWarned) this.log.log("info", `connected: ${answeredBy} responds`)
      this.#hasWarned = false
    } else if (this.#sinceMs !== undefined && this.env.clock.monotonicMs() - this.#sinceMs >= warnAfterMs) this.#warn()
    if (this.#asked > 0 && this.#sinceMs !== undefined) return
    this.#timer?.cancel()
    this.#timer = undefined
  }

  #warn(): void {
    if (this.#hasWarned) return
    this.#hasWarned = true
    this.log.log(
      "warn",
      `no broker can be reached. ${[...this.#problems.values()].join("; ")}. Check that a broker is running there and that the option bootstrap has its address. The client keeps trying`,
    )
  }

  close(): void {
    this.#hasWarned = true
    this.#timer?.cancel()
  }
}
