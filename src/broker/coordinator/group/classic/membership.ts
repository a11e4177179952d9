/**
 * Removes and replaces members of a classic group, and manages the session timers of all members.
 *
 * `join.ts` adds new members. The waiting JoinGroup and SyncGroup requests of a removed member get an error response,
 * and its timer is cancelled. The caller decides whether a rebalance follows.
 */
import { type ErrorCode, Errors } from "../../../../core/protocol/errors.js"
import type { Now, GroupOutcome, ShardContext } from "../contract.js"
import type { ClassicGroup, PendingJoin } from "./classic-group.js"
import type { ClassicMember, MemberIdentity } from "./classic-member.js"
import { syncError } from "./responses.js"

/**
 * How long the join of a new member waits, as in Kafka. The member has no id yet and cannot send heartbeats, so the
 * broker cannot see whether its client still exists. A client that does exist retries.
 */
export const newMemberJoinTimeoutMs = 300_000

export class Membership {
  constructor(
    private readonly context: ShardContext,
    private readonly onSessionOver: (group: ClassicGroup, memberId: string, now: Now) => GroupOutcome,
  ) {}

  /**
   * Restarts the session timer. After a write, `now` is the time of the decision, but the timeout counts from the
   * present.
   */
  restartSession(
    group: ClassicGroup,
    member: ClassicMember,
    now: Now,
    timeoutMs: number = member.sessionTimeoutMs,
  ): void {
    member.sessionStartMs = now.monotonicMs
    if (member.onSessionOver === undefined) {
      member.sessionKey = sessionKey(group, member.memberId)
      member.onSessionOver = (now) => this.onSessionOver(group, member.memberId, now)
    }
    this.context.timers.schedule(member.sessionKey, timeoutMs, member.onSessionOver)
  }

  #endSession(member: ClassicMember): void {
    if (member.onSessionOver !== undefined) this.context.timers.cancel(member.sessionKey)
  }

  /** Registers a member id that was given to a client. The client can use it for `timeoutMs`. */
  expect(group: ClassicGroup, { memberId, clientId, clientHost }: MemberIdentity, timeoutMs: number, now: Now): void {
    const pending: PendingJoin = {
      memberId,
      clientId,
      clientHost,
      sessionKey: sessionKey(group, memberId),
      sinceMs: now.monotonicMs,
      timeoutMs,
    }
    const forgotten = group.addPendingJoin(pending)
    if (forgotten !== undefined) this.context.timers.cancel(forgotten.sessionKey)
    this.context.timers.schedule(pending.sessionKey, timeoutMs, (later) => this.onSessionOver(group, memberId, later))
  }

  forgetPending(group: ClassicGroup, memberId: string): boolean {
    const pending = group.pendingJoins.get(memberId)
    if (pending === undefined) return false
    this.context.timers.cancel(pending.sessionKey)
    return group.pendingJoins.delete(memberId)
  }

  /** Removes a member. Its waiting requests get UNKNOWN_MEMBER_ID, so that a client that still exists joins again. */
  drop(group: ClassicGroup, member: ClassicMember): void {
    this.answerParked(group, member, Errors.UNKNOWN_MEMBER_ID, "")
    this.#endSession(member)
    group.remove(member)
  }

  /** Replaces the member of a static instance. Pending requests of the old member get FENCED_INSTANCE_ID. */
  replace(group: ClassicGroup, old: ClassicMember, member: ClassicMember, now: Now): void {
    this.answerParked(group, old, Errors.FENCED_INSTANCE_ID, old.memberId)
    this.#endSession(old)
    group.replace(old, member)
    this.restartSession(group, member, now)
  }

  answerParked(group: ClassicGroup, member: ClassicMember, errorCode: ErrorCode, memberId = member.memberId): void {
    group.answerJoin(member, { errorCode, memberId })
    const { parkedSync } = member
    member.parkedSync = undefined
    parkedSync?.(syncError(errorCode))
  }

  /** Answers all waiting requests of the group and cancels all its session timers. */
  endAll(group: ClassicGroup, errorCode: ErrorCode): void {
    for (const member of group.members.values()) {
      this.answerParked(group, member, errorCode)
      this.#endSession(member)
    }
    for (const { sessionKey } of group.pendingJoins.values()) this.context.timers.cancel(sessionKey)
    group.pendingJoins.clear()
  }
}

const sessionKey = (group: ClassicGroup, memberId: string): string => `${group.groupId}:session:${memberId}`
