/**
 * Checks the fields of a heartbeat of a streams group, and applies them to the description of the member.
 *
 * Source: Kafka's GroupCoordinatorService and GroupMetadataManager for the errors.
 */
import { isDeepStrictEqual } from "node:util"
import type { InternalTopic } from "../../../../core/assignment/streams-topology.js"
import { Errors } from "../../../../core/protocol/errors.js"
import type { RequestOf, ResponseInputOf } from "../../../../core/protocol/message.js"
import type { streamsGroupHeartbeat } from "../../../../core/protocol/messages/streams-group-heartbeat.js"
import { joiningEpoch, leavingStaticEpoch } from "../consumer/consumer-member.js"
import { isBlank, type Refused, refused } from "../consumer/heartbeat-request.js"
import type { ClientInfo } from "../contract.js"
import type { MemberMetadata } from "./records.js"
import { roles, type TaskLists } from "./tasks.js"
import { groupTasksMax, topologyProblem } from "./topology.js"

export type HeartbeatRequest = RequestOf<typeof streamsGroupHeartbeat>
export type HeartbeatResponse = ResponseInputOf<typeof streamsGroupHeartbeat>
export type TaskOffsets = NonNullable<HeartbeatRequest["taskOffsets"]>

export interface HeartbeatResult {
  readonly response: HeartbeatResponse
  /** The internal topics that the broker has to create for the member. */
  readonly missing?: readonly InternalTopic[]
}

export const noTasksResponse = (errorCode: number, errorMessage: string | null = null): HeartbeatResponse => ({
  errorCode,
  errorMessage,
  memberId: "",
  memberEpoch: 0,
  heartbeatIntervalMs: 0,
  acceptableRecoveryLagLegacy: 0,
  taskOffsetIntervalMs: 0,
  status: [],
  endpointInformationEpoch: 0,
})

/** A message repeats at most this much of an id, so that it fits into a string of the protocol. */
const quotedIdMax = 300

const invalid = (message: string): Refused => refused(Errors.INVALID_REQUEST, message)

/** Errors: INVALID_REQUEST, STREAMS_INVALID_TOPOLOGY, STREAMS_INVALID_TOPOLOGY_EPOCH. */
export function invalidHeartbeat(request: HeartbeatRequest): Refused | undefined {
  const { memberEpoch, topology } = request
  if (topology?.subtopologies.some(({ sourceTopicRegex }) => sourceTopicRegex.length > 0))
    return invalid("Regular expressions for source topics are not supported yet.")
  if (isBlank(request.memberId)) return invalid("MemberId can't be empty.")
  if (isBlank(request.groupId)) return invalid("GroupId can't be empty.")
  if (isBlank(request.instanceId)) return invalid("InstanceId can't be empty.")
  if (isBlank(request.rackId)) return invalid("RackId can't be empty.")
  const ofOffsets = offsetsProblem(request.taskOffsets ?? []) ?? offsetsProblem(request.taskEndOffsets ?? [])
  if (ofOffsets !== undefined) return invalid(ofOffsets)
  if (memberEpoch === joiningEpoch) {
    if (request.rebalanceTimeoutMs === -1) return invalid("RebalanceTimeoutMs must be provided in first request.")
    const role = roles.find((each) => request[each]?.length !== 0)
    if (role !== undefined) return invalid(`${role[0]!.toUpperCase()}${role.slice(1)} must be empty when (re-)joining.`)
    if (topology === null) return invalid("Topology must be non-null when (re-)joining.")
    if (topology.epoch < 0)
      return refused(Errors.STREAMS_INVALID_TOPOLOGY_EPOCH, "The topology epoch can't be negative.")
    const problem = topologyProblem(topology)
    return problem === undefined ? undefined : refused(Errors.STREAMS_INVALID_TOPOLOGY, problem)
  }
  if (memberEpoch === leavingStaticEpoch && request.instanceId === null) return invalid("InstanceId can't be null.")
  if (memberEpoch < leavingStaticEpoch)
    return invalid(`MemberEpoch is ${memberEpoch}, but must be greater than or equal to -2.`)
  if (new Set(roles.map((role) => request[role] === null)).size > 1)
    return invalid("If one task-type is non-null, all must be non-null.")
  return topology === null ? undefined : invalid("Topology can only be provided when (re-)joining.")
}

function offsetsProblem(offsets: TaskOffsets): string | undefined {
  if (offsets.length > groupTasksMax) return `A member can report the offsets of at most ${groupTasksMax} tasks.`
  const seen = new Set<string>()
  for (const { subtopologyId, partition } of offsets) {
    const key = `${partition} ${subtopologyId}`
    if (seen.has(key))
      return `Task offsets contain a duplicate entry for subtopology ${subtopologyId.slice(0, quotedIdMax)} and partition ${partition}.`
    seen.add(key)
  }
  return undefined
}

/** Null: the request does not contain the tasks of the member. */
export const reportedTasks = ({ activeTasks, standbyTasks, warmupTasks }: HeartbeatRequest): TaskLists | null =>
  activeTasks && standbyTasks && warmupTasks && { activeTasks, standbyTasks, warmupTasks }

export function unknownTask(reported: TaskLists, taskCounts: ReadonlyMap<string, number>): Refused | undefined {
  for (const { subtopologyId: id, partitions } of roles.flatMap((role) => reported[role])) {
    const count = taskCounts.get(id)
    if (count === undefined) return invalid(`Subtopology ${id} does not exist in the topology.`)
    const task = partitions.find((partition) => partition < 0 || partition >= count)
    if (task !== undefined)
      return invalid(`Task ${task} for subtopology ${id} is invalid. Number of tasks for this subtopology: ${count}`)
  }
  return undefined
}

/** Returns the same object if the heartbeat changes nothing. */
export function updatedMetadata(old: MemberMetadata, request: HeartbeatRequest, client: ClientInfo): MemberMetadata {
  const updated: MemberMetadata = {
    instanceId: request.instanceId ?? old.instanceId,
    rackId: request.rackId ?? old.rackId,
    clientId: client.clientId,
    clientHost: client.clientHost,
    rebalanceTimeoutMs: request.rebalanceTimeoutMs === -1 ? old.rebalanceTimeoutMs : request.rebalanceTimeoutMs,
    topologyEpoch: request.topology?.epoch ?? old.topologyEpoch,
    processId: request.processId ?? old.processId,
    // A join is complete: without an endpoint, the member has none.
    userEndpoint: request.userEndpoint ?? (request.memberEpoch === joiningEpoch ? null : old.userEndpoint),
    clientTags: request.clientTags ?? old.clientTags,
  }
  return isDeepStrictEqual(updated, old) ? old : updated
}
