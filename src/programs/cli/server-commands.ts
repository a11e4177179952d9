/** Declares the commands that run a node: `ottla server start` and `ottla dev`. */
import { buildRouteMap, type FlagParametersForType } from "@stricli/core"
import type { LogLevel } from "../../core/env/env.js"
import { type Context, defineCommand } from "./define-command.js"
import type { DevFlags } from "../server/dev.js"
import { UsageError } from "../command/errors.js"
import type { Io } from "../command/io.js"
import { wholeNumber } from "./units.js"
import { brokerCountAdvice, parseBrokerCount } from "../../core/config/node-brokers.js"

interface StartFlags {
  readonly config?: string
  readonly brokers?: number | "auto"
  readonly set?: readonly string[]
  readonly insecure: boolean
  readonly log: "text" | "json"
  readonly logLevel: LogLevel
}

function brokerCount(text: string): number | "auto" {
  const count = parseBrokerCount(text)
  if (count === undefined) throw new UsageError(`--brokers ${text}: ${brokerCountAdvice}`)
  return count
}

const startFlags: FlagParametersForType<StartFlags, Context> = {
  config: {
    kind: "parsed",
    parse: String,
    brief: "A server.properties file",
    optional: true,
    placeholder: "file",
  },
  brokers: {
    kind: "parsed",
    parse: brokerCount,
    brief: "Number of brokers of this node, or auto for one per core; sets ottla.node.brokers, whose default is 1",
    optional: true,
    placeholder: "count",
  },
  set: {
    kind: "parsed",
    parse: String,
    brief: "A setting such as listeners=PLAINTEXT://127.0.0.1:9093; may be given several times",
    variadic: true,
    optional: true,
    placeholder: "name=value",
  },
  insecure: {
    kind: "boolean",
    brief: "Allow addresses that other machines can reach, although there is no authentication",
    default: false,
  },
  log: { kind: "enum", values: ["text", "json"], brief: "Format of the log on standard error", default: "text" },
  logLevel: {
    kind: "enum",
    values: ["debug", "info", "warn", "error"],
    brief: "Lowest level that is logged",
    default: "info",
  },
}

const serverStart = defineCommand({
  docs: {
    brief: "Run a broker",
    fullDescription:
      "Runs a broker in the foreground. Settings have Kafka's names and come from --config (a server.properties file) and --set, which has priority. Without settings it listens on 127.0.0.1:9092 and keeps its data in ./data. SIGINT, SIGTERM and SIGHUP stop it cleanly.\nExample: ottla server start --config server.properties --set log.dirs=/var/lib/ottla",
  },
  parameters: { flags: startFlags },
  loader: async () => {
    const { startServer } = await import("../server/server-start.js")
    return (_io: Io, flags: StartFlags) => startServer(flags)
  },
})

const serverContainer = defineCommand<StartFlags>({
  docs: {
    brief: "Run a broker with the variables of a container",
    fullDescription:
      "Like `server start`, with the rules of the image apache/kafka: settings also come from KAFKA_* variables, CLUSTER_ID and /mnt/shared/config/server.properties. Listeners without authentication are served to other machines, with a warning; the HTTP API still needs --insecure for that.\nExample: ottla server container --log json",
  },
  parameters: { flags: startFlags },
  loader: async () => {
    const { startContainer } = await import("../server/container/container-start.js")
    return (_io: Io, flags: StartFlags) => startContainer(flags)
  },
})

const devCommand = defineCommand({
  docs: {
    brief: "Run a broker for development",
    fullDescription:
      "Like `server start`, and creates topics. A reloaded consumer does not wait for its old session.\nExample: ottla dev --topic orders:6 --topic payments",
  },
  parameters: {
    flags: {
      port: { kind: "parsed", parse: wholeNumber("--port", 1, 65535), brief: "Port of the broker", default: "9092" },
      data: {
        kind: "parsed",
        parse: String,
        brief: "Directory of the data",
        default: "./data",
        placeholder: "directory",
      },
      topic: {
        kind: "parsed",
        parse: (text: string) => import("../server/dev.js").then(({ parseSeededTopic }) => parseSeededTopic(text)),
        brief: "Topic to create, as name or name:partitions; may be given several times",
        variadic: true,
        optional: true,
        placeholder: "name:partitions",
      },
      set: {
        kind: "parsed",
        parse: String,
        brief: "A setting of the broker; may be given several times",
        variadic: true,
        optional: true,
        placeholder: "name=value",
      },
    },
    aliases: { p: "port", t: "topic" },
  },
  loader: async () => {
    const { dev } = await import("../server/dev.js")
    return (_io: Io, flags: DevFlags) => dev(flags)
  },
})

export const serverCommands = {
  dev: devCommand,
  server: buildRouteMap({
    routes: { start: serverStart, container: serverContainer },
    docs: { brief: "Run a broker", fullDescription: "Example: ottla server start --config server.properties" },
  }),
}
