/**
 * Starts and stops a node: opens its log directories and listeners, joins the quorum, and passes requests and committed
 * metadata to the roles.
 *
 * At the start the quorum comes first, because other nodes may need this node's vote. Requests of clients wait until
 * the controller allows the broker to serve them. The stop has the reverse order, and everything is on the disk at the
 * end. Also writes the metadata snapshots.
 */
import type { AnswerForwarded } from "../../core/protocol/messages/forward-http.js"
import { stackOf } from "../../core/base/assert.js"
import type { BrokerId, Uuid } from "../../core/base/ids.js"
import { Authorizer } from "../../broker/requests/access/authorizer.js"
import { type BudgetSizes, budgetSizes } from "../../core/config/budget-sizes.js"
import type { ListenerEndpoint } from "../../core/config/listeners.js"
import type { ServerConfig } from "../../core/config/server-config.js"
import { DiskError, type Env, type Timer } from "../../core/env/env.js"
import { nodeRecordBytesMax } from "../../core/protocol/record-outline.js"
import { resultWithin } from "../../core/env/waiting.js"
import { emptyImage, type Endpoint, type MetadataImage, topicById } from "../../broker/metadata/image.js"
import { letterOwners } from "../../broker/queues/letter-owners.js"
import { keepingQueues } from "../../broker/metadata/copied-queues.js"
import { decodeRecord, encodeRecord, type MetadataRecord } from "../../broker/metadata/records.js"
import { replayBatch } from "../../broker/metadata/replay.js"
import { awaitsRecovery } from "../../broker/metadata/restored.js"
import { snapshotRecords } from "../../broker/metadata/snapshot.js"
import type { Budget } from "../../core/observe/budget.js"
import type { Condition } from "../../core/observe/conditions.js"
import { Samples, type Series } from "../../core/observe/exposition.js"
import { type Check, stillStarting } from "../../core/observe/health.js"
import { collectResources, seriesConditions } from "../../core/observe/resource-metrics.js"
import { SharedReceiveBuffer } from "../../core/net/frame-reader.js"
import { Lateness } from "../../core/net/lateness.js"
import { InternalErrors } from "../../core/observe/internal-errors.js"
import type { PeerAddress } from "../../core/net/peer.js"
import type { Server } from "../../core/net/server.js"
import type { HandledRequest, InboundFrame, ServerConnection } from "../../core/net/server-connection.js"
import { MetadataLog } from "../../broker/raft/metadata-log.js"
import { PacedEvents } from "../../broker/rsm/paced-events.js"
import { StateMachine } from "../../broker/rsm/state-machine.js"
import { closingIdleFiles } from "../../broker/storage/files/closing-idle-files.js"
import { FilePool } from "../../broker/storage/files/file-pool.js"
import type { LogManager } from "../../broker/storage/log-manager.js"
import { isShortage } from "../../broker/storage/files/resource-errors.js"
import { announcedAddress } from "./announced-address.js"
import { slowDiskConditions } from "./broker-faults.js"
import { type BrokerRoleOptions, BrokerRole } from "./broker-role.js"
import { ConfigView } from "../../broker/requests/config-view.js"
import { ControllerMembership } from "./controller-membership.js"
import { ControllerRole } from "./controller-role.js"
import { findCluster } from "./formation/cluster-formation.js"
import { watchForForeignCluster } from "./formation/foreign-cluster.js"
import { KnownMetadata, metadataRecordsPerTurn } from "./known-metadata.js"
import { cleanerSettingsOf, findMetadataDirectory, knownTopic, openDirectories } from "./log-directories.js"
import { directoryConditions } from "./directory-conditions.js"
import { collectCleaner, collectDirectories } from "./node-metrics.js"
import { NodeBudgets } from "./node-budgets.js"
import { NodeServer } from "./node-server.js"
import { appliedWaitMs } from "../../broker/requests/published-metadata.js"
import { ClientQuotas } from "../../broker/requests/quotas/client-quotas.js"
import { RequestCounts } from "../../broker/requests/request-counts.js"
import type { NodeServices, RequestConnection } from "../../broker/requests/services.js"
import { checkListeners, startError } from "./start-checks.js"
import { PeerNames } from "./peer-names.js"
import { peersWith } from "./security/node-links.js"
import { NodeSecurity } from "./security/node-security.js"
import { certificateConditions } from "./security/certificate-conditions.js"
import { collectAbsentNodes, collectSlowBrokers, differentClocks, noVoterToSpare } from "./cluster-watch.js"
import type { CertificateStore } from "../../core/security/tls/certificate-store.js"

