/**
 * Keeps the members that a gateway has in groups: opens them, continues those of other gateways, and ends them.
 *
 * A consumer without a request during its lease leaves its group, like a consumer whose process has ended. A consumer
 * with a name replaces the earlier one with that name, also on another gateway (`named-members.ts`). If separate
 * gateways act as the same member (`shared-membership.ts`), the one with the last request ends the lease.
 */
import type { KnownStart } from "../../../client/consumer/group/starts.js"
import { AuthenticationError, ClientError, ConnectionError, GroupError } from "../../../client/errors.js"
import type { Env, Timer } from "../../../core/env/env.js"
import { resultWithin, within } from "../../../core/env/waiting.js"
import { stopping, tooMany } from "../../../core/http/problem.js"
import { GroupMoved, replaced, unknownConsumer } from "./group-problems.js"
import { GroupSession, type Subscription } from "./group-session.js"
import type { GroupUser } from "./group-user.js"
import { groupConsumersMax } from "../limits.js"
import { type MemberMark, parseMark, type Use } from "../../../core/protocol/member-mark.js"
import { memberRequestMsMax, type StoredMember } from "./named-members.js"
import { SlowPolls } from "./slow-polls.js"

/** How long a new consumer may take to join its group before a request about its partitions fails. */
export const joinWaitMsMax = 5_000
/** Ids of replaced consumers that are remembered. Older ones count as unknown. */
const replacedIdsMax = 10_000
/** With these errors a group reports that another member has the instance id. */
const nameErrors = new Set(["FENCED_INSTANCE_ID", "UNRELEASED_INSTANCE_ID"])

export interface GroupCall {
  readonly user: GroupUser
  readonly group: string
  /** This is the node of the group's coordinator, so it gets the requests of all nodes. */
  readonly isHome: boolean
}

interface Entry {
  readonly session: GroupSession
  /** See `GroupCall`. The session ends when that changes. */
  isHome: boolean
  timer?: Timer
  release(): void
}

const keyOf = ({ identity }: GroupUser, group: string): string => JSON.stringify([identity, group])

export class GroupSessions {
  /** By id: the subscriptions that are getting their own member. The promises never reject. */
  readonly moves: Map<string, Promise<unknown>> = new Map()
  /** Of members for plain requests whose lease has ended, by `keyOf`. Oldest first. */
  readonly #slow = new Map<string, SlowPolls>()
  /** Of members that their group has removed, by `keyOf`. Each counts for one lease. Oldest first. */
  readonly #removed = new Map<string, { readonly knownStart: KnownStart; readonly untilMs: number }>()
  /** By the id of the member's own subscription. */
  readonly #entries = new Map<string, Entry>()
  /** Oldest first. */
  readonly #replacedIds = new Set<string>()
  readonly #leavingIds = new Set<string>()
  /** The sessions that have ended here so that another gateway can continue them. */
  readonly #passedOn = new WeakSet<GroupSession>()
  /** Consumers that end together share one request. */
  readonly #lookUps = new Map<string, Promise<Map<string, StoredMember>>>()
  #isClosed = false

  constructor(
    readonly env: Env,
    /** The brokers of this node. Undefined: this is a separate gateway. */
    private readonly brokerIds: readonly number[] | undefined,
  ) {}

  get count(): number {
    return this.#entries.size
  }

