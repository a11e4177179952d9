/**
 * Decides what happens to a record whose handler has thrown: another attempt after a delay, a dead letter, or the end
 * of the run.
 *
 * Invariant: a record counts as finished only after its dead letter is stored.
 * Source: the headers are those of KIP-1191, which Kafka's brokers write for share groups.
 */
import type { Env } from "../../../core/env/env.js"
import { backoffMs } from "../../../core/env/waiting.js"
import type { Cluster } from "../../cluster/cluster.js"
import { ClientError, CodecError, ConfigError, optionError } from "../../errors.js"
import { durationOption, limitOption } from "../../options/options.js"
import { eventOfLetter } from "../../producer/event-ids.js"
import type { Producer } from "../../producer/producer.js"
import type { ConsumerRecord } from "../../record.js"
import type { Duration } from "../../options/duration.js"
import { FailureLog, type Place } from "./failure-log.js"
import { causesOf, stackOf, textOf } from "./failure-text.js"
import { LetterTopics } from "./letter-topics.js"
import { type OptionNames, refuseUnknownOptions } from "../../options/unknown-options.js"

export interface RetryOptions {
  /** Number of calls of the handler for one record, including the first. Default: 5. */
  readonly attempts?: number
  /** Delay before the second attempt. It doubles each time. Default: "1s". */
  readonly delay?: Duration
  /** Longest delay. Default: "1m", or `delay` if that is longer. */
  readonly maxDelay?: Duration
  /** Whether another attempt can help against this error. Default: always. */
  readonly when?: (error: unknown, record: ConsumerRecord) => boolean
}

const retryOptionNames: OptionNames<RetryOptions> = { attempts: true, delay: true, maxDelay: true, when: true }

export interface FailureOptions {
  /** Calls the handler again if it throws. Later records with the same key, or of the same partition, wait for that. */
  readonly retry?: RetryOptions
  /** The topic for records whose last attempt has failed. Without it, such a record ends the run. */
  readonly deadLetterTopic?: string | ((record: ConsumerRecord) => string)
}

export interface FailedRecordsParts {
  readonly env: Env
  /** Undefined: the caller creates the dead-letter topic. */
  readonly cluster?: Cluster
  readonly groupId: string
  readonly topics: readonly string[]
  /** Creates a producer, which the caller closes. */
  producer(): Producer
  /** The topic through which the group gets letters from `topic` back, if it reads one. */
  retryTopicOf?(topic: string): string | undefined
}

export const headerPrefix = "__dlq.errors."
const sizeErrors: ReadonlySet<string> = new Set(["MESSAGE_TOO_LARGE", "RECORD_LIST_TOO_LARGE", "RECORD_TOO_LARGE"])

export const isTooLarge = (error: unknown): boolean => error instanceof ClientError && sizeErrors.has(error.code)

export class FailedRecords {
  readonly #attempts: number
  readonly #delayMs: number
  readonly #delayMaxMs: number
  #producer: Producer | undefined
  readonly #log: FailureLog
  readonly #letterTopics: LetterTopics | undefined

  /** Errors: ConfigError. */
  constructor(
    private readonly parts: FailedRecordsParts,
    private readonly options: FailureOptions,
  ) {
    const { retry = { attempts: 1 }, deadLetterTopic } = options
    if (typeof retry !== "object" || retry === null)
      throw new ConfigError(`retry: ${String(retry)} is not an object such as { attempts: 5 }`)
    refuseUnknownOptions("retry", retry, retryOptionNames)
    if (retry.when !== undefined && typeof retry.when !== "function")
      throw new ConfigError("retry.when: it is not a function")
    this.#attempts = limitOption("retry.attempts", retry.attempts, 5, 1)
    this.#delayMs = durationOption("retry.delay", retry.delay, 1_000)
    this.#delayMaxMs = durationOption("retry.maxDelay", retry.maxDelay, Math.max(60_000, this.#delayMs))
    if (deadLetterTopic !== undefined && typeof deadLetterTopic !== "function") this.#checked(deadLetterTopic)
    this.#log = new FailureLog(parts.env, parts.groupId)
    this.#letterTopics = parts.cluster && new LetterTopics(parts.cluster, parts.groupId, parts.topics)
  }

