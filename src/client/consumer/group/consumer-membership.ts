/**
 * A member of a group with the consumer protocol (KIP-848): reports its subscription and its partitions in heartbeats,
 * and receives its target assignment.
 *
 * This class does no I/O; see `membership.ts`. Invariant: a partition is reported as given up only when its records are
 * processed or a timeout is over. A fenced member joins again only when it has given up all partitions.
 */
import type { Uuid } from "../../../core/base/ids.js"
import { Errors, errorByCode } from "../../../core/protocol/errors.js"
import type { RequestInputOf, ResponseOf } from "../../../core/protocol/message.js"
import { consumerGroupHeartbeat } from "../../../core/protocol/messages/consumer-group-heartbeat.js"
import { type ClientError, GroupError } from "../../errors.js"
import type { TopicPartition } from "../record-reader.js"
import {
  heartbeatDueMs,
  heartbeatTimeoutMs,
  type Identity,
  type Membership,
  type MembershipOptions,
  type Outgoing,
  outgoing,
  type Work,
} from "./membership.js"

export interface ConsumerMembershipOptions extends MembershipOptions {
  /** Members choose their own ids (KIP-1082). */
  readonly memberId: string
  /** Null: the group's assignor. */
  readonly serverAssignor: string | null
  /** Undefined: no subscribed topic is known with this id. */
  topicNamed(topicId: Uuid): string | undefined
  /** Returns the request of another protocol with the same rules. Default: ConsumerGroupHeartbeat. */
  readonly heartbeat?: (heartbeat: Heartbeat) => Outgoing
}

export type HeartbeatAnswer = Pick<
  ResponseOf<typeof consumerGroupHeartbeat>,
  "errorCode" | "errorMessage" | "memberEpoch" | "heartbeatIntervalMs" | "assignment"
>

export interface Heartbeat {
  readonly memberEpoch: number
  /** Also the fields that do not change must be sent. */
  readonly sendsAll: boolean
  /** Undefined: the coordinator knows them. */
  readonly owned: { topicId: Uuid; partitions: number[] }[] | undefined
  readonly timeoutMs: number
  /** Returns the error code. */
  answered(answer: HeartbeatAnswer, nowMs: number): number
}

interface Held extends TopicPartition {
  readonly topicId: Uuid
}

const joiningEpoch = 0
const leavingEpoch = -1
const leavingStaticEpoch = -2
const notAMember = -1

export class ConsumerMembership implements Membership {
  failure: ClientError | undefined
  readonly fetchesWithEpoch = true
  readonly watchedTopics: readonly string[] = []
  #epoch = joiningEpoch
  #isLost = false
  #isResting = false
  #isLeaving = false
  /** False: it is not known what the coordinator has received, so the next heartbeat contains all fields. */
  #hasSentAll = false
  #hasNews = true
  #intervalMs: number
  #sentMs = Number.NEGATIVE_INFINITY
  #joinedMs = Number.NEGATIVE_INFINITY
  #retryAtMs = Number.NEGATIVE_INFINITY
  #instanceHeldSinceMs: number | undefined
  #owned = new Map<string, Held>()
  /** By topic id. */
  #target: ReadonlyMap<Uuid, readonly number[]> | undefined
  #working: Work | undefined
  #workingOn: readonly Held[] = []

  constructor(private readonly options: ConsumerMembershipOptions) {
    this.#intervalMs = options.heartbeatIntervalMs
  }

  get joined(): undefined {
    return undefined
  }

