/**
 * The range assignor: divides each topic into ranges of consecutive partitions, one per subscriber.
 *
 * Topics with the same number of partitions and the same subscribers are divided in the same way. So a program that
 * joins them by partition number finds matching partitions at one member. Static members come first, sorted by instance
 * id, so that a restarted member gets the same range again.
 */
import type { Uuid } from "../base/ids.js"
import {
  type Assignment,
  type AssignorInput,
  type AssignorMember,
  compareText,
  type GroupAssignment,
} from "./assignor.js"

interface TopicShare {
  readonly partitions: number
  subscribers: number
  /** How many of the next subscribers get an additional partition. */
  extra: number
  next: number
}

/** Static members come first, sorted by instance id, so that a new member id does not change their position. */
export function byInstance(a: AssignorMember, b: AssignorMember): number {
  if (a.instanceId !== null && b.instanceId !== null) return compareText(a.instanceId, b.instanceId)
  if (a.instanceId !== null) return -1
  if (b.instanceId !== null) return 1
  return compareText(a.memberId, b.memberId)
}

export function assignRange({ members, partitionCounts }: AssignorInput): GroupAssignment {
  const ordered = [...members].sort(byInstance)
  const shares = new Map<Uuid, TopicShare>()
  for (const { topicIds } of ordered) {
    for (const topicId of topicIds) {
      const share = shares.get(topicId)
      if (share !== undefined) share.subscribers++
      else {
        const partitions = partitionCounts.get(topicId)
        if (partitions !== undefined) shares.set(topicId, { partitions, subscribers: 1, extra: 0, next: 0 })
      }
    }
  }
  for (const share of shares.values()) share.extra = share.partitions % share.subscribers
  const result = new Map<string, Assignment>()
  for (const { memberId, topicIds } of ordered) {
    const assignment = new Map<Uuid, readonly number[]>()
    for (const topicId of topicIds) {
      const share = shares.get(topicId)
      if (share === undefined) continue
      const count = Math.floor(share.partitions / share.subscribers) + (share.extra > 0 ? 1 : 0)
      if (share.extra > 0) share.extra--
      if (count === 0) continue
      const start = share.next
      share.next += count
      assignment.set(
        topicId,
        Array.from({ length: count }, (_, index) => start + index),
      )
    }
    result.set(memberId, assignment)
  }
  return result
}
