/**
 * Reads and writes what the cluster remembers of the files of its brokers: values that keep data longer than the
 * default, and whether somebody has set `min.insync.replicas`.
 *
 * They are stored as settings of all brokers, under names that no request shows or accepts. Those of a removed broker
 * stay, because the other brokers may depend on them.
 */
import type { BrokerId } from "../../core/base/ids.js"
import type { ConfigValues } from "../../core/config/config-layers.js"
import { givenValue, keepsLonger, keptSettings } from "../../core/config/kept-settings.js"
import { configOverrides, type MetadataImage, resourceTypes } from "./image.js"
import type { MetadataRecord } from "./records.js"

export const rememberedPrefix = "ottla.remembered."
export const minInsyncReplicas = "min.insync.replicas"
/** "true" or "false". A cluster that a release before 0.7 has begun lacks it until its minimum is set. */
export const isMinimumGiven = `${rememberedPrefix}minimum.is.given`

const cleanupPolicy = "log.cleanup.policy"

export interface GivenSetting {
  readonly name: string
  readonly value: string
}

const ofCluster = (image: MetadataImage): ConfigValues => configOverrides(image, resourceTypes.broker, "")
const nameFor = (brokerId: BrokerId, name: string): string => `${rememberedPrefix}${brokerId}:${name}`

export const clusterSetting = (name: string, value: string | null): MetadataRecord => ({
  type: "ConfigRecord",
  value: { resourceType: resourceTypes.broker, resourceName: "", name, value },
})

/** Whether the minimum of a partition follows from its number of replicas. */
export const hasAutomaticMinimum = (image: MetadataImage): boolean => ofCluster(image).get(isMinimumGiven) === "false"

/** The settings of a file that a cluster may have to remember. */
export function givenSettings(file: ConfigValues): GivenSetting[] {
  const values = [
    ...keptSettings.map((name) => [name, givenValue(file, name)]),
    [minInsyncReplicas, file.get(minInsyncReplicas)],
  ]
  return values.flatMap(([name, value]) => (value === undefined ? [] : { name: name!, value }))
}

/** Returns the records with which the cluster remembers the settings of a broker. None: it does already. */
export function remember(image: MetadataImage, brokerId: BrokerId, given: readonly GivenSetting[]): MetadataRecord[] {
  return given.flatMap(({ name, value }) => {
    if (name === minInsyncReplicas)
      return hasAutomaticMinimum(image) ? [clusterSetting(name, value), clusterSetting(isMinimumGiven, "true")] : []
    if (!keptSettings.includes(name)) return []
    const kept = keepsLonger(name, value) ? value : null
    const stored = nameFor(brokerId, name)
    return kept === (ofCluster(image).get(stored) ?? null) ? [] : clusterSetting(stored, kept)
  })
}

/** For each setting that the file lacks: the remembered value that keeps data longest. */
export function rememberedValues(image: MetadataImage, brokerId: BrokerId, file: ConfigValues): ConfigValues {
  const found = new Map<string, string>()
  for (const [stored, value] of ofCluster(image)) {
    const name = stored.slice(stored.indexOf(":") + 1)
    if (!stored.startsWith(rememberedPrefix) || !keptSettings.includes(name)) continue
    if (givenValue(file, name) === undefined && keepsLonger(name, value, found.get(name))) found.set(name, value)
  }
  // Compaction removes records that retention keeps. So for the policy of another broker, this one does neither.
  if (found.has(cleanupPolicy)) found.set(cleanupPolicy, ofCluster(image).get(nameFor(brokerId, cleanupPolicy)) ?? "")
  return found
}
