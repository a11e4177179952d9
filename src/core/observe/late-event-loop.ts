/** Tells when the event loop of a node is late for most of the time. A single long stall does not count. */
import type { Clock } from "../env/env.js"
import type { Condition } from "./conditions.js"

/** After this time a delay has a third of its weight. */
const memoryMs = 30_000
const countedStallMsMax = 5000
/** Shares of the time. A level ends only well below its start. */
const levels = [
  { level: "reached", from: 0.9, until: 0.7 },
  { level: "near", from: 0.5, until: 0.3 },
] as const

export class LateEventLoop {
  totalMs = 0
  #share = 0
  #updatedMs = 0
  /** Index in `levels`. -1: none. */
  #level = -1

  constructor(private readonly clock: Clock) {}

  /** The last `lateMs` were lost. */
  add(lateMs: number): void {
    const nowMs = this.clock.monotonicMs()
    this.totalMs += lateMs
    this.#share *= Math.exp((this.#updatedMs - nowMs) / memoryMs)
    this.#share += 1 - Math.exp(-Math.min(lateMs, countedStallMsMax) / memoryMs)
    this.#updatedMs = nowMs
    const before = this.#level
    this.#level = levels.findIndex(
      ({ from, until }, index) => this.#share >= (before >= 0 && index >= before ? until : from),
    )
  }

  *conditions(): Iterable<Condition> {
    this.add(0)
    if (this.#level < 0) return
    yield {
      kind: "event-loop",
      level: levels[this.#level]!.level,
      text: `the event loop is late for ${Math.round(100 * this.#share)} % of the time, so all requests wait`,
      remedy:
        "if the node has idle cores, raise ottla.node.brokers, because a broker uses one core; otherwise give the node more processor time or memory, set quotas, or move partitions to other brokers",
    }
  }
}
