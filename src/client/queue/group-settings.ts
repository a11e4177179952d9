/**
 * Reads and changes the settings of a share group. Brokers apply them to all members, so a request of a member cannot
 * carry them.
 */
import { pause } from "../../core/env/waiting.js"
import { describeConfigs } from "../../core/protocol/messages/describe-configs.js"
import type { Admin } from "../admin/admin.js"
import type { Cluster } from "../cluster/cluster.js"
import { BrokerError, ClientError } from "../errors.js"

export type GroupSettings = Readonly<Record<string, string>>

const groupResource = 32
/** How long a member waits until all brokers know the settings. */
const spreadMsMax = 10_000

/** Errors: those of the admin client. */
export async function readGroupSettings(
  admin: Admin,
  group: string,
  keys: readonly string[],
  signal: AbortSignal,
): Promise<GroupSettings> {
  const [result] = await admin.describeConfigs([{ type: "group", name: group, keys }], { signal })
  if (result!.error !== undefined) throw result!.error
  return Object.fromEntries(result!.configs.map(({ name, value }) => [name, value ?? ""]))
}

/** Changes the settings that differ. `advice` is for a missing permission. Errors: those of the admin client. */
export async function ensureGroupSettings(
  cluster: Cluster,
  admin: Admin,
  group: string,
  wanted: GroupSettings,
  signal: AbortSignal,
  advice = "Allow DescribeConfigs and AlterConfigs on the group, or set it there and omit the option",
): Promise<void> {
  const keys = Object.keys(wanted)
  try {
    const present = await readGroupSettings(admin, group, keys, signal)
    const changes = keys
      .filter((name) => present[name] !== wanted[name])
      .map((name) => ({ name, value: wanted[name]! }))
    if (changes.length > 0) {
      const [result] = await admin.incrementalAlterConfigs([{ type: "group", name: group, changes }], { signal })
      if (result!.error !== undefined) throw result!.error
    }
  } catch (error) {
    if (!(error instanceof BrokerError) || error.retriable) throw error
    const what = `${keys.join(" and ")} cannot be set: ${error.message.replace(/\.$/, "")}`
    throw new ClientError(error.code, error.code.endsWith("AUTHORIZATION_FAILED") ? `${what}. ${advice}` : what, false)
  }
  // A leader that does not know `share.auto.offset.reset` yet would skip the existing records for ever.
  await Promise.all(cluster.brokerIds.map((nodeId) => knownTo(cluster, nodeId, group, wanted, signal)))
}

async function knownTo(cluster: Cluster, nodeId: number, group: string, wanted: GroupSettings, signal: AbortSignal) {
  const { clock, timers } = cluster.env
  const configurationKeys = Object.keys(wanted)
  const request = {
    resources: [{ resourceType: groupResource, resourceName: group, configurationKeys }],
    includeSynonyms: false,
    includeDocumentation: false,
  }
  const endMs = clock.monotonicMs() + spreadMsMax
  while (!signal.aborted && clock.monotonicMs() < endMs && cluster.addressOf(nodeId) !== undefined) {
    const answer = await cluster.ask(nodeId, describeConfigs, request, spreadMsMax, "admin").catch(() => undefined)
    if (answer === undefined) cluster.refresh()
    const known = answer?.results[0]?.configs.filter(({ name, value }) => wanted[name] === value)
    if (known?.length === configurationKeys.length) return
    await pause(timers, cluster.options.retryBackoffMs)
  }
}