  /** The caller's sessions in a group, oldest first. */
  of({ user, group }: Pick<GroupCall, "user" | "group">): GroupSession[] {
    const found: GroupSession[] = []
    for (const { session } of this.#entries.values())
      if (session.subscription.group === group && session.user.identity === user.identity) found.push(session)
    return found
  }

  slowPollsOf({ user, group }: GroupCall): SlowPolls | undefined {
    return this.#slow.get(keyOf(user, group))
  }

  /** The session that serves a subscription. Errors: Problem 409 if it is replaced. */
  find(call: GroupCall, consumerId: string): GroupSession | undefined {
    if (this.#replacedIds.has(consumerId)) throw replaced(call.group)
    return this.of(call).find(({ subscriptions }) => subscriptions.has(consumerId))
  }

  /** Adds a member to the group. Errors: Problem 409, 429, 503; errors of the client. */
  async join(call: GroupCall, subscription: Subscription, use: Use): Promise<GroupSession> {
    const { consumerId, group, name, topics } = subscription
    const { members } = call.user
    const knownStart = this.#knownStartOf(call)
    let mustWait = false
    if (name !== undefined) {
      const earlier = (): GroupSession | undefined => this.of(call).find((each) => each.subscription.name === name)
      if (earlier() === undefined) this.#checkRoom(call.user)
      mustWait = await members.freePlace({ group, name }, topics)
      this.#replace(earlier())
    }
    const session = this.#add(call, subscription, use, false, knownStart)
    if (mustWait)
      await members.awaitPlace({ group, name: name! }, () =>
        this.#entryOf(session) ? session.consumer.memberId : undefined,
      )
    await within(this.env.timers, joinWaitMsMax, session.consumer.admitted)
    return this.find(call, consumerId) ?? this.#refuseEnded(session)
  }

  /** Continues a consumer of another gateway if its group has it. Errors: Problem 409, 429; errors of the client. */
  async adopt(call: GroupCall, consumerId: string, needsMemory: boolean): Promise<void> {
    const { user, group, isHome } = call
    const id = user.ids.read(group, consumerId)
    if (id === undefined || (needsMemory && !isHome)) return
    const members = await user.members.stored(group)
    const own = members.get(user.ids.memberIdOf(group, consumerId))
    if (own === undefined && [...members.values()].some(({ name }) => id.hasName(name))) throw replaced(group)
    if (own === undefined) return
    const mark = parseMark(own.rackId)
    if (isHome && mark?.isOfNode) this.continue(call, own, mark)
    else if (!needsMemory)
      this.continue(call, own, { consumerId, use: "position", gathers: false, leaseMs: id.options.leaseMs })
  }

  /** Returns the caller's members in the group that this gateway does not have. Errors: those of the client. */
  async elsewhere({ user, group }: GroupCall): Promise<{ member: StoredMember; mark: MemberMark }[]> {
    return [...(await user.members.stored(group))].flatMap(([memberId, member]) => {
      const mark = parseMark(member.rackId)
      const isOwn = mark !== undefined && user.ids.memberIdOf(group, mark.consumerId) === memberId
      return isOwn && !this.#knows(mark.consumerId) ? { member, mark } : []
    })
  }

  /** Acts as a member that is in its group already. Errors: Problem 429, 503. */
  continue(
    call: GroupCall,
    { name, topics }: StoredMember,
    { consumerId, leaseMs, use, gathers }: Omit<MemberMark, "writer" | "isOfNode">,
  ): void {
    const { user, group } = call
    const options = user.ids.read(group, consumerId)?.options
    if (options === undefined || this.#knows(consumerId)) return
    this.#add(
      call,
      { ...options, consumerId, group, name, topics, leaseMs, gathers, groupProtocol: "consumer" },
      use,
      true,
    )
  }

  /** What the caller's other members know of the group's start. The brokers may have lost it. */
  #knownStartOf(call: GroupCall): KnownStart | undefined {
    const removed = this.#removed.get(keyOf(call.user, call.group))
    const known = this.of(call).map(({ consumer }) => consumer.knownStart)
    if (removed !== undefined && this.env.clock.monotonicMs() < removed.untilMs) known.push(removed.knownStart)
    return known.find(({ committed }) => committed.length > 0)
  }

  #knows(consumerId: string): boolean {
    return this.#entries.has(consumerId) || this.#leavingIds.has(consumerId) || this.#replacedIds.has(consumerId)
  }

  #checkRoom(user: GroupUser): void {
    const own = [...this.#entries.values()].filter(({ session }) => session.user === user).length
    if (this.count >= groupConsumersMax || own >= user.consumersMax)
      throw tooMany(
        "consumers",
        own >= user.consumersMax ? user.consumersMax : groupConsumersMax,
        "delete consumers that are not used; idle ones leave after their lease",
      )
  }

