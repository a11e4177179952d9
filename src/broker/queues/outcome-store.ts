/**
 * Stores the outcomes of jobs at the leader of their results topic, and asks this leader for them.
 * It also asks the leader of a retry topic, whose unfinished jobs hide their outcomes.
 */
import type { BrokerId } from "../../core/base/ids.js"
import { retryTopicOf } from "../../core/config/letter-topics.js"
import {
  foreignResultsText,
  resultsOfSetting,
  resultsTopicFor,
  resultsTopicOf,
} from "../../core/config/results-topics.js"
import type { BrokerPeers } from "../../core/net/broker-peers.js"
import { PeerError } from "../../core/net/peer.js"
import { type ErrorCode, Errors } from "../../core/protocol/errors.js"
import { findOutcomes } from "../../core/protocol/messages/queue-definitions.js"
import type { RequestInputOf, ResponseOf } from "../../core/protocol/message.js"
import type { Partition } from "../replication/partition.js"
import type { Services } from "../requests/services.js"
import type { Refusal } from "../share/delivery-window.js"
import type { FoundOutcome, Outcome, OutcomeStore, WantedOutcome } from "../share/outcome-contract.js"
import type { FoundRedriven, RedrivenJob } from "../share/redriven-jobs.js"
import { sourceFor } from "./letter-route.js"
import type { OutcomeIndexes } from "./outcome-indexes.js"
import { outcomeBatches, parseFacts } from "./outcome-records.js"
import { createForQueue, errorOf, sendBatch } from "./own-topics.js"

const questionMsMax = 2000

const withKeyBytes = (wanted: WantedOutcome) => ({ ...wanted, key: Buffer.from(wanted.key, "latin1") })

export class RoutingOutcomeStore implements OutcomeStore {
  constructor(
    private readonly services: () => Services,
    private readonly peers: BrokerPeers,
    private readonly local: OutcomeIndexes,
  ) {}

  async write(groupId: string, source: Partition, outcomes: readonly Outcome[]): Promise<Error | undefined> {
    const services = this.services()
    const topic = resultsTopicOf(groupId)
    const defined = sourceFor(services, groupId, source.topic)
    if (defined instanceof Error) return defined
    const { author } = defined
    if (!services.image().topics.has(topic)) {
      const failure = await createForQueue(services, groupId, author, { name: topic, ...resultsTopicFor(groupId) })
      if (failure !== undefined) return errorOf(`the topic ${topic} cannot be created`, failure)
    }
    const leader = services.image().topics.get(topic)?.partitions[0]?.leader ?? -1
    if (leader < 0) return new Error(`the topic ${topic} has no leader`)
    if (!this.#isOwn(groupId, topic)) return new Error(foreignResultsText(groupId))
    const { maxMessageBytes, segmentBytes } = services.configs.logConfig(topic)
    const nowMs = Math.floor(services.env.clock.wallMs())
    const warn = ({ offset }: Outcome): void => {
      const line = "the result or the error of a job is too large for the results topic, and is left out"
      services.env.log.log("warn", line, { groupId, topic: source.topic, partition: source.partition, offset })
    }
    for (const batch of outcomeBatches(outcomes, Math.min(maxMessageBytes, segmentBytes), nowMs, warn)) {
      const result = await sendBatch(services, this.peers, leader, { ...author, topic, partition: 0, batch })
      if (result.errorCode !== Errors.NONE) return errorOf(`${topic} has refused them from ${author.principal}`, result)
    }
    return undefined
  }

  async find(groupId: string, wanted: readonly WantedOutcome[]): Promise<FoundOutcome[] | Refusal> {
    const services = this.services()
    const topic = resultsTopicOf(groupId)
    const first = services.image().topics.get(topic)?.partitions[0]
    if (first === undefined) return wanted.map(() => "none")
    if (!this.#isOwn(groupId, topic))
      return { errorCode: Errors.INVALID_CONFIG, errorMessage: foreignResultsText(groupId) }
    const { leader, leaderEpoch } = first
    if (leader === services.nodeId) return this.local.find(topic, leaderEpoch, wanted)
    const unavailable = (errorCode: ErrorCode): Refusal => ({ errorCode, errorMessage: `${topic} cannot be read now` })
    const request = { topic, leaderEpoch, wanted: wanted.map(withKeyBytes) }
    const answer = await this.#ask(leader, request, ({ errorCode, outcomes }) => {
      if (errorCode !== Errors.NONE || outcomes.length !== wanted.length) return Errors.LEADER_NOT_AVAILABLE
      return outcomes.map(({ facts: text, value, ...details }): FoundOutcome => {
        const facts = parseFacts(text)
        if (facts !== undefined) return { ...facts, ...details, value: value && Buffer.from(value) }
        return text === "none" || text === "again" ? text : "forgotten"
      })
    })
    return Array.isArray(answer) ? answer : unavailable(answer)
  }

  async findInRetryTopic(groupId: string, source: Partition, keys: readonly string[]): Promise<FoundRedriven[]> {
    const { image, nodeId, shares } = this.services()
    const [topic, firstPartition] = [retryTopicOf(groupId, source.topic), source.partition]
    const first = image().topics.get(topic)?.partitions[0]
    if (first === undefined) return keys.map(() => "none")
    const { leader, leaderEpoch } = first
    if (leader === nodeId) return shares.findRedriven(groupId, { topic, leaderEpoch, firstPartition, keys })
    const wanted = keys.map((key) => withKeyBytes({ key, awaited: -1, logEnd: -1 }))
    const request = { topic: "", leaderEpoch, wanted, groupId, retryTopic: topic, firstPartition }
    const answer = await this.#ask(leader, request, ({ redriven }) =>
      keys.map((_, at): FoundRedriven => {
        // A broker of release 0.7 answers without them.
        const { state, ...job } = redriven[at] ?? { state: "none" }
        if (state === "none" || state === "again") return state
        return { ...job, state } as RedrivenJob
      }),
    )
    return Array.isArray(answer) ? answer : keys.map(() => "again")
  }

  /** The bytes of the response are valid only during `read`. */
  async #ask<Found>(
    leader: BrokerId,
    request: RequestInputOf<typeof findOutcomes>,
    read: (response: ResponseOf<typeof findOutcomes>) => Found[] | ErrorCode,
  ): Promise<Found[] | ErrorCode> {
    try {
      const answer = await this.peers.of(leader)?.request(findOutcomes, request, { timeoutMs: questionMsMax })
      if (answer === undefined) return Errors.LEADER_NOT_AVAILABLE
      const found = read(answer.response)
      answer.release()
      return found
    } catch (error) {
      if (!(error instanceof PeerError)) throw error
      return Errors.NETWORK_EXCEPTION
    }
  }

  #isOwn(groupId: string, topic: string): boolean {
    return this.services().configs.topicValue(topic, resultsOfSetting) === groupId
  }
}
