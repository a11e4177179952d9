/**
 * ListOffsets: returns the offset for a timestamp, or for one of Kafka's special values.
 *
 * Behaviour: finds the first record with at least the timestamp, not only its batch. -1 is the high watermark, or the
 *            last stable offset with read_committed; a follower that asks gets the log end offset. -2 is the log
 *            start, and -4 the first record on the disk. -3 is the record on the disk with the largest timestamp. -5 is
 *            the last record in the object store, and -6 the one after it; both are -1 without tiered storage. A
 *            partition that is twice in the request gets INVALID_REQUEST, as in Kafka. A new leader that does not know
 *            the committed offset yet returns OFFSET_NOT_AVAILABLE, because its high watermark could be lower than
 *            before (KIP-207; LEADER_NOT_AVAILABLE before v5). With the replica id -2, which is for debugging, each
 *            replica responds from its whole log; only the leader knows the results for -5 and -6.
 * Versions: v2+ isolation levels, v4+ leader epochs, v7+ -3 (KIP-734), v8+ -4 (KIP-405), v9+ -5 (KIP-1005), v11+ -6
 *           (KIP-1023).
 */
import { Slots } from "../../../core/base/slots.js"
import { resultWithin } from "../../../core/env/waiting.js"
import { Errors, type ErrorCode } from "../../../core/protocol/errors.js"
import { listOffsets } from "../../../core/protocol/messages/list-offsets.js"
import type { Partition } from "../../replication/partition.js"
import type { Isolation } from "../../replication/partition-reads.js"
import { UnreadableBlock } from "../../storage/files/resource-errors.js"
import type { TimestampedOffset } from "../../storage/segment/timestamp-search.js"
import { accessOf } from "../access/access.js"
import { locateLeader, locateReplica } from "../leader-lookup.js"
import { handler, type Services } from "../services.js"

type Answer = { partitionIndex: number; errorCode: ErrorCode; timestamp: number; offset: number; leaderEpoch: number }

const latest = -1
const earliest = -2
const maxTimestamp = -3
const earliestLocal = -4
const latestTiered = -5
const earliestPendingUpload = -6
/** The first version with each special timestamp. */
const sinceVersion = new Map([
  [latest, 0],
  [earliest, 0],
  [maxTimestamp, 7],
  [earliestLocal, 8],
  [latestTiered, 9],
  [earliestPendingUpload, 11],
])

const consumerId = -1
const debuggingId = -2

/** Partitions of one request that are searched in the object store at the same time. */
const remoteSearchesMax = 16

export const listOffsetsHandler = handler(listOffsets, async (services, request, context) => {
  const { version } = context
  const access = accessOf(services, context)
  const locate = request.replicaId === debuggingId ? locateReplica : locateLeader
  const seen = new Set<string>()
  const doubled = new Set<string>()
  for (const { name, partitions } of request.topics) {
    for (const { partitionIndex } of partitions) {
      const key = `${partitionIndex}:${name}`
      if (seen.has(key)) doubled.add(key)
      seen.add(key)
    }
  }
  const limitMs = request.timeoutMs > 0 ? request.timeoutMs : undefined
  const deadlineMs = () =>
    context.beganMs + (limitMs ?? services.configs.brokerNumber("remote.list.offsets.request.timeout.ms"))
  const topics: { name: string; partitions: Answer[] }[] = []
  const searches: Promise<void>[] = []
  let slots: Slots | undefined
  for (const { name, partitions } of request.topics) {
    const answers: Answer[] = []
    const isAllowed = access.may("describe", "topic", name)
    for (const { partitionIndex, currentLeaderEpoch, timestamp } of partitions) {
      const key = `${partitionIndex}:${name}`
      if (!isAllowed) {
        answers.push(failed(partitionIndex, Errors.TOPIC_AUTHORIZATION_FAILED))
      } else if (doubled.has(key)) {
        // The repeated partition has one result.
        if (seen.delete(key)) answers.push(failed(partitionIndex, Errors.INVALID_REQUEST))
      } else if (timestamp < 0 && version < (sinceVersion.get(timestamp) ?? Number.POSITIVE_INFINITY)) {
        answers.push(failed(partitionIndex, Errors.UNSUPPORTED_VERSION))
      } else {
        const find = () => {
          const found = locate(services, name, partitionIndex, currentLeaderEpoch)
          return "error" in found
            ? failed(partitionIndex, found.error)
            : lookUpOffset(services, found.partition, timestamp, readerOf(request), deadlineMs)
        }
        if (timestamp < 0 || !hasRemoteRecords(services.replicas.partition(name, partitionIndex)))
          answers.push(await find())
        else {
          const at = answers.push(failed(partitionIndex, Errors.REQUEST_TIMED_OUT)) - 1
          const search = (slots ??= new Slots(remoteSearchesMax)).run(async () => {
            if (services.env.clock.monotonicMs() < deadlineMs()) answers[at] = await find()
          })
          // It may fail before it is awaited.
          search.catch(() => {})
          searches.push(search)
        }
      }
    }
    topics.push({ name, partitions: answers })
  }
  if (searches.length > 0) await Promise.all(searches)
  if (version < 5)
    for (const { partitions } of topics)
      for (const answer of partitions)
        if (answer.errorCode === Errors.OFFSET_NOT_AVAILABLE) answer.errorCode = Errors.LEADER_NOT_AVAILABLE
  // Versions before 4 have no field for the epoch.
  if (version < 4) for (const { partitions } of topics) for (const answer of partitions) answer.leaderEpoch = -1
  return { topics }
})

