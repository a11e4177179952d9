/**
 * Decides which partitions may be fetched within the memory for records that are read ahead.
 *
 * Neither paused partitions nor a backlog may keep the other partitions from being fetched.
 */
import { hasNoBacklog } from "../progress/partition-turns.js"
import type { Position } from "../positions/position.js"

/** While the memory stays full, partitions without a backlog are fetched at this interval. */
const reserveIntervalMs = 500
/** Their records may use this share of the memory in addition. */
const reserveShare = 0.25

interface Limits {
  readonly bufferBytes: number
  readonly partitionMaxBytes: number
}

/** The program may not read this partition for a long time. */
export const isParked = (position: Position): boolean => position.isPaused || position.isDelayed

export class ReadAhead {
  /** When `measure` must be called again. Infinite: the memory is not full. */
  reserveDueMs: number = Number.POSITIVE_INFINITY
  /** The size of the responses that the reserve allows now. 0: it is not used. */
  reserveBytes = 0
  /** Memory in addition to `bufferBytes`. */
  extraBytes = 0
  #isFull = false
  readonly #inReserve = new WeakSet<Position>()

  constructor(private readonly limits: Limits) {}

  get bufferBytes(): number {
    return this.limits.bufferBytes + this.extraBytes
  }

  get isFull(): boolean {
    return this.#isFull
  }

  /**
   * Call it before each round of `admits`. Drops records of parked partitions if they alone fill the memory.
   * `othersWait`: there are further partitions, which have no records in memory.
   */
  measure(positions: ReadonlySet<Position>, othersWait: boolean, nowMs: number): void {
    const { bufferBytes } = this
    let activeBytes = 0
    let parkedBytes = 0
    let freeReserveBytes = Math.ceil(bufferBytes * reserveShare)
    let isWanted = othersWait
    for (const position of positions.values())
      if (isParked(position)) parkedBytes += position.memoryBytes
      else if (position.hasBuffered) {
        activeBytes += position.memoryBytes
        if (this.#inReserve.has(position)) freeReserveBytes -= position.memoryBytes
      } else isWanted = true
    for (const position of positions.values()) {
      if (!isWanted || parkedBytes < bufferBytes) break
      if (!isParked(position) || !position.hasBuffered) continue
      parkedBytes -= position.memoryBytes
      position.rewind(position.offset)
    }
    this.#isFull = activeBytes + parkedBytes >= bufferBytes
    const isStarving = this.#isFull && isWanted
    const isDue = isStarving && nowMs >= this.reserveDueMs
    this.reserveBytes = isDue ? Math.max(0, freeReserveBytes) : 0
    if (isDue || !isStarving) this.reserveDueMs = Number.POSITIVE_INFINITY
    if (isStarving) this.reserveDueMs = Math.min(this.reserveDueMs, nowMs + reserveIntervalMs)
  }

  /** Returns whether the partition may be fetched now. */
  admits(position: Position): boolean {
    if (!this.#isFull) {
      this.#inReserve.delete(position)
      return position.unreadBytes < this.limits.partitionMaxBytes
    }
    if (this.reserveBytes === 0 || position.hasBuffered || !hasNoBacklog(position)) return false
    this.#inReserve.add(position)
    return true
  }
}
