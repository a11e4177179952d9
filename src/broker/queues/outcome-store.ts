/** Stores the outcomes of jobs at the leader of their results topic, and asks this leader for them. */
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
import type { Partition } from "../replication/partition.js"
import type { Services } from "../requests/services.js"
import type { Refusal } from "../share/delivery-window.js"
import type { FoundOutcome, Outcome, OutcomeStore, WantedOutcome } from "../share/outcome-contract.js"
import { sourceFor } from "./letter-route.js"
import type { OutcomeIndexes } from "./outcome-indexes.js"
import { outcomeBatches, parseFacts } from "./outcome-records.js"
import { createForQueue, errorOf, sendBatch } from "./own-topics.js"

const questionMsMax = 2000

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
    const request = {
      topic,
      leaderEpoch,
      wanted: wanted.map((each) => ({ ...each, key: Buffer.from(each.key, "latin1") })),
    }
    const unavailable = (errorCode: ErrorCode): Refusal => ({ errorCode, errorMessage: `${topic} cannot be read now` })
    try {
      const answer = await this.peers.of(leader)?.request(findOutcomes, request, { timeoutMs: questionMsMax })
      if (answer === undefined) return unavailable(Errors.LEADER_NOT_AVAILABLE)
      const { errorCode, outcomes } = answer.response
      const found = outcomes.map(({ facts: text, value }): FoundOutcome => {
        const facts = parseFacts(text)
        if (facts !== undefined) return { ...facts, value: value && Buffer.from(value) }
        return text === "none" || text === "again" ? text : "forgotten"
      })
      answer.release()
      return errorCode === Errors.NONE && found.length === wanted.length
        ? found
        : unavailable(Errors.LEADER_NOT_AVAILABLE)
    } catch (error) {
      if (!(error instanceof PeerError)) throw error
      return unavailable(Errors.NETWORK_EXCEPTION)
    }
  }

  #isOwn(groupId: string, topic: string): boolean {
    return this.services().configs.topicValue(topic, resultsOfSetting) === groupId
  }
}
