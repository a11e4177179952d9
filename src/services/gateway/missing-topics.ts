/**
 * Creates a missing topic when a client of the HTTP API sends records to it or subscribes to it in a group.
 *
 * Kafka's clients do the same. Creates nothing if `auto.create.topics.enable` is false in the cluster. The cluster
 * chooses the number of partitions and replicas. Reading without a group never creates a topic, and neither does a
 * gateway that has seen it deleted.
 */
import type { Admin } from "../../client/admin/admin.js"
import type { TopicView } from "../../client/cluster/cluster.js"
import { BrokerError, ClientError } from "../../client/errors.js"
import { pause } from "../../core/env/waiting.js"
import { Errors, errorByCode } from "../../core/protocol/errors.js"
import { metadata } from "../../core/protocol/messages/metadata.js"
import type { Lookup } from "../../client/cluster/lookup.js"
import { Problem } from "../../core/http/problem.js"

/** Time limit until a requested topic exists. */
const creationMsMax = 5_000
const lookIntervalMs = 50
/** How long the setting of the cluster is cached. */
const settingMsMax = 60_000
const noTopicId = "AAAAAAAAAAAAAAAAAAAAAA"

export class MissingTopics {
  #setting: { readonly sinceMs: number; readonly isEnabled: Promise<boolean> } | undefined

  constructor(
    private readonly lookup: Lookup,
    private readonly admin: Admin,
  ) {}

  /** Errors: as `Lookup.find`; BrokerError if the cluster refuses to create the topic. */
  async findOrCreate(topic: string): Promise<TopicView> {
    const { env } = this.lookup
    let deadlineMs: number | undefined
    for (;;) {
      try {
        return await this.lookup.find(topic)
      } catch (error) {
        if (!(error instanceof Problem) || error.status !== 404) throw error
        if (deadlineMs === undefined) {
          if (this.lookup.cluster.wasDeleted(topic) || !(await this.#isEnabled())) throw error
          deadlineMs = env.clock.monotonicMs() + creationMsMax
          await this.#create(topic)
        } else if (env.clock.monotonicMs() > deadlineMs) throw error
        else await pause(env.timers, lookIntervalMs)
      }
    }
  }

  async #create(topic: string): Promise<void> {
    const { topics } = await this.lookup.ask(metadata, {
      topics: [{ topicId: noTopicId, name: topic }],
      allowAutoTopicCreation: true,
      includeClusterAuthorizedOperations: false,
      includeTopicAuthorizedOperations: false,
    })
    const errorCode = topics[0]?.errorCode ?? Errors.NONE
    // Kafka reports the topic as unknown while it is being created.
    if (errorCode !== Errors.NONE && errorByCode(errorCode)?.retriable !== true)
      throw new BrokerError(errorCode, `topic ${topic}`)
  }

  /**
   * Clusters give the same response for a topic that is being created and for one that never will be, so the setting is
   * needed.
   */
  #isEnabled(): Promise<boolean> {
    const nowMs = this.lookup.env.clock.monotonicMs()
    if (this.#setting === undefined || nowMs - this.#setting.sinceMs > settingMsMax)
      this.#setting = { sinceMs: nowMs, isEnabled: this.#readSetting() }
    return this.#setting.isEnabled
  }

  async #readSetting(): Promise<boolean> {
    try {
      const { brokers } = await this.lookup.metadata([])
      const [broker] = await this.admin.describeConfigs([{ type: "broker", name: String(brokers[0]?.nodeId) }])
      if (broker !== undefined && "configs" in broker)
        return broker.configs.find(({ name }) => name === "auto.create.topics.enable")?.value !== "false"
    } catch (error) {
      if (!(error instanceof ClientError)) throw error
    }
    // A cluster that does not return its settings may still create topics.
    return true
  }
}
