/**
 * Keeps the group consumers that HTTP clients use, with their leases.
 *
 * A consumer without a request during its lease leaves its group, like a consumer whose process has ended. Offsets are
 * committed only on request, never by polling. A consumer with a name replaces the earlier one with that name, also on
 * another gateway (`named-members.ts`). A gateway adopts a consumer of another one when a request names a position.
 * Both then act as the same member (`shared-membership.ts`), and the one with the last request ends the lease.
 */
import type { Uuid } from "../../core/base/ids.js"
import type { Env, Timer } from "../../core/env/env.js"
import type { ConsumerRecord } from "../../client/consumer/record.js"
import { ClientError, GroupError } from "../../client/errors.js"
import type { Isolation } from "../../client/lookup.js"
import { resultWithin, within } from "../../core/env/waiting.js"
import type { ConsumerIds, ConsumerOptions } from "./consumer-ids.js"
import { groupConsumersMax } from "./limits.js"
import { memberRequestMsMax, type NamedMembers, type StoredMember } from "./named-members.js"
import { badField, Problem, stopping, tooMany } from "../../core/http/problem.js"
import type { Sharing } from "./shared-membership.js"

/** What the gateway needs of a consumer. */
export interface GroupConsumer {
  readonly assignment: readonly { readonly topic: string; readonly partition: number }[]
  /** Empty until the group has assigned an id. */
  readonly memberId: string
  /** Resolves at the first assignment of partitions. */
  readonly joined: Promise<void>
  /** Resolves when other gateways can find the member, or never will. */
  readonly admitted: Promise<void>
  /** The offset of the next record of an assigned partition. Undefined until it is known. */
  position(topic: string, partition: number): bigint | undefined
  poll(options: {
    readonly max?: number
    readonly timeoutMs?: number
    readonly signal?: AbortSignal
  }): Promise<ConsumerRecord[]>
  commit(
    offsets: readonly { readonly topic: string; readonly partition: number; readonly offset: bigint }[],
  ): Promise<void>
  seek(topic: string, partition: number, to: bigint | "earliest" | "latest" | { readonly timestamp: number }): void
  /** Like `seek`, but keeps the records that were read ahead if it can. */
  skipTo(topic: string, partition: number, offset: bigint): void
  /** See `SharedMembership.setPolling`. */
  setPolling(isPolling: boolean): void
  /**
   * Renews the lease for all gateways. Returns the member's partitions with their committed offsets, or -1.
   * Errors: GroupError, BrokerError, ConnectionError, ClosedError.
   */
  renew(): Promise<{ topic: string; topicId: Uuid; partition: number; committed: number }[]>
  /** `isStaying`: a member of the consumer protocol stays in its group, for other gateways. */
  close(isStaying: boolean): Promise<void>
}

export interface GroupConsumerConfig {
  readonly groupId: string
  readonly groupInstanceId?: string
  readonly topics: readonly string[]
  readonly from: "earliest" | "latest"
  readonly autoCommit: false
  readonly isolationLevel: Isolation
  readonly groupProtocol: "classic" | "consumer"
  readonly maxPollIntervalMs: number
}

/**
 * Opens a consumer with its own connections. Responses of a connection come in order, and those of this one wait for
 * records.
 */
export type OpenGroupConsumer = (
  config: GroupConsumerConfig,
  sharing: Sharing,
  /** Called when the assignment changes. */
  onChanged: (revoked: GroupConsumer["assignment"]) => void,
) => GroupConsumer

/** How long a new consumer may take to join its group before a request about its partitions fails. */
export const joinWaitMsMax = 5_000
/** The lease ends before the poll interval, so that the consumer leaves its group cleanly. */
const pollIntervalMarginMs = 30_000
/** Ids of replaced consumers that are remembered for each caller. Older ones count as unknown. */
const replacedIdsMax = 100

export interface Subscription extends ConsumerOptions {
  readonly group: string
  /** Chosen by the caller. */
  readonly name: string | undefined
  readonly topics: readonly string[]
  readonly groupProtocol: "classic" | "consumer"
}

/** `positions`: the request names a position. `memory`: it relies on what this gateway has returned before. */
export type Reliance = "positions" | "memory" | "nothing"

