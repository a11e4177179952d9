/** Decides how many replicas the new copy of a topic gets. */
import type { Admin } from "../../client/admin/admin.js"
import { inRequests } from "./setting-changes.js"

export interface Original {
  /** In the destination. */
  readonly name: string
  /** In the source. */
  readonly replicationFactor: number
}

/**
 * Returns the numbers by name. A topic without one gets the destination's default. If neither the mirror nor the
 * destination sets a number, a copy gets at least as many replicas as its original, or one on each machine.
 * `given`: the value of `mirror.replication.factor`.
 */
export async function replicaCounts(
  destination: Admin,
  originals: readonly Original[],
  given: string | undefined,
): Promise<Map<string, number>> {
  if (given !== undefined) return new Map(originals.map(({ name }) => [name, Number(given)]))
  const brokers = originals.length === 0 ? [] : (await destination.describeCluster()).brokers
  if (brokers.length < 2) return new Map()
  const broker = { type: "broker", name: String(brokers[0]!.id), keys: ["default.replication.factor"] } as const
  const found = (await destination.describeConfigs([broker]))[0]!
  if (found.error?.retriable === true) throw found.error
  const setting = found.error === undefined ? found.configs[0] : undefined
  if (setting === undefined) return new Map()
  // Without a number, CreateTopics takes the controller's setting, and a separate controller may have another one.
  if (!setting.isDefault) return new Map(originals.map(({ name }) => [name, Number(setting.value ?? -1)]))
  const wanted = originals.map(({ name, replicationFactor }) => ({
    name,
    replicationFactor: Math.min(replicationFactor, brokers.length),
  }))
  // With Ottla's default, a copy also gets more replicas when machines join.
  return new Map([...(await mostAccepted(destination, wanted))].filter(([, count]) => count > Number(setting.value)))
}

/**
 * Lowers each number until the controller accepts it. Only it knows which brokers share a machine or are cordoned. A
 * topic is left out if a policy forbids its number, or if only one replica is possible.
 */
async function mostAccepted(destination: Admin, wanted: readonly Original[]): Promise<Map<string, number>> {
  const counts = new Map<string, number>()
  for (let open = wanted; open.length > 0;) {
    const topics = open
      .filter(({ replicationFactor }) => replicationFactor > 1)
      .map((each) => ({ ...each, partitions: 1 }))
    const tried = await inRequests(topics, (part) => destination.createTopics(part, { validateOnly: true }))
    open = topics.flatMap(({ name, replicationFactor }, index) => {
      const { error } = tried[index]!
      if (error?.retriable === true) throw error
      if (error === undefined) counts.set(name, replicationFactor)
      return error?.code === "INVALID_REPLICATION_FACTOR" ? { name, replicationFactor: replicationFactor - 1 } : []
    })
  }
  return counts
}
