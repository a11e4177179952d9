/**
 * One partition of one share group on the partition's leader: connects its window with the log, the coordinator, the
 * clock and the fetches that wait.
 *
 * The window changes at once, and a response waits until its changes are stored. The object lives for one leader epoch
 * at most. When it is dropped, all locks end and the next fetch loads the stored state.
 */
import type { BagEntry } from "../../core/base/bag.js"
import type { LeaderEpoch, Offset } from "../../core/base/ids.js"
import type { Env, Timer } from "../../core/env/env.js"
import type { Condition } from "../../core/observe/conditions.js"
import { type ErrorCode, Errors } from "../../core/protocol/errors.js"
import { jobActions, jobOutcomes } from "../../core/protocol/messages/queue-jobs.js"
import type { Partition } from "../replication/partition.js"
import type { AdvanceListener } from "../replication/advance-listeners.js"
import type { ShareSettings, ShareSettingsOf } from "../requests/share-settings.js"
import type { Demand } from "./acquisition.js"
import type { ChunkReader } from "./chunk-reader.js"
import type { DeliveryCounts } from "./delivery-counts.js"
import type { Acquired, OrderHost, Room, Wanted } from "./delivery-order.js"
import {
  type AcknowledgedRange,
  acknowledgeTypes,
  DeliveryWindow,
  type Refusal,
  type StateChanges,
} from "./delivery-window.js"
import { RedrivenJobs } from "./redriven-jobs.js"
import { RuleKeeper, type RulesHost } from "./rule-keeper.js"
import type { RunningTenants } from "./running-tenants.js"
import { newLock } from "./runs.js"
import type { ShareKey, ShareStateClient } from "./state-client.js"
import { notLeading, refusalOf, StateWriter, type Stored } from "./state-writer.js"
import { acknowledgeRanges, checkJob, type SettledJob, settleJob } from "./acknowledgements.js"
import { DeadJobs } from "./dead-jobs.js"
import type { JobBudget } from "./job-budget.js"
import { JobCensus } from "./job-census.js"
import type { ReadyLevel } from "./job-choice.js"
import { JobEndings } from "./job-endings.js"
import type { LetterWriter } from "./letter-contract.js"
import type { LoadedPartition } from "./loaded-partition.js"
import { expireLocks, followSession, type SessionChange } from "./lock-ends.js"
import { LogOrder } from "./log-order.js"
import type { OutcomeStore } from "./outcome-contract.js"
import { PriorityOrder } from "./priority-order.js"
import type { ShareSession } from "./share-sessions.js"
import { loadPages } from "./state-loading.js"

export interface SharePartitionHome {
  readonly env: Env
  readonly states: ShareStateClient
  readonly chunks: ChunkReader
  readonly letters: LetterWriter
  readonly settings: ShareSettingsOf
  readonly outcomes: OutcomeStore
  readonly budget: JobBudget
  topicIdOf(topic: string): string | undefined
  suitsLimit(groupId: string, topic: string): boolean
  /** Where a group without a stored offset begins. */
  firstOffset(partition: Partition, settings: ShareSettings): Promise<Offset | Refusal>
  onBroken(error: unknown): void
}

export interface Delivery extends Acquired {
  /** The member gets the records only after this. */
  readonly stored: Stored
  /** The lock does not end before this call. */
  startLock(): void
}

export interface Waiter {
  wake(): void
}

/** Locks and delays that end within this time are found in one pass over the window. */
const expiryStepMs = 10
/** The wall clock may be set while a record is delayed. */
const expiryWaitMsMax = 10_000
const keptLocksCheckMs = 1_000

/** 0 unless the member is Ottla's worker in a queue. */
const keepMsOf = ({ keepLocksMs }: ShareSession, { queue, lockMs }: ShareSettings): number =>
  queue === undefined ? 0 : Math.min(keepLocksMs, lockMs)

export interface Loaded extends LoadedPartition {
  readonly stateEpoch: number
  readonly dead: DeadJobs
  readonly archiving: DeadJobs
  readonly census: JobCensus
  readonly keeper: RuleKeeper
  readonly endings: JobEndings
  readonly redriven: RedrivenJobs
}

