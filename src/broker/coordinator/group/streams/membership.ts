/**
 * Keeps the sessions and deadlines of the members of streams groups, and removes members.
 *
 * None of this state is in the log. It starts again when a group is loaded, and ends with the last member. Times are
 * those of the monotonic clock.
 */
import { Errors } from "../../../../core/protocol/errors.js"
import { memberStates } from "../consumer/consumer-member.js"
import { type GroupOutcome, type Groups, type Now, nothingToWrite, type ShardContext } from "../contract.js"
import type { TaskOffsets } from "./heartbeat-request.js"
import * as record from "./records.js"
import { StreamsGroup, type StreamsMember } from "./streams-group.js"

export interface LiveMember {
  lastHeartbeatMs: number
  /** Deadline for giving up the tasks that were taken away. */
  revocationDeadlineMs: number | undefined
  /** Whether this coordinator has answered the member. Endpoint epochs of other coordinators mean nothing here. */
  wasAnswered: boolean
  /** How far the member's stores are, and where their changelogs end, as it has reported last. Only tools read them. */
  taskOffsets?: TaskOffsets
  taskEndOffsets?: TaskOffsets
}

export interface LiveGroup {
  readonly members: Map<string, LiveMember>
  /** End of the wait for more members. */
  firstAssignmentMs: number
  /** Time of the last record that a heartbeat caused. */
  changedMs: number
  /** The member that has asked all others to stop. */
  shutdownBy: string | undefined
}

type Deadline = "session" | "revocation"

/** Group and member ids can contain any character. The length of the group id makes the key unique. */
const timerKey = (deadline: Deadline, groupId: string, memberId: string): string =>
  `streams ${deadline} ${groupId.length} ${groupId} ${memberId}`

export class Membership {
  readonly #live = new Map<string, LiveGroup>()

  constructor(
    readonly context: ShardContext,
    readonly groups: Groups,
  ) {}

  find(groupId: string): StreamsGroup | undefined {
    const group = this.groups.get(groupId)
    return group instanceof StreamsGroup ? group : undefined
  }

  live(groupId: string): LiveGroup | undefined {
    return this.#live.get(groupId)
  }

  /** Restarts the session timer of a member. */
  touch(groupId: string, memberId: string, now: Now): LiveGroup {
    let live = this.#live.get(groupId)
    if (live === undefined) {
      live = { members: new Map(), firstAssignmentMs: 0, changedMs: now.monotonicMs, shutdownBy: undefined }
      this.#live.set(groupId, live)
    }
    const member = live.members.get(memberId)
    const lastHeartbeatMs = now.monotonicMs
    if (member !== undefined) member.lastHeartbeatMs = lastHeartbeatMs
    else live.members.set(memberId, { lastHeartbeatMs, revocationDeadlineMs: undefined, wasAnswered: false })
    this.#watch("session", groupId, memberId, this.context.settings.streamsSessionTimeoutMs(groupId), now)
    return live
  }

  /** Starts or ends the deadline for giving up tasks. Call `touch` first. */
  watchRevocation(groupId: string, { memberId, state, metadata }: StreamsMember, now: Now): void {
    const live = this.#live.get(groupId)!.members.get(memberId)!
    const isRevoking = state === memberStates.unrevokedPartitions
    live.revocationDeadlineMs = isRevoking ? now.monotonicMs + metadata.rebalanceTimeoutMs : undefined
    if (isRevoking) this.#watch("revocation", groupId, memberId, metadata.rebalanceTimeoutMs, now)
    else this.context.timers.cancel(timerKey("revocation", groupId, memberId))
  }

  /** Starts all timers of a member as the log has it. */
  restart(groupId: string, memberId: string, now: Now): void {
    const member = this.find(groupId)?.members.get(memberId)
    if (member === undefined) {
      this.#forget(groupId, memberId)
      return
    }
    this.touch(groupId, memberId, now)
    this.watchRevocation(groupId, member, now)
  }

  #watch(deadline: Deadline, groupId: string, memberId: string, timeoutMs: number, since: Now): void {
    this.context.timers.schedule(timerKey(deadline, groupId, memberId), timeoutMs, (now) => {
      const group = this.find(groupId)
      if (group?.members.has(memberId) !== true) {
        this.#forget(groupId, memberId)
        return nothingToWrite
      }
      const lateByMs = now.monotonicMs - since.monotonicMs - timeoutMs
      this.context.note(groupId, { type: "member-missed-deadline", memberId, deadline, lateByMs }, now)
      const missed = deadline === "session" ? "send a heartbeat" : "give up its tasks"
      return this.remove(group, memberId, `member ${memberId} did not ${missed} in time`, now)
    })
  }

  #forget(groupId: string, memberId: string): void {
    const live = this.#live.get(groupId)
    if (live?.members.delete(memberId) === true && live.members.size === 0) this.#live.delete(groupId)
    for (const deadline of ["session", "revocation"] as const)
      this.context.timers.cancel(timerKey(deadline, groupId, memberId))
  }

  /** Removes a member, even if it still has tasks. The next heartbeat of another member computes the assignment. */
  remove(group: StreamsGroup, memberId: string, reason: string, now: Now): GroupOutcome {
    const { groupId } = group
    const generation = group.metadata.epoch + 1
    const records = [
      ...record.memberTombstones(groupId, memberId),
      record.groupMetadata(groupId, { ...group.metadata, epoch: generation }),
    ]
    this.#forget(groupId, memberId)
    if (group.members.size === 1) {
      // An application that starts again does not wait for the assignment interval.
      records.push(record.targetMetadata(groupId, { assignmentEpoch: generation, assignmentTimestamp: 0 }))
      this.context.note(groupId, { type: "group-emptied", generation }, now)
    } else this.context.note(groupId, { type: "rebalance-started", generation, reason }, now)
    return {
      records,
      onWritten: (error) => {
        if (error !== Errors.NONE) this.restart(groupId, memberId, now)
      },
    }
  }
}
