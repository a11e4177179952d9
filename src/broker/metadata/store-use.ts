/** Finds out from the metadata whether a cluster uses an object store, and which brokers have none. */
import type { BrokerId } from "../../core/base/ids.js"
import { type BrokerRegistration, configOverrides, type MetadataImage, resourceTypes } from "./image.js"

/** What a broker reports in its registration. */
export const objectStores = {
  /** In the registrations that Apache Kafka and releases before 0.3 have stored. */
  unknown: -1,
  none: 0,
  present: 1,
  /** It has a store, and its own file turns backups on. */
  withBackups: 2,
} as const

export const tieredSetting = "remote.storage.enable"
export const backupIntervalSetting = "ottla.remote.backup.interval.ms"
export const storeSettings =
  "remote.log.storage.system.enable=true and the settings rsm.config.* of the cluster's store"

export const hasStore = ({ objectStore }: Pick<BrokerRegistration, "objectStore">): boolean =>
  objectStore >= objectStores.present

export const isTiered = (settings: ReadonlyMap<string, string>): boolean =>
  settings.get(tieredSetting)?.trim().toLowerCase() === "true"

/** A clause that says how the cluster uses the store. Undefined: it does not. */
export function storeUse(
  image: MetadataImage,
  brokers: readonly Pick<BrokerRegistration, "brokerId" | "objectStore">[],
): string | undefined {
  for (const name of image.topics.keys())
    if (isTiered(configOverrides(image, resourceTypes.topic, name)))
      return `the topic ${name} has ${tieredSetting}=true`
  const intervalOf = (name: string): string | undefined =>
    configOverrides(image, resourceTypes.broker, name).get(backupIntervalSetting)
  const savesBackups = ({ brokerId, objectStore }: (typeof brokers)[number]): boolean => {
    const interval = intervalOf(String(brokerId)) ?? intervalOf("")
    return interval === undefined ? objectStore === objectStores.withBackups : Number(interval) > 0
  }
  return brokers.some(savesBackups) ? `the cluster saves backups there (${backupIntervalSetting})` : undefined
}

/** Includes fenced brokers, which may return. */
export const brokersWithoutStore = ({ brokers }: MetadataImage): BrokerId[] =>
  [...brokers.values()].filter(({ objectStore }) => objectStore === objectStores.none).map(({ brokerId }) => brokerId)