export { StartError } from "./start-checks.js"

export interface NodeOptions {
  /** Allow listeners without authentication that other machines can reach. */
  readonly insecure?: boolean
  /** Groups do not wait for the session of a member whose process was reloaded. */
  readonly isForDevelopment?: boolean
  /** The relay of a database may leave this cluster for another one. Default: `isForDevelopment`. */
  readonly isTemporary?: boolean
  /** The time that a test clock has skipped for all nodes together. No metadata was committed in it. */
  readonly skippedMs?: (() => number) | undefined
  /** Answers the HTTP requests that other nodes pass on. */
  readonly answerHttp?: AnswerForwarded | undefined
  /** Advertised for a listener on all interfaces. */
  readonly hostname?: string
  /** Budgets of the process that this node reports with its own. */
  readonly budgets?: readonly Budget[]
  /** Of the process's HTTP listeners. This node reports its expiry with that of its own. */
  readonly httpCertificate?: CertificateStore | undefined
  /** Called during the start. `readiness` tells what the node waits for. */
  readonly onProgress?: (readiness: () => Check[]) => void
  /**
   * The node must stop at once, because an invariant is violated or the disk of the metadata log has failed. Called
   * once.
   */
  readonly onFatal: (reason: string) => void
}

/** Metadata decisions that are not committed yet. */
export const pendingDecisionsMax = 10_000

const securityProtocolCodes: Readonly<Record<ListenerEndpoint["protocol"], number>> = {
  PLAINTEXT: 0,
  SSL: 1,
  SASL_PLAINTEXT: 2,
  SASL_SSL: 3,
}

