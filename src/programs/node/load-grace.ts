/**
 * Computes how much longer commits may wait for this broker before it counts as slow, because it is busy, or has just
 * started or taken over. Its heartbeat reports that.
 */
import { graceMsMax } from "../../core/base/thresholds.js"
import type { Clock } from "../../core/env/env.js"

/**
 * Code is not compiled and caches are empty during this time after the start. The grace falls in its second half: a
 * report has the waits of the last seconds, which a sudden end would count without their grace.
 */
export const warmUpMs = 20_000
export const warmUpGraceMs = 1200
/** A new leader loads groups, transactions and queues. */
export const takeOverMs = 5000
const graceMsPerMegabytePerSecond = 8
/** After this time a load has a third of its weight. */
const memoryMs = 2000

export class LoadGrace {
  #servingSinceMs = Number.POSITIVE_INFINITY
  #bytes = 0
  #measuredMs: number
  #bytesPerSecond = 0

  /** `bytesSoFar` returns the work of the broker since its start, in bytes. */
  constructor(
    private readonly clock: Clock,
    private readonly bytesSoFar: () => number,
  ) {
    this.#measuredMs = clock.monotonicMs()
  }

  onServing(): void {
    this.#servingSinceMs = Math.min(this.#servingSinceMs, this.clock.monotonicMs())
  }

  /** A higher load counts at once, and a lower one gradually. `gainedMs`: when the broker last got a leadership. */
  measure(gainedMs = Number.NEGATIVE_INFINITY): number {
    const [nowMs, bytes] = [this.clock.monotonicMs(), this.bytesSoFar()]
    const passedMs = nowMs - this.#measuredMs
    const newBytesPerSecond = (1000 * (bytes - this.#bytes)) / Math.max(passedMs, memoryMs / 4)
    this.#bytesPerSecond = Math.max(newBytesPerSecond, this.#bytesPerSecond * Math.exp(-passedMs / memoryMs))
    this.#bytes = bytes
    this.#measuredMs = nowMs
    const coldMs = warmUpGraceMs * Math.min(1, 2 * (1 - (nowMs - this.#servingSinceMs) / warmUpMs))
    const busyMs = Math.min(graceMsMax, (this.#bytesPerSecond / 1e6) * graceMsPerMegabytePerSecond)
    return Math.round(Math.max(coldMs, nowMs - gainedMs < takeOverMs ? graceMsMax : busyMs))
  }
}
