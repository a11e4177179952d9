/** Describes a share group for ShareGroupDescribe and for ExplainGroup. */
import { Errors } from "../../../../core/protocol/errors.js"
import type { ResponseInputOf } from "../../../../core/protocol/message.js"
import type { shareGroupDescribe } from "../../../../core/protocol/messages/share-group-describe.js"
import { named } from "../consumer/describe.js"
import type { ExplainedGroup, Now } from "../contract.js"
import type { Membership } from "./membership.js"
import type { ShareGroup, ShareMember } from "./share-group.js"
import { shareAssignorName } from "./target-assignment.js"
import { isRetryTopic } from "../../../../core/config/letter-topics.js"

export type DescribedShareGroup = Omit<
  ResponseInputOf<typeof shareGroupDescribe>["groups"][number],
  "authorizedOperations"
>

export const describeShareGroup = ({ context }: Membership, group: ShareGroup): DescribedShareGroup => ({
  errorCode: Errors.NONE,
  groupId: group.groupId,
  groupState: group.state(),
  groupEpoch: group.metadata.epoch,
  assignmentEpoch: group.assignmentEpoch,
  assignorName: shareAssignorName,
  members: [...group.members.values()].map(({ memberId, memberEpoch, metadata, assigned }) => ({
    memberId,
    memberEpoch,
    ...metadata,
    assignment: { topicPartitions: named(context.image(), assigned) },
  })),
})

export function explainShareGroup(membership: Membership, group: ShareGroup, now: Now): ExplainedGroup {
  const image = membership.context.image()
  const stateOf = ({ memberEpoch, metadata }: ShareMember): string => {
    if (memberEpoch !== group.metadata.epoch) return "has not received the newest assignment"
    const topics = metadata.subscribedTopicNames.flatMap((name) => image.topics.get(name) ?? [])
    // A worker subscribes to its retry topics before the first redrive creates them.
    if (metadata.subscribedTopicNames.some((name) => !image.topics.has(name) && !isRetryTopic(group.groupId, name)))
      return "subscribes to a topic that does not exist"
    const { initialized } = group.partitions
    return topics.every(({ topicId, partitions }) => initialized.get(topicId)?.length === partitions.length)
      ? "stable"
      : "waits until the share coordinator has a state for its partitions"
  }
  const heartbeats = membership.live(group.groupId)?.heartbeats
  return {
    state: group.state(),
    protocol: shareAssignorName,
    generation: group.metadata.epoch,
    members: [...group.members.values()].map((member) => ({
      memberId: member.memberId,
      instanceId: undefined,
      clientId: member.metadata.clientId,
      clientHost: member.metadata.clientHost,
      state: stateOf(member),
      epoch: member.memberEpoch,
      lateByMs: undefined,
      sinceLastHeartbeatMs: now.monotonicMs - (heartbeats?.get(member.memberId) ?? now.monotonicMs),
      partitions: named(image, member.assigned).map(({ topicName: topic, partitions }) => ({ topic, partitions })),
    })),
  }
}
