/**
 * The metadata for one decision about partitions: returns which brokers are active and which settings a topic has, and
 * creates the record that changes a partition.
 *
 * `partition-change.ts` decides on the new state of the partition. A view does not change the metadata. Each decision
 * creates a new view of the newest image, which includes records that are not committed yet.
 */
import { type BrokerId, type Uuid, zeroUuid } from "../../../core/base/ids.js"
import { lostDirectory, type MetadataImage, type PartitionImage, type TopicImage } from "../../metadata/image.js"
import { isDemotedByOperator } from "../../metadata/demotions.js"
import type { MetadataRecord } from "../../metadata/records.js"
import { rankOfTopic, ranks } from "../../storage/space/rules.js"
import type { Handicap } from "./handicaps.js"
import {
  changePartition,
  type PartitionChange,
  type PartitionRules,
  type PartitionTarget,
  replicaDirectory,
} from "./partition-change.js"
import type { PartitionIndex, Place } from "./partition-index.js"
import { copiesWithoutSlowReplica, effectiveMinIsr } from "../../../core/base/min-isr.js"

export const elrFeature = "eligible.leader.replicas.version"

/** The settings of a topic that decisions need. */
export interface TopicSettings {
  readonly minInsyncReplicas: number
  readonly uncleanLeaderElectionEnable: boolean
  /** Whether a replica keeps the records that it acknowledged after a crash (`ottla.flush.policy` flush). */
  readonly survivesCrash: boolean
  /** The object store or a backup may have records that no replica has. */
  readonly hasOtherCopy?: boolean
}

/** Returns the settings that a topic has in this image. */
export type TopicSettingsOf = (image: MetadataImage, topic: string) => TopicSettings

/**
 * Directory ids below 100 have a special meaning (KIP-858): not chosen yet (0), lost (1, `lostDirectory`), not reported
 * by an old version (2).
 */
const migratingDirectory: Uuid = "AAAAAAAAAAAAAAAAAAAAAg"
const reservedDirectoriesMax = 100

export const isReservedDirectory = (directoryId: Uuid): boolean => {
  if (!directoryId.startsWith("AAAAAAAAAAAAAAAAAAAA")) return false
  return Buffer.from(directoryId, "base64url")[15]! < reservedDirectoriesMax
}

/** Whether the broker is unfenced and not stopping. */
export function isActive(image: MetadataImage, brokerId: BrokerId): boolean {
  const broker = image.brokers.get(brokerId)
  return broker !== undefined && !broker.fenced && !broker.inControlledShutdown
}

export function hasDirectory(image: MetadataImage, brokerId: BrokerId, directoryId: Uuid | undefined): boolean {
  if (directoryId === undefined || directoryId === zeroUuid || directoryId === migratingDirectory) return true
  if (directoryId === lostDirectory) return false
  const logDirs = image.brokers.get(brokerId)?.logDirs ?? []
  return logDirs.length === 0 || logDirs.includes(directoryId)
}

/**
 * The directory of a new replica is known if the broker has only one. With several, the broker chooses and reports it
 * (AssignReplicasToDirs).
 */
export function directoryFor(image: MetadataImage, brokerId: BrokerId): Uuid {
  const logDirs = image.brokers.get(brokerId)?.logDirs ?? []
  return logDirs.length === 1 ? logDirs[0]! : zeroUuid
}

const noBrokers: ReadonlySet<BrokerId> = new Set()
const noHandicaps: ReadonlyMap<BrokerId, Handicap> = new Map()

export class ControllerView {
  readonly #settings = new Map<string, TopicSettings>()
  readonly #demotions = new Map<BrokerId, boolean>()
  readonly elrEnabled: boolean

  constructor(
    readonly image: MetadataImage,
    readonly index: PartitionIndex,
    private readonly settingsOf: TopicSettingsOf,
    /** Brokers that were stuck or slow a short time ago. */
    private readonly demoted: ReadonlySet<BrokerId> = noBrokers,
    /** Brokers whose disk hangs, or that other brokers cannot reach. */
    readonly stuck: ReadonlySet<BrokerId> = noBrokers,
    private readonly handicaps: ReadonlyMap<BrokerId, Handicap> = noHandicaps,
    /** Brokers for which commits have waited, until the end of their probation. */
    private readonly slow: ReadonlySet<BrokerId> = noBrokers,
  ) {
    this.elrEnabled = (image.features.get(elrFeature) ?? 0) >= 1
    index.follow(image.topics)
  }

  settings(topic: string): TopicSettings {
    let settings = this.#settings.get(topic)
    if (settings === undefined) {
      settings = this.settingsOf(this.image, topic)
      this.#settings.set(topic, settings)
    }
    return settings
  }

  readonly #isActive = (brokerId: BrokerId): boolean => isActive(this.image, brokerId)

  isActive(brokerId: BrokerId): boolean {
    return this.#isActive(brokerId)
  }

  /** Whether the broker leads only partitions that no other broker can lead. */
  isDemoted(brokerId: BrokerId): boolean {
    let isDemoted = this.#demotions.get(brokerId)
    if (isDemoted === undefined) {
      isDemoted = this.demoted.has(brokerId) || this.slow.has(brokerId) || isDemotedByOperator(this.image, brokerId)
      this.#demotions.set(brokerId, isDemoted)
    }
    return isDemoted
  }

