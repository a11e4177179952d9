/**
 * Remembers where the last reads of a log ended in its files, so that sequential readers need no search.
 *
 * A position is a boundary of a batch whose header was read. The next read checks the header there again. Every
 * removal of bytes from the log clears all positions.
 */
import type { Segment } from "../segment/segment.js"

/** Sequential readers of old records per log. The least recently remembered one is removed first. */
export const readPositionsMax = 32

interface ReadPosition {
  readonly segment: Segment
  readonly position: number
  readonly batchBytes: number
}

export class ReadPositions {
  /** By the next offset of the reader, in the order in which they were remembered. */
  readonly #positions = new Map<number, ReadPosition>()
  #generation = 0

  /** To be read before a read, for `remember` after it: a position from before a truncation is invalid after it. */
  get generation(): number {
    return this.#generation
  }

  get size(): number {
    return this.#positions.size
  }

  /** Position in `segment` of the batch with `offset`. Undefined: no reader stopped there. */
  find(segment: Segment, offset: number): number | undefined {
    if (offset === segment.baseOffset) return 0
    const known = this.#positions.get(offset)
    return known?.segment === segment ? known.position : undefined
  }

  /** Size of the batch with `offset`. 0: it is not known. */
  batchBytes(segment: Segment | undefined, offset: number): number {
    const known = this.#positions.get(offset)
    return known !== undefined && known.segment === segment ? known.batchBytes : 0
  }

  remember(generation: number, segment: Segment, offset: number, position: number, batchBytes = 0): void {
    if (generation !== this.#generation) return
    this.#positions.delete(offset)
    this.#positions.set(offset, { segment, position, batchBytes })
    if (this.#positions.size <= readPositionsMax) return
    for (const oldest of this.#positions.keys()) {
      this.#positions.delete(oldest)
      return
    }
  }

  /** Batches or segments were removed: all positions are invalid. */
  clear(): void {
    this.#positions.clear()
    this.#generation++
  }
}
