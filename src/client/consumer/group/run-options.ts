/** The options of a consumer's `run`. Checks them and adds the defaults. */
import { ConfigError } from "../../errors.js"
import type { Duration } from "../../options/duration.js"
import { durationOption } from "../../options/options.js"
import type { FailureOptions } from "./failed-records.js"
import { type OptionNames, refuseUnknownOptions } from "../../options/unknown-options.js"

export interface RunOptions extends FailureOptions {
  /** Number of handlers at the same time. Default: 8. */
  readonly concurrency?: number
  /**
   * "partition" (default): a record waits for all earlier records of its partition. "key": a record waits only for
   * earlier records with the same key.
   */
  readonly order?: "partition" | "key"
  /**
   * Time for a call of the handler. Then its `signal` aborts, and the attempt has failed with a TimeoutError.
   * Default: no limit.
   */
  readonly timeout?: Duration | undefined
  /** Ends the run without an error, when the running handlers have finished. */
  readonly signal?: AbortSignal | undefined
  /**
   * How long running handlers may continue when the run ends. Then their signals abort, and their records are read
   * again. Default: the signals abort at once, and `close` waits for 30 s.
   */
  readonly stopTimeout?: Duration | undefined
}

const consumerRunOptionNames: OptionNames<RunOptions> = {
  timeout: true,
  concurrency: true,
  retry: true,
  deadLetterTopic: true,
  signal: true,
  stopTimeout: true,
  order: true,
}

export interface CheckedRunOptions {
  readonly concurrency: number
  readonly order: "partition" | "key"
  readonly timeoutMs: number | undefined
  readonly stopMs: number | undefined
  readonly signal: AbortSignal | undefined
  readonly onFailure: FailureOptions
}

const concurrencyDefault = 8
const concurrencyMax = 10_000

/** Errors: ConfigError. */
export function checkedRunOptions(options: RunOptions): CheckedRunOptions {
  refuseUnknownOptions("a run of a consumer", options, consumerRunOptionNames)
  const { concurrency = concurrencyDefault, order = "partition", signal, timeout, stopTimeout, ...onFailure } = options
  const timeoutMs = timeout === undefined ? undefined : durationOption("timeout", timeout, 0, 1)
  const stopMs = stopTimeout === undefined ? undefined : durationOption("stopTimeout", stopTimeout, 0)
  if (!Number.isInteger(concurrency) || concurrency < 1 || concurrency > concurrencyMax)
    throw new ConfigError(`concurrency: ${concurrency} is not a whole number from 1 to ${concurrencyMax}`)
  if (order !== "partition" && order !== "key")
    throw new ConfigError(`order: "${order}" is neither "partition" nor "key"`)
  return { concurrency, order, timeoutMs, stopMs, signal, onFailure }
}
