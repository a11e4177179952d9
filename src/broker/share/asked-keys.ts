/**
 * Collects the keys that waiters ask for and that only the log knows, so that one read serves them all. It keeps what
 * the read has found until the waiters ask again.
 *
 * While it is full, further keys are not noted. An answered key gives way to them, so all keys get their turn.
 */
import type { Clock } from "../../core/env/env.js"
import { type BudgetShare, bytesPerJob } from "./job-budget.js"

/** The keys of one holder: this share of its limit, and at least `askedKeysMin`. */
const askedShare = 1 / 8
export const askedKeysMin = 256
/** Then the waiter of a key that was read is taken for gone. */
export const unansweredMsMax = 10_000

export class AskedKeys<Found> {
  #wanted = new Set<string>()
  #reading: ReadonlySet<string> = new Set()
  /** Both have the oldest key first. */
  readonly #unanswered = new Map<string, { readonly found: Found; readonly readMs: number }>()
  readonly #answered = new Map<string, Found>()

  constructor(
    private readonly clock: Pick<Clock, "monotonicMs">,
    private readonly share: Pick<BudgetShare, "limit">,
  ) {}

  get hasWanted(): boolean {
    return this.#wanted.size > 0
  }

  /** Undefined: it is not read. */
  found(name: string): Found | undefined {
    return this.#answered.get(name) ?? this.#unanswered.get(name)?.found
  }

  /** It is read, and its waiter has still to ask. */
  isAwaited(name: string): boolean {
    return this.clock.monotonicMs() < (this.#unanswered.get(name)?.readMs ?? -Infinity) + unansweredMsMax
  }

  /** Undefined: the question must be repeated after a read. */
  ask(name: string): Found | undefined {
    const found = this.found(name)
    if (found === undefined) this.#want(name)
    else if (this.#unanswered.delete(name)) this.#answered.set(name, found)
    return found
  }

  /** Returns the keys for the next read. */
  beginRead(): ReadonlySet<string> {
    this.#reading = this.#wanted
    this.#wanted = new Set()
    return this.#reading
  }

  /** `foundOf` returns undefined for a key that the read has left out. */
  endRead(foundOf: (name: string) => Found | undefined): void {
    const readMs = this.clock.monotonicMs()
    for (const name of this.#reading) {
      const found = foundOf(name)
      if (found !== undefined) this.#unanswered.set(name, { found, readMs })
    }
    this.#reading = new Set()
  }

  forget(name: string): void {
    if (!this.#answered.delete(name)) this.#unanswered.delete(name)
  }

  /** Also ends a read without a result. */
  clear(): void {
    this.#wanted.clear()
    this.#reading = new Set()
    this.#unanswered.clear()
    this.#answered.clear()
  }

  #want(name: string): void {
    if (this.#wanted.has(name) || this.#reading.has(name)) return
    const max = Math.max(askedKeysMin, (this.share.limit * askedShare) / bytesPerJob)
    if (this.#wanted.size + this.#reading.size + this.#unanswered.size + this.#answered.size >= max) {
      const oldest = this.#answered.keys().next().value ?? this.#unanswered.keys().next().value
      if (oldest === undefined || this.isAwaited(oldest)) return
      this.forget(oldest)
    }
    this.#wanted.add(name)
  }
}
