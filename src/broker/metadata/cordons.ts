/** Reads from the metadata which brokers get no new replicas (KIP-1066). */
import { allDirectories, cordonSetting } from "../../core/config/cordoned-directories.js"
import { type BrokerRegistration, configOverrides, type MetadataImage, resourceTypes } from "./image.js"

/** The `metadata.version` (4.3-IV0) with cordoned directories. */
const cordonMetadataVersion = 30

export const supportsCordons = ({ features }: MetadataImage): boolean =>
  (features.get("metadata.version") ?? 0) >= cordonMetadataVersion

/** The dynamic `cordoned.log.dirs` of a broker. */
export const storedCordon = (image: MetadataImage, brokerId: number): string | undefined =>
  configOverrides(image, resourceTypes.broker, String(brokerId)).get(cordonSetting)

/**
 * Whether the broker has a directory that is not cordoned. It reports its cordoned directories in heartbeats. A stored
 * `*` counts without that report, so that it applies at once, and also to a broker that does not run.
 */
export function hasOpenDirectory(image: MetadataImage, broker: BrokerRegistration): boolean {
  const { brokerId, logDirs, cordonedLogDirs } = broker
  if (storedCordon(image, brokerId)?.trim() === allDirectories && supportsCordons(image)) return false
  return logDirs.length === 0 || logDirs.some((directory) => !cordonedLogDirs.includes(directory))
}
