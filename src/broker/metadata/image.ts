/**
 * The cluster's metadata as one immutable value, and the ways to query it.
 *
 * Only `replay` (replay.ts) changes it, by returning a new image. Readers may keep the old one as long as they like.
 * The image at offset N is the result of all records up to N, from a snapshot or the log.
 */
import {
  zeroUuid,
  type BrokerId,
  type LeaderEpoch,
  type Offset,
  type ProducerId,
  type Uuid,
} from "../../core/base/ids.js"
import { PersistentMap } from "../../core/base/persistent-map.js"
import { type MirrorsImage, noMirrors } from "./mirrors.js"
import type { MetadataRecord, ValueOf } from "./records.js"

export interface Endpoint {
  readonly name: string
  readonly host: string
  readonly port: number
  readonly securityProtocol: number
}

export interface BrokerRegistration {
  readonly brokerId: BrokerId
  readonly incarnationId: Uuid
  readonly brokerEpoch: number
  readonly endPoints: readonly Endpoint[]
  readonly features: readonly {
    readonly name: string
    readonly minSupportedVersion: number
    readonly maxSupportedVersion: number
  }[]
  readonly rack: string | null
  /** Brokers on the same machine fail together. Null: the broker has a machine of its own. */
  readonly machineId: string | null
  /** One of `objectStores`. */
  readonly objectStore: number
  readonly fenced: boolean
  readonly inControlledShutdown: boolean
  readonly logDirs: readonly Uuid[]
  readonly cordonedLogDirs: readonly Uuid[]
  /**
   * The log directories that have stored this incarnation. If one of them no longer has it later, the directory has
   * returned to an earlier state.
   */
  readonly recordedIn: readonly Uuid[]
}

export interface PartitionImage {
  readonly replicas: readonly BrokerId[]
  readonly isr: readonly BrokerId[]
  readonly removingReplicas: readonly BrokerId[]
  readonly addingReplicas: readonly BrokerId[]
  /** -1: none. */
  readonly leader: BrokerId
  readonly leaderRecoveryState: number
  readonly leaderEpoch: LeaderEpoch
  readonly partitionEpoch: number
  /** The log directory of each replica, in the order of `replicas`. */
  readonly directories: readonly Uuid[]
  readonly elr: readonly BrokerId[]
  readonly lastKnownElr: readonly BrokerId[]
  /** One of `replicaChoices`. */
  readonly replicaChoice: number
}

/** Marks a replica whose log is lost (KIP-858). Its broker reports this before the replica starts again. */
export const lostDirectory: Uuid = "AAAAAAAAAAAAAAAAAAAAAQ"

/** The log directory of this broker's replica of a partition. */
export interface DirectoryAssignment {
  readonly topicId: Uuid
  readonly partition: number
  readonly directoryId: Uuid
  /** The directory that the metadata names, if the replica has moved from there with all its records. */
  readonly movedFrom?: Uuid
}

export interface TopicImage {
  readonly name: string
  readonly topicId: Uuid
  readonly partitions: readonly PartitionImage[]
}

/** Kafka's codes for the resource types of settings. */
export const resourceTypes = { topic: 2, broker: 4, brokerLogger: 8, clientMetrics: 16, group: 32 } as const

export type ConfigOverrides = ReadonlyMap<string, string>
const noOverrides: ConfigOverrides = new Map()

export interface MetadataImage {
  /** The last record that this image includes, and its epoch. -1: none. */
  readonly offset: Offset
  readonly epoch: number
  readonly features: ReadonlyMap<string, number>
  readonly brokers: ReadonlyMap<BrokerId, BrokerRegistration>
  readonly topics: PersistentMap<TopicImage>
  readonly topicNames: PersistentMap<string>
  /** By `configKey`. */
  readonly configs: PersistentMap<ConfigOverrides>
  readonly nextProducerId: ProducerId
  readonly controllers: ReadonlyMap<BrokerId, ValueOf<"RegisterControllerRecord">>
  /** By id. */
  readonly acls: PersistentMap<ValueOf<"AccessControlEntryRecord">>
  /** By `quotaKey`. */
  readonly quotas: PersistentMap<ValueOf<"ClientQuotaRecord">>
  /** By `credentialKey`. `account` stays the same object when the password changes, and is not stored. */
  readonly credentials: PersistentMap<ValueOf<"UserScramCredentialRecord"> & { readonly account: object }>
  /** Delegation tokens by id. */
  readonly tokens: PersistentMap<ValueOf<"DelegationTokenRecord">>
  readonly mirrors: MirrorsImage
  /** Records since BeginTransactionRecord. They take effect at EndTransactionRecord. */
  readonly openTransaction: readonly MetadataRecord[] | undefined
}

export const emptyImage: MetadataImage = {
  offset: -1,
  epoch: -1,
  features: new Map(),
  brokers: new Map(),
  topics: PersistentMap.empty(),
  topicNames: PersistentMap.empty(),
  configs: PersistentMap.empty(),
  nextProducerId: 0,
  controllers: new Map(),
  acls: PersistentMap.empty(),
  quotas: PersistentMap.empty(),
  credentials: PersistentMap.empty(),
  tokens: PersistentMap.empty(),
  mirrors: noMirrors,
  openTransaction: undefined,
}

export const configKey = (resourceType: number, resourceName: string): string => `${resourceType}:${resourceName}`

export const credentialKey = (mechanism: number, user: string): string => `${mechanism}:${user}`

/** The order of the entity's parts does not matter. */
export const quotaKey = (entity: ValueOf<"ClientQuotaRecord">["entity"], key: string): string =>
  `${JSON.stringify(entity.map(({ entityType, entityName }) => [entityType, entityName]).sort())}:${key}`

export const topicById = (image: MetadataImage, topicId: Uuid): TopicImage | undefined => {
  const name = topicId === zeroUuid ? undefined : image.topicNames.get(topicId)
  return name === undefined ? undefined : image.topics.get(name)
}

export const configOverrides = (image: MetadataImage, resourceType: number, resourceName: string): ConfigOverrides =>
  image.configs.get(configKey(resourceType, resourceName)) ?? noOverrides

export const isAlive = (image: MetadataImage, brokerId: BrokerId): boolean =>
  image.brokers.get(brokerId)?.fenced === false

/** `.` and `_` are the same in metric names, so topics that differ only there collide, as in Kafka. */
export const collisionName = (name: string): string => name.replaceAll(".", "_")
