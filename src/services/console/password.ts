/** Verifies the password of the console, and limits how often an address can guess it. */
import { createHash, timingSafeEqual } from "node:crypto"
import type { Clock } from "../../core/env/env.js"
import { Problem } from "../../core/http/problem.js"

/** Wrong passwords in one period: of an address, and of all addresses. */
export const guessesPerAddressMax = 10
const guessesMax = 1000
export const guessPeriodMs = 60_000

const digestOf = (text: string): Uint8Array => createHash("sha256").update(text).digest()

export class Password {
  readonly #digest: Uint8Array
  /** The address of each wrong password in this period. */
  #guesses: string[] = []
  #sinceMs = Number.NEGATIVE_INFINITY

  constructor(
    private readonly clock: Clock,
    password: string,
  ) {
    this.#digest = digestOf(password)
  }

  /** Errors: Problem 429. */
  matches(given: string, address: string): boolean {
    if (this.clock.monotonicMs() - this.#sinceMs > guessPeriodMs) {
      this.#sinceMs = this.clock.monotonicMs()
      this.#guesses = []
    }
    const own = this.#guesses.filter((each) => each === address).length
    if (own >= guessesPerAddressMax || this.#guesses.length >= guessesMax) {
      const detail = "there were too many wrong passwords"
      throw new Problem({ status: 429, slug: "too-many", title: detail, detail, remedy: "try again in a minute" })
    }
    if (timingSafeEqual(digestOf(given), this.#digest)) return true
    this.#guesses.push(address)
    return false
  }
}
