/** One member of a group that HTTP callers use: its consumer, its subscriptions, and the mark for its successor. */
import type { KnownStart } from "../../../client/consumer/group/starts.js"
import type { Env } from "../../../core/env/env.js"
import { resultWithin } from "../../../core/env/waiting.js"
import { type MemberMark, markText, type Use } from "../../../core/protocol/member-mark.js"
import type { GroupConsumer, ConsumerGroupConfig } from "./client-group-consumer.js"
import type { ConsumerOptions } from "./consumer-ids.js"
import { GroupPolls } from "./group-polls.js"
import { notStarted } from "./group-problems.js"
import type { GroupUser } from "./group-user.js"
import { nameOf, type Partition, type PartitionOfTopic } from "./partitions.js"
import type { PollLedger } from "./poll-ledger.js"
import { PollTurns } from "./poll-turns.js"
import type { Sharing } from "./shared-membership.js"
import type { SlowPolls } from "./slow-polls.js"

export interface Subscription extends ConsumerOptions {
  readonly consumerId: string
  readonly group: string
  /** Chosen by the caller. */
  readonly name: string | undefined
  readonly topics: readonly string[]
  readonly groupProtocol: "classic" | "consumer"
  /** It has `"hold": false`. */
  readonly gathers: boolean
}

export interface SessionOptions extends Pick<MemberMark, "use" | "isOfNode">, Pick<Sharing, "isAdopted" | "follows"> {
  readonly slow: SlowPolls
  readonly knownStart: KnownStart | undefined
}

/** The lease ends before the poll interval, so that the consumer leaves its group cleanly. */
const pollIntervalMarginMs = 30_000
/** Subscriptions that one member remembers. Older ones still count as workers, but their ids are unknown. */
const subscriptionsMax = 100
/** How long a subscription waits for its start. It is above the consumer's wait for the starts of other members. */
const startMsMax = 20_000

export class GroupSession implements Sharing {
  readonly memberId: string
  readonly isAdopted: boolean
  readonly follows: Sharing["follows"]
  /** See `MemberMark.writer`. */
  readonly writer: string
  readonly consumer: GroupConsumer
  readonly turns: PollTurns
  readonly polls: GroupPolls
  /** By id: the member's own subscription, and those of further workers with plain requests. */
  readonly subscriptions = new Map<string, Subscription>()
  hasUnknownSubscriptions: boolean
  /** Since the last plain request: the further subscriptions that have begun, and whether a poll has had an id. */
  unused: WeakSet<Subscription> = new WeakSet()
  isPolledById = false
  use: Use
  /** That of the newest subscription. */
  leaseMs: number
  lastUsedMs: number
  /** It has had to give up partitions, so another consumer may have taken its name. */
  hasLostPartitions = false
  /** A poll with a position sets it. It is aborted when the assignment changes. */
  assignmentEnd: AbortController | undefined
  /** For polls with a position: the offset of each partition since which the consumer has returned no record. */
  readonly standsAt = new Map<string, number>()
  /** For the same polls: the partitions in which the consumer has passed a gap since it was moved. */
  readonly skipped = new Set<string>()
  readonly #isOfNode: boolean
  /** The member is adopted, and what its workers have is not read yet. */
  #mustLoad: boolean
  /** Subscriptions that wait in `storeStarts`. */
  #startingCount = 0
  #storedMark: string | undefined
  #leaving: Promise<unknown>[] = []
  #settling: Promise<void> | undefined

