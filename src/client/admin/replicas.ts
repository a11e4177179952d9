/** Admin requests about replicas: log directories, reassignments and elections of leaders. */
import { byTopic } from "../../core/base/group-by.js"
import { Errors } from "../../core/protocol/errors.js"
import { alterPartitionReassignments as alterPartitionReassignmentsApi } from "../../core/protocol/messages/alter-partition-reassignments.js"
import { alterReplicaLogDirs as alterReplicaLogDirsApi } from "../../core/protocol/messages/alter-replica-log-dirs.js"
import { describeLogDirs as describeLogDirsApi } from "../../core/protocol/messages/describe-log-dirs.js"
import { electLeaders as electLeadersApi } from "../../core/protocol/messages/elect-leaders.js"
import { listPartitionReassignments as listPartitionReassignmentsApi } from "../../core/protocol/messages/list-partition-reassignments.js"
import { BrokerError } from "../errors.js"
import {
  accept,
  type CallOptions,
  matched,
  nameOf,
  outcome,
  type Result,
  results,
  type Routing,
  type TopicPartition,
} from "../cluster/routing.js"
import { refuseUnknownName } from "../options/wrong-values.js"

export interface LogDirectory {
  readonly path: string
  /** Why the replicas in this directory are not available. Undefined: they are available. */
  readonly error: BrokerError | undefined
  /** Size of the disk. Undefined: not known. */
  readonly totalBytes: bigint | undefined
  readonly usableBytes: bigint | undefined
  /** It gets no new replicas: it is in `cordoned.log.dirs`. */
  readonly isCordoned?: boolean
  readonly replicas: readonly (TopicPartition & {
    readonly bytes: bigint
    readonly offsetLag: bigint
    /** The replica is being copied here from another directory. */
    readonly isFuture: boolean
  })[]
}

export interface Reassignment extends TopicPartition {
  /** The new replicas. The first one is the preferred leader. Null: cancels the current reassignment. */
  readonly replicas: readonly number[] | null
}

export interface OngoingReassignment extends TopicPartition {
  readonly replicas: readonly number[]
  readonly adding: readonly number[]
  readonly removing: readonly number[]
}

const electionTypes = { preferred: 0, unclean: 1 } as const

/** Describes the log directories of these brokers. Default: all running brokers. */
export async function describeLogDirs(
  routing: Routing,
  brokers?: readonly number[],
  options: CallOptions = {},
): Promise<Result<{ readonly broker: number }, { readonly directories: readonly LogDirectory[] }>[]> {
  const call = routing.begin(options)
  const items = (brokers ?? (await routing.runningBrokers(call))).map((broker) => ({ broker }))
  const outcomes = await routing.byBroker(items, call, async (nodeId, batch) => {
    const answer = await routing.node(nodeId, describeLogDirsApi, { topics: null }, call)
    accept(answer.errorCode, `the log directories of broker ${nodeId}`)
    const known = (bytes: number) => (bytes < 0 ? undefined : BigInt(bytes))
    const directories = answer.results.map(({ logDir, errorCode, totalBytes, usableBytes, isCordoned, topics }) => ({
      path: logDir,
      error: errorCode === Errors.NONE ? undefined : new BrokerError(errorCode, `${logDir} of broker ${nodeId}`),
      totalBytes: known(totalBytes),
      usableBytes: known(usableBytes),
      ...(isCordoned && { isCordoned }),
      replicas: topics.flatMap(({ name, partitions }) =>
        partitions.map(({ partitionIndex, partitionSize, offsetLag, isFutureKey }) => ({
          topic: name,
          partition: partitionIndex,
          bytes: BigInt(partitionSize),
          offsetLag: BigInt(offsetLag),
          isFuture: isFutureKey,
        })),
      ),
    }))
    return batch.map(() => ({ value: { directories } }))
  })
  return results(items, outcomes)
}

export interface ReplicaMove extends TopicPartition {
  readonly broker: number
  /** Path of a log directory, as `describeLogDirs` returns it. */
  readonly path: string
}

/** Resolves when the moves have started. */
export async function alterReplicaLogDirs(
  routing: Routing,
  moves: readonly ReplicaMove[],
  options: CallOptions = {},
): Promise<Result<ReplicaMove>[]> {
  const outcomes = await routing.byBroker(moves, routing.begin(options), async (nodeId, batch, call) => {
    const paths = new Map<string, ReplicaMove[]>()
    for (const item of batch) paths.set(item.path, [...(paths.get(item.path) ?? []), item])
    const answer = await routing.node(
      nodeId,
      alterReplicaLogDirsApi,
      {
        dirs: [...paths].map(([path, own]) => ({
          path,
          topics: [...byTopic(own)].map(([name, partitions]) => ({
            name,
            partitions: partitions.map(({ partition }) => partition),
          })),
        })),
      },
      call,
    )
    return matched(
      batch,
      nameOf,
      answer.results.flatMap(({ topicName, partitions }) =>
        partitions.map((each) => [nameOf({ topic: topicName, partition: each.partitionIndex }), each] as const),
      ),
      ({ errorCode }, item) => outcome(errorCode, `replica ${nameOf(item)} of broker ${nodeId}`, {}),
    )
  })
  return results(moves, outcomes)
}

