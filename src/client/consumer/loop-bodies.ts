/** Counts the running bodies of a reader's `for await` loops, so that a stop can wait for them. */
import { boundedStop } from "../../core/env/bounded-stops.js"
import type { Env } from "../../core/env/env.js"
import { type Deferred, deferred, within } from "../../core/env/waiting.js"

export class LoopBodies {
  /** The loops take no more records. */
  isEnding = false
  #running = 0
  #idle: Deferred | undefined
  readonly #closed = deferred()

  constructor(private readonly env: Env) {}

  /** An ending loop waits for this. The code after it may close the client, and would cut off other loops. */
  get closed(): Promise<void> {
    return this.#closed.promise
  }

  began(): void {
    this.#running++
  }

  ended(): void {
    if (--this.#running === 0) this.#idle?.resolve()
  }

  /** Resolves when no body runs, when the reader is closed, or after `limitMs`. */
  async end(limitMs: number, groupId: string | undefined): Promise<void> {
    this.isEnding = true
    if (this.#running === 0) return
    let isInTime = false
    const over = Promise.race([(this.#idle ??= deferred()).promise, this.closed]).then(() => (isInTime = true))
    await boundedStop(within(this.env.timers, limitMs, over))
    const line = "the consumer closes before the body of its loop has finished"
    if (!isInTime) this.env.log.log("warn", line, { waitedMs: limitMs, ...(groupId !== undefined && { groupId }) })
  }

  close(): void {
    this.#closed.resolve()
  }
}
