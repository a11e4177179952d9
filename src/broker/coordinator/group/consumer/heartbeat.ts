/**
 * Handles the heartbeat of a member: it joins, reports its subscription and partitions, receives its assignment, and
 * leaves.
 *
 * A heartbeat that changes nothing writes no records, and its cost does not depend on the size of the group.
 * Source: KIP-848; Kafka's GroupMetadataManager for the errors.
 */
import { type ErrorCode, Errors } from "../../../../core/protocol/errors.js"
import { writeError } from "../classic/responses.js"
import type { ClientInfo, GroupRecord, Now, GroupOutcome, Respond } from "../contract.js"
import { advanceMember } from "./advance-member.js"
import { ConsumerGroup } from "./consumer-group.js"
import {
  type ConsumerMember,
  isReconciledTo,
  joiningEpoch,
  leavingEpoch,
  hasSameTopics,
  leavingStaticEpoch,
  memberStates,
  regexOf,
} from "./consumer-member.js"
import type { GroupChanges } from "./group-changes.js"
import { GroupDraft } from "./group-draft.js"
import { fencedInstance, isLost, type IdentifiedMember, memberOf, updatedMember } from "./heartbeat-member.js"
import {
  type HeartbeatRequest,
  type HeartbeatResponse,
  invalidHeartbeat,
  type Refused,
  refusal,
  refused,
} from "./heartbeat-request.js"
import { nothingOwned, ownsSame, topicPartitionsOf } from "./owned-partitions.js"
import { compileRegex } from "../../../../core/base/re2.js"
import { RegexResolution } from "./regular-expressions.js"
import { chosenAssignor } from "./target-assignment.js"

/** A group that a member can join, with the records that create or convert it. */
export interface Joinable {
  readonly group: ConsumerGroup
  readonly records: readonly GroupRecord[]
  readonly isNew: boolean
  /** Set if the group was converted from another protocol. */
  readonly converted?: { readonly reason: string; readonly members: number }
}

interface Decided {
  readonly response: HeartbeatResponse
  readonly records: readonly GroupRecord[]
  readonly onWritten?: ((error: ErrorCode) => void) | undefined
}

export class Heartbeats {
  constructor(
    private readonly changes: GroupChanges,
    /** Converts a group of another protocol that has this id, or returns why this is not possible. */
    private readonly upgrade: (groupId: string, now: Now) => Joinable | Refused,
  ) {}

  decide(request: HeartbeatRequest, client: ClientInfo, respond: Respond<HeartbeatResponse>, now: Now): GroupOutcome {
    const { settings } = this.changes.context
    if (!settings.isConsumerProtocolEnabled) {
      respond({ errorCode: Errors.UNSUPPORTED_VERSION, memberEpoch: 0, heartbeatIntervalMs: 0 })
      return { records: [] }
    }
    const outcome = invalidHeartbeat(request, client.version, settings) ?? this.#decide(request, client, now)
    if ("error" in outcome) {
      this.#noteFenced(request, outcome, now)
      respond(refusal(outcome))
      return { records: [] }
    }
    const { response, records, onWritten } = outcome
    return {
      records,
      onWritten: (error) => {
        onWritten?.(error)
        respond(
          error === Errors.NONE ? response : { errorCode: writeError(error), memberEpoch: 0, heartbeatIntervalMs: 0 },
        )
      },
    }
  }

