/** Runs three nodes, each of any version, one broker as the source of mirrors, and one from a backup. */
import { setMaxListeners } from "node:events"
import { join } from "node:path"
import { BrokerProcess, type Settings } from "../../verify/harness/broker-process.js"
import { freePort } from "../../verify/harness/free-port.js"
import { temporaryDirectory } from "../../verify/harness/processes.js"

type Ports = Readonly<Record<"plain" | "controller" | "sasl" | "http", number>>

export const nodeIds: readonly number[] = [1, 2, 3]

export const sourceId = 4
const restoredId = 5
/** The processes that one check starts. Each listens for its end. */
const startsMax = 20

const firstSettings: Settings = {
  "auto.create.topics.enable": "false",
  "default.replication.factor": "3",
  "min.insync.replicas": "2",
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

export class UpgradedCluster {
  readonly folder: string = temporaryDirectory("upgrade")
  readonly store: string = join(this.folder, "objects")
  readonly #nodes = new Map<number, BrokerProcess>()
  readonly #ended = new AbortController()

  private constructor(
    readonly ports: ReadonlyMap<number, Ports>,
    private readonly releaseIndex: number,
  ) {
    setMaxListeners(startsMax, this.#ended.signal)
  }

  /** `releaseIndex`: the position in `releases` of the version that the nodes have at first. */
  static async create(releaseIndex: number): Promise<UpgradedCluster> {
    const ports = new Map<number, Ports>()
    for (const id of [...nodeIds, sourceId, restoredId])
      ports.set(id, {
        plain: await freePort(),
        controller: await freePort(),
        sasl: await freePort(),
        http: await freePort(),
      })
    return new UpgradedCluster(ports, releaseIndex)
  }

  get hasLaterFeatures(): boolean {
    return this.releaseIndex > 0
  }

  address(id: number, listener: keyof Ports): string {
    return `127.0.0.1:${this.ports.get(id)![listener]}`
  }

  get bootstrap(): string {
    return nodeIds.map((id) => this.address(id, "plain")).join(",")
  }

  get source(): string {
    return this.address(sourceId, "plain")
  }

  /** All versions of a node get the same settings. */
  start(id: number, root: string): Promise<void> {
    return this.#run(id, root, this.#settingsOf(id))
  }

  #settingsOf(id: number): Settings {
    const listeners = `PLAINTEXT://${this.address(id, "plain")},CONTROLLER://${this.address(id, "controller")}`
    const later: Settings = {
      ...laterSettings,
      listeners: `${listeners},SASL_PLAINTEXT://${this.address(id, "sasl")}`,
      "rsm.config.storage.root": this.store,
    }
    return {
      ...firstSettings,
      listeners,
      "node.id": String(id),
      "controller.quorum.voters": nodeIds.map((each) => `${each}@${this.address(each, "controller")}`).join(","),
      ...(this.hasLaterFeatures ? later : {}),
      ...(this.releaseIndex > 1 ? serviceSettings : {}),
    }
  }

  /** Starts node 1 again as a cluster of its own, after `restore` has filled its empty disk. Returns its address. */
  async startRestored(root: string, restore: (flags: string[]) => Promise<unknown>): Promise<string> {
    const settings: Settings = {
      ...this.#settingsOf(restoredId),
      "node.id": "1",
      "controller.quorum.voters": `1@${this.address(restoredId, "controller")}`,
      "log.dirs": join(this.folder, `node-${restoredId}`),
    }
    await restore(Object.entries(settings).flatMap(([name, value]) => ["--set", `${name}=${value}`]))
    await this.#run(restoredId, root, settings)
    return this.address(restoredId, "plain")
  }

  startSource(root: string): Promise<void> {
    return this.#run(sourceId, root, { "offsets.topic.num.partitions": "1" })
  }

  async #run(id: number, root: string, settings: Settings): Promise<void> {
    const node = await BrokerProcess.start({
      program: join(root, "dist/ottla.js"),
      port: this.ports.get(id)!.plain,
      dataDirectory: join(this.folder, `node-${id}`),
      httpPort: this.ports.get(id)!.http,
      settings,
      killed: this.#ended.signal,
    })
    this.#nodes.set(id, node)
  }

  async kill(id: number): Promise<void> {
    this.expectAlive()
    await this.#nodes.get(id)!.kill()
  }

  expectAlive(): void {
    for (const node of this.#nodes.values()) node.expectAlive()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#ended.abort()
    await Promise.all([...this.#nodes.values()].map((node) => node.kill()))
  }
}
