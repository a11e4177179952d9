/** Combines sets of partitions. They have the form of an assignment: sorted, and without empty lists. */
import type { Assignment } from "../../../../core/assignment/assignor.js"
import type { Uuid } from "../../../../core/base/ids.js"
import type { TopicImage } from "../../../metadata/image.js"
import { assignmentFrom } from "../consumer/owned-partitions.js"

export function union(sets: Iterable<Assignment>): Assignment {
  const all = new Map<Uuid, Set<number>>()
  for (const set of sets)
    for (const [topicId, partitions] of set) {
      const known = all.get(topicId) ?? new Set()
      for (const partition of partitions) known.add(partition)
      all.set(topicId, known)
    }
  return assignmentFrom([...all].map(([topicId, partitions]) => ({ topicId, partitions: [...partitions] })))
}

export function without(set: Assignment, removed: Assignment): Assignment {
  return assignmentFrom(
    [...set].map(([topicId, partitions]) => {
      const gone = new Set(removed.get(topicId))
      return { topicId, partitions: partitions.filter((partition) => !gone.has(partition)) }
    }),
  )
}

export const ofTopics = (set: Assignment, isKept: (topicId: Uuid) => boolean): Assignment =>
  new Map([...set].filter(([topicId]) => isKept(topicId)))

export const allPartitions = (topics: readonly TopicImage[]): Assignment =>
  new Map(topics.map(({ topicId, partitions }) => [topicId, partitions.map((_, index) => index)]))
