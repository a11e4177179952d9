/**
 * A consumer that shares the partitions of its topics with the other members of its group, and commits its progress.
 *
 * Combines membership, reading, processing and commits. Invariant: an automatic commit includes only records whose
 * predecessors are all processed. Records of `poll` or an iteration count as processed when the program asks for more
 * or calls `commit`. Records of `run` are processed when their handler has resolved.
 */
import { boundedStop } from "../../../core/env/bounded-stops.js"
import type { Env, Timer } from "../../../core/env/env.js"
import { deferred, resultWithin, within } from "../../../core/env/waiting.js"
import { type Abortable, unlessAborted } from "../../abort.js"
import { isInAwaitedCall, runHandler } from "../../awaited-calls.js"
import type { Cluster } from "../../cluster/cluster.js"
import { type HandlerCall, needsCommitted, topicIdOf } from "../../handler-call.js"
import { inBackground } from "../../background.js"
import { ClientError, ClosedError, ConfigError, UnreadableError } from "../../errors.js"
import type { Producer } from "../../producer/producer.js"
import { BatchLimit } from "../../progress/batch-limit.js"
import { placeText, type RecordInWork, StuckRecords } from "../../progress/stuck-records.js"
import { thrownText } from "../../thrown-text.js"
import { MissingTopics } from "../missing-topics.js"
import type { Position, Reset } from "../position.js"
import type { ConsumerRecord } from "../record.js"
import { type PollOptions, type ReaderOptions, RecordReader, type TopicPartition } from "../record-reader.js"
import { ClassicMembership, type ClassicMembershipOptions } from "./classic-membership.js"
import { Commits, type CommitsOptions, goodbyeMs, type OffsetAndMetadata } from "./commits.js"
import { ConsumerMembership, type ConsumerMembershipOptions } from "./consumer-membership.js"
import { Coordinator } from "../../cluster/coordinator.js"
import { FailedRecords, type FailureOptions } from "./failed-records.js"
import { finishedIn } from "./finished-records.js"
import { HandedOver } from "./handed-over.js"
import type { Joined, Membership, MembershipOptions, MembershipOwner } from "./membership.js"
import { MembershipLoop } from "./membership-loop.js"
import { GroupOffsets } from "./offsets.js"
import { type Assigned, Processed } from "./processed.js"
import { type RebalanceListener, RebalanceListeners } from "./rebalance-listeners.js"
import { type RecordHandler, RecordWork, type RecordWorkOptions } from "./record-work.js"
import { TransactionalReading } from "./transactional-reading.js"
import type { Duration } from "../../options/duration.js"
import { limitOption } from "../../options/options.js"
import { durationOption } from "../../options/released-names.js"
import { failed, type Status, stopped } from "../../status.js"
import { decoding, limited } from "./handler-steps.js"
import { SkipWarning } from "./skip-warning.js"
import { WaitForPartitions } from "./wait-for-partitions.js"

export interface GroupConsumerOptions extends ReaderOptions, MembershipOptions, CommitsOptions {
  readonly from: Reset
  /** The program has not chosen to start at the end. */
  readonly warnsOfSkippedRecords: boolean
  readonly protocol:
    | { readonly name: "classic"; readonly assignors: ClassicMembershipOptions["assignors"] }
    | { readonly name: "consumer"; readonly serverAssignor: string | null }
  /** Creates the membership of the consumer protocol. */
  readonly membership?: ((options: ConsumerMembershipOptions, owner: MembershipOwner) => Membership) | undefined
  readonly maxPollIntervalMs: number
  readonly maxBlockMs: number
}

export interface RunOptions extends FailureOptions {
  /** Number of handlers at the same time. Default: 8. */
  readonly concurrency?: number
  /**
   * "partition" (default): a record waits for all earlier records of its partition. "key": a record waits only for
   * earlier records with the same key.
   */
  readonly order?: RecordWorkOptions["order"]
  /**
   * Time for a call of the handler. Then its `signal` aborts, and the attempt has failed with a TimeoutError.
   * Default: no limit.
   */
  readonly timeout?: Duration | undefined
  /** Ends the run without an error, when the running handlers have finished. */
  readonly signal?: AbortSignal | undefined
  /**
   * How long running handlers may continue when the run ends. Then their signals abort, and their records are read
   * again. Default: the signals abort at once, and `close` waits for 30 s.
   */
  readonly stopTimeout?: Duration | undefined
}