  #add(call: GroupCall, subscription: Subscription, use: Use, isAdopted: boolean, knownStart?: KnownStart) {
    const { user, isHome } = call
    if (this.#isClosed) throw stopping()
    this.#checkRoom(user)
    const follows = (coordinatorId: number): boolean => {
      if (entry.isHome && !this.brokerIds?.includes(coordinatorId)) this.#passOn(session)
      return !this.#passedOn.has(session)
    }
    const slow = this.slowPollsOf(call) ?? new SlowPolls(this.env.clock)
    const options = { use, isAdopted, isOfNode: this.brokerIds !== undefined, follows, slow, knownStart }
    const session: GroupSession = new GroupSession(this.env, user, subscription, options)
    const entry: Entry = { session, isHome, release: user.hold() }
    this.#entries.set(subscription.consumerId, entry)
    this.#watch(entry)
    return session
  }

  /** Runs `work` with the session and renews its lease. Errors: Problem 404, 409, 503; ClientError. */
  async use<T>(call: GroupCall, session: GroupSession, work: () => T | Promise<T>): Promise<T> {
    const { name } = session.subscription
    session.lastUsedMs = this.env.clock.monotonicMs()
    // A replaced consumer has nothing left to commit, so its commit would succeed.
    if (name !== undefined && session.hasLostPartitions && session.consumer.assignment.length === 0)
      await this.#checkName(session)
    const entry = this.#entryOf(session) ?? this.#refuseEnded(session)
    entry.isHome ||= call.isHome
    let isSettled = false
    try {
      if (!session.usesPositions) await session.settle()
      isSettled = !session.usesPositions
      return await work()
    } catch (error) {
      if (error instanceof GroupError && name !== undefined) {
        if (nameErrors.has(error.code)) this.#replace(session)
        else await this.#checkName(session)
      }
      if (!isSettled && error instanceof GroupError && error.code === "UNKNOWN_MEMBER_ID")
        await this.#endRemoved(session)
      // The next attempt opens the consumer with the login of the present caller.
      if (session.user !== call.user && mayBeAboutLogin(error)) this.#passOn(session)
      if (this.#entryOf(session) === undefined) this.#refuseEnded(session)
      if (session.consumer.isRefused) await this.end(session)
      throw error
    } finally {
      session.lastUsedMs = this.env.clock.monotonicMs()
    }
  }

  /** Its workers subscribe again. If the brokers have lost the group, they must not start at a later end. */
  #endRemoved(session: GroupSession): Promise<void> {
    const { knownStart } = session.consumer
    const untilMs = this.env.clock.monotonicMs() + session.leaseMs
    if (knownStart.committed.length > 0)
      this.#removed.set(keyOf(session.user, session.subscription.group), { knownStart, untilMs })
    if (this.#removed.size > groupConsumersMax) this.#removed.delete(this.#removed.keys().next().value!)
    return this.end(session)
  }

  #entryOf(session: GroupSession): Entry | undefined {
    const entry = this.#entries.get(session.subscription.consumerId)
    return entry?.session === session ? entry : undefined
  }

  #refuseEnded(session: GroupSession): never {
    const { group, consumerId } = session.subscription
    if (this.#isClosed) throw stopping()
    if (this.#replacedIds.has(consumerId)) throw replaced(group)
    throw this.#passedOn.has(session) ? new GroupMoved(group) : unknownConsumer(group, consumerId)
  }

  /** Ends a named consumer if another member has its name. Never rejects. */
  async #checkName(session: GroupSession): Promise<void> {
    const { subscription, consumer, user } = session
    const { memberId } = consumer
    const holderId = await user.members.holderOf({ ...subscription, name: subscription.name! }).catch(() => undefined)
    // A member of a classic group gets a new id when it joins again.
    const isSameMember = memberId !== "" && memberId === consumer.memberId
    if (isSameMember && holderId !== undefined && holderId !== memberId) this.#replace(session)
  }

