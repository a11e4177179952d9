/** Turns the settings of a node, or the flags of `ottla query-service`, into options of the query service. */
import { resolve } from "node:path"
import { isValidTopicName } from "../../../core/base/ids.js"
import type { ServerConfig } from "../../../core/config/server-config.js"
import { secretLengthMin, type ServiceOptions } from "../../../services/query/service/options.js"
import { UsageError } from "../../command/errors.js"
import type { GatewayStartOptions } from "../gateway-start.js"
import type { HttpTask } from "../http-thread/thread.js"
import { processLauncher } from "./processes.js"
import { stateDirectory } from "./state-directory.js"

export interface QueryServiceFlags extends GatewayStartOptions {
  readonly stateDir?: string
  readonly state: "memory" | "disk"
  readonly maxQueries: number
  readonly queryMemory: number
  readonly tableMemory: number
  readonly deadLetterTopic?: string
}

export const optionsOfNode = (config: ServerConfig, task: () => HttpTask): ServiceOptions => ({
  secret: config.string("ottla.query.secret") || undefined,
  queriesMax: config.int("ottla.query.count.max"),
  tableBytesMax: config.long("ottla.query.tables.bytes"),
  launcher: processLauncher(() => ({
    access: { node: { ...task(), history: undefined } },
    log: task().log,
    directory: stateDirectory(config.string("ottla.query.state.dir") ?? undefined, resolve(config.logDirs[0]!)),
    memoryBytes: config.long("ottla.query.memory.bytes"),
    schemasTopic: config.string("ottla.registry.topic") ?? undefined,
  })),
})

/** `url` is where the instance listens. Errors: UsageError. */
export function optionsOfFlags(flags: QueryServiceFlags, url: string, hasSecurity: boolean): ServiceOptions {
  const { state, stateDir, deadLetterTopic } = flags
  const secret = process.env.OTTLA_QUERY_SECRET || undefined
  if (hasSecurity && (secret?.length ?? 0) < secretLengthMin)
    throw new UsageError(
      `with security, set OTTLA_QUERY_SECRET to at least ${secretLengthMin} characters, the same for all instances`,
    )
  if (state === "disk" && stateDir === undefined) throw new UsageError("--state disk needs --state-dir")
  if (deadLetterTopic !== undefined && !isValidTopicName(deadLetterTopic))
    throw new UsageError(`--dead-letter-topic ${deadLetterTopic} is not the name of a topic`)
  const launcher = processLauncher(() => ({
    access: { flags },
    log: { json: flags.log === "json" },
    directory: stateDirectory(stateDir, url),
    memoryBytes: flags.queryMemory,
    state,
    deadLetterTopic,
  }))
  return { secret, queriesMax: flags.maxQueries, tableBytesMax: flags.tableMemory, launcher }
}
