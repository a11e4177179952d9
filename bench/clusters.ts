/**
 * Starts and stops clusters of three nodes on this machine, of Ottla or of Apache Kafka. Each node is broker and
 * controller.
 *
 * Both systems get the same settings. The ports are chosen when a cluster is prepared and stay the same after restarts.
 */
import { join } from "node:path"
import { type Settings, settingsOf } from "../verify/harness/broker-process.js"
import { freePort } from "../verify/harness/free-port.js"
import { type Voter, voterSettings } from "../verify/harness/kafka-process.js"
import {
  deletesSoon,
  formatKafka,
  kafka,
  portIn,
  type Server,
  startBuild,
  type System,
  writeSettings,
} from "./systems.js"

export const nodeIds = [1, 2, 3] as const
export type NodeId = (typeof nodeIds)[number]

export interface ClusterSystem {
  readonly name: System["name"]
  readonly title: string
  /** Prepares the folder of each node for its first start. Only Ottla has more than one broker in a node. */
  prepare(directory: string, nodeBrokers?: number): Promise<void>
  /** Errors: see `System.start`. */
  startNode(folder: string): Promise<Server>
}

const folderOf = (directory: string, nodeId: number): string => join(directory, `node-${nodeId}`)

const replicated: Settings = {
  "default.replication.factor": "3",
  "min.insync.replicas": "2",
  "offsets.topic.replication.factor": "3",
  ...settingsOf([deletesSoon]),
}

/** Each further broker of a node adds 10 to the port, so the ports lie below the blocks of `freePort`. */
const spacedPortsFrom = 19_100

async function prepareNodes(
  directory: string,
  write: (folder: string, settings: Settings) => unknown,
  nodeBrokers = 1,
): Promise<void> {
  const voters: Voter[] = []
  for (const nodeId of nodeIds) {
    const port = nodeBrokers > 1 ? spacedPortsFrom + nodeId : await freePort()
    voters.push({ nodeId, port, controllerPort: await freePort() })
  }
  // A flood of many brokers on few cores makes one of them look slow, and the load follows no change of a leader.
  const brokers = nodeBrokers > 1 && {
    "ottla.node.brokers": String(nodeBrokers),
    "ottla.broker.probation.enable": "false",
  }
  for (const own of voters)
    await write(folderOf(directory, own.nodeId), { ...voterSettings(own, voters), ...replicated, ...brokers })
}

/** `nodeOptions` and `node`: the options and the program of Node.js for each node. */
export function ottlaCluster(
  root: string,
  nodeOptions: readonly string[] = [],
  node = process.execPath,
): ClusterSystem {
  return {
    name: "ottla",
    title: "Ottla",
    prepare: (directory, nodeBrokers) => prepareNodes(directory, writeSettings, nodeBrokers),
    startNode: (folder) => startBuild(root, folder, { folder, port: portIn(folder), node, nodeOptions }),
  }
}

/** `jars`: the folder with Kafka's jars. */
export function kafkaCluster(jars: string): ClusterSystem {
  const { name, title, start } = kafka(jars)
  const prepare = (directory: string): Promise<void> =>
    prepareNodes(directory, (folder, settings) => formatKafka(jars, folder, settings))
  return { name, title, prepare, startNode: start }
}

export class Cluster {
  readonly #nodes = new Map<NodeId, Server>()

  constructor(
    readonly system: ClusterSystem,
    readonly directory: string,
  ) {}

  /** The running nodes. */
  get servers(): readonly Server[] {
    return [...this.#nodes.values()]
  }

  /** The ports of all nodes, also of stopped ones. */
  get ports(): readonly number[] {
    return nodeIds.map((nodeId) => portIn(folderOf(this.directory, nodeId)))
  }

  get logDirectories(): readonly string[] {
    return nodeIds.map((nodeId) => join(this.directory, `node-${nodeId}`, "data"))
  }

  server(nodeId: NodeId): Server {
    const server = this.#nodes.get(nodeId)
    if (server === undefined) throw new Error(`node ${nodeId} does not run`)
    return server
  }

  /** Starts the given nodes if they do not run. Resolves when each has responded to a client. */
  async start(wanted: readonly NodeId[] = nodeIds): Promise<void> {
    const starts = wanted.map(async (nodeId) => {
      if (!this.#nodes.has(nodeId))
        this.#nodes.set(nodeId, await this.system.startNode(folderOf(this.directory, nodeId)))
    })
    // Waits for all starts, also if one fails. Otherwise the other nodes would start after the error and stay behind.
    const results = await Promise.allSettled(starts)
    for (const result of results) if (result.status === "rejected") throw result.reason
  }

  /** Stops the given nodes cleanly, all at the same time. */
  async stop(wanted: readonly NodeId[] = nodeIds): Promise<void> {
    await Promise.all(wanted.map((nodeId) => this.#end(nodeId, (server) => server.stop())))
  }

  async kill(wanted: readonly NodeId[] = nodeIds): Promise<void> {
    await Promise.all(wanted.map((nodeId) => this.#end(nodeId, (server) => server.kill())))
  }

  async #end(nodeId: NodeId, end: (server: Server) => Promise<void>): Promise<void> {
    const server = this.#nodes.get(nodeId)
    this.#nodes.delete(nodeId)
    if (server !== undefined) await end(server)
  }
}
