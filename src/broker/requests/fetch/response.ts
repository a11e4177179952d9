/** Creates the response to a fetch from the checks of its partitions. */
import { Errors } from "../../../core/protocol/errors.js"
import type { ResponseInputOf } from "../../../core/protocol/message.js"
import type { fetch } from "../../../core/protocol/messages/fetch.js"
import type { PartitionRead } from "../../replication/partition-reads.js"
import { leaderEndpoints, type RequestContext, type Services } from "../services.js"
import type { Reading } from "./reading.js"
import type { Check, WatchedTopic } from "./watch-list.js"

export type FetchResponse = ResponseInputOf<typeof fetch>
type PartitionAnswer = FetchResponse["responses"][number]["partitions"][number]

const none: readonly never[] = []

/** `checks`: those of the reading that the reader must get. */
export function responseOf(
  services: Services,
  { version, listenerName }: RequestContext<typeof fetch>,
  { isolation, replicaId }: Reading,
  sessionId: number,
  checks: readonly Check[],
): FetchResponse {
  const responses: FetchResponse["responses"][number][] = []
  let topic: WatchedTopic | undefined
  let partitions: PartitionAnswer[] = []
  let leaderIds: number[] | undefined
  for (const check of checks) {
    if (check.watched.topic !== topic) {
      if (topic !== undefined) partitions = []
      topic = check.watched.topic
      responses.push({ topic: topic.topic, topicId: topic.topicId, partitions })
    }
    const { read } = check
    const currentLeader = version >= 12 ? newLeaderOf(check) : undefined
    if (currentLeader !== undefined && version >= 16) (leaderIds ??= []).push(currentLeader.leaderId)
    partitions.push({
      partitionIndex: check.asked.partition,
      errorCode: read.errorCode,
      highWatermark: read.highWatermark,
      lastStableOffset: read.lastStableOffset,
      logStartOffset: read.logStartOffset,
      divergingEpoch: read.divergingEpoch,
      currentLeader,
      abortedTransactions: isolation === "read_committed" || read.errorCode !== Errors.NONE ? abortedIn(read) : null,
      preferredReadReplica: read.preferredReadReplica,
      records: read.records?.payloads ?? none,
      replicatedOffset: replicaId >= 0 ? replicatedOffsetIn(check) : -1,
    } as PartitionAnswer)
  }
  const nodeEndpoints = leaderIds === undefined ? none : leaderEndpoints(services.image(), leaderIds, listenerName)
  return { errorCode: Errors.NONE, sessionId, responses, nodeEndpoints, readsAhead: replicaId >= 0 }
}

/** -1: the follower does not need it, and the field is not sent. */
const replicatedOffsetIn = ({ partition }: Check): number =>
  typeof partition !== "number" && partition.log.config.cleanupPolicy.compact ? partition.replicatedOffset : -1

function newLeaderOf({ read: { errorCode }, partition }: Check): { leaderId: number; leaderEpoch: number } | undefined {
  const hasMoved = errorCode === Errors.NOT_LEADER_OR_FOLLOWER || errorCode === Errors.FENCED_LEADER_EPOCH
  if (!hasMoved || typeof partition === "number") return undefined
  return partition.leaderHint
}

/** In the order in which clients need them. */
const abortedIn = ({ aborted = none }: PartitionRead): NonNullable<PartitionAnswer["abortedTransactions"]> =>
  aborted.length < 2 ? aborted : [...aborted].sort((a, b) => a.firstOffset - b.firstOffset)
