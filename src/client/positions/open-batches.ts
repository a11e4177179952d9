/**
 * Limits the memory of the decompressed batches in which partitions wait for their next turn.
 *
 * A closed batch must be decompressed again. So at the limit, the partitions with an open batch share the turns, and
 * the others replace them one by one, at a pace that keeps this work small.
 */
import type { Position } from "./position.js"

/** The share of `bufferBytes` above which a backlog waits for a place. All of it is the limit for other turns. */
const usualShare = 0.5
/** A batch of 1 MiB for each turn of a slow program. */
const closedBytesPerMs = (1 << 20) / 100

export const needsPlace = ({ isCompressed, openBytes }: Position): boolean => isCompressed && openBytes === 0

export class OpenBatches {
  /** In the order in which their batches were opened. */
  readonly #open = new Set<Position>()
  #bytes = 0
  #nextCloseMs = 0

  constructor(
    private readonly limits: { readonly bufferBytes: number },
    private readonly events: { closed(position: Position): void; waitsUntil(dueMs: number): void },
  ) {}

  /** See `ReadingRules.opened`. */
  readonly changed = (position: Position, addedBytes: number): void => {
    this.#bytes += addedBytes
    this.#open.delete(position)
    if (position.openBytes > 0) this.#open.add(position)
  }

  /** Whether the partition can have a regular turn now. It closes other batches for it, if that is due. */
  admits(position: Position, nowMs: number): boolean {
    const usualBytes = usualShare * this.limits.bufferBytes
    if (this.#bytes < usualBytes || !needsPlace(position)) return true
    if (nowMs < this.#nextCloseMs) {
      this.events.waitsUntil(this.#nextCloseMs)
      return false
    }
    const [oldest] = this.#open
    this.#nextCloseMs = nowMs + oldest!.openBytes / closedBytesPerMs
    this.#close(oldest!)
    return true
  }

  /** Keeps the batches of the other partitions within the limit. Call it before each turn. */
  beginTurn(position: Position): void {
    for (const other of this.#open) {
      // A single batch may have any size.
      if (this.#bytes - position.openBytes - other.openBytes < this.limits.bufferBytes) return
      if (other !== position) this.#close(other)
    }
  }

  #close(position: Position): void {
    position.closeBatch()
    this.events.closed(position)
  }
}
