/**
 * The consumer of kafkajs, on top of Ottla's client: subscriptions, start, stop, retries and the methods that programs
 * call.
 */
import type { GroupAssignor } from "../consumer/group/group-assignor.js"
import type { GroupConsumer } from "../consumer/group/group-consumer.js"
import { type InternalGroupConfig, ownAssignors } from "../consumer/group/group-options.js"
import type { Joined } from "../consumer/group/membership.js"
import type { RebalanceEvent } from "../consumer/group/rebalance-listeners.js"
import { TimeoutError } from "../errors.js"
import { Handlers } from "../handlers/handlers.js"
import { byTopic } from "../../core/base/group-by.js"
import type { Env } from "../../core/env/env.js"
import { type Deferred, deferred, pause } from "../../core/env/waiting.js"
import { checkName, namedPartitions, offsetOf, partitionOf } from "./arguments.js"
import { type AssignedPartition, AssignedPartitions, isKept } from "./assigned-partitions.js"
import { Cluster } from "./assigner-cluster.js"
import { assignorsOf } from "./assigners.js"
import { BatchProcessing } from "./batch-processing.js"
import type { Connection } from "./connection.js"
import { consumerEvents } from "./consumer-events.js"
import type {
  ConsumerConfig,
  ConsumerRunConfig,
  ConsumerSubscribeTopic,
  ConsumerSubscribeTopics,
  TopicPartitionOffset,
  TopicPartitionOffsetAndMetadata,
  TopicPartitions,
} from "./consumer-types.js"
import { asKafkaJSError, contentOf, KafkaJSNonRetriableError, KafkaJSProtocolError, translated } from "./errors.js"
import { Events } from "./events.js"
import { clientFailure, type Failure } from "./failures.js"
import { FetchStarts } from "./fetch-starts.js"
import { describedGroups, type GroupDescriptions } from "./group-descriptions.js"
import { IdleFetches } from "./idle-fetches.js"
import { type Logger, logThrown } from "./logger.js"
import { OffsetCommits } from "./offset-commits.js"
import { pauseAfterMs, retriesOf } from "./retry.js"
import { partitionsByTopic } from "./topic-partitions.js"
import type { TransactionCommits } from "./transaction-commits.js"

/**
 * How long a program may run without a processed message or a call of `heartbeat()`. The default of Kafka's
 * max.poll.interval.ms.
 */
const silenceMsMax = 300_000
/** Replaces a `heartbeatInterval` of 0, with which kafkajs sends a heartbeat after each fetch. */
const eagerHeartbeatMs = 100
/** The default of `maxWaitTimeInMs` in kafkajs. */
const idleFetchMs = 5_000
const earliestOffset = "-2"
const latestOffset = "-1"

export interface ConsumerParts {
  readonly connection: Connection
  readonly env: Env
  readonly logger: Logger
  readonly transactionCommits?: TransactionCommits
}

export class Consumer {
  readonly events = consumerEvents
  readonly #events: Events<typeof consumerEvents>
  readonly #assignors: readonly GroupAssignor[]
  /** For each topic, whether it is read from the beginning. */
  readonly #subscriptions = new Map<string, boolean>()
  readonly #offsets: OffsetCommits
  readonly #partitions: AssignedPartitions
  /**
   * A consumer that is restarting after a crash has emitted `stop` and `disconnect`, as in kafkajs. But it stays in its
   * group if it can: as a new member it would skip the failed message of a partition without a committed offset.
   */
  #state: "stopped" | "running" | "restarting" = "stopped"
  /** Also undefined while `run` connects. */
  #core: GroupConsumer | undefined
  #joined: Joined | undefined
  /** Removes the member's listener for the commits of transactions. */
  #endListening: (() => void) | undefined
  #loop: Promise<void> | undefined
  /** Resolves when the consumer has joined its group, has crashed or has stopped. */
  #joining: Deferred = deferred()
  /** Memberships that have ended since the last successful join. */
  #failedJoins = 0
  /** The event `consumer.rebalancing` was emitted since the last join. */
  #isRebalancing = false
  #stop = new AbortController()
  #stopping: Promise<void> | undefined

