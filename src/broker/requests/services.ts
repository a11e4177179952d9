/**
 * Defines what a handler of an API receives and returns: the objects of the node, the request with its context, and the
 * response.
 *
 * The handlers are in `api/`.
 */
import type { BrokerId, Uuid } from "../../core/base/ids.js"
import type { MirrorProgress } from "../replication/mirror/progress.js"
import type { GroupCoordinator } from "../coordinator/group/group-coordinator.js"
import type { KeyCoordinator } from "../coordinator/keys/key-coordinator.js"
import type { ShareStates } from "../coordinator/share/contract.js"
import type { SegmentCoordinator } from "../coordinator/tiered/segment-coordinator.js"
import type { TransactionCoordinator } from "../coordinator/transaction/transaction-coordinator.js"
import type { DeadlineQueue } from "../../core/env/deadline-queue.js"
import type { Env } from "../../core/env/env.js"
import type { Endpoint, MetadataImage } from "../metadata/image.js"
import type { InboundFrame, ServerConnection } from "../../core/net/server-connection.js"
import type { Api, RequestOf, ResponseInputOf } from "../../core/protocol/message.js"
import type { AnswerForwarded } from "../../core/protocol/messages/forward-http.js"
import type { syncMirror } from "../../core/protocol/messages/sync-mirror.js"
import type { MetadataLog } from "../raft/metadata-log.js"
import type { ReplicaManager } from "../replication/replica-manager.js"
import type { Tiering } from "../replication/tiered/tiering.js"
import type { Authorizer } from "./access/authorizer.js"
import type { ConfigView } from "./config-view.js"
import type { ControllerChannel } from "./controller-channel.js"
import type { SchemaRule } from "../../core/config/log-config.js"
import type { RefusedBatch } from "../../core/protocol/batch-validator.js"
import type { LargeBatches } from "./large-batches.js"
import type { DoubtfulLeaders } from "./doubtful-leaders.js"
import type { FetchSessions } from "./fetch/sessions.js"
import type { InternalTopicCreation } from "./internal-topic-creation.js"
import type { MetadataController } from "../controller/metadata-controller.js"
import type { OutdatedMetadata } from "./outdated-metadata.js"
import type { ProducerIds } from "./producer-ids.js"
import type { QueueDefinitions } from "../queues/queue-definitions.js"
import type { ProducerEntries } from "./quotas/producer-entries.js"
import type { ClientQuotas } from "./quotas/client-quotas.js"
import type { RequestCounts } from "./request-counts.js"
import type { ShareSettingsOf } from "./share-settings.js"
import type { OutcomeIndexes } from "../queues/outcome-indexes.js"
import type { OutcomeStore } from "../share/outcome-contract.js"
import type { RequestMeter } from "./quotas/request-meter.js"
import type { LetterWriter } from "../share/letter-contract.js"
import type { SharePartitions } from "../share/share-partitions.js"
import type { Leaders } from "./lag/leaders.js"
import type { ShareStateClient } from "../share/state-client.js"
import type { StreamsTopicCreation } from "./streams-topic-creation.js"
import type { TopicCreation } from "./topic-creation.js"
import type { TransactionConfirmations } from "./transaction-confirmations.js"
import type { ConnectPeer, PeerAddress } from "../../core/net/peer.js"
import type { Condition } from "../../core/observe/conditions.js"
import type { InternalErrors } from "../../core/observe/internal-errors.js"
import type { Audit } from "../../core/security/audit.js"
import type { Identity } from "../../core/security/identity.js"
import type { TokenRules } from "../controller/rules/delegation-tokens.js"
import type { Authenticator } from "./authentication/authenticator.js"
import type { copyLogs, cutLogs, endBackup, recoverFromStore } from "../../core/protocol/messages/store-backup.js"

/** Present on every node. */
export interface NodeServices {
  readonly env: Env
  readonly nodeId: BrokerId
  readonly clusterId: string
  readonly limits: Limits
  readonly configs: ConfigView
  readonly authenticator: Authenticator
  /** Undefined: delegation tokens are disabled. */
  readonly tokens: TokenRules | undefined
  readonly audit: Audit
  readonly internalErrors: InternalErrors
  readonly quotas: ClientQuotas
  readonly authorizer: Authorizer
  /** The committed metadata. */
  image(): MetadataImage
  /** `kraft.version` of the quorum, as this node knows it. */
  kraftVersion(): number
  conditions(): readonly Condition[]
}

/** For APIs on listeners of controllers. */
export interface ControllerServices extends NodeServices {
  readonly controller: MetadataController
  readonly quorum: MetadataLog
  /** Answers a request from an Envelope like a direct one. */
  answerEmbedded(request: Buffer, connection: RequestConnection, requestId: Uuid): Promise<Buffer | undefined>
}

