/**
 * The partitioners of kafkajs.
 *
 * If a program does not set `createPartitioner`, Ottla's client chooses the partition. Records with a key go to the
 * same partition as with `DefaultPartitioner`. Records without a key change the partition with each batch.
 */
import { partitionOfKey } from "../../core/base/murmur2.js"
import type { TopicView } from "../cluster/cluster.js"
import { type PartitionedRecord, partitioner } from "../producer/producer.js"
import { problemOf } from "../producer/record-problems.js"
import { KafkaJSNonRetriableError } from "./errors.js"
import { type Message, numberOf, recordOf } from "./messages.js"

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

export type Partitioner = ReturnType<ICustomPartitioner>

/** Messages with a key go to `ofKey`. Those without go to the partitions that have a leader, in turn. */
const partitionerWith =
  (ofKey: (key: Buffer, partitions: number) => number): ICustomPartitioner =>
  () => {
    const turns = new Map<string, number>()
    return ({ topic, partitionMetadata, message: { key = null, partition = null } }) => {
      if (partition !== null) return partition
      if (key !== null) return ofKey(Buffer.from(key as string), partitionMetadata.length)
      const led = partitionMetadata.filter(({ leader }) => leader >= 0)
      const choice = led.length > 0 ? led : partitionMetadata
      const turn = turns.get(topic) ?? 0
      turns.set(topic, turn + 1)
      return choice[turn % choice.length]!.partitionId
    }
  }

/**
 * The hash of kafkajs 1. It differs from murmur2 in two ways: products are rounded to a floating-point number before
 * they are cut to 32 bits, and the bytes after the last whole word are mixed in twice.
 */
function legacyPartitionOfKey(key: Buffer, partitions: number): number {
  const scaled = (word: number): number => (word * 0x5bd1e995) | 0
  const folded = (word: number, bits: number): number => word ^ (word >>> bits)
  let hash = 0x9747b28c ^ key.length
  for (let at = 0; at < key.length; at += 4) {
    const bytes = Math.min(4, key.length - at)
    const word = key.readUIntLE(at, bytes) | 0
    hash = scaled(hash) ^ scaled(folded(scaled(word), 24))
    if (bytes < 4) hash = scaled(hash ^ word)
  }
  return (folded(scaled(folded(hash, 13)), 15) & 0x7fffffff) % partitions
}

const DefaultPartitioner: ICustomPartitioner = partitionerWith(partitionOfKey)
const LegacyPartitioner: ICustomPartitioner = partitionerWith(legacyPartitionOfKey)

export const Partitioners = { DefaultPartitioner, LegacyPartitioner, JavaCompatiblePartitioner: DefaultPartitioner }

/**
 * The records of the messages of one topic. `choose` is asked once for each message, when the client knows the topic.
 * If it fails for one message, all fail. Errors: as `recordOf`.
 */
export function recordsOf(topic: string, messages: readonly Message[], choose?: Partitioner): PartitionedRecord[] {
  if (choose === undefined) return messages.map((message) => recordOf(topic, message))
  const all = [...messages]
  let outcome: { readonly partitions: (number | undefined)[] } | { readonly thrown: unknown } | undefined
  const chooseAll = (view: TopicView): NonNullable<typeof outcome> => {
    const partitionMetadata = metadataOf(view)
    try {
      return {
        partitions: all.map((message) =>
          checked(topic, choose({ topic, partitionMetadata, message }) ?? message.partition),
        ),
      }
    } catch (thrown) {
      return { thrown }
    }
  }
  return all.map((message, index) => ({
    ...recordOf(topic, message, null),
    [partitioner]: (view) => {
      outcome ??= chooseAll(view)
      if ("thrown" in outcome) throw outcome.thrown
      return outcome.partitions[index]
    },
  }))
}

/** Errors: KafkaJSNonRetriableError if the result of a partitioner is no partition number. */
function checked(topic: string, given: number | null | undefined): number | undefined {
  if (given === undefined || given === null) return undefined
  const partition = numberOf(given)
  const problem = problemOf({ topic, partition, value: null })
  if (problem !== undefined) throw new KafkaJSNonRetriableError(problem)
  return partition
}

function metadataOf({ described }: TopicView): PartitionMetadata[] {
  return described
    .map(({ errorCode, partitionIndex, leaderId, replicaNodes, isrNodes, offlineReplicas }) => ({
      ...{ partitionErrorCode: errorCode, partitionId: partitionIndex, leader: leaderId },
      ...{ replicas: [...replicaNodes], isr: [...isrNodes], offlineReplicas: [...offlineReplicas] },
    }))
    .sort((a, b) => a.partitionId - b.partitionId)
}
