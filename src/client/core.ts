/**
 * The client of a cluster: creates producers, consumers and admin clients, which share its connections.
 *
 * It works with everything that supports Kafka's protocol. Closing it also closes everything that it has created. All
 * access to the outside world goes through `env`.
 */
import { inspect } from "node:util"
import { endLoops } from "../core/env/close-part.js"
import type { Env, Logger } from "../core/env/env.js"
import type { ConnectionSecurity } from "../core/security/connection-security.js"
import { Admin } from "./admin/admin.js"
import { inBackground } from "./background.js"
import { Cluster, type ClusterOptions } from "./cluster/cluster.js"
import { ClosedError, ConfigError } from "./errors.js"
import { Follower } from "./follow/follower.js"
import { Followers } from "./follow/followers.js"
import {
  type FollowConfig,
  followedKey,
  followerOptionNames,
  type PositionConfig,
  positionOptionNames,
} from "./follow/options.js"
import { addedPartitionsMs, followingConfig } from "./follow/consumer-config.js"
import type { ReaderRole } from "./follow/shared-reader.js"
import { Closing } from "./handlers/closing.js"
import { Consumer, type ConsumerOptions } from "./consumer/consumer.js"
import { groupConsumerOptions } from "./consumer/group/group-options.js"
import { GroupConsumer } from "./consumer/group/group-consumer.js"
import type { FetcherOptions } from "./consumer/fetcher.js"
import {
  type AdminConfig,
  checkedTime,
  type ClientOptions,
  compressionOption,
  type ConsumerConfig,
  type ConsumerGroupConfig,
  durationOption,
  endsAtOpenTransaction,
  excludesWaiting,
  isolatesRecords,
  isUntraced,
  limitOption,
  numberOption,
  parseBootstrap,
  type ProducerConfig,
  recreatesTopics,
  type Reset,
  resetsAsKafka,
  spreadsEachBatch,
  type TransactionalProducerConfig,
  untilOption,
} from "./options/options.js"
import { type Observer, unobserved } from "./tracing/observer.js"
import { keylessTurnBytes } from "./producer/keyless-turn.js"
import { Producer, type ProducerOptions } from "./producer/producer.js"
import { TransactionalProducer } from "./transactions/transactional-producer.js"
import { DeadLetters, type DeadLetterOptions } from "./queue/dead-letters.js"
import { linesTo } from "./logger.js"
import { type FetchWaits, fetchWaits } from "./queue/fetch-plan.js"
import { type QueueConfig, queueOptions } from "./queue/options.js"
import { Job, type JobConfig } from "./queue/job.js"
import { JobFinder } from "./queue/job-finder.js"
import { JobOutboxes } from "./queue/outbox-check.js"
import { Queue } from "./queue/queue.js"
import { type ReadTopic, topicsOption } from "./options/read-topics.js"
import type { RecordOf } from "./typed/topic.js"
import { connectionSecurity } from "./options/security-options.js"
import { RunningSchedule, type Schedule, type ScheduleConfig } from "./schedule/schedule.js"
import { Scheduler } from "./schedule/scheduler.js"
import { Tracing } from "./tracing/tracing.js"
import type { Renewable } from "./options/renewable.js"
import { refuseUnknownOptions } from "./options/unknown-options.js"
import { optionNames } from "./options/option-names.js"
import { timeMs } from "./options/time.js"

/** Pauses and timeouts of 0 are accepted, but must not lead to a busy loop. */
const atLeastOne = (value: number): number => Math.max(1, value)
/** A larger response would close the connection. A single batch that is larger still fits. */
const answerBytesMax = 256 << 20
/**
 * Default size of batches that follow a full one, if the producer is idempotent. A topic may refuse such a batch. Its
 * records keep their order only with sequence numbers, and with acks 0 the refusal is not reported.
 */
const followingBatchBytes = 256 << 10