  /** False: the first error ends the run. */
  get handlesErrors(): boolean {
    return this.#attempts > 1 || this.options.deadLetterTopic !== undefined
  }

  #checked(topic: string): string {
    if (typeof topic !== "string" || topic === "") throw optionError("deadLetterTopic", "it is not the name of a topic")
    if (this.parts.topics.includes(topic))
      throw optionError("deadLetterTopic", `the group reads ${topic}, so a record would fail again and again`)
    return topic
  }

  /**
   * Resolves with the delay before the next attempt, or with undefined when the dead letter is stored.
   * Errors: `error` if there is no dead-letter topic; ClientError if the dead letter is not stored.
   */
  async failed(
    record: ConsumerRecord,
    error: unknown,
    attempt: number,
    context: { readonly signal: AbortSignal },
  ): Promise<number | undefined> {
    const isUndecodable = error instanceof CodecError && error.record === record
    const delayMs = isUndecodable ? undefined : this.delayAfter(record, error, attempt)
    if (delayMs === undefined) await this.setAside(record, error, attempt, context.signal)
    return delayMs
  }

  /** Returns the delay before the next attempt. Undefined: there is none. */
  delayAfter(record: ConsumerRecord, error: unknown, attempt: number): number | undefined {
    if (attempt >= this.#attempts || !(this.options.retry?.when?.(error, record) ?? true)) return undefined
    const delayMs = backoffMs(attempt, this.#delayMs, this.#delayMaxMs)
    this.warn("a handler has failed and is called again", record, error, { attempt, delayMs })
    return delayMs
  }

  /** Resolves when the dead letter is stored. Errors: as `failed`. */
  async setAside(record: ConsumerRecord, error: unknown, attempt: number, signal: AbortSignal): Promise<void> {
    const { deadLetterTopic } = this.options
    if (deadLetterTopic === undefined) throw error
    const topic = typeof deadLetterTopic === "string" ? deadLetterTopic : this.#checked(deadLetterTopic(record))
    await this.#sendDeadLetter(topic, record, error, attempt, signal)
    this.warn("a handler has failed, and its record is in the dead-letter topic", record, error, {
      attempt,
      deadLetterTopic: topic,
    })
  }

  async #sendDeadLetter(
    to: string,
    record: ConsumerRecord,
    error: unknown,
    attempts: number,
    signal: AbortSignal,
  ): Promise<void> {
    const { topic, partition, offset, key, value, headers } = record
    const producer = (this.#producer ??= this.parts.producer())
    // The producer decides, because the cluster of a consumer with `until` never creates topics.
    if (this.#letterTopics !== undefined) await this.#letterTopics.prepare(to, producer.createsTopics, signal)
    const message = textOf(error)
    const origin = { topic, partition, offset, group: this.parts.groupId, "delivery.count": attempts, message }
    const details = { "retry.topic": this.parts.retryTopicOf?.(topic), stack: stackOf(error), cause: causesOf(error) }
    // A record that was sent back from a dead-letter topic has the headers of its earlier failure.
    const own = headers.filter((header) => !header.key.startsWith(headerPrefix))
    const send = (fields: object): Promise<unknown> => {
      const added = Object.entries(fields)
        .filter(([, text]) => text !== undefined)
        .map(([name, text]) => ({ key: headerPrefix + name, value: String(text) }))
      return producer.send({ topic: to, key, value, headers: [...own, ...added] }, { signal })
    }
    try {
      await send({ ...origin, ...details, event: eventOfLetter(record) }).catch((failure: unknown) =>
        isTooLarge(failure) ? send(origin) : Promise.reject(failure),
      )
    } catch (failure) {
      if (!(failure instanceof ClientError)) throw failure
      const what = `the handler has failed at offset ${offset} of ${topic}-${partition} (${message}), and the dead-letter topic ${to} has not acknowledged the record: ${failure.message}`
      throw Object.assign(new ClientError(failure.code, what, failure.retriable, error), { stored: failure.stored })
    }
  }

  warn(line: string, place: Place, error: unknown, fields: object): void {
    this.#log.warn(line, place, error, fields)
  }

  /** No handler runs any more. */
  async close(): Promise<void> {
    this.#letterTopics?.close()
    await this.#producer?.close({ timeout: 0 })
  }
}
