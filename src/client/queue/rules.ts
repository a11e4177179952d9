/** Turns the options with the rules of a queue into settings of the group, and checks them against the cluster. */
import { inspect } from "node:util"
import { isRetryTopic } from "../../core/config/letter-topics.js"
import { hasLimit, limitNeeds, queueRulesOf, ruleSettings } from "../../core/config/queue-rules.js"
import type { Admin } from "../admin/admin.js"
import { brokerCapabilities } from "../cluster/capabilities.js"
import type { Cluster } from "../cluster/cluster.js"
import { ClientError, ConfigError } from "../errors.js"
import { type GroupSettings, readGroupSettings } from "./group-settings.js"
import type { CheckedQueueConfig, QueueConfig, QueueLimit } from "./options.js"
import { type OptionNames, refuseUnknownOptions } from "../options/unknown-options.js"
import { optionMs } from "../options/duration.js"

const limitOptionNames: OptionNames<QueueLimit> = { jobs: true, per: true, concurrency: true }

const perMsMax = 86_400_000
const countMax = 2 ** 31 - 1

function limitSettings(limit: QueueLimit): GroupSettings {
  refuseUnknownOptions("a limit", limit, limitOptionNames)
  const { jobs, per, concurrency } = limit
  for (const [name, count] of Object.entries({ jobs, concurrency }))
    if (count !== undefined && !(Number.isInteger(count) && count >= 1 && count <= countMax))
      throw new ConfigError(`limit.${name}: ${inspect(count)} is not a whole number from 1 to ${countMax}`)
  if ((jobs === undefined) !== (per === undefined))
    throw new ConfigError(
      'limit: jobs and per belong together, as in { jobs: 10, per: "1s" }. For jobs at once, use concurrency',
    )
  const perMs = Math.ceil(optionMs("limit.per", per ?? 1000))
  if (!(perMs >= 1 && perMs <= perMsMax)) throw new ConfigError(`limit.per: ${per} is not between 1 ms and a day`)
  return {
    [ruleSettings.jobs]: `${jobs ?? 0}`,
    [ruleSettings.perMs]: `${perMs}`,
    [ruleSettings.concurrency]: `${concurrency ?? 0}`,
  }
}

/** Errors: ConfigError. */
export function ruleOptions({ unique, limit, priorities, results, isolationLevel }: QueueConfig): GroupSettings {
  if (unique !== undefined && unique !== false && unique !== "first" && unique !== "last")
    throw new ConfigError(`unique: ${inspect(unique)} is neither "first", "last" nor false`)
  if (unique && isolationLevel === "read_uncommitted")
    throw new ConfigError('unique: it needs the isolation level "read_committed"')
  if (priorities !== undefined && typeof priorities !== "boolean")
    throw new ConfigError(`priorities: ${inspect(priorities)} is neither true nor false`)
  if (results && !unique)
    throw new ConfigError('results: the key is the id of a job, so it needs unique: "first" or unique: "last"')
  return {
    ...(priorities !== undefined && { [ruleSettings.hasPriorities]: `${priorities}` }),
    ...(results !== undefined && { [ruleSettings.hasResults]: `${results !== false}` }),
    ...(unique !== undefined && { [ruleSettings.unique]: unique || "none" }),
    ...(limit !== undefined && limitSettings(limit === false ? {} : limit)),
  }
}

export const setsRules = (settings: GroupSettings): boolean =>
  Object.values(ruleSettings).some((name) => name in settings)

/** Errors: ClientError. */
export async function refuseOtherBrokers(cluster: Cluster, what: string): Promise<void> {
  if ((await brokerCapabilities(cluster)).isOttla) return
  throw new ClientError("UNSUPPORTED_VERSION", `${what}: the brokers must be Ottla's`, false)
}

/** Call it before the settings are stored. Errors: ConfigError; those of the admin client. */
export async function checkRules(
  cluster: Cluster,
  admin: Admin,
  { group, topics, settings }: CheckedQueueConfig,
  signal: AbortSignal,
): Promise<void> {
  await refuseOtherBrokers(cluster, "the options unique, limit, priorities and results of a queue")
  if (!hasLimit(queueRulesOf((name) => settings[name]))) return
  const [earlier = ""] = Object.values(await readGroupSettings(admin, group, ["ottla.queue.topics"], signal))
  const all = new Set([...earlier.split(","), ...topics].filter((name) => name !== "" && !isRetryTopic(group, name)))
  // The brokers serve the first topic, also if another worker has added one.
  if (topics.some((each) => each !== [...all][0]))
    throw new ConfigError(
      `limit: ${limitNeeds}, but the group ${group} has ${[...all].join(" and ")}. Give each topic its own group`,
    )
  const name = topics[0]!
  let found = (await admin.describeTopics([name], { signal }))[0]!
  // The brokers' default may be several partitions.
  if (found.error?.code === "UNKNOWN_TOPIC_OR_PARTITION" && cluster.options.allowAutoTopicCreation) {
    await admin.createTopics([{ name, partitions: 1 }], { signal })
    found = (await admin.describeTopics([name], { signal }))[0]!
  }
  if (found.error === undefined && found.partitions.length > 1)
    throw new ConfigError(`limit: ${limitNeeds}, but ${name} has ${found.partitions.length} partitions`)
}

/** For a worker that has got a job with a priority or a tenant. Returns the line if it has logged one. */
export async function warnUnlessPriorities(
  { env }: Cluster,
  admin: Admin,
  { group, settings }: CheckedQueueConfig,
  signal: AbortSignal,
): Promise<string[]> {
  const name = ruleSettings.hasPriorities
  const known: GroupSettings =
    name in settings ? settings : await readGroupSettings(admin, group, [name], signal).catch(() => ({}))
  if (known[name]?.toLowerCase() === "true" || signal.aborted) return []
  const line = `the queue ${group} ignores the priority and the tenant of its jobs. Give its workers priorities: true, which needs Ottla's brokers`
  env.log.log("warn", line, { groupId: group })
  return [line]
}
