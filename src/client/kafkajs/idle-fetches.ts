/**
 * Emits the events of a fetch while a member has no partitions or has paused all of them.
 *
 * Ottla's client sends no request then. kafkajs sends none either, but health checks rely on its events.
 */
import type { Clock } from "../../core/env/env.js"
import type { NetworkListeners } from "./network-events.js"

/** No broker is asked. */
const nodeId = -1

export class IdleFetches {
  #idleSinceMs: number | undefined

  constructor(
    private readonly clock: Pick<Clock, "monotonicMs">,
    private readonly events: NetworkListeners,
    private readonly intervalMs: number,
  ) {}

  /** Called after each poll. */
  polled(isIdle: boolean): void {
    const nowMs = this.clock.monotonicMs()
    this.#idleSinceMs = isIdle ? (this.#idleSinceMs ?? nowMs) : undefined
    if (this.#idleSinceMs === undefined || nowMs - this.#idleSinceMs < this.intervalMs) return
    const duration = Math.round(nowMs - this.#idleSinceMs)
    this.#idleSinceMs = nowMs
    this.events.emitSoon("consumer.fetch_start", { nodeId })
    this.events.emitSoon("consumer.fetch", { numberOfBatches: 0, duration, nodeId })
  }
}
