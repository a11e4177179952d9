/**
 * Starts and stops one broker, Ottla or Apache Kafka, through a common interface, and measures its CPU time during a
 * load.
 *
 * A broker counts as started when it returns its first Metadata response. It listens on loopback, unless `Extras` add
 * a listener. Its data is in a folder that the caller provides and deletes.
 */
import type { ChildProcess } from "node:child_process"
import { existsSync, mkdirSync, openSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { freePort } from "../verify/harness/free-port.js"
import { metadata } from "../src/protocol/messages/metadata.js"
import { Client, versions } from "./client.js"
import { cpuSeconds, residentBytes } from "./machine.js"
import { type Processes, stop } from "./processes.js"

export const host = "127.0.0.1"
const pollEveryMs = 2
const startTimeoutMs = 120_000

export interface Server {
  readonly pid: number
  readonly port: number
  /** Time from the start of the process to the first Metadata response that contains a broker. */
  readonly startMs: number
  /** Resident memory at that time; undefined without /proc. */
  readonly startResidentBytes: number | undefined
  /** Stops the broker cleanly. */
  stop(): Promise<void>
  /** Kills the broker like `kill -9`. */
  kill(): Promise<void>
}

/** Additions to the settings of a broker. */
export interface Extras {
  /** Such as `SSL://127.0.0.1:9094`. The name of a listener is its protocol. */
  readonly listeners?: readonly string[]
  /** As `name=value`. */
  readonly settings?: readonly string[]
  /** A listener without authentication is not on loopback. Ottla refuses that by default. */
  readonly isInsecure?: boolean
}

/** The setting with which both systems remove the files of a deleted topic at once, and not after a minute. */
export const deletesSoon = "log.segment.delete.delay.ms=100"

export interface System {
  readonly name: "ottla" | "kafka"
  readonly title: string
  with(extras: Extras): System
  /** Prepares the folder, if the system needs that before its first start. */
  prepare(directory: string): Promise<void>
  /** Errors: ProcessError with the output of the process, if it ends or does not respond in time. */
  start(directory: string): Promise<Server>
}

const listenersOf = (port: number, { listeners = [] }: Extras): string =>
  [`PLAINTEXT://${host}:${port}`, ...listeners].join(",")

/** `nodeOptions`: options of Node.js for the broker. */
export function ottla(
  processes: Processes,
  root: string,
  extras: Extras = {},
  nodeOptions: readonly string[] = [],
): System {
  return {
    name: "ottla",
    title: "Ottla",
    with: (other) => ottla(processes, root, other, nodeOptions),
    prepare: async (directory) => {
      mkdirSync(directory, { recursive: true })
    },
    start: async (directory) => {
      const port = await freePort()
      const settings = [
        `listeners=${listenersOf(port, extras)}`,
        `log.dirs=${join(directory, "data")}`,
        ...(extras.settings ?? []),
      ]
      const args = [
        ...nodeOptions,
        join(root, "dist", "ottla.js"),
        "server",
        "start",
        ...(extras.isInsecure ? ["--insecure"] : []),
        ...settings.flatMap((setting) => ["--set", setting]),
      ]
      return watchStart(processes, directory, port, process.execPath, args)
    },
  }
}

export const kafkaVersion = "4.3.1"
/** The options of Kafka's own start script. */
export const javaOptions = [
  "-Xms1g",
  "-Xmx1g",
  "-server",
  "-XX:+UseG1GC",
  "-XX:MaxGCPauseMillis=20",
  "-XX:InitiatingHeapOccupancyPercent=35",
  "-XX:+ExplicitGCInvokesConcurrent",
  "-Djava.awt.headless=true",
  "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
]

/**
 * Kafka deletes files from its start on, and not only after 30 s. While it is idle, it does not sync empty records,
 * which would disturb the system that is measured.
 */
export const kafkaOverrides = ["log.initial.task.delay.ms=100", "metadata.max.idle.interval.ms=0"].flatMap(
  (setting) => ["--override", setting],
)

/** `jars`: the folder with Kafka's jars. */
export function kafka(processes: Processes, jars: string, extras: Extras = {}): System {
  const classPath = ["-cp", join(jars, "*")]
  return {
    name: "kafka",
    title: `Apache Kafka ${kafkaVersion}`,
    with: (other) => kafka(processes, jars, other),
    prepare: async (directory) => {
      mkdirSync(directory, { recursive: true })
      const properties = join(directory, "server.properties")
      const [port, controllerPort] = [await freePort(), await freePort()]
      writeFileSync(
        properties,
        [
          "process.roles=broker,controller",
          "node.id=1",
          `controller.quorum.voters=1@${host}:${controllerPort}`,
          `listeners=${listenersOf(port, extras)},CONTROLLER://${host}:${controllerPort}`,
          `advertised.listeners=${listenersOf(port, extras)}`,
          "controller.listener.names=CONTROLLER",
          "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SSL:SSL,SASL_SSL:SASL_SSL",
          `log.dirs=${join(directory, "data")}`,
          "offsets.topic.replication.factor=1",
          "transaction.state.log.replication.factor=1",
          "transaction.state.log.min.isr=1",
          ...(extras.settings ?? []),
          "",
        ].join("\n"),
      )
      const clusterId = Buffer.from("ottla benchmarks").toString("base64url")
      await processes.run("java", [
        ...classPath,
        "kafka.tools.StorageTool",
        "format",
        "-t",
        clusterId,
        "-c",
        properties,
      ])
    },
    start: (directory) => {
      const properties = join(directory, "server.properties")
      const port = Number(/^listeners=PLAINTEXT:\/\/[^:]+:(\d+)/m.exec(readFileSync(properties, "utf8"))![1])
      const args = [...javaOptions, ...classPath, "kafka.Kafka", properties, ...kafkaOverrides]
      return watchStart(processes, directory, port, "java", args)
    },
  }
}

/** Starts the process of a broker and waits until it responds. Its output goes to a file in `directory`. */
export async function watchStart(
  processes: Processes,
  directory: string,
  port: number,
  command: string,
  args: readonly string[],
): Promise<Server> {
  const logPath = join(directory, "server.log")
  const log = openSync(logPath, "a")
  const started = performance.now()
  const child = processes.start(command, args, { stdio: ["ignore", log, log], cwd: directory })
  const pid = child.pid ?? -1
  try {
    await firstMetadata(child, port, started)
  } catch (error) {
    await stop(child, "SIGKILL")
    const printed = existsSync(logPath) ? readFileSync(logPath, "utf8").slice(-2000) : ""
    throw new Error(`${(error as Error).message}\n${printed}`)
  }
  return {
    pid,
    port,
    startMs: performance.now() - started,
    startResidentBytes: residentBytes(pid),
    stop: () => stop(child, "SIGTERM"),
    kill: () => stop(child, "SIGKILL"),
  }
}

/** Runs `work`. Resolves with its result and the CPU seconds that the servers used together in this time. */
export async function withCpuOf<T>(
  servers: readonly Server[],
  work: () => Promise<T>,
): Promise<{ result: T; cpu: number | undefined }> {
  const used = () => servers.map(({ pid }) => cpuSeconds(pid)).reduce((sum, each) => plus(sum, each), 0)
  const before = used()
  const result = await work()
  const after = used()
  return { result, cpu: before === undefined || after === undefined ? undefined : after - before }
}

const plus = (a: number | undefined, b: number | undefined) => (a === undefined || b === undefined ? undefined : a + b)

async function firstMetadata(child: ChildProcess, port: number, started: number): Promise<void> {
  while (performance.now() - started < startTimeoutMs) {
    if (child.exitCode !== null || child.signalCode !== null) throw new Error("the broker ended while starting")
    try {
      const client = await Client.connect(host, port)
      try {
        const { brokers } = await client.call(metadata, versions.metadata, {
          topics: [],
          allowAutoTopicCreation: false,
          includeClusterAuthorizedOperations: false,
          includeTopicAuthorizedOperations: false,
        })
        if (brokers.length > 0) return
      } finally {
        client.close()
      }
    } catch {
      // The broker does not listen yet or has closed the connection: try again.
    }
    await new Promise((resolve) => setTimeout(resolve, pollEveryMs))
  }
  throw new Error("the broker did not answer in time")
}

/** Like `withCpuOf`, for one server. */
export const withCpu = <T>(server: Server, work: () => Promise<T>) => withCpuOf([server], work)