  constructor(
    private readonly env: Env,
    readonly user: GroupUser,
    readonly subscription: Subscription,
    options: SessionOptions,
  ) {
    const { use, isAdopted, isOfNode, follows, slow, knownStart } = options
    this.turns = new PollTurns(env)
    this.polls = new GroupPolls(env, this, slow, subscription.gathers)
    const { consumerId, group, name, topics, from, leaseMs, groupProtocol, isolation } = subscription
    this.memberId = user.ids.memberIdOf(group, consumerId)
    this.isAdopted = isAdopted
    this.follows = follows
    this.writer = `ottla-http-${env.random.uuid()}`
    this.subscriptions.set(consumerId, subscription)
    this.hasUnknownSubscriptions = isAdopted && use === "plain" && !subscription.gathers
    this.use = use
    this.leaseMs = leaseMs
    this.lastUsedMs = env.clock.monotonicMs()
    this.#isOfNode = isOfNode
    this.#mustLoad = isAdopted
    if (!isAdopted) this.#storedMark = this.mark
    const config: ConsumerGroupConfig = {
      group,
      ...(name !== undefined && { groupInstanceId: user.members.instanceIdOf(name) }),
      topics,
      from,
      autoCommit: false,
      isolationLevel: isolation,
      groupProtocol,
      maxPollInterval: leaseMs + pollIntervalMarginMs,
    }
    this.consumer = user.open(
      config,
      this,
      (revoked, assigned) => this.#changed(revoked, assigned),
      (partition, fromOffset) => this.#skipped(partition, fromOffset),
      knownStart,
    )
  }

  #skipped(partition: Partition, fromOffset: number): void {
    if (this.usesPositions) this.skipped.add(nameOf(partition))
    else this.ledger.skipped(partition, fromOffset)
  }

  #changed(revoked: readonly Partition[], assigned: readonly PartitionOfTopic[]): void {
    this.hasLostPartitions ||= revoked.length > 0
    this.standsAt.clear()
    this.assignmentEnd?.abort()
    // If the partition comes back, another consumer may have committed a higher offset.
    for (const each of revoked) this.ledger.forget(each)
    for (const each of assigned) this.ledger.assigned(each)
  }

  get ledger(): PollLedger {
    return this.polls.ledger
  }

  /** A request waits, so the lease does not run. */
  get isWaitedFor(): boolean {
    return !this.turns.isIdle || this.#startingCount > 0
  }

  get usesPositions(): boolean {
    return this.use === "position"
  }

  /** The id of the only subscription. Undefined: there may be several. */
  get onlyId(): string | undefined {
    const isOnly = this.subscriptions.size === 1 && !this.hasUnknownSubscriptions
    return isOnly ? this.subscriptions.keys().next().value : undefined
  }

  get mark(): string {
    const { writer, use, leaseMs, ledger, subscription } = this
    const { consumerId } = subscription
    return markText({ writer, isOfNode: this.#isOfNode, use, gathers: ledger.gathers, leaseMs, consumerId })
  }

  /** A caller with positions gives up partitions only during a poll, because it works on records at other times. */
  keeps(partitions: readonly Partition[]): boolean {
    return this.usesPositions ? this.turns.isIdle : this.#mustLoad || this.polls.keeps(partitions)
  }

  /** Lets the member serve one more worker. `left` resolves when that worker's own member has left the group. */
  addSubscription(subscription: Subscription, left?: Promise<unknown>): void {
    this.subscriptions.set(subscription.consumerId, subscription)
    this.leaseMs = subscription.leaseMs
    if (subscription.gathers) void this.turns.endAll()
    this.ledger.subscribed()
    this.polls.expire()
    if (left !== undefined) this.#leaving.push(left)
    if (this.subscriptions.size <= subscriptionsMax) return
    this.subscriptions.delete(this.subscriptions.keys().next().value!)
    this.hasUnknownSubscriptions = true
  }

  removeSubscription(consumerId: string): void {
    this.subscriptions.delete(consumerId)
    this.ledger.giveBack(consumerId)
  }

  /** Resolves when the group skips no later record. Errors: Problem 503; those of the consumer. */
  async storeStarts(): Promise<void> {
    this.#startingCount++
    const stored = this.consumer.storeStarts().then(() => true)
    const isStored = await resultWithin(this.env.timers, startMsMax, stored).finally(() => this.#startingCount--)
    if (!isStored) throw notStarted(this.subscription.group, "check that each partition of its topics has a leader")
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
    await Promise.all(this.#leaving.splice(0))
    const stored = await consumer.renew()
    this.#storedMark = mark
    if (!this.#mustLoad) return
    const assigned = new Set(consumer.assignment.map(nameOf))
    this.polls.load(stored.filter((each) => assigned.has(nameOf(each))))
    this.#mustLoad = false
    consumer.reconsider()
  }
}