const runOptionNames = "concurrency, order, retry, deadLetterTopic, timeout, signal, stopTimeout"
const concurrencyDefault = 8
const concurrencyMax = 10_000
/** How long handlers may continue after their partition was lost or the consumer is closed. */
const lastHandlersMs = 30_000

export class GroupConsumer<R = ConsumerRecord> extends RecordReader<R> {
  /** The part that transactional producers use, for `sendOffsets` and `process`. */
  readonly transactional: TransactionalReading
  /**
   * Called during a poll that has passed only offsets without records, such as those of an aborted transaction.
   * @internal
   */
  onSkipped: ((partition: TopicPartition, fromOffset: bigint) => void) | undefined
  /**
   * Set by a reader that polls again before its earlier batches are finished. Each has the time of its last progress.
   * @internal
   */
  batchesInWork: (() => RecordInWork[]) | undefined
  /**
   * Commits at once where the group starts at the end of a partition.
   * @internal
   */
  commitsStarts: boolean
  /**
   * Called with the coordinator before requests go to it. False: they fail.
   * @internal
   */
  acceptsCoordinator: (nodeId: number) => boolean = () => true
  readonly #stuck: StuckRecords
  readonly #batchLimit: BatchLimit
  readonly #coordinator: Coordinator
  readonly #membership: Membership
  readonly #loop: MembershipLoop
  readonly #offsets: GroupOffsets
  readonly #commits: Commits
  readonly #processed: Processed
  readonly #handedOver: HandedOver
  readonly #listeners: RebalanceListeners
  readonly #joinListeners = new Set<(joined: Joined) => void>()
  readonly #missing: MissingTopics
  readonly #wait: WaitForPartitions
  readonly #skipWarning: SkipWarning | undefined
  /** When the program last asked for records or a handler ended. */
  #activeMs: number
  /** The last deadline for a poll that was logged as missed. */
  #missedDeadlineMs: number | undefined
  #run: { readonly end: () => void; readonly ended: Promise<void>; readonly stopMs?: number | undefined } | undefined
  /** A run has ended, and the program has not read since. */
  #hasStopped = false
  #topicTimer: Timer | undefined
  #hasMissingTopics = false
  #hasWarnedAtClose = false
  /** The group has refused this consumer permanently, with this error. */
  #refusal: ClientError | undefined
  #closing: Promise<void> | undefined
  readonly #awaitedSinceMs = new WeakMap<Assigned, number>()
  /** Partitions whose revocation was reported to the listeners. */
  readonly #reportedRevoked = new WeakSet<Assigned>()
  /** Resolves when the listeners have handled the last revocation. */
  #revocationReported: Promise<void> | undefined
  /** Resolves when the handler of `process` or a listener calls `close`, which then must not wait for its caller. */
  readonly #closedFromInside = deferred()
  /** `close` gives up all partitions, also those of a rebalance that has not reported them yet. */
  #isGivingUpAll = false
  /** The consumer is leaving its group, and nothing can be committed. */
  #isLeaving = false
  /** Partitions are being taken or given up. */
  #isChanging = false

