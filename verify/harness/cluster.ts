/**
 * Runs the nodes of a cluster as processes, which can be stopped, killed and started again.
 *
 * A node gets its id, its addresses, its directory and the list of controllers. All other settings keep their defaults
 * unless the caller gives them. It has at most one process at a time.
 */
import { join } from "node:path"
import { type BrokerOptions, BrokerProcess, type ChosenOptions, type Settings } from "./broker-process.js"
import { type ClusterNetwork, type NodeAddress, plainNetwork } from "./cluster-network.js"
import { freePort } from "./free-port.js"
import { temporaryDirectory } from "./processes.js"
import type { RunningTool } from "./running-tool.js"

export const nodeCount = 3

const pastCharactersMax = 2 * 1024 * 1024

export type NodeProcess = Pick<RunningTool, "isAlive" | "output" | "expectAlive" | "kill" | "stop">

/** Starts a process, and resolves when it accepts requests. */
export type Launch<Process> = (options: ChosenOptions & { readonly settings: Settings }) => Promise<Process>

export interface ClusterOptions {
  /** Default: `nodeCount`. The ids begin at 1. */
  readonly count?: number
  /** So many of the first nodes are also controllers. Default: all. */
  readonly controllers?: number
  /** Default: free ports of 127.0.0.1. */
  readonly network?: ClusterNetwork
  /** It gets a folder `node-ID` for each node. Default: a temporary directory. */
  readonly home?: string | undefined
  /** The folder of each node, in place of those in `home`. */
  readonly folders?: readonly string[] | undefined
  readonly settings?: Settings
  /**
   * What differs between the nodes, such as a rack or a program. It is asked at each start. With the option `folder`,
   * the node's own file has its id, its addresses and the controllers.
   */
  readonly optionsOf?: (node: ClusterNode<NodeProcess>) => BrokerOptions
}

const textOf = ({ host, port }: NodeAddress): string => `${host}:${port}`

export class ClusterNode<Process extends NodeProcess = BrokerProcess> {
  #process: Process | undefined
  /** The output of earlier processes of this node. */
  #past = ""

  constructor(
    readonly id: number,
    readonly folder: string,
    readonly httpPort: number,
    private readonly cluster: Cluster<Process>,
  ) {}

  /** The value of `log.dirs`. It is below the node's folder, because that may be the root of a file system. */
  get directory(): string {
    return join(this.folder, "data")
  }

  /** Where clients reach it. */
  get address(): NodeAddress {
    return this.cluster.network.brokerListener(this.id).advertised
  }

  /** Its value of `listeners`, for a caller that adds one. */
  get listeners(): string {
    const { network, controllerIds } = this.cluster
    const ofBroker = `PLAINTEXT://${textOf(network.brokerListener(this.id).bind)}`
    if (!controllerIds.includes(this.id)) return ofBroker
    return `${ofBroker},CONTROLLER://${textOf(network.controllerListener(this.id).bind)}`
  }

  get isAlive(): boolean {
    return this.#process?.isAlive ?? false
  }

