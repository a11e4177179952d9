/**
 * Runs a cluster of three nodes as processes of the built command. Each node is broker and controller. Nodes can be
 * started, killed, paused and stopped.
 *
 * A node has at most one process at a time, always with the same data directory. `view.ts` reads the state of the
 * cluster.
 */
import type { SpawnOptions } from "node:child_process"
import { mkdirSync } from "node:fs"
import { join } from "node:path"
import { BrokerProcess } from "../../verify/harness/broker-process.js"
import { expect } from "../work.js"
import type { ClusterNetwork } from "./network.js"

export const nodeCount = 3

const pastCharactersMax = 2 * 1024 * 1024

/** Settings for safe replication: three replicas, of which two must have a record before it is acknowledged. */
const safeSettings = {
  "default.replication.factor": "3",
  "min.insync.replicas": "2",
  "offsets.topic.replication.factor": "3",
}

export interface ClusterOptions {
  readonly network: ClusterNetwork
  /** One directory for each node. It may be empty or contain the data of earlier processes. */
  readonly directories: readonly string[]
  readonly settings?: Readonly<Record<string, string>>
  readonly nodeOptions?: readonly string[]
  /** `dist/ottla.js` of another build. */
  readonly program?: string
  readonly spawnOf?: (node: number) => SpawnOptions
  /** Settings that differ between the nodes, for example the rack. */
  readonly settingsOf?: (node: number) => Readonly<Record<string, string>>
}

export class ClusterNode {
  #process: BrokerProcess | undefined
  /** The output of earlier processes of this node. */
  #past = ""

  constructor(
    readonly id: number,
    private readonly options: ClusterOptions,
  ) {
    mkdirSync(this.directory, { recursive: true })
  }

  /**
   * The value of `log.dirs`. It is a subfolder of the given directory, because that may be the root of a file system.
   */
  get directory(): string {
    return join(this.options.directories[this.id - 1]!, "logs")
  }

  get isAlive(): boolean {
    return this.#process?.isAlive ?? false
  }

  get process(): BrokerProcess {
    expect(this.#process !== undefined, `node ${this.id} was never started`)
    return this.#process
  }

  /** The last part of the output of all processes of this node. */
  get output(): string {
    return this.#past + (this.#process?.output ?? "")
  }

  /** Resolves when the node is ready. The first node of a cluster becomes ready only when others are running. */
  async start(killed?: AbortSignal): Promise<void> {
    const { network, settings, settingsOf } = this.options
    expect(!this.isAlive, `node ${this.id} is already running`)
    this.#past = `${this.output}--- started again ---\n`.slice(-pastCharactersMax)
    const [broker, controller] = [network.brokerListener(this.id), network.controllerListener(this.id)]
    const voters = Array.from({ length: nodeCount }, (_, index) => {
      const { host, port } = network.controllerListener(index + 1).advertised
      return `${index + 1}@${host}:${port}`
    })
    this.#process = await BrokerProcess.start({
      ...broker.advertised,
      killed,
      nodeOptions: this.options.nodeOptions ?? [],
      program: this.options.program,
      spawn: this.options.spawnOf?.(this.id) ?? {},
      dataDirectory: this.directory,
      commandPrefix: network.commandPrefix(this.id),
      settings: {
        "node.id": String(this.id),
        listeners: `PLAINTEXT://${broker.bind.host}:${broker.bind.port},CONTROLLER://${controller.bind.host}:${controller.bind.port}`,
        "advertised.listeners": `PLAINTEXT://${broker.advertised.host}:${broker.advertised.port}`,
        "controller.quorum.voters": voters.join(","),
        ...safeSettings,
        ...settings,
        ...settingsOf?.(this.id),
      },
    })
  }

  kill(): Promise<void> {
    return this.process.kill()
  }

  stop(): Promise<void> {
    return this.process.stop()
  }
}

export class Cluster {
  readonly nodes: readonly ClusterNode[]

  constructor(readonly options: ClusterOptions) {
    this.nodes = Array.from({ length: nodeCount }, (_, index) => new ClusterNode(index + 1, options))
  }

  /** Starts the nodes at the same time, because none becomes ready before two are running. */
  async start(nodes: readonly ClusterNode[] = this.nodes): Promise<void> {
    await Promise.all(nodes.map((node) => node.start()))
  }

  /** Stops the nodes cleanly, one after another, as an operator would. */
  async stop(): Promise<void> {
    for (const node of this.nodes) if (node.isAlive) await node.stop()
  }

  node(id: number): ClusterNode {
    return this.nodes[id - 1]!
  }

  get bootstrap(): string {
    return this.nodes
      .map(({ id }) => this.options.network.brokerListener(id).advertised)
      .map(({ host, port }) => `${host}:${port}`)
      .join(",")
  }

  /** Throws if a node has ended without being killed. */
  expectAlive(): void {
    for (const { id, isAlive, process } of this.nodes)
      expect(isAlive, `node ${id} ended by itself:\n${process.lastLines}`)
  }
}
