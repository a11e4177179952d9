/** The retry options of kafkajs. For requests, Ottla's client uses only `initialRetryTime` and `maxRetryTime`. */
import type { Timers } from "../env/env.js"

export interface RetryOptions {
  /** Longest pause between two attempts, in milliseconds. Default: 30,000. */
  maxRetryTime?: number
  /** First pause in milliseconds. Default: 300. */
  initialRetryTime?: number
  /** No effect: the pauses have no random part. */
  factor?: number
  /** Each pause is longer than the previous one by this factor. Default: 2. */
  multiplier?: number
  /** Number of retries. Default: 5. */
  retries?: number
  restartOnFailure?: (error: Error) => Promise<boolean>
}

export const retriesOf = ({ retries = 5 }: RetryOptions): number => retries

/** The pause after a number of failed attempts. */
export const pauseAfterMs = (
  { initialRetryTime = 300, multiplier = 2, maxRetryTime = 30_000 }: RetryOptions,
  tries: number,
): number => Math.min(maxRetryTime, initialRetryTime * multiplier ** Math.max(0, tries - 1))

/** Resolves after the delay, or as soon as the signal is aborted. */
export function pause(timers: Pick<Timers, "after">, delayMs: number, signal: AbortSignal): Promise<void> {
  if (signal.aborted) return Promise.resolve()
  return new Promise((resolve) => {
    const end = (): void => {
      timer.cancel()
      signal.removeEventListener("abort", end)
      resolve()
    }
    const timer = timers.after(delayMs, end)
    signal.addEventListener("abort", end)
  })
}
