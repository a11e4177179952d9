/**
 * Returns warnings about risks in a cluster that works: settings without effect, settings that differ between brokers,
 * and too few replicas. The nodes report all other warnings as conditions.
 *
 * A warning does not make a cluster unhealthy: correcting a settings file needs a restart, and a restart needs a
 * healthy cluster.
 */
import type { BrokerId } from "../../../core/base/ids.js"
import type { Admin } from "../admin.js"
import type { ConfigEntry } from "../configs.js"
import { topicConfigText } from "../../../core/config/config-layers.js"
import { configTables } from "../../../core/config/config-tables.js"
import { overruledSettings, overruledText } from "../../../core/config/overruled.js"
import type { ClusterState } from "../cluster-state.js"
import { brokerTimeoutMs } from "../placement/read-state.js"

/** Topics that are listed for each warning. */
const topicsNamedMax = 10
const consumerOffsetsTopic = "__consumer_offsets"
const shareStateTopic = "__share_group_state"
const transactionStateTopic = "__transaction_state"
const remoteMetadataTopic = "__remote_log_metadata"
/** Kafka's default of offsets.topic.replication.factor. */
const offsetsReplicas = 3

export async function warningsOf(admin: Admin, state: ClusterState): Promise<string[]> {
  const serving = state.brokers.filter(({ fenced }) => !fenced)
  const configs = await Promise.all(
    serving.map(async ({ id }) => {
      const resources = [{ type: "broker", name: String(id) }] as const
      const [answer] = await admin.describeConfigs(resources, { includeSynonyms: true, timeout: brokerTimeoutMs })
      return { id, configs: answer === undefined || answer.error !== undefined ? [] : answer.configs }
    }),
  )
  return [
    ...tooFewReplicas(state),
    ...noneToSpare(state),
    ...fewCopiesOfOffsets(state),
    ...configs.flatMap(ineffective),
    ...contradictions(configs),
  ]
}

export function tooFewReplicas({ partitions, brokers }: ClusterState): string[] {
  // The brokers create these topics with as many replicas as they can, and with the minimum for three.
  const isAtItsBest = (topic: string, replicas: number) =>
    [remoteMetadataTopic, shareStateTopic, transactionStateTopic].includes(topic) && replicas >= machineCount(brokers)
  const topics = new Map<string, string>()
  for (const { topic, replicas, adding, wantedMinIsr } of partitions) {
    const count = replicas.length - adding.length
    if (count < wantedMinIsr && !isAtItsBest(topic, count)) topics.set(topic, `${topic} (${count} of ${wantedMinIsr})`)
  }
  if (topics.size === 0) return []
  const names = topicList([...topics.values()])
  return [
    `fewer replicas than min.insync.replicas: ${names}; acks=all is accepted when all existing replicas have a record, as in Apache Kafka. Add replicas (ottla cluster reassign --topic NAME --replication-factor N), or lower the minimum (ottla config set topic/NAME min.insync.replicas=N)`,
  ]
}

/** Producers stop whenever one of the brokers stops. */
export function noneToSpare({ partitions }: ClusterState): string[] {
  const hit = partitions.filter(
    ({ replicas, adding, wantedMinIsr }) => wantedMinIsr > 1 && replicas.length - adding.length === wantedMinIsr,
  )
  if (hit.length === 0) return []
  const names = topicList([...new Set(hit.map(({ topic }) => topic))])
  return [
    `no more replicas than min.insync.replicas: ${names}; acks=all is refused while one of their brokers is stopped. Add a replica: ottla cluster reassign --topic NAME --replication-factor N`,
  ]
}

export const fewCopiesOfOffsets = (state: ClusterState): string[] => [
  ...fewCopies(state, consumerOffsetsTopic, "the committed offsets of groups"),
  ...fewCopies(state, shareStateTopic, "the progress of share groups"),
  ...fewCopies(state, "__idempotency_keys", "the idempotency keys of HTTP requests"),
]

/** The topic is created for the first group, with as many replicas as there are brokers at that time. */
function fewCopies({ brokers, partitions }: ClusterState, name: string, content: string): string[] {
  const own = partitions.filter(({ topic }) => topic === name)
  const fewest = Math.min(...own.map(({ replicas }) => replicas.length))
  // Two replicas on one machine are refused.
  const wanted = Math.min(offsetsReplicas, machineCount(brokers))
  if (fewest >= wanted) return []
  return [
    `${name}, ${content}, has ${fewest === 1 ? "1 replica" : `${fewest} replicas`} on ${brokers.length} brokers; groups stop when these brokers stop, and it is lost with their disks. Add replicas: ottla cluster reassign --topic ${name} --replication-factor ${wanted}`,
  ]
}

const machineCount = (brokers: ClusterState["brokers"]): number => new Set(brokers.map(({ machine }) => machine)).size

const topicList = (topics: readonly string[]): string =>
  topics.slice(0, topicsNamedMax).join(", ") + (topics.length > topicsNamedMax ? ", ..." : "")

interface BrokerConfigs {
  readonly id: BrokerId
  readonly configs: readonly Pick<ConfigEntry, "name" | "value" | "synonyms">[]
}

export function ineffective({ id, configs }: BrokerConfigs): string[] {
  const layer = (source: string) =>
    new Map(
      configs.flatMap(({ name, synonyms }) =>
        synonyms.flatMap((each) =>
          each.name === name && each.source === source && each.value !== null ? [[name, each.value] as const] : [],
        ),
      ),
    )
  const layers = {
    dynamicBroker: layer("dynamic-broker"),
    dynamicDefaultBroker: layer("dynamic-default-broker"),
    static: layer("static-broker"),
  }
  return overruledSettings(layers).map((each) => overruledText(each, id))
}

/** The defaults of a topic must not depend on its leader. */
export function contradictions(brokers: readonly BrokerConfigs[]): string[] {
  const none = new Map<string, string>()
  const layers = brokers
    .filter(({ configs }) => configs.length > 0)
    .map(({ id, configs }) => {
      const values = configs.flatMap(({ name, value }) => (value === null ? [] : [[name, value] as const]))
      return { id, layers: { dynamicBroker: none, dynamicDefaultBroker: none, static: new Map(values) } }
    })
  return configTables.topic.flatMap(({ name, serverDefault }) => {
    if (serverDefault === undefined) return []
    const values = layers.map((each) => ({ id: each.id, value: topicConfigText(each.layers, none, name) }))
    if (new Set(values.map(({ value }) => value)).size <= 1) return []
    const each = values.map(({ id, value }) => `${value} on broker ${id}`).join(", ")
    return [
      `brokers differ in ${serverDefault}: ${each}; set one value for all: ottla config set broker ${serverDefault}=VALUE`,
    ]
  })
}