/**
 * A broker recognises repeated batches among the last five of a producer. So an idempotent producer has at most five
 * requests in flight. A larger value is an error only if `idempotent` is set explicitly.
 */
function inFlightMax({ maxInFlightRequests, idempotent }: ProducerConfig, isIdempotent: boolean): number {
  if (idempotent === true) return numberOption("maxInFlightRequests", maxInFlightRequests, 5, 1, 5)
  return limitOption("maxInFlightRequests", maxInFlightRequests, 5, 1, isIdempotent ? 5 : 1000)
}

interface WithoutGroup {
  readonly group?: undefined
}

type AnyConsumerConfig = ConsumerConfig<ReadTopic> & { readonly group?: string | undefined }

export class ClientCore implements AsyncDisposable {
  /** @internal */
  readonly tracing: Tracing | undefined
  readonly #cluster: Cluster
  readonly #log: Logger | undefined
  readonly #requestTimeoutMs: number
  readonly #retryBackoffMs: number
  readonly #metadataMaxAgeMs: number
  readonly #retryBackoffMaxMs: number
  readonly #open = new Set<{ close(): Promise<void> }>()
  readonly #otherMembers = new Set<{ close(): Promise<void> }>()
  #scheduler: Scheduler | undefined
  #followers: Followers | undefined
  #jobFinder: JobFinder | undefined
  /** @internal */
  readonly outboxes: JobOutboxes = new JobOutboxes()
  #acceptsMembers = true
  #isClosed = false
  readonly #closing: Closing

  private readonly env: Env

  /**
   * Without `logger`, there are no warnings about unreachable brokers, and without `tracing` no spans. `security`
   * replaces `tls` and `sasl`.
   */
  constructor(
    env: Env,
    options: Renewable<ClientOptions> = {},
    observer: Observer = unobserved,
    security?: ConnectionSecurity,
  ) {
    refuseUnknownOptions("a client", options, optionNames.client)
    const log = options.logger === undefined ? undefined : linesTo(options.logger)
    this.#log = log
    this.env = log === undefined ? env : { ...env, log }
    this.#requestTimeoutMs = atLeastOne(durationOption("requestTimeout", options.requestTimeout, 30_000))
    this.#retryBackoffMs = atLeastOne(durationOption("retryBackoff", options.retryBackoff, 100))
    this.#retryBackoffMaxMs = atLeastOne(durationOption("maxRetryBackoff", options.maxRetryBackoff, 1_000))
    this.#metadataMaxAgeMs = durationOption("metadataMaxAge", options.metadataMaxAge, 300_000)
    const clusterOptions: ClusterOptions = {
      bootstrap: parseBootstrap(options.bootstrap),
      clientId: options.clientId ?? "ottla",
      requestTimeoutMs: this.#requestTimeoutMs,
      metadataMaxAgeMs: this.#metadataMaxAgeMs,
      retryBackoffMs: this.#retryBackoffMs,
      retryBackoffMaxMs: this.#retryBackoffMaxMs,
      allowAutoTopicCreation: options.allowAutoTopicCreation ?? true,
      recreatesTopics: recreatesTopics in options,
      security: security ?? connectionSecurity(env, options),
    }
    this.#cluster = new Cluster(this.env, clusterOptions, observer, log)
    const handlers = () => this.#readers.flatMap(({ closing }) => closing.handlers())
    this.#closing = new Closing(env.timers, () => this.#close(), handlers)
    if (options.tracing === true) this.tracing = new Tracing(env.clock, clusterOptions.clientId)
  }