  /** Closes a consumer whose place in the group belongs to its successor. */
  #replace(session: GroupSession | undefined): void {
    if (session === undefined || !this.#forget(session)) return
    this.#replacedIds.add(session.subscription.consumerId)
    if (this.#replacedIds.size > replacedIdsMax) this.#replacedIds.delete(this.#replacedIds.values().next().value!)
    session.consumer.close(false).catch((error: unknown) => this.#notClean(error))
  }

  /** Ends all sessions of a group that another node serves. Their members stay. */
  moved(group: string): void {
    for (const { session } of this.#entries.values()) if (session.subscription.group === group) this.#passOn(session)
  }

  #passOn(session: GroupSession): void {
    if (this.#entryOf(session) === undefined) return
    this.#passedOn.add(session)
    void this.end(session, true)
  }

  #watch(entry: Entry): void {
    const { session } = entry
    const leftMs = (): number =>
      session.leaseMs - (session.isWaitedFor ? 0 : this.env.clock.monotonicMs() - session.lastUsedMs)
    entry.timer = this.env.timers.after(Math.max(1, leftMs()), () => {
      if (leftMs() > 0) this.#watch(entry)
      else this.#endLease(entry).catch((error: unknown) => this.#notClean(error))
    })
  }

  async #endLease(entry: Entry): Promise<void> {
    const { session } = entry
    const { leaseMs, lastUsedMs } = session
    const { group, consumerId } = session.subscription
    const isStaying = await this.#isUsedElsewhere(session)
    if (this.#entryOf(session) === undefined) return
    if (session.lastUsedMs !== lastUsedMs) return this.#watch(entry)
    if (!isStaying)
      this.env.log.log("info", "a consumer leaves its group after its lease", { group, consumerId, leaseMs })
    const { slow, polls } = session.ledger
    if (session.use === "plain") for (const poll of polls) slow.add(poll)
    if (!slow.isEmpty) this.#slow.set(keyOf(session.user, group), slow)
    if (this.#slow.size > groupConsumersMax) this.#slow.delete(this.#slow.keys().next().value!)
    await this.end(session, isStaying)
  }

  /** Whether another gateway has had the last request of the consumer. */
  async #isUsedElsewhere(session: GroupSession): Promise<boolean> {
    const { group } = session.subscription
    const key = keyOf(session.user, group)
    const lookUp = this.#lookUps.get(key) ?? session.user.members.stored(group).finally(() => this.#lookUps.delete(key))
    this.#lookUps.set(key, lookUp)
    try {
      const members = await resultWithin(this.env.timers, memberRequestMsMax, lookUp)
      if (members === undefined) return true
      const mark = members.get(session.memberId)?.rackId
      return mark ? !mark.startsWith(session.writer) : session.isAdopted
    } catch (error) {
      if (error instanceof ClientError) return true
      throw error
    }
  }

  /** False: the session has ended before. */
  #forget(session: GroupSession): boolean {
    const entry = this.#entryOf(session)
    if (entry === undefined) return false
    entry.timer?.cancel()
    entry.release()
    session.polls.close()
    this.#entries.delete(session.subscription.consumerId)
    return true
  }

  /** `isForOthers`: the member stays in its group. Never rejects, because a group removes a silent member. */
  async end(session: GroupSession, isForOthers = false): Promise<void> {
    const { consumer, user } = session
    const { group, name, consumerId } = session.subscription
    if (!this.#forget(session)) return
    // A member of a classic group has another id, and no other gateway can continue it.
    const isStaying = isForOthers && consumer.memberId === session.memberId
    const notClean = (error: unknown): void => this.#notClean(error)
    if (isStaying) return consumer.close(true).catch(notClean)
    this.#leavingIds.add(consumerId)
    await consumer.close(false).catch(notClean)
    if (name !== undefined)
      await within(
        this.env.timers,
        memberRequestMsMax,
        user.members.leave({ group, name }, consumer.memberId).catch(notClean),
      )
    this.#leavingIds.delete(consumerId)
  }

  #notClean(error: unknown): void {
    this.env.log.log("warn", "a consumer did not leave cleanly", { reason: String(error) })
  }

  /** The members stay that another node can continue, and those with holds also for the next start. */
  async close(hasOtherNodes: boolean): Promise<void> {
    this.#isClosed = true
    const end = async ({ session, isHome }: Entry): Promise<void> => {
      const isContinued =
        session.usesPositions || (isHome && (hasOtherNodes || (session.use !== "new" && session.ledger.holds)))
      await this.end(session, isContinued || (await this.#isUsedElsewhere(session)))
    }
    await Promise.all([...this.#entries.values()].map(end))
  }
}

const mayBeAboutLogin = (error: unknown): boolean =>
  error instanceof AuthenticationError ||
  error instanceof ConnectionError ||
  (error instanceof ClientError && error.code.endsWith("_AUTHORIZATION_FAILED"))
