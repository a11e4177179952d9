/**
 * Finds brokers whose wall clock differs from those of most machines.
 *
 * Stores the last wall time that each broker reported, relative to the monotonic clock of this controller, and compares
 * it with the median of the machines. Logs nothing. The controller cannot know which clock is right: if most clocks are
 * behind, it reports the correct ones as ahead. With only two machines, the one that is ahead is reported, because it
 * would delete records too early. A broker whose clock is behind deletes records late, which loses nothing.
 */
import type { BrokerId } from "../../../core/base/ids.js"
import { clockSkewMsMax } from "../../../core/base/thresholds.js"

/** Older reports do not count. */
export const clockKnownForMs = 300_000

export class BrokerClocks {
  /** For each broker: the reported wall time minus the monotonic time here, and the time of the report. */
  readonly #reports = new Map<
    BrokerId,
    { readonly machine: string; readonly offsetMs: number; readonly atMs: number }
  >()
  /** All offsets, and so their median, are between these. If they are close, the median need not be computed. */
  #leastMs = Number.POSITIVE_INFINITY
  #mostMs = Number.NEGATIVE_INFINITY

  /**
   * Stores the time that a broker reports. Returns by how much it is ahead of the median (negative: behind), or 0 if
   * they agree.
   */
  reported(brokerId: BrokerId, wallMs: number, nowMs: number, machine: string = String(brokerId)): number {
    const offsetMs = wallMs - nowMs
    const isKnown = this.#reports.has(brokerId)
    this.#reports.set(brokerId, { machine, offsetMs, atMs: nowMs })
    this.#leastMs = Math.min(this.#leastMs, offsetMs)
    this.#mostMs = Math.max(this.#mostMs, offsetMs)
    if (isKnown && this.#mostMs - this.#leastMs <= clockSkewMsMax) return 0
    this.#forget(nowMs)
    const reports = [...this.#reports.values()].sort((a, b) => a.atMs - b.atMs)
    this.#leastMs = Math.min(...reports.map((each) => each.offsetMs))
    this.#mostMs = Math.max(...reports.map((each) => each.offsetMs))
    // The last report of each machine counts.
    const offsets = [...new Map(reports.map((each) => [each.machine, each.offsetMs])).values()].sort((a, b) => a - b)
    const aheadMs = offsetMs - offsets[(offsets.length - 1) >> 1]!
    return Math.abs(aheadMs) > clockSkewMsMax ? Math.round(aheadMs) : 0
  }

  /** By how much each broker's clock is ahead of the slowest one. */
  differences(nowMs: number): { readonly brokerId: BrokerId; readonly aheadMs: number }[] {
    this.#forget(nowMs)
    const least = Math.min(...[...this.#reports.values()].map(({ offsetMs }) => offsetMs))
    return [...this.#reports].map(([brokerId, { offsetMs }]) => ({ brokerId, aheadMs: Math.round(offsetMs - least) }))
  }

  #forget(nowMs: number): void {
    for (const [id, { atMs }] of this.#reports) if (nowMs - atMs > clockKnownForMs) this.#reports.delete(id)
  }
}
