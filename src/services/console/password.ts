/**
 * Verifies the password of the console and its port, and limits the rate of guesses.
 *
 * Callers behind a proxy share an address, so a ban of the address would lock them all out. Instead, the response to a
 * wrong password waits, and the right one passes at once. Only a flood of different guesses that do not wait for their
 * responses is refused, without a comparison. It cannot be told from other callers at its address, unless the proxy
 * names them in X-Forwarded-For.
 */
import { createHash, timingSafeEqual } from "node:crypto"
import type { Env } from "../../core/env/env.js"
import { pause } from "../../core/env/waiting.js"
import type { Sender } from "../../core/http/gate.js"
import { tooMany } from "../../core/http/problem.js"

/** A wrong password waits this long for each one of its address that waits, itself included. */
export const guessIntervalMs = 1000
/** Wrong passwords that wait: of a caller that a proxy names, of an address, and of all addresses. */
const guessesPerCallerMax = 10
export const guessesPerAddressMax = 50
const guessesMax = 5000

interface Guess {
  readonly digest: Uint8Array
  readonly caller: string | undefined
}

interface LoginAudit {
  loginRefused(address: string, reason: string): Promise<void>
}

const digestOf = (text: string): Uint8Array => createHash("sha256").update(text).digest()

function checkRoom(count: number, max: number): void {
  if (count >= max) throw tooMany("attempts with wrong passwords", max, "try again in a few seconds")
}

export class Password {
  readonly #digest: Uint8Array
  /** The wrong passwords that wait, by address. */
  readonly #guesses = new Map<string, Set<Guess>>()
  #count = 0

  constructor(
    private readonly env: Pick<Env, "timers" | "log">,
    password: string,
    private readonly audit: LoginAudit | undefined,
  ) {
    this.#digest = digestOf(password)
  }

  /** Errors: Problem 429. */
  async matches(given: string, { address, forwardedFor }: Pick<Sender, "address" | "forwardedFor">): Promise<boolean> {
    // A proxy appends its caller. A forged name gains nothing, because the limit of the address holds too.
    const guess: Guess = { digest: digestOf(given), caller: forwardedFor?.split(",").at(-1)?.trim() }
    const waiting = [...(this.#guesses.get(address) ?? [])]
    const own = waiting.filter(({ caller }) => caller !== undefined && caller === guess.caller)
    checkRoom(own.length, guessesPerCallerMax)
    checkRoom(waiting.length, guessesPerAddressMax)
    checkRoom(this.#count, guessesMax)
    if (timingSafeEqual(guess.digest, this.#digest)) return true
    // A repetition is no guess, so programs that still have the previous password take only one place.
    if (!waiting.some(({ digest }) => timingSafeEqual(digest, guess.digest))) await this.#delay(address, guess)
    return false
  }

  async #delay(address: string, guess: Guess): Promise<void> {
    const waiting = (this.#guesses.get(address) ?? new Set()).add(guess)
    this.#guesses.set(address, waiting)
    this.#count++
    this.env.log.log("warn", "a request has a wrong password of the console", { address })
    await Promise.allSettled([
      pause(this.env.timers, waiting.size * guessIntervalMs),
      this.audit?.loginRefused(address, "the password of the console is wrong"),
    ])
    this.#count--
    waiting.delete(guess)
    if (waiting.size === 0) this.#guesses.delete(address)
  }
}
