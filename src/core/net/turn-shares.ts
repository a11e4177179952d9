/**
 * Limits the records that the connections of a server add in one turn of the event loop.
 *
 * Each connection has a share in each round. Within its share, a request starts at once, so a light client never waits
 * for heavy ones. Beyond it, a request starts only while the turn has room, and otherwise its connection waits in a
 * queue. A round ends when all connections in that queue have had their share.
 */
import type { Timers } from "../env/env.js"

export const shareBytes = 16 * 1024
/** About a millisecond of work. */
export const turnBytesMax = 128 * 1024
/** Any request takes as long as this number of further bytes. */
export const requestCostBytes = 2048

export interface Share {
  /** `usedBytes` belongs to this round. */
  round: number
  usedBytes: number
  isWaiting: boolean
  /** Starts the requests that have waited. It must not throw. */
  readonly resume: () => void
}

export class TurnShares {
  readonly #waiting: Share[] = []
  #round = 0
  #leftInRound = 0
  /** It has waited, so its request may be larger than a share. */
  #resumed: Share | undefined
  /** Counts across turns until it reaches its limit, so that a quiet server needs no timer for each turn. */
  #turnBytes = 0

  constructor(private readonly timers: Pick<Timers, "soon">) {}

  /** Whether a request may start now. If not, `resume` follows. */
  admit(share: Share, bytes: number): boolean {
    if (share.isWaiting) return false
    if (share.round !== this.#round) this.#renew(share)
    const hasRoom = this.#turnBytes < turnBytesMax
    const isBeyond = share.usedBytes >= shareBytes || (bytes > shareBytes && share !== this.#resumed)
    if (isBeyond && (!hasRoom || this.#waiting.length > 0)) {
      share.isWaiting = true
      this.#waiting.push(share)
      return false
    }
    share.usedBytes += bytes + requestCostBytes
    this.#turnBytes += bytes + requestCostBytes
    if (hasRoom && this.#turnBytes >= turnBytesMax) this.timers.soon(this.#nextTurn)
    return true
  }

  #renew(share: Share): void {
    share.round = this.#round
    share.usedBytes = 0
  }

  readonly #nextTurn = (): void => {
    this.#turnBytes = 0
    if (this.#waiting.length === 0) this.#round++
    while (this.#waiting.length > 0 && this.#turnBytes < turnBytesMax) {
      if (this.#leftInRound === 0) {
        this.#round++
        this.#leftInRound = this.#waiting.length
      }
      this.#leftInRound--
      const share = this.#waiting.shift()!
      share.isWaiting = false
      this.#renew(share)
      this.#resumed = share
      share.resume()
      this.#resumed = undefined
    }
  }
}