  /**
   * Creates a producer with its own producer id. With `transactionalId`, it sends records in transactions. Errors:
   * ConfigError.
   */
  producer(config: TransactionalProducerConfig): TransactionalProducer
  producer(config?: ProducerConfig & { readonly transactionalId?: undefined }): Producer
  producer(config: ProducerConfig | TransactionalProducerConfig = {}): Producer | TransactionalProducer {
    if (this.#isClosed) throw new ClosedError("the client")
    const closed = () => this.#open.delete(producer)
    const producer: Producer | TransactionalProducer =
      "transactionalId" in config && config.transactionalId !== undefined
        ? new TransactionalProducer(this.env, this.#cluster, this.#transactionOptions(config), closed)
        : new Producer(this.env, this.#cluster, this.#plainProducerOptions(config), closed)
    this.#open.add(producer)
    return producer
  }

  #plainProducerOptions(config: ProducerConfig): ProducerOptions {
    refuseUnknownOptions("a producer", config, optionNames.producer)
    return this.#producerOptions(config)
  }

  #transactionOptions(config: TransactionalProducerConfig) {
    refuseUnknownOptions("a transactional producer", config, optionNames.transactionalProducer)
    const { transactionalId, transactionTimeout } = config
    if (typeof transactionalId !== "string" || transactionalId === "")
      throw new ConfigError("transactionalId: it is empty. Use a different one for each running producer")
    const options = this.#producerOptions(config)
    if (!options.isIdempotent) throw new ConfigError('transactionalId: it needs idempotent: true and acks: "all"')
    return {
      ...options,
      transactionalId,
      transactionTimeoutMs: durationOption("transactionTimeout", transactionTimeout, 60_000, 1),
      metadataMaxAgeMs: this.#metadataMaxAgeMs,
    }
  }

  #producerOptions(config: ProducerConfig): ProducerOptions {
    const { acks = "all" } = config
    if (acks !== "all" && acks !== 1 && acks !== 0)
      throw new ConfigError(`acks: ${String(acks)} is neither "all", 1 nor 0`)
    const isIdempotent = config.idempotent ?? acks === "all"
    if (isIdempotent && acks !== "all") throw new ConfigError(`idempotent: true needs acks "all", not ${acks}`)
    const batchBytes = limitOption("batchBytes", config.batchBytes, 16 << 10)
    return {
      acks: acks === "all" ? -1 : acks,
      isIdempotent,
      tracing: isUntraced in config ? undefined : this.tracing,
      lingerMs: durationOption("linger", config.linger, 5),
      lingersOnlyWhileBusy: config.linger === undefined,
      batchBytes,
      followingBatchBytes: config.batchBytes === undefined && isIdempotent ? followingBatchBytes : batchBytes,
      requestBytesMax: limitOption("maxRequestBytes", config.maxRequestBytes, 1 << 20),
      bufferBytes: limitOption("bufferBytes", config.bufferBytes, 32 << 20, 0, Number.POSITIVE_INFINITY),
      inFlightMax: inFlightMax(config, isIdempotent),
      deliveryTimeoutMs: atLeastOne(durationOption("deliveryTimeout", config.deliveryTimeout, 120_000)),
      // By default a `sendAll` of any size succeeds as long as the brokers store records.
      limitsWaiting: config.deliveryTimeout !== undefined && !(excludesWaiting in config),
      isolatesRecords: isolatesRecords in config,
      keylessTurnBytes: spreadsEachBatch in config ? 0 : keylessTurnBytes,
      maxBlockMs: durationOption("maxBlock", config.maxBlock, 60_000),
      requestTimeoutMs: this.#requestTimeoutMs,
      retryBackoffMs: this.#retryBackoffMs,
      retryBackoffMaxMs: this.#retryBackoffMaxMs,
      compression: compressionOption(config.compression),
      compressionLevel: config.compressionLevel,
    }
  }

