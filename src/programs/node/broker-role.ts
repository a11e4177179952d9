/**
 * The broker role of a node: creates, connects, starts and stops its parts, such as replicas, groups, request handlers
 * and the registration with the controller.
 *
 * The parts ignore metadata that is older than this registration (R9). The broker serves clients only when the
 * controller allows it.
 */
import { DeadlineQueue } from "../../core/env/deadline-queue.js"
import { stackOf } from "../../core/base/assert.js"
import type { BrokerId, ProducerId } from "../../core/base/ids.js"
import { consumerOffsetsTopic } from "../../broker/coordinator/group/group-coordinator.js"
import { idempotencyKeysTopic } from "../../broker/coordinator/keys/key-coordinator.js"
import { transactionStateTopic } from "../../broker/coordinator/transaction/transaction-coordinator.js"
import { shareStateTopic } from "../../broker/coordinator/share/contract.js"
import { remoteLogMetadataTopic } from "../../broker/coordinator/tiered/segment-records.js"
import { cordonProblem, cordonSetting } from "../../core/config/cordoned-directories.js"
import { tieredStorageOf } from "../../core/config/tiered-storage.js"
import { successorFencesAfterMs } from "../../core/config/timing-checks.js"
import type { ServerConfig } from "../../core/config/server-config.js"
import { resultWithin } from "../../core/env/waiting.js"
import { supportsCordons } from "../../broker/metadata/cordons.js"
import type { Endpoint, MetadataImage } from "../../broker/metadata/image.js"
import { type ConnectPeer, type PeerAddress, PeerError } from "../../core/net/peer.js"
import { Errors } from "../../core/protocol/errors.js"
import type { Api, RequestInputOf, ResponseOf } from "../../core/protocol/message.js"
import { allocateProducerIds } from "../../core/protocol/messages/allocate-producer-ids.js"
import { alterMirrorPartitions } from "../../core/protocol/messages/alter-mirror-partitions.js"
import { alterPartition } from "../../core/protocol/messages/alter-partition.js"
import type { Samples } from "../../core/observe/exposition.js"
import type { Check } from "../../core/observe/health.js"
import { assignReplicasToDirs } from "../../core/protocol/messages/assign-replicas-to-dirs.js"
import type { MetadataLog } from "../../broker/raft/metadata-log.js"
import { topicsToSync } from "../../broker/replication/flush-promises.js"
import { ReplicaManager } from "../../broker/replication/replica-manager.js"
import { compactionConditions } from "./compaction-conditions.js"
import type { LogManager } from "../../broker/storage/log-manager.js"
import { brokerHandlers } from "../../broker/requests/api/index.js"
import { BrokerFaults } from "./broker-faults.js"
import { overdueMs } from "./broken-links.js"
import { BrokerLifecycle } from "./broker-lifecycle.js"
import { ControllerChannel, type LocalController } from "../../broker/requests/controller-channel.js"
import { assignmentRequest } from "./directory-assignments.js"
import { beginLife, lifeConfirmed } from "./directory-lives.js"
import { LargeBatches } from "../../broker/requests/large-batches.js"
import { DoubtfulLeaders } from "../../broker/requests/doubtful-leaders.js"
import { supportedFeatures } from "../../broker/requests/features.js"
import { FetchSessions } from "../../broker/requests/fetch/sessions.js"
import { forwarding } from "../../broker/requests/forwarding.js"
import { InternalTopicCreation } from "../../broker/requests/internal-topic-creation.js"
import { collectMetadata, collectPartitions } from "./node-metrics.js"
import { ProducerIds } from "../../broker/requests/producer-ids.js"
import { appliedWaitMs, PublishedMetadata } from "../../broker/requests/published-metadata.js"
import { faultWatchPart } from "./parts/fault-watch.js"
import { quorumGone, type QuorumWatchOptions } from "./quorum-watch.js"
import { type RequestDispatch, requestDispatch } from "../../broker/requests/request-dispatch.js"
import { changeBrokerLogLevel } from "../../broker/requests/log-level-changes.js"
import type { NodeFacts, NodeServices, RequestConnection, Services } from "../../broker/requests/services.js"
import { StreamsTopicCreation } from "../../broker/requests/streams-topic-creation.js"
import { TopicCreation } from "../../broker/requests/topic-creation.js"
import { accessOf } from "../../broker/requests/access/access.js"
import { alterConfigs } from "../../core/protocol/messages/alter-configs.js"
import type { ConnectionSecurity } from "../../core/security/connection-security.js"
import { groupsPart, offsetsTopicSettings } from "./parts/groups.js"
import { keysPart, keysTopicSettings } from "./parts/keys.js"
import { type MirroringPart, mirroringPart } from "./parts/mirroring.js"
import type { BrokerPart, PartContext } from "./parts/part.js"
import { partitionChangesPart } from "./parts/partition-changes.js"
import { repairsPart } from "./parts/repairs.js"
import { queuesPart } from "./parts/queues.js"
import { transactionsPart, transactionTopicSettings } from "./parts/transactions.js"
import { objectStoreOf, remoteMetadataTopicSettings, tieredPart } from "./parts/tiered.js"
import { sharesPart, shareStateTopicSettings } from "./parts/shares.js"
import { LazySchemaChecks } from "./schema-checks.js"
import type { ListenerCertificates } from "./security/listener-certificates.js"
import { balancerSettings } from "./balancer/settings.js"
import { balancerPart } from "./parts/balancer.js"
import { backupPart } from "./parts/backup.js"
import type { Condition } from "../../core/observe/conditions.js"
import { ThrottleShare } from "./balancer/throttle-share.js"

