/**
 * A membership of the consumer protocol that any gateway can continue, with the same member id.
 *
 * The coordinator has the state. A gateway that does not know the member's epoch reads it there instead of joining, so
 * the group does not rebalance. Invariant: no gateway brings a removed member back without a request of its caller.
 */
import {
  ConsumerMembership,
  type ConsumerMembershipOptions,
  type Heartbeat,
} from "../../../client/consumer/group/consumer-membership.js"
import { type MembershipOwner, type Outgoing, outgoing, type Work } from "../../../client/consumer/group/membership.js"
import type { TopicPartition } from "../../../client/consumer/record-reader.js"
import { type ClientError, GroupError } from "../../../client/errors.js"
import { type Deferred, deferred } from "../../../core/env/waiting.js"
import { Errors, errorByCode } from "../../../core/protocol/errors.js"
import type { ResponseOf } from "../../../core/protocol/message.js"
import { consumerGroupDescribe } from "../../../core/protocol/messages/consumer-group-describe.js"
import { consumerGroupHeartbeat } from "../../../core/protocol/messages/consumer-group-heartbeat.js"

export interface Sharing {
  readonly memberId: string
  /** Another gateway has joined the group for this member. */
  readonly isAdopted: boolean
  readonly usesPositions: boolean
  /** A join and `renew` store it as the member's rack; see `member-mark.ts`. */
  readonly mark: string
  /** Gets the partitions that the group wants back, or none. True: they are not given up yet. */
  keeps(partitions: readonly TopicPartition[]): boolean
  /** Gets the coordinator before requests go to it. False: another gateway continues the member. */
  follows(coordinatorId: number): boolean
}

type DescribedGroup = ResponseOf<typeof consumerGroupDescribe>["groups"][number]

/** How long a gateway may take to open the partitions of a member that it continues. */
const resumeMsMax = 2_000

export class SharedMembership extends ConsumerMembership {
  /** Resolves when the group has the member, or has refused it. */
  readonly admitted: Deferred = deferred()
  refusal: ClientError | undefined
  /** Closing the consumer leaves the member in its group. */
  isStaying = false
  #hasJoined: boolean
  #isRemoved = false
  /** Until then a heartbeat would give up partitions that this gateway is still opening. */
  #resumesUntilMs = 0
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
    this.#hasJoined = sharing.isAdopted
  }

  /** Sends a heartbeat, and resolves when the consumer has the partitions of the member. Errors: GroupError. */
  async renew(): Promise<void> {
    this.#renewals++
    this.#renewed ??= deferred()
    this.refused(Errors.STALE_MEMBER_EPOCH, this.identity.epoch)
    this.owner.processed()
    if (this.refusal === undefined) await this.#renewed.promise
    if (this.refusal !== undefined) throw this.refusal
    if (this.#isRemoved) throw new GroupError(Errors.UNKNOWN_MEMBER_ID, `group ${this.member.groupId}`)
  }

  reconsider(): void {
    this.owner.processed()
  }

  override work(): Work | undefined {
    const work = super.work()
    if (work === undefined) this.#resumesUntilMs = 0
    const wanted = work?.type === "revoke" && !work.isLost ? work.partitions : []
    const mustWait = this.sharing.keeps(wanted) && wanted.length > 0
    if (work !== undefined && !mustWait) return work
    if (this.#isRemoved || (this.#confirmed === this.#renewals && this.identity.epoch >= 0)) {
      this.#renewed?.resolve()
      this.#renewed = undefined
    }
    return undefined
  }

  override next(nowMs: number): Outgoing | number {
    if (nowMs < this.#resumesUntilMs) return this.#resumesUntilMs
    return this.#isRemoved ? Number.POSITIVE_INFINITY : super.next(nowMs)
  }

  /** The lease ends the membership. */
  override pollTimedOut(): void {}

  override polled(): boolean {
    if (this.sharing.usesPositions || !this.#isRemoved) return false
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
    const { memberId, mark } = this.sharing
    const renewals = this.#renewals
    this.#owned = owned ?? this.#owned
    const request = {
      groupId,
      memberId,
      memberEpoch,
      instanceId,
      rackId: memberEpoch === 0 || renewals > this.#confirmed ? mark : null,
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
      if (own !== undefined) {
        this.#resumesUntilMs = nowMs + resumeMsMax
        const assignment = { topicPartitions: possiblyOwned(groups[0]!, own) }
        return answered({ ...answer, memberEpoch: own.memberEpoch, assignment }, nowMs)
      }
      if (errorByCode(errorCode)?.retriable === true) return answered(answer, nowMs)
      if (instanceId !== null && members.some((each) => each.instanceId === instanceId))
        return answered({ ...answer, errorCode: Errors.FENCED_INSTANCE_ID }, nowMs)
      this.#isRemoved = true
      return errorCode
    })
  }
}

/**
 * Returns the partitions whose records the member's caller may be working on. A description leaves out those that a
 * member has yet to give up, so a member that is behind its group may have any partition without an owner.
 */
function possiblyOwned(group: DescribedGroup, own: DescribedGroup["members"][number]): NonNullable<Heartbeat["owned"]> {
  const byTopic = new Map<string, Set<number>>()
  const mayHave = own.memberEpoch < group.assignmentEpoch ? group.members.map((each) => each.targetAssignment) : []
  for (const { topicPartitions } of [own.assignment, ...mayHave])
    for (const { topicId, topicName, partitions } of topicPartitions) {
      if (!own.subscribedTopicNames.includes(topicName)) continue
      const all = byTopic.get(topicId) ?? new Set<number>()
      for (const partition of partitions) byTopic.set(topicId, all.add(partition))
    }
  for (const other of group.members)
    for (const { topicId, partitions } of other === own ? [] : other.assignment.topicPartitions)
      for (const partition of partitions) byTopic.get(topicId)?.delete(partition)
  return [...byTopic].map(([topicId, partitions]) => ({ topicId, partitions: [...partitions] }))
}
