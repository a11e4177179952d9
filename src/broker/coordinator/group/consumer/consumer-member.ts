/**
 * A member of a group under the consumer protocol, as an immutable value.
 *
 * No partition is in both `assigned` and `pendingRevocation`. The member may be using the partitions of both, so none
 * of them may be assigned to another member.
 */
import type { GroupRecordOf } from "../group-records.js"
import { nothingOwned, type OwnedPartitions, ownedFromRecord } from "./owned-partitions.js"

/** The values that records contain. */
export const memberStates = { stable: 0, unrevokedPartitions: 1, unreleasedPartitions: 2, unknown: 127 } as const
export type MemberState = (typeof memberStates)[keyof typeof memberStates]

/** Special epochs in requests. `leavingStaticEpoch` is also the epoch of a static member that has left temporarily. */
export const joiningEpoch = 0
export const leavingEpoch = -1
export const leavingStaticEpoch = -2

export interface ClassicMemberMetadata {
  readonly sessionTimeoutMs: number
  /** In the order of the member's preference. */
  readonly supportedProtocols: readonly { readonly name: string; readonly metadata: Buffer }[]
}

/** The state of a member on the way to its target assignment. */
export interface MemberPosition {
  readonly memberEpoch: number
  /** The epoch before the current one. A member that missed a response still sends it. */
  readonly previousMemberEpoch: number
  readonly state: MemberState
  readonly assigned: OwnedPartitions
  /** No longer assigned, but the member has not confirmed yet that it stopped using them. */
  readonly pendingRevocation: OwnedPartitions
}

export interface ConsumerMember extends MemberPosition {
  readonly memberId: string
  readonly instanceId: string | null
  readonly rackId: string | null
  readonly clientId: string
  readonly clientHost: string
  /** Sorted, without duplicates. */
  readonly subscribedTopicNames: readonly string[]
  /** Null and the empty string both mean that there is no expression. */
  readonly subscribedTopicRegex: string | null
  readonly rebalanceTimeoutMs: number
  readonly serverAssignor: string | null
  /** Null: the member uses the consumer protocol. */
  readonly classic: ClassicMemberMetadata | null
}

export const newMember = (memberId: string): ConsumerMember => ({
  memberId,
  instanceId: null,
  rackId: null,
  clientId: "",
  clientHost: "",
  subscribedTopicNames: [],
  subscribedTopicRegex: "",
  rebalanceTimeoutMs: -1,
  serverAssignor: null,
  classic: null,
  memberEpoch: 0,
  previousMemberEpoch: -1,
  state: memberStates.stable,
  assigned: nothingOwned,
  pendingRevocation: nothingOwned,
})

export const regexOf = ({ subscribedTopicRegex }: ConsumerMember): string | undefined =>
  subscribedTopicRegex === null || subscribedTopicRegex === "" ? undefined : subscribedTopicRegex

/** Whether the member has exactly the target assignment of this epoch. */
export const isReconciledTo = ({ state, memberEpoch }: MemberPosition, assignmentEpoch: number): boolean =>
  state === memberStates.stable && memberEpoch === assignmentEpoch

export const topicNames = (names: readonly string[]): readonly string[] => [...new Set(names)].sort()

/** Both lists must come from `topicNames`. */
export const hasSameTopics = (names: readonly string[], { subscribedTopicNames: others }: ConsumerMember): boolean =>
  names === others || (names.length === others.length && names.every((name, index) => name === others[index]))

export function withMetadata(
  member: ConsumerMember,
  value: NonNullable<GroupRecordOf<"ConsumerGroupMemberMetadata">["value"]>,
): ConsumerMember {
  const { classicMemberMetadata: classic } = value
  return {
    ...member,
    instanceId: value.instanceId,
    rackId: value.rackId,
    clientId: value.clientId,
    clientHost: value.clientHost,
    subscribedTopicNames: topicNames(value.subscribedTopicNames),
    subscribedTopicRegex: value.subscribedTopicRegex,
    rebalanceTimeoutMs: value.rebalanceTimeoutMs,
    serverAssignor: value.serverAssignor,
    classic:
      classic === null
        ? null
        : {
            sessionTimeoutMs: classic.sessionTimeoutMs,
            // Copies the bytes, because they are a view of memory that is reused.
            supportedProtocols: classic.supportedProtocols.map(({ name, metadata }) => ({
              name,
              metadata: Buffer.from(metadata),
            })),
          },
  }
}

export function withPosition(
  member: ConsumerMember,
  value: NonNullable<GroupRecordOf<"ConsumerGroupCurrentMemberAssignment">["value"]>,
): ConsumerMember {
  const { state, memberEpoch } = value
  return {
    ...member,
    memberEpoch,
    previousMemberEpoch: value.previousMemberEpoch,
    // An unknown state was written by a later version, so it is not known which partitions the member uses.
    state: state === 0 || state === 1 || state === 2 ? state : memberStates.unknown,
    assigned: ownedFromRecord(value.assignedPartitions, memberEpoch),
    pendingRevocation: ownedFromRecord(value.partitionsPendingRevocation, memberEpoch),
  }
}
