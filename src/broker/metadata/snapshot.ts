/**
 * Converts an image to records that create an equal image when they are replayed.
 *
 * The features come first.
 */
import type { Uuid } from "../../core/base/ids.js"
import type { MetadataImage, PartitionImage } from "./image.js"
import { mirrorRecords } from "./mirrors.js"
import type { MetadataRecord } from "./records.js"

export function* snapshotRecords(image: MetadataImage): IterableIterator<MetadataRecord> {
  for (const [name, featureLevel] of orderedFeatures(image))
    yield { type: "FeatureLevelRecord", value: { name, featureLevel } }
  for (const broker of image.brokers.values()) {
    yield {
      type: "RegisterBrokerRecord",
      value: {
        ...broker,
        isMigratingZkBroker: false,
        endPoints: broker.endPoints.map((endpoint) => ({ ...endpoint })),
        features: broker.features.map((feature) => ({ ...feature })),
        logDirs: [...broker.logDirs],
        cordonedLogDirs: [...broker.cordonedLogDirs],
        recordedIn: broker.recordedIn.length === 0 ? null : [...broker.recordedIn],
      },
    }
  }
  for (const { name, topicId, partitions } of image.topics.values()) {
    yield { type: "TopicRecord", value: { name, topicId } }
    for (const [partitionId, partition] of partitions.entries()) yield partitionRecord(topicId, partitionId, partition)
  }
  for (const [key, overrides] of image.configs) {
    const separator = key.indexOf(":")
    const resourceType = Number(key.slice(0, separator))
    const resourceName = key.slice(separator + 1)
    for (const [name, value] of overrides)
      yield { type: "ConfigRecord", value: { resourceType, resourceName, name, value } }
  }
  yield* mirrorRecords(image.mirrors)
  if (image.nextProducerId > 0) {
    yield { type: "ProducerIdsRecord", value: { brokerId: -1, brokerEpoch: -1, nextProducerId: image.nextProducerId } }
  }
  for (const value of image.controllers.values()) yield { type: "RegisterControllerRecord", value }
  for (const value of image.acls.values()) yield { type: "AccessControlEntryRecord", value }
  for (const value of image.quotas.values()) yield { type: "ClientQuotaRecord", value }
  for (const { account: _, ...value } of image.credentials.values()) yield { type: "UserScramCredentialRecord", value }
  for (const value of image.tokens.values()) yield { type: "DelegationTokenRecord", value }
}

export function partitionRecord(topicId: Uuid, partitionId: number, partition: PartitionImage): MetadataRecord {
  return {
    type: "PartitionRecord",
    value: {
      partitionId,
      topicId,
      replicas: [...partition.replicas],
      isr: [...partition.isr],
      removingReplicas: [...partition.removingReplicas],
      addingReplicas: [...partition.addingReplicas],
      leader: partition.leader,
      leaderRecoveryState: partition.leaderRecoveryState,
      leaderEpoch: partition.leaderEpoch,
      partitionEpoch: partition.partitionEpoch,
      directories: [...partition.directories],
      eligibleLeaderReplicas: partition.elr.length === 0 ? null : [...partition.elr],
      lastKnownElr: partition.lastKnownElr.length === 0 ? null : [...partition.lastKnownElr],
      replicaChoice: partition.replicaChoice,
    },
  }
}

/** metadata.version comes first, because it determines how the later records are read. */
function orderedFeatures(image: MetadataImage): [string, number][] {
  return [...image.features].sort(
    ([a], [b]) => Number(b === "metadata.version") - Number(a === "metadata.version") || (a < b ? -1 : 1),
  )
}
