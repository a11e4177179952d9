/**
 * A group member with the consumer protocol (KIP-848): its heartbeats contain its partitions, and the responses the new
 * assignment.
 *
 * Implements the client's part of reconciliation: the member continues to read revoked partitions for some time, gives
 * them up, and then informs the broker. It owns new partitions as soon as the response arrives. Invariant: a change of
 * its partitions is in the history before the heartbeat that reports it is sent.
 */
import { type ErrorCode, Errors } from "../../../src/core/protocol/errors.js"
import type { ResponseOf } from "../../../src/core/protocol/message.js"
import { consumerGroupHeartbeat } from "../../../src/core/protocol/messages/consumer-group-heartbeat.js"
import { coordinatorErrors } from "./connections.js"
import { GroupMember, type OwnedPartition } from "./member.js"

type Answer = ResponseOf<typeof consumerGroupHeartbeat>
type Assigned = NonNullable<Answer["assignment"]>["topicPartitions"]

const leavingEpoch = -1
const leavingStaticEpoch = -2

export class ConsumerMember extends GroupMember {
  #heartbeatMs = Number.NEGATIVE_INFINITY
  /** The last assignment of the broker. */
  #assigned: Assigned = []
  /**
   * True if the next heartbeat must contain the owned partitions: after every change, and if the last heartbeat may
   * have been lost.
   */
  #mustReport = true
  /** Time of the first heartbeat since the last response: the broker may have received it. */
  #firstUnansweredMs: number | undefined
  /** Time by which the member must have given up revoked partitions. Later, the broker removes it from the group. */
  #revocationDeadlineMs: number | undefined

  get isSettled(): boolean {
    return this.generation > 0 && !this.#mustReport && !this.isFenced && this.#revocationDeadlineMs === undefined
  }

  protected get isClassicOnly(): boolean {
    return false
  }

  protected get commitVersionMin(): number {
    return 9
  }

  protected get fetchIdentity(): { memberId: string; memberEpoch: number } | undefined {
    return this.random.chance(0.8) ? { memberId: this.memberId, memberEpoch: this.generation } : undefined
  }

