/** Stores the dead letters of share groups at the leader of their topic, and creates this topic if it is missing. */
import { kafkaLetterSettings } from "../../core/config/kafka-letters.js"
import type { BrokerPeers } from "../../core/net/broker-peers.js"
import { Errors } from "../../core/protocol/errors.js"
import type { Partition } from "../replication/partition.js"
import type { LettersResult } from "../requests/api/store-letters.js"
import type { Services } from "../requests/services.js"
import { type DeadJob, type LetterKind, type LetterWriter, OversizedLetters } from "../share/letter-contract.js"
import { letterBatches } from "./letter-batches.js"
import { kafkaLetterRoute, letterRoute } from "./letter-route.js"
import { createForQueue, errorOf, sendBatch } from "./own-topics.js"

export class RoutingLetterWriter implements LetterWriter {
  constructor(
    private readonly services: () => Services,
    private readonly peers: BrokerPeers,
  ) {}

  async write(
    kind: LetterKind,
    groupId: string,
    source: Partition,
    jobs: readonly DeadJob[],
  ): Promise<Error | undefined> {
    const services = this.services()
    const route = kind === "queue" ? letterRoute(services, groupId, source.topic) : kafkaLetterRoute(services, groupId)
    if (route instanceof Error) return route
    const { deadLetterTopic: topic, author, form } = route
    if (!services.image().topics.has(topic)) {
      const failure = await (kind === "queue"
        ? createForQueue(services, groupId, author, { name: topic })
        : this.#createAsKafka(topic))
      if (failure !== undefined) return errorOf(`the topic ${topic} cannot be created`, failure)
      // A client may have created the topic first, without allowing the letters.
      const again = kind === "queue" ? route : kafkaLetterRoute(services, groupId)
      if (again instanceof Error) return again
    }
    const all = [...(services.image().topics.get(topic)?.partitions.entries() ?? [])]
    // Kafka's letters have a fixed partition. For a queue, the next call can find one that works.
    const led = all.filter(
      ([index, { leader }]) => leader >= 0 && (kind === "queue" || index === source.partition % all.length),
    )
    if (led.length === 0) return new Error(`the topic ${topic} has no leader`)
    const [partition, { leader }] = led[services.env.random.int(led.length)]!
    const { maxMessageBytes, segmentBytes } = services.configs.logConfig(topic)
    const origin = { topic: source.topic, partition: source.partition, group: groupId }
    const nowMs = Math.floor(services.env.clock.wallMs())
    const oversized: number[] = []
    for (const batch of letterBatches(origin, form, jobs, Math.min(maxMessageBytes, segmentBytes), nowMs)) {
      if (typeof batch === "number") {
        oversized.push(batch)
        continue
      }
      const result = await sendBatch(services, this.peers, leader, { ...author, topic, partition, batch })
      if (result.errorCode !== Errors.NONE) return errorOf(`${topic}-${partition} has not stored them`, result)
    }
    return oversized.length === 0 ? undefined : new OversizedLetters(topic, oversized)
  }

  async #createAsKafka(name: string): Promise<LettersResult | undefined> {
    const configs = [
      { name: kafkaLetterSettings.isEnabled, value: "true" },
      { name: "message.timestamp.type", value: "CreateTime" },
    ]
    const topic = { name, numPartitions: -1, replicationFactor: -1, assignments: [], configs }
    return (await this.services().topics.create([topic])).get(name)
  }
}
