/**
 * Starts and stops one broker, Ottla or Apache Kafka, through a common interface, and measures its CPU time during a
 * load.
 *
 * A broker counts as started when it returns its first Metadata response. It listens on loopback, unless `Extras` add
 * a listener. Its data is in a folder that the caller provides and deletes.
 */
import type { SpawnOptions } from "node:child_process"
import { closeSync, mkdirSync, openSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { formatProperties } from "../src/core/config/properties.js"
import { type Settings, type BrokerOptions, BrokerProcess, settingsOf } from "../verify/harness/broker-process.js"
import type { NodeProcess } from "../verify/harness/cluster.js"
import { freePort } from "../verify/harness/free-port.js"
import {
  KafkaProcess,
  kafkaVersion,
  singleNodeSettings,
  untilResponds,
  voterSettings,
} from "../verify/harness/kafka-process.js"
import { cpuSeconds, residentBytes } from "../verify/harness/machine.js"

export const host = "127.0.0.1"
const pollEveryMs = 2

export interface Server extends NodeProcess {
  readonly pid: number
  readonly port: number
  /** Time from the start of the process to the first Metadata response that contains a broker. */
  readonly startMs: number
  /** Resident memory at that time; undefined without /proc. */
  readonly startResidentBytes: number | undefined
}

export interface OttlaServer extends Server {
  readonly httpPort: number
  readonly url: string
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

export interface System<S extends Server = Server> {
  readonly name: "ottla" | "kafka"
  readonly title: string
  with(extras: Extras): System
  /** Prepares the folder, if the system needs that before its first start. */
  prepare(directory: string): Promise<void>
  /** Rejects with the output of the process, if it ends or does not respond in time. */
  start(directory: string): Promise<S>
}

/** The settings and the data of a node are in its folder. */
function writeSettings(folder: string, settings: Settings): void {
  mkdirSync(folder, { recursive: true })
  writeFileSync(join(folder, "server.properties"), formatProperties({ "log.dirs": join(folder, "data"), ...settings }))
}

const portIn = (folder: string): number =>
  Number(/^listeners=PLAINTEXT.*?:(\d+)/m.exec(readFileSync(join(folder, "server.properties"), "utf8"))![1])

/** Starts the build in `root`. */
export async function startBuild(
  root: string,
  directory: string,
  options: BrokerOptions & { readonly port: number },
): Promise<OttlaServer> {
  const [program, httpPort] = [join(root, "dist", "ottla.js"), options.httpPort ?? (await freePort())]
  const all = { ...options, program, host, httpPort, dataDirectory: join(directory, "data") }
  const server = await watchStart(directory, (spawn) => new BrokerProcess({ ...all, spawn }))
  return Object.assign(server, { httpPort, url: `http://${host}:${httpPort}` })
}

/** `nodeOptions` and `node`: the options and the program of Node.js for the broker. */
export function ottla(
  root: string,
  extras: Extras = {},
  nodeOptions: readonly string[] = [],
  node: string = process.execPath,
): System<OttlaServer> {
  return {
    name: "ottla",
    title: "Ottla",
    with: (other) => ottla(root, other, nodeOptions, node),
    prepare: async () => {},
    start: async (directory) => {
      const port = await freePort()
      const listeners = [`PLAINTEXT://${host}:${port}`, ...(extras.listeners ?? [])].join(",")
      const settings = { listeners, ...settingsOf(extras.settings ?? []) }
      const flags = extras.isInsecure ? ["--insecure"] : []
      return startBuild(root, directory, { port, settings, node, nodeOptions, flags })
    },
  }
}

/** The options of Kafka's own start script. */
const javaOptions = [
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
const kafkaOverrides: Settings = { "log.initial.task.delay.ms": "100", "metadata.max.idle.interval.ms": "0" }

export function formatKafka(jars: string, folder: string, settings: Settings): Promise<void> {
  writeSettings(folder, { ...settings, ...kafkaOverrides })
  const clusterId = Buffer.from("ottla benchmarks").toString("base64url")
  return KafkaProcess.format({ jars, javaOptions: [], config: join(folder, "server.properties") }, clusterId)
}

/** `jars`: the folder with Kafka's jars. */
export function kafka(jars: string, extras: Extras = {}): System {
  return {
    name: "kafka",
    title: `Apache Kafka ${kafkaVersion}`,
    with: (other) => kafka(jars, other),
    prepare: async (directory) => {
      const own = voterSettings(await freePort(), await freePort(), extras.listeners)
      const settings = { ...own, ...singleNodeSettings }
      await formatKafka(jars, directory, { ...settings, ...settingsOf(extras.settings ?? []) })
    },
    start: (directory) => {
      const options = { jars, javaOptions, config: join(directory, "server.properties") }
      return watchStart(directory, (spawn) => new KafkaProcess(options, portIn(directory), spawn))
    },
  }
}

/** Measures the start of a broker. Its output goes to a file, so that it is no work for this process. */
async function watchStart(
  directory: string,
  launch: (spawn: SpawnOptions) => BrokerProcess | KafkaProcess,
): Promise<Server> {
  mkdirSync(directory, { recursive: true })
  const logPath = join(directory, "server.log")
  const log = openSync(logPath, "a")
  const startedMs = performance.now()
  const broker = launch({ stdio: ["ignore", log, log], cwd: directory })
  closeSync(log)
  await untilResponds(broker, pollEveryMs).catch(({ message }: Error) => {
    throw new Error(`${message}${readFileSync(logPath, "utf8").slice(-2000)}`)
  })
  return {
    pid: broker.pid,
    port: broker.port,
    startMs: performance.now() - startedMs,
    startResidentBytes: residentBytes(broker.pid),
    get isAlive() {
      return broker.isAlive
    },
    get output() {
      return readFileSync(logPath, "utf8")
    },
    expectAlive: () => broker.expectAlive(),
    stop: async () => void (await broker.end("SIGTERM")),
    kill: () => broker.kill(),
  }
}

/** Runs `work`. Resolves with its result and the CPU seconds that the servers used together in this time. */
export async function withCpuOf<T>(
  servers: readonly Pick<Server, "pid">[],
  work: () => Promise<T>,
): Promise<{ result: T; cpu: number | undefined }> {
  const used = () => servers.map(({ pid }) => cpuSeconds(pid)).reduce((sum, each) => plus(sum, each), 0)
  const before = used()
  const result = await work()
  const after = used()
  return { result, cpu: before === undefined || after === undefined ? undefined : after - before }
}

const plus = (a: number | undefined, b: number | undefined) => (a === undefined || b === undefined ? undefined : a + b)

/** Like `withCpuOf`, for one server. */
export const withCpu = <T>(server: Server, work: () => Promise<T>) => withCpuOf([server], work)