  /**
   * Creates a consumer that reads the given topics or partitions and commits nothing. With `group`, it is a member of
   * that group. Errors: ConfigError.
   */
  consumer<const T extends ReadTopic = string>(config: ConsumerConfig<T> & WithoutGroup): Consumer<RecordOf<T>>
  /** Creates a member of a group. Errors: ConfigError. */
  // Of equally wrong overloads the compiler reports the last, which then names a missing `from`.
  consumer<const T extends ReadTopic = string>(config: ConsumerGroupConfig<T>): GroupConsumer<RecordOf<T>>
  consumer(given: AnyConsumerConfig): Consumer<unknown> | GroupConsumer<unknown> {
    const isMember = given.group !== undefined
    if (this.#isClosed || (isMember && !this.#acceptsMembers)) throw new ClosedError("the client")
    if (isMember) refuseUnknownOptions("a consumer of a group", given as ConsumerGroupConfig, optionNames.groupConsumer)
    else refuseUnknownOptions("a consumer", given, optionNames.consumer)
    const { topics, typedTopics } = topicsOption(given.topics ?? [])
    const config = { ...given, topics }
    const reading = { ...this.#readingOptions(config), typedTopics }
    const options = isMember
      ? groupConsumerOptions(config as ConsumerGroupConfig, reading)
      : { ...this.#readSet(config), ...reading }
    // A misspelt topic must not be created: reading it to its end would succeed without records.
    const cluster = reading.until === undefined ? this.#cluster : this.#clusterWithoutCreation()
    const closed = () => {
      this.#open.delete(consumer)
      if (cluster !== this.#cluster) cluster.close()
    }
    const consumer: Consumer<unknown> | GroupConsumer<unknown> =
      "protocol" in options
        ? new GroupConsumer(
            this.env,
            cluster,
            options,
            closed,
            () => this.#deadLetterProducer(),
            () => this.impatientAdmin({ timeout: "10s" }),
          )
        : new Consumer(this.env, cluster, options, closed)
    this.#open.add(consumer)
    return consumer
  }

  /**
   * Creates a member of a share group. The members of a group share the records of its topics, also those of one
   * partition, and acknowledge each record separately. Errors: ConfigError.
   */
  queue<const T extends ReadTopic, Result = unknown>(config: QueueConfig<T, Result>): Queue<RecordOf<T>, Result> {
    if (!this.#acceptsMembers) throw new ClosedError("the client")
    const options = { ...queueOptions(config, answerBytesMax), waits: this.fetchWaits }
    const queue: Queue<RecordOf<T>, Result> = new Queue(this.env, this.#cluster, options, {
      producer: () => this.#deadLetterProducer(),
      closed: () => this.#open.delete(queue),
      tracing: this.tracing,
    })
    this.#open.add(queue)
    return queue
  }

  /** The job of a key in a queue with `results`: tells its state, and waits for its result. Errors: ConfigError. */
  job<const T extends ReadTopic, Result = unknown>(config: JobConfig<T, Result>): Job<Result> {
    if (this.#isClosed) throw new ClosedError("the client")
    return new Job((this.#jobFinder ??= new JobFinder(this.#cluster)), this.outboxes, config as JobConfig)
  }

  /**
   * Creates a schedule, which sends one record at each tick of a cron rule, however many instances run it. Errors:
   * ConfigError; CodecError.
   */
  schedule<const T extends ReadTopic>(config: ScheduleConfig<T>): Schedule {
    if (!this.#acceptsMembers) throw new ClosedError("the client")
    return new RunningSchedule((this.#scheduler ??= new Scheduler(this)), config as ScheduleConfig)
  }

  /**
   * Follows the committed records of one key from a position. All followers of a topic share two consumers. Errors:
   * ConfigError.
   */
  follow<const T extends ReadTopic>(config: FollowConfig<T>): Follower<RecordOf<T>> {
    refuseUnknownOptions("a follower", config, followerOptionNames)
    return new Follower(this.#following(), config as FollowConfig)
  }

  /**
   * Returns the present position of a key, from which `follow` gets all later records. Take it before loading the state
   * that these records change. Errors: ConfigError, CodecError, and those of a consumer.
   */
  async position<const T extends ReadTopic>(config: PositionConfig<T>): Promise<string> {
    refuseUnknownOptions("position", config, positionOptionNames)
    return this.#following().position(followedKey(config as PositionConfig), config)
  }

  #following(): Followers {
    this.#followers ??= new Followers(this.env, this, (...given) => this.#followingConsumer(...given))
    // A page that arrives during a stop gets an empty stream and returns. After an error status it would give up.
    if (this.#isClosed) this.#followers.close()
    return this.#followers
  }

  #followingConsumer(topic: string, partitions: readonly number[], role: ReaderRole): Consumer {
    const config = followingConfig(topic, partitions, role)
    const metadataMaxAgeMs = Math.min(this.#metadataMaxAgeMs, addedPartitionsMs)
    const options = { ...this.#readSet(config), ...this.#readingOptions(config), typedTopics: new Map() }
    const closed = () => this.#open.delete(consumer)
    const consumer: Consumer = new Consumer(this.env, this.#cluster, { ...options, metadataMaxAgeMs }, closed)
    this.#open.add(consumer)
    return consumer
  }

  /** @internal */
  protected get fetchWaits(): FetchWaits {
    return fetchWaits
  }

  /** The records that a group has set aside: shows them and sends them back. Errors: ConfigError. */
  deadLetters(options: DeadLetterOptions): DeadLetters {
    if (this.#isClosed) throw new ClosedError("the client")
    return new DeadLetters(this, (deliveryTimeout) => this.#deadLetterProducer({ deliveryTimeout }), options)
  }

  #clusterWithoutCreation(): Cluster {
    const { options, observer } = this.#cluster
    return new Cluster(this.env, { ...options, allowAutoTopicCreation: false }, observer, this.#log)
  }

  /**
   * Its consumer closes it, after the last handler. Only the topic limits the size of a dead letter. It is compressed,
   * because the record may have fitted into its own topic only in that form.
   */
  #deadLetterProducer(limits: Pick<ProducerConfig, "deliveryTimeout"> = {}): Producer {
    const options = this.#producerOptions({
      ...limits,
      linger: 0,
      maxRequestBytes: answerBytesMax,
      compression: "gzip",
    })
    return new Producer(this.env, this.#cluster, { ...options, tracing: undefined, recreatesTopics: true }, () => {})
  }

  #readSet({
    topics = [],
    partitions = [],
  }: ConsumerConfig): Pick<ConsumerOptions, "topics" | "partitions" | "metadataMaxAgeMs"> {
    if (topics.length === 0 && partitions.length === 0)
      throw new ConfigError("consumer: name the topics or partitions to read")
    return { topics, partitions, metadataMaxAgeMs: this.#metadataMaxAgeMs }
  }

  #readingOptions(config: ConsumerConfig): FetcherOptions & { readonly from: Reset; readonly maxBlockMs: number } {
    const until = untilOption(config.until)
    const { from = until === undefined ? "latest" : "earliest" } = config
    if (from !== "earliest" && from !== "latest" && !(typeof from === "object" && timeMs(from?.timestamp) >= 0))
      throw new ConfigError(
        `from: ${inspect(from)} is neither "earliest", "latest" nor { timestamp }. To start at an offset, call seek`,
      )
    const { isolationLevel = "read_committed" } = config
    if (isolationLevel !== "read_uncommitted" && isolationLevel !== "read_committed")
      throw new ConfigError(
        `isolationLevel: "${String(isolationLevel)}" is neither "read_uncommitted" nor "read_committed"`,
      )
    const bytes = (name: string, value: number | undefined, fallback: number, max = answerBytesMax) =>
      atLeastOne(limitOption(name, value, fallback, 0, max))
    return {
      from: checkedTime("from", from),
      until,
      tracing: isUntraced in config ? undefined : this.tracing,
      resetTo: typeof from === "object" ? "earliest" : from,
      resetsAsKafka: resetsAsKafka in config,
      maxWaitMs: durationOption("maxWait", config.maxWait, 500),
      minBytes: bytes("minBytes", config.minBytes, 1),
      maxBytes: bytes("maxBytes", config.maxBytes, 50 << 20),
      partitionMaxBytes: bytes("maxPartitionBytes", config.maxPartitionBytes, 1 << 20),
      bufferBytes: bytes("bufferBytes", config.bufferBytes, 32 << 20, Number.POSITIVE_INFINITY),
      isReadCommitted: isolationLevel === "read_committed",
      endsAtOpenTransaction: endsAtOpenTransaction in config,
      rackId: config.rack ?? "",
      checkCrcs: config.checkCrcs ?? true,
      requestTimeoutMs: this.#requestTimeoutMs,
      retryBackoffMs: this.#retryBackoffMs,
      maxBlockMs: durationOption("maxBlock", config.maxBlock, 60_000),
    }
  }

  /**
   * The connections and the metadata, for stream applications.
   * @internal
   */
  get cluster(): Cluster {
    return this.#cluster
  }

  /** Number of producers, consumers and queues that are not closed. */
  get openCount(): number {
    return this.#open.size
  }

  /** Creates an admin client. Its calls wait for the brokers until their `timeout` is over. Errors: ConfigError. */
  admin(config: AdminConfig = {}): Admin {
    return this.#admin(config, true)
  }

  /**
   * Creates an admin client whose calls fail at once until a broker has responded. Commands and services report that
   * error, and the parts of the client show it in their status and try again.
   * @internal
   */
  impatientAdmin(config: AdminConfig = {}): Admin {
    return this.#admin(config, false)
  }

  #admin(config: AdminConfig, waitsForBrokers: boolean): Admin {
    if (this.#isClosed) throw new ClosedError("the client")
    refuseUnknownOptions("an admin client", config, optionNames.admin)
    return new Admin(this.env, this.#cluster, {
      waitsForBrokers,
      timeoutMs: durationOption("timeout", config.timeout, 60_000),
      countLetters: async (queue, limits) => this.deadLetters(queue).countByTopic(limits),
    })
  }

  /**
   * Closes a part before the producers, as it does with consumers. The result removes the part.
   * @internal
   */
  closeWithMembers(part: { close(): Promise<void> }): () => void {
    if (!this.#acceptsMembers) throw new ClosedError("the client")
    this.#otherMembers.add(part)
    return () => void this.#otherMembers.delete(part)
  }

  get #readers(): { readonly closing: Closing }[] {
    return [...this.#open].filter((each) => each instanceof GroupConsumer || each instanceof Queue)
  }

  /** A handler or a loop may be waiting for a record that lingers. */
  #flush(): void {
    for (const each of this.#open)
      if (each instanceof Producer) inBackground(this.env, "sending records before a close", each.flush())
  }

  /**
   * Only the loops of groups end. Their bodies, and running handlers, may still need to read without a group.
   * @internal
   */
  async [endLoops](limitMs: number): Promise<void> {
    this.#flush()
    const members = [...this.#open].filter((each) => each instanceof GroupConsumer)
    await Promise.all(members.map((each) => each[endLoops](limitMs)))
  }

  /**
   * Closes the consumers of groups and the queues, and refuses new ones. Their handlers can use the rest of the client.
   * @internal
   */
  async closeMembers(): Promise<void> {
    this.#acceptsMembers = false
    this.#flush()
    const readers = this.#readers.map(({ closing }) => closing.begin())
    await Promise.all([...readers, ...Array.from(this.#otherMembers, (each) => each.close())])
  }

  /**
   * Closes the client in three steps. Consumers of groups and queues finish their running handlers, commit and leave.
   * Then producers send their waiting records, and then the connections are closed.
   *
   * Each call waits for the same stop. A handler that awaits it waits at least for the other handlers.
   */
  close(): Promise<void> {
    return this.#closing.close()
  }

  async #close(): Promise<void> {
    this.#followers?.close()
    if (this.#readers.length + this.#otherMembers.size > 0) await this.closeMembers()
    this.#acceptsMembers = false
    this.#isClosed = true
    this.#jobFinder?.close()
    await Promise.all([...this.#open].map((each) => each.close()))
    this.#cluster.close()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}
