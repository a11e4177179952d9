/**
 * Handles the heartbeat of a member of a streams group: it joins with its topology, receives its tasks, and leaves.
 *
 * A heartbeat that changes nothing writes no records, and its cost does not depend on the size of the group.
 * Source: KIP-1071; Kafka's GroupMetadataManager for the errors.
 */
import { knownTexts } from "../../../../core/protocol/known-texts.js"
import { Errors } from "../../../../core/protocol/errors.js"
import { ClassicGroup } from "../classic/classic-group.js"
import { groupTombstone } from "../classic/records.js"
import { writeError } from "../classic/responses.js"
import {
  isReconciledTo,
  joiningEpoch,
  leavingEpoch,
  leavingStaticEpoch,
  memberStates,
} from "../consumer/consumer-member.js"
import { fencedEpoch } from "../consumer/heartbeat-member.js"
import { type Refused, refused } from "../consumer/heartbeat-request.js"
import { assignmentFrom, nothingOwned, ownedInEpoch, ownsSame } from "../consumer/owned-partitions.js"
import { reconcile } from "../consumer/reconcile.js"
import type { ClientInfo, GroupOutcome, GroupRecord, Now, Respond } from "../contract.js"
import { needsAssignment, senderOf } from "./heartbeat-member.js"
import {
  type HeartbeatRequest,
  type HeartbeatResult,
  invalidHeartbeat,
  noTasksResponse,
  reportedTasks,
  type TaskOffsets,
  unknownTask,
  updatedMetadata,
} from "./heartbeat-request.js"
import { Endpoints, heartbeatIntervalMs, offsetReports, statusOf } from "./heartbeat-response.js"
import type { Membership } from "./membership.js"
import * as record from "./records.js"
import { newMember, StreamsGroup, type StreamsMember } from "./streams-group.js"
import type { Draft, Target, Targets } from "./target-assignment.js"
import { keyed, taskListsOf } from "./tasks.js"
import { Topology } from "./topology.js"

interface Decided extends GroupOutcome {
  /** Called when the records are written. */
  readonly result: () => HeartbeatResult
}

type MemberDraft = Draft & { readonly member: StreamsMember }

export class Heartbeats {
  readonly #endpoints = new Endpoints()

  constructor(
    private readonly membership: Membership,
    private readonly targets: Targets,
  ) {}

  decide(request: HeartbeatRequest, client: ClientInfo, respond: Respond<HeartbeatResult>, now: Now): GroupOutcome {
    const decided = invalidHeartbeat(request) ?? this.#decide(request, client, now)
    if ("error" in decided) {
      respond({ response: noTasksResponse(decided.error, decided.message) })
      return { records: [] }
    }
    return {
      records: decided.records,
      onWritten: (error) => {
        decided.onWritten?.(error)
        respond(error === Errors.NONE ? decided.result() : { response: noTasksResponse(writeError(error)) })
      },
    }
  }

  #decide(request: HeartbeatRequest, client: ClientInfo, now: Now): Refused | Decided {
    const { groupId, memberId, memberEpoch } = request
    const isJoin = memberEpoch === joiningEpoch
    const isLeave = memberEpoch === leavingEpoch || memberEpoch === leavingStaticEpoch
    const records: GroupRecord[] = []
    let group = this.membership.find(groupId)
    if (group === undefined) {
      const other = this.membership.groups.get(groupId)
      const isReplaced = isJoin && other instanceof ClassicGroup && other.state === "Empty"
      if (isReplaced) records.push(groupTombstone(groupId))
      else if (other !== undefined)
        return refused(Errors.GROUP_ID_NOT_FOUND, `Group ${groupId} is not a streams group.`)
      const what = isLeave ? "Group" : "Streams group"
      if (!isJoin) return refused(Errors.GROUP_ID_NOT_FOUND, `${what} ${groupId} not found.`)
      group = new StreamsGroup(groupId)
    }
    const sender = senderOf(group, request)
    if ("error" in sender) return sender
    const { known, replacedId } = sender
    if (isLeave) return this.#leave(group, known!, request, now)
    const { streamsMaxSize } = this.membership.context.settings
    if (known === undefined && group.members.size >= streamsMaxSize) {
      const message = `The streams group has reached its maximum capacity of ${streamsMaxSize} members.`
      return refused(Errors.GROUP_MAX_SIZE_REACHED, message)
    }
    const reported = reportedTasks(request)
    const fenced = isJoin ? undefined : fencedMember(known!, request)
    if (fenced !== undefined) return fenced

