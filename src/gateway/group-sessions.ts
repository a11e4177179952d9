/**
 * Keeps the group consumers that HTTP clients use, with their leases.
 *
 * A consumer without a request during its lease leaves its group, like a consumer whose process has ended. Offsets are
 * committed only on request, never by polling.
 */
import type { Env, Timer } from "../env/env.js"
import type { ConsumerRecord } from "../client/consumer/record.js"
import type { Isolation } from "./lookup.js"
import { groupConsumersMax } from "./limits.js"
import { Problem, tooMany } from "../http/problem.js"

/** What the gateway needs of a consumer. */
export interface GroupConsumer {
  readonly assignment: readonly { readonly topic: string; readonly partition: number }[]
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

export interface GroupSession {
  readonly consumerId: string
  readonly group: string
  readonly topics: readonly string[]
  readonly leaseMs: number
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
}

export class GroupSessions {
  readonly #held = new Map<string, Held>()

  constructor(
    private readonly env: Env,
    private readonly open: OpenGroupConsumer,
    /** The consumers of all callers. */
    private readonly all: { count: number },
    private readonly ownMax: number,
  ) {}

  get count(): number {
    return this.#held.size
  }

  /** Errors: Problem 429; errors of opening a consumer. */
  subscribe(options: {
    readonly group: string
    readonly topics: readonly string[]
    readonly from: "earliest" | "latest"
    readonly leaseMs: number
    readonly groupProtocol: "classic" | "consumer"
    readonly isolation: Isolation
  }): GroupSession {
    if (this.all.count >= groupConsumersMax || this.count >= this.ownMax)
      throw tooMany(
        "consumers",
        this.count >= this.ownMax ? this.ownMax : groupConsumersMax,
        "delete consumers that are not used; idle ones leave after their lease",
      )
    const { group, topics, from, leaseMs, groupProtocol, isolation } = options
    const polled: GroupSession["polled"] = new Map()
    const consumer = this.open(
      {
        groupId: group,
        topics,
        from,
        autoCommit: false,
        isolationLevel: isolation,
        groupProtocol,
        maxPollIntervalMs: leaseMs + pollIntervalMarginMs,
      },
      // If the partition comes back, another consumer may have committed a higher offset.
      (partitions) => {
        for (const { topic, partition } of partitions) polled.delete(`${topic}-${partition}`)
      },
    )
    const session: Held = {
      consumerId: this.env.random.uuid(),
      group,
      topics,
      leaseMs,
      consumer,
      isPolling: false,
      polled,
      readUpTo: new Map(),
      timer: undefined,
      lastUsedMs: this.env.clock.monotonicMs(),
    }
    this.#held.set(session.consumerId, session)
    this.all.count++
    this.#watch(session)
    return session
  }

  /** Returns the consumer and renews its lease. Without an id, the only one of the group. Errors: Problem 404, 409. */
  get(group: string, consumerId: string | undefined): GroupSession {
    const session = consumerId === undefined ? this.#only(group) : this.#held.get(consumerId)
    if (session === undefined || session.group !== group) throw unknownConsumer(group, consumerId)
    session.lastUsedMs = this.env.clock.monotonicMs()
    return session
  }

  #only(group: string): Held | undefined {
    const all = [...this.#held.values()].filter((session) => session.group === group)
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

  /** Leaves the group. Errors: Problem 404. */
  async remove(group: string, consumerId: string): Promise<void> {
    const session = this.#held.get(consumerId)
    if (session === undefined || session.group !== group) throw unknownConsumer(group, consumerId)
    await this.#end(session)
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
      this.#end(session).catch((error: unknown) => {
        this.env.log.log("warn", "a consumer did not leave cleanly", { reason: String(error) })
      })
    })
  }

  async #end(session: Held): Promise<void> {
    if (this.#held.delete(session.consumerId)) this.all.count--
    session.timer?.cancel()
    await session.consumer.close()
  }

  async close(): Promise<void> {
    await Promise.all([...this.#held.values()].map((session) => this.#end(session)))
  }
}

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
    remedy: `subscribe: POST /consumers/${group}/subscribe with {"topics": [...]}`,
    kafka: "UNKNOWN_MEMBER_ID",
  })