/** For APIs on listeners of brokers. */
export interface SchemaChecks {
  /** Undefined: all records of the batch follow the rules. Its memory must stay valid until the result is known. */
  check(
    topic: string,
    rules: readonly SchemaRule[],
    batch: Buffer,
  ): RefusedBatch | undefined | Promise<RefusedBatch | undefined>
}

export interface Services extends NodeServices {
  readonly channel: ControllerChannel
  readonly topics: TopicCreation
  readonly replicas: ReplicaManager
  readonly groups: GroupCoordinator
  readonly keys: KeyCoordinator
  readonly transactions: TransactionCoordinator
  readonly transactionConfirmations: TransactionConfirmations
  /** Has only the share partitions that this broker coordinates. `shareState` reaches all. */
  readonly shareCoordinator: ShareStates
  readonly shareState: ShareStateClient
  readonly internalTopics: InternalTopicCreation
  readonly streamsTopics: StreamsTopicCreation
  readonly shares: SharePartitions
  readonly leaders: Leaders
  readonly shareSettings: ShareSettingsOf
  readonly queues: QueueDefinitions
  readonly letters: LetterWriter
  readonly outcomes: OutcomeStore
  readonly outcomeIndexes: OutcomeIndexes
  readonly fetchSessions: FetchSessions
  /** Of the Produce and Fetch requests that wait. */
  readonly deadlines: DeadlineQueue
  readonly producerIds: ProducerIds
  readonly doubtfulLeaders: DoubtfulLeaders
  readonly largeBatches: LargeBatches
  readonly producerEntries: ProducerEntries
  readonly schemaChecks: SchemaChecks
  /** Undefined: `remote.log.storage.system.enable` is false. */
  readonly tiered: TieredServices | undefined
  readonly backup: BackupServices | undefined
  readonly facts: NodeFacts
  /** Undefined: the node has no HTTP API. */
  readonly answerHttp: AnswerForwarded | undefined
  /** The broker is `ottla dev` or that of a test. */
  readonly isTemporary?: boolean
  /** Undefined: this broker does not copy the partition. */
  mirrorProgress(topic: string, partition: number): MirrorProgress | undefined
  /** Undefined: this broker does not copy the metadata of the mirror. */
  mirrorTasks(mirror: string): MirrorTasks | undefined
  /** Continues the words "the balancer". Undefined: it is off, or another broker does its work. */
  balancerStatus(): string | undefined
  /** The age of the last complete check of the logs, if there was one. Undefined: this disk needs no checks. */
  dataCheck(): { readonly ageMs: number | undefined } | undefined
  syncMirror(request: RequestOf<typeof syncMirror>): Promise<ResponseInputOf<typeof syncMirror>>
  /** Whether other brokers may lead this broker's partitions already. */
  isCutOff(): boolean
  readonly outdatedMetadata: OutdatedMetadata
}

/** How the copying of a mirror's topics, settings, groups and ACLs goes. */
export interface MirrorTasks {
  readonly tasks: readonly {
    readonly task: string
    /** Null: it has never succeeded. */
    readonly sinceSuccessMs: number | null
    readonly problem: string | null
  }[]
  readonly skipped: readonly { readonly kind: string; readonly name: string; readonly reason: string }[]
}

export interface TieredServices {
  readonly storeName: string
  /** Tests whether the store answers, so that wrong settings are found before the first segment is full. */
  storeProblem(): Promise<string | undefined>
  readonly tiering: Tiering
  readonly segments: SegmentCoordinator
}

type Answering<A extends Api> = (request: RequestOf<A>) => Promise<ResponseInputOf<A>>

/** By the names of the APIs. */
export interface BackupServices {
  readonly CutLogs: Answering<typeof cutLogs>
  readonly CopyLogs: Answering<typeof copyLogs>
  readonly EndBackup: Answering<typeof endBackup>
  readonly RecoverFromStore: Answering<typeof recoverFromStore>
}

/** What DescribeLoad and DescribeConditions need to know about the process. */
export interface NodeFacts {
  readonly incarnationId: Uuid
  readonly counts: RequestCounts
  connections(): Iterable<RequestConnection>
  /** The leader of the metadata quorum. -1: unknown. */
  controllerId(): BrokerId
  /** Of the nodes that vote in the quorum. */
  voterAddresses(): readonly (PeerAddress & { readonly id: BrokerId })[]
  readonly connectController: ConnectPeer
}

/** Settings that do not change while the broker runs. */
export interface Limits {
  /** `fetch.max.bytes` */
  readonly fetchBytesMax: number
  /** `max.request.partition.size.limit` */
  readonly describedPartitionsMax: number
  readonly autoCreateTopicsEnable: boolean
  readonly deleteTopicEnable: boolean
}

