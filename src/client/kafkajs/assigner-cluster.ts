/**
 * The object `cluster` that kafkajs passes to partition assigners: brokers, partitions and offsets.
 *
 * It keeps the metadata of its target topics, because `findTopicPartitionMetadata` is synchronous. Methods that change
 * connections or return kafkajs's internal `Broker` throw KafkaJSNotImplemented.
 */
import type { Connection } from "./connection.js"
import type { TopicOffsets } from "./consumer-types.js"
import { KafkaJSNotImplemented, throwFirst, translated } from "./errors.js"
import type { PartitionMetadata } from "./partitioners.js"
import { partitionsIn } from "./topic-partitions.js"

export interface BrokerMetadata {
  brokers: { nodeId: number; host: string; port: number; rack?: string }[]
  topicMetadata: { topicErrorCode: number; topic: string; partitionMetadata: PartitionMetadata[] }[]
}

export interface TopicOffsetsQuery {
  topic: string
  partitions: { partition: number }[]
  fromBeginning?: boolean | undefined
  fromTimestamp?: number | undefined
}

const earliestOffset = -2
const latestOffset = -1

const missing = (method: string) => (): never => {
  throw new KafkaJSNotImplemented(`cluster.${method} is not available to partition assigners`)
}

export class Cluster {
  readonly #connection: Connection
  readonly #targets = new Set<string>()
  #known: BrokerMetadata = { brokers: [], topicMetadata: [] }

  constructor(connection: Connection) {
    this.#connection = connection
  }

  /** Without topics: all topics. Topics that do not exist or may not be described are left out. */
  metadata({ topics = [] }: { topics?: string[] } = {}): Promise<BrokerMetadata> {
    return this.#describe(topics.length === 0 ? undefined : topics)
  }

  async #describe(topics: string[] | undefined): Promise<BrokerMetadata> {
    const { admin } = this.#connection
    const [{ brokers }, described] = await translated(
      Promise.all([admin.describeCluster(), topics?.length === 0 ? [] : admin.describeTopics(topics)]),
    )
    return {
      brokers: brokers.map(({ id, host, port, rack }) => ({ nodeId: id, host, port, ...(rack !== null && { rack }) })),
      topicMetadata: described
        .filter(({ error }) => error === undefined)
        .map((each) => ({ topicErrorCode: 0, topic: each.name, partitionMetadata: partitionsIn(each) })),
    }
  }

  async refreshMetadata(): Promise<void> {
    this.#known = await this.#describe([...this.#targets])
  }

  refreshMetadataIfNecessary(): Promise<void> {
    return this.refreshMetadata()
  }

  addTargetTopic(topic: string): Promise<void> {
    return this.addMultipleTargetTopics([topic])
  }

  addMultipleTargetTopics(topics: string[]): Promise<void> {
    for (const topic of topics) this.#targets.add(topic)
    return this.refreshMetadata()
  }

  getNodeIds(): number[] {
    return this.#known.brokers.map(({ nodeId }) => nodeId)
  }

  /** Empty: the topic does not exist or is no target topic. */
  findTopicPartitionMetadata(topic: string): PartitionMetadata[] {
    return this.#known.topicMetadata.find((each) => each.topic === topic)?.partitionMetadata ?? []
  }

  findLeaderForPartitions(topic: string, partitions: number[]): Record<string, number[]> {
    const leaders = new Map(this.findTopicPartitionMetadata(topic).map((each) => [each.partitionId, each.leader]))
    const found: Record<string, number[]> = {}
    for (const partition of partitions) {
      const leader = leaders.get(partition)
      if (leader !== undefined) found[leader] = [...(found[leader] ?? []), partition]
    }
    return found
  }

  defaultOffset({ fromBeginning }: { fromBeginning: boolean }): number {
    return fromBeginning ? earliestOffset : latestOffset
  }

  fetchTopicsOffset(topics: TopicOffsetsQuery[]): Promise<TopicOffsets[]> {
    return Promise.all(
      topics.map(async ({ topic, partitions, fromBeginning, fromTimestamp: timestamp }) => {
        const at = timestamp !== undefined ? { timestamp } : fromBeginning === true ? "earliest" : "latest"
        const found = await translated(
          this.#connection.admin.listOffsets(partitions.map(({ partition }) => ({ topic, partition, at }))),
        )
        throwFirst(found)
        return {
          topic,
          partitions: found.flatMap((each) =>
            "offset" in each ? { partition: each.partition, offset: String(each.offset) } : [],
          ),
        }
      }),
    )
  }

  isConnected(): boolean {
    return this.#connection.isOpen
  }

  connect(): Promise<void> {
    return this.#connection.open()
  }

  readonly disconnect: () => Promise<void> = missing("disconnect")
  readonly removeBroker: (address: { host: string; port: number }) => void = missing("removeBroker")
  readonly findBroker: (node: { nodeId: string }) => Promise<never> = missing("findBroker")
  readonly findControllerBroker: () => Promise<never> = missing("findControllerBroker")
  readonly findGroupCoordinator: (group: { groupId: string }) => Promise<never> = missing("findGroupCoordinator")
  readonly findGroupCoordinatorMetadata: (group: { groupId: string }) => Promise<never> =
    missing("findGroupCoordinatorMetadata")
}