export interface GroupSession extends Subscription {
  readonly consumerId: string
  readonly consumer: GroupConsumer
  /** The poll in progress. */
  poll: { end(): Promise<void> } | undefined
  /** A poll with a position sets it. It is aborted when the assignment changes. */
  assignmentEnd: AbortController | undefined
  /** For polls with a position: the offset of each partition since which the consumer has returned no record. */
  readonly standsAt: Map<string, number>
  /** Offsets after the polled records that are not committed yet, of partitions that are still assigned. */
  readonly polled: Map<string, { topic: string; partition: number; offset: bigint }>
  /** For each partition, the offset after the last record that was ever returned. */
  readonly readUpTo: Map<string, bigint>
}

interface Held extends GroupSession {
  readonly sharing: Sharing
  /** Its caller names positions, and may use other gateways too. */
  isShared: boolean
  timer: Timer | undefined
  lastUsedMs: number
  /** It has had to give up partitions, so another consumer may have taken its name. */
  hasLostPartitions: boolean
}

export class GroupSessions {
  readonly #held = new Map<string, Held>()
  /** Oldest first. */
  readonly #replacedIds = new Set<string>()
  /** By group. Consumers that end together share one request. */
  readonly #lookUps = new Map<string, Promise<Map<string, StoredMember>>>()
  #isClosed = false

  constructor(
    private readonly env: Env,
    private readonly open: OpenGroupConsumer,
    private readonly members: NamedMembers,
    private readonly ids: ConsumerIds,
    /** The consumers of all callers. */
    private readonly all: { count: number },
    private readonly ownMax: number,
  ) {}

  get count(): number {
    return this.#held.size
  }

  /** The topics of this caller's consumers in a group. */
  topicsOf(group: string): string[] {
    return this.#ofGroup(group).flatMap(({ topics }) => topics)
  }

