/** The clients and routes that act for one caller. Without security, all requests have the same caller. */
import { ClientCore } from "../../../client/core.js"
import { unobserved } from "../../../client/tracing/observer.js"
import { parseBootstrap } from "../../../client/options/options.js"
import type { Route } from "../../../core/http/route.js"
import { LazyStore, RegistryMount } from "../../registry/mount.js"
import type { ConnectionSecurity } from "../../../core/security/connection-security.js"
import { excludesWaiting, isolatesRecords, untraced } from "../../../client/options/options.js"
import { adminRoutes } from "../admin/admin-routes.js"
import { AtomicRecords } from "../records/atomic-records.js"
import { openGroupConsumer } from "../groups/client-group-consumer.js"
import { ConsumerIds } from "../groups/consumer-ids.js"
import { groupRoutes } from "../groups/group-routes.js"
import { ReadRights } from "../groups/group-user.js"
import { BatchSender } from "../keys/batch-sender.js"
import { KeyStore } from "../keys/key-store.js"
import { keyRecordBytesMax, KeyTopic } from "../keys/key-topic.js"
import { groupConsumersMax } from "../limits.js"
import { MissingTopics } from "../missing-topics.js"
import { gapWaitMs } from "../../../client/follow/consumer-config.js"
import { NamedMembers } from "../groups/named-members.js"
import { probeRoutes } from "../admin/probe-routes.js"
import { produceRoutes } from "../records/produce-routes.js"
import { QueueReceipts } from "../queues/queue-receipts.js"
import { queueRoutes } from "../queues/queue-routes.js"
import { readRoutes } from "../records/read-routes.js"
import { RouteLookup } from "../route-lookup.js"
import { SchemaRecords } from "../records/schema-records.js"
import type { Services, SharedServices } from "../services.js"
import { sqlRoutes } from "../sql/sql-routes.js"
import { SqlRuns } from "../sql/sql-runs.js"
import type { Credentials } from "./credentials.js"
import type { CallerAudit } from "../../../core/security/audit.js"

export interface CallerOptions {
  readonly bootstrap: string | readonly string[]
  /** Undefined: the cluster has no security. */
  readonly security?: ConnectionSecurity | undefined
  readonly credentials?: Credentials | undefined
  readonly auditOf?: (lookup: RouteLookup) => CallerAudit
}

/** Time limit for storing a record. Afterwards the response has status 504. */
const deliveryTimeoutMs = 30_000
const requestTimeoutMs = 15_000
/** Records that arrive in the same turn of the event loop share a batch. A timer would only add latency. */
const lingerMs = 0
const batchBytes = 256 << 10
const requestBytesMaxMin = 1 << 20
/** For each consumer of event streams. */
const readAheadBytes = 256 << 10

export class Caller {
  readonly services: Services
  readonly sql: SqlRuns
  readonly routes: readonly Route[]
  /** Monotonic time of the end of the last request. */
  usedMs = 0
  #holds = 0
  readonly #clients: readonly ClientCore[]
  readonly #ownStore: LazyStore | undefined

