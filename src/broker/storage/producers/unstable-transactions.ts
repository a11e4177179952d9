/**
 * The transactions of a log that limit its last stable offset: open ones, and those whose marker is not committed yet.
 *
 * Consumers of committed records read only up to the first record of the oldest of them.
 */
import { invariant } from "../../../core/base/assert.js"

export class UnstableTransactions {
  /** Offset of the marker by the transaction's first offset, in ascending order. -1: the transaction is open. */
  readonly #markers = new Map<number, number>()

  began(firstOffset: number): void {
    this.#markers.set(firstOffset, -1)
  }

  ended(firstOffset: number, markerOffset: number): void {
    invariant(this.#markers.has(firstOffset), "an open transaction must limit the last stable offset")
    this.#markers.set(firstOffset, markerOffset)
  }

  /** The first record of the transaction was undone. */
  undoBegin(firstOffset: number): void {
    this.#markers.delete(firstOffset)
  }

  /** The marker was undone. It was not committed, so the transaction still has its place in the order. */
  undoEnd(firstOffset: number): void {
    this.#markers.set(firstOffset, -1)
  }

  /** First offset of the oldest open transaction. -1: there is none. */
  firstOpen(): number {
    for (const [firstOffset, markerOffset] of this.#markers) if (markerOffset < 0) return firstOffset
    return -1
  }

  /** First offset of the oldest transaction that is open or whose marker is not committed. -1: there is none. */
  firstUnstable(highWatermark: number): number {
    for (const [firstOffset, markerOffset] of this.#markers) {
      if (markerOffset < 0 || markerOffset >= highWatermark) return firstOffset
      this.#markers.delete(firstOffset)
    }
    return -1
  }

  clear(): void {
    this.#markers.clear()
  }

  replaceWith(other: UnstableTransactions): void {
    this.#markers.clear()
    for (const [firstOffset, markerOffset] of other.#markers) this.#markers.set(firstOffset, markerOffset)
  }
}
