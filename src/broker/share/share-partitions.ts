/**
 * The share partitions and share sessions of a broker.
 *
 * A share partition is loaded by its first fetch. The partitions of a group are unloaded when its last session on this
 * broker ends, so a broker without members of share groups has no work with them. Calls without a session, locks of a
 * queue and unwritten letters keep a partition loaded.
 */
import type { Offset, Uuid } from "../../core/base/ids.js"
import type { Env, Timer } from "../../core/env/env.js"
import { within } from "../../core/env/waiting.js"
import { topicById } from "../metadata/image.js"
import { groupOverrides, queueTopics, suitsLimit } from "../metadata/queues.js"
import { type Condition, namedGroups } from "../../core/observe/conditions.js"
import type { Samples } from "../../core/observe/exposition.js"
import { Errors } from "../../core/protocol/errors.js"
import type { Partition } from "../replication/partition.js"
import type { Access } from "../requests/access/access.js"
import { lookUpOffset } from "../requests/api/list-offsets.js"
import { locateLeader } from "../requests/leader-lookup.js"
import type { Services } from "../requests/services.js"
import type { ShareSettings, ShareSettingsOf } from "../requests/share-settings.js"
import { ChunkReader } from "./chunk-reader.js"
import { CountedTopics, type DeliveryCounts } from "./delivery-counts.js"
import type { Refusal } from "./delivery-window.js"
import { type Loaded, SharePartition, type SharePartitionHome } from "./share-partition.js"
import { partitionKey } from "./session-partitions.js"
import { type ShareSession, ShareSessions } from "./share-sessions.js"
import type { ShareKey, ShareStateClient } from "./state-client.js"
import { pageOfBatchesMax } from "../coordinator/share/contract.js"
import type { SettledJob } from "./acknowledgements.js"
import { budgetSetting, bytesPerJob, JobBudget } from "./job-budget.js"
import type { Backlog, JobCounts } from "./job-census.js"
import { type JobList, type JobSelection, listJobs } from "./job-list.js"
import type { ReadyJobs } from "./job-order.js"
import { findJobs, type JobAnswers, type JobQuestion } from "./job-states.js"
import type { LetterWriter } from "./letter-contract.js"
import type { SessionChange } from "./lock-ends.js"
import type { OutcomeStore } from "./outcome-contract.js"
import type { FoundRedriven, RetryQuestion } from "./redriven-jobs.js"
import { RunningTenants } from "./running-tenants.js"
import { notLeading, refusalOf } from "./state-writer.js"

export interface SharePartitionsOptions {
  readonly env: Env
  readonly states: ShareStateClient
  readonly settings: ShareSettingsOf
  readonly letters: LetterWriter
  readonly outcomes: OutcomeStore
  readonly sessionsMax: number
  /** See `BudgetSizes`. */
  readonly jobBytes: number
  readonly services: () => Services
  readonly onBroken: (error: unknown) => void
}

/** The records of a group and a topic on this broker. */
export interface TopicDeliveries extends DeliveryCounts {
  readonly groupId: string
  readonly topic: string
  readonly locked: number
  readonly delayed: number
}

const outcomes = ["accepted", "released", "rejected", "expired", "exhausted", "deleted"] as const
/** A partition that is used without a session stays loaded for at least this time. */
const unusedMs = 60_000
/** The heap for kept chunks, in addition to the budget of jobs and as a share of it. */
const chunksShare = 1 / 8
/** The priorities and the tenants that a count names for one partition. */
const listedRanksMax = 100

export class SharePartitions {
  readonly sessions: ShareSessions
  readonly budget: JobBudget
  readonly #groups = new Map<string, Map<string, SharePartition>>()
  readonly #counted: CountedTopics
  readonly #home: SharePartitionHome
  #isStopped = false
  /** Since the last search for unused partitions. */
  #used = new WeakSet<SharePartition>()
  #unloadTimer: Timer | undefined

