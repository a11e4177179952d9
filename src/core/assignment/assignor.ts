/**
 * The types of the server-side assignors (KIP-848), the choice of an assignor by name, and comparisons of assignments.
 *
 * Assignors are pure: the same members, topics and previous target assignments give the same result, whatever their
 * order. Invariant: every partition of a subscribed topic has exactly one owner, and the owner subscribes to the topic.
 */
import type { Uuid } from "../base/ids.js"

/** Partitions by topic in ascending order. There are no empty lists. */
export type Assignment = ReadonlyMap<Uuid, readonly number[]>

export const emptyAssignment: Assignment = new Map()

export interface AssignorMember {
  readonly memberId: string
  readonly instanceId: string | null
  /** Not used by the current assignors, as in Kafka. */
  readonly rackId: string | null
  /**
   * Without duplicates. Members with the same topics should share the same array, so that equality is detected without
   * comparing.
   */
  readonly topicIds: readonly Uuid[]
  /** The previous target assignment of the member. */
  readonly target: Assignment
}

export interface AssignorInput {
  readonly members: readonly AssignorMember[]
  /** Number of partitions of each existing topic. Subscriptions to other topics are ignored. */
  readonly partitionCounts: ReadonlyMap<Uuid, number>
}

/** The partitions of every member, by member id. */
export type GroupAssignment = ReadonlyMap<string, Assignment>

export type Assignor = (input: AssignorInput) => GroupAssignment

export const compareText = (a: string, b: string): number => (a < b ? -1 : a > b ? 1 : 0)

/** Whether all members subscribe to the same topics. */
export function isHomogeneous(members: readonly AssignorMember[]): boolean {
  const first = members[0]?.topicIds
  if (first === undefined) return true
  let firstSet: Set<Uuid> | undefined
  for (const { topicIds } of members) {
    if (topicIds === first) continue
    if (topicIds.length !== first.length) return false
    firstSet ??= new Set(first)
    for (const topicId of topicIds) if (!firstSet.has(topicId)) return false
  }
  return true
}

/** Whether both lists contain the same topics. */
export function sameAssignment(a: Assignment, b: Assignment): boolean {
  if (a === b) return true
  if (a.size !== b.size) return false
  for (const [topicId, partitions] of a) {
    const others = b.get(topicId)
    if (others === undefined || others.length !== partitions.length) return false
    for (let index = 0; index < partitions.length; index++) if (others[index] !== partitions[index]) return false
  }
  return true
}

export function partitionsIn(assignment: Assignment): number {
  let count = 0
  for (const partitions of assignment.values()) count += partitions.length
  return count
}
