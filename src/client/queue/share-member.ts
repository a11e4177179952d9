/**
 * A member of a share group: acquires records for the parts of the program that want some, and sends their
 * acknowledgements.
 *
 * All decisions are made in `#step`, at most once in a turn of the event loop, so that acknowledgements share requests.
 * Invariant: the member asks brokers for no more records than its takers want now or ahead.
 */
import type { Env, Timer } from "../../core/env/env.js"
import { type Deferred, deferred, within } from "../../core/env/waiting.js"
import { isForOtherGroup, noTenant, priorityHeader, tenantHeader, tenantIdOf } from "../../core/protocol/job-headers.js"
import type { TenantReport } from "../../core/protocol/messages/share-fetch.js"
import { notBeforeHeader, parseNotBefore } from "../../core/protocol/not-before.js"
import { contentBytesOf } from "../../core/protocol/record-outline.js"
import type { Cluster } from "../cluster/cluster.js"
import { goodbyeMs } from "../consumer/group/commits.js"
import type { ConsumerRecord } from "../record.js"
import { ClientError, ClosedError } from "../errors.js"
import { type AcquiredRange, readAcquired } from "./acquired-records.js"
import { LockedRecord } from "./delivery.js"
import { DetachedLocks } from "./detached-locks.js"
import { aheadMsMax } from "./fetch-ahead.js"
import { type FetchWaits, planFetches } from "./fetch-plan.js"
import { Ack, type Lock } from "./lock.js"
import { holdMsMax, type KeeperHost, LockKeeper } from "./lock-keeper.js"
import { newMemberId } from "./member-ids.js"
import type { ResultCodec } from "./result-codec.js"
import { ResultReports } from "./result-reports.js"
import { jobOf } from "./retry-topics.js"
import { Routes } from "./routes.js"
import { ShareMembership } from "./share-membership.js"
import type { SharePartition } from "./share-partition.js"
import type { SessionHost, ShareSession } from "./share-session.js"
import { inStartOrder } from "./start-order.js"
import { TenantReports } from "./tenant-reports.js"

export interface MemberOptions {
  readonly group: string
  readonly topics: readonly string[]
  readonly maxBytes: number
  readonly maxBlockMs: number
  readonly waits: FetchWaits
  readonly results?: ResultCodec | undefined
}

/** A part of the program that wants records. */
export interface Taker {
  /** Sessions are opened for it, although it wants no records. */
  readonly opensSessions?: boolean
  /** Call `stir` when it has grown. */
  readonly wanted: number
  /** Further records of a backlog that it will want within `aheadMsMax`. */
  readonly ahead?: number
  /** See `slow-jobs.ts`. Default: true. */
  readonly hasSlowJobs?: boolean
  /** Monotonic time after which fetches do not wait for records. */
  readonly untilMs: number
  /** Called with at most `wanted` records. */
  take(deliveries: LockedRecord[]): void
  /** Called after each step in which the taker has got no records. */
  missed?(): void
  /** The taker is removed. */
  fail(error: unknown): void
}

/** Kafka's default, until a broker reports the duration. */
const lockMsDefault = 30_000
export const keepLocksMsDefault = 3_000
/** How long records stay with a member that has no takers. With Apache Kafka, a release costs an attempt. */
const unclaimedMsMax = 5_000

/** Node's timers count whole milliseconds, so one can run this much before its time. */
const timerErrorMs = 1

const isNotBefore = ({ key }: { readonly key: string }): boolean => key === notBeforeHeader
const isRank = ({ key }: { readonly key: string }): boolean => key === priorityHeader || key === tenantHeader

export class ShareMember implements SessionHost, KeeperHost {
  readonly memberId: string
  readonly group: string
  readonly maxBytes: number
  readonly waits: FetchWaits
  readonly keeper = new LockKeeper(this)
  readonly detached: DetachedLocks = new DetachedLocks(this)
  readonly routes: Routes
  readonly reports = new TenantReports()
  /** In the order in which they get records. */
  readonly takers = new Set<Taker>()
  /** The retry topics that the member may read. Set before it joins. */
  readonly retryTopics = new Set<string>()
  lockMs = lockMsDefault
  keepLocksMs = keepLocksMsDefault
  /** It has had partitions. With `startsAtEnd`, it has also opened their sessions. */
  hasStarted = false
  /** The group starts at "latest", which a broker decides at the first fetch. */
  startsAtEnd = false
  /** Why the member has ended. */
  refusal: unknown
  /** Set while the takers store dead letters: they process this number of deliveries of a record. */
  attempts: { readonly count: number } | undefined
  /** The worker has named this rule. */
  hasPriorities = false
  /** It has got a record with a tenant. */
  hasTenants = false
  /** Called once, for the first record with a priority or a tenant. */
  onPriority: (() => unknown) | undefined
  readonly results: ResultReports | undefined
  readonly #membership: ShareMembership
  /** Records that have no taker yet. Their locks are kept. */
  #ready: LockedRecord[] = []
  #unclaimedSinceMs: number | undefined
  /** Until this monotonic time, `#ready` waits for handlers. 0: nothing was fetched ahead. */
  #aheadUntilMs = 0
  #isStirred = false
  #timer: Timer | undefined
  /** Conditions that are checked after each step. */
  readonly #awaited = new Map<() => boolean, Deferred>()
  #isClosing = false
  #isClosed = false