/** Resolves when the controller has accepted the reassignments. The replicas move afterwards. */
export async function alterPartitionReassignments(
  routing: Routing,
  reassignments: readonly Reassignment[],
  options: CallOptions = {},
): Promise<Result<TopicPartition>[]> {
  const outcomes = await routing.each(reassignments, routing.begin(options), async (batch, call) => {
    const answer = await routing.controller(
      alterPartitionReassignmentsApi,
      {
        timeoutMs: routing.leftMs(call),
        topics: [...byTopic(batch)].map(([name, partitions]) => ({
          name,
          partitions: partitions.map(({ partition, replicas }) => ({
            partitionIndex: partition,
            replicas: replicas && [...replicas],
          })),
        })),
      },
      call,
    )
    accept(answer.errorCode, "the reassignment", answer.errorMessage)
    return matched(
      batch,
      nameOf,
      answer.responses.flatMap(({ name, partitions }) =>
        partitions.map((each) => [nameOf({ topic: name, partition: each.partitionIndex }), each] as const),
      ),
      ({ errorCode, errorMessage }, item) =>
        outcome(errorCode, `the reassignment of ${nameOf(item)}`, {}, errorMessage),
    )
  })
  return results(
    reassignments.map(({ topic, partition }) => ({ topic, partition })),
    outcomes,
  )
}

/** Returns the current reassignments of these partitions. Default: all partitions. */
export async function listPartitionReassignments(
  routing: Routing,
  partitions?: readonly TopicPartition[],
  options: CallOptions = {},
): Promise<OngoingReassignment[]> {
  const { topics } = await routing.one(routing.begin(options), async (call) => {
    const wanted = partitions && [...byTopic(partitions)]
    const request = {
      timeoutMs: routing.leftMs(call),
      topics: wanted?.map(([name, own]) => ({ name, partitionIndexes: own.map(({ partition }) => partition) })) ?? null,
    }
    const answer = await routing.controller(listPartitionReassignmentsApi, request, call)
    return outcome(answer.errorCode, "the reassignments", answer, answer.errorMessage)
  })
  return topics.flatMap(({ name, partitions: moving }) =>
    moving.map(({ partitionIndex, replicas, addingReplicas, removingReplicas }) => ({
      topic: name,
      partition: partitionIndex,
      replicas,
      adding: addingReplicas,
      removing: removingReplicas,
    })),
  )
}

/**
 * Elects leaders for these partitions. Default: all partitions that need an election, and only these have a result.
 * `elected` is false if no election was needed.
 */
export async function electLeaders(
  routing: Routing,
  partitions?: readonly TopicPartition[],
  options: CallOptions & {
    readonly type?: keyof typeof electionTypes
    /**
     * The only broker that an unclean election may choose.
     * @internal
     */
    readonly candidate?: number
  } = {},
): Promise<Result<TopicPartition, { readonly elected: boolean }>[]> {
  const { type = "preferred", candidate = -1, ...others } = options
  refuseUnknownName("type", type, electionTypes)
  const call = routing.begin(others, "type")
  const response = await routing.one(call, async () => {
    const request = {
      electionType: electionTypes[type],
      candidateId: candidate,
      topicPartitions:
        partitions === undefined
          ? null
          : [...byTopic(partitions)].map(([topic, own]) => ({
              topic,
              partitions: own.map(({ partition }) => partition),
            })),
      timeoutMs: routing.leftMs(call),
    }
    const answer = await routing.controller(electLeadersApi, request, call)
    return outcome(answer.errorCode, "the elections", answer)
  })
  const answers = response.replicaElectionResults.flatMap(({ topic, partitionResult }) =>
    partitionResult.map((each) => ({ topic, partition: each.partitionId, each })),
  )
  const items = partitions ?? answers.map(({ topic, partition }) => ({ topic, partition }))
  return results(
    items.map(({ topic, partition }) => ({ topic, partition })),
    matched(
      items,
      nameOf,
      answers.map((answer) => [nameOf(answer), answer.each] as const),
      ({ errorCode, errorMessage }, item) => {
        const isNeeded = errorCode !== Errors.ELECTION_NOT_NEEDED
        return outcome(
          isNeeded ? errorCode : Errors.NONE,
          `the election of ${nameOf(item)}`,
          { elected: isNeeded },
          errorMessage,
        )
      },
    ),
  )
}
