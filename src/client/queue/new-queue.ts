/** The steps before the first member of a group joins: the defaults of its isolation and of its start. */
import type { Admin } from "../admin/admin.js"
import { isNotFound } from "../admin/routing.js"
import type { Cluster } from "../cluster/cluster.js"
import { ClientError } from "../errors.js"
import { ensureGroupSettings, readGroupSettings } from "./group-settings.js"
import type { CheckedQueueConfig } from "./options.js"

const isolationSetting = "share.isolation.level"
export const resetSetting = "share.auto.offset.reset"

/** For brokers without definitions of queues. Errors: retriable ones of the admin client. */
export async function readCommittedIfNew(
  cluster: Cluster,
  admin: Admin,
  group: string,
  signal: AbortSignal,
): Promise<void> {
  const own = (await admin.describeConfigs([{ type: "group", name: group, keys: [isolationSetting] }], { signal }))[0]!
  if (own.error === undefined && own.configs[0]?.source === "group") return
  const { error } = (await admin.describeGroups([group], { signal }))[0]!
  if (error?.retriable === true) throw error
  if (!isNotFound(error)) return
  try {
    await ensureGroupSettings(cluster, admin, group, { [isolationSetting]: "read_committed" }, signal)
  } catch (failure) {
    if (!(failure instanceof ClientError) || failure.retriable) throw failure
    const line = `a new queue gets the records of aborted transactions, unless its ${isolationSetting} is read_committed`
    cluster.env.log.log("warn", line, { groupId: group, error: failure.code })
  }
}

/** False also if the setting may not be read. Errors: retriable ones of the admin client. */
export async function readsCommitted(
  admin: Admin,
  { group, settings }: CheckedQueueConfig,
  signal: AbortSignal,
): Promise<boolean> {
  try {
    const known =
      isolationSetting in settings ? settings : await readGroupSettings(admin, group, [isolationSetting], signal)
    return known[isolationSetting] === "read_committed"
  } catch (error) {
    if (error instanceof ClientError && !error.retriable) return false
    throw error
  }
}

/** A setting that may not be read counts as absent. Errors: retriable ones of the admin client. */
export async function hasOwnStart(admin: Admin, group: string, signal: AbortSignal): Promise<boolean> {
  const own = (await admin.describeConfigs([{ type: "group", name: group, keys: [resetSetting] }], { signal }))[0]!
  if (own.error?.retriable === true) throw own.error
  return own.error === undefined && own.configs[0]?.source === "group"
}

/** For brokers that have not stored the definition of the queue. Errors: those of the admin client. */
export function startAtFirstJob(cluster: Cluster, admin: Admin, group: string, signal: AbortSignal): Promise<void> {
  const advice =
    "Without it the queue would skip jobs. Allow DescribeConfigs on the group, and allow AlterConfigs or set it there"
  return ensureGroupSettings(cluster, admin, group, { [resetSetting]: "earliest" }, signal, advice)
}