  constructor(
    readonly env: Env,
    readonly cluster: Cluster,
    options: MemberOptions,
    beforeNewTopic: () => Promise<void>,
  ) {
    this.memberId = newMemberId(env)
    this.group = options.group
    this.maxBytes = options.maxBytes
    this.waits = options.waits
    this.results = options.results && new ResultReports(env, options.group, options.results)
    this.#membership = new ShareMembership(env, cluster, options, this.memberId, this.retryTopics, {
      assigned: this.moved,
      failed: (error, isFinal) => (isFinal ? this.refuse(error) : this.failed(error)),
    })
    this.routes = new Routes(this, options, this.#membership.assigned, beforeNewTopic)
  }

  join(): void {
    if (this.#isClosing) return
    this.#membership.join()
    this.stir()
  }

  add(taker: Taker): void {
    if (this.refusal !== undefined) taker.fail(this.refusal)
    else this.takers.add(taker)
    this.stir()
  }

  *locks(): Iterable<Lock> {
    for (const { partitions } of this.routes.all) for (const { locks } of partitions.values()) yield* locks.values()
    yield* this.detached.locks
  }

  probe(sinceMs: number): void {
    for (const session of this.routes.fetching) session.probe(sinceMs, this.env.clock.monotonicMs())
  }

  readonly stir = (): void => {
    if (this.#isStirred || this.#isClosed) return
    this.#isStirred = true
    this.env.timers.soon(() => {
      this.#isStirred = false
      if (!this.#isClosed) this.#step()
    })
  }

  readonly moved = (): void => {
    this.routes.isOutdated = true
    this.stir()
  }

  readonly failed = (error: unknown): void => {
    const takers = [...this.takers]
    this.takers.clear()
    for (const taker of takers) taker.fail(error)
  }

  /** All present and later takers fail with this error. */
  refuse(error: unknown): void {
    this.refusal ??= error
    this.failed(error)
  }

  #step(): void {
    const { routes } = this
    const nowMs = this.env.clock.monotonicMs()
    if (!this.#isClosing) routes.update()
    this.hasStarted ||=
      routes.fetching.length > 0 && (!this.startsAtEnd || routes.fetching.every(({ isOpen }) => isOpen))
    if (this.#aheadUntilMs > 0 && nowMs >= this.#aheadUntilMs) this.#giveBackReady()
    this.#handOut()
    this.#followAhead(nowMs)
    // The acknowledgements of records that were fetched ahead share the next fetch.
    const dueMs = this.#aheadUntilMs > nowMs ? this.#aheadUntilMs : this.#send(nowMs)
    this.#timer?.cancel()
    this.#timer = dueMs === Number.POSITIVE_INFINITY ? undefined : this.env.timers.after(dueMs - nowMs, this.stir)
    for (const [isSo, { resolve }] of this.#awaited) if (isSo() && this.#awaited.delete(isSo)) resolve()
  }

  get #passesReports(): boolean {
    if (!this.hasTenants || this.routes.fetching.length <= 1) return false
    return [...this.takers].some(({ hasSlowJobs = true }) => hasSlowJobs)
  }

  otherTenants(session: ShareSession, nowMs: number): TenantReport[] | undefined {
    return this.#passesReports ? this.reports.forFetchOf(session, this.routes.fetching, nowMs) : undefined
  }

  #followAhead(nowMs: number): void {
    const waits = this.#ready.length > 0 && [...this.takers].some(({ ahead = 0 }) => ahead > 0)
    this.#aheadUntilMs = waits ? this.#aheadUntilMs || nowMs + aheadMsMax : 0
  }

  /** Returns the time of the next call. */
  #send(nowMs: number): number {
    const { routes } = this
    const { hasBacklog } = this
    let wanted = -this.#ready.length
    let untilMs = Number.POSITIVE_INFINITY
    let opensSessions = this.startsAtEnd && !this.hasStarted && this.takers.size > 0
    for (const taker of this.takers) {
      opensSessions ||= taker.opensSessions === true
      wanted += taker.wanted + (hasBacklog && taker.wanted > 0 ? (taker.ahead ?? 0) : 0)
      untilMs = Math.min(untilMs, taker.untilMs)
    }
    wanted = Math.max(0, Math.min(wanted, this.keeper.room))
    const isSatisfied = wanted === 0
    // Sessions that have lost their partitions can still have a fetch in flight.
    for (const { assignedCount, asked = 0 } of routes.all) if (assignedCount === 0) wanted -= asked
    const needsReports = wanted > 0 && hasBacklog && this.#passesReports
    const reportedMs = needsReports ? this.reports.renew(routes.fetching, nowMs) : 0
    // The acknowledgements share the next fetch.
    if (reportedMs > nowMs) return reportedMs
    const turnAtMs = planFetches(routes.fetching, wanted, this.waits, Math.max(0, untilMs - nowMs), nowMs)
    if (opensSessions) for (const session of routes.fetching) session.open(nowMs)
    let dueMs = Math.min(turnAtMs, this.#releaseUnclaimed(nowMs))
    for (const session of routes.all) {
      session.acknowledge(nowMs)
      if (isSatisfied) session.interrupt(nowMs)
      // A long wait would keep free handlers from the broker that has records.
      else if (hasBacklog) session.interrupt(nowMs, this.waits.turnMs)
      const { fetchAtMs, acknowledgeAtMs } = session
      if ((wanted > 0 || opensSessions) && fetchAtMs > nowMs) dueMs = Math.min(dueMs, fetchAtMs)
      if (session.hasAcknowledgements && acknowledgeAtMs > nowMs) dueMs = Math.min(dueMs, acknowledgeAtMs)
    }
    return dueMs
  }

  /** Returns the time of the next call. */
  #releaseUnclaimed(nowMs: number): number {
    if (![...this.takers].some(({ wanted }) => wanted > 0)) this.#giveBackReady()
    const isUnclaimed = this.#ready.length > 0 && this.takers.size === 0
    this.#unclaimedSinceMs = isUnclaimed ? (this.#unclaimedSinceMs ?? nowMs) : undefined
    const dueMs = (this.#unclaimedSinceMs ?? Number.POSITIVE_INFINITY) + unclaimedMsMax
    if (nowMs < dueMs) return dueMs
    for (const { lock } of this.takeReady()) lock.acknowledge(Ack.release)
    this.#unclaimedSinceMs = undefined
    return Number.POSITIVE_INFINITY
  }

  /** In a queue, records that nothing wants go to other workers at once, because that costs no attempt. */
  #giveBackReady(): void {
    for (const { lock } of this.#ready) if (lock.partition.isQueue) lock.acknowledge(Ack.giveBack)
    this.#ready = this.#ready.filter(({ lock }) => !lock.isSettled)
  }

  #handOut(): void {
    if (this.#ready.length > 0) this.#ready = this.#ready.filter(({ lock }) => lock.lost === undefined)
    for (const taker of this.takers) {
      this.#unclaimedSinceMs = undefined
      if (this.#ready.length > 0 && taker.wanted > 0) taker.take(this.#ready.splice(0, taker.wanted))
      else taker.missed?.()
    }
  }

  acquired(partition: SharePartition, bytes: Buffer, ranges: readonly AcquiredRange[], sinceMs: number): void {
    const endMs = sinceMs + this.lockMs
    const { env, keeper, group: groupId } = this
    const isRetryTopic = this.retryTopics.has(partition.topic)
    const readyBefore = this.#ready.length
    let records = 0
    // A node holds only so much of what a small response expands to. In a queue, the rest loses no attempt.
    let roomBytes = bytes.length + (env.recordBytesMax ?? Number.POSITIVE_INFINITY)
    readAcquired(partition, bytes, ranges, env.recordBytesMax, {
      gap: (first, last) => partition.acquire(first, last, endMs).acknowledge(Ack.gap),
      record: (stored, offset, range, error) => {
        const lock = partition.acquire(offset, offset, endMs, range.deliveryCount)
        lock.wasInterrupted = range.wasInterrupted === true
        const deliveryCount = range.deliveryCount - (range.uncounted ?? 0)
        const record = isRetryTopic && error === undefined ? jobOf(groupId, stored) : stored
        if (record === undefined || isForOtherGroup(stored, groupId)) return lock.acknowledge(Ack.accept)
        records++
        lock.tenantId = tenantIdOf(record)
        this.hasTenants ||= lock.tenantId !== noTenant
        if (this.onPriority !== undefined && record.headers.some(isRank)) {
          this.onPriority()
          this.onPriority = undefined
        }
        const dueMs = parseNotBefore(record.headers.findLast(isNotBefore)?.value)
        const isBeyondRoom = roomBytes < 0 && partition.isQueue
        if (env.recordBytesMax !== undefined) roomBytes -= contentBytesOf(record)
        if (this.#isClosing || isBeyondRoom) lock.acknowledge(Ack.giveBack)
        else if (dueMs !== undefined && dueMs > env.clock.wallMs()) this.#holdUntil(dueMs, lock, record, deliveryCount)
        else this.#offer(lock, record, deliveryCount, error)
      },
    })
    if (this.hasPriorities) this.#ready.push(...inStartOrder(this.#ready.splice(readyBefore)))
    keeper.watch()
    const { batch } = this.cluster.observer
    if (!batch.hasSubscribers || records === 0) return
    const offset = BigInt(ranges[0]!.firstOffset)
    batch.publish({ topic: partition.topic, partition: partition.index, offset, records, lag: undefined, groupId })
  }

  /** Apache Kafka delivers a delayed record at once. */
  #holdUntil(dueMs: number, lock: Lock, received: ConsumerRecord, deliveryCount: number): void {
    const { env, keeper } = this
    const { record, bytes } = copyOf(received)
    const delayMs = dueMs - env.clock.wallMs()
    const refuse = (what: string) => {
      const error = new ClientError(
        "DELAY_TOO_LONG",
        `${what}, and this broker does not keep delayed records back`,
        false,
      )
      this.#offer(lock, record, deliveryCount, error)
    }
    if (delayMs > holdMsMax) refuse("the record is delayed by more than a day")
    // This may be the last delivery. If the member ended during the delay, the record would get no dead letter.
    else if (deliveryCount > (this.attempts?.count ?? Number.POSITIVE_INFINITY))
      refuse(`the record has used up its attempts in ${deliveryCount - 1} deliveries before its time`)
    else keeper.hold(lock, delayMs + timerErrorMs, bytes, () => this.#offer(lock, record, deliveryCount, undefined))
  }

  /** Keeps the lock, and gives the record to a taker again after the delay. */
  offerAgain({ lock, record, deliveryCount }: LockedRecord, delayMs: number): void {
    this.keeper.hold(lock, delayMs, record.value?.length ?? 0, () =>
      this.#offer(lock, record, deliveryCount, undefined),
    )
  }

  #offer(lock: Lock, record: ConsumerRecord, deliveryCount: number, error: ClientError | undefined): void {
    lock.isKept = true
    this.#ready.push(new LockedRecord(this, lock, record, deliveryCount, error))
  }

  /** Resolves after the first step after which the condition is true, or when the member is closed. */
  when(isSo: () => boolean): Promise<void> {
    const awaited = deferred()
    if (this.#isClosed) awaited.resolve()
    else this.#awaited.set(isSo, awaited)
    this.stir()
    return awaited.promise
  }

  get hasBacklog(): boolean {
    return this.routes.fetching.some(({ isFull }) => isFull)
  }

  /** No fetch is in flight, so no more records arrive without a taker. */
  get isQuiet(): boolean {
    return this.routes.all.every(({ asked }) => asked === undefined)
  }

  /** No acknowledgement waits or is in flight. */
  get isAcknowledged(): boolean {
    if (!this.detached.isIdle) return false
    return this.routes.all.every(({ hasAcknowledgements, isConfirming }) => !hasAcknowledgements && !isConfirming)
  }

  /** Removes the records that have no taker. */
  takeReady(max = Number.POSITIVE_INFINITY): LockedRecord[] {
    return this.#ready.splice(0, max).filter(({ lock }) => lock.lost === undefined)
  }

  /** Sends the waiting acknowledgements, releases all other records and leaves the group. */
  async close(): Promise<void> {
    this.#isClosing = true
    this.refuse(new ClosedError("the queue"))
    this.routes.close()
    this.keeper.close()
    const sessions = this.routes.all
    const withinMs = Math.min(goodbyeMs, this.cluster.options.requestTimeoutMs)
    // A fetch that still waits would acquire the released records.
    const released = this.when(() => this.isQuiet).then(() => {
      for (const lock of this.locks()) if (!lock.isSettled) lock.acknowledge(Ack.release)
      return this.when(() => this.isQuiet && this.isAcknowledged)
    })
    await within(this.env.timers, withinMs + this.waits.longMs, released)
    this.#isClosed = true
    this.#timer?.cancel()
    this.#ready = []
    await Promise.all([this.#membership.leave(withinMs), ...sessions.map((session) => session.end(withinMs))])
    for (const session of sessions) session.close()
    this.detached.close()
    for (const { resolve } of this.#awaited.values()) resolve()
  }
}

/** A held record must not keep its whole response in memory. */
export function copyOf({ key, value, headers, ...rest }: ConsumerRecord): { record: ConsumerRecord; bytes: number } {
  let bytes = 0
  const copy = (part: Buffer | null) => {
    bytes += part?.length ?? 0
    return part === null ? null : Buffer.from(part)
  }
  const copied = headers.map((header) => ({ key: header.key, value: copy(header.value) }))
  return { record: { ...rest, key: copy(key), value: copy(value), headers: copied }, bytes }
}