export class Node {
  readonly #configs: ConfigView
  readonly #authorizer: Authorizer
  readonly #peerNames: PeerNames
  readonly #machine: StateMachine<MetadataImage, MetadataRecord>
  readonly #known: KnownMetadata
  readonly #controller: ControllerRole | undefined
  readonly #membership: ControllerMembership | undefined
  readonly #broker: BrokerRole | undefined
  readonly #server: Server
  readonly #quotas: ClientQuotas
  readonly #sockets: NodeServer
  readonly #budgets: NodeBudgets
  readonly #counts = new RequestCounts()
  /** Events of the metadata log. */
  readonly #metadataEvents: PacedEvents
  #snapshotting: Promise<void> = Promise.resolve()
  #isSnapshotting = false
  #snapshotTimer: Timer | undefined
  #actedOnOffset = -1
  #seriesConditions: readonly Condition[] = []
  /** Until then requests of clients wait. */
  #becomeReady: () => void = () => {}
  #isReady = false
  #hasLoggedSettings = false
  readonly #ready = new Promise<void>((resolve) => {
    this.#becomeReady = resolve
  })
  /** Until then the roles get no metadata, because the logs are being opened. */
  #logsAreOpen = false
  #stopped: Promise<void> | undefined
  #isFatal = false
  /** Topics that were deleted while this node was stopped. Undefined: their files are deleted too. */
  #removedTopicIds: Set<Uuid> | undefined = new Set<Uuid>()
  #endpoints: readonly Endpoint[] = []
  #controllerListeners: readonly Endpoint[] = []
  /** This voter's address in the metadata log. It stays known while a new disk replaces the voter. */
  #storedAddress: PeerAddress | undefined

  private constructor(
    private readonly env: Env,
    private readonly config: ServerConfig,
    private readonly options: NodeOptions,
    private readonly logs: LogManager,
    private readonly metadataLog: MetadataLog,
    private readonly lateness: Lateness,
    private readonly internalErrors: InternalErrors,
    private readonly security: NodeSecurity,
    peers: Pick<BrokerRoleOptions, "connect" | "connectController" | "connectSource" | "brokerSecurity">,
    sizes: BudgetSizes,
    bootstrapRecords: readonly MetadataRecord[] | undefined,
  ) {
    // Kafka also shows node.id under its old name.
    const values = new Map(config.values).set("broker.id", String(config.nodeId))
    const later = (run: () => void): void => env.longWork.later(run, "cluster")
    this.#peerNames = new PeerNames(env.network, config)
    this.#metadataEvents = new PacedEvents({ workPerTurn: metadataRecordsPerTurn, later })
    this.#machine = new StateMachine<MetadataImage, MetadataRecord>(
      {
        append: (records, nowMs) => {
          env.work?.("decided", records.length)
          return metadataLog.append(records.map(encodeRecord), nowMs)
        },
      },
      {
        initial: emptyImage,
        replay: replayBatch,
        onCommitted: () => this.#onCommitted(),
        pendingMax: pendingDecisionsMax,
        steps: { records: metadataRecordsPerTurn, later },
      },
    )
    const decode = (stored: readonly Buffer[]): MetadataRecord[] => this.#decode(stored)
    const onRead = (): void => {
      this.#authorizer.onLoaded()
      this.#onCommitted()
    }
    this.#known = new KnownMetadata({ env, stored: this.#machine, log: metadataLog, decode, onRead })
    security.useMetadata(this.#known, bootstrapRecords)
    this.#configs = new ConfigView(config.nodeId, values, () => this.image, config.ownDefaults)
    this.#authorizer = new Authorizer(config.security.policy, () => this.image)
    const mutationBurstMs =
      config.int("controller.quota.window.num") * config.int("controller.quota.window.size.seconds") * 1000
    this.#quotas = new ClientQuotas(env.clock, () => this.image, mutationBurstMs)
    const node: NodeServices = {
      env,
      authorizer: this.#authorizer,
      nodeId: config.nodeId,
      clusterId: logs.clusterId,
      limits: {
        fetchBytesMax: config.int("fetch.max.bytes"),
        describedPartitionsMax: config.int("max.request.partition.size.limit"),
        autoCreateTopicsEnable: config.bool("auto.create.topics.enable"),
        deleteTopicEnable: config.bool("delete.topic.enable"),
      },
      configs: this.#configs,
      authenticator: security.authenticator,
      tokens: security.tokens,
      audit: security.audit,
      internalErrors,
      image: () => this.image,
      kraftVersion: () => metadataLog.kraftVersion,
      conditions: () => this.conditions(),
      quotas: this.#quotas,
    }
    this.#sockets = new NodeServer(node, config, sizes, node.env.buffers, (frame, from) => this.#handle(frame, from))
    this.#server = this.#sockets.server
    this.#budgets = new NodeBudgets(env, sizes, logs, [...this.#sockets.budgets, ...(options.budgets ?? [])])
    const listenerName = (connection: RequestConnection): string =>
      connection.listenerName ?? config.listeners.interBrokerListenerName
    const onFatal = (reason: string) => this.#fatal(reason)
    const incarnationId = env.random.uuid()
    this.#controller = !config.isController
      ? undefined
      : new ControllerRole({
          config,
          node,
          quorum: metadataLog,
          machine: this.#machine,
          later,
          patienceMs: lateness.patienceMs,
          handOverQuorum: () => metadataLog.handOver(),
          majoritySilenceMs: () => metadataLog.majoritySilenceMs,
          bootstrapRecords,
          ignoresCase: logs.directories.some(({ holders }) => holders.ignoresCase),
          initialUsers: security.initialUsers,
          listenerName,
          counts: this.#counts,
          incarnationId: config.isBroker ? incarnationId : undefined,
          applied: () => resultWithin(env.timers, appliedWaitMs, this.#broker?.replicas.applied() ?? Promise.resolve()),
        })
    this.#membership =
      this.#controller &&
      new ControllerMembership({
        env,
        nodeId: config.nodeId,
        directoryId: logs.metadataDirectory.directoryId,
        logDirectoryIds: logs.directories.map(({ directoryId }) => directoryId),
        incarnationId,
        clusterId: logs.clusterId,
        connect: peers.connectController,
        local: this.#controller.local,
        endpoints: () => this.#controllerEndpoints(),
        image: () => this.image,
        quorum: metadataLog,
        configuredVoters: config.quorum.voters.map(({ id }) => id),
        // A listed voter should vote, also with a new disk instead of a lost one.
        autoJoin: config.bool("controller.quorum.auto.join.enable") || config.quorum.voters.length > 0,
        onRemoved: onFatal,
      })
    this.#broker = !config.isBroker
      ? undefined
      : new BrokerRole({
          config,
          answerHttp: options.answerHttp,
          skippedMs: options.skippedMs ?? (() => 0),
          isForDevelopment: options.isForDevelopment === true,
          isTemporary: (options.isTemporary ?? options.isForDevelopment) === true,
          node,
          incarnationId,
          logs,
          producerEntries: this.#budgets.producerEntries,
          ...peers,
          certificates: security.certificates,
          local: this.#controller?.local,
          majoritySilenceMs: () => metadataLog.majoritySilenceMs,
          stallsMs: (withinMs) => lateness.delaysMs(withinMs),
          metadataLog,
          voters: () => metadataLog.voters.ids,
          voterAddresses: () => metadataLog.describe().voters,
          listenerName,
          counts: this.#counts,
          connections: () => this.#server.connections,
          controllerId: () => metadataLog.leader.leaderId,
          onFatal,
        })
  }

  /**
   * Starts a node. When it resolves, a broker serves its clients, and a controller takes part in the quorum.
   *
   * Errors: StartError with a message for the user. Any other error is a defect.
   */
  static async start(given: Env, config: ServerConfig, options: NodeOptions): Promise<Node> {
    for (const warning of checkListeners(config, { insecure: options.insecure === true }))
      given.log.log("warn", warning)
    let logs: LogManager | undefined
    let node: Node | undefined
    const sizes = budgetSizes(given.resources, config)
    const files = new FilePool(sizes.openFiles, sizes.filesInUse)
    const env = closingIdleFiles({ ...given, recordBytesMax: nodeRecordBytesMax }, files)
    env.buffers.freeBytesMax = sizes.framePoolBytes
    const shared = new SharedReceiveBuffer()
    const clientId = `node-${config.nodeId}`
    const lateness = new Lateness(env)
    const internalErrors = new InternalErrors(env, (error) =>
      node === undefined ? options.onFatal(stackOf(error)) : node.#fatal(stackOf(error)),
    )
    let security: NodeSecurity | undefined
    try {
      security = new NodeSecurity(env, config)
      const links = await security.open()
      const peersOf = (role: "broker" | "controller") =>
        peersWith({
          env,
          clientId,
          shared,
          pool: env.buffers,
          poolsFetches: true,
          internalErrors,
          security: links[role],
        })
      const connect = peersOf("controller")
      const formation = { env, config, hostname: options.hostname ?? "localhost", connect, security }
      const metadataDirectory = await findMetadataDirectory(env, config)
      const waits = (reason: string): void => options.onProgress?.(() => stillStarting(reason))
      const newClusterId = await findCluster({ ...formation, home: metadataDirectory, waits })
      waits("the node opens its log directories")
      logs = await openDirectories(env, config, {
        metadataDirectory,
        files,
        hotCacheBytes: sizes.hotCacheBytes,
        indexCacheBytes: sizes.indexCacheBytes,
        backlogBytes: sizes.backlogBytes,
        brokersPerDisk: sizes.brokersPerDisk,
        ...(newClusterId !== undefined && { newClusterId }),
        configOf: (topic) => node!.#configs.logConfig(topic),
        knowledge: {
          doubt: () => node!.#broker?.metadataDoubt,
          isServed: ({ topic, partition, path }) =>
            node!.#broker?.replicas.partition(topic, partition)?.log.path === path &&
            !awaitsRecovery(node!.image, topic, partition),
          unconfirmed: ({ topic, partition }) => node!.#broker?.unconfirmedSettings(topic, partition) ?? [],
        },
        cordoned: () => node!.#configs.cordonedDirectories(config.logDirs),
        queuesOf: (topic) => keepingQueues(node!.#known.head).get(topic) ?? letterOwners(node!.#known.head, topic),
        topicNameOf: (topicId) => topicById(node!.#known.head, topicId)?.name,
        topicOf: (name) => knownTopic(node!.#known.head, name),
        cleanerSettings: () => cleanerSettingsOf(node!.#configs, sizes.cleanerBytes),
        producerIdExpirationMs: () => node!.#configs.brokerNumber("producer.id.expiration.ms"),
        // The logs are opened before the quorum reports what is committed.
        recoveriesPerDirectory: () =>
          node!.#configs.brokerNumber("num.recovery.threads.per.data.dir", node!.#known.head),
        onDirectoryFailed: (_directory, reason) => {
          if (node !== undefined) node.#onDirectoryFailed(reason)
        },
      })
      const home = logs.metadataDirectory
      // On a full disk the metadata log needs the journal's space. If that is not enough, `loadLogs` tries again.
      await home.replayJournal().catch((error: unknown) => (isShortage(error) ? undefined : Promise.reject(error)))
      await security.openAuditLog(home.path)
      const { voters, bootstrapServers } = config.quorum
      const metadataLog = await MetadataLog.open(home.env, home, {
        nodeId: config.nodeId,
        directoryId: home.directoryId,
        clusterId: logs.clusterId,
        isController: config.isController,
        voters,
        bootstrapServers,
        ownEndpoint: () => (node === undefined ? undefined : node.#controllerEndpoints()[0]),
        listenerName: config.listeners.controllerListenerNames[0] ?? "CONTROLLER",
        hasSeveralListeners: config.listeners.controllerListenerNames.length > 1,
        connect,
        timing: {
          electionTimeoutMs: config.int("controller.quorum.election.timeout.ms"),
          fetchTimeoutMs: config.int("controller.quorum.fetch.timeout.ms"),
          electionBackoffMaxMs: config.int("controller.quorum.election.backoff.max.ms"),
          requestTimeoutMs: config.int("controller.quorum.request.timeout.ms"),
          retryBackoffMs: config.int("controller.quorum.retry.backoff.ms"),
        },
        patienceMs: lateness.patienceMs,
      })
      const bootstrapRecords = (await metadataLog.bootstrapValues(home.path))?.map(decodeRecord)
      const connectSource: BrokerRoleOptions["connectSource"] = (security) =>
        peersWith({
          env,
          clientId: `mirror-${clientId}`,
          shared,
          pool: env.buffers,
          poolsFetches: true,
          internalErrors,
          security,
        })
      const peers = {
        connect: peersOf("broker"),
        connectController: connect,
        connectSource,
        brokerSecurity: links.broker,
      }
      node = new Node(
        env,
        config,
        options,
        logs,
        metadataLog,
        lateness,
        internalErrors,
        security,
        peers,
        sizes,
        bootstrapRecords,
      )
      await node.#startInItsCluster(watchForForeignCluster({ ...formation, clusterId: logs.clusterId }))
      return node
    } catch (error) {
      if (node !== undefined) await node.#abandon()
      await security?.close()
      await logs?.close()
      throw startError(error)
    }
  }

  get nodeId(): BrokerId {
    return this.config.nodeId
  }

  /** After `stop`: some records are only in a journal. */
  get hasLeftJournal(): boolean {
    return this.logs.hasLeftJournal
  }

  get clusterId(): string {
    return this.logs.clusterId
  }

  /** The committed metadata, as far as this node has read it. */
  get image(): MetadataImage {
    return this.#known.committed
  }

  /** Addresses for clients, or for other nodes if it is only a controller. */
  get endpoints(): readonly { readonly name: string; readonly host: string; readonly port: number }[] {
    return this.#endpoints
  }

  /** The settings of this node that were changed while it runs. */
  changedSettings(): ReadonlyMap<string, string> {
    return new Map(this.security.changedSettings())
  }

  get directories(): readonly string[] {
    return this.logs.directories.map(({ path }) => path)
  }

  /** All metrics of this node. */
  async metrics(): Promise<readonly Series[]> {
    const samples = new Samples({ node: this.nodeId })
    const { leaderId, epoch } = this.metadataLog.describe()
    this.#counts.collect(samples)
    this.#quotas.collect(samples)
    this.#sockets.quotas.collect(samples)
    this.#budgets.collect(samples)
    samples.add("ottla_connections", this.#server.connectionCount)
    samples.add("ottla_internal_errors_total", this.internalErrors.count)
    samples.add("ottla_active_controller", leaderId === this.nodeId ? 1 : 0)
    samples.add("ottla_raft_epoch", epoch)
    samples.add("ottla_raft_high_watermark", this.metadataLog.highWatermark)
    this.security.collect(samples)
    collectDirectories(samples, this.logs)
    collectCleaner(samples, this.logs.cleaner)
    await this.#broker?.collect(samples)
    if (this.#controller?.controller.isActive) {
      collectSlowBrokers(samples, this.#machine.committed, this.#controller.controller.slowBrokers())
      await collectAbsentNodes(samples, this.#machine.committed, this.metadataLog)
    }
    this.#seriesConditions = seriesConditions(samples)
    samples.add("ottla_event_loop_late_seconds_total", this.lateness.eventLoop.totalMs / 1000)
    collectResources(samples, this.env.resources, this.conditions())
    return samples.finish()
  }

  /** The resources of this node that are near their end or have ended. */
  conditions(): Condition[] {
    const { httpCertificate } = this.options
    const certificates = [...this.security.certificates.stores]
    if (httpCertificate !== undefined) certificates.push(["HTTP", httpCertificate])
    return [
      ...directoryConditions(this.logs),
      ...slowDiskConditions(this.logs, this.#broker?.faults.isDiskSlow === true),
      ...(this.#broker?.conditions() ?? []),
      ...this.#budgets.conditions(),
      ...this.lateness.eventLoop.conditions(),
      ...this.#seriesConditions,
      ...certificateConditions(certificates, this.env.clock.wallMs()),
      ...this.#clusterConditions(),
    ]
  }

  /** Only the active controller reports them, so that each appears once. */
  #clusterConditions(): Condition[] {
    const controller = this.#controller?.controller
    if (controller?.isActive !== true) return []
    return [
      ...noVoterToSpare(this.#machine.committed, this.metadataLog.voters.ids),
      ...differentClocks(controller.brokerClocks()),
      ...controller.conditions(),
    ]
  }

  /** The conditions for serving clients. */
  readiness(): Check[] {
    const failed = this.logs.directories.filter(({ failureReason }) => failureReason !== undefined)
    const { leaderId, epoch } = this.metadataLog.describe()
    return [
      {
        name: "started",
        isOk: this.#isReady && !this.#isFatal && this.#stopped === undefined,
        detail: this.#stopped === undefined ? `node ${this.nodeId}` : `node ${this.nodeId} stops`,
      },
      {
        name: "log directories",
        isOk: failed.length === 0 && this.#logsAreOpen,
        detail:
          failed.length === 0
            ? `all are online${this.#logsAreOpen ? "" : ", and their logs are being opened"}`
            : failed.map(({ path, failureReason }) => `${path}: ${failureReason}`).join("; "),
      },
      {
        name: "quorum",
        isOk: leaderId >= 0,
        detail: leaderId >= 0 ? `led by node ${leaderId} in epoch ${epoch}` : "no controller is known",
      },
      ...(this.#broker?.readiness(this.image) ?? []),
    ]
  }

  async #startInItsCluster(foreign: ReturnType<typeof watchForForeignCluster>): Promise<void> {
    const starting = this.#start()
    // The result after a refusal does not matter.
    starting.catch(() => {})
    try {
      await Promise.race([starting, foreign.found])
    } finally {
      foreign.stop()
    }
  }

  async #start(): Promise<void> {
    this.lateness.start()
    this.#budgets.start()
    await this.#loadMetadata()
    await this.security.certificates.onMetadataLoaded()
    const { controllerListenerNames } = this.config.listeners
    const isControllers = ({ name }: ListenerEndpoint) => controllerListenerNames.includes(name)
    if (this.#controller !== undefined) this.#controllerListeners = await this.#listen(isControllers)
    this.#endpoints = this.#controllerEndpoints()
    const joining = this.#joinQuorum()
    this.options.onProgress?.(() => this.readiness())
    // Awaited below. Until then a failure has no other handler.
    joining.catch(() => {})
    this.#membership?.start()
    await this.logs.loadLogs()
    this.#logsAreOpen = true
    await joining
    this.#onCommitted()
    if (this.#broker !== undefined) {
      this.#endpoints = await this.#listen((listener) => !isControllers(listener))
      await this.#broker.start(this.#endpoints)
      this.#broker.replicas.clearStrays(this.#removedTopicIds ?? new Set())
    }
    this.#removedTopicIds = undefined
    this.#isReady = true
    this.#becomeReady()
    this.#snapshotRegularly()
    this.#logOverruledSettings()
  }

  /** Logged once, when the settings of the cluster are known. */
  #logOverruledSettings(): void {
    if (this.#hasLoggedSettings || !this.#isReady || this.#machine.committed.offset < 0) return
    this.#hasLoggedSettings = true
    for (const text of this.#configs.overruled()) this.env.log.log("warn", text)
    for (const [name, value] of this.#configs.remembered())
      this.env.log.log("info", `${name}=${value} is not in this node's settings, but the cluster remembers it`)
  }

  /**
   * Loads the snapshot and the log. Records after the snapshot count when the quorum reports that they are committed.
   */
  async #loadMetadata(): Promise<void> {
    const snapshot = await this.metadataLog.latestSnapshot()
    if (snapshot !== undefined) this.#loadSnapshot(snapshot.values, snapshot.id)
    for await (const batch of this.metadataLog.batchesFrom(snapshot?.id.endOffset ?? 0)) {
      this.#replicated(batch.values, batch.baseOffset, batch.nextOffset, batch.epoch)
    }
  }

  #replicated(values: readonly Buffer[], baseOffset: number, nextOffset: number, epoch: number): void {
    this.#machine.replicated(this.#decode(values), baseOffset, nextOffset, epoch)
  }

  #decode(values: readonly Buffer[]): MetadataRecord[] {
    this.env.work?.("replayed", values.length)
    const records = values.map(decodeRecord)
    if (this.#removedTopicIds !== undefined)
      for (const { type, value } of records) if (type === "RemoveTopicRecord") this.#removedTopicIds.add(value.topicId)
    return records
  }

  #loadSnapshot(values: readonly Buffer[], { endOffset, epoch }: { endOffset: number; epoch: number }): void {
    this.#machine.load(
      { ...replayBatch(emptyImage, values.map(decodeRecord), 0, epoch), offset: endOffset - 1, epoch },
      endOffset,
    )
  }

  /**
   * Applies a large batch in parts. A position between two parts is never committed separately, and never the end of a
   * truncated log.
   */
  #replicatedInSteps(values: readonly Buffer[], baseOffset: number, nextOffset: number, epoch: number): void {
    for (let from = 0; from < values.length || from === 0; from += metadataRecordsPerTurn) {
      const part = values.slice(from, from + metadataRecordsPerTurn)
      const end = from + metadataRecordsPerTurn < values.length ? baseOffset + from + part.length : nextOffset
      this.#metadataEvents.add(part.length, () => this.#replicated(part, baseOffset + from, end, epoch))
    }
  }

  #replaceBySnapshot(values: readonly Buffer[], { endOffset, epoch }: { endOffset: number; epoch: number }): void {
    let image = emptyImage
    for (let from = 0; from < values.length; from += metadataRecordsPerTurn) {
      const part = values.slice(from, from + metadataRecordsPerTurn)
      this.#metadataEvents.add(part.length, () => {
        image = replayBatch(image, part.map(decodeRecord), 0, epoch)
      })
    }
    this.#metadataEvents.add(0, () => {
      this.#machine.load({ ...image, offset: endOffset - 1, epoch }, endOffset)
      this.#onCommitted()
    })
  }

  #joinQuorum(): Promise<void> {
    // In the order of the log, because a controller needs a state that includes its whole log before it decides.
    const events = this.#metadataEvents
    let hasCommitted = false
    return this.metadataLog.start({
      onAppended: (...batch) => this.#replicatedInSteps(...batch),
      onTruncated: (endOffset) => events.add(0, () => this.#machine.truncatedTo(endOffset)),
      onSnapshot: (values, id) => this.#replaceBySnapshot(values, id),
      onCommitted: (highWatermark) => {
        this.#machine.committedTo(highWatermark)
        if (!hasCommitted) events.add(0, () => this.#authorizer.onLoaded())
        hasCommitted = true
      },
      onLeadership: (epoch, silent) => events.add(0, () => this.#controller?.onLeadership(epoch, silent)),
      onResigned: () =>
        events.add(0, () => {
          this.#machine.resigned()
          this.#controller?.controller.onResigned()
        }),
      onLeaderChanged: (leader) => {
        this.#membership?.onLeaderChanged(leader)
        this.#broker?.onLeaderChanged(leader)
      },
      onFull: () => this.#broker && this.#known.readWhileFull().catch((error: unknown) => this.#fatal(stackOf(error))),
      onFailed: (reason) => {
        // Nothing will be committed any more, so all waits must end, for example of a stop.
        this.#machine.lostLeadership(this.metadataLog.logEndOffset)
        this.#fatal(reason)
      },
    })
  }

  async #listen(isWanted: (listener: ListenerEndpoint) => boolean): Promise<Endpoint[]> {
    const { listeners, controllerListenerNames } = this.config.listeners
    const endPoints: Endpoint[] = []
    for (const listener of listeners) {
      if (!isWanted(listener)) continue
      const { name, protocol } = listener
      const bound = await this.#sockets.listen(listener)
      const { host, port } = announcedAddress(this.config, listener, this.options.hostname ?? "localhost")
      endPoints.push({ name, host, port: port || bound.port, securityProtocol: securityProtocolCodes[protocol] })
    }
    // Other nodes use the first of `controller.listener.names`.
    return endPoints.sort((a, b) => controllerListenerNames.indexOf(a.name) - controllerListenerNames.indexOf(b.name))
  }

  /** Addresses of this node for other controllers. A new node learns its stored address only after it has started. */
  #controllerEndpoints(): readonly Endpoint[] {
    const { config, options, metadataLog } = this
    this.#storedAddress = metadataLog.voters.get(config.nodeId)?.endpoints[0] ?? this.#storedAddress
    return this.#controllerListeners.map((endpoint) => {
      const listener = config.listeners.listeners.find(({ name }) => name === endpoint.name)!
      const { host } = announcedAddress(config, listener, options.hostname ?? "localhost", this.#storedAddress)
      return { ...endpoint, host }
    })
  }

  /** Requests of clients before the node is ready wait for it. Requests of other controllers must not wait. */
  #handle(frame: InboundFrame, connection: ServerConnection): HandledRequest {
    const isForController = this.config.listeners.controllerListenerNames.includes(connection.listenerName)
    if (!isForController && !this.#isReady)
      return { reply: this.#ready.then(() => this.#handle(frame, connection).reply) }
    const { dispatch } = isForController ? this.#controller! : this.#broker!
    return this.security.authenticator.handle(frame, connection) ?? dispatch.handle(frame, connection)
  }

  #onCommitted(): void {
    const { image } = this
    this.env.work?.("acted on", Math.max(0, image.offset - this.#actedOnOffset))
    this.#actedOnOffset = image.offset
    this.#authorizer.updatedIndex()
    this.#peerNames.onMetadata(image)
    if (this.#logsAreOpen) this.#broker?.onMetadata(image)
    this.#logOverruledSettings()
    if (this.metadataLog.bytesSinceSnapshot > this.config.long("metadata.log.max.record.bytes.between.snapshots"))
      this.#snapshot(this.#machine.committed)
  }

  #snapshotRegularly(): void {
    const intervalMs = this.config.long("metadata.log.max.snapshot.interval.ms")
    if (intervalMs === 0 || this.#stopped !== undefined) return
    this.#snapshotTimer = this.env.timers.after(intervalMs, () => {
      if (this.metadataLog.bytesSinceSnapshot > 0 && !this.#isFatal) this.#snapshot(this.#machine.committed)
      this.#snapshotRegularly()
    })
  }

  #snapshot(image: MetadataImage): void {
    if (this.#isSnapshotting) return
    this.#isSnapshotting = true
    this.#snapshotting = this.#writeSnapshot(image)
      .catch((error: unknown) => {
        if (!(error instanceof DiskError)) return this.#fatal(stackOf(error))
        this.env.log.log("error", "a metadata snapshot could not be written", { error: error.message })
      })
      .finally(() => {
        this.#isSnapshotting = false
      })
  }

  async #writeSnapshot(image: MetadataImage): Promise<void> {
    const values: Buffer[] = []
    for (const record of snapshotRecords(image)) {
      values.push(encodeRecord(record))
      const turn = this.env.longWork.step()
      if (turn !== undefined) await turn
    }
    await this.metadataLog.snapshot(values, { endOffset: image.offset + 1, epoch: image.epoch })
  }

  #onDirectoryFailed(reason: string): void {
    if (this.logs.directories.every(({ failureReason }) => failureReason !== undefined)) this.#fatal(reason)
    else this.#broker?.onDirectoryFailed()
  }

  #fatal(reason: string): void {
    if (this.#isFatal || this.#stopped !== undefined) return
    this.#isFatal = true
    this.options.onFatal(reason)
  }

  /** Stops cleanly. When it resolves, everything is on the disk, and the next start checks nothing. */
  stop(): Promise<void> {
    this.#stopped ??= this.#stop()
    return this.#stopped
  }

  async #stop(): Promise<void> {
    this.#snapshotTimer?.cancel()
    this.#budgets.stop()
    this.#membership?.stop()
    await this.#broker?.leave(() => this.metadataLog.describe().voters)
    await this.#server.stopAccepting()
    await this.#broker?.stop()
    this.#controller?.controller.onResigned()
    await this.metadataLog.resign()
    await this.#server.close()
    await this.security.close()
    await this.#snapshotting
    this.lateness.stop()
    await this.logs.close(this.#broker?.brokerEpoch)
  }

  /** Ends everything that a failed start has begun. */
  async #abandon(): Promise<void> {
    this.#stopped ??= Promise.resolve()
    this.lateness.stop()
    this.#budgets.stop()
    this.#membership?.stop()
    await this.#server.close()
    await this.#broker?.stop()
    this.#controller?.controller.onResigned()
    this.metadataLog.stop()
  }
}
