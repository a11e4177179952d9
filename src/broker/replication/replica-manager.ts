/**
 * The partitions of this broker, as the metadata image assigns them.
 *
 * Applies each new image: leadership changes take effect at once, and work on the disk (`replica-logs`) follows in
 * order. It also connects the parts that serve all partitions: logs, fetchers, proposals of in-sync sets, and moves.
 */
import { type BrokerEpoch, type BrokerId, type Offset, type Uuid, zeroUuid } from "../../core/base/ids.js"
import type { LogConfig } from "../../core/config/log-config.js"
import type { Env, Timer } from "../../core/env/env.js"
import {
  type DirectoryAssignment,
  emptyImage,
  type MetadataImage,
  type PartitionImage,
  type TopicImage,
} from "../metadata/image.js"
import { topicMirror } from "../metadata/mirrors.js"
import type { ConnectPeer, PeerAddress } from "../../core/net/peer.js"
import { Errors, type ErrorCode } from "../../core/protocol/errors.js"
import { reasons } from "../storage/deletion/deletion-reasons.js"
import type { Log } from "../storage/log/log.js"
import type { LogManager } from "../storage/log-manager.js"
import { AbsentPartitions } from "../storage/producers/refused-batches.js"
import { CommitWaits } from "./commit-waits.js"
import { DirectoryAssignments } from "./directory-assignments.js"
import { DirectoryMoves } from "./directory-moves.js"
import { type DescribedDirectory, describeDirectories } from "./directory-report.js"
import { FlushPromises } from "./flush-promises.js"
import { type AlterPartition, IsrChanges } from "./isr-changes.js"
import { LargeChanges, largeChangeLogs } from "./large-changes.js"
import { LedPartitions } from "./led-partitions.js"
import type { Partition, PartitionHome } from "./partition.js"
import { preferredReplica } from "./preferred-replica.js"
import { RefusedLeaderships } from "./refused-leaderships.js"
import type { Repairs } from "./repairs.js"
import type { FetcherSettings } from "./fetcher-options.js"
import { ReplicaFetchers } from "./replica-fetchers.js"
import { hostRetryMs, type MissingReplica, ReplicaHosting } from "./replica-hosting.js"
import { inParallel, ReplicaLogs } from "./replica-logs.js"
import { ReplicationQuota, type ThrottleSettings } from "./replication-quota.js"
import { type Backlog, SlowBacklogs } from "./slow-backlogs.js"

/** What replication with other brokers needs. */
export interface ClusterOptions {
  readonly connect: ConnectPeer
  /** Address of the listener for other brokers. */
  readonly endpointOf: (brokerId: BrokerId) => PeerAddress | undefined
  /** Sends a request to the active controller. Rejects if it cannot be reached. */
  readonly alterPartition: AlterPartition
  /** Epoch of this broker's current registration. */
  readonly brokerEpoch: () => BrokerEpoch
  readonly throttles: ThrottleSettings
  /** See `CommitWaitsOptions`. Absent: none. */
  readonly stallsMs?: (withinMs: number) => readonly number[]
  readonly settings: FetcherSettings & {
    /** `replica.lag.time.max.ms` */
    readonly lagTimeMaxMs: number
    /** `replica.selector.class` names Kafka's RackAwareReplicaSelector. */
    readonly isRackAware: boolean
  }
}

export interface ReplicaManagerOptions {
  readonly env: Env
  readonly nodeId: BrokerId
  readonly logs: LogManager
  readonly configOf: (topic: string) => LogConfig
  /**
   * Reports replicas that are in other directories than the metadata says. Resolves with false if the report must be
   * repeated.
   */
  readonly assignDirectories: (assignments: readonly DirectoryAssignment[]) => undefined | Promise<boolean>
  /** A bug was found: the node must stop. */
  readonly onBroken: (error: unknown) => void
  /** The role of the partition may have changed. */
  readonly onRole?: (partition: Partition) => void
  /** Undefined: there are no other brokers. */
  readonly cluster?: ClusterOptions
}

/** Sending a byte costs this share of the work of storing one. */
const sendingWeight = 0.25

