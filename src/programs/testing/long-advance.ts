/**
 * Chooses the times at which a long `advance` stops to run the timers that have become due.
 *
 * Each stop runs all recurring timers of the brokers and clients, which costs tens of milliseconds of CPU. So the clock
 * stops only at a few fixed points, and where work of the tested program is due (`Timers.expectWork`).
 */

/**
 * The fixed stops, as shares of the whole time. They are dense at both ends, because the effects of an expiry, such as
 * a rebalance or the removal of files, need several rounds of timers.
 */
const fixedShares = [0.001, 0.002, 0.004, 0.03, 0.25, 0.5, 0.75, 0.99, 0.999, 1]
/** After each stop, timers run exactly for this time, so that handlers can send records and acknowledge jobs. */
export const exactNsAfterStop = 600e6
/** The clock stops this much before expected work, so that everything that was due earlier happens first. */
const beforeWorkNs = 100e6
/** After this number of stops, further ones are at least `1 / spacedStopsMax` of the whole time apart. */
export const closeStopsMax = 100
export const spacedStopsMax = 1_000

export class LongAdvance {
  /** The times at which work is due, in whole milliseconds of the world's time. */
  readonly #workMs = new Set<number>()

  expectWorkAt(dueNs: number): void {
    if (Number.isFinite(dueNs)) this.#workMs.add(Math.ceil(dueNs / 1e6))
  }

  /** Yields each stop when the one before it is complete. The last one is `endNs`. */
  *stops(nowNs: () => number, endNs: number): Generator<number> {
    const startNs = nowNs()
    const lengthNs = endNs - startNs
    const fixedNs = fixedShares.map((share) => endNs - Math.round(lengthNs * (1 - share)))
    for (let count = 0, stopNs = startNs; stopNs < endNs; count++) {
      const spaceNs = count < closeStopsMax ? 0 : Math.ceil(lengthNs / spacedStopsMax)
      const workNs = Math.max(nowNs(), stopNs + spaceNs, this.#nextWorkNs(nowNs()) - beforeWorkNs)
      stopNs = Math.min(workNs, fixedNs.find((each) => each > nowNs()) ?? endNs)
      yield stopNs
    }
  }

  #nextWorkNs(nowNs: number): number {
    let nextMs = Number.POSITIVE_INFINITY
    for (const dueMs of this.#workMs)
      if (dueMs * 1e6 <= nowNs) this.#workMs.delete(dueMs)
      else nextMs = Math.min(nextMs, dueMs)
    return nextMs * 1e6
  }
}
