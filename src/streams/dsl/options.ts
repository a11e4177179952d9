/** Declares and checks the options of operators. */
import type { Codec } from "../../client/typed/codecs.js"
import { type Duration, durationMs } from "../../client/options/duration.js"
import type { CallSettings } from "../engine/ordered-calls.js"
import { TopologyError } from "../errors.js"
import { unknownOptionIn } from "../../client/options/unknown-options.js"

export interface Named {
  /**
   * The name in metrics and errors. Stores and internal topics of the operator get it too. Their default name follows
   * from the source topic and the operators with state before them.
   */
  readonly name?: string | undefined
}

export interface CallOptions extends Named {
  /** Number of asynchronous calls at a time, in each task. Default: 16, and 1 for processors. */
  readonly concurrency?: number | undefined
  /** Time limit of an asynchronous call. Default: the option `timeout` of the application. */
  readonly timeout?: Duration | undefined
  readonly retry?:
    | {
        /** With the first one. Default: 3. */
        readonly attempts?: number | undefined
        /** Before the second attempt. It doubles up to `maxDelay`. Default: 100 ms and 1 s. */
        readonly delay?: Duration | undefined
        readonly maxDelay?: Duration | undefined
      }
    | undefined
  /** Gets the source record after the last attempt. Default: `onError` decides. */
  readonly deadLetterTopic?: string | undefined
}

/** Codecs for stores and internal topics. Default: that of the source topic while the type is the same. */
export interface Codecs<K, V> {
  readonly key?: Codec<NonNullable<K>> | undefined
  readonly value?: Codec<NonNullable<V>> | undefined
}

export interface StorageOptions {
  /** false: no changelog, so the state is lost when the task moves. */
  readonly logged?: boolean | undefined
  /** Default: the option `state` of the application. */
  readonly storage?: "memory" | "disk" | undefined
  /** Settings of the changelog topic. */
  readonly topicConfigs?: Readonly<Record<string, string>> | undefined
}

export interface TableOptions<K, V> extends Named, Codecs<K, V>, StorageOptions {
  /** The name of the store. A table with this option is always stored, and can be queried. */
  readonly store?: string | undefined
  /** Keeps earlier versions of the rows for this time, and orders updates by their timestamps. */
  readonly versioned?: Duration | undefined
}

export interface WindowedTableOptions<K, V> extends Omit<TableOptions<K, V>, "versioned"> {
  /** How long queries find a window. Default: until it is closed. */
  readonly retention?: Duration | undefined
}

export const callOptionNames = ["name", "concurrency", "timeout", "retry", "deadLetterTopic"]
export const storageOptionNames = ["logged", "storage", "topicConfigs"]
const storedNames = ["name", "store", "key", "value", ...storageOptionNames]
export const tableOptionNames = [...storedNames, "versioned"]
export const windowedTableOptionNames = [...storedNames, "retention"]

/** Errors: TopologyError. */
export function checkOptions(operator: string, options: object, known: readonly string[]): void {
  const problem = unknownOptionIn(operator, options, Object.fromEntries(known.map((name) => [name, true])))
  if (problem !== undefined) throw new TopologyError(problem)
  const { storage } = options as StorageOptions
  if (storage !== undefined) oneOf("storage", storage, ["memory", "disk"])
}

export function oneOf<T extends string>(option: string, value: T, allowed: readonly T[]): T {
  if (allowed.includes(value)) return value
  throw new TopologyError(
    `${option}: ${JSON.stringify(value)} is not one of ${allowed.map((each) => `"${each}"`).join(", ")}`,
  )
}

export function wholeNumber(option: string, value: number, min: number, max = Number.MAX_SAFE_INTEGER): number {
  if (Number.isInteger(value) && value >= min && value <= max) return value
  throw new TopologyError(`${option}: ${String(value)} is not a whole number from ${min} to ${max}`)
}

export function milliseconds(option: string, duration: Duration, min = 0): number {
  let ms: number
  try {
    ms = durationMs(duration)
  } catch {
    throw new TopologyError(
      `${option}: ${JSON.stringify(duration)} is not a duration. Write milliseconds, or text such as "5m"`,
    )
  }
  if (Number.isInteger(ms) && ms >= min) return ms
  throw new TopologyError(`${option}: ${JSON.stringify(duration)} must be whole milliseconds, at least ${min}`)
}

const concurrencyMax = 100_000

export function callSettings(options: CallOptions, defaultConcurrency: number): CallSettings {
  const {
    concurrency,
    timeout,
    deadLetterTopic,
    retry = deadLetterTopic === undefined ? undefined : { attempts: 1 },
  } = options
  if (retry !== undefined) checkOptions("retry", retry, ["attempts", "delay", "maxDelay"])
  return {
    concurrency: wholeNumber("concurrency", concurrency ?? defaultConcurrency, 1, concurrencyMax),
    timeoutMs: timeout === undefined ? undefined : milliseconds("timeout", timeout, 1),
    retry: retry && {
      attempts: wholeNumber("attempts", retry.attempts ?? 3, 1),
      delayMs: milliseconds("delay", retry.delay ?? 100),
      delayMsMax: milliseconds("maxDelay", retry.maxDelay ?? Math.max(1000, milliseconds("delay", retry.delay ?? 0))),
      deadLetterTopic,
    },
  }
}
