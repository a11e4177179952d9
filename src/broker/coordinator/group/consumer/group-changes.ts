/**
 * Changes to consumer groups that requests and timeouts have in common: new epochs, new target assignments, removed
 * members and deadlines.
 *
 * A change of members or metadata raises the group epoch, and a new epoch leads to a new target assignment. Every
 * function that raises the epoch also makes sure that the target is computed. Manages all timers of these groups.
 */
import { matchesChanged } from "../client-texts.js"
import { parseMark } from "../../../../core/protocol/member-mark.js"
import { type ErrorCode, Errors } from "../../../../core/protocol/errors.js"
import type { ClientInfo, GroupEvent, Groups, Now, GroupOutcome, ShardContext } from "../contract.js"
import type { ConsumerGroup } from "./consumer-group.js"
import { type ConsumerMember, memberStates } from "./consumer-member.js"
import { GroupDraft } from "./group-draft.js"
import { type LiveMember, LiveGroups } from "./live-groups.js"
import { MetadataHashes } from "./metadata-hash.js"
import { countOwned } from "./owned-partitions.js"
import { RegexResolution, regexRefreshMinIntervalMs } from "./regular-expressions.js"
import { assignmentDelayMs, computeTarget, inlineTargetBytesMax, targetBytes } from "./target-assignment.js"

const timerKinds = ["session", "revocation", "join", "sync"] as const
export type MemberTimer = (typeof timerKinds)[number]

/** Delay before a decision is repeated whose records could not be written, for example because the disk was full. */
const refusedRetryMs = 1000

const ifRefused =
  (run: () => void) =>
  (error: ErrorCode): void => {
    if (error !== Errors.NONE) run()
  }

/** Group and member ids can contain any character. The length of the group id makes the key unique. */
const memberKey = (kind: MemberTimer, groupId: string, memberId: string): string =>
  `consumer ${kind} ${groupId.length} ${groupId} ${memberId}`
const groupKey = (kind: "assignment" | "metadata" | "regexes" | "conversion", groupId: string): string =>
  `consumer ${kind} ${groupId}`

export class GroupChanges {
  readonly live = new LiveGroups()
  readonly #hashes = new MetadataHashes()
  /** Converts the group to a classic group if all its remaining members are classic. */
  downgrade: (group: ConsumerGroup, leaving: ReadonlySet<string>, now: Now) => GroupOutcome | undefined = () =>
    undefined

  constructor(
    readonly context: ShardContext,
    readonly groups: Groups,
  ) {}

  find(groupId: string): ConsumerGroup | undefined {
    const group = this.groups.get(groupId)
    return group?.kind === "consumer" ? (group as ConsumerGroup) : undefined
  }

  note(groupId: string, event: GroupEvent, now: Now): void {
    this.context.note(groupId, event, now)
  }

  /** Raises the group epoch if a `reason` is given or if the metadata of the subscribed topics has changed. */
  updateEpoch(draft: GroupDraft, reason: string | undefined, now: Now): void {
    const hash = this.#hashes.of(this.context.image(), draft.subscribedTopics())
    const because =
      reason ?? (hash === draft.metadataHash ? undefined : "the metadata of a subscribed topic has changed")
    if (because === undefined) return
    draft.setEpoch(draft.groupEpoch + 1, hash)
    if (draft.memberCount === 0) this.note(draft.groupId, { type: "group-emptied", generation: draft.groupEpoch }, now)
    else this.note(draft.groupId, { type: "rebalance-started", generation: draft.groupEpoch, reason: because }, now)
  }

  /**
   * Computes the target assignment for the group epoch: now, or later if the assignment interval has not passed yet. A
   * large target is computed in a decision of its own (`isAlone`).
   */
  updateTarget(draft: GroupDraft, now: Now, isAlone = false): void {
    const { group, groupId } = draft
    if (draft.groupEpoch <= draft.assignmentEpoch || draft.memberCount === 0) return
    const { settings, timers } = this.context
    const image = this.context.image()
    const delayMs = assignmentDelayMs(group, settings.consumerAssignmentIntervalMs(groupId), now)
    // The first target is never delayed, because the first member gets its epoch from it.
    const isFirst = draft.assignmentEpoch === 0
    if (delayMs > 0 || (!isAlone && !isFirst && targetBytes(draft, image) > inlineTargetBytesMax)) {
      this.#scheduleTarget(groupId, delayMs)
      return
    }
    timers.cancel(groupKey("assignment", groupId))
    const { members, partitions } = computeTarget(draft, image, settings.consumerAssignors, now)
    this.note(groupId, { type: "assignment-computed", generation: draft.groupEpoch, members, partitions }, now)
  }

