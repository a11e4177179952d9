/**
 * Chooses the waiting records that return to the window when they are due.
 *
 * The window delivers its lowest offset first, so records that wait again and again would keep all later ones out.
 * Therefore due records go round by their offsets, and in a queue they take turns with new records.
 */
import type { Offset } from "../../core/base/ids.js"
import type { StateBatch } from "./state-client.js"
import { countOf, type WaitingRecords } from "./waiting-records.js"

/** Due records can be this many deliveries ahead of new ones that wait. */
export const dueLeadMax = 64
/** So many return at once while no new record waits. It is also the lead that new records can have. */
const dueTurnMax = 1000
/** The lower offsets of a new round pass the returned records that are still available, but only so often. */
const passingRoundsMax = 1

export interface WindowState {
  /** The lowest offset that is available, unread or new. */
  readonly next: Offset
  readonly hasAvailable: boolean
  /** The log has records that the window may still read. */
  readonly hasUnread: boolean
}

export class DueTurns {
  /** Returned records minus the new ones that were acquired since. */
  #lead = 0
  #hasNew = false
  /** The highest offset that has returned and may still be available. */
  #last = -1
  #passingRounds = 0
  /** The round continues here. Its end is fixed, because otherwise a growing backlog would never let it begin again. */
  #from: Offset = 0
  #end: Offset = 0

  constructor(private readonly waiting: WaitingRecords) {}

  newAcquired(count: number): void {
    this.#lead = Math.max(dueLeadMax - dueTurnMax, this.#lead - count)
  }

  /** Removes and returns at most `max` due records. There are none while others have their turn. */
  take(wallMs: number, max: number, { next, hasAvailable, hasUnread }: WindowState): StateBatch[] {
    const isOver = next > this.#last
    this.#hasNew = hasUnread || (isOver ? hasAvailable : this.#hasNew)
    if (isOver) {
      this.#last = -1
      this.#passingRounds = 0
      this.#lead = Math.min(this.#lead, this.#hasNew ? dueLeadMax : 0)
    }
    const room = Math.min(max, (this.#hasNew ? dueLeadMax : dueTurnMax) - this.#lead)
    const lead = this.#lead
    const taken = this.#continueRound(wallMs, room, this.#from)
    const left = room - (this.#lead - lead)
    if (left <= 0 || this.waiting.dueMs > wallMs || this.#passingRounds === passingRoundsMax) return taken
    this.#end = Math.max(this.#end, next)
    const passing = this.#continueRound(wallMs, left, 0)
    if (!isOver && passing.length > 0) this.#passingRounds++
    return [...taken, ...passing]
  }

  #continueRound(wallMs: number, max: number, from: Offset): StateBatch[] {
    const taken = max > 0 ? this.waiting.takeDue(wallMs, max, from, this.#end) : []
    for (const batch of taken) {
      this.#lead += countOf(batch)
      this.#from = batch.lastOffset + 1
      this.#last = Math.max(this.#last, batch.lastOffset)
    }
    return taken
  }
}