  constructor(
    private readonly parts: ConsumerParts,
    private readonly config: ConsumerConfig,
  ) {
    if (typeof config.groupId !== "string" || config.groupId === "")
      throw new KafkaJSNonRetriableError("Consumer groupId must be a non-empty string.")
    const { heartbeatInterval, sessionTimeout } = this.#times
    if (heartbeatInterval >= sessionTimeout)
      throw new KafkaJSNonRetriableError(
        `Consumer heartbeatInterval (${heartbeatInterval}) must be lower than sessionTimeout (${sessionTimeout}). It is recommended to set heartbeatInterval to approximately a third of the sessionTimeout.`,
      )
    this.#assignors = assignorsOf(
      { cluster: new Cluster(parts.connection), groupId: config.groupId, logger: parts.logger },
      config.partitionAssigners,
    )
    this.#events = new Events(consumerEvents, parts.env.clock, parts.logger)
    this.#offsets = new OffsetCommits({
      clock: parts.env.clock,
      onCommitted: (offsets) => this.#events.emit("consumer.commit_offsets", { ...this.#inGeneration(), ...offsets }),
      onFailed: ({ message }) =>
        parts.logger.warn(`Offsets were not committed: ${message}`, { groupId: config.groupId }),
    })
    this.#partitions = new AssignedPartitions(this.#offsets)
    parts.connection.reportTo(new FetchStarts(this.#events, () => this.#hasReadAll))
    this.#events.on("consumer.network.request", ({ payload }) => {
      if (payload.apiName === "Heartbeat" && this.#state === "running" && this.#joined !== undefined)
        this.#events.emit("consumer.heartbeat", this.#inGeneration())
    })
  }

  get #times(): { sessionTimeout: number; heartbeatInterval: number; rebalanceTimeout: number } {
    const { sessionTimeout, heartbeatInterval, rebalanceTimeout } = this.config
    return {
      sessionTimeout: sessionTimeout ?? 30_000,
      heartbeatInterval: heartbeatInterval === 0 ? eagerHeartbeatMs : (heartbeatInterval ?? 3_000),
      rebalanceTimeout: rebalanceTimeout ?? 60_000,
    }
  }

  /** All messages that the brokers had at their last response are processed. */
  get #hasReadAll(): boolean {
    const core = this.#core
    if (core === undefined || this.#joined === undefined || this.#isRebalancing) return false
    const isRead = (each: AssignedPartition): boolean =>
      this.#partitions.isPaused(each) || (isKept(core, each) && core.lag(each.topic, each.partition) === 0)
    return this.#partitions.all.every((each) => each.work === undefined && isRead(each))
  }

  #inGeneration() {
    const { groupId } = this.config
    const groupGenerationId = this.#joined?.generationId ?? -1
    return { groupId, memberId: this.#core?.memberId ?? "", groupGenerationId }
  }

  async connect(): Promise<void> {
    await this.parts.connection.open()
    this.#events.emit("consumer.connect", null)
  }

  async disconnect(): Promise<void> {
    await this.stop()
    await this.#close()
  }

  logger(): Logger {
    return this.parts.logger
  }

  on: Events<typeof consumerEvents>["on"] = (name, listener) => this.#events.on(name, listener)

  async subscribe(subscription: ConsumerSubscribeTopics | ConsumerSubscribeTopic): Promise<void> {
    if (this.#state !== "stopped")
      throw new KafkaJSNonRetriableError("Cannot subscribe to topic while consumer is running")
    const { fromBeginning = false } = subscription
    const { topic: only, topics = [only] } = subscription as Partial<ConsumerSubscribeTopics & ConsumerSubscribeTopic>
    if (!only && !("topics" in subscription)) throw new KafkaJSNonRetriableError('Missing required argument "topics"')
    if (!Array.isArray(topics)) throw new KafkaJSNonRetriableError('Argument "topics" must be an array')
    for (const topic of topics)
      if (!(topic instanceof RegExp) && (typeof topic !== "string" || topic === ""))
        throw new KafkaJSNonRetriableError(
          `Invalid topic ${String(topic)} (${typeof topic}), the topic name has to be a String or a RegExp`,
        )
    const hasPattern = topics.some((topic) => topic instanceof RegExp)
    if (hasPattern) await this.parts.connection.open()
    const known = hasPattern ? (await translated(this.parts.connection.admin.listTopics())).map(({ name }) => name) : []
    for (const topic of topics as (string | RegExp)[])
      for (const name of topic instanceof RegExp ? known.filter((each) => each.search(topic) >= 0) : [topic])
        this.#subscriptions.set(name, fromBeginning)
  }

  /**
   * Resolves when the consumer has joined its group and skips no later message, or has crashed. With
   * `autoCommit: false`, that holds through a restart only after its first commit. It runs until `stop` or
   * `disconnect`. If the program's function fails, the batch is retried. If it still fails, `consumer.crash` is emitted
   * and it restarts.
   * `seek`, `pause` and `commitOffsets` can be called immediately, without waiting for this promise.
   */
  async run(config: ConsumerRunConfig = {}): Promise<void> {
    if (this.#state !== "stopped") {
      this.parts.logger.warn("consumer#run was called, but the consumer is already running", {
        groupId: this.config.groupId,
      })
      return
    }
    if (this.parts.connection.isOpen) this.#join()
    this.#state = "running"
    const joining = deferred()
    this.#joining = joining
    this.#failedJoins = 0
    this.#stop = new AbortController()
    this.#offsets.begin(config)
    this.#loop = this.#runWithRetries(config, this.#stop.signal)
    await Promise.race([joining.promise, this.#loop.finally(joining.resolve)])
    if (this.#joined === undefined) return
    // Other errors end the member, and the loop reports them.
    await this.#core?.started().catch((error: unknown) => {
      if (error instanceof TimeoutError) this.parts.logger.warn(error.message, { groupId: this.config.groupId })
    })
  }

  /** Starts a new member of the group. */
  #join(): void {
    const beginnings = new Map(this.#subscriptions)
    let core: GroupConsumer
    try {
      core = this.parts.connection.client.consumer(this.#coreConfig(beginnings))
    } catch (error) {
      throw asKafkaJSError(error)
    }
    this.#core = core
    this.#endListening = this.parts.transactionCommits?.add({
      groupId: this.config.groupId,
      metadataFor: (topic) => core.starts.metadataFor(topic),
      lifeOf: (given) => core.lifeOf(given, given.offset),
      storeStarts: () => core.commit([]),
      committed: (offsets) => this.#partitions.committedByProgram(offsets),
    })
    for (const [topic, isFromBeginning] of beginnings)
      core.starts.fromByTopic.set(topic, isFromBeginning ? "earliest" : "latest")
    core.onRebalance((event) => this.#rebalanced(core, event))
    core.onJoin((joined) => this.#hasJoined(core, joined))
  }

  #coreConfig(beginnings: ReadonlyMap<string, boolean>): InternalGroupConfig {
    const { config } = this
    return {
      group: config.groupId,
      topics: [...beginnings.keys()],
      autoCommit: false,
      ignoreDelays: true,
      from: [...beginnings.values()].some(Boolean) ? "earliest" : "latest",
      [ownAssignors]: this.#assignors,
      ...this.#times,
      maxPollInterval: silenceMsMax,
      ...(config.maxWaitTimeInMs !== undefined && { maxWait: config.maxWaitTimeInMs }),
      ...(config.minBytes !== undefined && { minBytes: config.minBytes }),
      ...(config.maxBytes !== undefined && { maxBytes: config.maxBytes }),
      ...(config.maxBytesPerPartition !== undefined && { maxPartitionBytes: config.maxBytesPerPartition }),
      ...(config.rackId !== undefined && { rack: config.rackId }),
      isolationLevel: config.readUncommitted === true ? "read_uncommitted" : "read_committed",
    }
  }

  #hasJoined(core: GroupConsumer, joined: Joined): void {
    // A member without partitions has nothing to give up, so it learns about the rebalance only now.
    if (this.#joined !== undefined && !this.#isRebalancing) this.#emitRebalancing(core)
    this.#isRebalancing = false
    this.#failedJoins = 0
    this.#joined = joined
    if (this.#state !== "restarting") this.#emitJoin(core, joined)
  }

  #emitJoin(core: GroupConsumer, joined: Joined): void {
    const topics = [...this.#subscriptions.keys()]
    const memberAssignment = partitionsByTopic(
      core.assignment.toSorted((a, b) => topics.indexOf(a.topic) - topics.indexOf(b.topic)),
    )
    const { memberId } = core
    const { leaderId, assignor, durationMs, generationId, ignoredTopics } = joined
    if (ignoredTopics !== undefined) {
      const payload = {
        ...{ groupId: this.config.groupId, memberId, generationId },
        assignedTopics: [...Object.keys(memberAssignment), ...ignoredTopics],
        ...{ topicsSubscribed: topics, topicsNotSubscribed: [...ignoredTopics] },
      }
      this.#events.emit("consumer.received_unsubscribed_topics", payload)
      this.parts.logger.warn(
        "The leader has assigned topics that this consumer does not subscribe to. No member reads these partitions",
        payload,
      )
    }
    this.#events.emit("consumer.group_join", {
      ...{ groupId: this.config.groupId, memberId, leaderId, isLeader: leaderId === memberId },
      ...{ groupProtocol: assignor, duration: Math.round(durationMs), memberAssignment },
    })
    this.#joining.resolve()
  }

  #emitRebalancing({ memberId }: GroupConsumer): void {
    this.#isRebalancing = true
    if (this.#state === "restarting") return
    this.#events.emit("consumer.rebalancing", { groupId: this.config.groupId, memberId })
  }

  async #rebalanced(core: GroupConsumer, { type, partitions }: RebalanceEvent): Promise<void> {
    // The consumer was stopped, which has already committed and removed the partitions.
    if (this.#core !== core) return
    if (type === "assigned") return this.#partitions.add(core, partitions)
    this.#emitRebalancing(core)
    await this.#partitions.remove(core, partitions, type === "lost")
  }

  async #runWithRetries(config: ConsumerRunConfig, signal: AbortSignal): Promise<void> {
    const { retry = {} } = this.config
    let failure = await this.#start(signal)
    while (!signal.aborted) {
      failure ??= await this.#process(config, signal)
      if (failure === undefined || signal.aborted) return
      const isCrash = failure.tries > retriesOf(retry)
      if (isCrash && !(await this.#crash(failure))) return
      const tries = failure.endsMembership ? ++this.#failedJoins : failure.tries
      await pause(this.parts.env.timers, pauseAfterMs(retry, Math.min(tries, retriesOf(retry))), signal)
      if (signal.aborted) return
      failure = isCrash ? await this.#start(signal) : undefined
    }
  }

  /** Connects and joins if necessary. Health checks learn from the events that the consumer works. */
  async #start(signal: AbortSignal): Promise<Failure | undefined> {
    this.#state = "running"
    try {
      await this.parts.connection.open()
      if (signal.aborted) return undefined
      if (this.#core === undefined) this.#join()
    } catch (error) {
      return { ...clientFailure(error), endsMembership: true }
    }
    this.#events.emit("consumer.connect", null)
    if (this.#joined !== undefined && !this.#isRebalancing) this.#emitJoin(this.#core!, this.#joined)
    return undefined
  }

  #process(config: ConsumerRunConfig, signal: AbortSignal): Promise<Failure | undefined> {
    const { env, logger } = this.parts
    this.#core!.commitsStarts = this.#offsets.isAutomatic
    const idle = new IdleFetches(env.clock, this.#events, this.config.maxWaitTimeInMs ?? idleFetchMs)
    return new BatchProcessing({
      core: this.#core!,
      handlers: new Handlers(env, this.#core!.calling),
      config,
      logger,
      clock: env.clock,
      signal,
      partitions: this.#partitions,
      offsets: this.#offsets,
      events: this.#events,
      rebalanceTimeoutMs: this.#times.rebalanceTimeout,
      polled: (isIdle) => idle.polled(isIdle && this.#joined !== undefined && !this.#isRebalancing),
      commitOffsets: (offsets) => this.commitOffsets(offsets),
      pause: (topic, partition) => this.#pauseOne(topic, partition),
    }).run()
  }

  /** Returns true if the consumer restarts. */
  async #crash({ crash, isFinal, endsMembership }: Failure): Promise<boolean> {
    const { groupId } = this.config
    const { logger } = this.parts
    const joining = this.#joining
    logger.error(`Crash: ${crash.name}: ${crash.message}`, {
      groupId,
      // The message of a protocol error may not name the topic.
      ...(crash instanceof KafkaJSProtocolError && { cause: contentOf(crash.cause) }),
    })
    const restart = !isFinal && (await this.#wantsRestart(crash))
    try {
      // A listener of the event may start the consumer again immediately.
      if (!restart) await this.#end().then(() => this.#close())
      else if (endsMembership) await this.#leave()
    } catch (error) {
      logThrown(logger, "The consumer could not be stopped cleanly", error, { groupId })
    }
    for (const each of this.#partitions.all) each.failures = 0
    if (restart) {
      this.#state = "restarting"
      this.#events.emit("consumer.stop", null)
      this.#events.emit("consumer.disconnect", null)
    }
    this.#events.emit("consumer.crash", { error: crash, groupId, restart })
    joining.resolve()
    return restart
  }

  async #wantsRestart(error: Error): Promise<boolean> {
    const { restartOnFailure } = this.config.retry ?? {}
    try {
      return restartOnFailure === undefined || (await restartOnFailure(error))
    } catch (thrown) {
      logThrown(this.parts.logger, "restartOnFailure has failed, so the consumer restarts", thrown)
      return true
    }
  }

  async commitOffsets(topicPartitions: TopicPartitionOffsetAndMetadata[] = []): Promise<void> {
    const offsets = topicPartitions.map(({ topic, partition, offset, metadata }) => {
      checkName("topic", topic)
      return {
        ...{ topic, partition: partitionOf(partition), offset: offsetOf(offset) },
        ...(typeof metadata === "string" && { metadata }),
      }
    })
    const current = this.#running("commitOffsets")
    await this.#joining.promise
    const core = current ?? this.#core
    if (core === undefined) throw new KafkaJSNonRetriableError("The consumer has not joined its group")
    await translated(core.commit(offsets))
    this.#partitions.committedByProgram(offsets)
    const topics = [...byTopic(offsets)].map(([topic, all]) => ({
      topic,
      partitions: all.map(({ topic: _, offset, ...rest }) => ({ ...rest, offset: String(offset) })),
    }))
    if (topics.length > 0) this.#events.emit("consumer.commit_offsets", { ...this.#inGeneration(), topics })
  }

  /** Also commits the offset, unless `autoCommit` is off. */
  seek({ topic, partition, offset }: TopicPartitionOffset): void {
    checkName("topic", topic)
    const core = this.#running("seek")
    const text = String(offset)
    const to = text === earliestOffset ? "earliest" : text === latestOffset ? "latest" : offsetOf(text)
    this.#partitions.seek(core, topic, partitionOf(partition), to)
  }

  pause(topics: { topic: string; partitions?: number[] }[] = []): void {
    this.#partitions.pause(this.#running("pause"), namedPartitions(topics))
  }

  resume(topics: { topic: string; partitions?: number[] }[] = []): void {
    this.#partitions.resume(this.#running("resume"), namedPartitions(topics))
  }

  paused(): TopicPartitions[] {
    return this.#partitions.paused()
  }

  #pauseOne(topic: string, partition: number): () => void {
    const named = [{ topic, partitions: [partition] }]
    this.pause(named)
    return () => {
      if (this.#state !== "stopped") this.resume(named)
    }
  }

  async describeGroup(): Promise<GroupDescriptions["groups"][number]> {
    await this.parts.connection.open()
    return (await describedGroups(this.parts.connection.admin, [this.config.groupId])).groups[0]!
  }

  #running(what: string): GroupConsumer | undefined {
    if (this.#state !== "stopped") return this.#core
    throw new KafkaJSNonRetriableError(`consumer#run must be called before consumer#${what}`)
  }

  /**
   * Finishes the current batches, commits the resolved offsets and leaves the group. Further calls in the meantime
   * return the same promise.
   */
  stop(): Promise<void> {
    this.#stopping ??= this.#finish().finally(() => {
      this.#stopping = undefined
    })
    return this.#stopping
  }

  async #finish(): Promise<void> {
    this.#stop.abort()
    // This ends the attempts of `run` to connect.
    if (this.#state !== "stopped" && !this.parts.connection.isOpen) await this.parts.connection.close()
    await this.#loop
    if (this.#state !== "stopped") await this.#end()
  }

  async #end(): Promise<void> {
    if (this.#core !== undefined) await this.#offsets.commit(this.#core, this.#partitions.all)
    const wasRunning = this.#state === "running"
    this.#state = "stopped"
    await this.#leave()
    if (wasRunning) this.#events.emit("consumer.stop", null)
  }

  async #leave(): Promise<void> {
    const core = this.#core
    this.#core = undefined
    this.#endListening?.()
    this.#joined = undefined
    this.#partitions.clear()
    if (core !== undefined) await translated(core.close())
  }

  async #close(): Promise<void> {
    await translated(this.parts.connection.close())
    this.#events.emit("consumer.disconnect", null)
  }
}