  constructor(shared: SharedServices, { bootstrap, security, credentials, auditOf }: CallerOptions) {
    const { env, bodyBytesMax, schemas } = shared
    const options = {
      bootstrap,
      clientId: "ottla-gateway",
      requestTimeout: requestTimeoutMs,
      metadataMaxAge: 60_000,
      allowAutoTopicCreation: false,
      tracing: true,
    }
    const newClient = () => new ClientCore(env, options, unobserved, security)
    // Two clients, so that records do not wait behind admin requests.
    const [client, adminClient] = [newClient(), newClient()]
    this.#clients = [client, adminClient]
    const lookup = new RouteLookup(env, parseBootstrap(bootstrap), requestTimeoutMs, security)
    const admin = adminClient.impatientAdmin({ timeout: requestTimeoutMs })
    const producing = {
      linger: lingerMs,
      batchBytes,
      deliveryTimeout: deliveryTimeoutMs,
      [excludesWaiting]: true,
      [isolatesRecords]: true,
      maxBlock: requestTimeoutMs,
      // The topic limits the size of records, not the producer.
      maxRequestBytes: Math.max(requestBytesMaxMin, bodyBytesMax),
    }
    // With the name in the prefix, an ACL can give each user its own transactional ids.
    const idPrefix = credentials?.user === undefined ? "ottla-http-" : `ottla-http-${credentials.user}:`
    const occupancy = credentials === undefined ? shared.occupancy : shared.occupancy.half()
    const members = new NamedMembers(env, admin, lookup.cluster, credentials?.identity)
    const store = schemas.store ?? (this.#ownStore = new LazyStore(env, { topic: schemas.topic, bootstrap, security }))
    const audit = auditOf?.(lookup)
    const registry = new RegistryMount(env, { ...schemas, store, caller: security && lookup, audit })
    const keyTopic = new KeyTopic(lookup, admin, () =>
      client.producer(untraced({ ...producing, maxRequestBytes: keyRecordBytesMax })),
    )
    this.services = {
      ...shared,
      occupancy,
      keys: new KeyStore(lookup.cluster, keyTopic, shared.gatewayKeys, credentials?.identity ?? ""),
      keyedBatches: new BatchSender(lookup, shared.idleProducerIds, client.tracing),
      hasSecurity: security !== undefined,
      audit,
      runningQueries: () => shared.queryService?.of(lookup.cluster, credentials?.user),
      hold: () => this.hold(),
      lookup,
      missingTopics: new MissingTopics(lookup, admin),
      producer: client.producer(producing),
      atomicRecords: new AtomicRecords(
        env,
        (id) => client.producer({ ...producing, transactionalId: idPrefix + id }),
        deliveryTimeoutMs,
      ),
      admin,
      client: adminClient,
      registry,
      schemaRecords: new SchemaRecords(env.clock, registry),
      groupUser: {
        identity: credentials?.identity ?? "",
        open: openGroupConsumer(env, bootstrap, security),
        members,
        ids: new ConsumerIds(env.random, credentials?.identity ?? ""),
        rights: new ReadRights(lookup.cluster),
        consumersMax: occupancy.shareOf(groupConsumersMax),
        hold: () => this.hold(),
      },
      queues: new QueueReceipts(
        { env, admin, lookup, newClient, identity: credentials?.identity ?? "" },
        credentials === undefined ? shared.queueRoom : shared.queueRoom.half(),
        shared.decisions,
      ),
      reader: (topic, partitions, { isWhole, isolation, role }) => {
        const own = newClient()
        const consumer = own.consumer({
          partitions: partitions.map((partition) => ({ topic, partition })),
          ...(isWhole && { topics: [topic] }),
          ...(role === "gaps" && { maxWait: gapWaitMs }),
          from: "earliest",
          isolationLevel: isolation,
          maxBytes: readAheadBytes,
          maxPartitionBytes: readAheadBytes,
          bufferBytes: readAheadBytes,
        })
        return { consumer, close: () => own.close() }
      },
    }
    this.sql = new SqlRuns(this.services, newClient)
    const kinds = shared.hasOnlyProbes
      ? [probeRoutes]
      : [produceRoutes, readRoutes, groupRoutes, queueRoutes, () => sqlRoutes(this.sql), adminRoutes, probeRoutes]
    this.routes = kinds.flatMap((routesOf) => routesOf(this.services))
  }

  get isIdle(): boolean {
    return this.#holds === 0 && this.services.queues.isEmpty
  }

  /** See `Services.hold`. */
  hold(): () => void {
    this.#holds++
    return () => {
      this.#holds--
      this.usedMs = this.services.env.clock.monotonicMs()
    }
  }

  /** Accepted records are stored first. */
  async close(): Promise<void> {
    this.sql.stop()
    const closing = [...this.#clients, this.#ownStore].map((each) => each?.close())
    await Promise.all(closing).finally(() => this.services.lookup.close())
  }
}
