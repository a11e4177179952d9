/**
 * The assignors that a consumer offers without the option `assignors`.
 *
 * A group takes the first one that all its members offer. `range` comes first, because programs rely on getting the
 * same partition numbers of all topics. The others let the consumer share a group with cooperative members, and with
 * those of kafkajs.
 */
import { type ClassicAssignor, classicAssignorNamed } from "../../../core/assignment/classic-assignors.js"
import { needlesslyIdle } from "../../../core/assignment/idle-members.js"
import { plural } from "../../../core/base/format.js"
import { partitionsOf, readAssignment, subscribedTopics } from "./classic-payloads.js"
import { builtIn, type GroupAssignor, type JoinedMember, type MemberAssignment } from "./group-assignor.js"

const named = (name: string): ClassicAssignor => classicAssignorNamed(name)!

export const defaultAssignors = (groupId: string): GroupAssignor[] => [
  { ...builtIn(named("range")), warningOf: (members, assignments) => idleWarning(groupId, members, assignments) },
  builtIn(named("cooperative-sticky")),
  // kafkajs reads the first fields of Kafka's formats, and ignores the later ones.
  builtIn({ ...named("roundrobin"), name: "RoundRobinAssigner" }),
]

function idleWarning(
  groupId: string,
  members: readonly JoinedMember[],
  assignments: readonly MemberAssignment[],
): string | undefined {
  const given = new Map(assignments.map(({ memberId, assignment }) => [memberId, readAssignment(assignment)]))
  const found = needlesslyIdle(
    members.map(({ memberId, metadata }) => ({
      topics: subscribedTopics(metadata),
      partitions: partitionsOf(given.get(memberId) ?? new Map()),
    })),
  )
  if (found === undefined) return undefined
  return (
    `the group ${groupId} has ${plural(found.idle.length, "member")} without a partition, while another has ` +
    `${found.fullest.partitions.length}. The default assignor, range, divides each topic by itself. To spread all ` +
    'partitions, give the consumers the option groupProtocol: "consumer". If a member needs the same partition ' +
    'numbers of all topics, give them assignors: ["range"], which ends this warning'
  )
}
