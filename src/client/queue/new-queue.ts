/** The steps before the first member of a group joins: the default of its isolation, and a warning about its start. */
import type { Admin } from "../admin/admin.js"
import { isNotFound } from "../admin/routing.js"
import type { Cluster } from "../cluster/cluster.js"
import { ClientError } from "../errors.js"
import { ensureGroupSettings, readGroupSettings } from "./group-settings.js"
import type { CheckedQueueConfig } from "./options.js"
import { existingRecords, warningStepMs } from "../skipped-records.js"

const isolationSetting = "share.isolation.level"
const resetSetting = "share.auto.offset.reset"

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

/** Returns the lines that it has logged. Says nothing if the brokers do not respond in time. */
export async function warnOfSkippedRecords(
  { env }: Cluster,
  admin: Admin,
  { group, topics, settings }: CheckedQueueConfig,
  signal: AbortSignal,
): Promise<string[]> {
  const lines: string[] = []
  if (settings[resetSetting] === "earliest") return lines
  const call = { signal, timeout: warningStepMs }
  try {
    const own = (await admin.describeConfigs([{ type: "group", name: group, keys: [resetSetting] }], call))[0]!
    if (own.error !== undefined || own.configs[0]?.value !== "latest") return lines
    const offsets = await admin.listShareGroupOffsets(group, call)
    const started = new Set(offsets.filter(({ offset }) => offset >= 0n).map(({ topic }) => topic))
    const unread = await admin.describeTopics(
      topics.filter((topic) => !started.has(topic)),
      call,
    )
    const partitions = unread.flatMap((each) =>
      each.error === undefined ? each.partitions.map(({ partition }) => ({ topic: each.name, partition })) : [],
    )
    for (const [topic, count] of await existingRecords(admin, partitions, call)) {
      const what = `the queue ${group} starts at the end of ${topic} and skips its existing records (up to ${count})`
      const advice = `A new queue reads them with from: "earliest". To read them now, stop the workers and run \`ottla group seek ${group} --topic ${topic} --to earliest\``
      lines.push(`${what}. ${advice}`)
      env.log.log("warn", lines.at(-1)!, { groupId: group, topic })
    }
  } catch (error) {
    if (!(error instanceof ClientError)) throw error
  }
  return lines
}
