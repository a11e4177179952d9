/**
 * Admin requests that read the cluster's metadata for a backup, and the end offsets of replicas, also without a leader.
 *
 * Only Ottla's brokers support them.
 */
import { byTopic } from "../../core/base/group-by.js"
import { Errors } from "../../core/protocol/errors.js"
import { describeReplicaLogs as describeReplicaLogsApi } from "../../core/protocol/messages/describe-replica-logs.js"
import { readClusterMetadata as readClusterMetadataApi } from "../../core/protocol/messages/read-cluster-metadata.js"
import { BrokerError } from "../errors.js"
import {
  type CallOptions,
  outcome,
  type Result,
  results,
  type Routing,
  type TopicPartition,
} from "../cluster/routing.js"
import { recoverFromStore as recoverFromStoreApi } from "../../core/protocol/messages/store-backup.js"

export interface ClusterMetadata {
  readonly clusterId: string
  /** Exclusive: the snapshot contains the result of all metadata records before this offset. */
  readonly endOffset: bigint
  readonly epoch: number
  /** A metadata snapshot in Kafka's format. */
  readonly snapshot: Buffer
}

export interface ReplicaLog extends TopicPartition {
  readonly broker: number
  /** Leader epoch of the last record. -1: the log is empty. */
  readonly lastEpoch: number
  readonly endOffset: bigint
  /**
   * False: the log was created for an existing partition, for example on a new disk, and has not been in sync since. If
   * such a log is empty, this does not mean that the partition was empty.
   */
  readonly wasInSync: boolean
  /** Its broker has an object store, and supports `recoverFromStore`. */
  readonly hasStore?: boolean
}

/**
 * Reads the committed metadata from one broker. Errors: BrokerError with UNSUPPORTED_VERSION if the brokers are not
 * Ottla's.
 */
export async function readClusterMetadata(routing: Routing, options: CallOptions = {}): Promise<ClusterMetadata> {
  const call = routing.begin(options)
  const [nodeId] = await routing.runningBrokers(call)
  if (nodeId === undefined) throw new BrokerError(Errors.BROKER_NOT_AVAILABLE, "the metadata", "no broker is running")
  const answer = await routing.one(call, async () => {
    const response = await routing.node(nodeId, readClusterMetadataApi, {}, call)
    return outcome(response.errorCode, "the metadata", response, response.errorMessage)
  })
  const { clusterId, endOffset, epoch, snapshot } = answer
  return { clusterId, endOffset: BigInt(endOffset), epoch, snapshot: Buffer.from(snapshot) }
}

/**
 * Returns the end of the log of each replica. If a broker does not respond, the results of its replicas have an error.
 */
export async function describeReplicaLogs(
  routing: Routing,
  replicas: readonly (TopicPartition & { readonly broker: number })[],
  options: CallOptions = {},
): Promise<Result<TopicPartition & { readonly broker: number }, ReplicaLog>[]> {
  const call = routing.begin(options)
  const outcomes = await routing.byBroker(replicas, call, async (nodeId, items) => {
    const topics = [...byTopic(items)].map(([name, own]) => ({
      name,
      partitions: own.map(({ partition }) => partition),
    }))
    const answer = await routing.node(nodeId, describeReplicaLogsApi, { topics }, call)
    const logs = new Map(
      answer.topics.flatMap(({ name, partitions }) =>
        partitions.map((each) => [`${name}:${each.partitionIndex}`, each] as const),
      ),
    )
    return items.map(({ topic, partition }) => {
      const { errorCode, lastEpoch, endOffset, wasInSync } = logs.get(`${topic}:${partition}`)!
      const log = {
        topic,
        partition,
        broker: nodeId,
        lastEpoch,
        endOffset: BigInt(endOffset),
        wasInSync,
        ...(answer.hasStore && { hasStore: true }),
      }
      return outcome(errorCode, `the replica of ${topic}-${partition} on broker ${nodeId}`, log)
    })
  })
  return results(replicas, outcomes)
}

export interface StoredReplica extends TopicPartition {
  readonly broker: number
  /** The broker still works on it. Call again with the same options. */
  readonly isRunning: boolean
  /** Why the store cannot be used for it. */
  readonly problem: string | null
  /** -1: the store has no more records than the replica. */
  readonly endOffset: bigint
  /** The offsets of groups and the transactions are of the same moment as its records. */
  readonly isConsistent: boolean
  readonly notes: readonly string[]
}

/** Gives replicas without a leader the log in the object store, if this has more records. */
export async function recoverFromStore(
  routing: Routing,
  replicas: readonly (TopicPartition & { readonly broker: number })[],
  {
    dryRun = false,
    latest = false,
    acceptMissing = false,
    ...options
  }: CallOptions & { readonly dryRun?: boolean; readonly latest?: boolean; readonly acceptMissing?: boolean } = {},
): Promise<Result<TopicPartition & { readonly broker: number }, StoredReplica>[]> {
  const call = routing.begin(options, "dryRun", "latest", "acceptMissing")
  const withoutStore = { isRunning: false, problem: null, endOffset: -1, isConsistent: false, notes: [] }
  const outcomes = await routing.byBroker(replicas, call, async (broker, partitions) => {
    const request = { isDryRun: dryRun, takesLatest: latest, acceptsMissing: acceptMissing, partitions }
    const answer = await routing.node(broker, recoverFromStoreApi, request, call)
    return partitions.map(({ topic, partition }, at) => {
      const found = answer.partitions[at] ?? withoutStore
      const stored = { ...found, topic, partition, broker, endOffset: BigInt(found.endOffset) }
      return outcome(answer.errorCode, `the replica of ${topic}-${partition} on broker ${broker}`, stored)
    })
  })
  return results(replicas, outcomes)
}
