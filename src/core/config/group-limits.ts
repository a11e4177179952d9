/**
 * Checks the broker's settings for groups at its start, and settings of one group against the limits of the broker.
 *
 * Most checks compare two settings. The tables of this folder have the valid values of single settings.
 * `limitedGroupValue` changes a value outside the limits to the nearest limit. Source: Kafka's GroupCoordinatorConfig
 * and GroupConfig.
 */

/** The broker's settings by name. */
export interface GroupLimitValues {
  int(name: string): number
  list(name: string): readonly string[]
}

const protocols = ["consumer", "share", "streams"]

/** Settings of groups, with the names of their limits on the broker. Their default is `group.<name>`. */
const limits = new Map<string, { readonly min?: string; readonly max: string }>([
  ...protocols.flatMap((protocol) =>
    ["heartbeat.interval.ms", "session.timeout.ms", "assignment.interval.ms"].map((name) => {
      const names = { min: `group.${protocol}.min.${name}`, max: `group.${protocol}.max.${name}` }
      return [`${protocol}.${name}`, names] as const
    }),
  ),
  ...["record.lock.duration.ms", "delivery.count.limit", "partition.max.record.locks"].map(
    (name) => [`share.${name}`, { min: `group.share.min.${name}`, max: `group.share.max.${name}` }] as const,
  ),
  ["streams.num.standby.replicas", { max: "group.streams.max.standby.replicas" }],
])

/** Names of the broker's assignors, and of the corresponding classes in Kafka. */
const assignors: ReadonlyMap<string, string> = new Map([
  ["uniform", "uniform"],
  ["range", "range"],
  ["org.apache.kafka.coordinator.group.assignor.UniformAssignor", "uniform"],
  ["org.apache.kafka.coordinator.group.assignor.RangeAssignor", "range"],
])

/** The short name of an assignor. Undefined if there is none. */
export const assignorName = (text: string): string | undefined => assignors.get(text)

const shareAssignors = ["simple", "org.apache.kafka.coordinator.group.assignor.SimpleAssignor"]

const compressionCodecMax = 4

/** Returns sentences that name the setting to change. */
export function groupLimitErrors(config: GroupLimitValues): string[] {
  const errors: string[] = []
  const atMost = (small: string, large: string) => {
    if (config.int(small) > config.int(large))
      errors.push(`${small} is ${config.int(small)}, which is more than ${large} (${config.int(large)})`)
  }
  for (const [name, { min, max }] of limits) {
    if (min !== undefined) {
      atMost(min, max)
      atMost(min, `group.${name}`)
    }
    atMost(`group.${name}`, max)
  }
  for (const protocol of protocols) {
    const [heartbeat, session] = [`group.${protocol}.heartbeat.interval.ms`, `group.${protocol}.session.timeout.ms`]
    const [heartbeatMs, sessionMs] = [config.int(heartbeat), config.int(session)]
    if (heartbeatMs >= sessionMs)
      errors.push(`${heartbeat} is ${heartbeatMs}, which must be less than ${session} (${sessionMs})`)
  }
  for (const name of config.list("group.consumer.assignors")) {
    if (assignorName(name) === undefined)
      errors.push(`group.consumer.assignors: ${name} is unknown; use uniform or range`)
  }
  atMost("group.share.max.size", "group.share.max.share.sessions")
  const share = config.list("group.share.assignors")
  if (share.length !== 1 || !shareAssignors.includes(share[0]!))
    errors.push(`group.share.assignors: ${share.join(",")} is not supported; use simple`)
  if (!config.list("group.coordinator.rebalance.protocols").includes("classic"))
    errors.push("group.coordinator.rebalance.protocols must contain classic, which cannot be disabled")
  const codec = config.int("offsets.topic.compression.codec")
  if (codec < 0 || codec > compressionCodecMax)
    errors.push(`offsets.topic.compression.codec: ${codec} is unknown; use 0 (none) to ${compressionCodecMax} (zstd)`)
  return errors
}

/** Why a group cannot have this value. Undefined if it can. */
export function groupOverrideProblem(
  name: string,
  value: number,
  brokerNumber: (name: string) => number,
): string | undefined {
  const { min, max } = limits.get(name) ?? {}
  if (max === undefined) return undefined
  const highest = brokerNumber(max)
  if (min === undefined) return value > highest ? `${name} must be less than or equal to ${highest}` : undefined
  const lowest = brokerNumber(min)
  if (value < lowest || value > highest) return `${name} must be in the range ${lowest} to ${highest} inclusive.`
  return undefined
}

/** Why a group cannot have these values together. Undefined if it can. */
export function groupOverridesConflict(
  values: ReadonlyMap<string, string>,
  brokerNumber: (name: string) => number,
): string | undefined {
  const value = (name: string) => Number(values.get(name) ?? brokerNumber(`group.${name}`))
  for (const protocol of protocols) {
    const [heartbeat, session] = [`${protocol}.heartbeat.interval.ms`, `${protocol}.session.timeout.ms`]
    if (value(session) <= value(heartbeat)) return `${session} must be greater than ${heartbeat}`
  }
  return undefined
}

/**
 * The effective value for a group. It stays within the broker's limits if these have changed since the value was set.
 */
export function limitedGroupValue(name: string, value: number, brokerNumber: (name: string) => number): number {
  const { min, max } = limits.get(name) ?? {}
  if (max === undefined) return value
  return Math.min(Math.max(value, min === undefined ? value : brokerNumber(min)), brokerNumber(max))
}
