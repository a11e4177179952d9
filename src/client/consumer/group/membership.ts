/**
 * The interface between a group membership and the rest of the consumer, for both group protocols.
 *
 * A membership only decides. `membership-loop.ts` carries out its decisions: at most one request and one change of
 * partitions at a time. The current time is an argument of each call. Invariant: the program gets records of a
 * partition only between its `assign` and `revoke`.
 */
import type { Api, RequestInputOf, ResponseOf } from "../../../core/protocol/message.js"
import type { ClientError } from "../../errors.js"
import type { TopicPartition } from "../record-reader.js"
import type { GroupAssignor, JoinedMember, MemberAssignment } from "./group-assignor.js"

export interface MembershipOptions {
  readonly groupId: string
  /** Without duplicates. */
  readonly topics: readonly string[]
  /** Null: a dynamic member. */
  readonly instanceId: string | null
  /** Empty: no rack. */
  readonly rackId: string
  readonly sessionTimeoutMs: number
  readonly heartbeatIntervalMs: number
  /** How long a rebalance waits for this member. */
  readonly rebalanceTimeoutMs: number
  readonly requestTimeoutMs: number
  readonly retryBackoffMs: number
  /** The topic of this partition was replaced. The member gives it up, and takes it again if it is its own. */
  readonly isReplaced?: (partition: TopicPartition) => boolean
}

/** A request and the function that handles its response. The memory of the response is reused afterwards. */
export interface Outgoing {
  readonly api: Api
  readonly request: RequestInputOf<Api>
  readonly timeoutMs: number
  /** Returns the error code of the response. */
  answered(response: ResponseOf<Api>, nowMs: number): number
}

export function outgoing<A extends Api>(
  api: A,
  request: RequestInputOf<A>,
  timeoutMs: number,
  answered: (response: ResponseOf<A>, nowMs: number) => number,
): Outgoing {
  return {
    api,
    request: request as RequestInputOf<Api>,
    timeoutMs,
    answered: answered as Outgoing["answered"],
  }
}

export type Work =
  /** Give up partitions. `isLost`: other members may have them already, so nothing is committed. */
  | { readonly type: "revoke"; readonly partitions: readonly TopicPartition[]; readonly isLost: boolean }
  | { readonly type: "assign"; readonly partitions: readonly TopicPartition[] }
  /** Find out how many partitions `topics` have, and let the assignor compute the assignment within `withinMs`. */
  | {
      readonly type: "lead"
      readonly topics: readonly string[]
      readonly assignor: GroupAssignor
      readonly members: readonly JoinedMember[]
      readonly withinMs: number
      /** The group keeps its assignment (KIP-814), so only the numbers of partitions are needed. */
      readonly isSkipped: boolean
    }
  /** Request the current metadata of the topics. */
  | { readonly type: "refresh" }

/** Number of partitions of each topic, as far as it is known. */
export type PartitionCounts = ReadonlyMap<string, number>

/** The result of the work "lead". */
export interface Led {
  readonly counts: PartitionCounts
  readonly assignments: readonly MemberAssignment[]
}

/** Identifies the member in commits. */
export interface Identity {
  readonly memberId: string
  /** Generation of a classic member, or epoch of a member of the consumer protocol. -1: not a member. */
  readonly epoch: number
}

/** The result of joining a classic group. */
export interface Joined {
  readonly generationId: number
  /** Id of the member that computed the assignment. */
  readonly leaderId: string
  /** Name of the assignor, such as "range". */
  readonly assignor: string
  /** Time from the first request to join until the assignment arrived. */
  readonly durationMs: number
  /** Topics that the leader has assigned although this member does not subscribe to them. They are not read. */
  readonly ignoredTopics?: readonly string[]
}

export interface Membership {
  readonly identity: Identity
  /**
   * Result of the last join whose partitions were taken, a new object for each. Undefined: not a member, or a member of
   * the consumer protocol.
   */
  readonly joined: Joined | undefined
  /** Requests for committed offsets contain the member epoch (KIP-848). */
  readonly fetchesWithEpoch: boolean
  /** Why the membership has ended permanently. */
  readonly failure: ClientError | undefined
  /**
   * Returns the request to send now, or the monotonic time of the next call. Infinite: only an event can change the
   * result. Not called while a request is in flight. Errors: those of an assignor.
   */
  next(nowMs: number): Outgoing | number
  /** The request got no response, because the connection was closed or the time was over. */
  unanswered(nowMs: number): void
  /** Returns the next change of partitions. Not called while one is being carried out. */
  work(): Work | undefined
  done(led?: Led): void
  /** A commit of a member with this epoch was refused. */
  refused(errorCode: number, epoch: number): void
  /** The number of partitions of watched topics may have changed. */
  seen(counts: PartitionCounts): void
  /** Topics of other members whose number of partitions matters, because this member computes the assignment. */
  readonly watchedTopics: readonly string[]
  /** The program has not asked for records in time, so other members should get the partitions. */
  pollTimedOut(): void
  /** The program asks for records again. Returns true if the member had left the group. */
  polled(): boolean
  /**
   * Returns the request to leave the group. Undefined: the group does not know this member, or it is a static member
   * that keeps its place.
   */
  leave(reason: string): Outgoing | undefined
  /** The consumer cannot continue. */
  ended?(error: ClientError): void
}

/** The consumer, for a membership that the program has supplied. */
export interface MembershipOwner {
  /** All returned records are processed, and the membership wants to be called again. */
  processed(): void
}

/** A third of the session, so that after a lost heartbeat there is time for another one. */
export const heartbeatTimeoutMs = ({ sessionTimeoutMs, requestTimeoutMs }: MembershipOptions): number =>
  Math.min(requestTimeoutMs, Math.max(1, Math.floor(sessionTimeoutMs / 3)))

/** How many heartbeats a member sends in one interval while it expects partitions from other members. */
const handOverHeartbeats = 10

/**
 * When the next heartbeat is due. Heartbeats are more frequent for one interval after `joinedMs`, because further
 * partitions often come then, and only a heartbeat shows it: other members give them up for this one, or a deployment
 * stops an old process as soon as its replacement is ready.
 */
export function heartbeatDueMs(lastMs: number, intervalMs: number, joinedMs: number): number {
  const shortMs = Math.ceil(intervalMs / handOverHeartbeats)
  return lastMs + (lastMs < joinedMs + intervalMs + shortMs ? shortMs : intervalMs)
}

export const partitionKey = (topic: string, partition: number): string => `${topic}/${partition}`
