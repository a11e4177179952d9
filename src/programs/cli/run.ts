/** Runs the `ottla` command, and declares the tree of its subcommands. The work of each is loaded when it is called. */
import { buildChoiceParser, buildRouteMap } from "@stricli/core"
import { aclRoutes } from "./acl/commands.js"
import { benchRoutes } from "./bench-commands.js"
import { clusterRoutes } from "./cluster/commands.js"
import { completionScript, type Shell, shells } from "./completion.js"
import { configRoutes } from "./config/commands.js"
import { defineCommand } from "./define-command.js"
import { exitCodes } from "../command/errors.js"
import { consoleCommand, gatewayCommand, queryServiceCommand, registryCommand } from "./gateway-commands.js"
import { groupRoutes } from "./group/commands.js"
import type { Io } from "../command/io.js"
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

const completion = defineCommand({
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
  loader: async () => async (io: Io, _flags: Record<never, never>, shell: Shell) => {
    io.stdout.write(completionScript(shell))
    return exitCodes.ok
  },
})

/** Listed in the help. Its arguments are not parsed here, because Kafka's tools have their own options. */
const kafkaCommand = defineCommand({
  docs: {
    brief: "Run Kafka's own tools",
    fullDescription: "Example: ottla kafka topics --bootstrap-server 127.0.0.1:9092 --list",
  },
  parameters: {},
  loader: async () => (io: Io) => runKafka(io, []),
})

const runKafka = async (io: Io, args: readonly string[]): Promise<number> =>
  (await import("./kafka/tool.js")).runKafkaTool(io, args)

export const routes = buildRouteMap({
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

/**
 * Runs `ottla` with these arguments and resolves with its exit code. Several calls can run at the same time.
 *
 * A server or another service takes over the real process: it ignores `io`, and continues after the call has resolved.
 */
export async function run(args: readonly string[], io: Io): Promise<number> {
  using own = withOwnListeners(io)
  if (args[0] === "__complete") return await printCompletions(own, routes, args.slice(args[1] === "--" ? 2 : 1))
  const words = wordsOf(args)
  return await (words[0] === "kafka" ? runKafka(own, words.slice(1)) : runCommand(own, routes, words))
}

/** Returns an `Io` that removes the signal listeners of a call when it is disposed. */
function withOwnListeners(io: Io): Io & Disposable {
  const added: [NodeJS.Signals, () => void][] = []
  return {
    get stdin() {
      return io.stdin
    },
    stdout: io.stdout,
    stderr: io.stderr,
    env: io.env,
    once(signal, listener) {
      added.push([signal, listener])
      io.once(signal, listener)
    },
    off: (signal, listener) => io.off(signal, listener),
    [Symbol.dispose]() {
      for (const [signal, listener] of added) io.off(signal, listener)
    },
  }
}