  constructor(
    env: Env,
    private readonly cluster: Cluster,
    private readonly options: GroupConsumerOptions,
    /** Called once, when the consumer is closed. */
    private readonly closed: () => void,
    /** Creates the producer for dead letters. */
    private readonly producer: () => Producer,
  ) {
    super(env, cluster, options)
    const { groupId, topics, rebalanceTimeoutMs } = options
    this.#activeMs = env.clock.monotonicMs()
    this.#processed = new Processed(env)
    this.commitsStarts = options.autoCommitIntervalMs !== undefined
    this.#stuck = new StuckRecords(
      env,
      groupId,
      () => this.#inWork(),
      (records) => this.#freeMemoryOf(records),
    )
    this.#batchLimit = new BatchLimit(env, options.sessionTimeoutMs, () => this.#inWork().length > 0)
    this.#listeners = new RebalanceListeners(env, groupId, rebalanceTimeoutMs)
    this.#missing = new MissingTopics(env, cluster, options)
    this.#coordinator = new Coordinator(env, cluster, groupId, "group", (nodeId) => this.acceptsCoordinator(nodeId))
    this.#membership = membershipOf(env, cluster, options, {
      processed: () => {
        this.#processed.processed()
        this.#activeMs = env.clock.monotonicMs()
        this.#loop.stir()
      },
    })
    const host = {
      revoke: (partitions: readonly TopicPartition[], isLost: boolean) => {
        if (isLost) this.#warnOfRemoval()
        return this.#changing(() => this.#revoke(partitions, isLost))
      },
      assign: (partitions: readonly TopicPartition[]) => this.#changing(() => this.#assign(partitions)),
      deadlineMs: () => this.#deadlineMs(),
      pollTimedOut: (deadlineMs: number) => this.#pollTimedOut(deadlineMs),
      joined: (joined: Joined) => {
        // A topic that has become forbidden is not assigned any more, so no fetch would report the refusal.
        if (!this.#hasMissingTopics && this.#missing.hasForbidden) this.#watchTopics()
        for (const listener of this.#joinListeners)
          try {
            listener(joined)
          } catch (error) {
            env.log.log("error", "a listener of onJoin has failed", { groupId, error: thrownText(error) })
          }
      },
      failed: (error: ClientError) => this.#refuse(error),
      denied: (error: ClientError) => this.fail(error),
    }
    this.#loop = new MembershipLoop(env, cluster, this.#coordinator, this.#membership, host, topics)
    this.#offsets = new GroupOffsets(env, cluster, this.#coordinator, this.#membership, options, (errorCode, epoch) => {
      this.#membership.refused(errorCode, epoch)
      this.#loop.stir()
    })
    this.#commits = new Commits(env, this.#offsets, this.#processed, this.#membership, options)
    this.#handedOver = new HandedOver(env, this.#offsets, () => this.wakeUp())
    this.transactional = new TransactionalReading(this.#processed, this.#membership, options, {
      refused: (errorCode, epoch) => {
        this.#membership.refused(errorCode, epoch)
        this.#loop.stir()
      },
      moved: () => this.fetcher.stir(),
      preferCommitted: () => this.fetcher.preferCommitted(),
      isClosed: () => this.isClosed,
    })
    this.#wait = new WaitForPartitions(env, groupId, {
      hasPartitions: () => this.#processed.all.length > 0,
      isAccepted: () => this.#membership.identity.epoch >= 0,
      joiningMs: () => this.#loop.joiningMs,
      problem: () => cluster.problemOf(topics),
    })
    if (options.warnsOfSkippedRecords) this.#skipWarning = new SkipWarning(cluster, groupId)
    this.#watchTopics()
    this.#loop.stir()
  }

  /** The partitions that are assigned to this consumer. */
  get assignment(): readonly TopicPartition[] {
    return this.#processed.partitions
  }

  /**
   * How long the group has been waiting for this consumer to give up the partition, because its records are still being
   * processed. 0: the group is not waiting. Infinite: the partition is not assigned to this consumer.
   */
  awaitedForMs(topic: string, partition: number): number {
    const assigned = this.#processed.of(topic, partition)
    if (assigned === undefined) return Number.POSITIVE_INFINITY
    const sinceMs = this.#awaitedSinceMs.get(assigned)
    return sinceMs === undefined ? 0 : Math.max(1, this.env.clock.monotonicMs() - sinceMs)
  }

  /**
   * Tells the consumer that the records of the last `poll` are still being processed. The time limit
   * `maxPollInterval` starts again.
   */
  keepAlive(): void {
    this.#active()
  }

  /** Empty until the group has assigned an id. */
  get memberId(): string {
    return this.#membership.identity.memberId
  }

  /**
   * Calls the listener for each change of the assignment. Returns a function that removes the listener. Errors of
   * listeners are logged.
   */
  onRebalance(listener: RebalanceListener): () => void {
    return this.#listeners.add(listener)
  }

  /**
   * Calls the listener for each generation of a classic group, when this consumer has its partitions, even if there are
   * none. Returns a function that removes the listener. Errors of listeners are logged.
   */
  onJoin(listener: (joined: Joined) => void): () => void {
    this.#joinListeners.add(listener)
    return () => void this.#joinListeners.delete(listener)
  }

  // Reading

  protected override get groupId(): string {
    return this.options.groupId
  }

  /** A member without partitions waits, because it gets those of the members that leave. */
  protected override get hasItsPartitions(): boolean {
    const isSettled = !this.#isChanging && this.#refusal === undefined && !this.#hasMissingTopics
    return isSettled && this.#processed.all.length > 0 && this.#handedOver.isFinished
  }

  protected override get readingStatus(): Status {
    if (this.#refusal !== undefined) return failed(this.#refusal)
    return this.#hasStopped ? stopped("the run has ended") : this.#stuck.addTo(this.#wait.status)
  }

  protected override asked(): void {
    if (this.#run !== undefined)
      throw new ConfigError("poll: this consumer is read by run, so its handler receives the records")
    this.#hasStopped = false
    this.#processed.processed()
    this.#active()
  }

  protected override handedOut(position: Position, fromOffset: number, records: readonly ConsumerRecord[]): void {
    if (this.#run !== undefined) this.options.tracing?.look()
    else this.#batchLimit.handedOut(records.length)
    this.#processed.handedOut(position, fromOffset, records)
    this.#stuck.watch()
    if (records.length > 0) this.#commits.busy()
    else if (position.offset > fromOffset) this.onSkipped?.(position, BigInt(fromOffset))
  }

  protected override waitsForRecords(): void {
    if (this.#processed.work?.hasRunning !== true) this.#commits.idle()
  }

  protected override startsAtEnd(positions: readonly Position[]): void {
    const starts = positions.flatMap((position) => this.#processed.startOf(position) ?? [])
    if (this.commitsStarts) this.#commits.commitStarts(starts)
    else this.transactional.startsAtEnd(starts)
  }

  protected override recordsMax(nowMs: number): number {
    return this.#processed.work?.wanted ?? this.#batchLimit.recordsMax(nowMs)
  }

  protected override async take(options: PollOptions): Promise<ConsumerRecord[]> {
    if (this.#refusal !== undefined && !this.isClosed) throw this.#refusal
    try {
      return await super.take(options)
    } finally {
      this.#activeMs = this.env.clock.monotonicMs()
    }
  }

  override pause(topic: string, partition: number): void {
    super.pause(topic, partition)
    this.#processed.work?.pauseChanged(this.positionOf(topic, partition))
  }

  override resume(topic: string, partition: number): void {
    super.resume(topic, partition)
    this.#processed.work?.pauseChanged(this.positionOf(topic, partition))
  }

  override seek(topic: string, partition: number, to: bigint | Reset): void {
    this.#processed.forgetRecords(this.positionOf(topic, partition))
    super.seek(topic, partition, to)
  }

  /**
   * Like `seek`, but keeps the records that were read ahead if the offset is among them.
   * @internal
   */
  skipTo(topic: string, partition: number, offset: bigint): void {
    if (!this.positionOf(topic, partition).skipTo(Number(offset))) this.seek(topic, partition, offset)
  }

  /**
   * Allows this much more than `bufferBytes`.
   * @internal
   */
  setExtraBuffer(bytes: number): void {
    this.fetcher.readAhead.extraBytes = bytes
  }

  /** @internal */
  topicIdOf(topic: string): string | undefined {
    return this.cluster.topic(topic)?.topicId
  }

  #active(): void {
    this.#activeMs = this.env.clock.monotonicMs()
    // The progress of other handlers must not bring back a member that has left because of one that still hangs.
    if (this.#missedDeadlineMs !== undefined && this.#activeMs >= this.#deadlineMs()) return
    this.#missedDeadlineMs = undefined
    if (this.#membership.polled()) this.#loop.stir()
  }

  /** The HTTP API has its own membership. Its callers come and go, and get their problems in responses. */
  get #servesCallers(): boolean {
    return this.options.membership !== undefined
  }

  #inWork(): RecordInWork[] {
    const { work, pending } = this.#processed
    if (work !== undefined) return work.inWork
    if (this.batchesInWork !== undefined) return this.batchesInWork()
    if (pending === undefined || this.#servesCallers) return []
    const { topic, partition } = pending.position
    return [{ topic, partition, offset: BigInt(pending.offset), sinceMs: this.#activeMs }]
  }

  #oldestInWork(): RecordInWork | undefined {
    const { work } = this.#processed
    return work === undefined ? this.#inWork().sort((a, b) => a.sinceMs - b.sinceMs)[0] : work.oldest
  }

  #freeMemoryOf(stuck: readonly RecordInWork[]): void {
    for (const { topic, partition, offset } of stuck) {
      const position = this.fetcher.position(topic, partition)
      if (position !== undefined) this.#processed.work?.hangs(position, Number(offset))
    }
    this.wakeUp()
  }

  #deadlineMs(): number {
    const isAsking = this.#processed.work !== undefined || this.isWaiting
    const sinceMs = this.#oldestInWork()?.sinceMs ?? (isAsking ? Number.POSITIVE_INFINITY : this.#activeMs)
    return sinceMs + this.options.maxPollIntervalMs
  }

  #warnOfRemoval(): void {
    // A missed poll and a refusal have their own messages.
    if (this.#missedDeadlineMs !== undefined || this.#membership.failure !== undefined || this.#servesCallers) return
    const what = "the group has removed this consumer, so the records since its last commit are read again"
    const why = "Its heartbeats did not arrive in time, as happens if the network fails or the event loop is blocked"
    this.env.log.log("warn", `${what}. ${why}`, { groupId: this.options.groupId })
  }

  #pollTimedOut(deadlineMs: number): void {
    const { groupId, maxPollIntervalMs } = this.options
    const hasHandlers = this.#processed.work !== undefined || this.batchesInWork !== undefined
    const why = hasHandlers ? "a handler has been processing one record" : "the program has not polled"
    const oldest = this.#oldestInWork()
    const where = oldest === undefined ? "" : `, at ${placeText(oldest)}`
    const place = oldest && { topic: oldest.topic, partition: oldest.partition, offset: Number(oldest.offset) }
    const message = `${why} for longer than maxPollInterval${where}. The consumer leaves its group, and joins it again afterwards`
    if (deadlineMs !== this.#missedDeadlineMs)
      this.env.log.log("warn", message, { groupId, maxPollIntervalMs, ...place })
    this.#missedDeadlineMs = deadlineMs
    // The records are not processed, but the rebalance must not wait for them any longer.
    this.#processed.endWaits()
  }

  #watchTopics(): void {
    if (this.#closing !== undefined) return
    const missing = this.options.topics.filter((topic) => (this.cluster.topic(topic)?.partitions.length ?? 0) === 0)
    this.#hasMissingTopics = missing.length > 0
    const failure = this.#missing.verdict(missing)
    if (failure !== undefined) this.fail(failure)
    this.wakeUp()
    if (missing.length === 0) return
    // Missing topics are part of the regular metadata requests.
    if (failure === undefined || this.#missing.isRefused(missing)) this.cluster.onRefreshed(() => this.#watchTopics())
    else this.#topicTimer = this.env.timers.after(this.options.maxBlockMs, () => this.#watchTopics())
  }

  // Partitions

  async #changing(change: () => Promise<void>): Promise<void> {
    const hadPartitions = this.#processed.all.length > 0
    this.#isChanging = true
    await change()
    this.#wait.changed(hadPartitions)
    this.#isChanging = false
    this.wakeUp()
  }

  async #assign(partitions: readonly TopicPartition[]): Promise<void> {
    const { epoch } = this.#membership.identity
    const isMember = () => this.#closing === undefined && this.#membership.identity.epoch >= 0
    try {
      const committed = await this.#offsets.fetch(partitions, isMember)
      if (!isMember()) return
      for (const { topic, partition, offset, leaderEpoch, metadata } of committed) {
        const position =
          offset >= 0
            ? this.fetcher.add(topic, partition, offset, leaderEpoch)
            : this.fetcher.add(topic, partition, this.options.from)
        this.#handedOver.returned(position)
        position.finished = finishedIn(metadata, offset)
        const committedFinished = position.finished === undefined ? "" : metadata
        this.#processed.add({ topic, partition, position, committed: offset, committedFinished })
      }
      this.#skipWarning?.startsAtEnd(committed.filter(({ offset }) => offset < 0))
      await this.#listeners.notify("assigned", partitions)
    } catch (error) {
      // If the error concerns the membership, the membership has received it too and joins again.
      if (error instanceof ClosedError || this.#membership.identity.epoch !== epoch) return
      this.#refuse(error instanceof ClientError ? error : new ClientError("INTERNAL", String(error), false, error))
    }
  }

  async #revoke(partitions: readonly TopicPartition[], isLost: boolean): Promise<void> {
    const going = partitions.flatMap(({ topic, partition }) => this.#processed.of(topic, partition) ?? [])
    if (going.length === 0) return
    const { rebalanceTimeoutMs } = this.options
    const positions = going.map(({ position }) => position)
    for (const each of going) this.#awaitedSinceMs.set(each, this.env.clock.monotonicMs())
    for (const position of positions) position.isHeld = true
    const { work, isTransactional } = this.#processed
    if (work !== undefined) await work.drop(positions, isLost ? lastHandlersMs : rebalanceTimeoutMs)
    else if (!isLost && (this.#closing === undefined || isTransactional))
      await this.#processed.whenProcessed(positions, rebalanceTimeoutMs)
    if (!isLost && !this.#isGivingUpAll) await this.#commits.byItself(going)
    if (this.#isGivingUpAll) return
    for (const each of going) this.#reportedRevoked.add(each)
    this.#revocationReported = this.#listeners.notify(isLost ? "lost" : "revoked", going)
    await this.#revocationReported
    for (const each of going) this.#followIfUnfinished(each)
    for (const each of going) if (this.#processed.remove(each)) this.fetcher.remove(each.topic, each.partition)
  }

  #followIfUnfinished({ position }: Assigned): void {
    const { until, autoCommitIntervalMs } = this.options
    // Members that commit only after their end would wait for each other.
    const commitsEarly = autoCommitIntervalMs !== undefined || this.#processed.isTransactional
    if (until === undefined || !commitsEarly || position.unknownEnds.length > 0) return
    if (this.#processed.processedOffset(position) < position.endOffset)
      this.#handedOver.add(position, position.endOffset)
  }

  #refuse(error: ClientError): void {
    if (this.#refusal !== undefined) return
    this.#refusal = error
    this.#wait.end()
    this.#membership.ended?.(error)
    const revoked = this.#revoke(this.assignment, true).finally(() => this.fail(error))
    inBackground(this.env, "giving up partitions", revoked)
  }

  // Offsets

  /**
   * Commits these offsets. Without `offsets`, commits all processed records: those that `poll` or an iteration has
   * returned, or, during a `run`, those before the first unfinished record. Resolves when the offsets are committed.
   * Errors: GroupError if the partitions belong to another member; BrokerError; ConnectionError; ClosedError;
   * ConfigError; the signal's reason.
   */
  async commit(offsets?: readonly OffsetAndMetadata[], options: Abortable = {}): Promise<void> {
    if (this.#isLeaving) throw new ClosedError("the consumer")
    return unlessAborted(options, () => {
      if (offsets !== undefined) return this.#commits.commit(offsets)
      if (this.#processed.work === undefined) this.#processed.processed()
      return this.#commits.commitProcessed()
    })
  }

  /**
   * Returns the committed offsets of the assigned partitions. -1n: nothing is committed. Errors: GroupError,
   * BrokerError, ClosedError.
   */
  async committed(
    options: Abortable = {},
  ): Promise<{ topic: string; partition: number; offset: bigint; metadata: string }[]> {
    const partitions = this.assignment
    if (partitions.length === 0) return []
    const found = await unlessAborted(options, () =>
      this.#offsets.fetch(partitions, () => this.#closing === undefined && options.signal?.aborted !== true),
    )
    return found.map(({ topic, partition, offset, metadata }) => ({
      topic,
      partition,
      offset: BigInt(offset),
      metadata,
    }))
  }

  /**
   * Continues reading after the committed offsets: records that were returned and not committed are returned again.
   * Call it after a transaction with the results of these records was aborted.
   */
  seekToCommitted(): void {
    this.transactional.rewind()
  }

  // Running

  /**
   * Calls `handler` for every record, for several records at the same time. Ends at `until`, when `signal` aborts, when
   * the consumer is closed, or when a handler throws and neither `retry` nor `deadLetterTopic` applies. Finished
   * records are committed. Unfinished ones are read again later.
   *
   * A record that cannot be decoded counts as failed, without a retry. When the handler's `signal` has aborted, it may
   * finish or throw.
   * Errors: the error of a handler, and those of `poll`. Closing the consumer is not an error.
   */
  async run(handler: RecordHandler<R>, options: RunOptions = {}): Promise<void> {
    const {
      concurrency = concurrencyDefault,
      order = "partition",
      signal,
      timeout,
      stopTimeout,
      ...onFailure
    } = options
    const timeoutMs =
      timeout === undefined ? undefined : limitOption("timeout", durationOption("timeout", timeout), 0, 1)
    const stopMs =
      stopTimeout === undefined ? undefined : limitOption("stopTimeout", durationOption("stopTimeout", stopTimeout), 0)
    if (!Number.isInteger(concurrency) || concurrency < 1 || concurrency > concurrencyMax)
      throw new ConfigError(`concurrency: ${concurrency} is not a whole number from 1 to ${concurrencyMax}`)
    if (order !== "partition" && order !== "key")
      throw new ConfigError(`order: "${order}" is neither "partition" nor "key"`)
    if (this.#closing !== undefined) throw new ClosedError("the consumer")
    const { groupId, topics, typedTopics, tracing, maxPollIntervalMs } = this.options
    // Earlier releases have ignored unknown options here, so they are not refused.
    for (const name of Object.keys(onFailure).filter((name) => name !== "retry" && name !== "deadLetterTopic"))
      this.env.log.log("warn", `${name}: a run of a consumer has no such option. Its options are ${runOptionNames}`)
    const parts = { env: this.env, cluster: this.cluster, groupId, topics, producer: this.producer }
    const failures = new FailedRecords(parts, onFailure)
    this.asked()
    const stop = new AbortController()
    const end = () => {
      work.halt()
      stop.abort()
    }
    const ended = deferred()
    const settled = (wantsRecords: boolean): void => {
      if (work.failure !== undefined) end()
      this.#stuck.watch()
      if (this.#missedDeadlineMs !== undefined) this.#active()
      if (wantsRecords) this.wakeUp()
    }
    const { timers } = this.env
    const { turn } = this
    const own = limited(timers, timeoutMs, runHandler(timers, handler as RecordHandler<unknown>, timeoutMs))
    const typed = decoding(timers, turn, typedTopics, failures, own)
    const traced = tracing?.around(typed, groupId) ?? typed
    if (needsCommitted in Object(handler)) this.fetcher.preferCommitted()
    const readsCommitted = (): boolean => this.fetcher.isReadCommitted
    const endRun = (error: Error): void => {
      work.failure ??= { error }
      end()
    }
    const describe = (record: ConsumerRecord): HandlerCall => {
      const topicId = topicIdOf(this.cluster, record.topic)
      return { group: groupId, record, topicId, readsCommitted, endRun }
    }
    const work: RecordWork = new RecordWork(
      this.env,
      traced,
      { concurrency, order, failures, turn, describe },
      settled,
      () => this.fetcher.stir(),
    )
    if (signal?.aborted === true) end()
    signal?.addEventListener("abort", end, { once: true })
    this.#processed.work = work
    this.#run = { end, ended: ended.promise, stopMs }
    try {
      await this.#handOutTo(work, stop.signal)
    } catch (error) {
      this.failedWith(error)
      throw error
    } finally {
      this.#hasStopped = true
      signal?.removeEventListener("abort", end)
      if (stopMs !== undefined) await boundedStop(work.stopGently(stopMs))
      else await boundedStop(work.stop(this.#closing === undefined ? maxPollIntervalMs : lastHandlersMs))
      const limitMs = stopMs ?? (this.#closing === undefined ? undefined : lastHandlersMs)
      if (limitMs !== undefined && work.hasRunning) this.#warnOfRunningHandlers(limitMs)
      await this.#commits.byItself()
      await failures.close()
      this.#takeBack(work)
      ended.resolve()
    }
    if (work.failure === undefined) return
    this.failedWith(work.failure.error)
    throw work.failure.error
  }

  async #handOutTo(work: RecordWork, signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      await work.room()
      if (signal.aborted) return
      try {
        await this.take({ signal })
        if (!this.isAtEnd) continue
        await work.finished()
        // A rebalance in the meantime may have brought unfinished records back.
        if (this.isAtEnd) return
      } catch (error) {
        if (error instanceof ClosedError) return
        // Otherwise a program that seeks past the unreadable records would skip records whose handlers have not
        // started.
        if (error instanceof UnreadableError) await work.finished()
        throw error
      }
    }
  }

  /** Moves the positions back to the first unfinished record of each partition. */
  #takeBack(work: RecordWork): void {
    for (const position of work.positions) {
      const offset = this.#processed.processedOffset(position)
      if (work.unfinished(position).length > 0) position.rewind(offset, this.#processed.finishedAfter(position, offset))
      work.forget(position)
    }
    this.#processed.work = undefined
    this.#run = undefined
    this.#activeMs = this.env.clock.monotonicMs()
    this.fetcher.stir()
    this.#loop.stir()
  }

  // Closing

  /**
   * Waits for the running handlers of `run` or `process`, commits the processed records unless `autoCommit` is off,
   * calls the listeners with "revoked", and leaves the group. All steps have time limits. A static member does not
   * leave the group before its session ends.
   *
   * It does not wait for the records that `poll` or an iteration has returned last. They are read again.
   */
  close(): Promise<void> {
    if (isInAwaitedCall()) this.#closedFromInside.resolve()
    this.#closing ??= boundedStop(this.#close()).finally(this.closed)
    return this.#closing
  }

  async #close(): Promise<void> {
    this.#commits.end()
    this.#handedOver.end()
    this.#topicTimer?.cancel()
    this.#wait.end()
    this.#skipWarning?.end()
    this.#stuck.end()
    this.#batchLimit.end()
    this.endReading()
    const { ended } = this.transactional
    if (ended !== undefined) await this.#awaitHandlers(this.#unlessCaller(ended))
    // Records that the program still has do not count as processed, and the consumer does not wait for them.
    this.#processed.endWaits()
    if (this.#run !== undefined) {
      this.#run.end()
      await (this.#run.stopMs === undefined ? this.#awaitHandlers(this.#run.ended) : this.#run.ended)
    }
    this.#loop.end()
    await this.#commits.starting
    await this.#commits.byItself()
    this.#isGivingUpAll = true
    const going = this.#processed.all.filter((each) => !this.#reportedRevoked.has(each))
    const reported = going.length > 0 ? this.#listeners.notify("revoked", going) : undefined
    await within(this.env.timers, lastHandlersMs, Promise.all([reported, this.#unlessCaller(this.#revocationReported)]))
    this.#isLeaving = true
    this.#offsets.end()
    this.#processed.clear()
    await this.#leave()
    this.#coordinator.close()
  }

  /** Waits for the last handlers, and warns if their time is over first. */
  async #awaitHandlers(ended: Promise<void>): Promise<void> {
    const hasEnded = await resultWithin(
      this.env.timers,
      lastHandlersMs,
      ended.then(() => true),
    )
    if (!hasEnded) this.#warnOfRunningHandlers(lastHandlersMs)
  }

  /** `close` and its run can both find that the time is over. */
  #warnOfRunningHandlers(waitedMs: number): void {
    if (this.#hasWarnedAtClose) return
    this.#hasWarnedAtClose = this.#closing !== undefined
    const message = "the consumer closes before its handlers have finished. Their records are read again"
    this.env.log.log("warn", message, { groupId: this.options.groupId, waitedMs })
  }

  #unlessCaller(work: Promise<void> | undefined): Promise<void> {
    return Promise.race([work, this.#closedFromInside.promise])
  }

  async #leave(): Promise<void> {
    const leaving = this.#membership.leave("the consumer was closed")
    if (leaving === undefined) return
    const { api, request } = leaving
    const withinMs = Math.min(this.options.requestTimeoutMs, goodbyeMs)
    const left = this.#coordinator.ask("offsets", api, request, withinMs, () => undefined)
    // If the coordinator does not receive the request, it removes the member when its session ends.
    await within(this.env.timers, withinMs, left)
  }
}

function membershipOf(env: Env, cluster: Cluster, options: GroupConsumerOptions, owner: MembershipOwner): Membership {
  const { protocol, topics } = options
  if (protocol.name === "classic") return new ClassicMembership({ ...options, assignors: protocol.assignors })
  const member: ConsumerMembershipOptions = {
    ...options,
    memberId: env.random.uuid(),
    serverAssignor: protocol.serverAssignor,
    topicNamed: (topicId) => topics.find((topic) => cluster.topic(topic)?.topicId === topicId),
  }
  return options.membership?.(member, owner) ?? new ConsumerMembership(member)
}
