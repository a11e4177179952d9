/** Runs three nodes, each of any version, one broker as the source of mirrors, and one from a backup. */
import { join } from "node:path"
import type { BrokerOptions, Settings } from "../../verify/harness/broker-process.js"
import { Cluster, type ClusterNode } from "../../verify/harness/cluster.js"
import { freePort } from "../../verify/harness/free-port.js"
import { threeReplicas } from "../../verify/harness/kafka-process.js"
import { temporaryDirectory } from "../../verify/harness/processes.js"

export const nodeIds: readonly number[] = [1, 2, 3]

export const sourceId = 4
const restoredId = 5

const firstSettings: Settings = {
  "auto.create.topics.enable": "false",
  "offsets.topic.num.partitions": "3",
  "group.initial.rebalance.delay.ms": "0",
  // The new version must also read a snapshot of the old one.
  "metadata.log.max.record.bytes.between.snapshots": "4096",
}

/** For the features that ebdbab7 lacks. */
const laterSettings: Settings = {
  "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
  "super.users": "User:ANONYMOUS;User:root",
  "sasl.enabled.mechanisms": "SCRAM-SHA-256,SCRAM-SHA-512",
  "delegation.token.secret.key": "the secret of the upgrade check",
  "transaction.state.log.num.partitions": "3",
  "share.coordinator.state.topic.num.partitions": "3",
  "rlmm.config.remote.log.metadata.topic.num.partitions": "3",
  "remote.log.storage.system.enable": "true",
  "remote.log.manager.task.interval.ms": "500",
  "log.retention.check.interval.ms": "500",
  "log.initial.task.delay.ms": "500",
  "group.streams.initial.rebalance.delay.ms": "0",
  "log.cleaner.backoff.ms": "500",
}

/** For the features that 67cfb06 lacks. */
const serviceSettings: Settings = { "ottla.query.secret": "the secret of the upgrade check" }

/** The position in `releases` of the first one that chooses the replicas by itself. */
const choosesReplicasFrom = 7

export class UpgradedCluster {
  readonly folder: string = temporaryDirectory("upgrade")
  readonly store: string = join(this.folder, "objects")
  /** These have the ids of this check. The source and the restored node are node 1 of their own clusters. */
  readonly #nodes = new Map<number, ClusterNode>()
  readonly #saslPorts = new Map<number, number>()
  /** The root of the version with which each node starts. */
  readonly #roots = new Map<number, string>()

  private constructor(private readonly releaseIndex: number) {}

  /** `releaseIndex`: the position in `releases` of the version that the nodes have at first. */
  static async create(releaseIndex: number): Promise<UpgradedCluster> {
    const all = new UpgradedCluster(releaseIndex)
    for (const ids of [nodeIds, [sourceId], [restoredId]]) {
      const { nodes } = await Cluster.create({
        count: ids.length,
        folders: ids.map((id) => join(all.folder, `node-${id}`)),
        optionsOf: ({ id }) => all.#optionsOf(ids[id - 1]!),
      })
      for (const [index, id] of ids.entries()) {
        all.#nodes.set(id, nodes[index]!)
        all.#saslPorts.set(id, await freePort())
      }
    }
    return all
  }

  get hasLaterFeatures(): boolean {
    return this.releaseIndex > 0
  }

  address(id: number, listener: "plain" | "sasl" | "http"): string {
    const { address, httpPort } = this.#nodes.get(id)!
    return `${address.host}:${{ plain: address.port, sasl: this.#saslPorts.get(id), http: httpPort }[listener]}`
  }

  get bootstrap(): string {
    return nodeIds.map((id) => this.address(id, "plain")).join(",")
  }

  get source(): string {
    return this.address(sourceId, "plain")
  }

  /** All versions of a node get the same settings. */
  #optionsOf(id: number): BrokerOptions {
    const program = join(this.#roots.get(id)!, "dist/ottla.js")
    if (id === sourceId) return { program, settings: { "offsets.topic.num.partitions": "1" } }
    const later: Settings = {
      ...laterSettings,
      listeners: `${this.#nodes.get(id)!.listeners},SASL_PLAINTEXT://${this.address(id, "sasl")}`,
      "rsm.config.storage.root": this.store,
    }
    const settings = {
      ...firstSettings,
      ...(this.releaseIndex < choosesReplicasFrom && threeReplicas),
      ...(this.hasLaterFeatures && later),
      ...(this.releaseIndex > 1 && serviceSettings),
    }
    return { program, settings }
  }

  start(id: number, root: string): Promise<void> {
    this.#roots.set(id, root)
    return this.#nodes.get(id)!.start()
  }

  /** Starts node 1 again as a cluster of its own, after `restore` has filled its empty disk. Returns its address. */
  async startRestored(root: string, restore: (flags: string[]) => Promise<unknown>): Promise<string> {
    this.#roots.set(restoredId, root)
    const node = this.#nodes.get(restoredId)!
    const settings = { ...node.options.settings, "log.dirs": node.directory }
    await restore(Object.entries(settings).flatMap(([name, value]) => ["--set", `${name}=${value}`]))
    await node.start()
    return this.address(restoredId, "plain")
  }

  startSource(root: string): Promise<void> {
    return this.start(sourceId, root)
  }

  async kill(id: number): Promise<void> {
    this.expectAlive()
    await this.#nodes.get(id)!.kill()
  }

  expectAlive(): void {
    for (const node of this.#nodes.values()) node.expectAlive()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#nodes.values().map((node) => node.kill()))
  }
}