  get identity(): Identity {
    return { memberId: this.options.memberId, epoch: this.#epoch === joiningEpoch ? notAMember : this.#epoch }
  }

  next(nowMs: number): Outgoing | number {
    if (this.failure !== undefined) return Number.POSITIVE_INFINITY
    if (this.#isLeaving) {
      this.#isLeaving = false
      const leaving = this.leave()
      this.#epoch = joiningEpoch
      if (leaving !== undefined) return leaving
    }
    if (this.#isResting) return Number.POSITIVE_INFINITY
    if (nowMs < this.#retryAtMs) return this.#retryAtMs
    if (this.#epoch === joiningEpoch)
      // A member must have no partitions when it joins.
      return this.#working !== undefined || this.#owned.size > 0
        ? Number.POSITIVE_INFINITY
        : this.#heartbeat(nowMs, true)
    const dueMs =
      this.#hasNews || !this.#hasSentAll ? nowMs : heartbeatDueMs(this.#sentMs, this.#intervalMs, this.#joinedMs)
    return nowMs < dueMs ? dueMs : this.#heartbeat(nowMs, !this.#hasSentAll)
  }

  #heartbeat(nowMs: number, sendsAll: boolean): Outgoing {
    const owned = sendsAll || this.#hasNews ? this.#ownedByTopic() : undefined
    this.#sentMs = nowMs
    this.#hasNews = false
    this.#hasSentAll = true
    const memberEpoch = this.#epoch
    return this.#request({
      ...{ memberEpoch, sendsAll, owned, timeoutMs: heartbeatTimeoutMs(this.options) },
      answered: (answer, answeredMs) => {
        if (memberEpoch === this.#epoch && !this.#isResting) this.#onAnswer(answer, answeredMs)
        return answer.errorCode
      },
    })
  }

  #request(heartbeat: Heartbeat): Outgoing {
    if (this.options.heartbeat !== undefined) return this.options.heartbeat(heartbeat)
    const { groupId, memberId, instanceId, rackId, rebalanceTimeoutMs, topics, serverAssignor } = this.options
    const { memberEpoch, sendsAll, owned, timeoutMs, answered } = heartbeat
    const all: Partial<RequestInputOf<typeof consumerGroupHeartbeat>> = sendsAll
      ? { rackId: rackId === "" ? null : rackId, rebalanceTimeoutMs, subscribedTopicNames: [...topics], serverAssignor }
      : {}
    // Heartbeats of a static member always contain its instance id.
    const request = { groupId, memberId, memberEpoch, instanceId, ...all, ...(owned && { topicPartitions: owned }) }
    return outgoing(consumerGroupHeartbeat, request, timeoutMs, answered)
  }

  #ownedByTopic(): { topicId: Uuid; partitions: number[] }[] {
    const topics = new Map<Uuid, number[]>()
    for (const { topicId, partition } of this.#owned.values()) {
      const known = topics.get(topicId)
      if (known === undefined) topics.set(topicId, [partition])
      else known.push(partition)
    }
    return [...topics].map(([topicId, partitions]) => ({ topicId, partitions }))
  }

