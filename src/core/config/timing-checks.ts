/**
 * Checks that times in the settings fit each other, for example that a broker's session is longer than the time between
 * heartbeats. Source: KafkaConfig.validateValues; Ottla's own rules for brokers and controllers.
 */
interface Numbers {
  int(name: string): number
  long(name: string): number
}

interface Pair {
  /** Must not exceed `limit`, or must be less than it with `isBelow`. */
  readonly name: string
  readonly limit: string
  readonly isBelow?: true
  readonly otherwise: string
}

const pairs: readonly Pair[] = [
  {
    name: "broker.heartbeat.interval.ms",
    limit: "broker.session.timeout.ms",
    isBelow: true,
    otherwise: "otherwise a broker would be fenced between two heartbeats",
  },
  {
    name: "replica.fetch.wait.max.ms",
    limit: "replica.socket.timeout.ms",
    otherwise: "otherwise followers would give up requests that the leader still holds",
  },
  {
    name: "replica.fetch.wait.max.ms",
    limit: "replica.lag.time.max.ms",
    otherwise: "otherwise followers of idle partitions would leave the in-sync replicas",
  },
]

export const unreachableTimeout = "ottla.broker.unreachable.timeout.ms"
/** The last part of this time, in which the controller tries to connect to the broker. */
export const probingShare = 1 / 3

/** The shortest silence after which the controller may fence a running broker. */
function fencedAfterMs(config: Numbers): number {
  const sessionMs = config.int("broker.session.timeout.ms")
  return Math.min(sessionMs, config.int(unreachableTimeout) || sessionMs)
}

/** The shortest silence of the active controller after which its successor may fence the broker on the same node. */
export function successorFencesAfterMs(config: Numbers): number {
  const electionMs = Math.min(config.int("controller.quorum.fetch.timeout.ms"), config.int("broker.session.timeout.ms"))
  return Math.max(fencedAfterMs(config), electionMs)
}

/** One sentence for each violated rule, with both names. */
export const timingErrors = (config: Numbers): string[] => [...pairErrors(config), ...unreachableErrors(config)]

function unreachableErrors(config: Numbers): string[] {
  const [timeoutMs, intervalMs] = [config.int(unreachableTimeout), config.int("broker.heartbeat.interval.ms")]
  const leastMs = Math.round(intervalMs / (1 - probingShare))
  if (timeoutMs === 0 || timeoutMs > leastMs) return []
  return [
    `${unreachableTimeout} (${timeoutMs}) must be 0 or more than ${leastMs}, because broker.heartbeat.interval.ms is ${intervalMs}: otherwise the controller would suspect a broker between two heartbeats`,
  ]
}

function pairErrors(config: Numbers): string[] {
  return pairs.flatMap(({ name, limit, isBelow, otherwise }) => {
    const [value, most] = [config.long(name), config.long(limit)]
    if (isBelow === true ? value < most : value <= most) return []
    return `${name} (${value}) must ${isBelow === true ? "be less than" : "not exceed"} ${limit} (${most}): ${otherwise}`
  })
}
