/**
 * Decides whether a leader should give its leadership to another voter because its disk hangs or is slower than the
 * disks of the others.
 *
 * It measures how long the leader's disk has not completed a write, and how much later than a majority of the others
 * the leader has the records on its disk. If all disks are slow, no other leader would be better. So the leader stays
 * unless the others have the records earlier.
 */
import type { Offset } from "../../core/base/ids.js"
import type { LogView } from "./log-view.js"

/**
 * A leader hands over if nothing was written to its disk for this long although something should be, and the others
 * have all records that they can get.
 */
export const diskStallMs = 1500
/** A leader counts as late if it has records this much later than a majority of the others. */
export const diskLateMs = 50
/** A leader that is late each time for this long hands over. */
export const diskLateForMs = 2000
export const diskLateTimesMin = 3
/**
 * After a handover without an improvement, the next one waits twice as long, at most doubled this number of times.
 * Every disk may be slow.
 */
const patienceDoublingsMax = 6
/** Pause before the positions of the others are compared again. */
const lookAgainMs = 100
/** Remembered positions of the others that this node has not reached, with their times. */
const marksMax = 64

interface Mark {
  readonly offset: Offset
  readonly reachedMs: number
}

export class DiskPace {
  /** Since when nothing has been written although something should be. Undefined: there is nothing to write. */
  #waitingSinceMs: number | undefined
  #flushedOffset: Offset = -1
  #othersOffset: Offset = -1
  #marks: Mark[] = []
  #lateSinceMs: number | undefined
  #lateTimes = 0
  #updatedMs = 0
  /** Since when each check has found that the disk seems to hang. */
  #stalledSeenMs: number | undefined
  /** Number of handovers since the disk was last fast. */
  #handedOver = 0

  /**
   * To be called when this node's log or the others may have changed. `othersOffset`: what a majority without this node
   * has. -1: the others are no majority. Returns true if this leader should hand over.
   */
  update(log: LogView, othersOffset: Offset, nowMs: number): boolean {
    this.#takeIn(log, nowMs)
    this.#compare(log.flushedOffset, othersOffset, nowMs)
    if (othersOffset < 0) return false
    return this.#isStalled(log, othersOffset, nowMs) || this.#isLate(nowMs)
  }

  /**
   * Needs two checks with time between them. A process that was paused may get messages of the others before the
   * results of its disk, and has these at the second check.
   */
  #isStalled(log: LogView, othersOffset: Offset, nowMs: number): boolean {
    const waitedMs = this.#waitingSinceMs === undefined ? 0 : nowMs - this.#waitingSinceMs
    const stallMs = diskStallMs * this.#patience
    // Asking for the state of the disk costs more than comparing offsets.
    if (waitedMs < stallMs - lookAgainMs && nowMs < this.#updatedMs) return false
    this.#updatedMs = nowMs + lookAgainMs
    const stalledMs = Math.max(waitedMs, log.diskStalledMs)
    if (stalledMs < stallMs - lookAgainMs || othersOffset < Math.min(log.writtenOffset, log.flushedOffset + 1)) {
      this.#stalledSeenMs = undefined
      return false
    }
    this.#stalledSeenMs ??= nowMs
    return stalledMs >= stallMs && nowMs - this.#stalledSeenMs >= lookAgainMs / 2
  }

  /** When to check if nothing changes before. */
  get nextLookMs(): number {
    if (this.#waitingSinceMs === undefined) return Number.POSITIVE_INFINITY
    return Math.max(this.#waitingSinceMs + diskStallMs * this.#patience - lookAgainMs, this.#updatedMs)
  }

  /** A leadership begins: earlier measurements do not count. */
  begin(): void {
    this.#othersOffset = -1
    this.#marks = []
    this.#lateSinceMs = undefined
    this.#lateTimes = 0
    this.#updatedMs = 0
    this.#stalledSeenMs = undefined
  }

  handedOver(): void {
    this.#handedOver = Math.min(patienceDoublingsMax, this.#handedOver + 1)
  }

  get #patience(): number {
    return 2 ** this.#handedOver
  }

  /** Done in every role: a disk that is fast again starts without penalty. */
  #takeIn({ flushedOffset, logEndOffset }: LogView, nowMs: number): void {
    const hasMoved = flushedOffset !== this.#flushedOffset
    this.#flushedOffset = flushedOffset
    if (hasMoved && this.#waitingSinceMs !== undefined && nowMs - this.#waitingSinceMs < diskLateMs)
      this.#handedOver = 0
    if (flushedOffset >= logEndOffset) this.#waitingSinceMs = undefined
    else if (hasMoved || this.#waitingSinceMs === undefined) this.#waitingSinceMs = nowMs
  }

  #compare(flushedOffset: Offset, othersOffset: Offset, nowMs: number): void {
    let reached: Mark | undefined
    while (this.#marks.length > 0 && this.#marks[0]!.offset <= flushedOffset) reached = this.#marks.shift()
    if (reached !== undefined) this.#wasLateBy(nowMs - reached.reachedMs, nowMs)
    if (othersOffset <= this.#othersOffset) return
    this.#othersOffset = othersOffset
    // This node had the records before the others.
    if (othersOffset <= flushedOffset) this.#wasInTime()
    // If there is no room, the new mark is ignored: the earlier ones are enough to measure the delay.
    else if (this.#marks.length < marksMax) this.#marks.push({ offset: othersOffset, reachedMs: nowMs })
  }

  #wasLateBy(ms: number, nowMs: number): void {
    if (ms < diskLateMs) {
      this.#wasInTime()
      return
    }
    this.#lateSinceMs ??= nowMs
    this.#lateTimes++
  }

  #wasInTime(): void {
    this.#lateSinceMs = undefined
    this.#lateTimes = 0
  }

  #isLate(nowMs: number): boolean {
    return (
      this.#lateSinceMs !== undefined &&
      this.#lateTimes >= diskLateTimesMin &&
      nowMs - this.#lateSinceMs >= diskLateForMs * this.#patience
    )
  }
}
