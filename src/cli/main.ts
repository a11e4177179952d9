/** The `ottla` command: the tree of its subcommands. The work of a subcommand is loaded when it is called. */
import { buildChoiceParser, buildCommand, buildRouteMap } from "@stricli/core"
import { aclRoutes } from "./acl/commands.js"
import { benchRoutes } from "./bench-commands.js"
import { clusterRoutes } from "./cluster/commands.js"
import { endWithReader } from "./broken-pipe.js"
import { completionScript, type Shell, shells } from "./completion.js"
import { configRoutes } from "./config/commands.js"
import { consoleCommand, gatewayCommand, queryServiceCommand, registryCommand } from "./gateway-commands.js"
import { groupRoutes } from "./group/commands.js"
import { mirrorRoutes } from "./mirror/commands.js"
import { profileRoutes } from "./profile/commands.js"
import { catCommand, consumeCommand, produceCommand, tailCommand } from "./records/commands.js"
import { printCompletions, runCommand, wordsOf } from "./run-command.js"
import { schemaRoutes } from "./schema/commands.js"
import { securityRoutes } from "./secure/commands.js"
import { serverCommands } from "./server-commands.js"
import { streamsRoutes } from "./streams/commands.js"
import { tapCommand } from "./tap/commands.js"
import { queryCommand } from "./query/commands.js"
import { queueRoutes } from "./queue/commands.js"
import { quotaRoutes } from "./quota/commands.js"
import { transactionRoutes } from "./transaction/commands.js"
import { tokenRoutes } from "./token/commands.js"
import { topicRoutes } from "./topic/commands.js"
import { userRoutes } from "./user/commands.js"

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
    ...serverCommands,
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
    "query-service": queryServiceCommand,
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

endWithReader()
const args = process.argv.slice(2)
const words = wordsOf(args)
if (args[0] === "__complete") await printCompletions(routes, args.slice(args[1] === "--" ? 2 : 1))
else if (words[0] === "kafka") await runKafka(words.slice(1))
else await runCommand(routes, words)
