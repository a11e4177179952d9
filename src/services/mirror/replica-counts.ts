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
 * destination sets a number, a copy gets as many replicas as its original, or one on each broker.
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
  const replicated = originals.filter(({ replicationFactor }) => replicationFactor > 1)
  const topics = replicated.map(({ name, replicationFactor }) => ({
    name,
    partitions: 1,
    replicationFactor: Math.min(replicationFactor, brokers.length),
  }))
  // A policy or a cordoned broker can forbid the number.
  const tried = await inRequests(topics, (part) => destination.createTopics(part, { validateOnly: true }))
  for (const { error } of tried) if (error?.retriable === true) throw error
  const possible = topics.filter((_, index) => tried[index]!.error === undefined)
  return new Map(possible.map(({ name, replicationFactor }) => [name, replicationFactor]))
}