export interface BrokerRoleOptions extends NodeFacts {
  readonly config: ServerConfig
  readonly isForDevelopment: boolean
  readonly isTemporary: boolean
  readonly answerHttp: Services["answerHttp"]
  readonly node: NodeServices
  readonly logs: LogManager
  readonly producerEntries: Services["producerEntries"]
  /** To other brokers. */
  readonly connect: ConnectPeer
  /** How `connect` secures its connections. */
  readonly brokerSecurity: ConnectionSecurity | undefined
  /** To the source of a mirror. */
  readonly connectSource: (security: ConnectionSecurity | undefined) => ConnectPeer
  readonly certificates: ListenerCertificates
  /** The controller on this node, if there is one. */
  readonly local: LocalController | undefined
  /** How long this node has not heard from a majority while it is the active controller. */
  readonly majoritySilenceMs: () => number
  /** See `NodeOptions.skippedMs`. */
  readonly skippedMs: () => number
  /** The lengths of the delays of the event loop within this time. */
  readonly stallsMs: (withinMs: number) => readonly number[]
  readonly metadataLog: Pick<MetadataLog, "highWatermark" | "takesAppends">
  /** Nodes that vote in the quorum. */
  readonly voters: () => readonly BrokerId[]
  readonly listenerName: (connection: RequestConnection) => string
  /** An internal error has occurred, or another process has replaced this one: the node must stop. */
  readonly onFatal: (reason: string) => void
}

/** How long the controller may take to find new leaders when this broker stops. */
export const controlledShutdownTimeoutMs = 5000
/** Time limit for finding a controller. */
export const controllerRequestTimeoutMs = 10_000

export class BrokerRole {
  readonly channel: ControllerChannel
  readonly replicas: ReplicaManager
  readonly dispatch: RequestDispatch
  readonly faults: BrokerFaults
  readonly #lifecycle: BrokerLifecycle
  readonly #metadata: PublishedMetadata
  /** In the order of stopping. */
  readonly #parts: readonly BrokerPart[]
  readonly #mirroring: MirroringPart
  readonly #services: Services
  readonly #producerIds: ProducerIds
  readonly #schemaChecks: LazySchemaChecks
  /** The newest image, whether or not it is applied. */
  #newest: MetadataImage | undefined
  #isServing = false

