/**
 * Keeps brokers without an object store out of a cluster that uses one, whichever of the two comes first.
 *
 * Such a broker cannot serve remote records. As a leader of `__remote_log_metadata`, it also stops tiering and backups
 * on other brokers.
 */
import type { BrokerId } from "../../../core/base/ids.js"
import { type BrokerRegistration, type MetadataImage, resourceTypes } from "../../metadata/image.js"
import {
  backupIntervalSetting,
  brokersWithoutStore,
  hasStore,
  isTiered,
  objectStores,
  storeSettings,
  storeUse,
  tieredSetting,
} from "../../metadata/store-use.js"

export interface StoreProblem {
  readonly text: string
  /** False: it is only a warning. */
  readonly isRefused: boolean
}

/**
 * Refuses a broker without a store that is new or had one. Any other one is in the cluster already, and gets a warning:
 * so an upgrade is possible, and the settings of a store can be added node by node.
 */
export function registrationStoreProblem(
  image: MetadataImage,
  broker: Pick<BrokerRegistration, "brokerId" | "objectStore">,
): StoreProblem | undefined {
  const { brokerId, objectStore } = broker
  const lacking = brokersWithoutStore(image).filter((id) => id !== brokerId)
  if (objectStore !== objectStores.none && lacking.length === 0) return undefined
  const use = storeUse(image, [broker, ...[...image.brokers.values()].filter((each) => each.brokerId !== brokerId)])
  if (use === undefined) return undefined
  if (objectStore !== objectStores.none)
    return { text: `each broker needs the object store, because ${use}, but ${lackText(lacking)}`, isRefused: false }
  const existing = image.brokers.get(brokerId)
  return {
    text: `broker ${brokerId} has no object store, but ${use}. Give it ${storeSettings}, or turn tiering and backups off first`,
    isRefused: existing === undefined || hasStore(existing),
  }
}

/** Why a resource cannot change its own settings from `previous` to `values`. Undefined: it can. */
export function settingsStoreProblem(
  image: MetadataImage,
  resourceType: number,
  values: ReadonlyMap<string, string>,
  previous: ReadonlyMap<string, string>,
): string | undefined {
  const isTopic = resourceType === resourceTypes.topic
  const usesStore = (settings: ReadonlyMap<string, string>): boolean =>
    isTopic ? isTiered(settings) : Number(settings.get(backupIntervalSetting)) > 0
  if (!usesStore(values) || usesStore(previous)) return undefined
  const lacking = brokersWithoutStore(image)
  if (lacking.length === 0) return undefined
  return `${isTopic ? tieredSetting : backupIntervalSetting} needs an object store on each broker, but ${lackText(lacking)}.`
}

const lackText = (brokerIds: readonly BrokerId[]): string =>
  `${brokerIds.length === 1 ? `broker ${brokerIds[0]} has` : `brokers ${brokerIds.join(", ")} have`} none. Restart each such broker with ${storeSettings}, or remove it from the cluster`
