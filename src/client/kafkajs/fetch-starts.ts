/**
 * Leaves out the events `fetch_start` of requests that only read ahead.
 *
 * kafkajs fetches when its batches are finished. So two such events without an `end_batch_process` between them mean
 * that nothing is left, and programs end on that.
 */
import type { consumerEvents } from "./consumer-events.js"
import type { EventPayloads } from "./event-payloads.js"
import type { Events } from "./events.js"
import type { NetworkListeners } from "./network-events.js"

export class FetchStarts implements NetworkListeners {
  /** No `fetch_start` was emitted since the end of the last batch, or since the consumer has started. */
  #isDue = true

  constructor(
    private readonly events: Events<typeof consumerEvents>,
    private readonly hasReadAll: () => boolean,
  ) {
    for (const name of ["consumer.end_batch_process", "consumer.stop"] as const)
      events.on(name, () => (this.#isDue = true))
  }

  emitSoon<Name extends keyof EventPayloads>(name: Name, payload: EventPayloads[Name]): void {
    if (name !== "consumer.fetch_start") return void this.events.emitSoon(name, payload)
    if (!this.events.hasListeners(name)) return
    // A batch may begin or end before the listeners are called.
    void Promise.resolve().then(() => {
      if (!this.#isDue && !this.hasReadAll()) return
      this.#isDue = false
      this.events.emit(name, payload)
    })
  }
}
