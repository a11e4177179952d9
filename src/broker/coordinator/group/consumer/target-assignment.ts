/**
 * Computes the target assignment of a group with the consumer protocol, and stores it in the group's draft.
 *
 * Uses the assignor that most members request. `group-changes.ts` decides when a target is computed; this file returns
 * how long the group must still wait (KIP-1263), and the estimated size of the records. The draft (`group-draft.ts`)
 * creates records only for targets that have changed. All targets belong to one group epoch, whose record follows them.
 * Source: KIP-848.
 */
import { assignorNamed } from "../../../../core/assignment/named-assignors.js"
import type { Uuid } from "../../../../core/base/ids.js"
import { type Assignor, type AssignorMember, partitionsIn } from "../../../../core/assignment/assignor.js"
import type { MetadataImage } from "../../../metadata/image.js"
import type { Now } from "../contract.js"
import type { ConsumerGroup } from "./consumer-group.js"
import { type ConsumerMember, regexOf } from "./consumer-member.js"
import type { GroupDraft } from "./group-draft.js"

/**
 * The assignor that most members request. In a tie, or if no member requests one, the first of them in the
 * configuration.
 */
export function chosenAssignor(members: Iterable<ConsumerMember>, offered: readonly string[]): string {
  const votes = new Map<string, number>()
  for (const { serverAssignor } of members)
    if (serverAssignor !== null) votes.set(serverAssignor, (votes.get(serverAssignor) ?? 0) + 1)
  let chosen = offered[0]!
  for (const name of offered) if ((votes.get(name) ?? 0) > (votes.get(chosen) ?? 0)) chosen = name
  return chosen
}

/** How long a new target has to wait. 0: it can be computed now. */
export function assignmentDelayMs(
  group: Pick<ConsumerGroup, "assignmentEpoch" | "assignmentTimestampMs">,
  intervalMs: number,
  now: Now,
): number {
  if (group.assignmentEpoch === 0 || group.assignmentTimestampMs === 0) return 0
  const elapsedMs = now.wallMs - group.assignmentTimestampMs
  // If the clock was set back, the group must not wait for it.
  return elapsedMs < 0 || elapsedMs >= intervalMs ? 0 : intervalMs - elapsedMs
}

/** A larger target may not fit into one batch together with the other records of a decision. */
export const inlineTargetBytesMax = 400_000
/** Size of a target record without its partitions. */
const targetRecordBytes = 160
const partitionBytes = 4

/** Estimates the maximum size of the target's records. */
export function targetBytes(draft: GroupDraft, image: MetadataImage): number {
  let bytes = draft.memberCount * targetRecordBytes
  for (const topic of draft.subscribedTopics())
    bytes += (image.topics.get(topic)?.partitions.length ?? 0) * partitionBytes
  return bytes
}

export interface ComputedTarget {
  readonly members: number
  readonly partitions: number
}

/** Computes the target assignment for the draft's group epoch. */
export function computeTarget(
  draft: GroupDraft,
  image: MetadataImage,
  offered: readonly string[],
  now: Now,
): ComputedTarget {
  const members = [...draft.members()]
  const { partitionCounts, topicIdsOf } = subscriptions(draft, image)
  const assignor = assignorNamed(chosenAssignor(members, offered)) as Assignor
  const assignments = assignor({
    members: members.map(
      (member): AssignorMember => ({
        memberId: member.memberId,
        instanceId: member.instanceId,
        rackId: member.rackId,
        topicIds: topicIdsOf(member),
        target: draft.target(member.memberId),
      }),
    ),
    partitionCounts,
  })
  let partitions = 0
  for (const [memberId, assignment] of assignments) {
    partitions += partitionsIn(assignment)
    draft.setTarget(memberId, assignment)
  }
  draft.setAssignmentEpoch(draft.groupEpoch, now.wallMs)
  return { members: members.length, partitions }
}

function subscriptions(draft: GroupDraft, image: MetadataImage) {
  const partitionCounts = new Map<Uuid, number>()
  // Members with equal subscriptions share one list (see `consumer-group.ts`), so most groups need only one lookup.
  const known = new Map<readonly string[], Map<string | undefined, readonly Uuid[]>>()
  const idOf = (name: string): Uuid[] => {
    const topic = image.topics.get(name)
    if (topic === undefined) return []
    partitionCounts.set(topic.topicId, topic.partitions.length)
    return [topic.topicId]
  }
  const topicIdsOf = (member: ConsumerMember): readonly Uuid[] => {
    const { subscribedTopicNames } = member
    const regex = regexOf(member)
    let byRegex = known.get(subscribedTopicNames)
    if (byRegex === undefined) known.set(subscribedTopicNames, (byRegex = new Map()))
    let topicIds = byRegex.get(regex)
    if (topicIds === undefined) {
      const names =
        regex === undefined
          ? subscribedTopicNames
          : new Set([...subscribedTopicNames, ...(draft.resolved(regex)?.topics ?? [])])
      topicIds = [...names].flatMap(idOf)
      byRegex.set(regex, topicIds)
    }
    return topicIds
  }
  return { partitionCounts, topicIdsOf }
}
