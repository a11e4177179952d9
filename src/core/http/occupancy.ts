/**
 * Limits how many requests, streams and bytes of bodies an HTTP API holds at the same time.
 *
 * A request above a limit is refused with the time after which to try again. Nothing waits in a queue. Also counts the
 * results of lines that clients have not read: above their limit nothing is refused, but lines are read more slowly.
 */
import type { Timers } from "../env/env.js"
import { within } from "../env/waiting.js"
import { tooMany } from "./problem.js"

/** Requests in progress. */
export const requestsMax = 10_000
/** Size of the bodies of all requests in progress. */
export const bodyBytesInAllMax = 64 << 20
/** Event streams. Each may need its own consumer. */
export const streamsMaxDefault = 1_100
/**
 * Results of lines (application/x-ndjson) that clients have not read, of all requests. Above this number, lines are
 * read only as fast as results.
 */
export const unreadLinesMax = 3_000_000

export class Occupancy {
  #requests = 0
  #bodyBytes = 0
  #streams = 0
  #unreadLines = 0
  readonly #emptied: (() => void)[] = []

  constructor(
    private readonly streamsMax = streamsMaxDefault,
    private readonly bodyBytesMax: number = bodyBytesInAllMax,
    private readonly whole?: Occupancy,
  ) {}

  /** Limits for one caller, so that a slow or throttled one leaves room for others. Its use also counts here. */
  half(): Occupancy {
    return new Occupancy(this.streamsMax, this.bodyBytesMax, this)
  }

  /** The part of a limit that applies here. */
  shareOf(limit: number): number {
    return this.whole === undefined ? limit : Math.ceil(limit / 2)
  }

  /** Counts results of lines that clients have not read. Negative: they are read. */
  addUnreadLines(count: number): void {
    this.whole?.addUnreadLines(count)
    this.#unreadLines += count
  }

  get requests(): number {
    return this.#requests
  }

  get streams(): number {
    return this.#streams
  }

  get bodyBytes(): number {
    return this.#bodyBytes
  }

  get hasRoomForLines(): boolean {
    return this.#unreadLines < this.shareOf(unreadLinesMax) && this.whole?.hasRoomForLines !== false
  }

  enter(): void {
    const max = this.shareOf(requestsMax)
    if (this.#requests >= max) throw tooMany("requests", max, "try again later")
    this.whole?.enter()
    this.#requests++
  }

  leave(): void {
    this.whole?.leave()
    this.#requests--
    if (this.#requests === 0) for (const resolve of this.#emptied.splice(0)) resolve()
  }

  /** Resolves when no request is in progress, or after `waitMs`. */
  async empty(timers: Timers, waitMs: number): Promise<void> {
    if (this.#requests === 0) return
    await within(timers, waitMs, new Promise<void>((resolve) => this.#emptied.push(resolve)))
  }

  takeStream(): void {
    const max = this.shareOf(this.streamsMax)
    if (this.#streams >= max) throw tooMany("streams", max, "close unused streams")
    this.whole?.takeStream()
    this.#streams++
  }

  endStream(): void {
    this.whole?.endStream()
    this.#streams--
  }

  /** Errors: Problem 429. */
  takeBytes(bytes: number): void {
    // One body may be larger than the share.
    const max = this.#requests > 1 ? this.shareOf(this.bodyBytesMax) : this.bodyBytesMax
    if (this.#bodyBytes + bytes > max) throw tooMany("bytes of bodies", max, "try again later, or send smaller bodies")
    this.whole?.takeBytes(bytes)
    this.#bodyBytes += bytes
  }

  giveBytes(bytes: number): void {
    this.whole?.giveBytes(bytes)
    this.#bodyBytes -= bytes
  }
}
