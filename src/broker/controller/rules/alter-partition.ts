/**
 * Checks the in-sync set that a partition leader proposes, and accepts or refuses it.
 *
 * Returns the response and the metadata records to write. The checks and their order are those of Kafka
 * (ReplicationControlManager.alterPartition; KIP-497, 841, 903). In addition, a replica cannot join the set while its
 * disk hangs or is full, or after its log directory has failed.
 */
import type { BrokerId, Uuid } from "../../../core/base/ids.js"
import { type MetadataImage, topicById } from "../../metadata/image.js"
import type { MetadataRecord } from "../../metadata/records.js"
import { changedPartition } from "../../metadata/replay.js"
import { Errors, type ErrorCode } from "../../../core/protocol/errors.js"
import type { RequestOf, ResponseInputOf } from "../../../core/protocol/message.js"
import type { alterPartition as alterPartitionApi } from "../../../core/protocol/messages/alter-partition.js"
import { type ControllerView, hasDirectory, partitionChange } from "./controller-view.js"
import { staleEpoch } from "./heartbeat.js"
import { leaderRecovery, replicaDirectory } from "./partition-change.js"
import type { Place } from "./partition-index.js"

type Request = RequestOf<typeof alterPartitionApi>
type Response = ResponseInputOf<typeof alterPartitionApi>
type PartitionResponse = Response["topics"][number]["partitions"][number]
type Proposal = Request["topics"][number]["partitions"][number]

interface Member {
  readonly brokerId: BrokerId
  /** -1: not given. */
  readonly brokerEpoch: number
}

/** Version 2 has broker ids without epochs. */
const membersOf = ({ newIsr, newIsrWithEpochs }: Proposal): readonly Member[] =>
  newIsrWithEpochs.length > 0 ? newIsrWithEpochs : newIsr.map((brokerId) => ({ brokerId, brokerEpoch: -1 }))

export function alterPartition(
  view: ControllerView,
  request: Request,
): { records: MetadataRecord[]; response: Response } {
  const stale = staleEpoch(view, request.brokerId, request.brokerEpoch)
  if (stale !== undefined)
    return { records: [], response: { throttleTimeMs: 0, errorCode: stale.errorCode, topics: [] } }
  const records: MetadataRecord[] = []
  const seen = new Set<string>()
  const topics = request.topics.map(({ topicId, partitions }) => ({
    topicId,
    partitions: partitions.map((proposal) => {
      const key = `${topicId}:${proposal.partitionIndex}`
      // The second proposal depends on the state that the first one changes.
      if (seen.has(key)) return refused(proposal, Errors.INVALID_REQUEST)
      seen.add(key)
      return alterOne(view, request, topicId, proposal, records)
    }),
  }))
  return { records, response: { throttleTimeMs: 0, errorCode: Errors.NONE, topics } }
}

const refused = ({ partitionIndex }: Proposal, errorCode: ErrorCode): PartitionResponse => ({
  partitionIndex,
  errorCode,
  leaderId: 0,
  leaderEpoch: 0,
  isr: [],
  partitionEpoch: 0,
})

function alterOne(
  view: ControllerView,
  { brokerId, isRepeated }: Request,
  topicId: Uuid,
  proposal: Proposal,
  records: MetadataRecord[],
): PartitionResponse {
  const topic = topicById(view.image, topicId)
  if (topic === undefined) return refused(proposal, Errors.UNKNOWN_TOPIC_ID)
  const partition = topic.partitions[proposal.partitionIndex]
  if (partition === undefined) return refused(proposal, Errors.UNKNOWN_TOPIC_OR_PARTITION)
  const members = membersOf(proposal)
  const place = { topic: topic.name, topicId, partition: proposal.partitionIndex }
  const error = problem(view, brokerId, place, proposal, members)
  // An empty change raises the partition's epoch. The leader stops waiting for a refused replica, so the delayed first
  // request must not add it when it has become eligible.
  if (error === Errors.INELIGIBLE_REPLICA && isRepeated) records.push(partitionChange(place, {}))
  if (error !== Errors.NONE) return refused(proposal, error)
  const record = view.change(place, {
    isr: members.map((member) => member.brokerId),
    leaderRecoveryState: proposal.leaderRecoveryState,
  })
  let after = partition
  if (record?.type === "PartitionChangeRecord") {
    records.push(record)
    after = changedPartition(partition, record.value)
    // The change completed a reassignment that removes the leader, or let a demoted leader hand over its leadership. It
    // was applied, and the sender must read the metadata.
    if (after.leader !== brokerId) return refused(proposal, Errors.NEW_LEADER_ELECTED)
  }
  return {
    partitionIndex: proposal.partitionIndex,
    errorCode: Errors.NONE,
    leaderId: after.leader,
    leaderEpoch: after.leaderEpoch,
    isr: after.isr,
    leaderRecoveryState: after.leaderRecoveryState,
    partitionEpoch: after.partitionEpoch,
  }
}

function problem(
  view: ControllerView,
  brokerId: BrokerId,
  place: Place,
  { leaderEpoch, partitionEpoch, leaderRecoveryState }: Proposal,
  members: readonly Member[],
): ErrorCode {
  const partition = view.partition(place)
  // The sender has newer metadata than this controller, so another controller is active.
  if (leaderEpoch > partition.leaderEpoch || partitionEpoch > partition.partitionEpoch) return Errors.NOT_CONTROLLER
  if (leaderEpoch < partition.leaderEpoch) return Errors.FENCED_LEADER_EPOCH
  if (brokerId !== partition.leader) return Errors.INVALID_REQUEST
  if (partitionEpoch < partition.partitionEpoch) return Errors.INVALID_UPDATE_VERSION
  const ids = members.map((member) => member.brokerId)
  if (ids.length === 0 || new Set(ids).size !== ids.length) return Errors.INVALID_REQUEST
  if (ids.some((id) => !partition.replicas.includes(id)) || !ids.includes(brokerId)) return Errors.INVALID_REQUEST
  if (leaderRecoveryState !== leaderRecovery.recovered && leaderRecoveryState !== leaderRecovery.recovering)
    return Errors.INVALID_REQUEST
  const isRecovering = leaderRecoveryState === leaderRecovery.recovering
  if (isRecovering && ids.length > 1) return Errors.INVALID_REQUEST
  if (isRecovering && partition.leaderRecoveryState === leaderRecovery.recovered) return Errors.INVALID_REQUEST
  // A broker that left the ISR because it cannot copy records would delay the ISR again.
  const hangs = ({ brokerId: id }: Member): boolean =>
    !partition.isr.includes(id) && view.isBetterWithout(place, ids, id)
  // The records that the leader knows of were in a directory that failed.
  const isHomeless = ({ brokerId: id }: Member): boolean =>
    !partition.isr.includes(id) && !hasDirectory(view.image, id, replicaDirectory(partition, id))
  return members.every((member) => isEligible(view.image, member) && !hangs(member) && !isHomeless(member))
    ? Errors.NONE
    : Errors.INELIGIBLE_REPLICA
}

/** KIP-903: a member that has restarted since the leader saw it may lack records that it had. */
function isEligible(image: MetadataImage, { brokerId, brokerEpoch }: Member): boolean {
  const broker = image.brokers.get(brokerId)
  if (broker === undefined || broker.fenced || broker.inControlledShutdown) return false
  return brokerEpoch === -1 || brokerEpoch === broker.brokerEpoch
}
