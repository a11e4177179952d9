/**
 * One partition replica on this broker: its role, and which requests may append to it or read from it.
 *
 * Each request is checked against the leader epoch. `partition-offsets` has the high watermark and the requests that
 * wait for it, `storage/log/log` the records, and `leader-state` the rules of the in-sync set.
 */
import { invariant } from "../../core/base/assert.js"
import type { BagEntry } from "../../core/base/bag.js"
import type { BrokerEpoch, BrokerId, LeaderEpoch, Offset, Uuid } from "../../core/base/ids.js"
import { topicPartitionName } from "../../core/base/ids.js"
import type { PartitionImage } from "../metadata/image.js"
import { Errors, type ErrorCode } from "../../core/protocol/errors.js"
import type { EpochEndOffset } from "../storage/log/leader-epoch-cache.js"
import {
  type AppendOptions,
  type AppendResult,
  type Log,
  type LogListener,
  refusedAppend,
  silentListener,
} from "../storage/log/log.js"
import type { AdvanceListener } from "./advance-listeners.js"
import { type FollowerFetch, LeaderState, type ReplicaBrokers } from "./leader-state.js"
import {
  checkPosition,
  failedRead,
  type Isolation,
  type PartitionRead,
  type ReadRequest,
  readRecords,
} from "./partition-reads.js"
import { PartitionOffsets } from "./partition-offsets.js"
import { PartitionTransactions } from "./partition-transactions.js"
import { laterEpochRemedy } from "./refused-leaderships.js"
import type { Repairs } from "./repairs.js"
import { replicatedOffsetOf } from "./replicated-offset.js"
import { minIsrFor, settledReplicas } from "../../core/base/min-isr.js"

/** What the partitions of a broker share. */
export interface PartitionHome extends ReplicaBrokers {
  readonly nodeId: BrokerId
  /** Epoch of this broker's current registration. */
  brokerEpoch(): BrokerEpoch
  /** The replica has appended batches of this size, as a leader or a follower. */
  appended(partition: Partition, bytes: number): void
  /** The partition proposes another in-sync set: the controller must be asked. */
  isrProposed(partition: Partition): void
  /** `logEndOffset` or `flushedOffset` of a following replica has changed, or it has gone offline. */
  followerAdvanced(partition: Partition): void
  /** Records that were reported to be on the disk cannot be read. */
  foundDamaged(partition: Partition, problem: string, offset?: Offset): void
  readonly repairs?: Repairs | undefined
  /** The log of the partition does not serve requests any more. */
  wentOffline(partition: Partition): void
  /** The metadata names this broker as the leader in a lower epoch than the log has, so it refuses to lead. */
  leadershipRefused(partition: Partition): void
}

/**
 * Bytes and records that this broker has appended to a topic as a leader, and bytes sent to consumers. The numbers
 * never decrease, even if partitions of the topic are removed.
 */
export interface TopicTraffic {
  bytesIn: number
  recordsIn: number
  bytesOut: number
  /** Acknowledged batches of clients, and the sum of the times from their request to the acknowledgement. */
  writes: number
  writeMs: number
  failedWrites: number
  failedBytes: number
  /** Monotonic time at which all numbers were 0. */
  readonly sinceMs: number
}

/** How long a client may wait for the previous leader: the default `request.timeout.ms` of Kafka's clients. */
const newLeaderMs = 30_000

export class Partition implements LogListener {
  readonly offsets: PartitionOffsets
  readonly transactions = new PartitionTransactions(this)
  /** The `replicatedOffset` in the last response of the current leader. */
  leaderReplicatedOffset: Offset = 0
  /** The log is being copied to another directory. */
  isMoving = false
  /** The directories from which the log has moved since this broker hosts the replica. */
  formerDirectories: readonly Uuid[] | undefined = undefined
  #log: Log
  #state: PartitionImage
  /** Defined while this replica leads. */
  #leader: LeaderState | undefined
  /** Above zero while the log is being truncated. A new role begins only after that. */
  #truncating = 0
  #appendsHeld: { readonly resumed: Promise<void>; resume(): void } | undefined
  #stoppedFor: ErrorCode | undefined
  #isSuperseded = false
  /** A consumer has read from this replica under the current leader. */
  #wasRead = false
  /** The directory of this log has stored that it may have gaps. */
  #logWithGaps: Log | undefined

