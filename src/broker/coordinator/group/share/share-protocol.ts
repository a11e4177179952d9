/**
 * Share groups (KIP-932): entry point for the group shard.
 *
 * The group coordinator has the members and their assignments. The progress of the group is not here: the leaders of
 * the partitions store it at the share coordinator. So a share group has no committed offsets, and it never expires.
 */
import { type ErrorCode, Errors } from "../../../../core/protocol/errors.js"
import { notClassic } from "../classic/describe.js"
import type {
  ExplainedGroup,
  GroupOutcome,
  GroupProtocol,
  GroupRecord,
  Groups,
  Now,
  ShardContext,
} from "../contract.js"
import { Administration } from "./administration.js"
import { type DescribedShareGroup, describeShareGroup, explainShareGroup } from "./describe.js"
import { Heartbeats } from "./heartbeat.js"
import { Membership } from "./membership.js"
import { groupTombstones, type ShareRecord, statePartitions } from "./records.js"
import { ShareGroup } from "./share-group.js"
import { StateChanges } from "./state-changes.js"

export class ShareProtocol implements GroupProtocol<ShareGroup> {
  readonly heartbeats: Heartbeats
  readonly administration: Administration
  readonly #membership: Membership
  readonly #states: StateChanges
  readonly #groupIds = new Set<string>()

  constructor(
    private readonly context: ShardContext,
    private readonly groups: Groups,
    hasOffsets: (groupId: string) => boolean,
  ) {
    this.#membership = new Membership(context, groups, hasOffsets)
    this.#states = new StateChanges(this.#membership)
    this.heartbeats = new Heartbeats(this.#membership, this.#states)
    this.administration = new Administration(this.#membership, this.#states)
  }

  find(groupId: string): ShareGroup | undefined {
    return this.#membership.find(groupId)
  }

  isOfOtherType(groupId: string): boolean {
    return this.#membership.isOfOtherType(groupId)
  }

  groupIds(): string[] {
    return [...this.#groupIds]
  }

  replay(record: ShareRecord): void {
    const { groupId } = record.key
    let group = this.find(groupId)
    if (group === undefined) {
      if (record.value === null) return
      group = new ShareGroup(groupId)
      this.groups.put(group)
      this.#groupIds.add(groupId)
    }
    if (record.type === "ShareGroupMetadata" && record.value === null) {
      this.groups.remove(groupId)
      this.#groupIds.delete(groupId)
    } else group.replay(record)
  }

  loaded({ groupId, members, metadata }: ShareGroup, now: Now): GroupOutcome {
    for (const memberId of members.keys()) this.#membership.touch(groupId, memberId, now)
    this.context.note(groupId, { type: "group-loaded", generation: metadata.epoch, members: members.size }, now)
    return { records: this.withoutDeletedTopics(groupId) }
  }

  unloaded({ groupId }: ShareGroup, error: ErrorCode): void {
    this.#states.abandon(groupId, error)
  }

  /** The records that remove the partitions of deleted topics from the group. */
  withoutDeletedTopics(groupId: string): GroupRecord[] {
    const partitions = this.find(groupId)?.partitions
    if (partitions === undefined) return []
    const image = this.context.image()
    const topicIds = [...partitions.initializing.keys(), ...partitions.initialized.keys(), ...partitions.deleting]
    return topicIds.every((topicId) => image.topicNames.has(topicId))
      ? []
      : [statePartitions(groupId, partitions, image)]
  }

  describeShare(groupId: string): DescribedShareGroup | undefined {
    const group = this.find(groupId)
    return group && describeShareGroup(this.#membership, group)
  }

  explain(group: ShareGroup, now: Now): ExplainedGroup {
    return explainShareGroup(this.#membership, group, now)
  }

  listed(group: ShareGroup): { groupState: string; protocolType: string; groupType: string } {
    return { groupState: group.state(), protocolType: "share", groupType: "share" }
  }

  describe({ groupId }: ShareGroup): ReturnType<typeof notClassic> {
    return notClassic(groupId)
  }

  checkCommit(): ErrorCode {
    return Errors.GROUP_ID_NOT_FOUND
  }

  checkFetch(): ErrorCode {
    return Errors.NONE
  }

  checkDelete(group: ShareGroup): ErrorCode {
    return group.isEmpty ? Errors.NONE : Errors.NON_EMPTY_GROUP
  }

  checkOffsetDelete(): ErrorCode {
    return Errors.GROUP_ID_NOT_FOUND
  }

  tombstones({ groupId }: ShareGroup): readonly GroupRecord[] {
    return groupTombstones(groupId)
  }

  isSubscribedTo(): boolean {
    return false
  }

  emptySinceMs(): undefined {
    return undefined
  }

  isRemovable(): boolean {
    return false
  }
}
