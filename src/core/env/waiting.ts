/** Pauses, waits with a time limit, and calculates the growing pauses between attempts. */
import type { Random, Timers } from "./env.js"

type Delays = Pick<Timers, "after">

export interface Deferred {
  readonly promise: Promise<void>
  resolve(): void
}

export const deferred = (): Deferred => Promise.withResolvers<void>()

/** Resolves after the time, or as soon as the signal is aborted. */
export function pause(timers: Delays, ms: number, signal?: AbortSignal): Promise<void> {
  if (signal?.aborted) return Promise.resolve()
  return new Promise((resolve) => {
    const end = (): void => {
      timer.cancel()
      signal?.removeEventListener("abort", end)
      resolve()
    }
    const timer = timers.after(ms, signal === undefined ? resolve : end)
    signal?.addEventListener("abort", end)
  })
}

/** Settles as the work does, or resolves with undefined when the time is over. */
export async function resultWithin<T>(timers: Delays, ms: number, work: Promise<T>): Promise<T | undefined> {
  const late = deferred()
  const timer = timers.after(ms, late.resolve)
  try {
    return await Promise.race([work, late.promise as Promise<undefined>])
  } finally {
    timer.cancel()
  }
}

/** Resolves when the work has ended, with or without an error, or when the time is over. */
export const within = (timers: Delays, ms: number, work: Promise<unknown>): Promise<void> =>
  resultWithin(timers, ms, work.then(ignore, ignore))

const ignore = (): void => {}

/** Pauses that can be ended together, such as those of the loops of one owner. */
export class Pauses {
  readonly #ends = new Set<() => void>()
  #isOver = false

  constructor(private readonly timers: Delays) {}

  get isOver(): boolean {
    return this.#isOver
  }

  /** Resolves after this time, at `wake`, or at `end`. */
  async pause(ms: number): Promise<void> {
    if (this.#isOver) return
    const { promise, resolve } = deferred()
    const timer = this.timers.after(ms, resolve)
    this.#ends.add(resolve)
    await promise
    this.#ends.delete(resolve)
    timer.cancel()
  }

  wake(): void {
    for (const resolve of this.#ends) resolve()
  }

  /** Later pauses end at once too. */
  end(): void {
    this.#isOver = true
    this.wake()
  }
}

/** Keeps the factor finite: 0 times infinity is not a number. */
const doublingsMax = 40

/**
 * Returns the pause after this number of failures in a row: `firstMs` after one, then twice as long each time, and
 * never more than `maxMs`. With `random` it varies by 20 %, as in Kafka, so that clients do not retry together.
 */
export function backoffMs(failures: number, firstMs: number, maxMs: number, random?: Pick<Random, "int">): number {
  const ms = Math.min(maxMs, firstMs * 2 ** Math.min(doublingsMax, failures - 1))
  return random === undefined ? ms : Math.min(maxMs, Math.round(ms * (0.8 + random.int(401) / 1000)))
}