  /** Like `updateTarget`, but always in a later decision, so that one target can include further changes. */
  updateTargetSoon(draft: GroupDraft, now: Now): void {
    if (draft.groupEpoch <= draft.assignmentEpoch || draft.memberCount === 0) return
    const intervalMs = this.context.settings.consumerAssignmentIntervalMs(draft.groupId)
    this.#scheduleTarget(draft.groupId, assignmentDelayMs(draft.group, intervalMs, now))
  }

  #scheduleTarget(groupId: string, delayMs: number): void {
    this.context.timers.schedule(groupKey("assignment", groupId), delayMs, (now) => {
      const group = this.find(groupId)
      if (group === undefined) return { records: [] }
      const draft = new GroupDraft(group)
      this.updateTarget(draft, now, true)
      // The epoch record of the target comes last. If a crash loses it, the target is computed again. Until then no
      // member is given partitions that another member has.
      return { records: draft.records, mayBeSplit: true }
    })
  }

  /** Removes members from the group, even if they still have partitions. */
  remove(group: ConsumerGroup, memberIds: readonly string[], reason: string, now: Now): GroupOutcome {
    const downgraded = this.downgrade(group, new Set(memberIds), now)
    for (const memberId of memberIds) this.forget(group, memberId)
    if (downgraded !== undefined) return downgraded
    const draft = new GroupDraft(group)
    for (const memberId of memberIds) draft.removeMember(memberId)
    this.updateEpoch(draft, reason, now)
    // The next member does not wait for the assignment interval.
    if (draft.memberCount === 0) draft.setAssignmentEpoch(draft.groupEpoch, 0)
    this.updateTargetSoon(draft, now)
    return {
      records: draft.records,
      // The write failed, so they are still members. Their sessions start again.
      onWritten: ifRefused(() => {
        for (const memberId of memberIds) {
          const member = this.find(group.groupId)?.members.get(memberId)
          if (member !== undefined) this.touch(group, member, now)
        }
      }),
    }
  }

  /** Restarts the session timer of a member. */
  touch(group: ConsumerGroup, member: ConsumerMember, now: Now, leastMs = 0): void {
    const { memberId } = member
    const sessionTimeoutMs = Math.max(
      leastMs,
      member.classic?.sessionTimeoutMs ?? this.context.settings.consumerSessionTimeoutMs(group.groupId),
    )
    const live = this.#live(group.groupId, memberId)
    live.lastHeartbeatMs = now.monotonicMs
    live.sessionTimeoutMs = sessionTimeoutMs
    this.context.timers.schedule(live.sessionKey, sessionTimeoutMs, live.onSessionEnd)
  }

  #live(groupId: string, memberId: string): LiveMember {
    let live = this.live.member(groupId, memberId)
    if (live !== undefined) return live
    live = {
      sessionKey: memberKey("session", groupId, memberId),
      onSessionEnd: (now) => this.#endSession(groupId, memberId, now),
      lastHeartbeatMs: 0,
      sessionTimeoutMs: 0,
      revocationDeadlineMs: undefined,
      joinDeadlineMs: undefined,
    }
    this.live.addMember(groupId, memberId, live)
    return live
  }

  #endSession(groupId: string, memberId: string, now: Now): GroupOutcome {
    const group = this.find(groupId)
    const member = group?.members.get(memberId)
    const live = this.live.member(groupId, memberId)
    if (group === undefined || member === undefined || live === undefined) {
      // The client never became a member, because its record could not be written.
      this.live.removeMember(groupId, memberId)
      return { records: [] }
    }
    const lateByMs = now.monotonicMs - live.lastHeartbeatMs - live.sessionTimeoutMs
    this.#noteMissed(group, member, "session", lateByMs, now)
    return this.remove(group, [memberId], `member ${memberId} did not send a heartbeat in time`, now)
  }

  #noteMissed(
    group: ConsumerGroup,
    { memberId, instanceId }: ConsumerMember,
    deadline: NonNullable<GroupEvent["deadline"]>,
    lateByMs: number,
    now: Now,
  ): void {
    this.note(
      group.groupId,
      { type: "member-missed-deadline", memberId, ...(instanceId !== null && { instanceId }), deadline, lateByMs },
      now,
    )
  }

  /**
   * Starts the deadline for giving up partitions. Members of the classic protocol have a deadline for rejoining
   * instead.
   */
  watchRevocation(group: ConsumerGroup, member: ConsumerMember, now: Now): void {
    const { groupId } = group
    const { memberId, rebalanceTimeoutMs, memberEpoch } = member
    const live = this.#live(group.groupId, memberId)
    const key = memberKey("revocation", groupId, memberId)
    if (member.state !== memberStates.unrevokedPartitions || member.classic !== null || memberEpoch < 0) {
      if (live.revocationDeadlineMs === undefined) return
      live.revocationDeadlineMs = undefined
      this.context.timers.cancel(key)
      return
    }
    const deadlineMs = now.monotonicMs + rebalanceTimeoutMs
    live.revocationDeadlineMs = deadlineMs
    this.context.timers.schedule(key, rebalanceTimeoutMs, (then) => {
      const current = this.find(groupId)
      const late = current?.members.get(memberId)
      if (current === undefined || late?.state !== memberStates.unrevokedPartitions || late.memberEpoch !== memberEpoch)
        return { records: [] }
      this.#noteMissed(current, late, "revocation", then.monotonicMs - deadlineMs, then)
      return this.remove(current, [memberId], `member ${memberId} did not give up its partitions in time`, then)
    })
  }

  /**
   * Starts the deadline of a classic member that has to rejoin or to sync: `rebalanceTimeoutMs`. A running deadline for
   * joining is not extended.
   */
  watchClassic(group: ConsumerGroup, member: ConsumerMember, kind: "join" | "sync", now: Now): void {
    const { groupId } = group
    const { memberId, rebalanceTimeoutMs } = member
    const live = this.#live(groupId, memberId)
    const deadlineMs = now.monotonicMs + rebalanceTimeoutMs
    if (kind === "join") {
      if (live.joinDeadlineMs !== undefined) return
      live.joinDeadlineMs = deadlineMs
    }
    this.context.timers.schedule(memberKey(kind, groupId, memberId), rebalanceTimeoutMs, (then) => {
      const current = this.find(groupId)
      const late = current?.members.get(memberId)
      if (current === undefined || late === undefined) return { records: [] }
      this.#noteMissed(current, late, kind, then.monotonicMs - deadlineMs, then)
      return this.remove(current, [memberId], `member ${memberId} did not ${kind} in time`, then)
    })
  }

  unwatchClassic({ groupId }: ConsumerGroup, memberId: string, kind: "join" | "sync"): void {
    const live = this.live.member(groupId, memberId)
    if (live !== undefined && kind === "join") live.joinDeadlineMs = undefined
    this.context.timers.cancel(memberKey(kind, groupId, memberId))
  }

  /** Removes the timers and deadlines of a member. */
  forget(group: ConsumerGroup, memberId: string): void {
    this.live.removeMember(group.groupId, memberId)
    for (const kind of timerKinds) this.context.timers.cancel(memberKey(kind, group.groupId, memberId))
  }

  /** Starts the timers of all members. */
  watchAll(group: ConsumerGroup, now: Now): void {
    for (const member of group.members.values()) {
      this.touch(group, member, now)
      this.watchRevocation(group, member, now)
    }
  }

  /**
   * Converts the group in a later decision if only classic members remain. The current decision still needs the group
   * unchanged.
   */
  downgradeSoon({ groupId }: ConsumerGroup): void {
    this.context.timers.schedule(groupKey("conversion", groupId), 0, (now) => {
      const group = this.find(groupId)
      return (group && this.downgrade(group, new Set(), now)) ?? { records: [] }
    })
  }

  /**
   * Starts the timers of a loaded group, and applies metadata changes that happened while no coordinator was active.
   */
  loaded(group: ConsumerGroup, now: Now): GroupOutcome {
    this.watchAll(group, now)
    // The heartbeats of an HTTP consumer begin again only with its next request.
    for (const member of group.members.values()) {
      const mark = parseMark(member.rackId)
      if (mark?.isOfNode) this.touch(group, member, now, mark.leaseMs)
    }
    const { groupId, groupEpoch: generation } = group
    this.note(groupId, { type: "group-loaded", generation, members: group.members.size }, now)
    if (group.isEmpty) return { records: [] }
    return this.#refreshMetadata(group, now)
  }

  #refreshMetadata(group: ConsumerGroup, now: Now): GroupOutcome {
    const draft = new GroupDraft(group)
    if (!group.isEmpty) this.updateEpoch(draft, undefined, now)
    this.updateTarget(draft, now)
    return {
      records: draft.records,
      onWritten: ifRefused(() => this.#refreshMetadataSoon(group.groupId, refusedRetryMs)),
    }
  }

  #refreshMetadataSoon(groupId: string, delayMs: number): void {
    this.context.timers.schedule(groupKey("metadata", groupId), delayMs, (now) => {
      const group = this.find(groupId)
      return group === undefined ? { records: [] } : this.#refreshMetadata(group, now)
    })
  }

  onTopicsChanged(group: ConsumerGroup, names: ReadonlySet<string>, now: Now): void {
    if (group.regexSubscribers.size > 0) this.refreshRegexes(group, now)
    for (const name of names) {
      if (!group.isSubscribedTo(name)) continue
      this.#refreshMetadataSoon(group.groupId, 0)
      return
    }
  }

  /**
   * A member with an expression has sent a heartbeat. As in Kafka, expressions match only topics that this member may
   * describe. So they are resolved again after a change of the ACLs, and at the first heartbeat of a loaded group.
   */
  onRegexSubscriber(group: ConsumerGroup, client: ClientInfo, now: Now): void {
    const live = this.live.group(group.groupId)
    const { acls } = this.context.image()
    if (live.subscriber?.acls !== acls && group.regexSubscribers.size > 0) this.refreshRegexes(group, now)
    live.subscriber = { client, acls }
  }

  /**
   * Schedules a new resolution of all regular expressions of the group, with a minimum interval between two
   * resolutions.
   */
  refreshRegexes(group: ConsumerGroup, now: Now): void {
    const { settings } = this.context
    const intervalMs = Math.min(regexRefreshMinIntervalMs, settings.consumerRegexRefreshIntervalMs)
    const { regexesResolvedMs, resolution } = this.live.group(group.groupId)
    // When the running resolution ends, it checks whether the topics have changed.
    if (resolution !== undefined) return
    this.resolveRegexes(group, Math.max(0, regexesResolvedMs + intervalMs - now.monotonicMs))
  }

  resolveRegexes({ groupId }: ConsumerGroup, delayMs: number): void {
    this.context.timers.schedule(groupKey("regexes", groupId), delayMs, (now) => {
      const group = this.find(groupId)
      if (group === undefined || group.regexSubscribers.size === 0) return { records: [] }
      const live = this.live.group(groupId)
      if (live.subscriber === undefined) return { records: [] }
      const { seesTopic } = live.subscriber.client
      live.resolution ??= new RegexResolution(group.regexSubscribers.keys(), this.context.image(), seesTopic)
      const { resolution } = live
      if (!resolution.advance()) {
        this.resolveRegexes(group, 0)
        return { records: [] }
      }
      live.resolution = undefined
      live.regexesResolvedMs = now.monotonicMs
      return this.#resolved(group, resolution, now)
    })
  }

  #resolved(group: ConsumerGroup, resolution: RegexResolution, now: Now): GroupOutcome {
    const draft = new GroupDraft(group)
    let reason: string | undefined
    for (const [regex, topics] of resolution.topics) {
      if (!group.regexSubscribers.has(regex)) continue
      const before = group.regexes.get(regex)?.topics
      if (before !== undefined && before.size === topics.size && [...topics].every((topic) => before.has(topic)))
        continue
      draft.setResolved(regex, { topics, version: resolution.version, timestampMs: now.wallMs })
      reason = matchesChanged(regex)
    }
    // While the resolution was running, members may have subscribed to other expressions, and topics may have been
    // created.
    for (const regex of group.regexSubscribers.keys())
      if (!resolution.topics.has(regex) && !group.regexes.has(regex)) this.resolveRegexes(group, 0)
    const { topics, acls } = this.context.image()
    if (topics !== resolution.image.topics || acls !== resolution.image.acls) this.refreshRegexes(group, now)
    this.updateEpoch(draft, reason, now)
    this.updateTarget(draft, now)
    return { records: draft.records, onWritten: ifRefused(() => this.resolveRegexes(group, refusedRetryMs)) }
  }

  /** Adds the progress of a member to the timeline. */
  noteProgress(draft: GroupDraft, before: ConsumerMember | undefined, after: ConsumerMember, now: Now): void {
    const { groupId } = draft
    const { memberId, memberEpoch: generation } = after
    const revoked = before === undefined ? 0 : countOwned(before.pendingRevocation)
    if (
      revoked > 0 &&
      after.pendingRevocation !== before?.pendingRevocation &&
      countOwned(after.pendingRevocation) === 0
    )
      this.note(groupId, { type: "partitions-revoked", memberId, generation, partitions: revoked }, now)
    if (after.state !== memberStates.stable || after.memberEpoch !== draft.assignmentEpoch) return
    const partitions = countOwned(after.assigned)
    this.note(groupId, { type: "assignment-received", memberId, generation, partitions }, now)
    if (draft.isSettled())
      this.note(groupId, { type: "rebalance-completed", generation, members: draft.memberCount }, now)
  }
}
