/** The steps before the first member of a group joins: the defaults of its isolation and of its start. */
import type { Admin } from "../admin/admin.js"
import type { Cluster } from "../cluster/cluster.js"
import { ClientError } from "../errors.js"
import { ensureGroupSettings, readGroupSettings } from "./group-settings.js"
import type { CheckedQueueConfig } from "./options.js"

const isolationSetting = "share.isolation.level"
export const resetSetting = "share.auto.offset.reset"

const adviceFor = (harm: string): string =>
  `Without it the queue would ${harm}. Allow DescribeConfigs on the group, and allow AlterConfigs or set it there`

/** For brokers that have not stored the definition of the queue. Errors: those of the admin client. */
export async function readCommitted(cluster: Cluster, admin: Admin, group: string, signal: AbortSignal): Promise<void> {
  if (await hasOwn(admin, group, isolationSetting, signal)) return
  const advice = adviceFor("get the records of aborted transactions")
  await ensureGroupSettings(cluster, admin, group, { [isolationSetting]: "read_committed" }, signal, advice)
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
export async function hasOwn(admin: Admin, group: string, setting: string, signal: AbortSignal): Promise<boolean> {
  const own = (await admin.describeConfigs([{ type: "group", name: group, keys: [setting] }], { signal }))[0]!
  if (own.error?.retriable === true) throw own.error
  return own.error === undefined && own.configs[0]?.source === "group"
}

/** For brokers that have not stored the definition of the queue. Errors: those of the admin client. */
export function startAtFirstJob(cluster: Cluster, admin: Admin, group: string, signal: AbortSignal): Promise<void> {
  return ensureGroupSettings(cluster, admin, group, { [resetSetting]: "earliest" }, signal, adviceFor("skip jobs"))
}
