/**
 * Decides which sealed segments keep their indexes in memory: those used most recently, up to a budget.
 *
 * Indexes of active segments are neither counted nor removed.
 */
import type { Segment } from "./segment.js"

export class IndexCache {
  readonly #segments = new Map<Segment, number>()
  #bytes = 0

  constructor(readonly budgetBytes: number) {}

  get bytes(): number {
    return this.#bytes
  }

  /** The segment's indexes were used. */
  touch(segment: Segment): void {
    // Files that are being renamed cannot be read again by their name.
    if (!segment.sealed || !segment.indexesDurable || segment.nameSuffix !== "") return
    this.#forget(segment)
    const abortedBytes = typeof segment.aborted === "object" ? segment.aborted.bytes : 0
    const bytes = (segment.offsetIndex?.bytes ?? 0) + (segment.timeIndex?.bytes ?? 0) + abortedBytes
    this.#segments.set(segment, bytes)
    this.#bytes += bytes
    for (const oldest of this.#segments.keys()) {
      if (this.#bytes <= this.budgetBytes || oldest === segment) return
      this.#forget(oldest)
      oldest.offsetIndex = undefined
      oldest.timeIndex = undefined
      if (typeof oldest.aborted === "object" && oldest.aborted.isPersisted) oldest.aborted = "in file"
    }
  }

  /** The segment was deleted, or is written to again. */
  forget(segment: Segment): void {
    this.#forget(segment)
  }

  #forget(segment: Segment): void {
    this.#bytes -= this.#segments.get(segment) ?? 0
    this.#segments.delete(segment)
  }
}
