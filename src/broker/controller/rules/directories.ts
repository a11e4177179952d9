/**
 * Decides what changes when a broker reports the log directories of its replicas (AssignReplicasToDirs, KIP-858).
 *
 * Returns the response and the metadata records that store the directories. A report of the directory that is already
 * stored changes nothing. A replica leaves the ISR if the broker no longer has the reported directory. It also leaves
 * the ISR if its earlier directory is missing and it has not moved from there, because it was then created again and is
 * empty. A replica with a damaged log leaves it only if another replica is in sync. Source: Kafka's
 * ReplicationControlManager.handleAssignReplicasToDirs.
 */
import type { BrokerId, Uuid } from "../../../core/base/ids.js"
import { lostDirectory, topicById } from "../../metadata/image.js"
import type { MetadataRecord } from "../../metadata/records.js"
import { Errors, type ErrorCode } from "../../../core/protocol/errors.js"
import type { RequestOf, ResponseInputOf } from "../../../core/protocol/message.js"
import type { assignReplicasToDirs as assignReplicasToDirsApi } from "../../../core/protocol/messages/assign-replicas-to-dirs.js"
import { type ControllerView, hasDirectory, isReservedDirectory } from "./controller-view.js"
import { staleEpoch } from "./heartbeat.js"
import { type PartitionTarget, replicaDirectory } from "./partition-change.js"
import type { Place } from "./partition-index.js"

type Request = RequestOf<typeof assignReplicasToDirsApi>
type Replica = Request["directories"][number]["topics"][number]["partitions"][number]
type Response = ResponseInputOf<typeof assignReplicasToDirsApi>

export function assignReplicasToDirs(
  view: ControllerView,
  request: Request,
): { records: MetadataRecord[]; response: Response } {
  const stale = staleEpoch(view, request.brokerId, request.brokerEpoch)
  if (stale !== undefined)
    return { records: [], response: { throttleTimeMs: 0, errorCode: stale.errorCode, directories: [] } }
  const records = new Map<string, MetadataRecord>()
  const directories = request.directories.map(({ id, topics }) => ({
    id,
    topics: topics.map(({ topicId, partitions }) => ({
      topicId,
      partitions: partitions.map((replica) => ({
        partitionIndex: replica.partitionIndex,
        errorCode: assignOne(view, request.brokerId, id, topicId, replica, records),
      })),
    })),
  }))
  return {
    records: [...records.values()],
    response: { throttleTimeMs: 0, errorCode: Errors.NONE, directories },
  }
}

function assignOne(
  view: ControllerView,
  brokerId: BrokerId,
  directoryId: Uuid,
  topicId: Uuid,
  { partitionIndex, movedFrom }: Replica,
  records: Map<string, MetadataRecord>,
): ErrorCode {
  const topic = topicById(view.image, topicId)
  if (topic === undefined) return Errors.UNKNOWN_TOPIC_ID
  const partition = topic.partitions[partitionIndex]
  if (partition === undefined) return Errors.UNKNOWN_TOPIC_OR_PARTITION
  if (!partition.replicas.includes(brokerId)) return Errors.NOT_LEADER_OR_FOLLOWER
  const place = { topic: topic.name, topicId, partition: partitionIndex }
  const record = view.change(place, assignment(view, place, brokerId, directoryId, movedFrom))
  const key = `${topicId}:${partitionIndex}`
  // If a replica is named twice, the last entry counts: each is decided on the state before the request.
  if (record === undefined) records.delete(key)
  else records.set(key, record)
  return Errors.NONE
}

function assignment(
  view: ControllerView,
  place: Place,
  brokerId: BrokerId,
  directoryId: Uuid,
  movedFrom: Uuid,
): PartitionTarget {
  const partition = view.partition(place)
  const directories = new Map([[brokerId, directoryId]])
  const before = replicaDirectory(partition, brokerId)
  const isr = partition.isr.filter((id) => id !== brokerId)
  // An empty log will replace a damaged one. If others are in sync, the replica no longer counts. If none is, it stays
  // in the ISR, because no other replica has the records.
  if (directoryId === lostDirectory && isr.length > 0) return { directories, isr, uncleanReplica: brokerId }
  if (!hasDirectory(view.image, brokerId, directoryId)) return { directories, isr }
  // The empty log has the broker epoch of the lost one, and often its directory. It must not inherit its position.
  if (before === lostDirectory) return { directories, needsNewEpoch: true }
  // If a replica appears in another directory while its own one is missing, it was created again and is empty. The
  // exception is a move whose source has failed before this report arrived.
  const isNew = before !== undefined && !isReservedDirectory(before) && !hasDirectory(view.image, brokerId, before)
  if (!isNew || before === directoryId || before === movedFrom) return { directories }
  return { directories, isr, uncleanReplica: brokerId, emptyReplica: brokerId }
}
