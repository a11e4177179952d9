/**
 * `ottla kafka <tool>`: runs tools with the names, options and output of Kafka's tools.
 *
 * The exit code is 1 in the same cases as in Kafka's tools.
 */
import { clientProperties } from "./tool-properties.js"
import { ownValue } from "../../../core/base/own-value.js"
import { closestName } from "../../../core/base/closest-name.js"
import { AuthenticationError, BrokerError } from "../../../client/errors.js"
import { errorByCode } from "../../../core/protocol/errors.js"
import { CommandError, exitCodes, OptionError } from "../../command/errors.js"
import type { Io } from "../../command/io.js"
import { type ClientProperties, unusedText } from "../../command/connection/client-properties.js"
import { runSession, say, type Session } from "../../command/session.js"
import { HelpAsked, type Options, VersionAsked } from "./options.js"

type Tool = (args: readonly string[], io: Io) => Promise<number>

const tools: Readonly<Record<string, () => Promise<Tool>>> = {
  topics: async () => (await import("./topics.js")).topics,
  "console-producer": async () => (await import("./console-producer.js")).consoleProducer,
  "console-consumer": async () => (await import("./console-consumer.js")).consoleConsumer,
  "console-share-consumer": async () => (await import("./console-share-consumer.js")).consoleShareConsumer,
  "consumer-groups": async () => (await import("./consumer-groups.js")).consumerGroups,
  "share-groups": async () => (await import("./share-groups.js")).shareGroups,
  configs: async () => (await import("./configs.js")).configs,
  acls: async () => (await import("./acls.js")).acls,
  "delegation-tokens": async () => (await import("./delegation-tokens.js")).delegationTokens,
  storage: async () => (await import("./storage.js")).storage,
  "server-start": async () => (await import("./server-start.js")).serverStart,
  "get-offsets": async () => (await import("./get-offsets.js")).getOffsets,
  "delete-records": async () => (await import("./delete-records.js")).deleteRecords,
  "broker-api-versions": async () => (await import("./broker-api-versions.js")).brokerApiVersions,
  cluster: async () => (await import("./cluster.js")).cluster,
  "consumer-perf-test": async () => (await import("./consumer-perf-test.js")).consumerPerfTest,
  features: async () => (await import("./features.js")).features,
  groups: async () => (await import("./groups.js")).groups,
  "leader-election": async () => (await import("./leader-election.js")).leaderElection,
  "log-dirs": async () => (await import("./log-dirs.js")).logDirs,
  "metadata-quorum": async () => (await import("./metadata-quorum.js")).metadataQuorum,
  "producer-perf-test": async () => (await import("./producer-perf-test.js")).producerPerfTest,
  "reassign-partitions": async () => (await import("./reassign-partitions.js")).reassignPartitions,
  transactions: async () => (await import("./transactions.js")).transactions,
  "verifiable-consumer": async () => (await import("./verifiable-consumer.js")).verifiableConsumer,
  "verifiable-producer": async () => (await import("./verifiable-producer.js")).verifiableProducer,
}

export async function runKafkaTool(io: Io, [name = "", ...args]: readonly string[]): Promise<number> {
  const load = ownValue(tools, name.replace(/^kafka-/, "").replace(/\.sh$/, ""))
  if (name === "" || name === "--help" || name === "-h") {
    const names = Object.keys(tools).toSorted()
    print(
      io,
      [
        "Kafka's own tools, with their flags; bin/kafka has them as scripts:",
        ...names.map((each) => `  ottla kafka ${each}`),
      ].join("\n"),
    )
    return exitCodes.ok
  }
  if (load === undefined) {
    const near = closestName(name, Object.keys(tools))
    say(io, `there is no tool ${name}${near === undefined ? "." : `; did you mean ${near}?`} See ottla kafka --help`)
    return exitCodes.usage
  }
  try {
    return await (await load())(args, io)
  } catch (error) {
    if (!(error instanceof CommandError)) throw error
    if (error instanceof HelpAsked || error instanceof VersionAsked) print(io, error.message)
    else io.stderr.write(`${error.message}\n`)
    return error.exitCode
  }
}

/**
 * Runs a tool that connects to a cluster. `properties`: those of its client; default: --command-config and
 * --command-property. Errors of `run` are printed here. Errors in the options are thrown, and `runKafkaTool` prints
 * them. `acceptsController`: a controller answers all requests of `run`.
 */
export async function withCluster(
  io: Io,
  options: Options,
  run: (session: Session) => Promise<number | undefined>,
  properties: ClientProperties = clientProperties(io, options),
  acceptsController = false,
): Promise<number> {
  const controller = options.value("bootstrap-controller")
  if (controller !== undefined && !acceptsController)
    throw new OptionError(
      "--bootstrap-controller is not supported: use --bootstrap-server with the address of a broker",
    )
  const bootstrapServer = controller ?? options.value("bootstrap-server") ?? properties.get("bootstrap.servers")
  if (bootstrapServer === undefined) throw new OptionError("--bootstrap-server must be specified")
  const unused = unusedText(properties)
  if (unused !== undefined) io.stderr.write(`${unused}\n`)
  // Kafka's tools have only one exit code for all failures.
  return Math.min(await runSession(io, { bootstrapServer, properties }, run), exitCodes.failed)
}

export const print = (io: Io, line: string): void => {
  io.stdout.write(`${line}\n`)
}

/** Formats an error with the name of Kafka's Java exception class, which scripts search for. */
export function exceptionText(error: Error): string {
  if (error instanceof AuthenticationError)
    return `org.apache.kafka.common.errors.${error.code === "TLS_FAILED" ? "Ssl" : "Sasl"}AuthenticationException: ${error.message}`
  if (!(error instanceof BrokerError)) return error.message
  const name = errorByCode(error.errorCode)?.name ?? "UNKNOWN_SERVER_ERROR"
  const words = (exceptionNames[name] ?? name.replace(/_(ERROR|EXCEPTION|(?<=AUTHORIZATION_)FAILED)$/, ""))
    .toLowerCase()
    .split("_")
  const type = words.map((word) => word.slice(0, 1).toUpperCase() + word.slice(1)).join("")
  return `org.apache.kafka.common.errors.${type}Exception: ${error.message}`
}

/** Errors whose Java class has a different name than the error code. */
const exceptionNames: Readonly<Record<string, string>> = {
  TOPIC_ALREADY_EXISTS: "TOPIC_EXISTS",
  DELEGATION_TOKEN_AUTH_DISABLED: "DELEGATION_TOKEN_DISABLED",
  DELEGATION_TOKEN_REQUEST_NOT_ALLOWED: "UNSUPPORTED_BY_AUTHENTICATION",
  NON_EMPTY_GROUP: "GROUP_NOT_EMPTY",
  INVALID_CONFIG: "INVALID_CONFIGURATION",
  INVALID_TOPIC_EXCEPTION: "INVALID_TOPIC",
}