    const topology = group.topology ?? (request.topology && new Topology(request.topology))
    if (topology === null)
      return refused(Errors.UNKNOWN_MEMBER_ID, `Group ${groupId} has no topology. The member must rejoin.`)
    if (group.topology === undefined) records.push(record.topology(groupId, topology.value))
    else if (request.topology && request.topology.epoch >= topology.epoch && !topology.equals(request.topology))
      return refused(Errors.INVALID_REQUEST, `${knownTexts.topologyHasChanged} yet.`)
    const configuration = this.targets.configure(topology)
    const { topics } = configuration
    if (topics.status === "invalid") return refused(Errors.STREAMS_INVALID_TOPOLOGY, topics.detail)
    const unknown = topics.status === "ready" && reported !== null && unknownTask(reported, topics.taskCounts)
    if (unknown) return unknown

    const before = known ?? newMember(memberId)
    const metadata = updatedMetadata(before.metadata, request, client)
    const member = metadata === before.metadata ? before : { ...before, metadata }
    const draft = { group, topology, configuration, member, replacedId, records, groupEpoch: group.metadata.epoch }
    return this.#accept(draft, known, request, now)
  }

  #accept(draft: MemberDraft, known: StreamsMember | undefined, request: HeartbeatRequest, now: Now): Decided {
    const { group, replacedId, records } = draft
    const { groupId, memberId } = request
    const { context } = this.membership
    const live = this.membership.touch(groupId, memberId, now)
    if (group.isEmpty) live.firstAssignmentMs = now.monotonicMs + context.settings.streamsInitialDelayMs(groupId)
    if (request.shutdownApplication) live.shutdownBy ??= memberId
    if (request.memberEpoch === joiningEpoch) this.#noteJoin(draft, known, now)
    const own = live.members.get(memberId)!
    const ofTopology = (offsets: TaskOffsets) =>
      offsets.filter((each) => draft.topology.subtopologies.has(each.subtopologyId))
    if (request.taskOffsets !== null) own.taskOffsets = ofTopology(request.taskOffsets)
    if (request.taskEndOffsets !== null) own.taskEndOffsets = ofTopology(request.taskEndOffsets)
    if (replacedId !== undefined)
      records.push(...record.replacement(groupId, replacedId, draft.member, group.target(replacedId)))
    else if (draft.member !== known) records.push(record.memberMetadata(groupId, memberId, draft.member.metadata))
    let reason: string | undefined
    if (known === undefined) reason = `member ${memberId} joined`
    else if (needsAssignment(known.metadata, draft.member.metadata))
      reason = `member ${memberId} has changed its description`
    this.targets.updateEpoch(draft, reason, now)
    const target = this.targets.update(draft, now)
    const member = this.#advance(draft, target, request, now)
    if (records.length > 0) live.changedMs = now.monotonicMs

    const hasNewTasks = request.memberEpoch === joiningEpoch || !ownsSame(draft.member.assigned, member.assigned)
    // If the member reports other tasks, the response with its newest tasks may have been lost.
    const reported = reportedTasks(request)
    const isBehind = reported !== null && !ownsSame(ownedInEpoch(assignmentFrom(keyed(reported)), 0), member.assigned)
    const { topics } = draft.configuration
    return {
      records,
      onWritten: (error) => {
        // This ends the timers of the replaced member, unless it is still in the group.
        if (replacedId !== undefined) this.membership.restart(groupId, replacedId, now)
        if (error !== Errors.NONE) this.membership.restart(groupId, memberId, now)
        else if (member !== draft.member && this.membership.find(groupId)?.state() === "Stable") {
          const event = { generation: member.memberEpoch, members: this.membership.find(groupId)!.members.size }
          context.note(groupId, { type: "rebalance-completed", ...event }, now)
        }
      },
      result: () => {
        const current = this.membership.find(groupId) ?? group
        const knowsEndpoints =
          request.endpointInformationEpoch === current.endpointsEpoch &&
          (own.wasAnswered || !known || replacedId !== undefined)
        own.wasAnswered = true
        const response = {
          ...noTasksResponse(Errors.NONE),
          memberId,
          memberEpoch: member.memberEpoch,
          heartbeatIntervalMs: heartbeatIntervalMs(current, topics, target, live, context.settings, now),
          ...offsetReports,
          status: statusOf(draft.topology, member, topics, target, live),
          ...((hasNewTasks || isBehind) && taskListsOf(member.assigned)),
          endpointInformationEpoch: current.endpointsEpoch,
          partitionsByUserEndpoint: knowsEndpoints ? null : this.#endpoints.of(current, context.image()),
        }
        return topics.status === "missingInternalTopics" ? { response, missing: topics.missing } : { response }
      },
    }
  }

  /** Moves the member one step towards its target. Returns the same object if nothing changes. */
  #advance(
    { group, member, records }: MemberDraft,
    target: Target,
    request: HeartbeatRequest,
    now: Now,
  ): StreamsMember {
    if (isReconciledTo(member, target.epoch)) return member
    const { groupId, memberId } = request
    const reported = reportedTasks(request)
    const position = reconcile({
      position: member,
      targetEpoch: target.epoch,
      target: target.tasks,
      reported: reported && keyed(reported),
      isSubscribedTo: () => true,
      hasSubscriptionChanged: false,
      isTaken: (key, partition) => group.blockers(member, key, partition).length > 0,
    })
    if (position === member) return member
    const moved = { ...member, ...position }
    records.push(record.currentAssignment(groupId, memberId, moved))
    this.membership.watchRevocation(groupId, moved, now)
    if (isReconciledTo(moved, target.epoch) && moved.assigned.size > 0)
      this.membership.context.note(groupId, { type: "assignment-received", memberId, generation: target.epoch }, now)
    return moved
  }

  #noteJoin({ group, member, replacedId }: MemberDraft, known: StreamsMember | undefined, now: Now): void {
    const { context, groups } = this.membership
    const { groupId } = group
    const stored = groups.get(groupId)
    if (stored === undefined) context.note(groupId, { type: "group-created" }, now)
    else if (stored !== group)
      context.note(groupId, { type: "group-converted", reason: "a stream application joined an empty group" }, now)
    const { instanceId, clientId, clientHost } = member.metadata
    const again = replacedId === undefined ? "member-rejoined" : "member-replaced"
    const who = { memberId: member.memberId, ...(instanceId !== null && { instanceId }), clientId, clientHost }
    context.note(groupId, { type: known === undefined ? "member-joined" : again, ...who }, now)
  }

  #leave(group: StreamsGroup, member: StreamsMember, request: HeartbeatRequest, now: Now): Decided {
    const { groupId, memberId, memberEpoch, instanceId } = request
    const { membership } = this
    const live = membership.live(groupId)
    if (request.shutdownApplication && live !== undefined) live.shutdownBy ??= memberId
    const result = () => ({ response: { ...noTasksResponse(Errors.NONE), memberId, memberEpoch } })
    const event = { type: "member-left", memberId, ...(instanceId !== null && { instanceId }) } as const
    if (memberEpoch === leavingEpoch) {
      membership.context.note(groupId, { ...event, reason: "the member left the group" }, now)
      return { ...membership.remove(group, memberId, `member ${memberId} left`, now), result }
    }
    const reason = "the static member left temporarily and keeps its place until its session expires"
    membership.context.note(groupId, { ...event, reason }, now)
    // The member has stopped, so it no longer uses the tasks that it had to give up.
    const left = { ...member, memberEpoch, state: memberStates.stable, pendingRevocation: nothingOwned }
    return {
      records: [record.currentAssignment(groupId, memberId, left)],
      onWritten: () => membership.restart(groupId, memberId, now),
      result,
    }
  }
}

function fencedMember(member: StreamsMember, request: HeartbeatRequest): Refused | undefined {
  const lists = reportedTasks(request)
  const reported = lists && keyed(lists)
  // A later version wrote this state, so it is not known which tasks the member uses.
  if (member.state === memberStates.unknown && (reported?.some(({ partitions }) => partitions.length > 0) ?? true)) {
    const message = "The streams group member is in a unknown state. The member must abandon all its tasks and rejoin."
    return refused(Errors.FENCED_MEMBER_EPOCH, message)
  }
  return fencedEpoch(member, request.memberEpoch, reported, "streams")
}
