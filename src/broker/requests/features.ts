/**
 * Lists the feature levels that this broker supports and those of a new cluster.
 *
 * Both lists equal those of Apache Kafka 4.3, so that Ottla can continue with the data of Kafka, and Kafka with the
 * data of Ottla. Some levels belong to features that Ottla does not have. Clients do not use them, because they also
 * check in ApiVersions which requests exist.
 *
 * Only `share.version` is supported up to the level of 4.4, which Apache Kafka needs to continue its dead letters.
 * Ottla writes them at level 1 too.
 */
import { kafkaLettersLevel } from "../../core/config/kafka-letters.js"
import type { MetadataImage } from "../metadata/image.js"
import { metadataVersion } from "../metadata/records.js"

export const supportedFeatures = [
  { name: "group.version", minSupportedVersion: 0, maxSupportedVersion: 1 },
  { name: "transaction.version", minSupportedVersion: 0, maxSupportedVersion: 2 },
  { name: "kraft.version", minSupportedVersion: 0, maxSupportedVersion: 1 },
  { name: "eligible.leader.replicas.version", minSupportedVersion: 0, maxSupportedVersion: 1 },
  { name: "metadata.version", minSupportedVersion: 7, maxSupportedVersion: metadataVersion },
  { name: "share.version", minSupportedVersion: 0, maxSupportedVersion: kafkaLettersLevel },
  { name: "streams.version", minSupportedVersion: 0, maxSupportedVersion: 1 },
] as const

/**
 * The level of `metadata.version` that level 1 of a feature needs: release 4.0 and its first revision. The others need
 * none.
 */
const needed: ReadonlyMap<string, number> = new Map([
  ["group.version", 22],
  ["eligible.leader.replicas.version", 23],
])

export const metadataVersionNeeded = (feature: string, level: number): number | undefined =>
  level === 0 ? undefined : needed.get(feature)

/** Set by the first records of a new cluster. */
export const bootstrapFeatures: readonly { name: string; featureLevel: number }[] = [
  { name: "metadata.version", featureLevel: metadataVersion },
  { name: "eligible.leader.replicas.version", featureLevel: 1 },
  { name: "group.version", featureLevel: 1 },
  { name: "share.version", featureLevel: 1 },
  { name: "streams.version", featureLevel: 1 },
  { name: "transaction.version", featureLevel: 2 },
]

/** Whether the cluster's features allow share groups. */
export const hasShareGroups = (image: MetadataImage): boolean => (image.features.get("share.version") ?? 0) >= 1
