/** The objects that the routes share. `gateway.ts` and `callers/caller.ts` create them. */
import type { Admin } from "../../client/admin/admin.js"
import type { ClientCore } from "../../client/core.js"
import type { OpenConsumer } from "../../client/follow/gap-reader.js"
import type { ReaderRole } from "../../client/follow/shared-reader.js"
import type { Producer } from "../../client/producer/producer.js"
import type { ProducerIdentity } from "../../client/producer/partition-queue.js"
import type { Env } from "../../core/env/env.js"
import type { Series } from "../../core/observe/exposition.js"
import type { Check } from "../../core/observe/health.js"
import type { RunningQueries } from "../query/contract.js"
import type { ServiceMount } from "../query/service/mount.js"
import type { LazyStore, RegistryMount } from "../registry/mount.js"
import type { AtomicRecords } from "./records/atomic-records.js"
import type { GroupForwarding } from "./groups/group-forwarding.js"
import type { GroupSessions } from "./groups/group-sessions.js"
import type { GroupUser } from "./groups/group-user.js"
import type { BatchSender } from "./keys/batch-sender.js"
import type { GatewayKeys, KeyStore } from "./keys/key-store.js"
import type { Occupancy } from "../../core/http/occupancy.js"
import type { StreamMemory } from "../../core/http/stream-memory.js"
import type { Isolation, Lookup } from "../../client/cluster/lookup.js"
import type { Decisions } from "./queues/queue-job.js"
import type { QueueReceipts } from "./queues/queue-receipts.js"
import type { QueueRoom } from "./queues/queue-room.js"
import type { SchemaRecords } from "./records/schema-records.js"
import type { MissingTopics } from "./missing-topics.js"
import type { CallerAudit } from "../../core/security/audit.js"

export interface Probes {
  samples(): Promise<readonly Series[]>
  /** All conditions for serving requests. */
  readiness(): Promise<readonly Check[]>
}

export interface ReaderOptions {
  readonly isWhole: boolean
  readonly isolation: Isolation
}

/** The same for all callers. */
export interface SharedServices {
  readonly env: Env
  readonly occupancy: Occupancy
  readonly streamMemory: StreamMemory
  readonly gatewayKeys: GatewayKeys
  readonly idleProducerIds: ProducerIdentity[]
  readonly groups: GroupSessions
  readonly groupForwarding: GroupForwarding
  readonly sqlRuns: { count: number }
  readonly queueRoom: QueueRoom
  readonly decisions: Decisions
  readonly probes: Probes
  readonly bodyBytesMax: number
  /** The routes for topics, records and groups are not served. */
  readonly hasOnlyProbes: boolean
  readonly schemas: SharedSchemas
  readonly queryService: ServiceMount | undefined
}

export interface SharedSchemas {
  /** Undefined: each caller has its own. */
  readonly store: LazyStore | undefined
  readonly topic: string | undefined
  readonly version: string
  /** Only the registry and the probes are served. */
  readonly isAlone: boolean
}

/** Of one caller. */
export interface Services extends SharedServices {
  readonly keys: KeyStore
  readonly keyedBatches: BatchSender
  readonly hasSecurity: boolean
  /** Undefined without security. */
  readonly audit: CallerAudit | undefined
  readonly lookup: Lookup
  readonly missingTopics: MissingTopics
  readonly producer: Producer
  readonly atomicRecords: AtomicRecords
  readonly admin: Admin
  /** The client of `admin`. */
  readonly client: ClientCore
  readonly groupUser: GroupUser
  readonly queues: QueueReceipts
  /** The schema registry, with the rights of the caller. */
  readonly registry: RegistryMount
  readonly schemaRecords: SchemaRecords
  /** Starts the query service, and returns it with the rights of the caller. Undefined: there is none. */
  runningQueries(): RunningQueries | undefined
  /** Keeps the clients open until the returned function is called. */
  hold(): () => void
  /**
   * Opens a consumer without a group for partitions of a topic, with its own connections, because its responses wait
   * for records. `isWhole`: it reads all partitions, and new ones from their start.
   */
  reader(
    topic: string,
    partitions: readonly number[],
    options: ReaderOptions & { readonly role: ReaderRole },
  ): OpenConsumer
}
