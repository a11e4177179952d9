/**
 * Remembers whether the brokers have SyncKey.
 *
 * The answer can change while a gateway runs, because Ottla and Apache Kafka continue on each other's directories.
 */
import type { Clock } from "../../../core/env/env.js"

/** Brokers without SyncKey are asked again after this time. */
export const askAgainMs = 10_000

export class SyncKeySupport {
  #answer: Promise<boolean> | undefined
  #knownUntilMs = 0

  constructor(
    private readonly clock: Pick<Clock, "monotonicMs">,
    private readonly ask: () => Promise<boolean>,
  ) {}

  /** Yes holds until `expireWithin`, no for `askAgainMs`. Errors: those of `ask`. */
  isPresent(): Promise<boolean> {
    const nowMs = this.clock.monotonicMs()
    if (this.#answer !== undefined && nowMs < this.#knownUntilMs) return this.#answer
    this.#knownUntilMs = Number.POSITIVE_INFINITY
    this.#answer = this.ask()
    this.#answer.then(
      (isPresent) => {
        if (!isPresent) this.#knownUntilMs = nowMs + askAgainMs
      },
      () => {
        this.#answer = undefined
      },
    )
    return this.#answer
  }

  /** Lets the answer hold for at most this time from now. */
  expireWithin(delayMs: number): void {
    this.#knownUntilMs = Math.min(this.#knownUntilMs, this.clock.monotonicMs() + delayMs)
  }
}
