/** Decides whether a share group needs a new epoch, a new target assignment, or states for more partitions. */
import { type Assignment, emptyAssignment, partitionsIn, sameAssignment } from "../../../../core/assignment/assignor.js"
import { assignSimple } from "../../../../core/assignment/simple.js"
import { widened } from "../../../../core/assignment/widened.js"
import { groupOverrides, topicsSetting } from "../../../metadata/queues.js"
import type { GroupRecord, Now } from "../contract.js"
import { type Membership, subscribedTopics } from "./membership.js"
import { allPartitions, ofTopics, union, without } from "./partition-sets.js"
import * as record from "./records.js"
import type { ShareGroup, ShareMember } from "./share-group.js"

export const shareAssignorName = "simple"

/** The group after the records, as one member sees it. */
export interface Plan {
  readonly records: readonly GroupRecord[]
  readonly groupEpoch: number
  readonly assignmentEpoch: number
  readonly target: Assignment
  /** Subscribed partitions without a state. */
  readonly missing: Assignment
  /** Set while a new assignment waits for the end of the assignment interval. */
  readonly delayMs?: number
}

export const unchangedPlan = (group: ShareGroup, memberId: string): Plan => ({
  records: [],
  groupEpoch: group.metadata.epoch,
  assignmentEpoch: group.assignmentEpoch,
  target: group.targets.get(memberId) ?? emptyAssignment,
  missing: emptyAssignment,
})

/** `member` is the sender with its new subscription. `change`: why the sender requires a new epoch. */
export function plan(
  { context, hashes }: Membership,
  group: ShareGroup,
  member: ShareMember,
  change: string | undefined,
  now: Now,
): Plan {
  const { groupId, metadata, assignmentEpoch, assignmentTimestampMs } = group
  const image = context.image()
  const members = [...new Map(group.members).set(member.memberId, member).values()]
  const names = subscribedTopics(members)
  const subscribed = allPartitions([...names].flatMap((name) => image.topics.get(name) ?? []))
  const missing = without(subscribed, group.partitions.initialized)
  const assignable = without(subscribed, missing)
  const metadataHash = hashes.of(image, names)

  let reason = change
  if (metadataHash !== metadata.metadataHash) reason ??= "the subscribed topics have changed"
  if (reason === undefined && assignmentEpoch >= metadata.epoch)
    if (without(assignable, union(group.targets.values())).size > 0) reason = "more partitions have a state"
  const groupEpoch = metadata.epoch + (reason === undefined ? 0 : 1)
  const records: GroupRecord[] = []
  if (reason !== undefined) {
    records.push(record.groupMetadata(groupId, { epoch: groupEpoch, metadataHash }))
    context.note(groupId, { type: "rebalance-started", generation: groupEpoch, reason }, now)
  }
  const kept = { ...unchangedPlan(group, member.memberId), records, groupEpoch, missing }
  if (assignmentEpoch >= groupEpoch) return kept
  const intervalMs = context.settings.shareAssignmentIntervalMs(groupId)
  const delayMs = assignmentTimestampMs + intervalMs - now.wallMs
  // A longer delay means that the wall clock was set back.
  if (assignmentTimestampMs !== 0 && delayMs > 0 && delayMs <= intervalMs) return { ...kept, delayMs }

  const isQueue = groupOverrides(image, groupId).has(topicsSetting)
  const takers = members.map(({ memberId, metadata: { rackId, subscribedTopicNames } }) => ({
    memberId,
    instanceId: null,
    rackId,
    topicIds: subscribedTopicNames.flatMap((name) => image.topics.get(name)?.topicId ?? []),
    target: group.targets.get(memberId) ?? emptyAssignment,
  }))
  const narrow = assignSimple(takers, assignable)
  const targets = isQueue ? widened(takers, assignable, narrow) : narrow
  for (const [memberId, target] of targets) {
    const before = group.targets.get(memberId)
    if (before === undefined || !sameAssignment(before, target))
      records.push(record.targetMember(groupId, memberId, target))
  }
  // An assignment without partitions does not delay the next one.
  const assignmentTimestamp = assignable.size === 0 ? 0 : now.wallMs
  records.push(record.targetMetadata(groupId, { assignmentEpoch: groupEpoch, assignmentTimestamp }))
  const counts = { members: members.length, partitions: partitionsIn(assignable) }
  context.note(groupId, { type: "assignment-computed", generation: groupEpoch, ...counts }, now)
  return { ...kept, assignmentEpoch: groupEpoch, target: targets.get(member.memberId)! }
}

/** The member with the partitions of its target. It receives them at once, because partitions can be shared. */
export function advanced({ context }: Membership, member: ShareMember, { assignmentEpoch, target }: Plan): ShareMember {
  const names = new Set(member.metadata.subscribedTopicNames)
  const assigned = ofTopics(target, (topicId) => names.has(context.image().topicNames.get(topicId) ?? ""))
  if (assignmentEpoch !== member.memberEpoch)
    return { ...member, assigned, memberEpoch: assignmentEpoch, previousMemberEpoch: member.memberEpoch }
  return sameAssignment(assigned, member.assigned) ? member : { ...member, assigned }
}