export class ReplicaManager implements PartitionHome {
  readonly #partitions = new Map<string, (Partition | undefined)[]>()
  /** What the logs of partitions must wait for that this broker does not have yet. */
  readonly absentPartitions = new AbsentPartitions()
  readonly commitWaits: CommitWaits<Partition>
  readonly #backlogs: SlowBacklogs
  /** The bytes that this broker has stored, and a share of those sent to consumers and returning replicas. */
  workBytes = 0
  #slowBrokers: ReadonlySet<BrokerId> = new Set()
  /** Set before the first image is applied. */
  repairs: Repairs | undefined
  readonly #led: LedPartitions
  readonly #moves: DirectoryMoves
  readonly #fetchers: ReplicaFetchers | undefined
  readonly #isrChanges: IsrChanges | undefined
  readonly #leaderQuota: ReplicationQuota | undefined
  readonly #followerQuota: ReplicationQuota | undefined
  readonly #logs: ReplicaLogs
  readonly #largeChanges: LargeChanges
  readonly #promises: FlushPromises
  readonly #refusedLeaderships: RefusedLeaderships
  readonly #assignments: DirectoryAssignments
  readonly #hosting: ReplicaHosting
  #promisesRetry: Timer | undefined
  #image: MetadataImage = emptyImage
  #stopped = false

