/** The `ottla` command: the tree of its subcommands. The work of a subcommand is loaded when it is called. */
import {
  buildApplication,
  buildChoiceParser,
  buildCommand,
  buildRouteMap,
  help,
  proposeCompletions,
  run,
  version as versionFlag,
} from "@stricli/core"
import { aclRoutes } from "./acl/commands.js"
import { benchRoutes } from "./bench-commands.js"
import { clusterRoutes } from "./cluster/commands.js"
import { endWithReader } from "./broken-pipe.js"
import { completionScript, type Shell, shells } from "./completion.js"
import { configRoutes } from "./config/commands.js"
import type { DevFlags } from "./dev.js"
import { CommandError, exitCodes, UsageError } from "./errors.js"
import { consoleCommand, gatewayCommand, registryCommand } from "./gateway-commands.js"
import { groupRoutes } from "./group/commands.js"
import { mirrorRoutes } from "./mirror/commands.js"
import { profileRoutes } from "./profile/commands.js"
import { catCommand, consumeCommand, produceCommand, tailCommand } from "./records/commands.js"
import { schemaRoutes } from "./schema/commands.js"
import { securityRoutes } from "./secure/commands.js"
import { streamsRoutes } from "./streams/commands.js"
import { tapCommand } from "./tap/commands.js"
import { queryCommand } from "./query/commands.js"
import { queueRoutes } from "./queue/commands.js"
import { quotaRoutes } from "./quota/commands.js"
import { transactionRoutes } from "./transaction/commands.js"
import { tokenRoutes } from "./token/commands.js"
import { topicRoutes } from "./topic/commands.js"
import { wholeNumber } from "./units.js"
import { userRoutes } from "./user/commands.js"
import { version } from "./version.js"
import { type CalledCommand, wrongArguments } from "./wrong-arguments.js"

interface StartFlags {
  readonly config?: string
  readonly brokers: number | "auto"
  readonly set?: readonly string[]
  readonly insecure: boolean
  readonly log: "text" | "json"
}

function brokerCount(text: string): number | "auto" {
  if (text === "auto") return "auto"
  if (!/^[1-9]\d?$/.test(text)) throw new UsageError(`--brokers ${text}: give a number from 1 to 64, or auto`)
  return Number(text)
}

const serverStart = buildCommand({
  docs: {
    brief: "Run a broker",
    fullDescription:
      "Runs a broker in the foreground. Settings have Kafka's names and come from --config (a server.properties file) and --set, which has priority. Without settings it listens on 127.0.0.1:9092 and keeps its data in ./data. SIGINT, SIGTERM and SIGHUP stop it cleanly.\nExample: ottla server start --config server.properties --set log.dirs=/var/lib/ottla",
  },
  parameters: {
    flags: {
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
        brief: "Number of brokers on this machine, each in its own thread; auto: one per core",
        default: "1",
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
    },
  },
  loader: async () => {
    const { startServer } = await import("./server-start.js")
    return (flags: StartFlags) => startServer(flags)
  },
})

const devCommand = buildCommand({
  docs: {
    brief: "Run a broker for development",
    fullDescription: "Like `server start`, and creates topics.\nExample: ottla dev --topic orders:6 --topic payments",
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
        parse: (text: string) => import("./dev.js").then(({ parseSeededTopic }) => parseSeededTopic(text)),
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
    const { dev } = await import("./dev.js")
    return (flags: DevFlags) => dev(flags)
  },
})

const completion = buildCommand({
  docs: {
    brief: "Print a completion script for a shell",
    fullDescription: "Example: source <(ottla completion bash)",
  },
  parameters: {
    positional: {
      kind: "tuple",
      parameters: [{ parse: buildChoiceParser(shells), brief: "bash, zsh or fish", placeholder: "shell" }],
    },
  },
  func: (_flags: Record<never, never>, shell: Shell) => {
    process.stdout.write(completionScript(shell))
  },
})

/** Listed in the help. Its arguments are not parsed here, because Kafka's tools have their own options. */
const kafkaCommand = buildCommand({
  docs: {
    brief: "Run Kafka's own tools",
    fullDescription: "Example: ottla kafka topics --bootstrap-server 127.0.0.1:9092 --list",
  },
  parameters: {},
  func: () => runKafka([]),
})

