/** The retry options of kafkajs. For requests, Ottla's client uses only `initialRetryTime` and `maxRetryTime`. */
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
