/** One member of a group that HTTP callers use: its consumer, its subscriptions, and the records that they have. */
import type { ConsumerRecord } from "../../../client/consumer/record.js"
import type { Isolation } from "../../../client/cluster/lookup.js"
import type { Uuid } from "../../../core/base/ids.js"
import type { Env } from "../../../core/env/env.js"
import type { ConsumerOptions } from "./consumer-ids.js"
import { Holds } from "./group-holds.js"
import { nameOf } from "./group-polls.js"
import { LostResponses } from "./lost-responses.js"
import type { GroupUser } from "./group-user.js"
import { markText, type Use } from "../../../core/protocol/member-mark.js"
import { parseNote } from "./offset-notes.js"
import type { Sharing } from "./shared-membership.js"

export interface Partition {
  readonly topic: string
  readonly partition: number
}

export interface StoredOffset extends Partition {
  readonly topicId: Uuid
  /** -1: nothing is committed. */
  readonly committed: number
  readonly metadata: string
}

/** What the gateway needs of a consumer. */
export interface GroupConsumer {
  readonly assignment: readonly Partition[]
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
  commit(offsets: readonly (Partition & { readonly offset: bigint; readonly metadata?: string })[]): Promise<void>
  seek(topic: string, partition: number, to: bigint | "earliest" | "latest" | { readonly timestamp: number }): void
  /** Like `seek`, but keeps the records that were read ahead if it can. */
  skipTo(topic: string, partition: number, offset: bigint): void
  setPaused(partition: Partition, isPaused: boolean): void
  /** Adds memory for the records that are read ahead, for this number of polls that hold partitions. */
  setHolders(count: number): void
  /** Makes the membership ask `Sharing.keeps` again. */
  reconsider(): void
  /**
   * Stores the mark, which renews the lease for all gateways. Returns the member's partitions.
   * Errors: GroupError, BrokerError, ConnectionError, ClosedError.
   */
  renew(): Promise<StoredOffset[]>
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

export interface Subscription extends ConsumerOptions {
  readonly consumerId: string
  readonly group: string
  /** Chosen by the caller. */
  readonly name: string | undefined
  readonly topics: readonly string[]
  readonly groupProtocol: "classic" | "consumer"
}

/** The polled records of a partition that are not committed yet. */
export interface Uncommitted extends Partition {
  readonly first: bigint
  /** After the last record. */
  readonly offset: bigint
  readonly polledMs: number
  /** The header Host of the poll. */
  readonly host: string
}

export interface SessionOptions {
  readonly use: Use
  /** Another gateway has joined the group for this member. */
  readonly isAdopted: boolean
  readonly isOfNode: boolean
  /** See `Sharing.follows`. */
  follows(coordinatorId: number): boolean
}

/** The lease ends before the poll interval, so that the consumer leaves its group cleanly. */
const pollIntervalMarginMs = 30_000
/** Subscriptions that one member remembers. Older ones still count as workers, but their ids are unknown. */
const subscriptionsMax = 100

export class GroupSession implements Sharing {
  readonly memberId: string
  readonly isAdopted: boolean
  readonly follows: Sharing["follows"]
  /** See `MemberMark.writer`. */
  readonly writer: string
  readonly consumer: GroupConsumer
  readonly holds: Holds
  readonly lostResponses = new LostResponses()
  /** By id: the member's own subscription, and those of further workers with plain requests. */
  readonly subscriptions = new Map<string, Subscription>()
  hasUnknownSubscriptions: boolean
  /** Polls have overlapped, or the previous member had several workers. */
  hasUnknownWorkers = false
  /** Another gateway has a member for plain requests in this group. */
  hasOtherGateways = false
  /** Plain polls are refused, because it reads other topics than the member that serves them. */
  isSuccessor = false
  /** Since when its polls are refused because of a successor, without a further subscription to its own topics. */
  refusedSinceMs: number | undefined
  use: Exclude<Use, "many">
  /** That of the newest subscription. */
  leaseMs: number
  lastUsedMs: number
  /** It has had to give up partitions, so another consumer may have taken its name. */
  hasLostPartitions = false
  /** The poll in progress, unless `holds` has the polls. */
  poll: { readonly signal: AbortSignal; end(): Promise<void> } | undefined
  /** A poll with a position sets it. It is aborted when the assignment changes. */
  assignmentEnd: AbortController | undefined
  /** For polls with a position: the offset of each partition since which the consumer has returned no record. */
  readonly standsAt = new Map<string, number>()
  /** Of a single worker without positions, for partitions that are still assigned. */
  polled = new Map<string, Uncommitted>()
  /** The subscription of that worker. */
  polledBy: string | undefined
  /** The offsets of plain seeks, until a poll returns records from there. Commits do not change them. */
  readonly sought = new Map<string, number>()
  /** For each partition, the offset after the last record that was ever returned. */
  readonly readUpTo = new Map<string, bigint>()
  /** The partitions of which the worker may have records that an earlier node has returned. */
  readonly readElsewhere = new Set<string>()
  readonly #isOfNode: boolean
  /** The member is adopted, and what its workers have is not read yet. */
  #mustLoad: boolean
  #storedMark: string | undefined
  #leaving: Promise<unknown>[] = []
  #settling: Promise<void> | undefined

