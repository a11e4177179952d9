/**
 * Sets up the cluster of one trial: three nodes with default settings, and a host for the operator's commands.
 *
 * Unlike the site of the rehearsal it has no TLS and no scaled settings, because the targets are for the defaults.
 */
import { appendFileSync } from "node:fs"
import { get } from "node:http"
import { join } from "node:path"
import type * as library from "../../src/client/index.js"
import { brokerIdStride, brokersSetting } from "../../src/core/config/node-brokers.js"
import type { BrokerOptions } from "../../verify/harness/broker-process.js"
import { eventually } from "../../verify/harness/until.js"
import { importFrom } from "../../verify/promises/releases.js"
import { Cluster } from "../../verify/harness/cluster.js"
import { NamespaceNetwork } from "../cluster/namespaces.js"
import { clients } from "../../verify/harness/cluster-network.js"
import { ClusterView } from "../cluster/view.js"
import { SlowDisk } from "../production/slow-disk.js"
import { SmallFileSystem } from "../resources/small-file-system.js"
import { succeeded } from "../upgrade/stage.js"
import { run, type RunResult } from "../work.js"
import { Links } from "./links.js"
import { NameServer } from "./name-server.js"

export const nodeIds: readonly number[] = [1, 2, 3]
export const operatorHost = 4
export const httpPort = 8082
const memoryDiskSize = "256M"
const readinessMsMax = 1_000
const commandMsMax = 10_000

export interface StagePlan {
  /** The root of a built checkout, for nodes, commands and clients. */
  readonly build: string
  /** The number of brokers in each node. */
  readonly brokers: number
  /** The compiled `slow-syncs.c`. */
  readonly slowSyncs: string
  /** A folder for each node. Undefined: each gets a tmpfs. */
  readonly directories: readonly string[] | undefined
  /** Gets the output of nodes, commands and clients. */
  readonly logFile: string
}

interface TopicPlan {
  readonly configs?: Record<string, string>
  readonly nth?: number
}

export class Stage {
  /** It asks at the nodes' addresses, so it needs no name server. */
  readonly view: ClusterView
  readonly names: NameServer
  readonly #disks: readonly SlowDisk[]

  private constructor(
    private readonly plan: StagePlan,
    private readonly hasNames: boolean,
    private readonly network: NamespaceNetwork,
    readonly links: Links,
    private readonly Client: typeof library.Client,
    readonly cluster: Cluster,
  ) {
    this.#disks = nodeIds.map(() => new SlowDisk(plan.slowSyncs))
    this.names = new NameServer(new Map(nodeIds.map((id) => [this.#hostOf(id), this.addressOf(id)])))
    this.view = new ClusterView(cluster.bootstrap)
  }

  #optionsOf(id: number): BrokerOptions {
    const { network, plan } = this
    const controllerOf = (node: number): string => `${this.#hostOf(node)}:${network.controllerListener(node).bind.port}`
    return {
      program: this.#program,
      // Linux shares the cores between sessions, so a busy node does not starve the others.
      spawn: { detached: true, env: this.disk(id).env },
      settings: {
        "advertised.listeners": `PLAINTEXT://${this.#brokerOf(id)},CONTROLLER://${controllerOf(id)}`,
        "controller.quorum.voters": nodeIds.map((voter) => `${voter}@${controllerOf(voter)}`).join(","),
        "ottla.http.listeners": `http://${this.addressOf(id)}:${httpPort}`,
        ...(plan.brokers > 1 && { [brokersSetting]: String(plan.brokers) }),
      },
    }
  }

  /** Starts no node. `hasNames`: nodes and clients use host names, which `names` resolves. */
  static async create(plan: StagePlan, hasNames: boolean): Promise<Stage> {
    const network = await NamespaceNetwork.open(operatorHost)
    const links = await Links.open(network, [clients, ...nodeIds, operatorHost])
    const inMemory = async (): Promise<string> => (await SmallFileSystem.mount("tmpfs", memoryDiskSize)).path
    const folders = plan.directories ?? (await Promise.all(nodeIds.map(inMemory)))
    const { Client } = await importFrom<typeof library>(plan.build, "dist/client.mjs")
    const cluster = await Cluster.create({ network, folders, optionsOf: ({ id }) => stage.#optionsOf(id) })
    const stage: Stage = new Stage(plan, hasNames, network, links, Client, cluster)
    if (hasNames) await stage.names.listen(stage.addressOf(clients))
    return stage
  }

  disk(id: number): SlowDisk {
    return this.#disks[id - 1]!
  }

  addressOf(host: number): string {
    return this.network.brokerListener(host).bind.host
  }

  /** Returns a client with its default settings. */
  connect(name: string): library.Client {
    const log = (...parts: unknown[]): void => this.log(name, JSON.stringify(parts))
    const bootstrap = nodeIds.map((id) => this.#brokerOf(id)).join(",")
    return new this.Client({ bootstrap, logger: { info: log, warn: log, error: log } })
  }

  /**
   * Creates a topic with one partition for each of the leading nodes, and a replica on each node. `nth`: which broker
   * of a node leads. The followers are the next brokers of their nodes.
   */
  async createTopic(
    name: string,
    leaders: readonly number[],
    { configs = {}, nth = 0 }: TopicPlan = {},
  ): Promise<void> {
    await using client = this.connect("admin")
    const replicaOf = (leader: number, index: number): number =>
      ((leader - 1 + index) % nodeIds.length) + 1 + ((nth + index) % this.plan.brokers) * brokerIdStride
    const assignments = leaders.map((leader) => nodeIds.map((_, index) => replicaOf(leader, index)))
    succeeded(await client.admin().createTopics([{ name, assignments, configs }]))
  }

  controller(): Promise<number> {
    return eventually("there is an active controller", () => this.view.controller())
  }

  /** Runs `ottla` on the operator's host, with this node as its bootstrap. Undefined: it has not ended in time. */
  async command(at: number, ...words: string[]): Promise<RunResult | undefined> {
    const [command, ...prefix] = this.network.commandPrefix(operatorHost)
    const args = [...prefix, process.execPath, this.#program, ...words, "-b", this.#brokerOf(at)]
    const result = await run(command!, args, { timeoutMs: commandMsMax }).catch(() => undefined)
    this.log("operator", `ottla ${words.join(" ")}: ${JSON.stringify(result ?? "no result")}`)
    return result
  }

  /** The status of /readyz, as the clients see it. Undefined: no response. */
  readiness(id: number): Promise<number | undefined> {
    const options = { agent: false, signal: AbortSignal.timeout(readinessMsMax) }
    return new Promise((resolve) => {
      get(`http://${this.addressOf(id)}:${httpPort}/readyz`, options, (response) =>
        resolve(response.resume().statusCode),
      ).on("error", () => resolve(undefined))
    })
  }

  log(source: string, line: string): void {
    appendFileSync(this.plan.logFile, `${new Date().toISOString()} ${source}: ${line}\n`)
  }

  logNodes(): void {
    for (const { id, output } of this.cluster.nodes) this.log(`output of node ${id}`, `\n${output}`)
  }

  get #program(): string {
    return join(this.plan.build, "dist/ottla.js")
  }

  #hostOf(id: number): string {
    return this.hasNames ? `kafka${id}.test` : this.addressOf(id)
  }

  #brokerOf(id: number): string {
    return `${this.#hostOf(id)}:${this.network.brokerListener(id).bind.port}`
  }
}
