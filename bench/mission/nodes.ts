/** Starts three nodes, of Ottla or of the model, and names the command of their clients. */
import { mkdirSync, rmSync } from "node:fs"
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import { nodeCount } from "../../verify/harness/cluster.js"
import { freePort } from "../../verify/harness/free-port.js"
import { start } from "../../verify/harness/processes.js"
import { RunningTool } from "../../verify/harness/running-tool.js"
import type { ClusterSystem } from "../clusters.js"
import { type Context, onFreshCluster } from "../context.js"
import type { Subject } from "../report.js"
import { host } from "../systems.js"
import { type Command, ownClients, unreadRecordsMax } from "./clients.js"

const topic = "orders"
const partitions = 30
/** librdkafka's default. The producer of a steady load has none. */
const highestRateLingerMs = 5

export interface Nodes {
  readonly subject: Subject
  readonly title: string
  readonly servers: readonly { readonly pid: number }[]
  /** `groups`: the reading groups at the highest rate. 0: the clients for latency, with one consumer. */
  clients(groups: number): Command
  /** Ottla's client. The model has only one. */
  readonly ownClients?: Command
}

export interface ThreeNodes extends Pick<Nodes, "title"> {
  /** Starts new nodes for `work`. Afterwards, also after an error, stops them and deletes their data. */
  open(work: (nodes: Nodes) => Promise<void>): Promise<void>
}

/** `latencyProgram`: the compiled `latency.c`. */
export function ottlaNodes(context: Context, system: ClusterSystem, latencyProgram: string): ThreeNodes {
  const { name: subject, title } = system
  const open: ThreeNodes["open"] = (work) =>
    onFreshCluster(context, system, async (cluster, client) => {
      const [servers, bootstrap] = [cluster.processes, `${host}:${cluster.node(1).address.port}`]
      await client.createTopic(topic, partitions)
      const clients = (groups: number): Command => [
        latencyProgram,
        bootstrap,
        topic,
        ...[partitions, groups, groups === 0 ? 0 : highestRateLingerMs, unreadRecordsMax].map(String),
      ]
      await work({ subject, title, servers, clients, ownClients: ownClients(bootstrap, [topic]) })
    })
  return { title, open }
}

const pathOf = (name: string): string => fileURLToPath(new URL(name, import.meta.url))

export function modelNodes({ directory }: Context): ThreeNodes {
  const node = process.execPath
  const title = "the model"
  const open: ThreeNodes["open"] = async (work) => {
    const folder = join(directory, "model")
    mkdirSync(folder, { recursive: true })
    const ports: string[] = []
    while (ports.length < nodeCount) ports.push(String(await freePort()))
    const children = ports.map((port, index) => {
      const others = ports.filter((other) => other !== port)
      const args = [pathOf("./model-node.js"), join(folder, `journal-${index}`), port, ...others]
      return new RunningTool("a node of the model", start(node, args))
    })
    try {
      await Promise.all(children.map((child) => child.printed(/^ready$/m)))
      const clients = (groups: number): Command => [
        node,
        pathOf("./model-clients.js"),
        ...[Math.max(groups, 1), unreadRecordsMax, ...ports].map(String),
      ]
      await work({ subject: "limit", title, servers: children, clients })
    } finally {
      await Promise.all(children.map((child) => child.kill()))
      rmSync(folder, { recursive: true, force: true })
    }
  }
  return { title, open }
}
