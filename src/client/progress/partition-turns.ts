/**
 * Chooses the partition whose records the program gets next, so that no backlog keeps the others waiting.
 *
 * The partitions take turns. Those without a backlog that have got new records come between two such turns. Otherwise
 * a single record would wait for a turn of each partition with a backlog.
 */
import type { OpenBatches } from "../positions/open-batches.js"
import type { Position } from "../positions/position.js"

/** A turn ends after this number of records or this time. */
const turnRecordsMax = 500
const turnMsMax = 100

/** One turn is enough for the records that the partition is known to have. */
export const hasNoBacklog = ({ lag = 0 }: Position): boolean => lag < turnRecordsMax

const isReady = (position: Position): boolean => !position.isPaused && !position.isHeld && position.hasNext

export class PartitionTurns {
  /** The partitions that may have records, in the order of their regular turns. */
  readonly #filled = new Set<Position>()
  readonly #arrived = new Set<Position>()
  /** Those that come before the next regular turn, in reverse order. Undefined: a regular turn was the last. */
  #between: Position[] | undefined
  #current: Position | undefined
  #recordsLeft = 0
  #endMs = 0

  constructor(private readonly open: OpenBatches) {}

  /** The partitions that have records or an error for the program now. */
  *ready(): Iterable<Position> {
    for (const position of this.#filled) if (isReady(position)) yield position
  }

  /** The next turn is that of this partition. */
  putFirst(position: Position): void {
    this.#current = undefined
    this.#between = [...(this.#between ?? []), position]
  }

  /** The partition has records or an error for the program. */
  add(position: Position): void {
    this.#filled.add(position)
  }

  remove(position: Position): void {
    this.#filled.delete(position)
    this.#between = this.#between?.filter((each) => each !== position)
    this.#arrived.delete(position)
    if (this.#current === position) this.#current = undefined
  }

  /** A fetch has brought records of this partition. */
  arrived(position: Position): void {
    this.add(position)
    if (hasNoBacklog(position)) this.#arrived.add(position)
  }

  /** Returns a partition that has records. Call `took` after reading from it. */
  next(nowMs: number): Position | undefined {
    const current = this.#current
    if (current !== undefined && nowMs < this.#endMs && isReady(current)) return current
    this.#recordsLeft = turnRecordsMax
    this.#endMs = nowMs + turnMsMax
    this.#current = this.#nextWithoutBacklog() ?? this.#nextRegular(nowMs) ?? this.#nextWithoutBacklog()
    if (this.#current !== undefined) this.open.beginTurn(this.#current)
    return this.#current
  }

  took(records: number): void {
    this.#recordsLeft -= records
    if (this.#recordsLeft <= 0 || this.#current?.hasNext !== true) this.#current = undefined
  }

  #nextWithoutBacklog(): Position | undefined {
    if (this.#between === undefined && this.#arrived.size > 0) {
      this.#between = [...this.#arrived].reverse()
      this.#arrived.clear()
    }
    for (let next = this.#between?.pop(); next !== undefined; next = this.#between?.pop())
      if (isReady(next)) return next
    this.#between = undefined
    return undefined
  }

  #nextRegular(nowMs: number): Position | undefined {
    for (const next of this.#filled) {
      if (!next.hasNext) this.#filled.delete(next)
      if (!isReady(next) || this.#arrived.has(next) || !this.open.admits(next, nowMs)) continue
      this.#filled.delete(next)
      this.#filled.add(next)
      return next
    }
    return undefined
  }
}
