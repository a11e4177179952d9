/**
 * A consumer that shares the partitions of its topics with the other members of its group, and commits its progress.
 *
 * Combines membership, reading, processing and commits. Invariant: an automatic commit includes only records whose
 * predecessors are all processed. Records of `poll` or an iteration count as processed when the program asks for more
 * or calls `commit`. Records of `run` are processed when their handler has resolved.
 */
import { boundedStop } from "../../../core/env/bounded-stops.js"
import type { Env } from "../../../core/env/env.js"
import { type Abortable, onlySignal, unlessAborted } from "../../abort.js"
import type { Admin } from "../../admin/admin.js"
import { inBackground } from "../../background.js"
import type { Cluster } from "../../cluster/cluster.js"
import { Coordinator } from "../../cluster/coordinator.js"
import { type ClientError, ClosedError, ConfigError } from "../../errors.js"
import type { RecordHandler } from "../../handlers/call.js"
import { Closing } from "../../handlers/closing.js"
import { type Handlers, stopMsDefault } from "../../handlers/handlers.js"
import type { Producer } from "../../producer/producer.js"
import { failed, starting, type Status, stopped } from "../../status.js"
import type { Position } from "../../positions/position.js"
import type { ConsumerRecord } from "../../record.js"
import { type Polling, type ReaderOptions, RecordReader, type TopicPartition } from "../record-reader.js"
import type { TopicLife } from "../../positions/topic-life.js"
import { Activity } from "./activity.js"
import { Assignment } from "./assignment.js"
import { ClassicMembership, type ClassicMembershipOptions } from "./classic-membership.js"
import { withoutNote } from "../../positions/commit-notes.js"
import { Commits, type CommitsOptions, goodbyeMs, type OffsetAndMetadata } from "./commits.js"
import { ConsumerMembership, type ConsumerMembershipOptions } from "./consumer-membership.js"
import { refusalOf } from "./early-records.js"
import type { Joined, Membership, MembershipOptions, MembershipOwner } from "./membership.js"
import { type MembershipHost, MembershipLoop } from "./membership-loop.js"
import { GroupOffsets } from "./offsets.js"
import { Processed, type Start } from "./processed.js"
import type { RebalanceListener } from "./rebalance-listeners.js"
import { ConsumerRun, type RunParts } from "./run.js"
import { checkedRunOptions, type RunOptions } from "./run-options.js"
import { type StartingMember, StartWatch } from "./start-watch.js"
import { Starts } from "./starts.js"
import { TopicWatch } from "./topic-watch.js"
import { TransactionalReading } from "./transactional-reading.js"
import { WaitForPartitions } from "./wait-for-partitions.js"
import { refuseUnknownOptions } from "../../options/unknown-options.js"
import { checkedTime, type Reset } from "../../options/options.js"
import type { Time } from "../../options/time.js"

export interface GroupConsumerOptions extends ReaderOptions, MembershipOptions, CommitsOptions {
  readonly groupId: string
  readonly from: Reset
  readonly protocol:
    | { readonly name: "classic"; readonly assignors: ClassicMembershipOptions["assignors"] }
    | { readonly name: "consumer"; readonly serverAssignor: string | null }
  /** Creates the membership of the consumer protocol. */
  readonly membership?: ((options: ConsumerMembershipOptions, owner: MembershipOwner) => Membership) | undefined
  /** If the group is new, the member refuses a record before the end of its delay. */
  readonly mayRefuseDelays: boolean
  readonly maxPollIntervalMs: number
  readonly maxBlockMs: number
}

