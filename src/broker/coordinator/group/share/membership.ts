/**
 * Finds share groups, keeps the sessions of their members, and removes members.
 *
 * The sessions are not in the log. They start again when a group is loaded. Times are those of the monotonic clock.
 */
import type { MetadataImage } from "../../../metadata/image.js"
import { Errors } from "../../../../core/protocol/errors.js"
import { MetadataHashes } from "../consumer/metadata-hash.js"
import { type GroupOutcome, type Groups, type Now, nothingToWrite, type ShardContext } from "../contract.js"
import * as record from "./records.js"
import { ShareGroup, type ShareMember } from "./share-group.js"

/** It ends with the last member. */
export interface LiveGroup {
  /** The time of each member's last heartbeat. */
  readonly heartbeats: Map<string, number>
  /** Time of the last record that a heartbeat caused. */
  changedMs: number
  /** With this version of the group and these topics, the group needed no change. */
  settled: { readonly version: number; readonly topics: MetadataImage["topics"] } | undefined
}

/** Group and member ids can contain any character. The length of the group id makes the key unique. */
const timerKey = (groupId: string, memberId: string): string => `share session ${groupId.length} ${groupId} ${memberId}`

export function subscribedTopics(members: Iterable<ShareMember>): Set<string> {
  const names = new Set<string>()
  for (const { metadata } of members) for (const name of metadata.subscribedTopicNames) names.add(name)
  return names
}

export class Membership {
  readonly hashes = new MetadataHashes()
  readonly #live = new Map<string, LiveGroup>()

  constructor(
    readonly context: ShardContext,
    private readonly groups: Groups,
    private readonly hasOffsets: (groupId: string) => boolean,
  ) {}

  find(groupId: string): ShareGroup | undefined {
    const group = this.groups.get(groupId)
    return group instanceof ShareGroup ? group : undefined
  }

  /** As in Kafka, a share group never replaces a group of another type, not even an empty one. */
  isOfOtherType(groupId: string): boolean {
    const group = this.groups.get(groupId)
    return group === undefined ? this.hasOffsets(groupId) : group.kind !== "share"
  }

  live(groupId: string): LiveGroup | undefined {
    return this.#live.get(groupId)
  }

  /** Restarts the session timer of a member. */
  touch(groupId: string, memberId: string, since: Now): LiveGroup {
    let live = this.#live.get(groupId)
    if (live === undefined) {
      live = { heartbeats: new Map(), changedMs: since.monotonicMs, settled: undefined }
      this.#live.set(groupId, live)
    }
    live.heartbeats.set(memberId, since.monotonicMs)
    const timeoutMs = this.context.settings.shareSessionTimeoutMs(groupId)
    this.context.timers.schedule(timerKey(groupId, memberId), timeoutMs, (now) => {
      const group = this.find(groupId)
      if (group?.members.has(memberId) !== true) {
        this.#forget(groupId, memberId)
        return nothingToWrite
      }
      const lateByMs = now.monotonicMs - since.monotonicMs - timeoutMs
      this.context.note(groupId, { type: "member-missed-deadline", memberId, deadline: "session", lateByMs }, now)
      return this.remove(group, memberId, `member ${memberId} did not send a heartbeat in time`, now)
    })
    return live
  }

  /** Gives a member a session if the log has the member, and ends its session otherwise. */
  restart(groupId: string, memberId: string, now: Now): void {
    if (this.find(groupId)?.members.has(memberId) === true) this.touch(groupId, memberId, now)
    else this.#forget(groupId, memberId)
  }

  #forget(groupId: string, memberId: string): void {
    const live = this.#live.get(groupId)
    if (live?.heartbeats.delete(memberId) === true && live.heartbeats.size === 0) this.#live.delete(groupId)
    this.context.timers.cancel(timerKey(groupId, memberId))
  }

  /** The next heartbeat of another member computes the assignment. */
  remove(group: ShareGroup, memberId: string, reason: string, now: Now): GroupOutcome {
    const { groupId } = group
    const generation = group.metadata.epoch + 1
    const others = [...group.members.values()].filter((member) => member.memberId !== memberId)
    const metadataHash = this.hashes.of(this.context.image(), subscribedTopics(others))
    const records = [
      ...record.memberTombstones(groupId, memberId),
      record.groupMetadata(groupId, { epoch: generation, metadataHash }),
    ]
    this.#forget(groupId, memberId)
    if (others.length === 0) {
      // The next member does not wait for the assignment interval.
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
