/** Runs Apache Kafka as a child process that is broker and controller. */
import type { SpawnOptions } from "node:child_process"
import { join } from "node:path"
import type { Settings } from "./broker-process.js"
import { runOk, start } from "./processes.js"
import { RunningTool } from "./running-tool.js"
import { hangMs } from "./until.js"
import { withClient } from "./wire-client.js"

export const kafkaVersion = "4.4.0"
const host = "127.0.0.1"

/** What a node of Apache Kafka needs to be broker and controller. Ottla needs none of it. */
export const kafkaRoles: Settings = {
  "process.roles": "broker,controller",
  "controller.listener.names": "CONTROLLER",
  "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SSL:SSL,SASL_SSL:SASL_SSL",
}

/** With these, three nodes of Apache Kafka keep the replicas that Ottla keeps by default. */
export const threeReplicas: Settings = { "default.replication.factor": "3", "min.insync.replicas": "2" }

/** The settings of the only node of a cluster. Ottla accepts them too. */
export function voterSettings(
  port: number,
  controllerPort: number,
  moreListeners: readonly string[] = [],
  nodeId = 1,
): Settings {
  const listeners = [`PLAINTEXT://${host}:${port}`, ...moreListeners].join(",")
  return {
    ...kafkaRoles,
    "node.id": String(nodeId),
    "controller.quorum.voters": `${nodeId}@${host}:${controllerPort}`,
    listeners: `${listeners},CONTROLLER://${host}:${controllerPort}`,
    "advertised.listeners": listeners,
  }
}

/** Without them, a single node of Kafka cannot create its internal topics. */
export const singleNodeSettings: Settings = {
  "offsets.topic.replication.factor": "1",
  "transaction.state.log.replication.factor": "1",
  "transaction.state.log.min.isr": "1",
  "share.coordinator.state.topic.replication.factor": "1",
  "share.coordinator.state.topic.min.isr": "1",
}

/** Resolves at the first Metadata response that contains a broker. If there is none, kills the process and rejects. */
export async function untilResponds(broker: RunningTool & { readonly port: number }, everyMs?: number): Promise<void> {
  const address = { host, port: broker.port }
  const responds = (): Promise<boolean> =>
    withClient(address, async (client) => (await client.metadata([])).brokers.length > 0).catch(() => false)
  try {
    await broker.until("it responds", responds, hangMs, everyMs)
  } catch (error) {
    await broker.kill()
    throw error
  }
}

export interface KafkaOptions {
  /** The folder with Kafka's jars. */
  readonly jars: string
  readonly javaOptions: readonly string[]
  /** The file with the settings. */
  readonly config: string
}

const javaArguments = ({ jars, javaOptions }: KafkaOptions): string[] => [...javaOptions, "-cp", join(jars, "*")]

export class KafkaProcess extends RunningTool {
  readonly bootstrap: string

  /** Starts the process, and does not wait for it. */
  constructor(
    options: KafkaOptions,
    readonly port: number,
    spawn: SpawnOptions = {},
  ) {
    super("Apache Kafka", start("java", [...javaArguments(options), "kafka.Kafka", options.config], spawn))
    this.bootstrap = `${host}:${port}`
  }

  /** Prepares a new data directory. */
  static async format(options: KafkaOptions, clusterId: string, more: readonly string[] = []): Promise<void> {
    const format = ["kafka.tools.StorageTool", "format", `--cluster-id=${clusterId}`, "-c", options.config]
    await runOk("java", [...javaArguments(options), ...format, ...more])
  }
}