export class GroupConsumer<R = ConsumerRecord> extends RecordReader<R> {
  /** The part that transactional producers use, for `sendOffsets` and `process`. */
  readonly transactional: TransactionalReading
  /**
   * Called during a poll that has passed only offsets without records, such as those of an aborted transaction.
   * @internal
   */
  onSkipped: ((partition: TopicPartition, fromOffset: bigint) => void) | undefined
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
  /** @internal */
  readonly activity: Activity
  /** @internal */
  readonly starts: Starts
  /** @internal */
  readonly closing: Closing
  readonly #coordinator: Coordinator
  readonly #membership: Membership
  readonly #loop: MembershipLoop
  readonly #offsets: GroupOffsets
  readonly #commits: Commits
  readonly #processed: Processed
  readonly #assignment: Assignment
  readonly #topics: TopicWatch
  readonly #wait: WaitForPartitions
  readonly #startWatch: StartWatch
  #run: ConsumerRun | undefined
  /** A run has ended, and the program has not read since. */
  #hasStopped = false
  /** The group has refused this consumer permanently, with this error. */
  #refusal: ClientError | undefined
  /** The consumer is leaving its group, and nothing can be committed. */
  #isLeaving = false
  /**
   * The program has called `commit`, so it wants the next member to continue. A group that never commits must get no
   * start: nothing would move it, and each restart or rebalance would repeat all records since then.
   */
  #programCommits = false

