/**
 * Runs the reference version of Apache Kafka from Maven Central: its command-line tools and its broker.
 *
 * Downloads the jars if they are missing. Throws `Skip` if Java is missing, or if Maven and the jars are missing.
 * Within `withOwnTools`, Ottla's scripts of the same names replace Kafka's tools.
 */
import { AsyncLocalStorage } from "node:async_hooks"
import { randomBytes } from "node:crypto"
import { chmodSync, existsSync, mkdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs"
import { join, relative } from "node:path"
import { formatProperties } from "../src/core/config/properties.js"
import { ownRelease } from "../src/programs/cli/kafka/release-versions.js"
import type { Settings } from "../verify/harness/broker-process.js"
import {
  KafkaProcess,
  kafkaVersion,
  singleNodeSettings,
  untilResponds,
  voterSettings,
} from "../verify/harness/kafka-process.js"
import {
  freePort,
  installer,
  onPath,
  repository,
  run,
  runOk,
  type RunResult,
  Skip,
  start,
  tail,
  workDirectory,
} from "./work.js"
import { RunningTool } from "../verify/harness/running-tool.js"

export { kafkaVersion }

/**
 * Of MirrorMaker, the file connectors, the example of Streams, and the integration tests of the clients. Maven did not
 * provide newer jars of them.
 */
export const earlierVersion = "4.3.1"

/** `names` are separated by white space. */
export const ofKafka = (names: string, version: string = kafkaVersion): string[] =>
  names.split(/\s+/).map((name) => `org.apache.kafka:${name}:${version}`)

export const logger = "org.slf4j:slf4j-simple:1.7.36"

// The example uses only public interfaces. Its libraries are named, so that they have the reference version.
const artifacts = [
  ...ofKafka("kafka_2.13 kafka-tools kafka-shell kafka-clients kafka-streams connect-api connect-runtime connect-json"),
  ...ofKafka("kafka-streams-examples", earlierVersion),
  logger,
]

/** Returns one jar name for each artifact. If these jars exist, the artifacts have been downloaded. */
const jarsOf = (list: readonly string[]) => list.map((artifact) => `${artifact.split(":").slice(1).join("-")}.jar`)

const mainClasses = {
  "connect-distributed": "org.apache.kafka.connect.cli.ConnectDistributed",
  "connect-mirror-maker": "org.apache.kafka.connect.mirror.MirrorMaker",
  "connect-standalone": "org.apache.kafka.connect.cli.ConnectStandalone",
  "kafka-acls": "org.apache.kafka.tools.AclCommand",
  "kafka-broker-api-versions": "org.apache.kafka.tools.BrokerApiVersionsCommand",
  "kafka-cluster": "org.apache.kafka.tools.ClusterTool",
  "kafka-configs": "org.apache.kafka.tools.ConfigCommand",
  "kafka-console-consumer": "org.apache.kafka.tools.consumer.ConsoleConsumer",
  "kafka-console-producer": "org.apache.kafka.tools.ConsoleProducer",
  "kafka-console-share-consumer": "org.apache.kafka.tools.consumer.ConsoleShareConsumer",
  "kafka-consumer-groups": "org.apache.kafka.tools.consumer.group.ConsumerGroupCommand",
  "kafka-delegation-tokens": "org.apache.kafka.tools.DelegationTokenCommand",
  "kafka-delete-records": "org.apache.kafka.tools.DeleteRecordsCommand",
  "kafka-dump-log": "org.apache.kafka.tools.DumpLogSegments",
  "kafka-e2e-latency": "org.apache.kafka.tools.EndToEndLatency",
  "kafka-features": "org.apache.kafka.tools.FeatureCommand",
  "kafka-get-offsets": "org.apache.kafka.tools.GetOffsetShell",
  "kafka-groups": "org.apache.kafka.tools.GroupsCommand",
  "kafka-leader-election": "org.apache.kafka.tools.LeaderElectionCommand",
  "kafka-log-dirs": "org.apache.kafka.tools.LogDirsCommand",
  "kafka-metadata-quorum": "org.apache.kafka.tools.MetadataQuorumCommand",
  "kafka-metadata-shell": "org.apache.kafka.shell.MetadataShell",
  "kafka-producer-perf-test": "org.apache.kafka.tools.ProducerPerformance",
  "kafka-reassign-partitions": "org.apache.kafka.tools.reassign.ReassignPartitionsCommand",
  "kafka-server-start": "kafka.Kafka",
  "kafka-share-groups": "org.apache.kafka.tools.consumer.group.ShareGroupCommand",
  "kafka-storage": "kafka.tools.StorageTool",
  "kafka-streams-groups": "org.apache.kafka.tools.streams.StreamsGroupCommand",
  "kafka-topics": "org.apache.kafka.tools.TopicCommand",
  "kafka-transactions": "org.apache.kafka.tools.TransactionsCommand",
  "kafka-verifiable-consumer": "org.apache.kafka.tools.VerifiableConsumer",
  "kafka-verifiable-producer": "org.apache.kafka.tools.VerifiableProducer",
  "kafka-verifiable-share-consumer": "org.apache.kafka.tools.VerifiableShareConsumer",
  "transactional-message-copier": "org.apache.kafka.tools.TransactionalMessageCopier",
  "streams-wordcount": "org.apache.kafka.streams.examples.wordcount.WordCountDemo",
} as const

export type KafkaTool = keyof typeof mainClasses

/** An artifact is `group:name:version`, optionally followed by `:classifier`. */
function dependency(artifact: string): string {
  const tags = ["groupId", "artifactId", "version", "classifier"]
  const parts = artifact.split(":").map((value, index) => `<${tags[index]}>${value}</${tags[index]}>`)
  return `    <dependency>${parts.join("")}</dependency>`
}

const pom = (list: readonly string[]) => `<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>local</groupId><artifactId>kafka-class-path</artifactId><version>1</version><packaging>pom</packaging>
  <dependencies>
${list.map(dependency).join("\n")}
  </dependencies>
</project>
`

/** Returns the folder with the jars. Downloads them if they are missing. Errors: `Skip`. */
export const jars = installer(
  async (folder: string = "kafka", list: readonly string[] = artifacts): Promise<string> => {
    if (!onPath("java")) throw new Skip("java is missing")
    const home = join(workDirectory, folder)
    const libs = join(home, "libs")
    if (jarsOf(list).every((jar) => existsSync(join(libs, jar)))) return libs
    if (!onPath("mvn")) throw new Skip("mvn is missing")
    // The whole folder is on the class path, so the jars of another version must not stay.
    rmSync(home, { recursive: true, force: true })
    mkdirSync(home, { recursive: true })
    writeFileSync(join(home, "pom.xml"), pom(list))
    const args = ["-q", "-B", "-f", join(home, "pom.xml"), "dependency:copy-dependencies", `-DoutputDirectory=${libs}`]
    const result = await run("mvn", args, { timeoutMs: 600_000 })
    if (result.code !== 0) throw new Skip(`mvn could not fetch ${list[0]}: ${tail(result.stdout, 2)}`)
    return libs
  },
)

// The tools run for about a second, so these options are chosen for a fast start.
export const javaOptions = [
  "-Xmx256m",
  "-XX:TieredStopAtLevel=1",
  "-XX:+UseSerialGC",
  "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
]

/** Returns a class path with all of Kafka's jars. Errors: `Skip`. */
export const javaClassPath = async (): Promise<string> => join(await jars(), "*")

/** MirrorMaker and the file connectors use internal classes, so all their jars have one version. Errors: `Skip`. */
export async function earlierConnectClassPath(): Promise<string> {
  const list = [...ofKafka("connect-mirror connect-mirror-client connect-file", earlierVersion), logger]
  return join(await jars("earlier-connect", list), "*")
}

async function javaArguments(tool: KafkaTool, args: readonly string[]): Promise<string[]> {
  const isEarlier = tool === "connect-mirror-maker" || tool === "connect-standalone"
  const classPath = await (isEarlier ? earlierConnectClassPath() : javaClassPath())
  return [...javaOptions, "-cp", classPath, mainClasses[tool], ...args]
}

const ownTools = new AsyncLocalStorage<true>()

const ownScript = (tool: string): string => join(repository, "bin", "kafka", `${tool}.sh`)

/** Within `run`, calls of Kafka's tools start Ottla's scripts of the same names, if they exist. */
export const withOwnTools = <T>(run: () => Promise<T>): Promise<T> => ownTools.run(true, run)

type Command = readonly [program: string, args: readonly string[]]

async function commandOf(tool: KafkaTool, args: readonly string[], log?: "warn" | "info"): Promise<Command> {
  if (ownTools.getStore() === true && existsSync(ownScript(tool))) return [ownScript(tool), args]
  const level = log === undefined ? [] : [`-Dorg.slf4j.simpleLogger.defaultLogLevel=${log}`]
  return ["java", [...level, ...(await javaArguments(tool, args))]]
}

/** Runs a tool to its end and resolves with its stdout. Throws if the exit code is not 0. */
export async function kafkaTool(
  tool: KafkaTool,
  args: readonly string[],
  options: { input?: string; timeoutMs?: number } = {},
): Promise<string> {
  return runOk(...(await commandOf(tool, args)), options)
}

/** Starts a tool that runs until it is stopped. */
export async function startKafkaTool(
  tool: KafkaTool,
  args: readonly string[],
  options: { readonly log?: "warn" | "info"; readonly cwd?: string } = {},
): Promise<RunningTool> {
  const [program, given] = await commandOf(tool, args, options.log)
  const child = start(program, given, { cwd: options.cwd, stdio: ["ignore", "pipe", "pipe"] })
  return new RunningTool(tool, child)
}

/** Like `kafkaTool`, but does not throw if the exit code is not 0. */
export async function tryKafkaTool(tool: KafkaTool, args: readonly string[]): Promise<RunResult> {
  return run(...(await commandOf(tool, args)))
}

/** Returns a folder with `bin/kafka-*.sh` and `libs`, for test suites that call Kafka's scripts or compile for Java. */
export async function kafkaScripts(): Promise<string> {
  const libs = await jars()
  const home = join(workDirectory, "kafka-scripts")
  mkdirSync(join(home, "bin"), { recursive: true })
  if (!existsSync(join(home, "libs"))) symlinkSync(relative(home, libs), join(home, "libs"))
  const java = `exec java ${javaOptions.join(" ")}`
  const write = (tool: string, command: string) => {
    const script = join(home, "bin", `${tool}.sh`)
    writeFileSync(script, `#!/bin/sh\n${command} "$@"\n`)
    chmodSync(script, 0o755)
  }
  for (const [tool, mainClass] of Object.entries(mainClasses)) write(tool, `${java} -cp "${libs}/*" ${mainClass}`)
  write("kafka-run-class", `${java} -cp "$CLASSPATH:${libs}/*"`)
  return home
}

/**
 * Starts Apache Kafka on a data directory. A new directory is formatted; one with `meta.properties` is used as it is.
 * Resolves when the broker responds. `settings` are added to the settings of a single node. `isForOttla`: a new
 * directory gets the feature levels with which Ottla can open it.
 */
export async function startKafka(
  dataDirectory: string,
  settings: Settings = {},
  {
    port,
    nodeId = 1,
    isForOttla = false,
  }: { readonly port?: number | undefined; readonly nodeId?: number; readonly isForOttla?: boolean } = {},
): Promise<KafkaProcess> {
  const ownPort = port ?? (await freePort())
  const config = join(dataDirectory, "..", `kafka-${ownPort}.properties`)
  const all = {
    ...voterSettings(ownPort, await freePort(), [], nodeId),
    ...singleNodeSettings,
    "log.dirs": dataDirectory,
    ...settings,
  }
  writeFileSync(config, formatProperties(all))
  const options = { jars: await jars(), javaOptions: ["-Xms256m", ...javaOptions.slice(1)], config }
  const clusterId = Buffer.from(randomBytes(8).toString("hex")).toString("base64url")
  if (!existsSync(join(dataDirectory, "meta.properties")))
    await KafkaProcess.format(options, clusterId, isForOttla ? [`--release-version=${ownRelease}`] : [])
  const broker = new KafkaProcess(options, ownPort)
  await untilResponds(broker)
  return broker
}
