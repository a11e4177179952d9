/**
 * Keeps the group consumers that HTTP clients use, with their leases.
 *
 * A consumer without a request during its lease leaves its group, like a consumer whose process has ended. Offsets are
 * committed only on request, never by polling. A consumer with a name replaces the earlier one with that name, also on
 * another gateway (`named-members.ts`).
 */
import type { Env, Timer } from "../env/env.js"
import type { ConsumerRecord } from "../client/consumer/record.js"
import { GroupError } from "../client/errors.js"
import type { Isolation } from "../client/lookup.js"
import { within } from "../env/waiting.js"
import { groupConsumersMax } from "./limits.js"
import { memberRequestMsMax, type NamedMembers } from "./named-members.js"
import { Problem, stopping, tooMany } from "../http/problem.js"

/** What the gateway needs of a consumer. */
export interface GroupConsumer {
  readonly assignment: readonly { readonly topic: string; readonly partition: number }[]
  /** Empty until the group has assigned an id. */
  readonly memberId: string
  /** Resolves at the first assignment of partitions. */
  readonly joined: Promise<void>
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
  close(): Promise<void>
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
  /** Called when partitions are no longer assigned to the consumer. */
  onRevoked: (partitions: GroupConsumer["assignment"]) => void,
) => GroupConsumer

export const leaseMsDefault = 60_000
export const leaseMsMin = 1_000
export const leaseMsMax = 3_600_000
/** The lease ends before the poll interval, so that the consumer leaves its group cleanly. */
const pollIntervalMarginMs = 30_000
/** Ids of replaced consumers that are remembered for each caller. Older ones count as unknown. */
const replacedIdsMax = 100

export interface Subscription {
  readonly group: string
  /** Chosen by the caller. */
  readonly name: string | undefined
  readonly topics: readonly string[]
  readonly from: "earliest" | "latest"
  readonly leaseMs: number
  readonly groupProtocol: "classic" | "consumer"
  readonly isolation: Isolation
}

export interface GroupSession extends Subscription {
  readonly consumerId: string
  readonly consumer: GroupConsumer
  isPolling: boolean
  /** Offsets after the polled records that are not committed yet, of partitions that are still assigned. */
  readonly polled: Map<string, { topic: string; partition: number; offset: bigint }>
  /** For each partition, the offset after the last record that was ever returned. */
  readonly readUpTo: Map<string, bigint>
}

interface Held extends GroupSession {
  timer: Timer | undefined
  lastUsedMs: number
  /** It has had to give up partitions, so another consumer may have taken its name. */
  hasLostPartitions: boolean
}

export class GroupSessions {
  readonly #held = new Map<string, Held>()
  /** Oldest first. */
  readonly #replacedIds = new Set<string>()
  #isClosed = false

  constructor(
    private readonly env: Env,
    private readonly open: OpenGroupConsumer,
    private readonly members: NamedMembers,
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
    const { group, name, topics } = subscription
    if (name === undefined) return this.#add(subscription)
    const earlier = (): Held | undefined => this.#ofGroup(group).find((session) => session.name === name)
    if (earlier() === undefined) this.#checkRoom()
    const mustWait = await this.members.freePlace({ group, name }, topics)
    this.#replace(earlier())
    const session = this.#add(subscription)
    const { consumerId, consumer } = session
    if (mustWait)
      await this.members.awaitPlace({ group, name }, () => (this.#held.has(consumerId) ? consumer.memberId : undefined))
    return this.#get(group, consumerId)
  }

  #checkRoom(): void {
    if (this.all.count >= groupConsumersMax || this.count >= this.ownMax)
      throw tooMany(
        "consumers",
        this.count >= this.ownMax ? this.ownMax : groupConsumersMax,
        "delete consumers that are not used; idle ones leave after their lease",
      )
  }

  #add(subscription: Subscription): Held {
    if (this.#isClosed) throw stopping()
    this.#checkRoom()
    const { group, name, topics, from, leaseMs, groupProtocol, isolation } = subscription
    const polled: GroupSession["polled"] = new Map()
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
      // If the partition comes back, another consumer may have committed a higher offset.
      (partitions) => {
        session.hasLostPartitions = true
        for (const { topic, partition } of partitions) polled.delete(`${topic}-${partition}`)
      },
    )
    const session: Held = {
      ...subscription,
      consumerId: this.env.random.uuid(),
      consumer,
      isPolling: false,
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
   * Errors: Problem 404, 409; errors of `work`.
   */
  async use<T>(
    group: string,
    consumerId: string | undefined,
    work: (session: GroupSession) => T | Promise<T>,
  ): Promise<T> {
    const session = this.#get(group, consumerId)
    // A replaced consumer has nothing left to commit, so its commit would succeed.
    if (session.name !== undefined && session.hasLostPartitions && session.consumer.assignment.length === 0) {
      await this.#checkName(session)
      this.#get(group, session.consumerId)
    }
    try {
      return await work(session)
    } catch (error) {
      if (error instanceof GroupError && session.name !== undefined) {
        if (nameErrors.has(error.code)) this.#replace(session)
        else await this.#checkName(session)
      }
      throw this.#replacedIds.has(session.consumerId) ? replaced(group) : error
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
    session.consumer.close().catch((error: unknown) => this.#notClean(error))
  }

  #ofGroup(group: string): Held[] {
    return [...this.#held.values()].filter((session) => session.group === group)
  }

  #only(group: string): Held | undefined {
    const all = this.#ofGroup(group)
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
    await this.#end(this.#get(group, consumerId))
  }

  #watch(session: Held): void {
    const nowMs = this.env.clock.monotonicMs()
    const dueMs = session.isPolling ? nowMs + session.leaseMs : session.lastUsedMs + session.leaseMs
    session.timer = this.env.timers.after(Math.max(1, dueMs - nowMs), () => {
      const idleMs = this.env.clock.monotonicMs() - session.lastUsedMs
      if (session.isPolling || idleMs < session.leaseMs) return this.#watch(session)
      this.env.log.log("info", "a consumer leaves its group after its lease", {
        group: session.group,
        consumerId: session.consumerId,
        leaseMs: session.leaseMs,
      })
      this.#end(session).catch((error: unknown) => this.#notClean(error))
    })
  }

  /** False: the consumer has ended before. */
  #forget({ consumerId, timer }: Held): boolean {
    timer?.cancel()
    const wasHeld = this.#held.delete(consumerId)
    if (wasHeld) this.all.count--
    return wasHeld
  }

  async #end(session: Held): Promise<void> {
    const { group, name, consumer } = session
    this.#forget(session)
    await consumer.close()
    if (name === undefined) return
    // If this fails, the group removes the member when its session ends.
    const left = this.members.leave({ group, name }, consumer.memberId).catch((error: unknown) => this.#notClean(error))
    await within(this.env.timers, memberRequestMsMax, left)
  }

  #notClean(error: unknown): void {
    this.env.log.log("warn", "a consumer did not leave cleanly", { reason: String(error) })
  }

  async close(): Promise<void> {
    this.#isClosed = true
    await Promise.all([...this.#held.values()].map((session) => this.#end(session)))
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
    remedy: `subscribe: POST /consumers/${encodeURIComponent(group)}/subscribe with {"topics": [...]}`,
    kafka: "UNKNOWN_MEMBER_ID",
  })
