/** Defines the clusters of three nodes that are measured, of Ottla and of Apache Kafka. Both get the same settings. */
import { existsSync } from "node:fs"
import { dirname } from "node:path"
import { type Settings, settingsOf } from "../verify/harness/broker-process.js"
import { Cluster, type ClusterOptions, type Launch, nodeCount } from "../verify/harness/cluster.js"
import { plainNetwork } from "../verify/harness/cluster-network.js"
import { kafkaRoles, threeReplicas } from "../verify/harness/kafka-process.js"
import { deletesSoon, formatKafka, kafka, type Server, startBuild, type System } from "./systems.js"

export type Servers = Cluster<Server>

export interface ClusterPlan extends Pick<ClusterOptions, "home" | "folders" | "optionsOf"> {
  /** Only Ottla has more than one broker in a node. */
  readonly nodeBrokers?: number
}

export interface ClusterSystem extends Pick<System, "name" | "title"> {
  /** Starts no node. */
  create(plan: ClusterPlan): Promise<Servers>
}

/** Each further broker of a node adds 10 to the port, so the ports lie below the blocks of `freePort`. */
const spacedPortsFrom = 19_100

async function create(launch: Launch<Server>, { nodeBrokers = 1, ...options }: ClusterPlan): Promise<Servers> {
  // Apache Kafka needs the replicas, and so does a build of Ottla before 0.7.
  const settings: Settings = { ...threeReplicas, ...settingsOf([deletesSoon]) }
  if (nodeBrokers === 1) return Cluster.of(launch, { ...options, settings })
  // A flood of many brokers on few cores makes one of them look slow, and the load follows no change of a leader.
  const brokers = { "ottla.node.brokers": String(nodeBrokers), "ottla.broker.probation.enable": "false" }
  const network = await plainNetwork(nodeCount, (id) => spacedPortsFrom + id)
  return Cluster.of(launch, { ...options, network, settings: { ...settings, ...brokers } })
}

/** `nodeOptions` and `node`: the options and the program of Node.js for each node. */
export function ottlaCluster(
  root: string,
  nodeOptions: readonly string[] = [],
  node = process.execPath,
): ClusterSystem {
  const launch: Launch<Server> = (own) => startBuild(root, dirname(own.dataDirectory), { ...own, node, nodeOptions })
  return { name: "ottla", title: "Ottla", create: (plan) => create(launch, plan) }
}

/** `jars`: the folder with Kafka's jars. */
export function kafkaCluster(jars: string): ClusterSystem {
  const { name, title, start } = kafka(jars)
  const launch: Launch<Server> = async ({ dataDirectory, settings }) => {
    const folder = dirname(dataDirectory)
    if (!existsSync(dataDirectory)) await formatKafka(jars, folder, { ...kafkaRoles, ...settings })
    return start(folder)
  }
  return { name, title, create: (plan) => create(launch, plan) }
}

export const logDirectoriesOf = ({ nodes }: Servers): string[] => nodes.map(({ directory }) => directory)

/** Stops all nodes cleanly at the same time. */
export const stopTogether = ({ processes }: Servers): Promise<unknown> =>
  Promise.all(processes.map((server) => server.stop()))
