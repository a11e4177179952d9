/** Adds partitions to the assignment of a queue, so that a free worker can get any ready job. */
import type { Uuid } from "../base/ids.js"
import { type Assignment, type AssignorMember, compareText, type GroupAssignment } from "./assignor.js"

/** Partitions of all members together. Their assignments must fit into one batch of the group's records. */
export const queueAssignmentsMax = 20_000

/**
 * Each member gets all partitions of its topics. Above the limit it gets its part of `narrow`, and as many further
 * ones as the limit allows. `narrow` has every partition.
 */
export function widened(
  members: readonly AssignorMember[],
  partitions: Assignment,
  narrow: GroupAssignment,
): GroupAssignment {
  const share = Math.floor(queueAssignmentsMax / members.length)
  const sorted = [...members].sort((a, b) => compareText(a.memberId, b.memberId))
  return new Map(
    sorted.map(({ memberId, topicIds }, rank) => {
      const own = narrow.get(memberId)!
      const all = [...topicIds].map((topicId) => [topicId, partitions.get(topicId) ?? []] as const)
      const total = all.reduce((sum, [, indexes]) => sum + indexes.length, 0)
      const stride = Math.ceil(total / share)
      const assignment = new Map<Uuid, number[]>()
      let next = rank % stride
      for (const [topicId, indexes] of all) {
        const taken = new Set(own.get(topicId))
        for (; next < indexes.length; next += stride) taken.add(indexes[next]!)
        next -= indexes.length
        if (taken.size > 0) assignment.set(topicId, [...taken].sort(ascending))
      }
      return [memberId, assignment]
    }),
  )
}

const ascending = (a: number, b: number): number => a - b