  #onAnswer(
    { errorCode, errorMessage, memberEpoch, heartbeatIntervalMs, assignment }: HeartbeatAnswer,
    nowMs: number,
  ): void {
    if (errorCode !== Errors.NONE) {
      this.#onRefusal(errorCode, nowMs, errorMessage)
      return
    }
    if (this.#epoch === joiningEpoch) this.#joinedMs = nowMs
    this.#epoch = memberEpoch
    this.#intervalMs = Math.max(1, heartbeatIntervalMs)
    this.#instanceHeldSinceMs = undefined
    if (assignment !== null)
      this.#target = new Map(assignment.topicPartitions.map(({ topicId, partitions }) => [topicId, [...partitions]]))
  }

  refused(errorCode: number, epoch: number): void {
    if (epoch !== this.#epoch || this.failure !== undefined) return
    // The next heartbeat returns the new epoch and the reason for it.
    if (errorCode === Errors.STALE_MEMBER_EPOCH) this.#hasSentAll = false
    else this.#onRefusal(errorCode, Number.NEGATIVE_INFINITY, null)
  }

  #onRefusal(errorCode: number, nowMs: number, detail: string | null): void {
    this.#hasSentAll = false
    const { groupId, instanceId, sessionTimeoutMs, retryBackoffMs } = this.options
    const isMember = this.#epoch !== joiningEpoch
    if (
      errorCode === Errors.UNKNOWN_MEMBER_ID ||
      errorCode === Errors.FENCED_MEMBER_EPOCH ||
      (isMember && errorCode === Errors.GROUP_ID_NOT_FOUND)
    ) {
      this.#lose()
      this.#retryAtMs = nowMs + (isMember ? 0 : retryBackoffMs)
      return
    }
    // A static member that has died is removed when its session ends.
    if (errorCode === Errors.UNRELEASED_INSTANCE_ID) {
      this.#instanceHeldSinceMs ??= nowMs
      if (nowMs - this.#instanceHeldSinceMs < 2 * sessionTimeoutMs) {
        this.#retryAtMs = nowMs + Math.max(retryBackoffMs, Math.min(1_000, this.#intervalMs))
        return
      }
    }
    if (errorByCode(errorCode)?.retriable === true) {
      this.#retryAtMs = nowMs + retryBackoffMs
      return
    }
    const who = instanceId === null ? "" : `, instance ${instanceId}`
    this.failure = new GroupError(errorCode, `group ${groupId}${who}`, detail)
    this.#lose()
  }

  #lose(): void {
    this.#isLost = true
    this.#epoch = joiningEpoch
    this.#target = undefined
    this.#hasSentAll = false
  }

  unanswered(nowMs: number): void {
    this.#hasSentAll = false
    this.#retryAtMs = nowMs + this.options.retryBackoffMs
  }

  // Partitions

  work(): Work | undefined {
    const work = this.#workToDo()
    this.#working = work
    return work
  }

  #workToDo(): Work | undefined {
    const owned = [...this.#owned.values()]
    if (this.#isLost) {
      this.#workingOn = owned
      if (owned.length > 0) return { type: "revoke", partitions: owned, isLost: true }
      this.#isLost = false
    }
    if (this.#target === undefined) return undefined
    const target = this.#target
    const taken = owned.filter(
      (each) => target.get(each.topicId)?.includes(each.partition) !== true || this.options.isReplaced?.(each),
    )
    if (taken.length > 0) {
      this.#workingOn = taken
      return { type: "revoke", partitions: taken, isLost: false }
    }
    const given: Held[] = []
    let hasUnknown = false
    for (const [topicId, partitions] of target) {
      const topic = this.options.topicNamed(topicId)
      for (const partition of partitions) {
        if (this.#owned.has(heldKey(topicId, partition))) continue
        if (topic === undefined) hasUnknown = true
        else given.push({ topicId, topic, partition })
      }
    }
    if (given.length > 0) {
      this.#workingOn = given
      return { type: "assign", partitions: given }
    }
    return hasUnknown ? { type: "refresh" } : undefined
  }

  done(): void {
    const work = this.#working
    this.#working = undefined
    if (work?.type === "revoke")
      for (const { topicId, partition } of this.#workingOn) this.#owned.delete(heldKey(topicId, partition))
    if (work?.type === "assign")
      for (const each of this.#workingOn) this.#owned.set(heldKey(each.topicId, each.partition), each)
    this.#workingOn = []
    if (work?.type === "revoke" || work?.type === "assign") this.#hasNews = true
  }

  seen(): void {}

  // Leaving

  pollTimedOut(): void {
    if (this.failure !== undefined || this.#isResting) return
    const epoch = this.#epoch
    this.#lose()
    this.#epoch = epoch
    this.#isLeaving = epoch !== joiningEpoch
    this.#isResting = true
  }

  polled(): boolean {
    const wasResting = this.#isResting
    this.#isResting = false
    return wasResting
  }

  leave(): Outgoing | undefined {
    const { instanceId, requestTimeoutMs } = this.options
    // The coordinator may have received a request to join although its response was lost.
    if (this.#sentMs === Number.NEGATIVE_INFINITY || this.failure !== undefined) return undefined
    const memberEpoch = instanceId === null ? leavingEpoch : leavingStaticEpoch
    return this.#request({
      ...{ memberEpoch, sendsAll: false, owned: undefined, timeoutMs: requestTimeoutMs },
      answered: ({ errorCode }) => errorCode,
    })
  }
}

const heldKey = (topicId: Uuid, partition: number): string => `${topicId}/${partition}`
