/**
 * Translates between the names of options in the manual and those of the releases 0.1 and 0.2, which keep working.
 *
 * The code behind the public functions reads the released names, because their durations are plain milliseconds. The
 * interfaces here give them to the types of the options.
 */
import { type Duration, durationMs } from "./duration.js"
import { ConfigError } from "../errors.js"

const timeout = { timeout: "timeoutMs" } as const
const maxBlock = { maxBlock: "maxBlockMs" } as const
const client = {
  requestTimeout: "requestTimeoutMs",
  metadataMaxAge: "metadataMaxAgeMs",
  retryBackoff: "retryBackoffMs",
  maxRetryBackoff: "retryBackoffMaxMs",
} as const
const producer = { ...maxBlock, linger: "lingerMs", deliveryTimeout: "deliveryTimeoutMs" } as const
const consumer = { ...maxBlock, maxWait: "maxWaitMs" } as const
const testDriver = {
  group: "applicationId",
  timeout: "functionTimeoutMs",
  idleTimeout: "idleTimeoutMs",
  maxFuture: "futureMsMax",
} as const

/** For each kind of options: the released names by their present ones. All but `group` are durations. */
export const releasedNames = {
  client,
  producer,
  "transactional producer": { ...producer, transactionTimeout: "transactionTimeoutMs" },
  "call of process": { commitInterval: "commitIntervalMs" },
  consumer,
  "consumer of a group": {
    ...consumer,
    group: "groupId",
    autoCommitInterval: "autoCommitIntervalMs",
    sessionTimeout: "sessionTimeoutMs",
    heartbeatInterval: "heartbeatIntervalMs",
    maxPollInterval: "maxPollIntervalMs",
    rebalanceTimeout: "rebalanceTimeoutMs",
  },
  retry: { delay: "delayMs", maxDelay: "delayMaxMs" },
  queue: maxBlock,
  "run of a queue": { ...timeout, stopTimeout: "stopTimeoutMs" },
  admin: timeout,
  "schema registry": timeout,
  call: timeout,
  "test driver": testDriver,
  "stream application": {
    ...client,
    ...testDriver,
    commitInterval: "commitIntervalMs",
    sessionTimeout: "sessionTimeoutMs",
    maxTaskIdle: "maxTaskIdleMs",
    taskTimeout: "taskTimeoutMs",
    stateCleanupDelay: "stateCleanupDelayMs",
  },
} as const satisfies Record<string, Record<string, string>>

/** The name of any option that only earlier releases document. */
export type ReleasedName = `${string}Ms` | "futureMsMax" | "groupId" | "applicationId"

/** Returns the options with the released names, and durations as numbers. A present name wins. Errors: ConfigError. */
export function withReleasedNames<T extends object>(kind: keyof typeof releasedNames, given: T): T {
  let options = given as Record<string, unknown>
  for (const [name, released] of Object.entries(releasedNames[kind])) {
    const value = options[name]
    if (name === "group" && value !== undefined && (options[released] ?? value) !== value)
      throw new ConfigError(`${released}: it is the earlier name of group. Give only group`)
    if (name !== "group" && typeof options[released] === "string")
      throw new ConfigError(`${released}: this option takes a number of milliseconds. For a text, use ${name}`)
    if (value === undefined) continue
    options = { ...options, [released]: name === "group" ? value : durationOption(name, value as Duration) }
    delete options[name]
  }
  return options as T
}

/** Returns whole milliseconds. The caller checks the range of a number, which may be infinite. Errors: ConfigError. */
export function durationOption(name: string, value: Duration): number {
  if (typeof value === "number") return value
  try {
    return Math.round(durationMs(String(value)))
  } catch (error) {
    throw new ConfigError(`${name}: ${(error as Error).message}`)
  }
}

export interface ReleasedClientOptions {
  /** @deprecated Use `requestTimeout`. */
  readonly requestTimeoutMs?: number
  /** @deprecated Use `metadataMaxAge`. */
  readonly metadataMaxAgeMs?: number
  /** @deprecated Use `retryBackoff`. */
  readonly retryBackoffMs?: number
  /** @deprecated Use `maxRetryBackoff`. */
  readonly retryBackoffMaxMs?: number
}

export interface ReleasedProducerOptions {
  /** @deprecated Use `linger`. */
  readonly lingerMs?: number
  /** @deprecated Use `deliveryTimeout`. */
  readonly deliveryTimeoutMs?: number
  /** @deprecated Use `maxBlock`. */
  readonly maxBlockMs?: number
}

export interface ReleasedTransactionOptions {
  /** @deprecated Use `transactionTimeout`. */
  readonly transactionTimeoutMs?: number
}

export interface ReleasedConsumerOptions {
  /** @deprecated Use `maxWait`. */
  readonly maxWaitMs?: number
  /** @deprecated Use `maxBlock`. */
  readonly maxBlockMs?: number
}

export interface ReleasedMemberOptions {
  /** @deprecated Use `autoCommitInterval`. */
  readonly autoCommitIntervalMs?: number
  /** @deprecated Use `sessionTimeout`. */
  readonly sessionTimeoutMs?: number
  /** @deprecated Use `heartbeatInterval`. */
  readonly heartbeatIntervalMs?: number
  /** @deprecated Use `maxPollInterval`. */
  readonly maxPollIntervalMs?: number
  /** @deprecated Use `rebalanceTimeout`. */
  readonly rebalanceTimeoutMs?: number
}

export interface ReleasedTimeout {
  /** @deprecated Use `timeout`. */
  readonly timeoutMs?: number
}

export interface ReleasedRetryOptions {
  /** @deprecated Use `delay`. */
  readonly delayMs?: number
  /** @deprecated Use `maxDelay`. */
  readonly delayMaxMs?: number
}

export interface ReleasedProcessOptions {
  /** @deprecated Use `commitInterval`. */
  readonly commitIntervalMs?: number
}

export interface ReleasedOptionalTimeout {
  /** @deprecated Use `timeout`. */
  readonly timeoutMs?: number | undefined
}

export interface ReleasedDriverOptions {
  /** @deprecated Use `group`. */
  readonly applicationId?: string | undefined
  /** @deprecated Use `timeout`. */
  readonly functionTimeoutMs?: number | undefined
  /** @deprecated Use `idleTimeout`. */
  readonly idleTimeoutMs?: number | undefined
  /** @deprecated Use `maxFuture`. */
  readonly futureMsMax?: number | undefined
}

export interface ReleasedQueueOptions {
  /** @deprecated Use `maxBlock`. */
  readonly maxBlockMs?: number
}

export interface ReleasedQueueRunOptions {
  /** @deprecated Use `timeout`. */
  readonly timeoutMs?: number | undefined
  /** @deprecated Use `stopTimeout`. */
  readonly stopTimeoutMs?: number | undefined
}

export interface ReleasedStreamsOptions {
  /** @deprecated Use `commitInterval`. */
  readonly commitIntervalMs?: number
  /** @deprecated Use `sessionTimeout`. */
  readonly sessionTimeoutMs?: number
  /** @deprecated Use `maxTaskIdle`. */
  readonly maxTaskIdleMs?: number
  /** @deprecated Use `taskTimeout`. */
  readonly taskTimeoutMs?: number
  /** @deprecated Use `stateCleanupDelay`. */
  readonly stateCleanupDelayMs?: number
  /** @deprecated Use `timeout`. */
  readonly functionTimeoutMs?: number
  /** @deprecated Use `idleTimeout`. */
  readonly idleTimeoutMs?: number
  /** @deprecated Use `maxFuture`. */
  readonly futureMsMax?: number
}
