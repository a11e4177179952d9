/** Describes a streams group for Kafka's tools, and explains what its members wait for. */
import type { MetadataImage } from "../../../metadata/image.js"
import { Errors } from "../../../../core/protocol/errors.js"
import type { ResponseInputOf } from "../../../../core/protocol/message.js"
import type { streamsGroupDescribe } from "../../../../core/protocol/messages/streams-group-describe.js"
import { leavingStaticEpoch, memberStates } from "../consumer/consumer-member.js"
import type { ExplainedGroup, Now } from "../contract.js"
import type { LiveGroup } from "./membership.js"
import { type StreamsGroup, type StreamsMember, targetOrNothing } from "./streams-group.js"
import { subtopologyOf, taskListsOf } from "./tasks.js"
import type { Configuration, TopicInfo, Topology } from "./topology.js"

export type DescribedStreamsGroup = Omit<
  ResponseInputOf<typeof streamsGroupDescribe>["groups"][number],
  "authorizedOperations"
>

const assignorName = "sticky"

/** `topics` is undefined if the group has no topology. */
export function describeStreamsGroup(
  group: StreamsGroup,
  topics: Configuration["topics"] | undefined,
  live: LiveGroup | undefined,
): DescribedStreamsGroup {
  const partitions = topics !== undefined && "partitions" in topics ? topics.partitions : undefined
  return {
    errorCode: Errors.NONE,
    groupId: group.groupId,
    groupState: group.state(),
    groupEpoch: group.metadata.epoch,
    assignmentEpoch: group.assignmentEpoch,
    topology: group.topology === undefined ? null : describeTopology(group.topology, partitions),
    assignorName,
    members: [...group.members.values()].map(({ memberId, memberEpoch, metadata, assigned }) => {
      const { rebalanceTimeoutMs: _, ...described } = metadata
      return {
        memberId,
        memberEpoch,
        ...described,
        taskOffsets: live?.members.get(memberId)?.taskOffsets ?? [],
        taskEndOffsets: live?.members.get(memberId)?.taskEndOffsets ?? [],
        assignment: taskListsOf(assigned),
        targetAssignment: taskListsOf(targetOrNothing(group, memberId)),
        isClassic: false,
      }
    }),
  }
}

function describeTopology({ value }: Topology, partitions: ReadonlyMap<string, number> | undefined) {
  const described = (topics: readonly TopicInfo[]): TopicInfo[] =>
    topics
      .map((topic) => ({ ...topic, partitions: partitions?.get(topic.name) ?? topic.partitions }))
      .sort((a, b) => (a.name < b.name ? -1 : 1))
  return {
    epoch: value.epoch,
    subtopologies: value.subtopologies
      .map((each) => ({
        subtopologyId: each.subtopologyId,
        sourceTopics: [...each.sourceTopics].sort(),
        repartitionSinkTopics: [...each.repartitionSinkTopics].sort(),
        stateChangelogTopics: described(each.stateChangelogTopics),
        repartitionSourceTopics: described(each.repartitionSourceTopics),
      }))
      .sort((a, b) => (a.subtopologyId < b.subtopologyId ? -1 : 1)),
  }
}

export function explainStreamsGroup(
  group: StreamsGroup,
  topics: Configuration["topics"] | undefined,
  image: MetadataImage,
  live: LiveGroup | undefined,
  now: Now,
): ExplainedGroup {
  return {
    state: group.state(),
    protocol: assignorName,
    generation: group.metadata.epoch,
    members: [...group.members.values()].map((member) => {
      const { memberId, metadata } = member
      const { lastHeartbeatMs = now.monotonicMs, revocationDeadlineMs } = live?.members.get(memberId) ?? {}
      return {
        memberId,
        instanceId: metadata.instanceId ?? undefined,
        clientId: metadata.clientId,
        clientHost: metadata.clientHost,
        state: topicProblems[topics?.status ?? "ready"] ?? stateOf(group, member),
        epoch: member.memberEpoch,
        lateByMs: revocationDeadlineMs === undefined ? undefined : now.monotonicMs - revocationDeadlineMs,
        sinceLastHeartbeatMs: now.monotonicMs - lastHeartbeatMs,
        partitions: group.topology?.partitionsOf(taskListsOf(member.assigned).activeTasks, image) ?? [],
      }
    }),
  }
}

/** Without names of topics, because the reader may not have the permission to see them. */
const topicProblems: { readonly [Status in Configuration["topics"]["status"]]?: string } = {
  missingSourceTopics: "waits for source topics that do not exist",
  missingInternalTopics: "waits for the creation of internal topics",
  incorrectlyPartitioned: "waits for topics with other numbers of partitions",
}

function stateOf(group: StreamsGroup, member: StreamsMember): string {
  if (member.memberEpoch === leavingStaticEpoch) return "has left and keeps its tasks until its session expires"
  switch (member.state) {
    case memberStates.unrevokedPartitions: {
      const names = [...member.pendingRevocation].flatMap(([key, epochs]) =>
        [...epochs.keys()].map((partition) => `${subtopologyOf(key)}_${partition}`),
      )
      return `has to give up the tasks ${names.join(", ")}`
    }
    case memberStates.unreleasedPartitions: {
      const owners = [...targetOrNothing(group, member.memberId)].flatMap(([key, partitions]) =>
        partitions.flatMap((partition) => group.blockers(member, key, partition)),
      )
      if (owners.length === 0) return "can receive the rest of its tasks"
      return `waits for tasks of ${[...new Set(owners)].join(", ")}`
    }
    case memberStates.stable:
      return member.memberEpoch === group.metadata.epoch ? "stable" : "has not received the newest assignment"
    case memberStates.unknown:
      return "unknown"
  }
}
