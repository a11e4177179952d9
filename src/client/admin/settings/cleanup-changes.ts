/** Finds the partitions that would keep less after a change of the settings of a topic or of brokers. */
import type { ConfigChange, ConfigEntry, ConfigResource } from "../configs.js"
import type { TopicPartition } from "../../cluster/routing.js"
import { type BrokerLayers, type ConfigValues, topicConfigText } from "../../../core/config/config-layers.js"
import type { Admin } from "../admin.js"

const topicKeys = ["retention.ms", "retention.bytes", "cleanup.policy", "remote.storage.enable"]
const brokerKeys = ["ms", "minutes", "hours", "bytes"]
  .map((unit) => `log.retention.${unit}`)
  .concat("log.cleanup.policy")

/** The limits are infinite if the policy does not apply them. */
interface Cleanup {
  /** Undefined: it is inherited from a broker whose settings the user may not read. */
  readonly retentionMs: number | undefined
  readonly retentionBytes: number
  readonly compacts: boolean
}

/** It has only the parts of the cleanup that become stricter. The other limits are infinite. */
export interface StricterPartition extends TopicPartition, Cleanup {
  /** -1: it has none. */
  readonly leader: number
  readonly isTiered: boolean
}

export const changesCleanup = ({ type }: ConfigResource, changes: readonly ConfigChange[]): boolean =>
  changes.some(({ name }) => (type === "topic" ? topicKeys : type === "broker" ? brokerKeys : []).includes(name))

/** The records that are only in the object store are then deleted. */
export const switchesTieringOff = (before: readonly ConfigEntry[], changes: readonly ConfigChange[]): boolean =>
  before.some(({ name, value }) => name === "remote.storage.enable" && value === "true") &&
  changes.some(({ name, value }) => name === "remote.storage.enable" && value?.trim().toLowerCase() !== "true")

/** The changes are valid. Errors: those of the client. */
export async function stricterPartitions(
  admin: Admin,
  resource: ConfigResource,
  changes: readonly ConfigChange[],
): Promise<StricterPartition[]> {
  const isTopic = resource.type === "topic"
  const names = isTopic ? [resource.name] : (await admin.listTopics()).map(({ name }) => name)
  const topics = await admin.describeTopics(names)
  const asked = names.map((name) => ({ type: "topic", name, keys: topicKeys }) as const)
  const configs = await admin.describeConfigs(asked, { includeSynonyms: true })
  const only = isTopic || resource.name === "" ? undefined : Number(resource.name)
  const layers = new Map<number, BrokerLayers | undefined>()
  const found: StricterPartition[] = []
  for (const [index, topic] of names.entries()) {
    const [described, settings] = [topics[index]!, configs[index]!]
    if (described.error !== undefined) throw described.error
    if (settings.error !== undefined) throw settings.error
    const own = valuesFrom(settings.configs, "topic")
    for (const { partition, leader, replicas } of described.partitions) {
      if (only !== undefined && !replicas.includes(only)) continue
      // The settings of the leader decide. A follower applies its own ones to its copy, and may lead next.
      const id = only ?? leader
      if (!layers.has(id)) layers.set(id, id < 0 ? undefined : await layersOf(admin, id))
      const known = layers.get(id) ?? shownLayers(settings.configs)
      const layer = only === undefined ? "dynamicDefaultBroker" : "dynamicBroker"
      const before = cleanupOf(known, own)
      const after = isTopic
        ? cleanupOf(known, changed(own, changes))
        : cleanupOf({ ...known, [layer]: changed(known[layer], changes) }, own)
      const stricter = stricterOf(before, after)
      const isTiered = own.get("remote.storage.enable") === "true"
      if (stricter !== undefined) found.push({ topic, partition, leader, isTiered, ...stricter })
    }
  }
  return found
}

const valuesFrom = (configs: readonly ConfigEntry[], source: ConfigEntry["source"]): Map<string, string> =>
  new Map(
    configs.flatMap(({ synonyms }) =>
      synonyms.flatMap((each) =>
        each.source === source && each.value !== null ? [[each.name, each.value] as const] : [],
      ),
    ),
  )

const layersIn = (configs: readonly ConfigEntry[]): BrokerLayers => ({
  dynamicBroker: valuesFrom(configs, "dynamic-broker"),
  dynamicDefaultBroker: valuesFrom(configs, "dynamic-default-broker"),
  static: valuesFrom(configs, "static-broker"),
})

/** Undefined: the broker does not tell them. */
async function layersOf(admin: Admin, id: number): Promise<BrokerLayers | undefined> {
  const resource = { type: "broker", name: String(id), keys: brokerKeys } as const
  const [described] = await admin.describeConfigs([resource], { includeSynonyms: true })
  return described!.error === undefined ? layersIn(described!.configs) : undefined
}

/** Stands for a retention that a file may give in hours or minutes, which the settings of a topic do not show. */
const unknownMs = "unknown"

/** What the settings of a topic show of those of its broker. */
function shownLayers(configs: readonly ConfigEntry[]): BrokerLayers {
  const layers = layersIn(configs)
  const retention = configs.find(({ name }) => name === "retention.ms")
  const isFromFile = retention?.source === "default" || retention?.source === "static-broker"
  const inherited = (isFromFile ? retention.value : null) ?? unknownMs
  return { ...layers, static: new Map([["log.retention.ms", inherited], ...layers.static]) }
}

function changed(values: ConfigValues, changes: readonly ConfigChange[]): ConfigValues {
  const result = new Map(values)
  for (const { name, operation, value } of changes)
    if (operation === "delete") result.delete(name)
    else result.set(name, value?.trim() ?? "")
  return result
}

function cleanupOf(layers: BrokerLayers, own: ConfigValues): Cleanup {
  const [ms, bytes, policy, isTiered] = topicKeys.map((name) => topicConfigText(layers, own, name) ?? "")
  const compacts = policy!.includes("compact")
  // A tiered topic has its retention also with an empty policy.
  const deletes = policy!.includes("delete") || (isTiered === "true" && !compacts)
  const limit = (text: string): number => (deletes && Number(text) >= 0 ? Number(text) : Infinity)
  return { retentionMs: deletes && ms === unknownMs ? undefined : limit(ms!), retentionBytes: limit(bytes!), compacts }
}

/** Undefined: it keeps as much as before. */
function stricterOf(before: Cleanup, after: Cleanup): Cleanup | undefined {
  const isShorter =
    before.retentionMs !== after.retentionMs && (after.retentionMs ?? 0) < (before.retentionMs ?? Infinity)
  const isSmaller = after.retentionBytes < before.retentionBytes
  const compacts = after.compacts && !before.compacts
  if (!isShorter && !isSmaller && !compacts) return undefined
  return {
    retentionMs: isShorter ? after.retentionMs : Infinity,
    retentionBytes: isSmaller ? after.retentionBytes : Infinity,
    compacts,
  }
}
