/**
 * Sends requests to the controller to create internal topics, and topics that a client uses before they exist.
 *
 * A topic without a number of partitions or of replicas gets that of this broker's settings, or else the controller's.
 * Waits until this broker has the result, so that its next response about these topics is correct. Source: Kafka's
 * AutoTopicCreationManager.
 */
import type { ConfigValues } from "../../core/config/config-layers.js"
import type { Env } from "../../core/env/env.js"
import { PeerError } from "../../core/net/peer.js"
import { Errors, type ErrorCode, errorName } from "../../core/protocol/errors.js"
import type { RequestInputOf, ResponseOf } from "../../core/protocol/message.js"
import { createTopics } from "../../core/protocol/messages/create-topics.js"
import { envelope } from "../../core/protocol/messages/envelope.js"
import { encodeRequest, responseBody } from "../../core/protocol/request-header.js"
import type { ControllerChannel } from "./controller-channel.js"
import { encodeSender } from "./envelope-sender.js"
import type { PublishedMetadata } from "./published-metadata.js"
import type { RequestContext } from "./services.js"

export interface TopicCreationOptions {
  readonly env: Env
  readonly channel: Pick<ControllerChannel, "request">
  readonly metadata: PublishedMetadata
  /** The settings that this broker sets explicitly. */
  readonly settings: ConfigValues
  /** Resolves when this broker has applied all published metadata. */
  readonly applied: () => Promise<void>
}

export type TopicToCreate = RequestInputOf<typeof createTopics>["topics"][number]

type Client = Pick<RequestContext, "identity" | "clientId">

export interface CreationFailure {
  readonly errorCode: ErrorCode
  readonly errorMessage: string | null
}

/** Time limit for the controller and for receiving the result. */
export const topicCreationTimeoutMs = 10_000
/** Time between log lines about refused names. */
const warningIntervalMs = 10_000

/** In CreateTopics, this number asks for the controller's default, not the broker's. */
const byDefault = -1
/** The largest number of replicas that CreateTopics can hold. The controller refuses it. */
const replicasMax = 0x7fff

export class TopicCreation {
  #warnedMs = Number.NEGATIVE_INFINITY

  constructor(private readonly options: TopicCreationOptions) {}

  /**
   * Resolves with the errors of names that could not be created. A topic that exists already is not an error. With
   * `client`, the controller applies the permissions of that client instead of those of this node.
   */
  async create(topics: readonly TopicToCreate[], client?: Client): Promise<Map<string, CreationFailure>> {
    const { metadata, applied } = this.options
    const failures = new Map<string, CreationFailure>()
    try {
      const response = await this.#ask(
        topics.map((topic) => this.#withOwnDefaults(topic)),
        client,
      )
      for (const { name, errorCode, errorMessage } of response.topics)
        if (errorCode !== Errors.NONE && errorCode !== Errors.TOPIC_ALREADY_EXISTS)
          failures.set(name, { errorCode: errorCode as ErrorCode, errorMessage })
    } catch (error) {
      if (!(error instanceof PeerError)) throw error
      for (const { name } of topics)
        failures.set(name, { errorCode: Errors.LEADER_NOT_AVAILABLE, errorMessage: error.message })
    }
    for (const failure of failures.values()) this.#warnOfName(failure)
    const made = topics.filter(({ name }) => !failures.has(name))
    await metadata.until((image) => made.every(({ name }) => image.topics.has(name)), topicCreationTimeoutMs)
    await applied()
    return failures
  }

  /** A separate controller does not know the settings of the brokers. */
  #withOwnDefaults(topic: TopicToCreate): TopicToCreate {
    const orSetting = (given: number, name: string): number =>
      given === byDefault ? Number(this.options.settings.get(name) ?? byDefault) : given
    const replicas = orSetting(topic.replicationFactor, "default.replication.factor")
    return {
      ...topic,
      numPartitions: orSetting(topic.numPartitions, "num.partitions"),
      replicationFactor: Math.max(-replicasMax, Math.min(replicas, replicasMax)),
    }
  }

  /** A response to Metadata has no field for the reason. */
  #warnOfName({ errorCode, errorMessage }: CreationFailure): void {
    const { clock, log } = this.options.env
    if (errorCode !== Errors.INVALID_TOPIC_EXCEPTION || clock.monotonicMs() - this.#warnedMs < warningIntervalMs) return
    this.#warnedMs = clock.monotonicMs()
    log.log("warn", "a topic is not created automatically", { reason: errorMessage })
  }

  async #ask(topics: readonly TopicToCreate[], client: Client | undefined): Promise<ResponseOf<typeof createTopics>> {
    const { channel } = this.options
    const limit = { timeoutMs: topicCreationTimeoutMs }
    const request = { topics, ...limit, validateOnly: false }
    if (client === undefined) return channel.request(createTopics, request, limit)
    const version = createTopics.maxVersion
    const frame = Buffer.concat(encodeRequest(createTopics, version, 0, client.clientId, request) as Buffer[])
    const forwarded = { requestData: frame.subarray(4), ...encodeSender(client.identity) }
    const { errorCode, responseData } = await channel.request(envelope, forwarded, limit)
    if (responseData === null)
      throw new PeerError("unreachable", `the controller has responded with ${errorName(errorCode)}`)
    const reader = responseBody(responseData, createTopics, version)
    return createTopics.response.read(reader, version)
  }
}
