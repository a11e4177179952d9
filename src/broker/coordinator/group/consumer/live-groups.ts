/**
 * The part of the group state that is not in the log: heartbeats, deadlines and running resolutions of regular
 * expressions.
 *
 * All of it starts again when a group is loaded. Times are those of the monotonic clock. Nothing is kept for a group
 * without members.
 */
import type { ClientInfo, Now, GroupOutcome } from "../contract.js"
import type { RegexResolution } from "./regular-expressions.js"

export interface LiveMember {
  readonly sessionKey: string
  readonly onSessionEnd: (now: Now) => GroupOutcome
  lastHeartbeatMs: number
  sessionTimeoutMs: number
  /** Deadline for giving up the partitions that were taken away. */
  revocationDeadlineMs: number | undefined
  /** Deadline for a classic member to rejoin. */
  joinDeadlineMs: number | undefined
}

export interface LiveGroup {
  readonly members: Map<string, LiveMember>
  /** Time of the last resolution of all regular expressions. */
  regexesResolvedMs: number
  resolution: RegexResolution | undefined
  /** The last member with an expression that has sent a heartbeat, and the ACLs at that time. */
  subscriber: { readonly client: ClientInfo; readonly acls: object } | undefined
  /**
   * The member that was last reported as fenced in the timeline. A client that keeps retrying is reported only once.
   */
  lastFencedMemberId: string | undefined
}

export class LiveGroups {
  readonly #groups = new Map<string, LiveGroup>()

  member(groupId: string, memberId: string): LiveMember | undefined {
    return this.#groups.get(groupId)?.members.get(memberId)
  }

  addMember(groupId: string, memberId: string, member: LiveMember): void {
    this.group(groupId).members.set(memberId, member)
  }

  group(groupId: string): LiveGroup {
    let group = this.#groups.get(groupId)
    if (group === undefined) {
      group = {
        members: new Map(),
        regexesResolvedMs: Number.NEGATIVE_INFINITY,
        resolution: undefined,
        subscriber: undefined,
        lastFencedMemberId: undefined,
      }
      this.#groups.set(groupId, group)
    }
    return group
  }

  removeMember(groupId: string, memberId: string): void {
    const group = this.#groups.get(groupId)
    if (group?.members.delete(memberId) === true && group.members.size === 0) this.#groups.delete(groupId)
  }
}
