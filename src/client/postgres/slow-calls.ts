/** Watches the calls of `once`. While one is slow, it looks for transactions of removed members that may block it. */
import type { Timer } from "../../core/env/env.js"
import { within } from "../../core/env/waiting.js"
import { ClosedError } from "../errors.js"
import type { Call } from "../handlers/call.js"
import { reasonOf } from "./driver-errors.js"
import type { PositionsParts } from "./positions.js"
import { terminateRemoved } from "./terminate.js"
import { slowMs } from "./watch.js"

const lookMsMax = 60_000

export class SlowCalls {
  /** With the monotonic time of their start. */
  readonly #calls = new Map<Call, number>()
  #timer: Timer | undefined

  constructor(private readonly parts: PositionsParts) {}

  add(call: Call): void {
    this.#calls.set(call, this.parts.client.cluster.env.clock.monotonicMs())
    this.#lookLater()
  }

  delete(call: Call): void {
    this.#calls.delete(call)
  }

  #lookLater(): void {
    const { timers, log } = this.parts.client.cluster.env
    this.#timer ??= timers.after(slowMs, async () => {
      const looked = this.#look().catch((error: unknown) => {
        if (error instanceof ClosedError) this.#calls.clear()
        log.log("debug", "the transactions of removed members cannot be ended", { reason: reasonOf(error) })
      })
      await within(timers, lookMsMax, looked)
      this.#timer = undefined
      if (this.#calls.size > 0) this.#lookLater()
    })
  }

  async #look(): Promise<void> {
    const { client, database, layouts } = this.parts
    const nowMs = client.cluster.env.clock.monotonicMs()
    const slow = [...this.#calls].filter(([, sinceMs]) => nowMs - sinceMs >= slowMs)
    for (const call of new Map(slow.map(([each]) => [`${each.topicId} ${each.run.group}`, each])).values())
      await terminateRemoved(database, await layouts.current(), call, client.impatientAdmin({ timeout: slowMs }))
  }
}