  constructor(private readonly options: SharePartitionsOptions) {
    this.sessions = new ShareSessions(options.sessionsMax, {
      onChange: (session, change) => this.#followSession(session, change),
    })
    this.#counted = new CountedTopics(options.env.timers, (key) => this.#hasEnded(key))
    const jobsMax = () => options.services().configs.givenOrAtMost(budgetSetting, options.jobBytes / bytesPerJob)
    this.budget = new JobBudget(options.env, () => jobsMax() * bytesPerJob)
    this.#home = {
      ...options,
      budget: this.budget,
      topicIdOf: (topic) => options.services().image().topics.get(topic)?.topicId,
      suitsLimit: (groupId, topic) => suitsLimit(options.services().image(), groupId, topic),
      chunks: new ChunkReader(options.services, options.jobBytes * chunksShare),
      firstOffset: (partition, settings) => this.#firstOffset(partition, settings),
    }
  }

  /** The partition, if the sender may use it and this broker leads it. */
  locate(access: Access, topicId: Uuid, index: number, operation: "read" | "describe" = "read"): Partition | Refusal {
    const services = this.options.services()
    const topic = topicById(services.image(), topicId)
    if (topic === undefined) return { errorCode: Errors.UNKNOWN_TOPIC_ID, errorMessage: null }
    if (!access.may(operation, "topic", topic.name))
      return { errorCode: Errors.TOPIC_AUTHORIZATION_FAILED, errorMessage: null }
    const found = locateLeader(services, topic.name, index, -1)
    if ("error" in found) return { errorCode: found.error, errorMessage: null }
    const isServed = !this.#isStopped && found.partition.topicId === topicId
    return isServed ? found.partition : { errorCode: Errors.NOT_LEADER_OR_FOLLOWER, errorMessage: null }
  }

  loaded(groupId: string, { topicId, partition }: Partition): SharePartition | undefined {
    return this.#groups.get(groupId)?.get(partitionKey(topicId, partition))
  }

  /** The partitions of a group share it for as long as one of them is loaded. */
  tenantsOf(groupId: string): RunningTenants {
    return this.#groups.get(groupId)?.values().next().value?.tenants ?? new RunningTenants()
  }

  load(groupId: string, partition: Partition): SharePartition {
    const known = this.loaded(groupId, partition)
    if (known !== undefined) return known
    const { topicId, topic, partition: index } = partition
    const key = partitionKey(topicId, index)
    const group = this.#groups.get(groupId) ?? new Map<string, SharePartition>()
    const counts = () => this.#counted.of({ groupId, topicId, partition: index }, topic)
    const tenants = this.tenantsOf(groupId)
    const shareKey = { groupId, topicId, partition: index }
    const created = new SharePartition(this.#home, shareKey, partition, tenants, counts, () => {
      group.delete(key)
      if (group.size === 0) this.#groups.delete(groupId)
    })
    this.#groups.set(groupId, group.set(key, created))
    return created
  }

  settle(
    groupId: string,
    partition: Partition,
    memberId: string,
    jobs: readonly SettledJob[],
  ): Promise<number[] | Refusal> {
    return this.#using(groupId, partition, (shared) => shared.settle(memberId, jobs))
  }

  /** Undefined: the group has not started in the partition. */
  countJobs(
    groupId: string,
    partition: Partition,
    deadlineMs: number,
  ): Promise<(JobCounts & Partial<ReadyJobs>) | Refusal | undefined> {
    return this.#started(groupId, partition, async ({ census, dead, archiving, keeper, window }) => {
      const { timers, clock } = this.options.env
      const scanned = keeper.catchUp()
      if (scanned !== undefined) await within(timers, Math.max(0, deadlineMs - clock.monotonicMs()), scanned)
      const counts = await census.count(deadlineMs, dead.failure ?? archiving.failure)
      const slowness = keeper.scan?.slowness
      const obstacle =
        keeper.obstacle ?? counts.obstacle ?? (slowness ? `the queue is slower, because ${slowness}` : null)
      return { ...counts, ...window.order.readyJobs(listedRanksMax), obstacle }
    })
  }

  /** Undefined: as for `countJobs`. */
  listJobs(
    groupId: string,
    partition: Partition,
    selection: JobSelection,
    deadlineMs: number,
  ): Promise<JobList | Refusal | undefined> {
    return this.#started(groupId, partition, (loaded) => listJobs(loaded, selection, deadlineMs))
  }

  /** Undefined: as for `countJobs`. */
  findJobs(
    groupId: string,
    partition: Partition,
    questions: readonly JobQuestion[],
  ): Promise<JobAnswers | Refusal | undefined> {
    const { outcomes } = this.options
    return this.#started(groupId, partition, (loaded) =>
      findJobs(loaded, { outcomes, appended: loaded.redriven }, questions),
    )
  }

  /** See `RedrivenJobs.find`. */
  async findRedriven(
    groupId: string,
    { topic, leaderEpoch, firstPartition, keys }: RetryQuestion,
  ): Promise<FoundRedriven[]> {
    const located = locateLeader(this.options.services(), topic, 0, leaderEpoch)
    if ("error" in located) return keys.map(() => "again")
    const found = await this.#started(groupId, located.partition, ({ redriven }) => redriven.find(firstPartition, keys))
    return Array.isArray(found) ? found : keys.map(() => (found === undefined ? "none" : "again"))
  }

  /** Undefined: as for `countJobs`. */
  backlog(groupId: string, partition: Partition, examinationMs: number): Promise<Backlog | Refusal | undefined> {
    const { clock } = this.options.env
    return this.#started(groupId, partition, ({ census }) => census.backlog(clock.monotonicMs() + examinationMs))
  }

  /** The partitions that are in memory, because a member or a call has used them recently. */
  inUse(): SharePartition[] {
    return this.#all().filter(({ window }) => window !== undefined)
  }

  /**
   * Makes dead letters of the unfinished jobs below `offset`, also of running ones. It stops at the first job whose
   * delay ends after the wall time `dueUntilMs`. Returns the stored start offset, or undefined if the group has not
   * started in the partition.
   */
  async giveUpBelow(
    groupId: string,
    partition: Partition,
    offset: Offset,
    reason: string,
    dueUntilMs: number = Number.POSITIVE_INFINITY,
  ): Promise<Offset | Error | undefined> {
    const result = await this.#started(groupId, partition, ({ dead, endings }) =>
      dead.giveUpBelow(offset, reason, dueUntilMs, (each) => endings.expired(each, reason)),
    )
    if (typeof result !== "object" || result instanceof Error) return result
    return new Error(result.errorMessage ?? "the state of the queue cannot be read now")
  }

  /** The budget, the limit of locks or the isolation level of a group may have changed. */
  onMetadata(): void {
    this.budget.follow()
    for (const each of this.#all()) each.offer()
  }

  stop(): void {
    this.#isStopped = true
    this.#counted.stop()
    this.#unloadTimer?.cancel()
    for (const each of this.#all()) each.drop()
  }

  /** Of one group, or of all. */
  deliveries(onlyGroupId?: string): TopicDeliveries[] {
    const image = this.options.services().image()
    const open = new Map<string, { locked: number; delayed: number }>()
    for (const { key, window } of this.#all()) {
      const name = `${key.topicId}:${key.groupId}`
      const { locked = 0, delayed = 0 } = open.get(name) ?? {}
      open.set(name, {
        locked: locked + (window?.sizes.acquired ?? 0),
        delayed: delayed + (window?.waiting.count ?? 0),
      })
    }
    return this.#counted
      .all()
      .filter(({ groupId, topicId }) => (onlyGroupId ?? groupId) === groupId && topicById(image, topicId) !== undefined)
      .map(({ groupId, topicId, topic, counts }) => ({
        groupId,
        topic,
        ...(open.get(`${topicId}:${groupId}`) ?? { locked: 0, delayed: 0 }),
        ...counts,
      }))
  }

  /** Names the groups whose dead letters cannot be stored, each with one partition, and the slow queues. */
  conditions(): Condition[] {
    const firstOf = (group: Map<string, SharePartition>) => [...group.values()].find(({ condition }) => condition)
    const ofLetters = [...this.#groups.values()].flatMap((group) => firstOf(group)?.condition ?? [])
    return [...namedGroups(ofLetters), ...this.budget.conditions()]
  }

  collect(samples: Samples): void {
    samples.add("ottla_share_sessions", this.sessions.size)
    this.budget.collect(samples)
    for (const each of this.deliveries()) {
      const labels = { group: each.groupId, topic: each.topic }
      samples.add("ottla_share_locked_records", each.locked, labels)
      samples.add("ottla_share_delayed_records", each.delayed, labels)
      samples.add("ottla_share_deliveries_total", each.delivered, labels)
      samples.add("ottla_share_redeliveries_total", each.redelivered, labels)
      for (const outcome of outcomes) samples.add("ottla_share_outcomes_total", each[outcome], { ...labels, outcome })
    }
  }

  async #hasEnded({ groupId, topicId, partition }: ShareKey): Promise<boolean> {
    if (topicById(this.options.services().image(), topicId) === undefined) return true
    const { errorCode, stateEpoch, startOffset } = await this.options.states.summary({ groupId, topicId, partition })
    return errorCode === Errors.NONE && stateEpoch === 0 && startOffset < 0 && !this.#groups.has(groupId)
  }

  #all(): SharePartition[] {
    return [...this.#groups.values()].flatMap((group) => [...group.values()])
  }

  #followSession({ groupId, memberId }: ShareSession, change: SessionChange): void {
    for (const each of [...(this.#groups.get(groupId)?.values() ?? [])]) {
      each.followSession(memberId, change)
      // A large state takes long to load, and the next worker is probably starting.
      if ((each.window?.waiting.count ?? 0) > pageOfBatchesMax) this.#used.add(each)
      else this.#used.delete(each)
      this.#unloadIfUnused(each)
    }
  }

  #unloadIfUnused(shared: SharePartition): void {
    const { groupId } = shared.key
    if (this.sessions.hasGroup(groupId) || this.#isStopped) return
    const isUnused = (): boolean => {
      const { acquired = 0, dead = 0, archiving = 0 } = shared.window?.sizes ?? {}
      const { queue, rules } = this.options.settings(groupId)
      // After a load, a limit per time would wait as at a new leader.
      const hasWork = archiving > 0 || (acquired + dead + (rules?.jobs ?? 0) > 0 && queue !== undefined)
      return !this.sessions.hasGroup(groupId) && !hasWork && !this.#used.has(shared) && shared.calls === 0
    }
    if (isUnused()) shared.unload(isUnused).catch(this.options.onBroken)
    this.#unloadTimer ??= this.options.env.timers.after(unusedMs, () => {
      this.#unloadTimer = undefined
      for (const each of this.#all()) this.#unloadIfUnused(each)
      this.#used = new WeakSet()
    })
  }

  /** For a call without a session. */
  async #using<Result>(
    groupId: string,
    partition: Partition,
    use: (shared: SharePartition) => Promise<Result>,
  ): Promise<Result | Refusal> {
    if (this.#isStopped || !partition.isLeader) return notLeading
    const shared = this.load(groupId, partition)
    shared.calls++
    const result = await use(shared)
    shared.calls--
    this.#used.add(shared)
    this.#unloadIfUnused(shared)
    return result
  }

  /** Undefined: the group has not started in the partition, and the call must not choose its first offset. */
  async #started<Result>(
    groupId: string,
    partition: Partition,
    use: (loaded: Loaded) => Promise<Result>,
  ): Promise<Result | Refusal | undefined> {
    const { states, settings } = this.options
    const key = { groupId, topicId: partition.topicId, partition: partition.partition }
    const summary = await states.summary(key)
    if (summary.errorCode !== Errors.NONE) return refusalOf(summary)
    const isOfQueue = queueTopics(groupOverrides(this.options.services().image(), groupId)).includes(partition.topic)
    const mayStart =
      (summary.stateEpoch > 0 || isOfQueue) && settings(groupId, partition).offsetReset.type === "earliest"
    if (summary.startOffset < 0 && !mayStart) return undefined
    // A partition that no member has had lacks a state. The states of members have higher epochs, and replace this one.
    if (summary.startOffset < 0 && summary.stateEpoch === 0) await states.initialize(key, 1, -1)
    const known = await this.loaded(groupId, partition)?.loaded()
    // The write drops a state from before a reset.
    if (
      known !== undefined &&
      "writer" in known &&
      (known.stateEpoch !== summary.stateEpoch || summary.startOffset < 0)
    )
      await known.writer.confirm()
    return this.#using(groupId, partition, async (shared) => {
      const loaded = await shared.loaded()
      return "errorCode" in loaded ? loaded : use(loaded)
    })
  }

  async #firstOffset(partition: Partition, { offsetReset, isolation }: ShareSettings): Promise<Offset | Refusal> {
    if (offsetReset.type === "earliest") return partition.logStartOffset
    const services = this.options.services()
    const { clock } = services.env
    const deadlineMs = clock.monotonicMs() + services.configs.brokerNumber("remote.list.offsets.request.timeout.ms")
    // The records of an open transaction are later ones for a group that gets them only after their commit.
    const visible = offsetReset.type === "latest" ? isolation : "read_uncommitted"
    const lookUp = (timestamp: number) => lookUpOffset(services, partition, timestamp, visible, () => deadlineMs)
    const endOffset = partition.highWatermark
    const { errorCode, offset } = await lookUp(
      offsetReset.type === "duration" ? Math.max(0, clock.wallMs() - offsetReset.durationMs) : -1,
    )
    if (errorCode === Errors.NONE) return offset < 0 ? endOffset : offset
    const mayPass = errorCode === Errors.OFFSET_NOT_AVAILABLE || errorCode === Errors.REQUEST_TIMED_OUT
    return { errorCode: mayPass ? Errors.NOT_LEADER_OR_FOLLOWER : errorCode, errorMessage: null }
  }
}
