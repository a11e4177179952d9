/**
 * Refuses a delayed record that retention would delete before its time. Only Ottla's queues make retention wait.
 *
 * The settings of a topic are read at its first delayed record. If they cannot be read, its records are sent.
 */
import { pause } from "../../core/env/waiting.js"
import { Errors } from "../../core/protocol/errors.js"
import { describeConfigs } from "../../core/protocol/messages/describe-configs.js"
import { delaySettings } from "../../core/protocol/not-before.js"
import { inBackground } from "../background.js"
import type { Cluster } from "../cluster/cluster.js"
import { BrokerError, ClientError, ClosedError, ConfigError } from "../errors.js"

const topicResource = 2
/** How long an answer allows records, and how long it refuses them. A worker may have started since. */
const allowsMs = 300_000
const refusesMs = 100
const topicsMax = 10_000

interface Limit {
  /** Infinite: the topic keeps every delayed record, or its settings may not be read. */
  readonly retentionMs: number
  /** Monotonic time. */
  readonly readMs: number
}

export class DelayLimits {
  readonly #limits = new Map<string, Limit>()
  readonly #asked = new Set<string>()

  constructor(
    private readonly cluster: Cluster,
    private readonly onAnswer: () => void,
  ) {}

  /** "unknown": `onAnswer` follows. */
  check(topic: string, delayMs: number): ConfigError | "unknown" | undefined {
    const { env } = this.cluster
    const limit = this.#limits.get(topic)
    const fits = limit !== undefined && delayMs <= limit.retentionMs
    if (limit === undefined || env.clock.monotonicMs() - limit.readMs > (fits ? allowsMs : refusesMs)) {
      if (!this.#asked.has(topic)) inBackground(env, "it read the retention of a topic", this.#ask(topic))
      return fits ? undefined : "unknown"
    }
    if (fits) return undefined
    return new ConfigError(
      `delay: the topic ${topic} would delete the record before its time, because of retention.ms = ${limit.retentionMs}. Raise this setting. With Ottla's brokers, it is enough to start a worker of the queue once`,
    )
  }

  async #ask(topic: string): Promise<void> {
    const { env, options } = this.cluster
    this.#asked.add(topic)
    const retentionMs = await this.#read(topic).catch(async (error: unknown) => {
      if (!(error instanceof ClientError)) throw error
      if (error.retriable) return pause(env.timers, options.retryBackoffMs)
      const line =
        "retention.ms cannot be read. Without a queue, the topic may delete delayed records before their time"
      if (!this.#limits.has(topic) && !(error instanceof ClosedError))
        env.log.log("warn", line, { topic, error: error.message })
      return Number.POSITIVE_INFINITY
    })
    if (this.#limits.size >= topicsMax) this.#limits.clear()
    if (retentionMs !== undefined) this.#limits.set(topic, { retentionMs, readMs: env.clock.monotonicMs() })
    this.#asked.delete(topic)
    this.onAnswer()
  }

  async #read(topic: string): Promise<number> {
    const configurationKeys = [...delaySettings]
    const resources = [{ resourceType: topicResource, resourceName: topic, configurationKeys }]
    const request = { resources, includeSynonyms: false, includeDocumentation: false }
    const { results } = await this.cluster.askAny(
      describeConfigs,
      request,
      this.cluster.options.requestTimeoutMs,
      "admin",
    )
    const { errorCode = Errors.UNKNOWN_SERVER_ERROR, configs = [] } = results[0] ?? {}
    if (errorCode !== Errors.NONE) throw new BrokerError(errorCode, `the settings of ${topic}`)
    const [retention, policy, keepsJobs] = configurationKeys.map(
      (key) => configs.find(({ name }) => name === key)?.value,
    )
    const deletes = Number(retention ?? -1) >= 0 && policy?.includes("delete") === true && keepsJobs !== "true"
    return deletes ? Number(retention) : Number.POSITIVE_INFINITY
  }
}