  /** Errors: Problem 409, 429, 503; errors of the client. */
  async subscribe(subscription: Subscription): Promise<GroupSession> {
    const { group, name } = subscription
    const consumerId = this.ids.create(group, name, subscription)
    if (name === undefined) this.#add(subscription, consumerId, false)
    else await this.#addNamed(subscription, consumerId, name)
    await within(this.env.timers, joinWaitMsMax, this.#get(group, consumerId).consumer.admitted)
    return this.#get(group, consumerId)
  }

  async #addNamed(subscription: Subscription, consumerId: string, name: string): Promise<void> {
    const { group, topics } = subscription
    const earlier = (): Held | undefined => this.#ofGroup(group).find((session) => session.name === name)
    if (earlier() === undefined) this.#checkRoom()
    const mustWait = await this.members.freePlace({ group, name }, topics)
    this.#replace(earlier())
    const { consumer } = this.#add(subscription, consumerId, false)
    if (mustWait)
      await this.members.awaitPlace({ group, name }, () => (this.#held.has(consumerId) ? consumer.memberId : undefined))
  }

  /** Continues a consumer of another gateway if its group has it. Errors: Problem 409, 429; errors of the client. */
  async #adopt(group: string, consumerId: string): Promise<void> {
    const id = this.ids.read(group, consumerId)
    if (id === undefined || this.#replacedIds.has(consumerId)) return
    const members = await this.members.stored(group)
    const own = members.get(this.ids.memberIdOf(group, consumerId))
    if (own === undefined && [...members.values()].some(({ name }) => id.hasName(name))) throw replaced(group)
    if (own === undefined || this.#held.has(consumerId)) return
    this.#add({ ...id.options, group, name: own.name, topics: own.topics, groupProtocol: "consumer" }, consumerId, true)
  }

  #checkRoom(): void {
    if (this.all.count >= groupConsumersMax || this.count >= this.ownMax)
      throw tooMany(
        "consumers",
        this.count >= this.ownMax ? this.ownMax : groupConsumersMax,
        "delete consumers that are not used; idle ones leave after their lease",
      )
  }

  #add(subscription: Subscription, consumerId: string, isAdopted: boolean): Held {
    if (this.#isClosed) throw stopping()
    this.#checkRoom()
    const { group, name, topics, from, leaseMs, groupProtocol, isolation } = subscription
    const polled: GroupSession["polled"] = new Map()
    const leaseMark = `ottla-http-${this.env.random.uuid()}`
    const sharing: Sharing = { memberId: this.ids.memberIdOf(group, consumerId), isAdopted, leaseMark }
    const consumer = this.open(
      {
        groupId: group,
        ...(name !== undefined && { groupInstanceId: this.members.instanceIdOf(name) }),
        topics,
        from,
        autoCommit: false,
        isolationLevel: isolation,
        groupProtocol,
        maxPollIntervalMs: leaseMs + pollIntervalMarginMs,
      },
      sharing,
      (revoked) => {
        session.hasLostPartitions ||= revoked.length > 0
        session.standsAt.clear()
        session.assignmentEnd?.abort()
        // If the partition comes back, another consumer may have committed a higher offset.
        for (const { topic, partition } of revoked) polled.delete(`${topic}-${partition}`)
      },
    )
    const session: Held = {
      ...subscription,
      consumerId,
      consumer,
      sharing,
      isShared: isAdopted,
      poll: undefined,
      assignmentEnd: undefined,
      standsAt: new Map(),
      polled,
      readUpTo: new Map(),
      timer: undefined,
      hasLostPartitions: false,
      lastUsedMs: this.env.clock.monotonicMs(),
    }
    this.#held.set(session.consumerId, session)
    this.all.count++
    this.#watch(session)
    return session
  }

  /**
   * Runs `work` with the consumer and renews its lease. Without an id, it is the only one of the group.
   * Errors: Problem 400, 404, 409, 429; errors of the client and of `work`.
   */
  async use<T>(
    group: string,
    consumerId: string | undefined,
    reliance: Reliance,
    work: (session: GroupSession) => T | Promise<T>,
  ): Promise<T> {
    if (consumerId !== undefined && reliance !== "memory" && !this.#held.has(consumerId))
      await this.#adopt(group, consumerId)
    const session = this.#get(group, consumerId)
    if (reliance === "memory" && session.isShared)
      throw session.sharing.isAdopted ? unknownConsumer(group, consumerId) : missingPosition()
    session.isShared ||= reliance === "positions"
    // A replaced consumer has nothing left to commit, so its commit would succeed.
    if (session.name !== undefined && session.hasLostPartitions && session.consumer.assignment.length === 0) {
      await this.#checkName(session)
      this.#get(group, session.consumerId)
    }
    try {
      if (reliance === "nothing" && session.isShared) await session.consumer.renew()
      return await work(session)
    } catch (error) {
      if (error instanceof GroupError && session.name !== undefined) {
        if (nameErrors.has(error.code)) this.#replace(session)
        else await this.#checkName(session)
      }
      if (this.#replacedIds.has(session.consumerId)) throw replaced(group)
      if (!session.isShared || !(error instanceof GroupError && error.code === "UNKNOWN_MEMBER_ID")) throw error
      await this.#end(session, false)
      throw unknownConsumer(group, session.consumerId)
    }
  }

  #get(group: string, consumerId: string | undefined): Held {
    if (consumerId !== undefined && this.#replacedIds.has(consumerId)) throw replaced(group)
    const session = consumerId === undefined ? this.#only(group) : this.#held.get(consumerId)
    if (session === undefined || session.group !== group) throw unknownConsumer(group, consumerId)
    session.lastUsedMs = this.env.clock.monotonicMs()
    return session
  }

  /** Ends a named consumer if another member has its name. Never rejects. */
  async #checkName(session: Held): Promise<void> {
    const { group, name, consumer } = session
    const { memberId } = consumer
    const holderId = await this.members.holderOf({ group, name: name! }).catch(() => undefined)
    // A member of a classic group gets a new id when it joins again.
    const isSameMember = memberId !== "" && memberId === consumer.memberId
    if (isSameMember && holderId !== undefined && holderId !== memberId) this.#replace(session)
  }

  /** Closes a consumer whose place in the group belongs to its successor. */
  #replace(session: Held | undefined): void {
    if (session === undefined || !this.#forget(session)) return
    this.#replacedIds.add(session.consumerId)
    if (this.#replacedIds.size > replacedIdsMax) this.#replacedIds.delete(this.#replacedIds.values().next().value!)
    session.consumer.close(false).catch((error: unknown) => this.#notClean(error))
  }

  #ofGroup(group: string): Held[] {
    return [...this.#held.values()].filter((session) => session.group === group)
  }

  #only(group: string): Held | undefined {
    const all = this.#ofGroup(group).filter(({ sharing }) => !sharing.isAdopted)
    if (all.length < 2) return all[0]
    throw new Problem({
      status: 409,
      slug: "which-consumer",
      title: "The group has several consumers",
      field: "consumer_id",
      detail: `this gateway has ${all.length} consumers of ${group}`,
      remedy: "add consumer_id, as POST /consumers/{group}/subscribe has returned it",
    })
  }

  /** Leaves the group. Errors: Problem 404, 409. */
  async remove(group: string, consumerId: string): Promise<void> {
    await this.use(group, consumerId, "nothing", () => this.#end(this.#get(group, consumerId), false))
  }

  #watch(session: Held): void {
    const nowMs = this.env.clock.monotonicMs()
    const dueMs = session.poll !== undefined ? nowMs + session.leaseMs : session.lastUsedMs + session.leaseMs
    session.timer = this.env.timers.after(Math.max(1, dueMs - nowMs), () => {
      const idleMs = this.env.clock.monotonicMs() - session.lastUsedMs
      if (session.poll !== undefined || idleMs < session.leaseMs) return this.#watch(session)
      this.#endLease(session).catch((error: unknown) => this.#notClean(error))
    })
  }

  async #endLease(session: Held): Promise<void> {
    const { group, consumerId, leaseMs, lastUsedMs } = session
    const isStaying = await this.#isUsedElsewhere(session)
    if (this.#held.get(consumerId) !== session) return
    if (session.lastUsedMs !== lastUsedMs) return this.#watch(session)
    if (!isStaying)
      this.env.log.log("info", "a consumer leaves its group after its lease", { group, consumerId, leaseMs })
    await this.#end(session, isStaying)
  }

  /** Whether another gateway has had the last request of the consumer. */
  async #isUsedElsewhere({ group, sharing, isShared }: Held): Promise<boolean> {
    const lookUp = this.#lookUps.get(group) ?? this.members.stored(group).finally(() => this.#lookUps.delete(group))
    this.#lookUps.set(group, lookUp)
    try {
      const members = await resultWithin(this.env.timers, memberRequestMsMax, lookUp)
      if (members === undefined) return isShared
      const mark = members.get(sharing.memberId)?.rackId
      return mark ? mark !== sharing.leaseMark : sharing.isAdopted
    } catch (error) {
      if (error instanceof ClientError) return isShared
      throw error
    }
  }

  /** False: the consumer has ended before. */
  #forget(session: Held): boolean {
    if (this.#held.get(session.consumerId) !== session) return false
    session.timer?.cancel()
    this.#held.delete(session.consumerId)
    this.all.count--
    return true
  }

  async #end(session: Held, isForOthers: boolean): Promise<void> {
    const { group, name, consumer, sharing } = session
    if (!this.#forget(session)) return
    // A member of a classic group has another id, and no other gateway can continue it.
    const isStaying = isForOthers && consumer.memberId === sharing.memberId
    await consumer.close(isStaying)
    if (name === undefined || isStaying) return
    // If this fails, the group removes the member when its session ends.
    const left = this.members.leave({ group, name }, consumer.memberId).catch((error: unknown) => this.#notClean(error))
    await within(this.env.timers, memberRequestMsMax, left)
  }

  #notClean(error: unknown): void {
    this.env.log.log("warn", "a consumer did not leave cleanly", { reason: String(error) })
  }

  async close(): Promise<void> {
    this.#isClosed = true
    const end = async (session: Held): Promise<void> =>
      this.#end(session, session.isShared || (await this.#isUsedElsewhere(session)))
    await Promise.all([...this.#held.values()].map(end))
  }
}

/** With these errors a group reports that another member has the instance id. */
const nameErrors = new Set(["FENCED_INSTANCE_ID", "UNRELEASED_INSTANCE_ID"])

const replaced = (group: string): Problem =>
  new Problem({
    status: 409,
    slug: "fenced",
    title: "Another consumer has replaced this one",
    field: "consumer_id",
    detail: `a newer consumer of ${group} has subscribed with the same name, and continues from the committed offsets`,
    remedy: "stop this program; consumers that run at the same time need different names",
    kafka: "FENCED_INSTANCE_ID",
  })

const missingPosition = (): Problem =>
  badField(
    "position",
    "earlier requests of this consumer have named a position, so only its caller knows what it has received",
    "add the position of the last response",
  )

const unknownConsumer = (group: string, consumerId: string | undefined): Problem =>
  new Problem({
    status: 404,
    slug: "unknown-consumer",
    title: "The consumer does not exist",
    field: "consumer_id",
    detail:
      consumerId === undefined
        ? `this gateway has no consumer of ${group}`
        : `this gateway has no consumer ${consumerId} of ${group}, or its lease has ended`,
    remedy: `subscribe: POST /consumers/${encodeURIComponent(group)}/subscribe with {"topics": [...]}. Behind a load balancer, each request needs the position of the last response`,
    kafka: "UNKNOWN_MEMBER_ID",
  })