const hasRemoteRecords = (partition: Partition | undefined): boolean =>
  partition !== undefined && partition.log.logStartOffset < partition.log.localStartOffset

const readerOf = ({ replicaId, isolationLevel }: { replicaId: number; isolationLevel: number }): Isolation =>
  replicaId !== consumerId ? "written" : isolationLevel === 1 ? "read_committed" : "read_uncommitted"

const failed = (partitionIndex: number, errorCode: ErrorCode): Answer => ({
  partitionIndex,
  errorCode,
  timestamp: -1,
  offset: -1,
  leaderEpoch: -1,
})

const timedOut = (): ErrorCode => Errors.REQUEST_TIMED_OUT

/** The log has reported the block as damage, and clients ask again. */
function storageErrorOf(error: unknown): ErrorCode {
  if (!(error instanceof UnreadableBlock)) throw error
  return Errors.KAFKA_STORAGE_ERROR
}

export async function lookUpOffset(
  { tiered, env }: Services,
  partition: Partition,
  timestamp: number,
  isolation: Isolation,
  deadlineMs: () => number,
): Promise<Answer> {
  const { log, partition: partitionIndex } = partition
  const end =
    isolation === "written"
      ? log.logEndOffset
      : isolation === "read_committed"
        ? partition.lastStableOffset
        : partition.highWatermark
  const isEndKnown = isolation === "written" || partition.offsets.knowsCommitted
  const answer = (offset: number, leaderEpoch: number, at = -1): Answer => ({
    partitionIndex,
    errorCode: Errors.NONE,
    timestamp: at,
    offset,
    leaderEpoch,
  })
  // In an empty log the next record will have the present epoch.
  const recordAt = (offset: number) =>
    answer(offset, offset === log.logEndOffset ? partition.leaderEpoch : log.epochs.epochAt(offset))
  switch (timestamp) {
    case latest:
      return isEndKnown ? answer(end, partition.leaderEpoch) : failed(partitionIndex, Errors.OFFSET_NOT_AVAILABLE)
    case earliest:
      return recordAt(log.logStartOffset)
    case earliestLocal:
      return recordAt(log.localStartOffset)
    case latestTiered:
    case earliestPendingUpload: {
      if (tiered === undefined || !log.config.remoteStorage) return answer(-1, -1)
      const remoteEnd = await tiered.tiering.remoteEnd(partition)
      if (remoteEnd === undefined) return failed(partitionIndex, Errors.OFFSET_NOT_AVAILABLE)
      if (timestamp === earliestPendingUpload) return recordAt(remoteEnd)
      return remoteEnd > log.logStartOffset ? recordAt(remoteEnd - 1) : answer(-1, -1)
    }
  }
  let found: TimestampedOffset | ErrorCode | undefined
  if (timestamp === maxTimestamp) found = await log.maxTimestampOffset().catch(storageErrorOf)
  else if (log.logStartOffset === log.localStartOffset && (tiered === undefined || !log.config.remoteStorage))
    found = await log.offsetForTimestamp(timestamp).catch(storageErrorOf)
  else if (tiered === undefined) found = Errors.UNKNOWN_SERVER_ERROR
  else {
    const search = tiered.tiering.reads.offsetForTimestamp(tiered.tiering.replicaOf(partition), timestamp)
    found = await Promise.race([
      search,
      resultWithin(env.timers, deadlineMs() - env.clock.monotonicMs(), search).then(timedOut),
    ])
  }
  if (typeof found === "number") return failed(partitionIndex, found)
  if (
    log.damage.awaitsRepair(0, timestamp === maxTimestamp ? log.logEndOffset : (found?.offset ?? log.logEndOffset) + 1)
  )
    return failed(partitionIndex, Errors.KAFKA_STORAGE_ERROR)
  // Only records that the consumer can read count.
  if (found === undefined) return answer(-1, -1)
  if (found.offset >= end) return isEndKnown ? answer(-1, -1) : failed(partitionIndex, Errors.OFFSET_NOT_AVAILABLE)
  return answer(found.offset, found.leaderEpoch, found.timestamp)
}
