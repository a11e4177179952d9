/**
 * WriteTxnMarkers: writes the results of transactions into partitions that this broker leads.
 *
 * Behaviour: sent by transaction coordinators, several at a time. The response follows when the markers are committed.
 *            In a partition of `__consumer_offsets`, the group coordinator writes the marker and applies or drops the
 *            offsets.
 * Versions: v2+ has the transaction version (KIP-1228).
 */
import { consumerOffsetsTopic } from "../../coordinator/group/group-coordinator.js"
import { shareStateTopic } from "../../coordinator/share/contract.js"
import { transactionStateTopic } from "../../coordinator/transaction/transaction-coordinator.js"
import { partitionMirror } from "../../metadata/mirrors.js"
import { Errors, type ErrorCode } from "../../../core/protocol/errors.js"
import type { RequestInputOf, ResponseInputOf } from "../../../core/protocol/message.js"
import { writeTxnMarkers } from "../../../core/protocol/messages/write-txn-markers.js"
import type { Partition } from "../../replication/partition.js"
import type { TransactionMarker } from "../../storage/producers/producer-state.js"
import { handler, type Services } from "../services.js"

type MarkerServices = Pick<Services, "image" | "env" | "image" | "replicas" | "groups">

/** Afterwards the coordinator sends the marker again. */
const commitTimeoutMs = 30_000

export const writeTxnMarkersHandler = handler(writeTxnMarkers, (services, request) => ({
  accepted: true,
  reply: writeMarkers(services, request),
}))

export async function writeMarkers(
  services: MarkerServices,
  { markers }: RequestInputOf<typeof writeTxnMarkers>,
): Promise<ResponseInputOf<typeof writeTxnMarkers>> {
  return {
    markers: await Promise.all(
      markers.map(async ({ transactionResult, transactionVersion = 0, topics, ...identity }) => {
        const marker = { isCommit: transactionResult, transactionVersion, ...identity }
        return {
          producerId: marker.producerId,
          topics: await Promise.all(
            topics.map(async ({ name, partitionIndexes }) => ({
              name,
              partitions: await Promise.all(
                partitionIndexes.map(async (partitionIndex) => ({
                  partitionIndex,
                  errorCode: await writeMarker(services, name, partitionIndex, marker),
                })),
              ),
            })),
          ),
        }
      }),
    ),
  }
}

function writeMarker(
  services: MarkerServices,
  topic: string,
  index: number,
  marker: TransactionMarker,
): Promise<ErrorCode> | ErrorCode {
  // No transaction has records in these topics, and only their coordinators write to them.
  if (topic === transactionStateTopic || topic === shareStateTopic) return Errors.NONE
  const partition = services.replicas.partition(topic, index)
  if (partition === undefined) return Errors.UNKNOWN_TOPIC_OR_PARTITION
  if (topic === consumerOffsetsTopic) return endGroupTransaction(services, index, marker)
  // The end of the mirroring aborts open transactions. After an error, the coordinator would retry for ever.
  const mirror = partitionMirror(services.image(), partition.topicId, index)
  if (mirror !== undefined && mirror.state !== "STOPPED") return Errors.NONE
  const result = partition.transactions.writeMarker(marker, services.env.clock.wallMs())
  return result.ok ? committed(services, partition, result.lastOffset + 1) : (result.error as ErrorCode)
}

async function endGroupTransaction(
  { env, groups }: MarkerServices,
  index: number,
  marker: TransactionMarker,
): Promise<ErrorCode> {
  const ended = groups.endTransaction(index, marker)
  const errorCode = await new Promise<ErrorCode>((resolve, reject) => {
    const deadline = env.timers.after(commitTimeoutMs, () => resolve(Errors.REQUEST_TIMED_OUT))
    ended.finally(() => deadline.cancel()).then(resolve, reject)
  })
  switch (errorCode) {
    // Transaction coordinators and administrators know only the errors of partitions.
    case Errors.COORDINATOR_NOT_AVAILABLE:
    case Errors.COORDINATOR_LOAD_IN_PROGRESS:
    case Errors.NOT_COORDINATOR:
      return Errors.NOT_LEADER_OR_FOLLOWER
    default:
      return errorCode
  }
}

function committed({ env }: MarkerServices, partition: Partition, endOffset: number): Promise<ErrorCode> | ErrorCode {
  if (partition.highWatermark >= endOffset) return Errors.NONE
  return new Promise((resolve) => {
    const deadline = env.timers.after(commitTimeoutMs, () => {
      waiting.cancel()
      resolve(Errors.REQUEST_TIMED_OUT)
    })
    const waiting = partition.offsets.acknowledged.park(endOffset, (error) => {
      deadline.cancel()
      resolve(error ?? Errors.NONE)
    })
  })
}