/** The part of a connection that a handler can use. */
export type RequestConnection = Pick<ServerConnection, "state" | "onClosed" | "identity"> &
  Partial<Pick<ServerConnection, "listenerName" | "mute">>

export interface RequestContext<A extends Api = Api> {
  readonly api: Api
  /** The sender. For a forwarded request: the client, not the broker. */
  readonly identity: Identity
  readonly version: number
  readonly clientId: string | null
  readonly connection: RequestConnection
  /** For a forwarded request: the same id if it is repeated. */
  readonly requestId?: Uuid | undefined
  /** The listener of the request. It determines the addresses in the response. */
  readonly listenerName: string
  /** The memory of the request. It is released after the response, unless the handler calls `keepFrame`. */
  readonly frame: Omit<InboundFrame, "answer">
  /** The handler releases the memory itself. */
  keepFrame(): void
  /**
   * Ends a request whose handler returns `respondsLater` or `acceptedForLater`, also before it has returned. The
   * connection's next request may start during this call, so code that is changing a partition must `defer` it.
   */
  respond(response: ResponseOrEnd<A>): void
  /** Like `respond`, after an unexpected exception. */
  fail(error: unknown): void
  /** Runs when the kernel has the response, or when it will not be sent. At most one call. */
  onSent(run: () => void): void
  readonly nowMs: number
  /** Monotonic time. */
  readonly beganMs: number
  /** Counts the work for the quotas. Undefined: there are none. */
  readonly meter?: Pick<RequestMeter, "add" | "during"> | undefined
  /** A handler that returns "close" can leave its errors here, for the metrics and the log. */
  unsentErrors?: readonly number[] | undefined
  /** Or another reason, for the log. */
  closingReason?: string | undefined
  /** Charges created or deleted partitions to the quota of the sender. False: the change is refused. */
  admitPartitions?: ((count: number) => boolean) | undefined
}

/** "none": no response (acks=0). "close": closes the connection. */
export type ResponseOrEnd<A extends Api> = ResponseInputOf<A> | "none" | "close"

export type Handled<A extends Api> = ResponseOrEnd<A> | Promise<ResponseOrEnd<A>> | Accepted<A> | Later

/** The connection's next request can start, and the response follows. */
interface Accepted<A extends Api> {
  readonly accepted: true
  readonly reply: Promise<ResponseOrEnd<A>>
}

/** The handler calls `respond` or `fail` of its context, so a request that waits needs no promise. */
export const respondsLater = { reply: "later" } as const
/** The same, and the connection's next request can start. */
export const acceptedForLater = { accepted: true, reply: "later" } as const
export type Later = typeof respondsLater | typeof acceptedForLater

/** Whether the handler has only announced its response. */
export const isAnnounced = <A extends Api>(handled: Handled<A>): handled is Accepted<A> | Later =>
  (handled as Partial<Later>).reply !== undefined

export interface ApiHandler<A extends Api = Api, S extends NodeServices = Services> {
  readonly api: A
  handle(services: S, request: RequestOf<A>, context: RequestContext<A>): Handled<A>
}

export const handler = <A extends Api>(api: A, handle: ApiHandler<A>["handle"]): ApiHandler =>
  ({ api, handle }) as unknown as ApiHandler

/** For an API of both brokers and controllers. */
export const nodeHandler = <A extends Api>(
  api: A,
  handle: ApiHandler<A, NodeServices>["handle"],
): ApiHandler<Api, NodeServices> => ({ api, handle }) as unknown as ApiHandler<Api, NodeServices>

/** For an API of controllers. Requests of clients reach them through any broker. */
export const controllerHandler = <A extends Api>(
  api: A,
  handle: ApiHandler<A, ControllerServices>["handle"],
): ApiHandler<Api, ControllerServices> => ({ api, handle }) as unknown as ApiHandler<Api, ControllerServices>

/**
 * The address of a broker for a client: that of the listener which the client uses. Undefined if the broker has no such
 * listener.
 */
export function endpointFor(image: MetadataImage, brokerId: BrokerId, listenerName: string): Endpoint | undefined {
  return image.brokers.get(brokerId)?.endPoints.find(({ name }) => name === listenerName)
}

/** The addresses of new leaders, for a response (KIP-951). */
export const leaderEndpoints = (
  image: MetadataImage,
  leaderIds: Iterable<BrokerId>,
  listenerName: string,
): { nodeId: BrokerId; host: string; port: number; rack: string | null }[] =>
  [...new Set(leaderIds)].flatMap((nodeId) => {
    const endpoint = endpointFor(image, nodeId, listenerName)
    if (endpoint === undefined) return []
    return [{ nodeId, host: endpoint.host, port: endpoint.port, rack: image.brokers.get(nodeId)!.rack }]
  })