  constructor(private readonly options: BrokerRoleOptions) {
    const { config, node, logs, connect, local, majoritySilenceMs, stallsMs, listenerName, onFatal } = options
    const { env, nodeId, configs } = node
    const onBroken = (error: unknown) => onFatal(stackOf(error))
    this.channel = new ControllerChannel({ env, nodeId, connect: options.connectController, local })
    this.#metadata = new PublishedMetadata(env)
    const throttleShare = new ThrottleShare(nodeId, () => options.node.image())
    this.replicas = new ReplicaManager({
      env,
      nodeId,
      logs,
      configOf: (topic) => configs.logConfig(topic),
      onBroken,
      onRole: (partition) => this.#mirroring.copying.look(partition),
      assignDirectories: async (assignments) => {
        const request = assignmentRequest(nodeId, this.#lifecycle.brokerEpoch, assignments)
        try {
          const answer = await this.#ask(assignReplicasToDirs, request)
          return answer.errorCode === Errors.NONE
        } catch (error) {
          if (error instanceof PeerError) return false
          throw error
        }
      },
      cluster: {
        connect,
        endpointOf: (brokerId) => this.#endpointOf(brokerId),
        alterPartition: (request) =>
          this.channel.request(alterPartition, request, {
            timeoutMs: controllerRequestTimeoutMs,
            repeated: { ...request, isRepeated: true },
          }),
        brokerEpoch: () => this.#lifecycle.brokerEpoch,
        stallsMs,
        throttles: {
          leaderRate: () => configs.brokerNumber("leader.replication.throttled.rate"),
          followerRate: () => configs.brokerNumber("follower.replication.throttled.rate"),
          leaderReplicas: (topic) => configs.topicValue(topic, "leader.replication.throttled.replicas"),
          followerReplicas: (topic) => configs.topicValue(topic, "follower.replication.throttled.replicas"),
          newReplicaRate: () => throttleShare.of(balancerSettings(configs)?.bytesPerSecond),
        },
        settings: {
          lagTimeMaxMs: config.long("replica.lag.time.max.ms"),
          isRackAware: config.string("replica.selector.class")?.endsWith("RackAwareReplicaSelector") === true,
          fetchMaxBytes: config.int("replica.fetch.max.bytes"),
          responseMaxBytes: config.int("replica.fetch.response.max.bytes"),
          minBytes: config.int("replica.fetch.min.bytes"),
          waitMaxMs: config.int("replica.fetch.wait.max.ms"),
          backoffMs: config.int("replica.fetch.backoff.ms"),
          socketTimeoutMs: config.int("replica.socket.timeout.ms"),
        },
      },
    })
    this.faults = new BrokerFaults({
      clock: env.clock,
      logs,
      metadataEnd: () => options.metadataLog.highWatermark,
      // A follower that waits for more bytes may do so again before it reports the records.
      fetchDelayMs: config.int("replica.fetch.min.bytes") > 1 ? 2 * config.int("replica.fetch.wait.max.ms") : 0,
      replicas: this.replicas,
      stallsMs,
    })
    this.#lifecycle = new BrokerLifecycle({
      env,
      channel: this.channel,
      heartbeatIntervalMs: config.int("broker.heartbeat.interval.ms"),
      sessionTimeoutMs: config.int("broker.session.timeout.ms"),
      registrationTimeoutMs: config.int("initial.broker.registration.timeout.ms"),
      majoritySilenceMs,
      skippedMs: options.skippedMs,
      metadataOffset: () => this.#metadata.image.offset,
      offlineDirectories: () => logs.failedDirectoryIds(),
      givenSettings: () => configs.unremembered(),
      cordonedDirectories: () =>
        supportsCordons(node.image()) ? logs.cordonedDirectories().map(({ directoryId }) => directoryId) : null,
      faults: this.faults,
      onRegistered: (brokerEpoch) => {
        const synced = topicsToSync(node.image(), (topic) => configs.logConfig(topic))
        return lifeConfirmed(logs, options.incarnationId, brokerEpoch, synced)
      },
      onClockAhead: (ms) => logs.trustedClock.isAheadBy(ms),
      onSlowBrokers: (brokerIds) => this.replicas.onSlowBrokers(brokerIds),
      onAnswered: () => logs.gate.look(),
      onDisowned: onFatal,
    })
    this.#producerIds = new ProducerIds({
      log: env.log,
      allocate: (usedProducerId) => this.#producerIdBlock(usedProducerId),
      largestUsed: () => logs.largestProducerId,
    })
    this.#schemaChecks = new LazySchemaChecks(env, () => {
      const { host, port } = this.#endpointOf(nodeId)!
      const bootstrap = `${host.includes(":") ? `[${host}]` : host}:${port}`
      return { bootstrap, security: options.brokerSecurity, topic: config.string("ottla.registry.topic") ?? undefined }
    })
    const applied = () => resultWithin(env.timers, this.faults.isDiskSlow ? 0 : appliedWaitMs, this.replicas.applied())
    const topics = new TopicCreation({
      env,
      channel: this.channel,
      metadata: this.#metadata,
      settings: config.values,
      applied,
    })
    const tiered = tieredStorageOf(config)
    const internalTopics = new InternalTopicCreation({
      topics,
      image: () => this.#metadata.image,
      voters: options.voters,
      env,
      settings: {
        [consumerOffsetsTopic]: offsetsTopicSettings(config),
        [idempotencyKeysTopic]: keysTopicSettings(config),
        [transactionStateTopic]: transactionTopicSettings(config),
        [shareStateTopic]: shareStateTopicSettings(config),
        ...(tiered && { [remoteLogMetadataTopic]: remoteMetadataTopicSettings(tiered) }),
      },
    })
    const context: PartContext = {
      ...options,
      nodeId,
      replicas: this.replicas,
      metadata: this.#metadata,
      image: () => this.#metadata.image,
      internalTopics,
      endpointOf: (brokerId) => this.#endpointOf(brokerId),
      services: () => services,
      onBroken,
    }
    this.#mirroring = mirroringPart(
      context,
      {
        connect: options.connectSource,
        report: (partitions) => this.#ask(alterMirrorPartitions, { brokerId: nodeId, partitions }),
      },
      options.brokerSecurity,
    )
    const repairs = repairsPart(context)
    const keys = keysPart(context)
    const groups = groupsPart(context, options.isForDevelopment)
    const transactions = transactionsPart(context)
    const shares = sharesPart(context)
    const queues = queuesPart(context, options.brokerSecurity)
    const tieredStorage = tieredPart(context, tiered)
    const backups = backupPart(context, tieredStorage.services.tiered?.tiering)
    const balancer = balancerPart(context, options.brokerSecurity)
    const faultWatch = faultWatchPart(context, {
      faults: this.faults,
      lifecycle: this.#lifecycle,
      isCutOff: () => services.isCutOff(),
      takesMetadata: () => options.metadataLog.takesAppends,
      onSuperseded: () => this.#serveWhenApplied(this.#metadata.image),
    })
    // Mirrors use groups and tiered storage, and groups use the share states. So they stop before these.
    this.#parts = [
      faultWatch,
      balancer,
      backups,
      keys,
      this.#mirroring,
      groups,
      transactions,
      shares,
      queues,
      tieredStorage,
      partitionChangesPart(context),
      repairs,
    ]
    const services: Services = {
      ...node,
      image: () => this.#metadata.image,
      channel: this.channel,
      topics,
      replicas: this.replicas,
      ...this.#mirroring.services,
      ...faultWatch.services,
      ...balancer.services,
      ...keys.services,
      ...groups.services,
      ...transactions.services,
      ...shares.services,
      ...queues.services,
      ...tieredStorage.services,
      ...backups.services,
      ...repairs.services,
      streamsTopics: new StreamsTopicCreation(topics, env),
      internalTopics,
      fetchSessions: new FetchSessions(config.int("max.incremental.fetch.session.cache.slots"), (below) =>
        env.random.int(below),
      ),
      deadlines: new DeadlineQueue(env.clock, env.timers),
      producerIds: this.#producerIds,
      isCutOff: () => this.#lifecycle.mayBeFenced || this.#lifecycle.withoutMajorityMs > successorFencesAfterMs(config),
      largeBatches: new LargeBatches(env.longWork),
      producerEntries: options.producerEntries,
      schemaChecks: this.#schemaChecks,
      facts: options,
      answerHttp: options.answerHttp,
      isTemporary: options.isTemporary,
      doubtfulLeaders: new DoubtfulLeaders({
        env,
        metadata: this.#metadata,
        unreachable: () => this.replicas.unreachableLeaders(),
      }),
    }
    this.#services = services
    this.dispatch = requestDispatch(services, {
      handlers: brokerHandlers(),
      counts: options.counts,
      listenerName,
      forwarding: forwarding({
        env,
        nodeId,
        channel: this.channel,
        metadata: this.#metadata,
        applied,
        // The check reads files, so a sender without the permission must not cause it.
        settingsProblem: async (changes, identity) =>
          accessOf(node, { identity, api: alterConfigs, clientId: null }).allowsCluster("alterConfigs")
            ? (cordonProblem(changes.get(cordonSetting) ?? "", config.logDirs) ??
              options.certificates.problemWith(changes))
            : undefined,
        changeLogLevel: (request, sender) => changeBrokerLogLevel(node, request, sender),
        timeoutMs: config.int("controller.socket.timeout.ms"),
        withoutControllerMs: () => this.#lifecycle.withoutMajorityMs,
      }),
    })
  }

  conditions(): Condition[] {
    return [
      ...this.faults.conditions(),
      ...compactionConditions(this.replicas),
      ...this.#parts.flatMap((part) => part.conditions?.() ?? []),
    ]
  }

  #ask<A extends Api>(api: A, request: RequestInputOf<A>): Promise<ResponseOf<A>> {
    return this.channel.request(api, request, { timeoutMs: controllerRequestTimeoutMs })
  }

  async #producerIdBlock(usedProducerId: ProducerId) {
    const { node } = this.options
    const { brokerEpoch } = this.#lifecycle
    try {
      const answer = await this.#ask(allocateProducerIds, { brokerId: node.nodeId, brokerEpoch, usedProducerId })
      if (answer.errorCode !== Errors.NONE) return undefined
      return { firstProducerId: answer.producerIdStart, count: answer.producerIdLen }
    } catch (error) {
      node.env.log.log("warn", "no producer ids are available", { reason: stackOf(error) })
      return undefined
    }
  }

  #endpointOf(brokerId: BrokerId): PeerAddress | undefined {
    const name = this.options.config.listeners.interBrokerListenerName
    return this.#metadata.image.brokers.get(brokerId)?.endPoints.find((endpoint) => endpoint.name === name)
  }

  /** New metadata is committed. */
  onMetadata(image: MetadataImage): void {
    this.#newest = image
    const { nodeId } = this.options.node
    const { brokerEpoch } = this.#lifecycle
    if (brokerEpoch === -1 || image.brokers.get(nodeId)?.brokerEpoch !== brokerEpoch) return
    this.#mirroring.copying.apply(image, () => this.replicas.apply(image))
    // Only an older copy of the metadata can have a smaller value.
    if (image.nextProducerId < this.#metadata.image.nextProducerId)
      void this.#producerIds.onMetadata(image.nextProducerId)
    this.#metadata.publish(image)
    this.#lifecycle.onMetadata()
    for (const part of this.#parts) part.onMetadata?.()
    this.#serveWhenApplied(image)
    this.options.logs.gate.look()
  }

  /** See `MetadataKnowledge.doubt`. */
  get metadataDoubt(): string | undefined {
    return this.#lifecycle.metadataDoubt
  }

  /** See `MetadataKnowledge.unconfirmed`. */
  unconfirmedSettings(topic: string, partition: number): readonly string[] {
    return this.#mirroring.unconfirmedSettings(topic, partition)
  }

  /**
   * Groups are loaded when the log exists, and after this start has given the partition its leader epoch. Otherwise
   * they would be loaded twice.
   */
  #serveWhenApplied(image: MetadataImage): void {
    void this.replicas.applied().then(() => {
      if (!this.#isServing) return
      for (const part of this.#parts) part.onServing?.(image)
    })
  }

  /** The quorum has a new leader. */
  onLeaderChanged(active: Parameters<ControllerChannel["onLeaderChanged"]>[0]): void {
    this.channel.onLeaderChanged(active)
    if (active.leaderId !== -1) this.#lifecycle.beatNow()
  }

  /**
   * Registers with the controller. Resolves when the broker may serve clients.
   *
   * Errors: RegistrationRefused, PeerError.
   */
  async start(endPoints: readonly Endpoint[]): Promise<void> {
    const { config, node, logs } = this.options
    await this.#lifecycle.register({
      brokerId: node.nodeId,
      clusterId: node.clusterId,
      incarnationId: this.options.incarnationId,
      listeners: endPoints.map((endPoint) => ({ ...endPoint })),
      features: supportedFeatures.map((feature) => ({ ...feature })),
      rack: config.string("broker.rack"),
      logDirs: logs.directories.map(({ directoryId }) => directoryId),
      previousBrokerEpoch: logs.previousBrokerEpoch,
      machineId: config.string("ottla.machine.id"),
      objectStore: objectStoreOf(this.#services),
      directories: await beginLife(logs, this.options.incarnationId),
    })
    if (this.#newest !== undefined) this.onMetadata(this.#newest)
    await this.#metadata.until(({ offset }) => offset >= this.#lifecycle.brokerEpoch, registeredTimeoutMs)
    await this.replicas.applied()
    await this.#producerIds.onMetadata(this.#metadata.image.nextProducerId)
    await this.#lifecycle.unfence()
    await this.#metadata.until(({ brokers }) => brokers.get(node.nodeId)?.fenced === false, registeredTimeoutMs)
    await this.replicas.applied()
    this.#isServing = true
    for (const part of this.#parts) part.onServing?.(this.#metadata.image)
    const remote = this.#services.tiered
      ? undefined
      : [...logs.logs()].find((log) => log.localStartOffset > log.logStartOffset)
    if (remote !== undefined)
      node.env.log.log(
        "error",
        "records in the object store cannot be read, because this broker has no tiered storage",
        {
          log: remote.name,
        },
      )
    this.replicas.resumeMoves()
  }

  /** The controller finds new leaders for the partitions of the directory. */
  onDirectoryFailed(): void {
    this.#lifecycle.beatNow()
  }

  /**
   * Moves the leaderships to other brokers. Clients are served meanwhile and learn the new leaders. Without a quorum
   * there is nothing to wait for.
   */
  async leave(voters: QuorumWatchOptions["voters"]): Promise<void> {
    const { env, nodeId } = this.options.node
    let isOver = false
    await Promise.race([
      this.#lifecycle.leave(controlledShutdownTimeoutMs),
      quorumGone({ env, nodeId, voters }, () => isOver),
    ])
    isOver = true
    this.#lifecycle.stop()
  }

  /** When it resolves, nothing of this role runs any more. */
  async stop(): Promise<void> {
    this.#lifecycle.stop()
    await Promise.all(this.#parts.map((part) => part.stop()))
    await this.#schemaChecks.close()
    await this.replicas.stop()
    this.channel.close()
  }

  get brokerEpoch(): number {
    return this.#lifecycle.brokerEpoch
  }

  /** Adds the metrics of this role. */
  async collect(samples: Samples): Promise<void> {
    const { env, nodeId } = this.options.node
    collectMetadata(samples, this.#metadata.image, nodeId)
    await collectPartitions(samples, this.replicas, this.#metadata.image, env.longWork)
    for (const part of this.#parts) await part.collect(samples, env.longWork)
  }

  /**
   * A node that does not reach a leader cannot serve its HTTP clients. Only the end of the link that the controller has
   * taken out fails, so that a load balancer keeps the other one.
   */
  #linkChecks(): Check[] {
    const { slowBrokers } = this.replicas
    if (!slowBrokers.has(this.options.node.nodeId)) return []
    const { brokers } = this.#metadata.image
    const missed = [...new Set([...this.faults.unreachable, ...this.replicas.silentLeaders(overdueMs)])].filter(
      (id) => brokers.get(id)?.fenced === false && !slowBrokers.has(id),
    )
    return missed.length === 0
      ? []
      : [{ name: "links", isOk: false, detail: `cannot reach broker ${missed.join(", ")}` }]
  }

  /** Whether clients can be served. `committed` is the newest committed metadata that this node knows. */
  readiness(committed: MetadataImage): Check[] {
    const { nodeId } = this.options.node
    const { image } = this.#metadata
    const isBehind = this.faults.isBehind || this.#services.outdatedMetadata.isOutdated
    const isFenced = image.brokers.get(nodeId)?.fenced !== false
    return [
      {
        name: "unfenced",
        isOk: this.#isServing && !isFenced && !this.#lifecycle.isCutOff,
        detail: this.#lifecycle.isCutOff
          ? "the controller has not responded for a whole session"
          : isFenced
            ? "the controller has fenced this broker"
            : "the controller has unfenced this broker",
      },
      {
        name: "metadata caught up",
        isOk: image.offset >= committed.offset && !isBehind,
        detail: isBehind
          ? `other nodes have metadata after offset ${image.offset}`
          : `has applied metadata up to offset ${image.offset} of ${committed.offset}`,
      },
      ...this.#linkChecks(),
    ]
  }
}

/** Much longer than the metadata needs to reach the broker. Afterwards it continues without. */
const registeredTimeoutMs = 60_000
