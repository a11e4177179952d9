/**
 * Tells before a record is sent whether its topic would refuse it, because a refusal aborts the whole transaction.
 *
 * It reads the settings of the topics where it may. What they do not show, it learns from the refusals of brokers.
 */
import { createHash } from "node:crypto"
import { knownTexts } from "../../core/protocol/known-texts.js"
import type { Admin } from "../../client/admin/admin.js"
import { ClientError } from "../../client/errors.js"
import { ProducerBatch } from "../../client/producer/producer-batch.js"
import type { Clock } from "../../core/env/env.js"
import type { Binary } from "../binary.js"
import type { OutputRecord } from "../engine/contract.js"
import { type Compression, fitsCompressed } from "./compressed-size.js"
import type { StreamsProducerConfig } from "./options.js"

interface Limits {
  readonly bytesMax: number
  readonly compressionType?: string | null | undefined
  readonly needsKey: boolean
  /** The distances of a timestamp from the clock. */
  readonly beforeMsMax: number
  readonly afterMsMax: number
}

const none = Number.POSITIVE_INFINITY
const unknown: Limits = { bytesMax: none, needsKey: false, beforeMsMax: none, afterMsMax: none }
const settingNames = {
  bytes: "max.message.bytes",
  compression: "compression.type",
  policy: "cleanup.policy",
  timeType: "message.timestamp.type",
  before: "message.timestamp.before.max.ms",
  after: "message.timestamp.after.max.ms",
} as const
/** The errors for which the producer finds the one record that has caused them. */
const aboutOneRecord: ReadonlySet<string> = new Set(["MESSAGE_TOO_LARGE", "INVALID_RECORD", "INVALID_TIMESTAMP"])
/** The clock of the broker may differ, so it decides itself about times that are this near to a limit. */
const clockSlackMs = 60_000
/** `ProducerBatch.bytesFor` is at most this much above the size of a batch with one record. */
const estimateSlackBytes = 10
/** More than a batch needs beside key and value. */
const framingBytesMax = 200
const refusedRecordsMax = 10_000
/** After this time without a refusal, what was learned is dropped, because settings change. */
const learnedMs = 300_000
const requestTimeoutMs = 5_000

const bytesOf = ({ key, value, headers }: OutputRecord): number => ProducerBatch.bytesFor(key, value, headers)

const identityOf = ({ topic, key, value, timestamp, headers }: OutputRecord): string =>
  createHash("sha256")
    .update(`${topic} ${timestamp} ${key?.length} ${value?.length} ${headers.map((each) => each.value?.length)} `)
    .update(key ?? "")
    .update(value ?? "")
    .digest("base64")

export class TopicLimits {
  readonly #described = new Map<string, Limits>()
  /** The described limits, and the learned ones. */
  #limits = new Map<string, Limits>()
  readonly #refused = new Map<string, ClientError>()
  #learnedAtMs = Number.NEGATIVE_INFINITY
  #first: Promise<void> | undefined
  /** A recent reading of the clock. */
  #wallMs = 0
  readonly #requestBytesMax: number
  /** Then only the broker knows the size of a result. */
  readonly #isCompressed: boolean
  readonly #compression: Compression

  constructor(
    private readonly clock: Clock,
    private readonly admin: Admin,
    /** Those whose settings may not be read are removed. */
    private readonly topics: Set<string>,
    { maxRequestBytes = 1 << 20, compression = "none", compressionLevel }: StreamsProducerConfig,
  ) {
    this.#requestBytesMax = maxRequestBytes
    this.#isCompressed = compression !== "none"
    this.#compression = { type: compression, level: compressionLevel }
  }

  /** Call it when the topics exist. */
  load(): Promise<void> {
    this.#first ??= this.refresh()
    return this.#first
  }