  /** Whether the broker may have to give up leaderships or leave ISRs. */
  isImpaired(brokerId: BrokerId): boolean {
    return this.stuck.has(brokerId) || this.slow.has(brokerId) || this.handicaps.has(brokerId)
  }

  /** False: the broker is stuck or slow, or the directory is full. If that is not chosen yet: all directories are. */
  takesRecords(brokerId: BrokerId, directoryId?: Uuid): boolean {
    if (this.slow.has(brokerId) || (this.stuck.has(brokerId) && this.demoted.has(brokerId))) return false
    return !this.#isAmong(this.handicaps.get(brokerId)?.fullLogDirs, brokerId, directoryId)
  }

  #isAmong(directories: readonly Uuid[] | undefined, brokerId: BrokerId, directoryId: Uuid | undefined): boolean {
    if (directories === undefined || directories.length === 0) return false
    if (directoryId !== undefined && !isReservedDirectory(directoryId)) return directories.includes(directoryId)
    return this.image.brokers.get(brokerId)?.logDirs.every((id) => directories.includes(id)) === true
  }

  /**
   * Whether this member cannot copy records, and `isr` has enough members that can. A member without room also leaves
   * below the minimum if the leader takes records: producers are then refused, instead of waiting and sending again.
   * Internal topics can still use the reserve. A slow member leaves only if at least two fast ones remain.
   */
  isBetterWithout(place: Place, isr: readonly BrokerId[], brokerId: BrokerId): boolean {
    const partition = this.partition(place)
    const copies = (id: BrokerId): boolean =>
      !this.stuck.has(id) &&
      !this.#isAmong(this.handicaps.get(id)?.exhaustedLogDirs, id, replicaDirectory(partition, id))
    const { minInsyncReplicas } = this.settings(place.topic)
    const isFast = (id: BrokerId): boolean => copies(id) && !this.slow.has(id)
    if (copies(brokerId))
      return this.slow.has(brokerId) && isr.filter(isFast).length >= copiesWithoutSlowReplica(minInsyncReplicas)
    const appends = (id: BrokerId): boolean => copies(id) && this.takesRecords(id, replicaDirectory(partition, id))
    if (!this.stuck.has(brokerId) && rankOfTopic(place.topic) === ranks.producer && isr.some(appends)) return true
    return isr.filter(copies).length >= effectiveMinIsr(minInsyncReplicas, partition.replicas, partition.addingReplicas)
  }

  /** Cache: decisions visit the partitions of a topic one after the other. */
  #topic: TopicImage | undefined
  #rules: PartitionRules | undefined

  partition({ topic, partition }: Place): PartitionImage {
    if (this.#topic?.name !== topic) {
      this.#topic = this.image.topics.get(topic)!
      this.#rules = undefined
    }
    return this.#topic.partitions[partition]!
  }

  /**
   * Returns the record that changes a partition to the target, or undefined if nothing changes.
   *
   * `canLead`: which brokers may lead, besides the directories in the image. Without it, all active ones.
   * Elections are unclean if the topic allows it and the caller requests no other kind.
   */
  change(
    place: Place,
    target: PartitionTarget,
    canLead: (brokerId: BrokerId) => boolean = this.#isActive,
  ): MetadataRecord | undefined {
    const partition = this.partition(place)
    const settings = this.settings(place.topic)
    if (this.#rules?.canLead !== canLead) this.#rules = this.#rulesOf(settings, canLead)
    const election = target.election ?? (this.electsUncleanly(place, target) ? "unclean" : "online")
    const change = changePartition(partition, { ...target, election }, this.#rules)
    return change === undefined ? undefined : partitionChange(place, change)
  }

  /** If no replica is known to have records, `ottla cluster recover` must first look at the other copies. */
  electsUncleanly(place: Place, { emptyReplica }: PartitionTarget = {}): boolean {
    const { uncleanLeaderElectionEnable, hasOtherCopy } = this.settings(place.topic)
    if (!uncleanLeaderElectionEnable || !hasOtherCopy) return uncleanLeaderElectionEnable
    const { isr, elr, lastKnownElr, replicas } = this.partition(place)
    return [...isr, ...elr, ...lastKnownElr].some((id) => id !== emptyReplica && replicas.includes(id))
  }

  #rulesOf({ minInsyncReplicas }: TopicSettings, canLead: (brokerId: BrokerId) => boolean): PartitionRules {
    return {
      canLead,
      hasDirectory: (id, directoryId) => hasDirectory(this.image, id, directoryId),
      isDemoted: (id) => this.isDemoted(id),
      takesRecords: (id, directoryId) => this.takesRecords(id, directoryId),
      minInsyncReplicas,
      elrEnabled: this.elrEnabled,
      directoryOf: (id) => directoryFor(this.image, id),
    }
  }
}

/** A change record that changes only the named fields. */
export function partitionChange({ topicId, partition }: Place, change: PartitionChange): MetadataRecord {
  return {
    type: "PartitionChangeRecord",
    value: {
      partitionId: partition,
      topicId,
      isr: null,
      leader: -2,
      replicas: null,
      removingReplicas: null,
      addingReplicas: null,
      leaderRecoveryState: -1,
      directories: null,
      eligibleLeaderReplicas: null,
      lastKnownElr: null,
      ...change,
    },
  }
}