  get process(): Process {
    if (this.#process === undefined) throw new Error(`node ${this.id} was never started`)
    return this.#process
  }

  /** The last part of the output of all processes of this node. */
  get output(): string {
    return this.#past + (this.#process?.output ?? "")
  }

  /** The options of its next start. */
  get options(): Parameters<Launch<Process>>[0] {
    const { network, options } = this.cluster
    const own = options.optionsOf?.(this) ?? {}
    return {
      ...this.address,
      httpPort: this.httpPort,
      dataDirectory: this.directory,
      commandPrefix: network.commandPrefix(this.id),
      ...own,
      port: own.port ?? this.address.port,
      settings: { ...(own.folder === undefined && this.#membership()), ...options.settings, ...own.settings },
    }
  }

  #membership(): Settings {
    const { network, controllerIds } = this.cluster
    const isProxied = textOf(network.brokerListener(this.id).bind) !== textOf(this.address)
    const voters = controllerIds.map((id) => `${id}@${textOf(network.controllerListener(id).advertised)}`)
    return {
      "node.id": String(this.id),
      ...(!controllerIds.includes(this.id) && { "process.roles": "broker" }),
      listeners: this.listeners,
      ...(isProxied && { "advertised.listeners": `PLAINTEXT://${textOf(this.address)}` }),
      "controller.quorum.voters": voters.join(","),
    }
  }

  /** Resolves when the node is ready. It becomes ready only when a majority of the controllers runs. */
  async start({ killed }: Pick<BrokerOptions, "killed"> = {}): Promise<void> {
    if (this.isAlive) throw new Error(`node ${this.id} is already running`)
    const process = await this.cluster.launch({ ...this.options, killed })
    this.#past = `${this.output}--- started again ---\n`.slice(-pastCharactersMax)
    this.#process = process
  }

  /** Throws if its process has ended without being killed or stopped. */
  expectAlive(): void {
    this.#process?.expectAlive()
  }

  async kill(): Promise<void> {
    await this.#process?.kill()
  }

  stop(): Promise<void> {
    return this.process.stop()
  }
}

export class Cluster<Process extends NodeProcess = BrokerProcess> {
  readonly nodes: readonly ClusterNode<Process>[]
  readonly controllerIds: readonly number[]

  private constructor(
    readonly options: ClusterOptions,
    readonly network: ClusterNetwork,
    readonly launch: Launch<Process>,
    httpPorts: readonly number[],
  ) {
    const ids = httpPorts.map((_, index) => index + 1)
    const home = options.folders === undefined ? (options.home ?? temporaryDirectory("cluster")) : ""
    const folderOf = (id: number): string => options.folders?.[id - 1] ?? join(home, `node-${id}`)
    this.nodes = ids.map((id) => new ClusterNode(id, folderOf(id), httpPorts[id - 1]!, this))
    this.controllerIds = ids.slice(0, options.controllers)
  }

  /** Chooses the addresses of nodes of Ottla, and starts none. */
  static create(options: ClusterOptions = {}): Promise<Cluster> {
    return Cluster.of(BrokerProcess.start, options)
  }

  /** Like `create`, for processes that start in another way, such as those of Apache Kafka. */
  static async of<Process extends NodeProcess>(
    launch: Launch<Process>,
    options: ClusterOptions = {},
  ): Promise<Cluster<Process>> {
    const { count = nodeCount } = options
    const httpPorts: number[] = []
    while (httpPorts.length < count) httpPorts.push(await freePort())
    return new Cluster(options, options.network ?? (await plainNetwork(count)), launch, httpPorts)
  }

  node(id: number): ClusterNode<Process> {
    return this.nodes[id - 1]!
  }

  /** The processes that run. */
  get processes(): Process[] {
    return this.nodes.filter(({ isAlive }) => isAlive).map(({ process }) => process)
  }

  get bootstrap(): string {
    return this.nodes.map(({ address }) => textOf(address)).join(",")
  }

  /**
   * Starts the nodes at the same time; by default all that do not run. If one fails, the others are killed, because
   * they may wait for it.
   */
  async start(nodes: readonly ClusterNode<Process>[] = this.nodes.filter(({ isAlive }) => !isAlive)): Promise<void> {
    const failure = new AbortController()
    await Promise.all(
      nodes.map((node) => node.start({ killed: failure.signal }).catch((error) => failure.abort(error))),
    )
    if (failure.signal.aborted) await this.kill(nodes)
    failure.signal.throwIfAborted()
  }

  /** Stops the nodes cleanly, one after another, as an operator would. */
  async stop(): Promise<void> {
    for (const node of this.nodes) if (node.isAlive) await node.stop()
  }

  /** Kills the nodes at the same time. */
  async kill(nodes: readonly ClusterNode<Process>[] = this.nodes): Promise<void> {
    await Promise.all(nodes.map((node) => node.kill()))
  }

  expectAlive(): void {
    for (const node of this.nodes) node.expectAlive()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.kill()
  }
}
