/** Starts one or three nodes under limits of the system, and has the steps that the checks of budgets share. */
import { randomUUID } from "node:crypto"
import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { Client } from "../../src/client/index.js"
import { createNodeEnv } from "../../src/core/env/node/index.js"
import { WireClient } from "../../src/core/net/wire-client.js"
import type { BrokerProcess, Settings } from "../../verify/harness/broker-process.js"
import { Cluster } from "../../verify/harness/cluster.js"
import { ClusterView } from "../cluster/view.js"
import { Skip } from "../work.js"

export interface Limits {
  readonly settings?: Settings
  readonly commandPrefix?: readonly string[]
  /** Of each node. */
  readonly memoryBytes?: number
}

const { network } = createNodeEnv()

/** A child of this process's own control group, so the limits of that group still apply. */
function memoryGroup(bytes: number): string {
  const own = existsSync("/proc/self/cgroup") && /:memory:(.*)/.exec(readFileSync("/proc/self/cgroup", "utf8"))?.[1]
  if (!own || process.getuid?.() !== 0) throw new Skip("a memory limit needs root and control groups of version 1")
  const group = join("/sys/fs/cgroup/memory", own, `ottla-${randomUUID()}`)
  mkdirSync(group)
  writeFileSync(join(group, "memory.limit_in_bytes"), String(bytes))
  return group
}

export class LimitedNodes {
  cluster!: Cluster
  client!: Client
  readonly #groups: string[] = []
  readonly #connections: WireClient[] = []

  async start(count: 1 | 3, { settings = {}, commandPrefix = [], memoryBytes }: Limits): Promise<void> {
    for (let id = 1; id <= count && memoryBytes !== undefined; id++) this.#groups.push(memoryGroup(memoryBytes))
    const prefixOf = (id: number): string[] =>
      memoryBytes === undefined
        ? [...commandPrefix]
        : ["sh", "-c", 'echo $$ > "$0/cgroup.procs" && exec "$@"', this.#groups[id - 1]!]
    this.cluster = await Cluster.create({ count, settings, optionsOf: ({ id }) => ({ commandPrefix: prefixOf(id) }) })
    await this.cluster.start()
    this.client = new Client({ bootstrap: this.bootstrap })
  }

  get brokers(): BrokerProcess[] {
    return this.cluster.nodes.map(({ process }) => process)
  }

  get bootstrap(): string {
    return this.cluster.bootstrap
  }

  /** Creates the topic "t". Returns the leader of its first partition. */
  async createTopic(partitions: number): Promise<BrokerProcess> {
    await new ClusterView(this.bootstrap).ask((client) => client.createTopic("t", partitions))
    return this.brokers[
      this.brokers.length > 1 ? (await new ClusterView(this.bootstrap).inSync("t"))[0]!.leader - 1 : 0
    ]!
  }

  async connect(port: number): Promise<WireClient> {
    const connection = await WireClient.connect(network, { host: "127.0.0.1", port })
    this.#connections.push(connection)
    return connection
  }

  async close(): Promise<void> {
    for (const connection of this.#connections) connection.close()
    await this.client?.close()
    await this.cluster?.kill()
    for (const group of this.#groups) rmdirSync(group)
  }
}

export async function budgetFigure(
  { url }: BrokerProcess,
  figure: "used" | "limit" | "refused_total",
  budget: string,
): Promise<number> {
  const text = await (await fetch(`${url}/metrics`)).text()
  return Number(new RegExp(`^ottla_budget_${figure}\\{.*budget="${budget}".* (.*)`, "m").exec(text)?.[1])
}

export const peakMiB = ({ pid }: BrokerProcess): number =>
  Math.round(Number(/VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, "utf8"))![1]) / 1024)