  #decide(request: HeartbeatRequest, client: ClientInfo, now: Now): Refused | Decided {
    const { groupId, memberEpoch } = request
    const group = this.changes.find(groupId)
    if (memberEpoch === leavingEpoch || memberEpoch === leavingStaticEpoch) {
      if (group === undefined) return this.#noGroup(groupId, "Group")
      return this.#leave(group, request, now)
    }
    const joinable: Joinable | Refused =
      group !== undefined
        ? { group, records: [], isNew: false }
        : memberEpoch !== joiningEpoch
          ? this.#noGroup(groupId, "Consumer group")
          : this.#newGroup(groupId, now)
    if ("error" in joinable) return joinable
    return this.#beat(joinable, request, client, now)
  }

  #noGroup(groupId: string, what: string): Refused {
    const isOther = this.changes.groups.get(groupId) !== undefined
    const message = isOther ? `Group ${groupId} is not a consumer group.` : `${what} ${groupId} not found.`
    return refused(Errors.GROUP_ID_NOT_FOUND, message)
  }

  #newGroup(groupId: string, now: Now): Joinable | Refused {
    if (this.changes.groups.get(groupId) !== undefined) return this.upgrade(groupId, now)
    return { group: new ConsumerGroup(groupId), records: [], isNew: true }
  }

  #beat(
    { group, records, isNew, converted }: Joinable,
    request: HeartbeatRequest,
    client: ClientInfo,
    now: Now,
  ): Refused | Decided {
    const { groupId } = group
    const { settings, random } = this.changes.context
    const memberId = request.memberId === "" ? random.uuid() : request.memberId
    const found = memberOf(group, memberId, request)
    if ("error" in found) return found
    if (found.how === "joins" && group.members.size >= settings.consumerMaxSize)
      return refused(
        Errors.GROUP_MAX_SIZE_REACHED,
        `The consumer group has reached its maximum capacity of ${settings.consumerMaxSize} members.`,
      )
    const draft = new GroupDraft(group)
    let { member } = found
    const updated = updatedMember(member, request, client)
    const regex = regexOf(updated)
    const hasNewRegex = regex !== regexOf(member)
    if (hasNewRegex && regex !== undefined && draft.regexSubscribers(regex) === 0) {
      const compiled = compileRegex(regex)
      if (typeof compiled === "string")
        return refused(
          Errors.INVALID_REGULAR_EXPRESSION,
          `SubscribedTopicRegex \`${regex}\` is not a valid regular expression: ${compiled}.`,
        )
    }
    if (isLost(member, request))
      return refused(
        Errors.FENCED_MEMBER_EPOCH,
        "The consumer group member is in a unknown state. The member must abandon all its partitions and rejoin.",
      )
    // From here on the request is not refused any more.
    if (isNew) this.changes.note(groupId, { type: "group-created" }, now)
    this.#noteJoin(group, found, updated, now)
    if (found.how === "replaces") draft.replaceMember(group.staticMember(request.instanceId!)!, updated)
    else if (updated !== member || found.how === "joins") draft.describeMember(updated)
    if (regex !== undefined) this.changes.onRegexSubscriber(group, client, now)
    const reason = this.#changeOf(draft, member, updated, hasNewRegex, now)
    const hasSubscriptionChanged = reason !== undefined && found.how !== "joins"
    // The leader of a classic group may not have seen the last change of its topics.
    if (reason !== undefined || converted !== undefined) this.changes.updateEpoch(draft, reason, now)
    this.changes.updateTarget(draft, now)
    member = updated
    if (!isReconciledTo(member, draft.assignmentEpoch) || hasSubscriptionChanged) {
      const image = this.changes.context.image()
      member = advanceMember(draft, image, member, request.topicPartitions, hasSubscriptionChanged)
    }
    if (member !== found.member)
      this.changes.noteProgress(draft, found.how === "joins" ? undefined : found.member, member, now)
    return {
      records: records.length === 0 ? draft.records : [...records, ...draft.records],
      response: this.#answer(group, request, found, member, now),
      // Noted only after the write: replaying the tombstones of the old group ends its timeline.
      onWritten:
        converted &&
        ((error) => {
          if (error === Errors.NONE) this.changes.note(groupId, { type: "group-converted", ...converted }, now)
        }),
    }
  }

  #answer(
    group: ConsumerGroup,
    request: HeartbeatRequest,
    found: IdentifiedMember,
    member: ConsumerMember,
    now: Now,
  ): HeartbeatResponse {
    const { groupId } = group
    if (found.how === "replaces") this.changes.forget(group, group.staticMember(request.instanceId!)!.memberId)
    this.changes.touch(group, member, now)
    if (member.state === memberStates.unrevokedPartitions) {
      // The deadline must not start again with every heartbeat.
      if (member.pendingRevocation !== found.member.pendingRevocation) this.changes.watchRevocation(group, member, now)
    } else this.changes.watchRevocation(group, member, now)
    const isFull =
      request.memberEpoch === joiningEpoch ||
      (request.rebalanceTimeoutMs !== -1 &&
        (request.subscribedTopicNames !== null || request.subscribedTopicRegex !== null) &&
        request.topicPartitions !== null)
    const hasChanged = !ownsSame(found.member.assigned, member.assigned)
    return {
      errorCode: Errors.NONE,
      memberId: member.memberId,
      memberEpoch: member.memberEpoch,
      heartbeatIntervalMs: this.changes.context.settings.consumerHeartbeatIntervalMs(groupId),
      assignment: isFull || hasChanged ? { topicPartitions: topicPartitionsOf(member.assigned) } : null,
    }
  }

  /**
   * Returns the reason why the changed subscription or assignor of a member needs a new assignment. Undefined: it does
   * not need one.
   */
  #changeOf(
    draft: GroupDraft,
    member: ConsumerMember,
    updated: ConsumerMember,
    hasNewRegex: boolean,
    now: Now,
  ): string | undefined {
    let hasNewTopics = !hasSameTopics(updated.subscribedTopicNames, member)
    if (hasNewRegex) {
      const oldRegex = regexOf(member)
      const regex = regexOf(updated)
      // The topics of the old expression are no longer subscribed to, even if the new expression is not resolved yet.
      if (oldRegex !== undefined) {
        hasNewTopics ||= draft.group.regexes.has(oldRegex)
        draft.forgetUnused(oldRegex)
      }
      if (regex !== undefined) hasNewTopics = this.#resolve(draft, regex, now) || hasNewTopics
    }
    if (!hasNewTopics) {
      if (updated.serverAssignor === member.serverAssignor) return undefined
      const offered = this.changes.context.settings.consumerAssignors
      const isSame = chosenAssignor(draft.members(), offered) === chosenAssignor(draft.group.members.values(), offered)
      return isSame ? undefined : `member ${updated.memberId} asks for another assignor`
    }
    const isMember = draft.group.members.has(updated.memberId)
    return `member ${updated.memberId} ${isMember ? "subscribes to other topics" : "joined"}`
  }

  /**
   * Resolves the expression at once if this takes little time, otherwise later. Returns whether its topics are known
   * now.
   */
  #resolve(draft: GroupDraft, regex: string, now: Now): boolean {
    if (draft.resolved(regex) !== undefined) return true
    const live = this.changes.live.group(draft.groupId)
    const resolution = new RegexResolution([regex], this.changes.context.image(), live.subscriber!.client.seesTopic)
    if (!resolution.advance()) {
      this.changes.resolveRegexes(draft.group, 0)
      return false
    }
    live.regexesResolvedMs = now.monotonicMs
    const topics = resolution.topics.get(regex)!
    draft.setResolved(regex, { topics, version: resolution.version, timestampMs: now.wallMs })
    return topics.size > 0
  }

  #noteFenced({ groupId, memberId, memberEpoch, instanceId }: HeartbeatRequest, { error }: Refused, now: Now): void {
    if (error !== Errors.FENCED_MEMBER_EPOCH && error !== Errors.FENCED_INSTANCE_ID) return
    const live = this.changes.live.group(groupId)
    if (live.lastFencedMemberId === memberId) return
    live.lastFencedMemberId = memberId
    const reason =
      error === Errors.FENCED_INSTANCE_ID
        ? "its heartbeat arrived after another member had taken over the instance id"
        : `its heartbeat had the member epoch ${memberEpoch}, which is not its current one`
    this.changes.note(
      groupId,
      { type: "member-fenced", memberId, ...(instanceId !== null && { instanceId }), reason },
      now,
    )
  }

  #noteJoin(group: ConsumerGroup, { how }: IdentifiedMember, member: ConsumerMember, now: Now): void {
    if (how === "stays") return
    const type = { joins: "member-joined", rejoins: "member-rejoined", replaces: "member-replaced" } as const
    const { memberId, instanceId, clientId, clientHost } = member
    this.changes.note(
      group.groupId,
      { type: type[how], memberId, ...(instanceId !== null && { instanceId }), clientId, clientHost },
      now,
    )
  }

  /** Errors: UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID. */
  #leave(group: ConsumerGroup, { memberId, memberEpoch, instanceId }: HeartbeatRequest, now: Now): Refused | Decided {
    const { groupId } = group
    const member = instanceId === null ? group.members.get(memberId) : group.staticMember(instanceId)
    if (member === undefined)
      return refused(
        Errors.UNKNOWN_MEMBER_ID,
        instanceId === null
          ? `Member ${memberId} is not a member of group ${groupId}.`
          : `Instance id ${instanceId} is unknown.`,
      )
    if (member.memberId !== memberId) return fencedInstance(memberId, instanceId!, member.memberId)
    const response = { errorCode: Errors.NONE, memberId, memberEpoch, heartbeatIntervalMs: 0 }
    const event = { type: "member-left", memberId, ...(instanceId !== null && { instanceId }) } as const
    if (memberEpoch === leavingEpoch) {
      this.changes.note(groupId, { ...event, reason: "the member left the group" }, now)
      return { response, ...this.changes.remove(group, [memberId], `member ${memberId} left`, now) }
    }
    // The static member keeps its place until its session expires. It has stopped, so it no longer uses the partitions
    // that it had to give up.
    this.changes.note(
      groupId,
      { ...event, reason: "the static member left temporarily and keeps its place until its session expires" },
      now,
    )
    const draft = new GroupDraft(group)
    const left = draft.moveMember(member, {
      ...member,
      memberEpoch: leavingStaticEpoch,
      pendingRevocation: nothingOwned,
    })
    this.changes.watchRevocation(group, left, now)
    return { response, records: draft.records }
  }
}
