/**
 * Creates the AssignReplicasToDirs request, which reports the log directories of replicas to the controller (KIP-858).
 */
import { type BrokerId, type Uuid, zeroUuid } from "../../core/base/ids.js"
import type { DirectoryAssignment } from "../../broker/metadata/image.js"
import type { RequestInputOf } from "../../core/protocol/message.js"
import type { assignReplicasToDirs } from "../../core/protocol/messages/assign-replicas-to-dirs.js"

type Replica = { partitionIndex: number; movedFrom: Uuid }

export function assignmentRequest(
  brokerId: BrokerId,
  brokerEpoch: number,
  assignments: readonly DirectoryAssignment[],
): RequestInputOf<typeof assignReplicasToDirs> {
  const directories = new Map<Uuid, Map<Uuid, Replica[]>>()
  for (const { directoryId, topicId, partition, movedFrom = zeroUuid } of assignments) {
    const topics = directories.get(directoryId) ?? new Map<Uuid, Replica[]>()
    directories.set(directoryId, topics)
    const partitions = topics.get(topicId) ?? []
    topics.set(topicId, partitions)
    partitions.push({ partitionIndex: partition, movedFrom })
  }
  return {
    brokerId,
    brokerEpoch,
    directories: [...directories].map(([id, topics]) => ({
      id,
      topics: [...topics].map(([topicId, partitions]) => ({ topicId, partitions })),
    })),
  }
}