const runKafka = async (args: readonly string[]): Promise<void> => (await import("./kafka/tool.js")).runKafkaTool(args)

const routes = buildRouteMap({
  routes: {
    dev: devCommand,
    server: buildRouteMap({
      routes: { start: serverStart },
      docs: { brief: "Run a broker", fullDescription: "Example: ottla server start --config server.properties" },
    }),
    topic: topicRoutes,
    produce: produceCommand,
    consume: consumeCommand,
    cat: catCommand,
    tail: tailCommand,
    query: queryCommand,
    schema: schemaRoutes,
    group: groupRoutes,
    queue: queueRoutes,
    streams: streamsRoutes,
    mirror: mirrorRoutes,
    transaction: transactionRoutes,
    quota: quotaRoutes,
    config: configRoutes,
    user: userRoutes,
    acl: aclRoutes,
    token: tokenRoutes,
    profile: profileRoutes,
    console: consoleCommand,
    gateway: gatewayCommand,
    registry: registryCommand,
    cluster: clusterRoutes,
    security: securityRoutes,
    bench: benchRoutes,
    tap: tapCommand,
    kafka: kafkaCommand,
    completion,
  },
  docs: {
    brief: "A commit log with Apache Kafka's protocol",
    fullDescription:
      "Data is written to standard output, everything else to standard error. Exit codes: 0 done, 1 refused or failed, 2 a wrong argument, 3 not found, 4 partly done, 124 time limit exceeded.\nKafka's own tools, such as kafka-topics.sh, are in bin/kafka. ottla kafka lists them and runs them, as in ottla kafka topics.\nExample: ottla dev --topic orders:6",
  },
})

/** Finds the command at the beginning of these words. */
function calledCommand(words: readonly string[]): CalledCommand {
  const path = ["ottla"]
  let target: ReturnType<typeof routes.getRoutingTargetForInput> = routes
  let description = ""
  for (const word of words) {
    target = "getRoutingTargetForInput" in target! ? target.getRoutingTargetForInput(word) : undefined
    if (target === undefined) break
    description = target.fullDescription ?? ""
    path.push(word)
  }
  return { path: path.join(" "), description, words }
}

const [first = "", ...rest] = process.argv.slice(2)
const words = (first === "help" ? [...rest, "--help"] : process.argv.slice(2)).map((word) =>
  // Short form.
  word.replace(/^--bootstrap(?=$|=)/, "--bootstrap-server"),
)

const app = buildApplication(
  routes,
  {
    name: "ottla",
    localization: { text: wrongArguments(calledCommand(words)) },
    versionInfo: { currentVersion: version },
    determineExitCode: (error) => (error instanceof CommandError ? error.exitCode : exitCodes.failed),
    scanner: { caseStyle: "allow-kebab-for-camel", allowArgumentEscapeSequence: words[0] === "queue" },
    documentation: { caseStyle: "convert-camel-to-kebab", useAliasInUsageLine: true },
  },
  // Listed one by one, because the parser's own list would use -H, which produce needs for headers.
  {
    help: help({
      brief: "Show this help",
      alias: "h",
      defaultForRouteMap: true,
      formatting: {
        caseStyle: "convert-camel-to-kebab",
        useAliasInUsageLine: true,
        onlyRequiredInUsageLine: true,
      },
    }),
    version: versionFlag({ brief: "Show the version", info: { currentVersion: version }, alias: "v" }),
  },
)

// The parser sets an exit code where Node has none yet. Its types do not show this.
const context = { process: process as typeof process & { exitCode: number } }
endWithReader()
if (first === "__complete") {
  const found = await proposeCompletions(app, rest[0] === "--" ? rest.slice(1) : rest, context)
  process.stdout.write(found.map(({ completion: text }) => `${text}\n`).join(""))
} else if (words[0] === "kafka") await runKafka(words.slice(1))
else {
  await run(app, words, context)
  // The parser uses negative exit codes for wrong arguments.
  if (Number(process.exitCode) < 0) process.exitCode = Number(process.exitCode) === -1 ? 1 : 2
}
