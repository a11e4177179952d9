/**
 * Streams groups (KIP-1071): entry point for the group shard.
 *
 * The coordinator knows the topology of a stream application and assigns its tasks. Epochs, the hand-over of tasks and
 * commits follow the rules of consumer groups, and use their code.
 */
import { type ErrorCode, Errors } from "../../../../core/protocol/errors.js"
import { notClassic } from "../classic/describe.js"
import { checkMemberCommit, checkMemberFetch, type MemberCommit } from "../consumer/member-commits.js"
import {
  type ClientInfo,
  type ExplainedGroup,
  type GroupOutcome,
  type GroupProtocol,
  type GroupRecord,
  type Groups,
  type Now,
  nothingToWrite,
  type Respond,
  type ShardContext,
} from "../contract.js"
import { type DescribedStreamsGroup, describeStreamsGroup, explainStreamsGroup } from "./describe.js"
import { Heartbeats } from "./heartbeat.js"
import type { HeartbeatRequest, HeartbeatResult } from "./heartbeat-request.js"
import { Membership } from "./membership.js"
import { groupTombstones, type StreamsRecord } from "./records.js"
import { StreamsGroup } from "./streams-group.js"
import { Targets } from "./target-assignment.js"
import { taskKey } from "./tasks.js"
import type { Configuration } from "./topology.js"

export class StreamsProtocol implements GroupProtocol<StreamsGroup> {
  readonly #membership: Membership
  readonly #targets: Targets
  readonly #heartbeats: Heartbeats

  constructor(
    private readonly context: ShardContext,
    private readonly groups: Groups,
  ) {
    this.#membership = new Membership(context, groups)
    this.#targets = new Targets(this.#membership)
    this.#heartbeats = new Heartbeats(this.#membership, this.#targets)
  }

  heartbeat(request: HeartbeatRequest, client: ClientInfo, respond: Respond<HeartbeatResult>, now: Now): GroupOutcome {
    return this.#heartbeats.decide(request, client, respond, now)
  }

  replay(record: StreamsRecord, writtenMs: number): void {
    const { groupId } = record.key
    let group = this.#membership.find(groupId)
    if (group === undefined) {
      // A tombstone for a group that does not exist needs no group.
      if (record.value === null) return
      group = new StreamsGroup(groupId)
      this.groups.put(group)
    }
    if (record.type === "StreamsGroupMetadata" && record.value === null) this.groups.remove(groupId)
    else group.replay(record)
    if (record.type === "StreamsGroupMetadata") group.epochWrittenMs = writtenMs
  }

  loaded({ groupId, members, metadata }: StreamsGroup, now: Now): GroupOutcome {
    for (const memberId of members.keys()) this.#membership.restart(groupId, memberId, now)
    this.context.note(groupId, { type: "group-loaded", generation: metadata.epoch, members: members.size }, now)
    return nothingToWrite
  }

  /** No requests wait here: a heartbeat is answered at once, or when its records are written. */
  unloaded(): void {}

  removeMember(group: StreamsGroup, memberId: string, reason: string, now: Now): GroupOutcome {
    return group.members.has(memberId) ? this.#membership.remove(group, memberId, reason, now) : nothingToWrite
  }

  checkCommit({ members, topology }: StreamsGroup, commit: MemberCommit): ErrorCode {
    return checkMemberCommit(members, commit, (topic) => {
      const subtopologyId = topology?.readers.get(topic)
      return subtopologyId === undefined ? "" : taskKey("activeTasks", subtopologyId)
    })
  }

  checkFetch(group: StreamsGroup, memberId: string | null, memberEpoch: number): ErrorCode {
    return checkMemberFetch(group.members, memberId, memberEpoch)
  }

  listed(group: StreamsGroup): { groupState: string; protocolType: string; groupType: string } {
    return { groupState: group.state(), protocolType: "streams", groupType: "streams" }
  }

  describe({ groupId }: StreamsGroup): ReturnType<typeof notClassic> {
    return notClassic(groupId)
  }

  describeStreams(group: StreamsGroup): DescribedStreamsGroup {
    return describeStreamsGroup(group, this.#topicsOf(group), this.#membership.live(group.groupId))
  }

  checkDelete(group: StreamsGroup): ErrorCode {
    return group.isEmpty ? Errors.NONE : Errors.NON_EMPTY_GROUP
  }

  checkOffsetDelete(): ErrorCode {
    return Errors.NONE
  }

  tombstones({ groupId }: StreamsGroup): readonly GroupRecord[] {
    return groupTombstones(groupId)
  }

  isSubscribedTo(group: StreamsGroup, topic: string): boolean {
    return !group.isEmpty && group.topology?.readers.has(topic) === true
  }

  emptySinceMs(group: StreamsGroup): number | undefined {
    return group.isEmpty ? group.epochWrittenMs : undefined
  }

  isRemovable(group: StreamsGroup): boolean {
    return group.isEmpty
  }

  explain(group: StreamsGroup, now: Now): ExplainedGroup {
    const live = this.#membership.live(group.groupId)
    return explainStreamsGroup(group, this.#topicsOf(group), this.context.image(), live, now)
  }

  #topicsOf({ topology }: StreamsGroup): Configuration["topics"] | undefined {
    return topology && this.#targets.configure(topology).topics
  }
}
