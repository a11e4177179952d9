/**
 * Watches the time of a member's locks: renews those that are kept, ends those that are over, and holds records until
 * a delay has passed.
 *
 * One timer serves all locks. Only a held record has a timer of its own.
 */
import type { Env, Timer } from "../../core/env/env.js"
import { Ack, type AckListener, type Lock } from "./lock.js"

/** Longest time for which a record is held. */
export const holdMsMax = 86_400_000
/** A member that holds this number of records, or of bytes, fetches no more records. */
const heldMax = 10_000
const heldBytesMax = 64 << 20
/** Locks are checked this often within their duration. */
const checksPerLock = 6
/** A kept lock is renewed when no more than this part of its duration is left. */
const renewedBelow = 2 / 3

/** In a queue, a worker must claim its jobs soon after a new connection or leader. So it checks this often. */
const claimCheckMs = 1_000

export interface KeeperHost {
  readonly env: Env
  readonly lockMs: number
  locks(): Iterable<Lock>
  /** Checks the sessions that have sent no fetch since this time. */
  probe(sinceMs: number): void
  stir(): void
}

export class LockKeeper {
  /** The functions that end the holds. */
  readonly #held = new Set<() => void>()
  #heldBytes = 0
  /** The end of the last delay that the member has given to a broker. */
  #delayedUntilMs = Number.NEGATIVE_INFINITY
  #timer: Timer | undefined
  #isClosed = false

  constructor(private readonly host: KeeperHost) {}

  /** Number of further records that can be held. */
  get room(): number {
    return this.#heldBytes >= heldBytesMax ? 0 : heldMax - this.#held.size
  }

  get isHolding(): boolean {
    return this.#held.size > 0 || this.host.env.clock.monotonicMs() < this.#delayedUntilMs
  }

  /** There are new locks. */
  watch(): void {
    if (this.#timer === undefined && !this.#isClosed) this.#checkAfter(claimCheckMs)
  }

  #checkAfter(delayMs: number): void {
    const { env, lockMs } = this.host
    this.#timer = env.timers.after(Math.ceil(Math.min(delayMs, claimCheckMs, lockMs / checksPerLock)), () =>
      this.#check(),
    )
  }

  #check(): void {
    const { env, lockMs } = this.host
    const nowMs = env.clock.monotonicMs()
    let firstEndMs = Number.POSITIVE_INFINITY
    let hasQueue = false
    for (const lock of this.host.locks()) {
      const { isQueue } = lock.partition
      hasQueue ||= isQueue
      const leftMs = lock.endMs - nowMs
      if (leftMs > 0) firstEndMs = Math.min(firstEndMs, lock.endMs)
      else if (lock.awaitsResult) firstEndMs = Math.min(firstEndMs, nowMs + lockMs)
      else lock.lose(`its ${lockMs} ms are over (share.record.lock.duration.ms of the group)`)
      const dueBelowMs = Math.max(lockMs * renewedBelow, isQueue ? lockMs - claimCheckMs / 2 : 0)
      const isDue = leftMs <= dueBelowMs && lock.sent === undefined
      if (isDue && lock.isKept && !lock.isSettled) lock.acknowledge(Ack.renew)
    }
    if (hasQueue) this.host.probe(nowMs - claimCheckMs / 2)
    this.#timer = undefined
    if (firstEndMs < Number.POSITIVE_INFINITY) this.#checkAfter(firstEndMs - nowMs)
  }

  /** Keeps the lock. Calls `then` after the delay, when the lock is lost, or when the member closes. */
  hold(lock: Lock, delayMs: number, bytes: number, then: () => void): void {
    if (this.#isClosed || lock.lost !== undefined) {
      then()
      return
    }
    const { onLost } = lock
    const end = () => {
      if (!this.#held.delete(end)) return
      timer.cancel()
      this.#heldBytes -= bytes
      lock.isKept = false
      then()
      this.host.stir()
    }
    const timer = this.host.env.timers.after(delayMs, end)
    this.#held.add(end)
    this.#heldBytes += bytes
    lock.isKept = true
    lock.onLost = (error) => {
      onLost?.(error)
      end()
    }
  }

  /** The broker of a queue stores the delay. Otherwise the member holds the record, for at most `holdMsMax`. */
  releaseAfter(lock: Lock, delayMs: number, listeners?: readonly AckListener[], type: Ack = Ack.release): void {
    const release = (): void => lock.acknowledge(type, listeners)
    if (lock.partition.isQueue) {
      lock.delayMs = Math.min(delayMs, Number.MAX_SAFE_INTEGER)
      this.#delayedUntilMs = Math.max(this.#delayedUntilMs, this.host.env.clock.monotonicMs() + delayMs)
      release()
    } else this.hold(lock, Math.min(delayMs, holdMsMax), 0, release)
  }

  /** Ends all holds. */
  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
    for (const end of [...this.#held]) end()
  }
}