  constructor(
    private readonly home: PartitionHome,
    readonly topic: string,
    readonly topicId: Uuid,
    readonly partition: number,
    log: Log,
    state: PartitionImage,
    /** Shared by the partitions of a topic. The code that sends records to consumers adds to `bytesOut`. */
    readonly traffic: TopicTraffic,
  ) {
    this.#log = log
    this.#state = state
    this.offsets = new PartitionOffsets(this, home)
    log.listener = this
    this.#maybeBecomeLeader()
    this.#check()
  }

  /**
   * Checks that the role fits the metadata, after either has changed. The epochs in the metadata are input: they go
   * back if the controllers are restored from a copy.
   */
  #check(): void {
    const leader = this.#leader
    if (leader === undefined) return
    this.assert(this.#stoppedFor === undefined, "a stopped replica must not lead")
    this.assert(this.#state.leader === this.home.nodeId, "a leadership must end when the metadata names another leader")
    this.assert(leader.leaderEpoch === this.#state.leaderEpoch, "a leadership must end with its epoch")
    this.assert(leader.partitionEpoch === this.#state.partitionEpoch, "a leader must use the newest in-sync set")
  }

  /** An `invariant` whose message has the partition's state. It builds the text only for a violation. */
  assert(holds: boolean, meaning: string): void {
    if (holds) return
    const { leader, leaderEpoch, partitionEpoch, isr } = this.#state
    const role = `leader ${leader} in epoch ${leaderEpoch}, partition epoch ${partitionEpoch}, in sync [${isr}]`
    const offsets = `high watermark ${this.highWatermark}, safe ${this.locallySafeOffset}, end ${this.#log.logEndOffset}`
    invariant(holds, `${meaning} (${this.name}: ${role}, ${offsets})`)
  }

  get name(): string {
    return topicPartitionName(this.topic, this.partition)
  }

  get log(): Log {
    return this.#log
  }

  get state(): PartitionImage {
    return this.#state
  }

  /** The replica has moved to another log directory. The new log has the same records. */
  replaceLog(log: Log): void {
    this.assert(log.logEndOffset >= this.highWatermark, "a moved log must have all committed records")
    // The high watermark may have moved while the new directory stored its checkpoints.
    log.updateHighWatermark(Math.max(log.highWatermark, this.highWatermark))
    this.#log.listener = silentListener
    log.producers.awaitLike(this.#log.producers)
    log.config = this.#log.config
    this.#log = log
    log.listener = this
    this.offsets.advanceHighWatermark()
    this.offsets.readers.changed()
    if (!this.isLeader) this.followerAdvanced()
  }

  /** Refuses appends until `resumeAppends`. Callers that can wait use `appendsResumed`. */
  holdAppends(): void {
    if (this.#appendsHeld !== undefined) return
    let resume = () => {}
    const resumed = new Promise<void>((resolve) => {
      resume = resolve
    })
    this.#appendsHeld = { resumed, resume }
  }

  resumeAppends(): void {
    const held = this.#appendsHeld
    this.#appendsHeld = undefined
    held?.resume()
  }

  /** Undefined: appends are accepted now. */
  get appendsResumed(): Promise<void> | undefined {
    return this.#appendsHeld?.resumed
  }

  /** Whether `appendAsLeader` would accept a batch with acks=all. */
  get takesAppends(): boolean {
    const leader = this.#leader
    if (leader === undefined || this.#isSuperseded || leader.isUnderMinIsr(this.#log.config.minInsyncReplicas))
      return false
    return this.#stoppedFor === undefined && this.#appendsHeld === undefined && this.#log.takesAppends
  }

  get leaderEpoch(): LeaderEpoch {
    return this.#state.leaderEpoch
  }

  get isLeader(): boolean {
    return this.#leader !== undefined
  }

  /**
   * Whether batches before this one, by its sequence number, may still arrive. The leadership is new, so the producer
   * may still wait for the previous leader, or repeat requests that it sent before this broker restarted.
   */
  isAheadOfTurn(batch: Buffer): boolean {
    const isNew =
      this.#leader !== undefined && this.leaderEpoch > 0 && this.home.nowMs() - this.#leader.sinceMs < newLeaderMs
    return isNew && this.#log.producers.isAhead(batch)
  }

  /** The batch of a client was refused for a time: later batches must wait until it is sent again. */
  awaitAgain(batch: Buffer): void {
    this.#log.producers.awaitAgain(batch)
  }

  get leaderId(): BrokerId {
    return this.#state.leader
  }

  /** Undefined: this replica does not lead. */
  get leadership(): LeaderState | undefined {
    return this.#leader
  }

  get isStopped(): boolean {
    return this.#stoppedFor !== undefined
  }

  get highWatermark(): Offset {
    return this.offsets.highWatermark
  }

  get lastStableOffset(): Offset {
    return this.offsets.lastStableOffset
  }

  get locallySafeOffset(): Offset {
    return this.offsets.locallySafeOffset
  }

  get replicatedOffset(): Offset {
    return replicatedOffsetOf(this)
  }

  get logStartOffset(): Offset {
    return this.#log.logStartOffset
  }

  /** Applies new metadata of the partition: leader, epoch or in-sync replicas. */
  update(state: PartitionImage): void {
    const before = this.#state
    this.#state = state
    const isOtherLeadership = before.leaderEpoch !== state.leaderEpoch || before.leader !== state.leader
    if (isOtherLeadership) {
      const wasLeader = this.#leader !== undefined
      this.#leader = undefined
      this.#wasRead = false
      this.leaderReplicatedOffset = 0
      this.#maybeBecomeLeader()
      if (wasLeader && !this.isLeader) this.offsets.fail(Errors.NOT_LEADER_OR_FOLLOWER)
      this.offsets.readers.changed()
    } else if (this.#leader !== undefined) {
      this.#leader.update(state, this.home.nowMs())
      // KIP-966: nothing is committed below min ISR, so requests with acks=all fail.
      if (this.#leader.isUnderMinIsr(this.#log.config.minInsyncReplicas))
        this.offsets.acknowledged.failed(0, Errors.NOT_ENOUGH_REPLICAS_AFTER_APPEND)
      this.followersChanged()
    }
    this.#check()
  }

  /**
   * Starts a leadership at the log's end. During a truncation this waits, because the removed records are not part of
   * it.
   *
   * The epoch is added to the epoch cache only with its first record. Each start gives every partition a new epoch, and
   * `endOffsetForEpoch` knows the current one without the cache.
   */
  #maybeBecomeLeader(): void {
    if (this.#state.leader !== this.home.nodeId || this.#truncating > 0 || this.#stoppedFor !== undefined) return
    if (this.#isAheadOfMetadata) {
      this.home.leadershipRefused(this)
      return
    }
    this.assert(this.#leader === undefined, "a leadership must end before the next one begins")
    const { nodeId } = this.home
    const minInsyncReplicas = (): number => this.#log.config.minInsyncReplicas
    this.#leader = new LeaderState(nodeId, this.#state, this.#log.logEndOffset, this.home.nowMs(), minInsyncReplicas)
    this.offsets.advanceHighWatermark()
  }

  /** The log has records of a later leader epoch than the metadata. */
  get #isAheadOfMetadata(): boolean {
    return this.#log.latestEpoch > this.#state.leaderEpoch
  }

  get #whyNotLeading(): string {
    return this.#state.leader === this.home.nodeId && this.#isAheadOfMetadata
      ? `${this.name} has a later leader epoch than the metadata; ${laterEpochRemedy}`
      : `${this.name} is not led by this broker`
  }

  /** It leads, and this broker has not heard of a newer leader than its metadata names. */
  get servesAsLeader(): boolean {
    return this.isLeader && !this.#isSuperseded
  }

  /**
   * The leader to which a refused client is sent (KIP-951). Undefined: the metadata still names this replica. With such
   * a hint, librdkafka would not ask for metadata.
   */
  get leaderHint(): { readonly leaderId: BrokerId; readonly leaderEpoch: LeaderEpoch } | undefined {
    const isStale = this.isLeader && (this.#isSuperseded || this.#leader!.blockedAt === this.highWatermark)
    return isStale ? undefined : { leaderId: this.leaderId, leaderEpoch: this.leaderEpoch }
  }

  /** A superseded replica refuses requests. Its leadership keeps its state, because only metadata ends that. */
  supersede(isSuperseded: boolean): void {
    const begins = isSuperseded && !this.#isSuperseded
    this.#isSuperseded = isSuperseded
    if (!begins) return
    this.offsets.fail(Errors.NOT_LEADER_OR_FOLLOWER)
    this.offsets.readers.changed()
  }

  /**
   * To be called every few seconds while no controller can change the in-sync set. If nothing was committed since the
   * last call, requests with acks=all fail until something is. Their clients then look for a newer leader.
   */
  refuseIfBlocked(): void {
    const leader = this.#leader
    const { highWatermark } = this
    if (leader === undefined || highWatermark >= this.locallySafeOffset) return
    if (leader.waitingAt === highWatermark) {
      leader.blockedAt = highWatermark
      this.offsets.acknowledged.failed(0, Errors.NOT_LEADER_OR_FOLLOWER)
    }
    leader.waitingAt = highWatermark
  }

  /** The partition leaves this broker. All requests get `error` from now on. */
  stop(error: ErrorCode): void {
    this.#stoppedFor = error
    this.#leader = undefined
    this.#log.listener = silentListener
    this.offsets.fail(error)
    this.offsets.readers.changed()
  }

  /** Whether this replica leads, and may serve a request with this leader epoch (KIP-320). -1: the request has none. */
  checkLeader(currentLeaderEpoch: LeaderEpoch): ErrorCode {
    const refused = this.#checkEpoch(currentLeaderEpoch)
    if (refused !== Errors.NONE) return refused
    if (!this.isLeader || this.#truncating > 0) return Errors.NOT_LEADER_OR_FOLLOWER
    return this.#log.offlineReason === undefined ? Errors.NONE : Errors.KAFKA_STORAGE_ERROR
  }

  /** Like `checkLeader`, for requests that a follower answers too. */
  checkReplica(currentLeaderEpoch: LeaderEpoch): ErrorCode {
    const refused = this.#checkEpoch(currentLeaderEpoch)
    if (refused !== Errors.NONE) return refused
    if (this.#truncating > 0) return Errors.NOT_LEADER_OR_FOLLOWER
    return this.#log.offlineReason === undefined ? Errors.NONE : Errors.KAFKA_STORAGE_ERROR
  }

  #checkEpoch(currentLeaderEpoch: LeaderEpoch): ErrorCode {
    if (this.#stoppedFor !== undefined) return this.#stoppedFor
    if (this.#isSuperseded) return Errors.NOT_LEADER_OR_FOLLOWER
    if (currentLeaderEpoch < 0 || currentLeaderEpoch === this.leaderEpoch) return Errors.NONE
    return currentLeaderEpoch < this.leaderEpoch ? Errors.FENCED_LEADER_EPOCH : Errors.UNKNOWN_LEADER_EPOCH
  }

  /**
   * Appends one validated batch as the partition's leader. The result is returned at once, and `offsets.acknowledged`
   * reports when the records are committed.
   *
   * Shape:  `batch` is a v2 batch as received. Its base offset and leader epoch are overwritten. It belongs to the log
   *         until `release` is called.
   * Units:  offsets; the result's `lastOffset` is inclusive. `nowMs` is wall time.
   * Errors: nothing is appended: NOT_LEADER_OR_FOLLOWER, NOT_ENOUGH_REPLICAS, OUT_OF_ORDER_SEQUENCE_NUMBER,
   * INVALID_PRODUCER_EPOCH, KAFKA_STORAGE_ERROR, RECORD_LIST_TOO_LARGE. Appended, and reported by `acknowledged`:
   * NOT_ENOUGH_REPLICAS_AFTER_APPEND.
   * Source: KIP-98 (sequences), KIP-101 (leader epoch in the batch).
   */
  appendAsLeader(
    batch: Buffer,
    options: Omit<AppendOptions, "leaderEpoch"> & { readonly requiredAcks: number },
  ): AppendResult {
    if (this.#stoppedFor !== undefined)
      return refusedAppend(options, this.#stoppedFor, `${this.name} is no longer on this broker`)
    if (this.#leader === undefined || this.#isSuperseded)
      return refusedAppend(options, Errors.NOT_LEADER_OR_FOLLOWER, this.#whyNotLeading)
    if (this.#appendsHeld !== undefined)
      return refusedAppend(options, Errors.NOT_LEADER_OR_FOLLOWER, `${this.name} is moving to another directory`)
    const { minInsyncReplicas } = this.#log.config
    if (options.requiredAcks === -1 && this.#leader.isUnderMinIsr(minInsyncReplicas)) {
      const needed = minIsrFor(minInsyncReplicas, settledReplicas(this.#state))
      return refusedAppend(
        options,
        Errors.NOT_ENOUGH_REPLICAS,
        `The size of the current ISR [${this.#state.isr.join(", ")}] is insufficient to satisfy the min.isr requirement of ${needed} for partition ${this.name}`,
      )
    }
    if (options.requiredAcks === -1 && this.#leader.blockedAt === this.highWatermark)
      return refusedAppend(
        options,
        Errors.NOT_LEADER_OR_FOLLOWER,
        `the leader of ${this.name} reaches neither a controller nor all in-sync replicas`,
      )
    const { origin, nowMs, release, retainedBytes } = options
    // Written field by field: a spread takes as long as the append.
    const result = this.#log.append(batch, {
      origin,
      leaderEpoch: this.leaderEpoch,
      nowMs,
      release,
      retainedBytes,
    })
    if (result.ok && !result.duplicate) this.#appendedAsLeader(result.baseOffset, result.lastOffset, batch.length)
    return result
  }

  #appendedAsLeader(baseOffset: Offset, lastOffset: Offset, bytes: number): void {
    this.traffic.bytesIn += bytes
    this.traffic.recordsIn += lastOffset - baseOffset + 1
    this.home.appended(this, bytes)
    this.offsets.appended(lastOffset + 1, bytes)
  }

  /**
   * Appends batches that the leader sent. They keep their offsets and epochs. The caller has verified them.
   *
   * Errors: NOT_LEADER_OR_FOLLOWER (the replica no longer follows in this epoch, or is moving between directories),
   * KAFKA_STORAGE_ERROR.
   */
  appendAsFollower(
    batches: Buffer,
    options: Pick<AppendOptions, "nowMs" | "release"> & { readonly currentLeaderEpoch: LeaderEpoch },
  ): AppendResult {
    const refused = this.#checkFollowing(options.currentLeaderEpoch)
    if (refused !== undefined) return refusedAppend(options, Errors.NOT_LEADER_OR_FOLLOWER, refused)
    // A follower keeps records in memory only for consumers. Otherwise each fetch would use new memory, and catching up
    // would need a third more processor time.
    const isCold = !this.#wasRead && !this.offsets.readers.hasConsumers
    const { nowMs, release } = options
    const result = this.#log.append(batches, { origin: "replication", leaderEpoch: -1, nowMs, release, isCold })
    if (!result.ok) return result
    this.home.appended(this, batches.length)
    this.offsets.readers.appended(result.lastOffset + 1, batches.length)
    return result
  }

  /** Appends verified batches of a mirror's source as the leader. They keep their offsets and epochs. */
  appendMirrored(batches: Buffer, options: Pick<AppendOptions, "nowMs" | "release">): AppendResult {
    if (!this.#leadsUndisturbed(this.leaderEpoch))
      return refusedAppend(options, Errors.NOT_LEADER_OR_FOLLOWER, `${this.name} is moving or being truncated`)
    const isCold = this.#state.replicas.length === 1 && !this.#wasRead && !this.offsets.readers.hasConsumers
    const result = this.#log.append(batches, {
      origin: "replication",
      leaderEpoch: -1,
      isCold,
      canWait: true,
      ...options,
    })
    if (result.ok) this.#appendedAsLeader(result.baseOffset, result.lastOffset, batches.length)
    return result
  }

  #leadsUndisturbed(leaderEpoch: LeaderEpoch): boolean {
    return (
      this.isLeader && leaderEpoch === this.leaderEpoch && this.#appendsHeld === undefined && this.#truncating === 0
    )
  }

  /** Whether a start would keep records that follow a gap in the offsets. */
  get acceptsGaps(): boolean {
    return this.#logWithGaps === this.#log
  }

  /**
   * Resolves with `acceptsGaps`. `checkpoint` stores the checkpoints of the log's directory.
   *
   * Call it before the first gap is appended. Otherwise a start would take the records after the gap for an incomplete
   * write.
   */
  async allowGaps(checkpoint: () => Promise<boolean>): Promise<boolean> {
    const log = this.#log
    log.mayBeCompacted()
    if (await checkpoint()) this.#logWithGaps = log
    return this.acceptsGaps
  }

  #checkFollowing(currentLeaderEpoch: LeaderEpoch): string | undefined {
    if (this.#stoppedFor !== undefined) return `${this.name} is no longer on this broker`
    if (this.isLeader || currentLeaderEpoch !== this.leaderEpoch)
      return `${this.name} does not follow in epoch ${currentLeaderEpoch}`
    if (this.#appendsHeld !== undefined) return `${this.name} is moving to another directory`
    return this.#truncating > 0 ? `${this.name} is being truncated` : undefined
  }

  /**
   * Truncates the log with the function `truncate`, based on a response of the leader of `currentLeaderEpoch`. Returns
   * false without a change if the replica no longer follows in this epoch, because a former leader's log does not show
   * what the current one has (KIP-320). The replica gets a new role only after the truncation.
   *
   * `asLeader`: this replica leads in that epoch, and follows the source of a mirror.
   */
  async truncate(
    currentLeaderEpoch: LeaderEpoch,
    truncate: (log: Log) => Promise<void>,
    asLeader = false,
  ): Promise<boolean> {
    if (asLeader ? !this.#leadsUndisturbed(currentLeaderEpoch) : this.#checkFollowing(currentLeaderEpoch) !== undefined)
      return false
    this.#truncating++
    this.leaderReplicatedOffset = 0
    try {
      await truncate(this.#log)
    } finally {
      this.#truncating--
      if (this.#truncating === 0 && this.#leader === undefined) this.#maybeBecomeLeader()
      this.#check()
      this.offsets.readers.changed()
    }
    return true
  }

  /**
   * Reads for a consumer: complete batches from the one that contains the offset, up to the high watermark or the last
   * stable offset.
   *
   * Errors: OFFSET_OUT_OF_RANGE, NOT_LEADER_OR_FOLLOWER, FENCED_LEADER_EPOCH, UNKNOWN_LEADER_EPOCH,
   * KAFKA_STORAGE_ERROR, CORRUPT_MESSAGE.
   */
  read(
    request: ReadRequest,
    isolation: "read_uncommitted" | "read_committed",
    leaderOnly = true,
  ): PartitionRead | Promise<PartitionRead> {
    const refused = leaderOnly
      ? this.checkLeader(request.currentLeaderEpoch)
      : this.checkReplica(request.currentLeaderEpoch)
    if (refused !== Errors.NONE) return failedRead(refused)
    this.#wasRead = true
    return checkPosition(this, request) ?? readRecords(this, request, isolation)
  }

  /** A result without records that sends the consumer to another replica. */
  redirect(preferredReadReplica: BrokerId): PartitionRead {
    const { highWatermark, lastStableOffset, logStartOffset } = this
    const frame = { highWatermark, lastStableOffset, logStartOffset, readableOffset: -1, records: undefined }
    return { errorCode: Errors.NONE, ...frame, preferredReadReplica }
  }

  /**
   * Reads for a follower, up to the end of the leader's file, and stores its reported position. `fetch` is undefined if
   * the follower reported nothing new.
   *
   * Records that are not in the file yet may be undone within this epoch if the disk is full. A follower that had them
   * would diverge without being noticed. Records in the file cannot be lost without a new epoch.
   *
   * Errors: those of `read`; UNKNOWN_LEADER_EPOCH for a broker without a replica, which may know a newer assignment;
   * NOT_LEADER_OR_FOLLOWER for a request that a broker sent before it restarted.
   */
  readAsFollower(
    request: ReadRequest,
    replicaId: BrokerId,
    fetch: FollowerFetch | undefined,
  ): PartitionRead | Promise<PartitionRead> {
    const refused = this.checkLeader(request.currentLeaderEpoch)
    if (refused !== Errors.NONE) return failedRead(refused)
    const leader = this.#leader!
    const follower = leader.follower(replicaId)
    if (follower === undefined)
      return failedRead(request.currentLeaderEpoch >= 0 ? Errors.UNKNOWN_LEADER_EPOCH : Errors.NOT_LEADER_OR_FOLLOWER)
    if (fetch !== undefined && fetch.brokerEpoch >= 0 && fetch.brokerEpoch < follower.brokerEpoch)
      return failedRead(Errors.NOT_LEADER_OR_FOLLOWER)
    const unfit = checkPosition(this, request)
    if (unfit !== undefined) return unfit
    if (fetch !== undefined) {
      // A follower's position counts only for this leader and epoch, and only if both logs agree up to it.
      leader.onFetch(follower, fetch, this.#log.writtenOffset, this.home.nowMs())
      this.assert(follower.safeOffset <= this.#log.logEndOffset, "a follower must not count for records beyond the log")
      this.followersChanged()
    }
    return readRecords(this, request, "written")
  }

  /**
   * Where a leader epoch ended in this log (KIP-101, KIP-279). The current epoch ends at the log's end. (-1, -1):
   * unknown.
   */
  endOffsetForEpoch(leaderEpoch: LeaderEpoch): EpochEndOffset {
    const { logEndOffset, latestEpoch } = this.#log
    if (leaderEpoch === this.leaderEpoch) return { leaderEpoch, endOffset: logEndOffset }
    // The current leadership began at the log's end, even if it has no records yet.
    if (leaderEpoch < this.leaderEpoch && leaderEpoch > latestEpoch)
      return { leaderEpoch: latestEpoch < 0 ? leaderEpoch : latestEpoch, endOffset: logEndOffset }
    return this.#log.endOffsetForEpoch(leaderEpoch)
  }

  addAdvanceListener(listener: AdvanceListener, isolation: Isolation): BagEntry<AdvanceListener> {
    return this.offsets.readers.add(listener, isolation)
  }

  removeAdvanceListener(entry: BagEntry<AdvanceListener>, isolation: Isolation): void {
    this.offsets.readers.remove(entry, isolation)
  }

  onAdvance(): void {
    this.offsets.logAdvanced()
  }

  onAppendsLost(endOffset: Offset): void {
    this.offsets.lost(endOffset, Errors.KAFKA_STORAGE_ERROR)
    if (!this.isLeader) this.followerAdvanced()
  }

  onDamaged(problem: string, offset?: Offset): void {
    this.home.foundDamaged(this, problem, offset)
  }

  seeksRepair(): boolean {
    return this.home.repairs?.seek(this) === true
  }

  /** The leader has sent invalid batches for the end of this log. */
  doubtLeader(): void {
    this.home.repairs?.doubtLeader(this, this.#log.logEndOffset)
  }

  onOffline(): void {
    this.offsets.fail(Errors.KAFKA_STORAGE_ERROR)
    this.offsets.readers.changed()
    if (!this.isLeader) this.followerAdvanced()
    this.home.wentOffline(this)
  }

  followerAdvanced(): void {
    this.home.followerAdvanced(this)
  }

  /** Proposes to the controller an in-sync set with the followers that have caught up. */
  maybeExpandIsr(): void {
    if (this.#leader?.proposeExpansion(this.highWatermark, this.logStartOffset, this.home) !== undefined)
      this.home.isrProposed(this)
  }

  /**
   * Proposes to the controller an in-sync set without the followers that are too far behind. To be called several times
   * within `replica.lag.time.max.ms`.
   */
  maybeShrinkIsr(): void {
    if (this.#leader?.proposeShrink(this.#log.writtenOffset, this.home) !== undefined) this.home.isrProposed(this)
  }

  /** A follower has reported its position, or brokers were fenced, unfenced or restarted. */
  followersChanged(): void {
    this.offsets.advanceHighWatermark()
    this.maybeExpandIsr()
    this.offsets.lowWatermarkMoved()
  }

  /** Whether at least one replica is out of sync. */
  get isUnderReplicated(): boolean {
    return this.isLeader && this.#state.isr.length < this.#state.replicas.length
  }
}
