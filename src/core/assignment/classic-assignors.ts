/**
 * The table of the assignors for classic groups. A consumer uses it when it leads its group; brokers do not.
 *
 * An assignor is found by the name that members offer, such as `range`. The algorithms are in other files of this
 * folder. They are pure and identify topics by name. Invariant: every partition of a subscribed topic has exactly one
 * owner, which subscribes to it. There is one exception: `cooperative-sticky` assigns a partition to a new owner only
 * after its previous owner has given it up. Until then the partition is in no assignment.
 */
import { type Assignment, type AssignorMember, emptyAssignment, type GroupAssignment } from "./assignor.js"
import { assignRange } from "./range.js"
import { assignRoundRobin } from "./round-robin.js"
import { assignSticky, withholdOwned } from "./sticky.js"

export interface ClassicAssignorMember {
  readonly memberId: string
  readonly instanceId: string | null
  readonly rackId: string | null
  /** Without duplicates. */
  readonly topics: readonly string[]
  /** The partitions that the member reports. */
  readonly owned: Assignment
  /** The generation in which it got them. -1: not known. */
  readonly generationId: number
}

export interface ClassicAssignorInput {
  readonly members: readonly ClassicAssignorMember[]
  /** Number of partitions of each existing topic. */
  readonly partitionCounts: ReadonlyMap<string, number>
}

export interface ClassicAssignor {
  readonly name: string
  /**
   * Members keep their partitions while they join again, and give up only those that they did not get again (KIP-429).
   */
  readonly isCooperative: boolean
  assign(input: ClassicAssignorInput): GroupAssignment
}

/** Converts a member to the type of the consumer protocol's assignors. */
export const plainMembers = (members: readonly ClassicAssignorMember[]): AssignorMember[] =>
  members.map(({ memberId, instanceId, rackId, topics }) => ({
    memberId,
    instanceId,
    rackId,
    topicIds: topics,
    target: emptyAssignment,
  }))

const assignors: readonly ClassicAssignor[] = [
  {
    name: "range",
    isCooperative: false,
    assign: ({ members, partitionCounts }) => assignRange({ members: plainMembers(members), partitionCounts }),
  },
  {
    name: "roundrobin",
    isCooperative: false,
    assign: ({ members, partitionCounts }) => assignRoundRobin({ members: plainMembers(members), partitionCounts }),
  },
  { name: "sticky", isCooperative: false, assign: assignSticky },
  {
    name: "cooperative-sticky",
    isCooperative: true,
    assign: (input) => withholdOwned(input.members, assignSticky(input)),
  },
]

export const classicAssignorNames: readonly string[] = assignors.map(({ name }) => name)

export const classicAssignorNamed = (name: string): ClassicAssignor | undefined =>
  assignors.find((each) => each.name === name)