  constructor(
    env: Env,
    private readonly cluster: Cluster,
    private readonly options: GroupConsumerOptions,
    /** Called once, when the consumer is closed. */
    closed: () => void,
    /** Creates the producer for dead letters. */
    private readonly producer: () => Producer,
    private readonly admin: () => Admin,
  ) {
    super(env, cluster, options, options.topics)
    const { groupId, topics } = options
    const { fetcher } = this
    const processed = (this.#processed = new Processed(env, (assigned) => {
      this.starts.committed(assigned)
      this.#startWatch.look()
    }))
    this.commitsStarts = options.autoCommitIntervalMs !== undefined
    this.closing = new Closing(
      env.timers,
      () => boundedStop(this.#close()).finally(closed),
      () => this.#handlers,
    )
    this.activity = new Activity(
      env,
      processed,
      { ...options, servesCallers: options.membership !== undefined },
      {
        isWaiting: () => this.isWaiting,
        active: () => {
          if (this.#membership.polled()) this.#loop.stir()
        },
        freed: () => this.wakeUp(),
      },
    )
    this.#coordinator = new Coordinator(env, cluster, groupId, "group", (nodeId) => this.acceptsCoordinator(nodeId))
    const isReplaced = ({ topic, partition }: TopicPartition): boolean =>
      processed.of(topic, partition)?.position.life.isOver === true
    const membership = (this.#membership = membershipOf(
      env,
      cluster,
      { ...options, isReplaced },
      {
        processed: () => {
          processed.processed()
          this.activity.restart()
          this.#loop.stir()
        },
      },
    ))
    const refused = (errorCode: number, epoch: number): void => {
      membership.refused(errorCode, epoch)
      this.#loop.stir()
    }
    this.#loop = new MembershipLoop(env, cluster, this.#coordinator, membership, this.#membershipHost(), topics)
    const offsets = (this.#offsets = new GroupOffsets(env, cluster, this.#coordinator, membership, options, refused))
    const starts = (this.starts = new Starts(cluster, fetcher.lives, offsets, options))
    const commits = (this.#commits = new Commits(env, offsets, processed, membership, starts, options))
    this.transactional = new TransactionalReading(processed, membership, starts, options, {
      refused,
      moved: () => fetcher.stir(),
      isClosed: () => this.isClosed,
    })
    this.#wait = new WaitForPartitions(env, groupId, {
      hasPartitions: () => processed.all.length > 0,
      isAccepted: () => membership.identity.epoch >= 0,
      joiningMs: () => this.#loop.joiningMs,
      problem: () => cluster.problemOf(topics),
    })
    this.#startWatch = new StartWatch(env, processed, starts, this.#startingMember(), options)
    this.#assignment = new Assignment(
      {
        ...{ env, fetcher, membership, offsets, starts, processed, commits },
        isClosing: () => this.closing.hasBegun,
        changed: (hadPartitions) => {
          this.#wait.changed(hadPartitions)
          if (starts.isAtEnd) this.#startWatch.look()
          this.wakeUp()
        },
        commitStarts: (each) => this.#commitStarts(each),
        failed: (error) => this.#refuse(error),
      },
      options,
    )
    this.#topics = new TopicWatch(env, cluster, options, (failure) => {
      starts.look()
      if (failure !== undefined) this.fail(failure)
      this.wakeUp()
    })
    this.#topics.look()
    if (starts.isAtEnd) this.#startWatch.look()
    this.#loop.stir()
  }

  #startingMember(): StartingMember {
    return {
      storesStarts: () => this.commitsStarts || this.transactional.process !== undefined,
      isInside: () => this.#membership.identity.epoch >= 0 && !this.#assignment.isChanging,
      readsCommitted: () => this.fetcher.isReadCommitted,
      isKeptOut: () => this.#wait.isKeptOut,
      commit: (starts) => {
        if (this.commitsStarts && starts.length > 0) this.#commits.commitStarts(starts, "debug")
        return this.#commits.starting
      },
    }
  }

  #membershipHost(): MembershipHost {
    return {
      revoke: (partitions, isLost) => {
        if (isLost) this.#warnOfRemoval()
        return this.#assignment.revoke(partitions, isLost)
      },
      assign: (partitions) => this.#assignment.assign(partitions),
      deadlineMs: () => this.activity.deadlineMs,
      pollTimedOut: (deadlineMs) => this.activity.missed(deadlineMs),
      joined: (joined) => {
        this.#topics.joined()
        this.#assignment.listeners.joined(joined)
      },
      failed: (error) => this.#refuse(error),
      denied: (error) => this.fail(error),
    }
  }

  #warnOfRemoval(): void {
    // A missed poll and a refusal have their own messages, and the HTTP API tells its callers.
    const { groupId, membership } = this.options
    if (this.activity.hasMissed || this.#membership.failure !== undefined || membership !== undefined) return
    const what = "the group has removed this consumer, so the records since its last commit are read again"
    const why = "Its heartbeats did not arrive in time, as happens if the network fails or the event loop is blocked"
    this.env.log.log("warn", `${what}. ${why}`, { groupId })
  }

  #refuse(error: ClientError): void {
    if (this.#refusal !== undefined) return
    this.#refusal = error
    this.#wait.end()
    this.#startWatch.end(error)
    this.#membership.ended?.(error)
    const revoked = this.#assignment.loseAll().finally(() => this.fail(error))
    inBackground(this.env, "giving up partitions", revoked)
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
    return this.#assignment.awaitedForMs(topic, partition)
  }

  /**
   * Tells the consumer that the records of the last `poll` are still being processed. The time limit
   * `maxPollInterval` starts again.
   */
  keepAlive(): void {
    this.activity.progressed()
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
    return this.#assignment.listeners.add(listener)
  }

  /**
   * Calls the listener for each generation of a classic group, when this consumer has its partitions, even if there are
   * none. Returns a function that removes the listener. Errors of listeners are logged.
   */
  onJoin(listener: (joined: Joined) => void): () => void {
    return this.#assignment.listeners.addForJoins(listener)
  }

  // Reading

  protected override get groupId(): string {
    return this.options.groupId
  }

  /** A member without partitions waits, because it gets those of the members that leave. */
  protected override get hasItsPartitions(): boolean {
    return this.#refusal === undefined && !this.#topics.hasMissing && this.#assignment.isSettled
  }

  protected override get readingStatus(): Status {
    const failure = this.#refusal === undefined ? this.#run?.failure : { error: this.#refusal }
    if (failure !== undefined) return failed(failure.error)
    if (this.#hasStopped || this.#run?.isStopping) return stopped("the run has ended")
    const { status } = this.#wait
    if (status.ready && this.starts.isAtEnd && !this.#startWatch.hasStarted)
      return starting(`the group ${this.groupId} fixes its start at the end of its topics`)
    return this.activity.stuck.addTo(status)
  }

  protected override asked(): void {
    if (this.#run !== undefined)
      throw new ConfigError("poll: this consumer is read by run, so its handler receives the records")
    this.#hasStopped = false
    this.#processed.processed()
    this.activity.asked()
  }

  protected override batchBegins(position: Position | undefined, records: number): void {
    this.activity.handedOut(position, records)
  }

  protected override refusalOf(record: ConsumerRecord): ClientError | undefined {
    return this.starts.refusesDelays === true ? refusalOf(record, this.env.clock) : undefined
  }

  protected override closedBatch(position: Position): void {
    this.#processed.work?.copyWaiting(position)
  }

  protected override handedOut(position: Position, fromOffset: number, records: readonly ConsumerRecord[]): void {
    if (records.length > 0) {
      this.#processed.polled(position, fromOffset)
      this.#commits.busy()
    } else if (position.offset > fromOffset) this.onSkipped?.(position, BigInt(fromOffset))
  }

  protected override waitsForRecords(): void {
    this.#commits.idle()
  }

  /** The membership gives the partitions up, so listeners, handlers and transactions see a usual rebalance. */
  protected override recreated(): void {
    this.#loop.stir()
  }

  protected override foundStarts(positions: readonly Position[]): void {
    this.#commitStarts(positions.flatMap((position) => this.#processed.startOf(position) ?? []))
  }

  #commitStarts(starts: readonly Start[]): void {
    if (this.commitsStarts || this.#storesStartsForProgram) this.#commits.commitStarts(starts)
    else this.transactional.startsAtEnd(starts)
    this.#startWatch.found(starts)
  }

  /** `process` stores its starts in transactions, and Kafka's tools commit only what the originals do. */
  get #storesStartsForProgram(): boolean {
    if (!this.#programCommits || this.commitsStarts || !this.starts.isAtEnd) return false
    return this.transactional.process === undefined && this.options.resetsAsKafka !== true
  }

  /**
   * Resolves when the group skips no later record: each partition that it reads from "latest" has a commit. From now
   * on the member commits its starts, also with `autoCommit: false`; those are start marks. It waits only for a limited
   * time for the starts of other members. Errors: TimeoutError after `maxBlock`; GroupError; ClosedError.
   * @internal
   */
  storeStarts(): Promise<void> {
    const uncommitted = this.commitsStarts ? [] : this.#startWatch.uncommitted
    this.commitsStarts = true
    if (uncommitted.length > 0) this.#commits.commitStarts(uncommitted)
    return this.started()
  }

  /**
   * Like `storeStarts`, but a member that commits no starts only looks them up.
   * @internal
   */
  async started(): Promise<void> {
    if (this.starts.isAtEnd) await this.#startWatch.started()
  }

  protected override recordsMax(position: Position | undefined, nowMs: number): number {
    return this.activity.recordsMax(position, nowMs)
  }

  protected override async nextBatch(options: Polling): Promise<ConsumerRecord[]> {
    this.#throwIfRefused()
    try {
      return await super.nextBatch(options)
    } finally {
      this.activity.restart()
    }
  }

  #throwIfRefused(): void {
    if (this.#refusal !== undefined && !this.isClosed) throw this.#refusal
  }

  protected override pauseChanged(position: Position): void {
    this.#processed.work?.pauseChanged(position)
  }

  override seek(topic: string, partition: number, to: bigint | Reset<Time>): void {
    if (typeof to !== "bigint") checkedTime("seek", to)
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
  get isRefused(): boolean {
    return this.#refusal !== undefined
  }

  /**
   * The topic that the member reads in this partition. With `offset`, the one that this offset of the program belongs
   * to. Undefined: the partition is not assigned.
   * @internal
   */
  lifeOf(partition: TopicPartition, offset = 0n): TopicLife | undefined {
    return this.#processed.lifeOf(partition, Number(offset))
  }

  // Offsets

  /**
   * Commits these offsets. Without `offsets`, commits all processed records: those that `poll` or an iteration has
   * returned, or, during a `run`, those before the first unfinished record. Resolves when the offsets are committed.
   * From its first call on, also with `[]`, a consumer with `from: "latest"` stores where it starts in its other
   * partitions, so that a restart skips nothing.
   * Errors: GroupError if the partitions belong to another member; BrokerError; ConnectionError; ClosedError;
   * ConfigError; the signal's reason.
   */
  async commit(offsets?: readonly OffsetAndMetadata[], options: Abortable = {}): Promise<void> {
    refuseUnknownOptions("commit", options, onlySignal)
    if (this.#isLeaving) throw new ClosedError("the consumer")
    return unlessAborted(options, () => {
      this.#programCommits = true
      if (offsets !== undefined)
        return this.#commits.commit(offsets, this.#storesStartsForProgram ? this.#startWatch.uncommitted : [])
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
    refuseUnknownOptions("committed", options, onlySignal)
    const partitions = this.assignment
    if (partitions.length === 0) return []
    const found = await unlessAborted(options, () =>
      this.#offsets.fetch(partitions, () => !this.closing.hasBegun && options.signal?.aborted !== true),
    )
    return found.map(({ topic, partition, offset, metadata }) => ({
      topic,
      partition,
      offset: BigInt(offset),
      metadata: withoutNote(metadata),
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
    const { env, cluster, fetcher, activity, producer } = this
    const { topics, maxPollIntervalMs, typedTopics, tracing } = this.options
    if (typeof handler !== "function") throw new ConfigError("run: the handler is not a function")
    const checked = checkedRunOptions(options)
    if (this.closing.hasBegun) throw new ClosedError("the consumer")
    const parts: RunParts = {
      ...{ env, cluster, fetcher, activity, producer, topics, maxPollIntervalMs },
      ...{ processed: this.#processed, commits: this.#commits, calling: { ...this.calling, typedTopics, tracing } },
      admin: this.admin,
      memberId: () => this.memberId,
      seek: (topic, partition, to) => this.seek(topic, partition, to),
      throwIfRefused: () => this.#throwIfRefused(),
      take: (maxOf, nowMs) => this.take(maxOf, nowMs),
      publishBatch: (position, records) => this.publishBatch(position, records),
      woken: () => this.woken(),
      isAtEnd: () => this.isAtEnd,
      wakeUp: () => this.wakeUp(),
    }
    const run = new ConsumerRun(parts, handler as RecordHandler<unknown>, checked)
    this.asked()
    this.#run = run
    await run.run()
    this.#run = undefined
    this.#hasStopped = true
    activity.restart()
    this.#loop.stir()
    if (run.failure === undefined) return
    this.failedWith(run.failure.error)
    throw run.failure.error
  }

  /**
   * The options for all handlers that get the records of this consumer.
   * @internal
   */
  get calling(): RunParts["calling"] {
    const { groupId } = this.options
    const line = "the consumer closes before its handlers have finished. Their records are read again"
    const onLate = (waitedMs: number): void => this.env.log.log("warn", line, { groupId, waitedMs })
    return { group: groupId, turn: this.turn, onLate }
  }

  // Closing

  /**
   * Waits for the running handlers of `run` or `process`, commits the processed records unless `autoCommit` is off,
   * calls the listeners with "revoked", and leaves the group. All steps have time limits. A static member does not
   * leave the group before its session ends.
   *
   * It does not wait for the records that `poll` or an iteration has returned last. They are read again.
   * `closeOnSignal` waits for the body of a loop.
   */
  close(): Promise<void> {
    return this.closing.close()
  }

  get #handlers(): Handlers[] {
    const all = [this.#run?.handlers, this.transactional.process?.handlers, this.#assignment.listeners.handlers]
    return all.filter((each) => each !== undefined)
  }

  async #close(): Promise<void> {
    for (const part of [this.#commits, this.#assignment, this.#topics, this.#wait, this.activity]) part.end()
    this.#startWatch.end()
    this.endReading()
    const { process } = this.transactional
    if (process !== undefined) await process.handlers.stop(process.ended.promise, stopMsDefault)
    // Records that the program still has do not count as processed, and the consumer does not wait for them.
    this.#processed.endWaits()
    if (this.#run !== undefined) await this.#run.close()
    this.#loop.end()
    await this.#commits.starting
    await this.#commits.byItself()
    await this.#assignment.giveUpAll()
    this.#isLeaving = true
    this.#offsets.end()
    this.lives.end()
    this.#processed.clear()
    await this.#loop.leave(Math.min(this.options.requestTimeoutMs, goodbyeMs), "the consumer was closed")
    this.#coordinator.close()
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