export class SharePartition implements AdvanceListener {
  readonly leaderEpoch: LeaderEpoch
  /** In the order of their arrival. One is woken at a time, and it wakes the next one. */
  readonly waiters = new Set<Waiter>()
  /** Entries of sessions whose fetches pass this partition over. All are woken together. */
  readonly resting = new Set<Waiter>()
  /** Calls without a session that use it now. */
  calls = 0
  /** Undefined while the state is loaded. */
  #loaded: Loaded | undefined
  readonly #loading: Promise<void>
  #droppedFor: Refusal | undefined
  readonly #listening: BagEntry<AdvanceListener>
  readonly #orderHost: OrderHost
  #timer: Timer | undefined
  #timerMs = Number.POSITIVE_INFINITY

  constructor(
    private readonly home: SharePartitionHome,
    readonly key: ShareKey,
    readonly partition: Partition,
    /** The same for all partitions of the group on this broker. */
    readonly tenants: RunningTenants,
    /** Not called if the group has no state in this partition. */
    private readonly counts: () => DeliveryCounts,
    private readonly onDropped: () => void,
  ) {
    this.leaderEpoch = partition.leaderEpoch
    this.#orderHost = {
      env: home.env,
      partition,
      chunks: home.chunks,
      endOffset: (settings) => this.#endOffset(settings),
      allowance: () => this.#loaded!.keeper.allowance(),
      plan: () => this.#plan(),
      onBroken: home.onBroken,
    }
    // The isolation of a group can change, so `offer` looks at its end whenever the high watermark moves.
    this.#listening = partition.addAdvanceListener(this, "read_uncommitted")
    this.#loading = this.#load().catch(home.onBroken)
  }

  get window(): DeliveryWindow | undefined {
    return this.#loaded?.window
  }

  /** See `DeadJobs.condition`. */
  get condition(): Condition | undefined {
    return this.#loaded?.endings.condition ?? this.#loaded?.dead.condition ?? this.#loaded?.archiving.condition
  }

  get droppedFor(): Refusal | undefined {
    return this.#droppedFor
  }

  async loaded(): Promise<Loaded | Refusal> {
    await this.#loading
    return this.#droppedFor ?? this.#loaded ?? notLeading
  }

  async #load(): Promise<void> {
    const { home, key, leaderEpoch } = this
    const settings = home.settings(key.groupId, this.partition)
    // A record that arrives while the state is read was produced after the fetch, so the group must get it.
    const isAtEnd = settings.offsetReset.type === "latest" && this.partition.offsets.knowsCommitted
    const endOffset = isAtEnd ? this.#endOffset(settings) : undefined
    const readFrom = (offset: Offset) => home.states.read(key, leaderEpoch, offset)
    const state = await readFrom(0)
    if (state.errorCode !== Errors.NONE) return this.drop(refusalOf(state))
    const isNew = state.startOffset < 0
    const start = isNew ? (endOffset ?? (await home.firstOffset(this.partition, settings))) : state.startOffset
    if (typeof start !== "number") return this.drop(start)
    if (this.#droppedFor !== undefined) return
    const firstOrder = (window: DeliveryWindow) => new LogOrder(window, this.#orderHost)
    const window = new DeliveryWindow(start, this.counts(), () => home.settings(key.groupId), firstOrder)
    const refusal = await loadPages(window, state, readFrom, home.env.clock)
    if (refusal !== undefined || this.#droppedFor !== undefined) return this.drop(refusal)
    this.#warnIfAhead(window.runs.end)
    this.#loaded = this.#partsOf(window, state.stateEpoch, isNew || window.runs.end === 0)
    // Otherwise a group that begins at the end would miss the records that arrive before its next load.
    if (isNew) this.verify()
    this.#expire()
    this.changed()
  }

  #partsOf(window: DeliveryWindow, stateEpoch: number, isNew: boolean): Loaded {
    const { home, key, leaderEpoch, partition } = this
    const write = (changes: StateChanges) => {
      // The window has no room while too many changes wait.
      this.offer()
      const store = () => home.states.write(key, { stateEpoch, leaderEpoch, ...changes })
      const unstored = { errorCode: Errors.REQUEST_TIMED_OUT, errorMessage: null }
      return endings.ofFinished?.then((isStored) => (isStored ? store() : unstored)) ?? store()
    }
    const loaded: LoadedPartition = {
      env: home.env,
      groupId: key.groupId,
      partition,
      window,
      writer: new StateWriter(window, home.env.timers, write, (refusal) => this.drop(refusal)),
      endOffset: () => this.#endOffset(home.settings(key.groupId)),
      read: (offset, bytes) => home.chunks.read(partition, offset, bytes, home.settings(key.groupId).isolation),
      changed: () => this.#windowChanged(),
    }
    const dead = new DeadJobs("queue", loaded, home.letters, home.onBroken)
    const archiving = new DeadJobs("kafka", loaded, home.letters, home.onBroken)
    const host: RulesHost = {
      budget: home.budget,
      tenants: this.tenants,
      onCancelled: (offset) => endings.cancelled(offset),
      failure: () => endings.failure,
      onBroken: home.onBroken,
      suitsLimit: () => home.suitsLimit(key.groupId, partition.topic),
      hasWaitingFetch: () => this.waiters.size + this.resting.size > 0,
      orderBy: (jobs) => {
        window.order.stop()
        window.order = jobs ? new PriorityOrder(loaded, this.#orderHost, jobs) : new LogOrder(window, this.#orderHost)
      },
      offerIn: (ms) => {
        home.env.timers.expectWork?.(ms)
        this.#expireIn(ms)
      },
    }
    const keeper = new RuleKeeper(loaded, host, isNew)
    const { outcomes, topicIdOf } = home
    const endings: JobEndings = new JobEndings(loaded, {
      outcomes,
      topicIdOf,
      onWritten: (failure) => (failure ? this.drop({ ...notLeading, errorMessage: failure.message }) : this.offer()),
      // Only the record shows whether an outbox has sent the job.
      nameAt: (offset) => (keeper.scan?.hasEventIds ? undefined : keeper.scan?.jobs?.nameAt(offset)),
    })
    window.onFinishing = (run, isAccepted) => endings.finished(run, isAccepted)
    const redriven = new RedrivenJobs(loaded, home.chunks, home.onBroken)
    return { ...loaded, stateEpoch, redriven, dead, archiving, census: new JobCensus(loaded), keeper, endings }
  }

  /** The stored state cannot show whether the log has lost its end, or the group was reset to a later offset. */
  #warnIfAhead(nextOffset: Offset): void {
    const { topic, partition, log } = this.partition
    if (nextOffset <= log.logEndOffset) return
    this.home.env.log.log(
      "warn",
      "a share group is ahead of the log and skips new records; if the log has lost records, use ottla group seek",
      { groupId: this.key.groupId, topic, partition, nextOffset, logEndOffset: log.logEndOffset },
    )
  }

  drop(refusal: Refusal = notLeading): void {
    if (this.#droppedFor !== undefined) return
    this.#droppedFor = refusal
    this.#loaded?.writer.stop(refusal)
    this.#loaded?.dead.stop()
    this.#loaded?.archiving.stop()
    this.#loaded?.keeper.stop()
    this.#loaded?.endings.stop()
    this.#loaded?.window.order.stop()
    this.#timer?.cancel()
    this.partition.removeAdvanceListener(this.#listening, "read_uncommitted")
    this.onDropped()
    for (const entry of this.resting) entry.wake()
    for (const waiter of [...this.waiters]) waiter.wake()
  }

  /** Drops it as soon as all changes are stored, if `isUnused` is still true then. */
  async unload(isUnused: () => boolean): Promise<void> {
    if (this.#loaded === undefined) {
      // The first start offset of a group is one of these changes.
      await this.#loading
      if (!isUnused()) this.verify()
    }
    const writer = this.#loaded?.writer
    while (writer?.isIdle === false) await writer.flush()
    if (isUnused()) this.drop()
  }

  /** Drops it if the offsets of the group were reset since it was loaded. */
  verify(): void {
    void this.#loaded?.writer.confirm()
  }

  advanced(): void {
    this.offer()
  }

  changed(): void {
    if (this.partition.checkLeader(this.leaderEpoch) !== Errors.NONE) this.drop()
    else this.#followLogStart()
    this.offer()
  }

  noted(): void {}

  #followLogStart(): void {
    const loaded = this.#loaded
    if (loaded === undefined || loaded.window.runs.start >= this.partition.logStartOffset) return
    const { topic, partition, logStartOffset } = this.partition
    const { archiving } = loaded.window.sizes
    const offsets = loaded.window.forgetBelow(logStartOffset)
    loaded.window.counts.deleted += offsets
    const fields = { groupId: this.key.groupId, topic, partition, logStartOffset, offsets }
    if (loaded.window.rules().queue !== undefined)
      this.home.env.log.log("warn", "the log has deleted records that a queue has not finished", fields)
    else if (loaded.window.sizes.archiving < archiving)
      this.home.env.log.log("warn", "the log has deleted records whose dead letters are not stored", fields)
    this.#plan()
    void loaded.writer.flush()
  }

  /** Wakes the first waiting fetch if there is something for it. */
  offer(): void {
    void this.#loaded?.keeper.catchUp()
    if (this.waiters.size + this.resting.size === 0 || this.unseen(this.home.settings(this.key.groupId)) === 0) return
    for (const entry of this.resting) entry.wake()
    this.waiters.values().next().value?.wake()
  }

  /** See `DeliveryOrder`, also for the methods that follow. */
  get resumesSoon(): boolean {
    return this.#droppedFor === undefined && this.window?.order.resumesSoon === true
  }

  unseen(settings: ShareSettings): number {
    const loaded = this.#loaded
    if (loaded === undefined || this.#droppedFor !== undefined) return 0
    this.#followLogStart()
    // A change of the settings replaces the order.
    void loaded.keeper.catchUp()
    return loaded.window.order.unseen(settings)
  }

  levels(): Iterator<ReadyLevel, undefined> | undefined {
    return this.window!.order.levels()
  }

  prepare(wanted: Wanted, settings: ShareSettings): Promise<ErrorCode | undefined> | undefined {
    return this.window!.order.prepare(wanted, settings)
  }

  preparedBytes(settings: ShareSettings): number {
    return this.unseen(settings) === 0 ? 0 : this.window!.order.preparedBytes(settings)
  }

  acquire(session: ShareSession, demand: Demand, room: Room, settings: ShareSettings): Delivery | undefined {
    if (this.unseen(settings) === 0) return undefined
    const { window, writer, keeper } = this.#loaded!
    const { clock } = this.home.env
    const lock = newLock(session.memberId, Number.POSITIVE_INFINITY, keepMsOf(session, settings))
    const allowed = settings.rules && keeper.allowance()
    const limited = allowed
      ? { ...demand, isStrict: true, maxRecords: Math.min(demand.maxRecords, allowed.jobs) }
      : demand
    const acquired = window.order.acquire(limited, room, settings, lock)
    if (acquired === undefined) return undefined
    const { ranges, count, records } = acquired
    const sent = settings.rules && keeper.acquired(count, lock, settings.rules)
    const stored = writer.flush()
    const startLock = (): void => {
      sent?.()
      const lockMs = lock.isAbandoned ? 0 : settings.lockMs
      lock.deadlineMs = clock.monotonicMs() + lockMs
      this.#expireIn(lockMs)
    }
    return { ranges, count, records, stored, startLock }
  }

  #endOffset({ isolation }: ShareSettings): Offset {
    return isolation === "read_committed" ? this.partition.lastStableOffset : this.partition.highWatermark
  }

  acknowledge(session: ShareSession, ranges: readonly AcknowledgedRange[], settings: ShareSettings): Refusal | Stored {
    if (this.#loaded === undefined)
      return { errorCode: Errors.INVALID_RECORD_STATE, errorMessage: "The member has no locks in this partition." }
    const { window, writer } = this.#loaded
    const { memberId } = session
    const { lockMs, renewEnabled } = settings
    const nowMs = this.home.env.clock.monotonicMs()
    const renewed = newLock(memberId, nowMs + lockMs, keepMsOf(session, settings))
    const refusal = acknowledgeRanges(window, memberId, ranges, renewEnabled ? renewed : undefined, nowMs)
    if (refusal !== undefined) return refusal
    const renews = ranges.some((range) => range.acknowledgeTypes.includes(acknowledgeTypes.renew))
    if (renews) this.#expireIn(lockMs)
    this.#windowChanged()
    // A leader that was replaced must not renew a lock.
    return renews ? writer.confirm() : writer.flush()
  }

  /** Resolves with the outcomes when they are stored. */
  async settle(memberId: string, jobs: readonly SettledJob[]): Promise<number[] | Refusal> {
    const loaded = await this.loaded()
    if ("errorCode" in loaded) return loaded
    const { window, endings, keeper } = loaded
    const { clock } = this.home.env
    const reports = new Map<SettledJob, Promise<boolean>>()
    const revivals: Promise<void>[] = []
    for (const job of jobs) {
      if (checkJob(window, job, clock.monotonicMs()) !== jobOutcomes.done) continue
      const stored = endings.storeReport(job)
      if (stored) reports.set(job, stored)
      // While the job has its lock, its key stays in memory.
      const revived = job.action === jobActions.decline && keeper.scan?.reviveSpareOf(job.offset)
      if (revived) revivals.push(revived)
    }
    if (revivals.length > 0) await Promise.all(revivals)
    if (reports.size > 0) await Promise.all(new Set(reports.values()))
    if (this.#droppedFor !== undefined) return this.#droppedFor
    const { lockMs } = this.home.settings(this.key.groupId)
    const [nowMs, wallMs] = [clock.monotonicMs(), clock.wallMs()]
    const renewed = newLock(memberId, nowMs + lockMs, Number.POSITIVE_INFINITY)
    const outcomes = jobs.map((job) => {
      const outcome = checkJob(window, job, nowMs)
      if (outcome !== jobOutcomes.done) return outcome
      if (reports.has(job)) endings.keepReport(job.offset)
      if (job.action === jobActions.decline) keeper.declined(window.runs.at(job.offset)!.lock!)
      settleJob(window, job, renewed, nowMs, wallMs)
      return outcome
    })
    this.#expireIn(lockMs)
    this.#windowChanged()
    return (await loaded.writer.confirm()) ?? outcomes
  }

  followSession(memberId: string, change: SessionChange): void {
    const window = this.window
    if (window === undefined || window.sizes.acquired === 0) return
    followSession(window, memberId, change, this.home.env.clock.monotonicMs())
    this.#expireIn(0)
    this.#windowChanged()
  }

  #windowChanged(): void {
    if (this.#droppedFor !== undefined) return
    this.#plan()
    void this.#loaded!.writer.flush()
    this.offer()
  }

  #plan(): void {
    const { clock, timers } = this.home.env
    this.#loaded!.keeper.follow()
    const dueInMs = this.#loaded!.window.returnDue(clock.wallMs(), this.#loaded!.endOffset())
    timers.expectWork?.(dueInMs)
    this.#expireIn(dueInMs)
    this.#loaded!.dead.follow()
    this.#loaded!.archiving.follow()
  }

  #expireIn(ms: number): void {
    if (ms === Number.POSITIVE_INFINITY || this.#droppedFor !== undefined) return
    const { clock, timers } = this.home.env
    const waitMs = Math.min(Math.max(ms, expiryStepMs), expiryWaitMsMax)
    if (clock.monotonicMs() + waitMs >= this.#timerMs) return
    this.#timerMs = clock.monotonicMs() + waitMs
    this.#timer?.cancel()
    // After a pause of the process, acknowledgements that have arrived meanwhile are read first.
    this.#timer = timers.after(waitMs, () => timers.soon(() => this.#expire()))
  }

  #expire(): void {
    if (this.#droppedFor !== undefined) return
    this.#timerMs = Number.POSITIVE_INFINITY
    // Finished jobs may wait for their outcomes to be stored, and would run again. No job is delivered meanwhile.
    const keepsLocks = this.#loaded!.endings.failure !== undefined
    this.#expireIn(keepsLocks ? keptLocksCheckMs : expireLocks(this.window!, this.home.env.clock.monotonicMs()))
    this.#windowChanged()
  }
}
