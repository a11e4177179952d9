/** The loggers of kafkajs, with levels and namespaces. Programs can replace the output with a `logCreator`. */
import type { Clock } from "../../core/env/env.js"
import { logLevel } from "./constants.js"
import { contentOf } from "./errors.js"

export interface LoggerEntryContent {
  readonly timestamp: string
  readonly message: string
  readonly [key: string]: unknown
}

export interface LogEntry {
  readonly namespace: string
  readonly level: logLevel
  readonly label: string
  readonly log: LoggerEntryContent
}

export type logCreator = (level: logLevel) => (entry: LogEntry) => void

export interface Logger {
  info(message: string, extra?: object): void
  error(message: string, extra?: object): void
  warn(message: string, extra?: object): void
  debug(message: string, extra?: object): void
  namespace(namespace: string, level?: logLevel): Logger
  setLogLevel(level: logLevel): void
}

export interface LoggerParts {
  readonly clock: Pick<Clock, "wallMs">
  readonly write: (entry: LogEntry) => void
  /** The level that all loggers of one `Kafka` object share. */
  readonly shared: { level: logLevel }
}

/** The level of a name such as "info" or "DEBUG". Undefined: there is no such level. */
export const levelNamed = (name: string): logLevel | undefined =>
  Object.entries(logLevel).find(([key, value]) => key === name.toUpperCase() && typeof value === "number")?.[1] as
    | logLevel
    | undefined

/** Logs an error or another value that a function of the program has thrown. */
export function logThrown(logger: Logger, what: string, thrown: unknown, extra: object = {}): void {
  const { stack } = (thrown ?? {}) as { readonly stack?: unknown }
  logger.error(`${what}: ${contentOf(thrown)}`, { ...extra, stack, error: thrown })
}

/** An entry as the line of JSON that kafkajs writes. A field that JSON cannot represent is written as text. */
export function lineOf({ namespace, label, log }: LogEntry): string {
  const fields = Object.entries(log).map(([name, value]) => {
    try {
      JSON.stringify(value)
      return [name, value]
    } catch {
      return [name, contentOf(value)]
    }
  })
  const message = namespace === "" ? log.message : `[${namespace}] ${log.message}`
  return JSON.stringify({ level: label, ...Object.fromEntries(fields), message })
}

export function createLogger(parts: LoggerParts, namespace = "", own?: logLevel): Logger {
  let level = own
  const log =
    (at: logLevel) =>
    (message: string, extra: object = {}) => {
      if (at > (level ?? parts.shared.level)) return
      const timestamp = new Date(parts.clock.wallMs()).toISOString()
      parts.write({
        namespace,
        level: at,
        label: logLevel[at],
        log: { timestamp, logger: "kafkajs", message, ...extra },
      })
    }
  return {
    info: log(logLevel.INFO),
    error: log(logLevel.ERROR),
    warn: log(logLevel.WARN),
    debug: log(logLevel.DEBUG),
    namespace: (name, its) => createLogger(parts, name, its),
    setLogLevel: (wanted) => {
      if (namespace === "") parts.shared.level = wanted
      else level = wanted
    },
  }
}
