/**
 * The partitioners of kafkajs.
 *
 * If a program does not set `createPartitioner`, Ottla's client chooses the partition. Records with a key go to the
 * same partition as with `DefaultPartitioner`. Records without a key go to one partition per batch.
 */
import { partitionOfKey } from "../../core/base/murmur2.js"
import { KafkaJSNotImplemented } from "./errors.js"
import type { Message } from "./messages.js"

export interface PartitionMetadata {
  readonly partitionErrorCode: number
  readonly partitionId: number
  readonly leader: number
  readonly replicas: number[]
  readonly isr: number[]
  readonly offlineReplicas?: number[]
}

export interface PartitionerArgs {
  readonly topic: string
  readonly partitionMetadata: PartitionMetadata[]
  readonly message: Message
}

export type ICustomPartitioner = () => (args: PartitionerArgs) => number

/**
 * Like Kafka's Java client: murmur2 of the key. Records without a key go to the partitions that have a leader, in turn.
 */
const DefaultPartitioner: ICustomPartitioner = () => {
  const turns = new Map<string, number>()
  return ({ topic, partitionMetadata, message: { key, partition } }) => {
    if (partition !== undefined) return partition
    if (key !== null && key !== undefined) return partitionOfKey(Buffer.from(key as string), partitionMetadata.length)
    const led = partitionMetadata.filter(({ leader }) => leader >= 0)
    const choice = led.length > 0 ? led : partitionMetadata
    const turn = turns.get(topic) ?? 0
    turns.set(topic, turn + 1)
    return choice[turn % choice.length]!.partitionId
  }
}

/**
 * Not supported. The hash of kafkajs 1 differs from that of Kafka's Java client. A topic that was written with it keeps
 * the order of its keys only with kafkajs or with a custom partitioner.
 */
const LegacyPartitioner: ICustomPartitioner = () => {
  throw new KafkaJSNotImplemented(
    "Partitioners.LegacyPartitioner is not supported. Use Partitioners.DefaultPartitioner or a custom partitioner",
  )
}

export const Partitioners = { DefaultPartitioner, LegacyPartitioner, JavaCompatiblePartitioner: DefaultPartitioner }
