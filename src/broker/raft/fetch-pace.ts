/**
 * Decides when a follower of the quorum sends its next fetch, and which responses still count.
 *
 * One request is in flight at a time. The next one follows at once, or after a pause that grows with each failure. The
 * pause also grows if the follower cannot use the responses. When the role of the node changes, responses to earlier
 * requests do not count any more.
 */
import { type RequestFailure, retryDelayMs } from "./requests.js"

/** Ten seconds with the default settings. */
const uselessDoublingsMax = 9

export class FetchPace {
  #isInFlight = false
  #nextMs = 0
  #failures = 0
  #useless = 0
  #round = 0
  #isHeard = false

  constructor(private readonly retryBackoffMs: number) {}

  get round(): number {
    return this.#round
  }

  /** When the next request may be sent if none is in flight. */
  get nextMs(): number {
    return this.#nextMs
  }

  get isInFlight(): boolean {
    return this.#isInFlight
  }

  /** The last request had a response, so the next one may wait at the leader. */
  get isHeard(): boolean {
    return this.#isHeard
  }

  /** The role of this node changes. */
  restart(): void {
    this.#round++
    this.#isInFlight = false
    this.#nextMs = 0
    this.#failures = 0
    this.#useless = 0
    this.#isHeard = false
  }

  sent(): void {
    this.#isInFlight = true
  }

  answered(nowMs: number): void {
    this.#isInFlight = false
    this.#nextMs = nowMs
    this.#failures = 0
    this.#isHeard = true
  }

  /** The response was useful. */
  wasOfUse(): void {
    this.#useless = 0
  }

  /**
   * This node cannot use the response, and the next one will probably be the same. The pause grows longer than after a
   * failure.
   */
  wasOfNoUse(nowMs: number): void {
    this.#useless++
    this.#nextMs = nowMs + this.retryBackoffMs * 2 ** Math.min(this.#useless, uselessDoublingsMax)
    this.#isHeard = false
  }

  /** The request failed. */
  failed(reason: RequestFailure, nowMs: number): void {
    this.#failures++
    this.#isInFlight = false
    this.#nextMs = nowMs + retryDelayMs(reason, this.#failures, this.retryBackoffMs)
    this.#isHeard = false
  }
}