  constructor(
    private readonly env: Env,
    readonly user: GroupUser,
    readonly subscription: Subscription,
    { use, isAdopted, isOfNode, follows }: SessionOptions,
  ) {
    const { consumerId, group, name, topics, from, leaseMs, groupProtocol, isolation } = subscription
    this.memberId = user.ids.memberIdOf(group, consumerId)
    this.isAdopted = isAdopted
    this.follows = follows
    this.writer = `ottla-http-${env.random.uuid()}`
    this.subscriptions.set(consumerId, subscription)
    this.hasUnknownSubscriptions = use === "many"
    this.use = use === "many" ? "plain" : use
    this.leaseMs = leaseMs
    this.lastUsedMs = env.clock.monotonicMs()
    this.#isOfNode = isOfNode
    this.#mustLoad = isAdopted
    if (!isAdopted) this.#storedMark = this.mark
    this.holds = new Holds(env, this)
    const config: GroupConsumerConfig = {
      groupId: group,
      ...(name !== undefined && { groupInstanceId: user.members.instanceIdOf(name) }),
      topics,
      from,
      autoCommit: false,
      isolationLevel: isolation,
      groupProtocol,
      maxPollIntervalMs: leaseMs + pollIntervalMarginMs,
    }
    this.consumer = user.open(config, this, (revoked) => this.#changed(revoked))
  }

  #changed(revoked: readonly Partition[]): void {
    this.hasLostPartitions ||= revoked.length > 0
    this.standsAt.clear()
    this.assignmentEnd?.abort()
    // If the partition comes back, another consumer may have committed a higher offset.
    for (const each of revoked) this.polled.delete(nameOf(each))
    for (const each of revoked) this.sought.delete(nameOf(each))
    this.holds.forget(revoked)
    // The next request reads the notes of the new partitions.
    if (revoked.length === 0 && this.use === "plain") this.#storedMark = undefined
  }

  /** The member is known to serve only one worker. */
  get isAlone(): boolean {
    const mayHaveOthers = this.hasUnknownSubscriptions || this.hasUnknownWorkers || this.hasOtherGateways
    return this.subscriptions.size === 1 && !mayHaveOthers
  }

  get usesHolds(): boolean {
    return !this.isAlone || this.holds.isInUse
  }

  get usesPositions(): boolean {
    return this.use === "position"
  }

  get mark(): string {
    const { writer, leaseMs, subscription } = this
    const use = this.isAlone ? this.use : "many"
    return markText({ writer, isOfNode: this.#isOfNode, use, leaseMs, consumerId: subscription.consumerId })
  }

  /** A caller with positions gives up partitions only during a poll, because it works on records at other times. */
  keeps(partitions: readonly Partition[]): boolean {
    return this.usesPositions ? this.poll === undefined : this.#mustLoad || this.holds.keeps(partitions)
  }

  /** Lets the member serve one more worker. `left` resolves when that worker's own member has left the group. */
  addSubscription(subscription: Subscription, left?: Promise<unknown>): void {
    this.subscriptions.set(subscription.consumerId, subscription)
    this.leaseMs = subscription.leaseMs
    this.refusedSinceMs = undefined
    if (left !== undefined) this.#leaving.push(left)
    if (this.subscriptions.size <= subscriptionsMax) return
    this.subscriptions.delete(this.subscriptions.keys().next().value!)
    this.hasUnknownSubscriptions = true
  }

  /** Resolves when the coordinator has the present mark, and the consumer its partitions. Errors: as `renew`. */
  async settle(): Promise<void> {
    while (this.#settling !== undefined || this.#storedMark !== this.mark || this.#leaving.length > 0) {
      this.#settling ??= this.#renew().finally(() => (this.#settling = undefined))
      await this.#settling
    }
  }

  async #renew(): Promise<void> {
    const { consumer, mark } = this
    const { from, subscribedMs } = this.subscription
    const takesOver = this.#mustLoad || this.#leaving.length > 0
    const kept = new Set(this.#mustLoad ? [] : consumer.assignment.map(nameOf))
    await Promise.all(this.#leaving.splice(0))
    const stored = await consumer.renew()
    this.#storedMark = mark
    const wasShared = stored.some((each) => this.env.clock.wallMs() < (parseNote(each.metadata).sharedUntilMs ?? 0))
    this.hasUnknownWorkers ||= wasShared && this.use === "plain" && this.subscription.name === undefined
    if (!takesOver) return
    const assigned = new Set(consumer.assignment.map(nameOf))
    const added = stored.filter((each) => assigned.has(nameOf(each)) && !kept.has(nameOf(each)))
    // The end of the partition may be after records that were stored since the subscription.
    for (const { topic, partition, committed } of added)
      if (from === "latest" && committed < 0) consumer.seek(topic, partition, { timestamp: subscribedMs })
    if (!this.#mustLoad) return
    for (const each of added) {
      const { seek } = parseNote(each.metadata)
      if (seek?.memberId === this.memberId) consumer.seek(each.topic, each.partition, BigInt(seek.offset))
      this.readElsewhere.add(nameOf(each))
    }
    this.holds.load(added)
    this.#mustLoad = false
    consumer.reconsider()
  }
}