  async refresh(): Promise<void> {
    const keys = Object.values(settingNames)
    const resources = Array.from(this.topics, (name) => ({ type: "topic" as const, name, keys }))
    const results = await this.admin
      .describeConfigs(resources, { timeout: requestTimeoutMs })
      .catch((error: unknown) => {
        if (error instanceof ClientError) return []
        throw error
      })
    for (const [index, result] of results.entries()) {
      const topic = resources[index]!.name
      if (result.error?.code === "TOPIC_AUTHORIZATION_FAILED") this.topics.delete(topic)
      if (result.error !== undefined) continue
      const values = new Map(result.configs.map(({ name, value }) => [name, value]))
      const limit = (name: string, applies: boolean): number => (applies ? Number(values.get(name) ?? none) : none)
      const keepsTime = values.get(settingNames.timeType) !== "LogAppendTime"
      this.#described.set(topic, {
        bytesMax: limit(settingNames.bytes, true),
        compressionType: values.get(settingNames.compression),
        needsKey: values.get(settingNames.policy)?.includes("compact") ?? false,
        beforeMsMax: limit(settingNames.before, keepsTime) + clockSlackMs,
        afterMsMax: limit(settingNames.after, keepsTime) + clockSlackMs,
      })
    }
    if (this.clock.monotonicMs() - this.#learnedAtMs > learnedMs) this.#forget()
    this.#limits = new Map([...this.#limits, ...this.#described])
    this.#wallMs = this.clock.wallMs()
  }

  #forget(): void {
    this.#limits = new Map(this.#described)
    this.#refused.clear()
  }

  /** A broker has refused the record. Returns whether `problemOf` now knows that. */
  learn(record: OutputRecord, error: ClientError): boolean {
    if (!aboutOneRecord.has(error.code)) return false
    if (this.#refused.size === refusedRecordsMax) this.#forget()
    this.#learnedAtMs = this.clock.monotonicMs()
    this.#refused.set(identityOf(record), error)
    const { topic } = record
    const limits = this.#limits.get(topic) ?? unknown
    if (error.code === "MESSAGE_TOO_LARGE" && !this.#isCompressed)
      this.#limits.set(topic, { ...limits, bytesMax: Math.min(limits.bytesMax, bytesOf(record) - 1) })
    if (record.key === null && error.message.includes(knownTexts.keyIsMissing))
      this.#limits.set(topic, { ...limits, needsKey: true })
    return true
  }

  problemOf(record: OutputRecord): ClientError | undefined {
    const { topic, key, value } = record
    const limits = this.#limits.get(topic) ?? unknown
    if (key === null && limits.needsKey)
      return new ClientError("INVALID_RECORD", `the topic ${topic} is compacted, so its records need a key`, false)
    const bytesMax = this.#isCompressed ? none : limits.bytesMax + estimateSlackBytes
    // A character has at most three bytes in UTF-8.
    let atMost = 3 * ((key?.length ?? 0) + (value?.length ?? 0)) + framingBytesMax
    for (const header of record.headers)
      atMost += 3 * (header.key.length + (header.value?.length ?? 0)) + framingBytesMax
    const isSmall = atMost < bytesMax && atMost < this.#requestBytesMax
    return (
      (isSmall ? undefined : this.#sizeProblem(topic, bytesOf(record), bytesMax)) ??
      this.#timeProblem(topic, record.timestamp, limits) ??
      (this.#refused.size === 0 ? undefined : this.#refused.get(identityOf(record)))
    )
  }

  /** For a change of a store. `bytes` is not below the size of its batch without compression. */
  problemOfChange(
    topic: string,
    bytes: number,
    timestamp: number,
    id: Binary,
    value: Binary | null,
  ): ClientError | undefined {
    const limits = this.#limits.get(topic) ?? unknown
    const fits = bytes <= this.#requestBytesMax && fitsCompressed(bytes, id, value, this.#compression, limits)
    return this.#sizeProblem(topic, bytes, fits ? none : 0) ?? this.#timeProblem(topic, timestamp, limits)
  }

  #sizeProblem(topic: string, bytes: number, bytesMax: number): ClientError | undefined {
    if (bytes <= bytesMax && bytes <= this.#requestBytesMax) return undefined
    const what = `a record of ${bytes} bytes for ${topic} is larger than`
    return bytes > this.#requestBytesMax
      ? new ClientError("RECORD_TOO_LARGE", `${what} maxRequestBytes = ${this.#requestBytesMax}`, false)
      : new ClientError("MESSAGE_TOO_LARGE", `${what} its ${settingNames.bytes}`, false)
  }

  #timeProblem(topic: string, timestamp: number, { beforeMsMax, afterMsMax }: Limits): ClientError | undefined {
    if (timestamp - this.#wallMs <= afterMsMax && this.#wallMs - timestamp <= beforeMsMax) return undefined
    this.#wallMs = this.clock.wallMs()
    const aheadMs = timestamp - this.#wallMs
    if (aheadMs <= afterMsMax && -aheadMs <= beforeMsMax) return undefined
    const setting = aheadMs > 0 ? settingNames.after : settingNames.before
    return new ClientError("INVALID_TIMESTAMP", `the time ${timestamp} is outside ${setting} of ${topic}`, false)
  }
}
