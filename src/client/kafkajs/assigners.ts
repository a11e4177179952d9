/**
 * The partition assigners of kafkajs consumers, and their conversion to the assignors of Ottla's client.
 *
 * kafkajs calls its default assigner `RoundRobinAssigner`, and Java calls it `roundrobin`. A member offers both names,
 * so it can share a group with either.
 */
import { classicAssignorNamed } from "../../core/assignment/classic-assignors.js"
import { AssignorError, builtIn, type GroupAssignor, type MemberAssignment } from "../consumer/group/group-assignor.js"
import type { Cluster } from "./assigner-cluster.js"
import { AssignerProtocol } from "./assigner-protocol.js"
import { contentOf, KafkaJSNonRetriableError } from "./errors.js"
import type { Logger } from "./logger.js"
import { partitionsByTopic } from "./topic-partitions.js"

export type Assignment = Record<string, number[]>

export interface GroupMember {
  memberId: string
  memberMetadata: Buffer
}

export interface GroupMemberAssignment {
  memberId: string
  memberAssignment: Buffer
}

export interface GroupState {
  name: string
  metadata: Buffer
}

export interface Assigner {
  name: string
  version: number
  /** Called on the leader of the group. `topics`: the leader's own topics. */
  assign(group: { members: GroupMember[]; topics: string[] }): Promise<GroupMemberAssignment[]>
  /** Called on every member for each join. */
  protocol(subscription: { topics: string[] }): GroupState
}

export interface AssignerParts {
  cluster: Cluster
  groupId: string
  logger: Logger
}

export type PartitionAssigner = (config: AssignerParts) => Assigner

/** An assignor of Kafka's Java client. */
export interface NamedAssigner {
  readonly assignorName: "roundrobin" | "range" | "sticky" | "cooperative-sticky"
}

/** As in kafkajs, it assigns the given topics to the given members in turn, and does not read their subscriptions. */
const roundRobin: PartitionAssigner = ({ cluster }) => ({
  name: "RoundRobinAssigner",
  version: 0,
  async assign({ members, topics }) {
    const memberIds = members.map(({ memberId }) => memberId).sort()
    const all = topics.flatMap((topic) =>
      cluster.findTopicPartitionMetadata(topic).map(({ partitionId }) => ({ topic, partition: partitionId })),
    )
    return memberIds.slice(0, all.length).map((memberId, seat) => {
      const assignment = partitionsByTopic(all.filter((_, index) => index % memberIds.length === seat))
      return {
        memberId,
        memberAssignment: AssignerProtocol.MemberAssignment.encode({ version: this.version, assignment }),
      }
    })
  },
  protocol({ topics }) {
    return { name: this.name, metadata: AssignerProtocol.MemberMetadata.encode({ version: this.version, topics }) }
  },
})

const namedAssigners = {
  roundRobin: Object.assign(roundRobin, { assignorName: "roundrobin" } as const),
  range: { assignorName: "range" },
  sticky: { assignorName: "sticky" },
  cooperativeSticky: { assignorName: "cooperative-sticky" },
} satisfies Record<string, NamedAssigner>

/** kafkajs only has `roundRobin`, and only this one can be called. Each can be declared as a `PartitionAssigner`. */
export const PartitionAssigners = namedAssigners as Readonly<
  Record<keyof typeof namedAssigners, NamedAssigner & PartitionAssigner>
>

/** Calls the factories. Errors: those of a factory; KafkaJSNonRetriableError for an entry that is no assigner. */
export function assignorsOf(
  parts: AssignerParts,
  entries: readonly (PartitionAssigner | NamedAssigner)[] = [PartitionAssigners.roundRobin],
): GroupAssignor[] {
  if (entries.length === 0) throw new KafkaJSNonRetriableError("partitionAssigners: add at least one assigner")
  return entries.flatMap((entry) => {
    const named = classicAssignorNamed((entry as Partial<NamedAssigner> | null)?.assignorName ?? "")
    if (named === undefined) return [custom(created(entry, parts), parts.cluster)]
    const assignor = builtIn(named)
    if (named.name !== "roundrobin") return [assignor]
    // Under both names the leader respects the subscription of each member, as Java's assignor does.
    return [{ ...custom(roundRobin(parts), parts.cluster), assign: assignor.assign }, assignor]
  })
}

function created(entry: unknown, parts: AssignerParts): Assigner {
  const assigner = (typeof entry === "function" ? entry({ ...parts }) : undefined) as Partial<Assigner> | undefined
  if (
    typeof assigner?.name === "string" &&
    [assigner.assign, assigner.protocol].every((is) => typeof is === "function")
  )
    return assigner as Assigner
  throw new KafkaJSNonRetriableError(
    "partitionAssigners: an entry must be one of PartitionAssigners, or a function that returns { name, assign, protocol }",
  )
}

/** Errors of both functions: AssignorError. */
function custom(assigner: Assigner, cluster: Cluster): GroupAssignor {
  const { name } = assigner
  const failed = (method: string, thrown: unknown): AssignorError =>
    new AssignorError(name, `has failed in ${method}: ${contentOf(thrown)}`, thrown)
  return {
    name,
    isCooperative: false,
    subscription({ topics }) {
      try {
        return metadataOf(assigner.protocol({ topics: [...topics] }), name)
      } catch (thrown) {
        throw failed("protocol", thrown)
      }
    },
    async assign({ members, topics, partitionCounts }) {
      try {
        await cluster.addMultipleTargetTopics([...partitionCounts.keys()])
        const group = {
          members: members.map(({ memberId, metadata }) => ({ memberId, memberMetadata: metadata })),
          topics: [...topics],
        }
        return assignmentsOf(await assigner.assign(group))
      } catch (thrown) {
        throw failed("assign", thrown)
      }
    },
  }
}

function metadataOf(result: Partial<GroupState> | undefined, name: string): Buffer {
  if (result?.name !== name) throw new TypeError(`it must return { name: "${name}", metadata }`)
  return Buffer.from(result.metadata ?? [])
}

function assignmentsOf(result: readonly GroupMemberAssignment[]): MemberAssignment[] {
  const isValid = (each: Partial<GroupMemberAssignment> | undefined): boolean =>
    typeof each?.memberId === "string" && Buffer.isBuffer(each.memberAssignment)
  if (!Array.isArray(result) || !result.every(isValid))
    throw new TypeError("it must return an array of { memberId: string, memberAssignment: Buffer }")
  return result.map(({ memberId, memberAssignment }) => ({ memberId, assignment: memberAssignment }))
}
