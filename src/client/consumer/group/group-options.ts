/**
 * Checks the options of a consumer with `group` and adds the defaults.
 *
 * Errors: ConfigError, which names the option.
 */
import { classicAssignorNamed, classicAssignorNames } from "../../../core/assignment/classic-assignors.js"
import { ConfigError } from "../../errors.js"
import { type ConsumerGroupConfig, durationOption, numberOption, type Reset } from "../../options/options.js"
import type { ReaderOptions } from "../record-reader.js"
import { defaultAssignors } from "./default-assignors.js"
import { builtIn, type GroupAssignor } from "./group-assignor.js"
import type { GroupConsumerOptions } from "./group-consumer.js"
import { optionMs } from "../../options/duration.js"

/** The key of an option that only the API of kafkajs uses. It is not exported from the package. */
export const ownAssignors: unique symbol = Symbol("ownAssignors")
/** Another such key, for the HTTP API. */
export const ownMembership: unique symbol = Symbol("ownMembership")

export type InternalGroupConfig = ConsumerGroupConfig & {
  /** Replaces `assignors`. Such a member may have no topics, as in kafkajs. */
  readonly [ownAssignors]?: readonly GroupAssignor[]
  readonly [ownMembership]?: GroupConsumerOptions["membership"]
}

export function groupConsumerOptions(
  config: InternalGroupConfig,
  reading: ReaderOptions & { readonly from: Reset },
): GroupConsumerOptions {
  const { group: groupId, topics = [], groupInstanceId, autoCommit = true } = config
  if (typeof groupId !== "string" || groupId === "") throw new ConfigError("group: the name of the group is empty")
  if ("partitions" in config && config.partitions !== undefined)
    throw new ConfigError(
      "partitions: a consumer with a group reads whole topics. Use topics, or omit group to read single partitions",
    )
  if (topics.length === 0 && config[ownAssignors] === undefined)
    throw new ConfigError("topics: name at least one topic")
  // Neither start is right for all: skipped records are missed, and the work for old ones may be done already.
  if (config.from === undefined && config.until === undefined)
    throw new ConfigError(
      'from: say where the group starts in a partition without a commit. "earliest" reads the stored records, and "latest" skips them',
    )
  if (groupInstanceId === "")
    throw new ConfigError("groupInstanceId: it is empty. Omit it, or use a different one for each member")
  const sessionTimeoutMs = durationOption("sessionTimeout", config.sessionTimeout, 45_000, 1)
  const heartbeatMsDefault = Math.min(3_000, Math.ceil(sessionTimeoutMs / 3))
  const heartbeatIntervalMs = numberOption(
    "heartbeatInterval",
    optionMs("heartbeatInterval", config.heartbeatInterval ?? heartbeatMsDefault),
    heartbeatMsDefault,
    1,
    sessionTimeoutMs - 1,
  )
  const maxPollIntervalMs = durationOption("maxPollInterval", config.maxPollInterval, 300_000, 1)
  const autoCommitIntervalMs = Math.max(1, durationOption("autoCommitInterval", config.autoCommitInterval, 5_000))
  return {
    ...reading,
    groupId,
    topics: [...new Set(topics)],
    instanceId: groupInstanceId ?? null,
    sessionTimeoutMs,
    heartbeatIntervalMs,
    maxPollIntervalMs,
    rebalanceTimeoutMs: durationOption("rebalanceTimeout", config.rebalanceTimeout, maxPollIntervalMs, 1),
    autoCommitIntervalMs: autoCommit ? autoCommitIntervalMs : undefined,
    commitsWhenIdle: autoCommit && config.autoCommitInterval === undefined,
    // Kafka's tools read as Java's consumer does.
    mayRefuseDelays: config.ignoreDelays !== true && reading.resetsAsKafka !== true,
    protocol: protocolOf(config, groupId),
    membership: config[ownMembership],
  }
}

function protocolOf(config: InternalGroupConfig, groupId: string): GroupConsumerOptions["protocol"] {
  const own = config[ownAssignors]
  if (own !== undefined) return { name: "classic", assignors: own }
  const { groupProtocol = "classic", assignors, groupRemoteAssignor } = config
  if (groupProtocol === "consumer") {
    if (assignors !== undefined)
      throw new ConfigError(
        'assignors: with groupProtocol "consumer" the broker assigns partitions. Use groupRemoteAssignor',
      )
    return { name: "consumer", serverAssignor: groupRemoteAssignor ?? null }
  }
  if (groupProtocol !== "classic")
    throw new ConfigError(`groupProtocol: "${String(groupProtocol)}" is neither "classic" nor "consumer"`)
  if (groupRemoteAssignor !== undefined)
    throw new ConfigError(
      'groupRemoteAssignor: the broker assigns partitions only with groupProtocol "consumer". Use assignors',
    )
  if (assignors === undefined || assignors === null) return { name: "classic", assignors: defaultAssignors(groupId) }
  if (assignors.length === 0)
    throw new ConfigError(`assignors: name at least one of ${classicAssignorNames.join(", ")}`)
  return {
    name: "classic",
    assignors: assignors.map((name) => {
      const assignor = classicAssignorNamed(name)
      if (assignor === undefined)
        throw new ConfigError(`assignors: "${name}" is not one of ${classicAssignorNames.join(", ")}`)
      return builtIn(assignor)
    }),
  }
}
