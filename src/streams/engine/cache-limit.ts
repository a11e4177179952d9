/**
 * Limits the caches of a task, so that the operators behind them finish a flush in about a second.
 *
 * A commit waits for the flush. With slow functions behind a full cache, each transaction would time out.
 */
const flushMsMax = 1000
/** About 16 small updates. */
const bytesMin = 4096
const growthMax = 4

export class CacheLimit {
  bytes = bytesMin
  #flush: { readonly bytes: number; readonly startMs: number } | undefined

  started(bytes: number, nowMs: number): void {
    if (bytes > 0) this.#flush ??= { bytes, startMs: nowMs }
  }

  /** The updates are processed, except for those whose asynchronous functions already run. */
  finished(nowMs: number): void {
    if (this.#flush === undefined) return
    const { bytes, startMs } = this.#flush
    this.#flush = undefined
    const inTime = (bytes * flushMsMax) / Math.max(0, nowMs - startMs)
    this.bytes = Math.max(bytesMin, Math.min(inTime, Math.max(this.bytes, bytes * growthMax)))
  }
}
