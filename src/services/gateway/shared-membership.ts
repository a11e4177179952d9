/**
 * A membership of the consumer protocol that several gateways have at the same time, with one member id.
 *
 * The coordinator has the state. A gateway that does not know the member's epoch reads it there instead of joining, so
 * the group does not rebalance. Invariant: no gateway brings a removed member back without a request of its caller.
 */
import {
  ConsumerMembership,
  type ConsumerMembershipOptions,
  type Heartbeat,
} from "../../client/consumer/group/consumer-membership.js"
import { type MembershipOwner, type Outgoing, outgoing, type Work } from "../../client/consumer/group/membership.js"
import { type ClientError, GroupError } from "../../client/errors.js"
import { type Deferred, deferred } from "../../core/env/waiting.js"
import { Errors, errorByCode } from "../../core/protocol/errors.js"
import { consumerGroupDescribe } from "../../core/protocol/messages/consumer-group-describe.js"
import { consumerGroupHeartbeat } from "../../core/protocol/messages/consumer-group-heartbeat.js"

export interface Sharing {
  readonly memberId: string
  /** Another gateway has joined the group for this member. */
  readonly isAdopted: boolean
  /**
   * `renew` stores it as the member's rack, which tells the gateways who has had the last request. No other field of a
   * member can be both written and read without an effect on the assignment.
   */
  readonly leaseMark: string
}

export class SharedMembership extends ConsumerMembership {
  /** Resolves when the group has the member, or has refused it. */
  readonly admitted: Deferred = deferred()
  refusal: ClientError | undefined
  /** Closing the consumer leaves the member in its group. */
  isStaying = false
  #hasJoined: boolean
  #isShared: boolean
  #isRemoved = false
  #isPolling = false
  #owned: Heartbeat["owned"] = []
  /** Calls of `renew`, and those of them that a successful heartbeat has followed. */
  #renewals = 0
  #confirmed = 0
  #renewed: Deferred | undefined

  constructor(
    private readonly member: ConsumerMembershipOptions,
    private readonly owner: MembershipOwner,
    private readonly sharing: Sharing,
  ) {
    super({
      ...member,
      memberId: sharing.memberId,
      heartbeat: (beat) => (beat.memberEpoch === 0 && this.#hasJoined ? this.#resume(beat) : this.#beat(beat)),
    })
    this.#hasJoined = this.#isShared = sharing.isAdopted
  }

  /** Sends a heartbeat, and resolves when the consumer has the partitions of the member. Errors: GroupError. */
  async renew(): Promise<void> {
    this.#isShared = true
    this.#renewals++
    this.#renewed ??= deferred()
    this.refused(Errors.STALE_MEMBER_EPOCH, this.identity.epoch)
    this.owner.processed()
    if (this.refusal === undefined) await this.#renewed.promise
    if (this.refusal !== undefined) throw this.refusal
    if (this.#isRemoved) throw new GroupError(Errors.UNKNOWN_MEMBER_ID, `group ${this.member.groupId}`)
  }

  /** Partitions are given up only during a poll. At other times the caller may work on records of another gateway. */
  setPolling(isPolling: boolean): void {
    this.#isPolling = isPolling
    this.owner.processed()
  }

  override work(): Work | undefined {
    const work = super.work()
    const mustWait = work?.type === "revoke" && !work.isLost && this.#isShared && !this.#isPolling
    if (work !== undefined && !mustWait) return work
    if (this.#isRemoved || (this.#confirmed === this.#renewals && this.identity.epoch >= 0)) {
      this.#renewed?.resolve()
      this.#renewed = undefined
    }
    return undefined
  }

  override next(nowMs: number): Outgoing | number {
    return this.#isRemoved ? Number.POSITIVE_INFINITY : super.next(nowMs)
  }

  /** The lease ends the membership. */
  override pollTimedOut(): void {
    if (!this.#isShared) super.pollTimedOut()
  }

  override polled(): boolean {
    const wasResting = super.polled()
    if (this.#isShared || !(wasResting || this.#isRemoved)) return wasResting
    this.#isRemoved = this.#hasJoined = false
    return true
  }

  override leave(): Outgoing | undefined {
    return this.isStaying ? undefined : super.leave()
  }

  ended(error: ClientError): void {
    this.refusal ??= error
    this.admitted.resolve()
    this.#renewed?.resolve()
  }

  /** It has all fields, because only then the response has an assignment that another gateway has got before. */
  #beat({ memberEpoch, owned, timeoutMs, answered }: Heartbeat): Outgoing {
    const { groupId, instanceId, rebalanceTimeoutMs, topics } = this.member
    const { memberId, leaseMark } = this.sharing
    const renewals = this.#renewals
    this.#owned = owned ?? this.#owned
    const request = {
      groupId,
      memberId,
      memberEpoch,
      instanceId,
      rackId: renewals > this.#confirmed ? leaseMark : null,
      rebalanceTimeoutMs,
      subscribedTopicNames: [...topics],
      topicPartitions: this.#owned ?? [],
    }
    return outgoing(consumerGroupHeartbeat, request, timeoutMs, (answer, nowMs) => {
      if (answer.errorCode === Errors.NONE) {
        this.#hasJoined = true
        this.#confirmed = renewals
        this.admitted.resolve()
      }
      return answered(answer, nowMs)
    })
  }

  #resume({ timeoutMs, answered }: Heartbeat): Outgoing {
    const { groupId, instanceId } = this.member
    const request = { groupIds: [groupId], includeAuthorizedOperations: false }
    this.#owned = []
    return outgoing(consumerGroupDescribe, request, timeoutMs, ({ groups }, nowMs) => {
      const { errorCode, members } = groups[0]!
      const own = members.find(({ memberId, memberEpoch }) => memberId === this.sharing.memberId && memberEpoch > 0)
      // The first heartbeat follows at once.
      const answer = { errorCode, errorMessage: null, memberEpoch: 0, heartbeatIntervalMs: 0, assignment: null }
      if (own !== undefined) return answered({ ...answer, memberEpoch: own.memberEpoch }, nowMs)
      if (errorByCode(errorCode)?.retriable === true) return answered(answer, nowMs)
      if (instanceId !== null && members.some((each) => each.instanceId === instanceId))
        return answered({ ...answer, errorCode: Errors.FENCED_INSTANCE_ID }, nowMs)
      this.#isRemoved = true
      return errorCode
    })
  }
}
