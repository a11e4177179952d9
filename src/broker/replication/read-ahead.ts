/**
 * Decides whether a follower sends its next fetch before its disk has the records of the last one.
 *
 * A follower that keeps up waits for the sync. Its next fetch reports the synced records and gets those that have
 * arrived at the leader since. A follower that is behind sends the next fetch at once, and waits only while
 * `readAheadBytesMax` bytes or more are not synced yet. Also has the limits for partitions that are in sync and for
 * those that are not.
 */
import type { FollowerState } from "./follower-state.js"

/** A response of at least this size shows that there are more records: the next fetch does not wait for the disk. */
export const readAheadBytesMin = 256 * 1024

/**
 * Bytes of one response for each started millisecond of the round trip to the leader. A larger response leaves the
 * processor's cache before it is checked and written. With a distant leader, the number of round trips matters more.
 */
export const responseBytesPerMs = 2 * 1024 * 1024
/** That limit does not apply after this number of slow fetches in a row, because a link can become slower. */
const slowFetchesMin = 8
const slowFetchMs = 10

/** Limits of one fetcher. */
export interface FetchPace {
  /**
   * Bytes of one response, in addition to `replica.fetch.response.max.bytes`. The broker does nothing else while it
   * checks and appends a response.
   */
  readonly responseBytesMax: number
  /**
   * Bytes that may be fetched before the disk has them. A producer that waits for one of these records waits for the
   * sync of all of them.
   */
  readonly readAheadBytesMax: number
}

/** For partitions that are in sync: producers wait for their records. */
export const inSyncPace: FetchPace = { responseBytesMax: Number.POSITIVE_INFINITY, readAheadBytesMax: 6 * 1024 * 1024 }
/**
 * For partitions that are not in sync: no producer waits for them, and large responses would delay those that are.
 * Smaller limits reduce the throughput. Larger ones only delay the syncs of other partitions.
 */
export const catchUpPace: FetchPace = { responseBytesMax: 2 * 1024 * 1024, readAheadBytesMax: 3 * 1024 * 1024 }

export class ReadAhead {
  /** Partitions with records that are not safe on this broker yet. */
  #unsafe = 0
  /** Records have become safe, and the leader has not been informed yet. */
  #hasProgress = false
  #lastResponseBytes = 0
  #aheadBytes = 0
  /** The shortest time that a fetch has taken. */
  #roundTripMs = Number.POSITIVE_INFINITY
  #slowFetches = 0

  constructor(
    private readonly pace: FetchPace,
    private readonly bytesMin: number,
    /** Whether the leader allows it; see `FetchSession.readsAhead`. */
    private readonly isAllowed: () => boolean,
  ) {}

  get hasUnsafe(): boolean {
    return this.#unsafe > 0
  }

  get hasProgress(): boolean {
    return this.#hasProgress
  }

  /** Bytes fetched since records last became safe. */
  get bytes(): number {
    return this.#aheadBytes
  }

  get responseBytesMax(): number {
    if (this.#slowFetches >= slowFetchesMin) return this.pace.responseBytesMax
    return Math.min(this.pace.responseBytesMax, (Math.floor(this.#roundTripMs) + 1) * responseBytesPerMs)
  }

  /** Whether the last response was large, and the leader allows to read ahead. */
  get isBehind(): boolean {
    return this.isAllowed() && this.#lastResponseBytes >= this.bytesMin
  }

  /** Whether another fetch is useful now, when none is in flight. */
  get mayFetch(): boolean {
    if (this.#unsafe === 0) return true
    if (!this.isAllowed()) return false
    return this.#hasProgress || (this.isBehind && this.#aheadBytes < this.pace.readAheadBytesMax)
  }

  appended(state: FollowerState, bytes: number): void {
    this.#aheadBytes += bytes
    if (state.isUnsafe || state.partition.locallySafeOffset >= state.log.logEndOffset) return
    state.isUnsafe = true
    this.#unsafe++
  }

  /** Returns true if this was the last partition with unsafe records. */
  markSafe(state: FollowerState): boolean {
    if (!state.isUnsafe) return false
    state.isUnsafe = false
    if (--this.#unsafe > 0) return false
    this.#aheadBytes = 0
    return true
  }

  progressed(): void {
    this.#hasProgress = true
    this.#aheadBytes = 0
  }

  /** A request has reported the progress. */
  onSent(): void {
    this.#hasProgress = false
  }

  onResponse(bytes: number, tookMs: number): void {
    this.#roundTripMs = Math.min(this.#roundTripMs, tookMs)
    if (bytes <= 0) return
    this.#lastResponseBytes = bytes
    if (tookMs < slowFetchMs) this.#slowFetches = 0
    // A smaller response may have waited for its records.
    else if (bytes >= responseBytesPerMs / 2) this.#slowFetches++
  }

  /** The connection or session has ended. */
  reset(): void {
    this.#roundTripMs = Number.POSITIVE_INFINITY
    this.#lastResponseBytes = this.#slowFetches = 0
  }
}