  constructor(private readonly options: ReplicaManagerOptions) {
    const { env, nodeId, logs, cluster, onBroken } = options
    this.#largeChanges = new LargeChanges(env)
    this.#refusedLeaderships = new RefusedLeaderships(env)
    this.#promises = new FlushPromises({ logs, configOf: options.configOf })
    this.#led = new LedPartitions(env, this.lagTimeMaxMs)
    this.commitWaits = new CommitWaits({
      env,
      nodeId,
      brokers: this,
      isHeldBack: (partition, brokerId) => this.#isHeldBack(partition, brokerId),
      stallsMs: cluster?.stallsMs ?? (() => []),
    })
    this.#backlogs = new SlowBacklogs(env.clock)
    this.#moves = new DirectoryMoves({
      env,
      logs,
      onBroken,
      partition: (topic, index) => this.partition(topic, index),
      absenceOf: (topic, index) => {
        const known = this.#image.topics.get(topic)
        return known === undefined ? Errors.UNKNOWN_TOPIC_OR_PARTITION : this.absenceOf(known, index).errorCode
      },
      moved: (partition) => this.#assignments.report([partition]),
      deleteLog: (log) => this.#logs.delete(log, reasons.otherCopy(undefined)),
      enqueue: (task) => this.#logs.enqueue(task),
    })
    const stateOf = (topic: string, topicId: Uuid, index: number) => this.#replicaState(topic, topicId, index)
    this.#logs = new ReplicaLogs(
      { env, nodeId, logs, configOf: (topic) => this.#configOf(topic), stateOf, onBroken },
      this.#moves,
    )
    this.#assignments = new DirectoryAssignments(
      {
        env,
        nodeId,
        logs,
        assign: options.assignDirectories,
        stateOf: ({ topic, topicId, partition }) => stateOf(topic, topicId, partition),
        hosted: () => [...this.#partitions.values()].flatMap((hosted) => hosted.flatMap((each) => each ?? [])),
      },
      this.#logs,
    )
    this.#hosting = new ReplicaHosting({
      env,
      home: this,
      logs,
      replicaLogs: this.#logs,
      assignments: this.#assignments,
      absentPartitions: this.absentPartitions,
      partitions: this.#partitions,
      topic: (name) => this.#image.topics.get(name),
      stateOf,
      configOf: (topic) => this.#configOf(topic),
      followRole: (partition) => this.#followRole(partition),
      stopPartition: (partition) => this.#stopPartition(partition, Errors.NOT_LEADER_OR_FOLLOWER),
    })
    if (cluster === undefined) return
    this.#isrChanges = new IsrChanges({
      env,
      brokerId: nodeId,
      brokerEpoch: cluster.brokerEpoch,
      alterPartition: cluster.alterPartition,
      onRefused: (partition) => this.#led.refused(partition),
    })
    const nowMs = () => this.nowMs()
    const { leaderRate, leaderReplicas, followerRate, followerReplicas, newReplicaRate } = cluster.throttles
    this.#leaderQuota = new ReplicationQuota(nodeId, nowMs, leaderRate, leaderReplicas, newReplicaRate)
    const quota = new ReplicationQuota(nodeId, nowMs, followerRate, followerReplicas, newReplicaRate)
    this.#followerQuota = quota
    this.#fetchers = new ReplicaFetchers({
      env,
      nodeId,
      brokerEpoch: cluster.brokerEpoch,
      settings: cluster.settings,
      connect: cluster.connect,
      endpointOf: cluster.endpointOf,
      truncate: (partition, leaderEpoch, truncate) => this.#truncate(partition, leaderEpoch, truncate),
      isCreatedByMirror: ({ topicId }) => creationOf(this.#image, topicId) !== zeroUuid,
      directoryIdOf: (log) => logs.directoryOf(log).directoryId,
      checkpointLogStart: (partition) => this.checkpointLogStartOffset(partition),
      isThrottled: (partition) => quota.budgetFor(partition, nodeId)?.isSpent === true,
      fetched: (partition, bytes) => quota.budgetFor(partition, nodeId)?.spend(bytes),
      onBroken,
    })
  }

  get nodeId(): BrokerId {
    return this.options.nodeId
  }

  get lagTimeMaxMs(): number {
    return this.options.cluster?.settings.lagTimeMaxMs ?? Number.POSITIVE_INFINITY
  }

  nowMs(): number {
    return this.options.env.clock.monotonicMs()
  }

  brokerEpoch(): BrokerEpoch {
    return this.options.cluster?.brokerEpoch() ?? -1
  }

  eligibleEpoch(brokerId: BrokerId): BrokerEpoch | undefined {
    const broker = this.#image.brokers.get(brokerId)
    return broker === undefined || broker.fenced || broker.inControlledShutdown ? undefined : broker.brokerEpoch
  }

  isAlive(brokerId: BrokerId): boolean {
    return this.#image.brokers.get(brokerId)?.fenced === false
  }

  /** See `LedPartitions.gainedMs`. */
  get leadershipGainedMs(): number {
    return this.#led.gainedMs
  }

  get slowBrokers(): ReadonlySet<BrokerId> {
    return this.#slowBrokers
  }

  /** The controller has named the slow brokers. */
  onSlowBrokers(brokerIds: readonly BrokerId[]): void {
    if (brokerIds.length === this.#slowBrokers.size && brokerIds.every((id) => this.#slowBrokers.has(id))) return
    this.#slowBrokers = new Set(brokerIds)
    this.#backlogs.follow(this.#slowBrokers)
    this.#led.brokersChanged()
  }

  /** What the slow brokers lack in the partitions that this one leads. */
  slowBacklogs(): Backlog[] {
    return this.#backlogs.report(this.#led.underReplicated)
  }

  appended(partition: Partition, bytes: number): void {
    this.workBytes += bytes
    this.commitWaits.watch(partition)
  }

  isrProposed(partition: Partition): void {
    this.#isrChanges?.propose(partition)
  }

  followerAdvanced(partition: Partition): void {
    this.#fetchers?.advanced(partition)
  }

  /**
   * Without `repairs`, the replica goes offline and starts again from others that have the records. If there are none,
   * its readable records are still served.
   */
  foundDamaged(partition: Partition, problem: string, offset?: Offset): void {
    if (this.repairs !== undefined) this.repairs.search(partition, offset)
    else if (this.#logs.isKeptByOthers(partition.state)) partition.log.goOffline(problem)
  }

  wentOffline(partition: Partition): void {
    this.#hosting.wentOffline(partition)
  }

  leadershipRefused(partition: Partition): void {
    this.#refusedLeaderships.refused(partition)
  }

  /**
   * Resolves when a moving replica accepts appends again. Undefined, which is nearly always the case: none refuses
   * them.
   */
  get appendsHeld(): Promise<void> | undefined {
    return this.#moves.appendsHeld
  }

  partition(topic: string, index: number): Partition | undefined {
    return this.#partitions.get(topic)?.[index]
  }

  *partitions(): IterableIterator<Partition> {
    for (const ofTopic of this.#partitions.values())
      for (const partition of ofTopic) if (partition !== undefined) yield partition
  }

  /** Why this broker has no `partition` of an existing topic. */
  absenceOf(topic: TopicImage, index: number): { errorCode: ErrorCode } {
    const partition = topic.partitions[index]
    if (partition === undefined) return { errorCode: Errors.UNKNOWN_TOPIC_OR_PARTITION }
    const isOurs = partition.replicas.includes(this.options.nodeId)
    const failed = isOurs && this.options.logs.directories.every(({ failureReason }) => failureReason !== undefined)
    return { errorCode: failed ? Errors.KAFKA_STORAGE_ERROR : Errors.NOT_LEADER_OR_FOLLOWER }
  }

  /** Leaders that this broker follows and cannot reach, each with the monotonic time since when. */
  unreachableLeaders(): ReadonlyMap<BrokerId, number> {
    return this.#fetchers?.unreachable() ?? new Map()
  }

  /** See `ReplicaFetchers.silent`. */
  silentLeaders(overdueMs: number): Iterable<BrokerId> {
    return this.#fetchers?.silent(overdueMs) ?? []
  }

  /** This broker's id if its replica is offline, because its disk failed or its log is damaged. */
  offlineReplicas(topic: string, index: number, replicas: readonly BrokerId[]): readonly BrokerId[] {
    const { nodeId } = this.options
    const partition = this.partition(topic, index)
    return replicas.includes(nodeId) && partition !== undefined && partition.log.offlineReason !== undefined
      ? [nodeId]
      : []
  }

  /** Failed directories, which must be reported to the controller. */
  failedDirectoryIds(): readonly Uuid[] {
    return this.options.logs.failedDirectoryIds()
  }

  /** See `preferredReplica`. */
  preferredReadReplica(partition: Partition, rackId: string, fetchOffset: Offset): BrokerId | undefined {
    const { cluster, nodeId } = this.options
    if (cluster?.settings.isRackAware !== true) return undefined
    return preferredReplica(partition, rackId, fetchOffset, this.#image.brokers, nodeId)
  }

  /** Applies a newer image. Leaders and epochs change before this returns. Logs are created and deleted afterwards. */
  apply(image: MetadataImage): void {
    const before = this.#image
    this.#image = image
    const missing: MissingReplica[] = []
    const doomed: TopicImage[] = []
    const removed: Partition[] = []
    // Before the in-sync sets change: a smaller set must not commit records with a min ISR that no longer applies.
    if (this.#promises.follow(image, before)) this.#logs.enqueue(() => this.#settlePromises())
    const configured = this.#applyConfigs(image, before)
    for (const name of image.topics.changedKeys(before.topics)) {
      const topic = image.topics.get(name)
      const old = before.topics.get(name)
      if (
        old !== undefined &&
        (old.topicId !== topic?.topicId || creationOf(before, old.topicId) !== creationOf(image, old.topicId))
      ) {
        this.#stopTopic(name)
        doomed.push(old)
      }
      if (topic !== undefined) missing.push(...this.#updateTopic(topic, removed))
    }
    // Again after the in-sync sets have changed: records that a lower min ISR commits depend on the new sets.
    for (const name of configured)
      for (const partition of this.#partitions.get(name) ?? []) partition?.offsets.advanceHighWatermark()
    if (image.brokers !== before.brokers) this.#brokersChanged(image, before)
    this.#fetchers?.tidy()
    const isLarge = missing.length >= largeChangeLogs
    if (isLarge) this.#largeChanges.came()
    if (missing.length > 0 || doomed.length > 0 || removed.length > 0) {
      this.#logs.enqueue(async () => {
        for (const topic of doomed) await this.#logs.deleteTopic(topic)
        await inParallel(removed, (gone) => this.#logs.deleteReplica(gone.topic, gone.topicId, gone.partition))
        if (isLarge) await this.#largeChanges.over(() => this.#stopped)
        await this.#hosting.start(missing)
      })
    }
  }

  /** When the directories have stored it, records of a topic may be acknowledged without a sync. */
  async #settlePromises(): Promise<void> {
    const isSettled = await this.#promises.settle(() => {
      for (const topic of this.#partitions.keys()) this.#refreshConfig(topic)
      for (const partition of this.partitions()) partition.offsets.advanceHighWatermark()
    })
    if (isSettled || this.#stopped) return
    this.#promisesRetry = this.options.env.timers.after(hostRetryMs, () =>
      this.#logs.enqueue(() => this.#settlePromises()),
    )
  }

  #configOf(topic: string): LogConfig {
    return this.#promises.configOf(topic, this.#image.topics.get(topic)?.topicId)
  }

  #brokersChanged(image: MetadataImage, before: MetadataImage): void {
    for (const [brokerId, broker] of image.brokers)
      if (before.brokers.get(brokerId) !== broker) this.#fetchers?.leaderChanged(brokerId)
    this.#led.brokersChanged()
  }

  /** Resolves when the work on the disk for all applied images is done. */
  applied(): Promise<void> {
    return this.#logs.done
  }

  #stopTopic(name: string): void {
    const partitions = this.#partitions.get(name) ?? []
    this.#partitions.delete(name)
    this.#hosting.forgetTopic(name)
    for (const partition of partitions)
      if (partition !== undefined) this.#stopPartition(partition, Errors.UNKNOWN_TOPIC_OR_PARTITION)
  }

  #stopPartition(partition: Partition, error: ErrorCode): void {
    partition.stop(error)
    this.#followRole(partition)
  }

  /** Informs the other parts about the current role of the partition. */
  #followRole(partition: Partition): void {
    this.#led.look(partition)
    this.#fetchers?.follow(partition)
    this.options.onRole?.(partition)
  }

  #replicaState(topic: string, topicId: Uuid, index: number): PartitionImage | undefined {
    const known = this.#image.topics.get(topic)
    return known?.topicId === topicId ? known.partitions[index] : undefined
  }

  /** Updates the existing partitions, and returns those that must be created. */
  #updateTopic(topic: TopicImage, removed: Partition[]): MissingReplica[] {
    let partitions = this.#partitions.get(topic.name)
    if (partitions === undefined) {
      this.#partitions.set(topic.name, (partitions = []))
      this.#refreshThrottles(topic.name)
    }
    const hosted = partitions
    return topic.partitions.flatMap((state, index) => {
      const partition = hosted[index]
      if (!state.replicas.includes(this.options.nodeId)) {
        if (partition === undefined) return []
        hosted[index] = undefined
        this.#stopPartition(partition, Errors.NOT_LEADER_OR_FOLLOWER)
        removed.push(partition)
        return []
      }
      if (partition === undefined) return [{ topic, index }]
      if (partition.state === state) return []
      if (needsLogCheck(partition.state, state) && this.#logs.isOutdated(partition.log, state)) {
        hosted[index] = undefined
        this.#stopPartition(partition, Errors.NOT_LEADER_OR_FOLLOWER)
        return [{ topic, index }]
      }
      const isReassigned = this.#assignedDirectory(partition.state) !== this.#assignedDirectory(state)
      partition.update(state)
      this.#logs.follow(partition.log, state)
      this.#followRole(partition)
      if (partition.log.offlineReason === undefined && !partition.log.isIncomplete) {
        // An old report can arrive late. While the metadata names a wrong directory, the replica cannot come into sync.
        if (isReassigned) this.#assignments.report([partition])
        return []
      }
      const missing = this.#hosting.startAgain(partition)
      // Other replicas may have joined the in-sync set since the damage was found.
      if (missing.length === 0) this.#assignments.report([partition])
      return missing
    })
  }

  #assignedDirectory({ directories, replicas }: PartitionImage): Uuid | undefined {
    return directories[replicas.indexOf(this.nodeId)]
  }

  /** Returns the topics whose settings may have changed. */
  #applyConfigs(image: MetadataImage, before: MetadataImage): readonly string[] {
    const names: string[] = []
    let everything = false
    for (const key of image.configs.changedKeys(before.configs)) {
      const [type, name] = [key.slice(0, key.indexOf(":")), key.slice(key.indexOf(":") + 1)]
      if (type === "2") names.push(name)
      else if (type === "4") everything = true
    }
    const changed = everything ? [...this.#partitions.keys()] : names
    for (const name of changed) this.#refreshConfig(name)
    return changed
  }

  #refreshConfig(topic: string): void {
    this.#refreshThrottles(topic)
    const partitions = this.#partitions.get(topic)
    if (partitions === undefined || partitions.length === 0) return
    const config = this.#configOf(topic)
    for (const partition of partitions) if (partition !== undefined) partition.log.config = config
  }

  #refreshThrottles(topic: string): void {
    this.#leaderQuota?.refresh(topic)
    this.#followerQuota?.refresh(topic)
  }

  /**
   * Whether a follower may not get records of this partition now: the replication quota is used up, and no commit waits
   * for the follower.
   */
  isThrottled(partition: Partition, replicaId: BrokerId): boolean {
    if (this.#leaderQuota?.budgetFor(partition, replicaId)?.isSpent !== true) return false
    const { leadership, log } = partition
    const follower = leadership?.follower(replicaId)
    return follower !== undefined && !leadership!.waitsFor(follower, log.writtenOffset, this)
  }

  #isHeldBack(partition: Partition, replicaId: BrokerId): boolean {
    return (
      partition.state.addingReplicas.includes(replicaId) ||
      this.#leaderQuota?.names(partition, this.nodeId) === true ||
      this.#followerQuota?.names(partition, replicaId) === true
    )
  }

  /** Counts what was sent to a follower. */
  replicated(partition: Partition, replicaId: BrokerId, bytes: number, records: number): void {
    this.#leaderQuota?.budgetFor(partition, replicaId)?.spend(bytes)
    if (bytes === 0) return
    this.commitWaits.sent(replicaId, bytes)
    if (partition.state.isr.includes(replicaId)) return
    this.workBytes += sendingWeight * bytes
    this.#backlogs.sent(partition, replicaId, bytes, records)
  }

  /** Counts bytes that were sent to a consumer. */
  consumed(partition: Partition, bytes: number): void {
    partition.traffic.bytesOut += bytes
    this.workBytes += sendingWeight * bytes
  }

  /** A copy of the log in another directory may have records that are truncated now, so the copy is started again. */
  async #truncate(
    partition: Partition,
    leaderEpoch: number,
    truncate: (log: Log) => Promise<void>,
    asLeader = false,
  ): Promise<boolean> {
    const { topic, partition: index } = partition
    const path = await this.#moves.cancel(topic, index)
    try {
      return await partition.truncate(leaderEpoch, truncate, asLeader)
    } finally {
      // This broker may have become the leader during the truncation.
      this.#followRole(partition)
      if (path !== undefined) await this.#moves.begin(topic, index, path)
    }
  }

  /** For a leader that mirrors another cluster. See `Partition.truncate`. */
  truncateLed(partition: Partition, leaderEpoch: number, truncate: (log: Log) => Promise<void>): Promise<boolean> {
    return this.#truncate(partition, leaderEpoch, truncate, true)
  }

  /** Resolves with true when the partition's current log start offset is on the disk. */
  checkpointLogStartOffset(partition: Partition): Promise<boolean> {
    return this.options.logs.checkpointOf(partition.log)
  }

  describeDirectories(wanted: (topic: string, partition: number) => boolean): Promise<DescribedDirectory[]> {
    return describeDirectories(this.options.env, this.options.logs, wanted)
  }

  /** See `DirectoryMoves.begin`. */
  moveToDirectory(topic: string, index: number, path: string): Promise<ErrorCode> {
    return this.#moves.begin(topic, index, path)
  }

  resumeMoves(): void {
    this.#moves.resume()
  }

  /** See `ReplicaLogs.clearStrays`. */
  clearStrays(removedTopicIds: ReadonlySet<Uuid>): void {
    this.#logs.clearStrays(removedTopicIds, ({ topic, topicId }) => this.#image.topics.get(topic)?.topicId === topicId)
  }

  /** Ends all changes and fails the waiting requests. The log manager closes the logs. */
  async stop(): Promise<void> {
    this.#stopped = true
    this.#hosting.stop()
    this.#promisesRetry?.cancel()
    this.#assignments.stop()
    const working = this.#logs.stop()
    this.#led.stop()
    this.commitWaits.stop()
    this.#isrChanges?.stop()
    this.#fetchers?.stop()
    for (const partitions of this.#partitions.values())
      for (const partition of partitions) partition?.stop(Errors.NOT_LEADER_OR_FOLLOWER)
    await working
    await this.#moves.stop()
  }
}

/** A mirror can create a deleted topic again with the same id. */
const creationOf = (image: MetadataImage, topicId: Uuid): Uuid => topicMirror(image, topicId)?.creationId ?? zeroUuid

/**
 * Whether a running replica may have a log from another leader or an earlier assignment: the leader has changed, or the
 * replica has missed a change. Each election and each removal raises the leader epoch.
 */
function needsLogCheck(before: PartitionImage, after: PartitionImage): boolean {
  if (after.leaderEpoch === before.leaderEpoch) return false
  return after.leader !== before.leader || after.partitionEpoch > before.partitionEpoch + 1
}