  get #isJoining(): boolean {
    return this.generation <= 0
  }

  resubscribe(topics: readonly string[]): void {
    this.topics = topics
    this.#mustReport = true
  }

  protected async stay(): Promise<void> {
    const nowMs = this.env.clock.monotonicMs()
    const isDue = nowMs - this.#heartbeatMs >= this.group.heartbeatIntervalMs
    if (!isDue && !this.#mustReport) return this.#reconcile()
    this.#heartbeatMs = nowMs
    await this.#heartbeat()
  }

  async #heartbeat(): Promise<void> {
    const { model, group, random, instanceId } = this
    const isJoining = this.#isJoining
    const version = random.between(0, consumerGroupHeartbeat.maxVersion)
    if (isJoining && this.memberId === "" && version >= 1) this.memberId = random.uuid()
    if (isJoining) model.counts.joins += 1
    // An earlier process with the classic protocol is replaced immediately; one with this protocol must have left.
    if (isJoining && instanceId !== null && group.flavour === "mixed") this.takesOver()
    const isFull = isJoining || this.#mustReport || random.chance(0.1)
    const sentMs = model.nowMs
    this.#firstUnansweredMs ??= sentMs
    const epoch = isJoining ? 0 : this.generation
    const reported = [...this.owned.keys()].sort().join()
    const { topics } = this
    const answer = await this.ask(consumerGroupHeartbeat, version, {
      groupId: group.name,
      memberId: this.memberId,
      memberEpoch: epoch,
      instanceId,
      rackId: null,
      rebalanceTimeoutMs: isFull ? group.rebalanceTimeoutMs : -1,
      subscribedTopicNames: isFull ? [...topics] : null,
      serverAssignor: isFull ? group.assignor : null,
      topicPartitions: isFull ? (isJoining ? [] : this.#ownedById()) : null,
    })
    if (answer === undefined) {
      this.#mustReport = true
      return
    }
    if (answer.errorCode !== Errors.NONE) return this.#onError(answer.errorCode as ErrorCode)
    if (isFull && this.topics === topics && [...this.owned.keys()].sort().join() === reported) this.#mustReport = false
    // Each new assignment is acknowledged, even if it changes nothing here: it may revoke partitions of a deleted
    // topic.
    if (!isFull && answer.assignment !== null) this.#mustReport = true
    if (!isJoining) this.accepted("heartbeat", { memberId: this.memberId, generation: epoch }, [], sentMs)
    await this.#take(answer, sentMs)
  }

  #ownedById(): { topicId: string; partitions: number[] }[] {
    const topics = new Map<string, number[]>()
    for (const { topic, index } of this.owned.values())
      topics.set(topic.topicId, [...(topics.get(topic.topicId) ?? []), index])
    return [...topics].map(([topicId, partitions]) => ({ topicId, partitions }))
  }

  async #take(answer: Answer, sentMs: number): Promise<void> {
    const { group, model } = this
    const firstMs = this.#firstUnansweredMs ?? sentMs
    this.#firstUnansweredMs = undefined
    this.memberId = answer.memberId ?? this.memberId
    const hasMoved = this.generation !== answer.memberEpoch
    this.generation = answer.memberEpoch
    if (answer.assignment !== null) this.#assigned = answer.assignment.topicPartitions
    const assigned = this.#resolved()
    const isRevoking = [...this.owned.keys()].some((key) => !assigned.has(key))
    // The time to give up partitions does not start again with every heartbeat.
    this.#revocationDeadlineMs = isRevoking
      ? (this.#revocationDeadlineMs ?? firstMs + group.rebalanceTimeoutMs)
      : undefined
    const untilMs = Math.min(
      sentMs + model.options.consumerSessionTimeoutMs,
      this.#revocationDeadlineMs ?? sentMs + group.rebalanceTimeoutMs,
    )
    if (answer.assignment !== null || hasMoved) this.wasAssigned(assigned, sentMs, untilMs - sentMs)
    this.#add(assigned)
    this.wasAnswered(sentMs, untilMs - sentMs, this.topics)
    await this.#reconcile()
  }

  /** Returns the assignment, as far as the topics are known. */
  #resolved(): Map<string, OwnedPartition> {
    const partitions = new Map<string, OwnedPartition>()
    for (const { topicId, partitions: indexes } of this.#assigned) {
      const topic = this.model.topicById(topicId)
      if (topic === undefined) continue
      for (const index of indexes) {
        const key = topic.partitionName(index)
        partitions.set(key, this.owned.get(key) ?? { topic, index, position: undefined, committed: -1 })
      }
    }
    return partitions
  }

  #add(assigned: ReadonlyMap<string, OwnedPartition>): void {
    const isNew = [...assigned.keys()].some((key) => !this.owned.has(key))
    if (!isNew) return
    this.own(new Map([...this.owned, ...assigned]))
    this.#mustReport = true
  }

  /** Gives up revoked partitions after some time, and informs the broker. */
  async #reconcile(): Promise<void> {
    const { random, model, generation } = this
    this.#add(this.#resolved())
    const isRevoking = [...this.owned.keys()].some((key) => !this.#resolved().has(key))
    if (!isRevoking) return
    if (random.chance(0.3)) return
    if (random.chance(0.7)) await this.commit()
    if (random.chance(0.1) && !model.isEnding)
      await model.pause(this.env, random.int(2 * this.group.rebalanceTimeoutMs))
    if (this.isFenced || this.generation !== generation) return
    const assigned = this.#resolved()
    if (random.chance(0.3))
      this.commitLate(
        generation,
        [...this.owned].flatMap(([key, partition]) => (assigned.has(key) ? [] : [partition])),
      )
    this.own(new Map([...this.owned].filter(([key]) => assigned.has(key))))
    this.#mustReport = true
  }

  async #onError(errorCode: ErrorCode): Promise<void> {
    switch (errorCode) {
      case Errors.UNKNOWN_MEMBER_ID:
      case Errors.FENCED_MEMBER_EPOCH:
      case Errors.GROUP_ID_NOT_FOUND:
      case Errors.ILLEGAL_GENERATION:
        return this.#lose()
      case Errors.FENCED_INSTANCE_ID:
        this.isFenced = true
        this.model.counts.fenced += 1
        this.isOut(true)
        return
      case Errors.UNRELEASED_INSTANCE_ID:
      case Errors.INCONSISTENT_GROUP_PROTOCOL:
      case Errors.STALE_MEMBER_EPOCH:
      case Errors.REBALANCE_IN_PROGRESS:
        // The earlier process must leave first, or the next response says what to do.
        return this.model.pause(this.env, this.random.between(50, 500))
    }
    this.#mustReport = true
    if (coordinatorErrors.has(errorCode)) return this.seekCoordinator()
    this.model.violated(`only errors of the protocol are returned: ${this.name} received error ${errorCode}`)
  }

  #lose(): void {
    this.isOut(true)
    this.generation = -1
    this.#assigned = []
    this.#revocationDeadlineMs = undefined
    this.#mustReport = true
  }

  protected async commitRefused(errorCode: ErrorCode): Promise<void> {
    await this.#onError(errorCode)
  }

  async leave(): Promise<void> {
    const { memberId, instanceId, group, model, random } = this
    if (random.chance(0.7)) await this.commit()
    if (this.isFenced || this.#isJoining) return
    this.isOut(false)
    model.counts.leaves += 1
    const memberEpoch = instanceId === null || random.chance(0.3) ? leavingEpoch : leavingStaticEpoch
    await this.ask(consumerGroupHeartbeat, random.between(0, consumerGroupHeartbeat.maxVersion), {
      groupId: group.name,
      memberId,
      memberEpoch,
      instanceId,
      rebalanceTimeoutMs: -1,
      topicPartitions: [],
    })
  }
}
