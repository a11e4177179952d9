/**
 * The actions of an operator in a story: start and stop nodes, change disks and settings, and wait for a healthy
 * cluster.
 *
 * A cluster is healthy when every node serves, every partition has a leader and all replicas in sync, and every
 * controller votes with its present disk. A process that ends by itself is a violation unless the story expects it.
 */
import { zeroUuid } from "../../../src/core/base/ids.js"
import { ClientCore } from "../../../src/client/core.js"
import type { Admin } from "../../../src/client/admin/admin.js"
import { describeQuorum } from "../../../src/core/protocol/messages/describe-quorum.js"
import { metadata } from "../../../src/core/protocol/messages/metadata.js"
import { decodeMetaProperties, metaPropertiesFile } from "../../../src/broker/storage/files/checkpoint-files.js"
import { untilSimulated } from "../../harness/simulated-until.js"
import { ViolationError } from "../../history.js"
import type { SimulatedNode } from "../../../src/core/sim/node.js"
import type { SeededRandom } from "../../../src/core/sim/random.js"
import type { World } from "../../../src/core/sim/world.js"
import { brokerPort, controllerPort, type Ending, OperatedNode } from "./operated-node.js"
import type { NodeSpec, OperationsOptions } from "./options.js"
import { Records } from "./records.js"
import type { Tools } from "./stories.js"
import { Wires } from "./wires.js"

/** Time for the cluster to become healthy after a story. */
export const healthyWithinMs = 120_000

export type FlushPolicy = "flush" | "replicated"

export const policySetting = "ottla.flush.policy"
const minimumSetting = "min.insync.replicas"

/** Configs of every topic. Records are accepted even if clocks are wrong. */
const topicConfigs = { "retention.ms": "600000", "message.timestamp.after.max.ms": "9223372036854775807" }

export class Operator {
  readonly nodes: readonly OperatedNode[]
  readonly clients: SimulatedNode
  readonly records: Records
  readonly #wires: Wires
  /**
   * The weakest present or recent guarantee of each topic: its flush policy, and the number of replicas that have a
   * record.
   */
  readonly policies = new Map<string, FlushPolicy>()
  readonly minimums = new Map<string, number>()
  readonly counts = { records: 0, starts: 0, reasons: 0 }

  constructor(
    readonly world: World,
    readonly options: OperationsOptions,
    readonly random: SeededRandom,
    readonly tools: Tools,
  ) {
    this.nodes = options.nodes.map((spec) => {
      const node = this.#addNode(`node${spec.id}`, spec)
      node.directories = Array.from({ length: options.directories }, (_, index) => `/data${index}`)
      return node
    })
    this.clients = world.addNode("clients")
    this.#wires = new Wires(this.clients.env)
    this.records = new Records(world, this.#wires, this.brokers, random.fork("records"))
  }

  #addNode(name: string, spec: NodeSpec): OperatedNode {
    return new OperatedNode(spec, this.world.addNode(name), {
      quorum: () => this.#quorum(),
      onEnded: (node, reason) => this.#onEnded(node, reason),
      brokersOfMachine: this.tools.brokersOfMachine,
    })
  }

  /** Adds a second machine with the same settings and disks, as a cloned virtual machine has. */
  addClone({ spec, machine, settings, directories }: OperatedNode): OperatedNode {
    const clone = this.#addNode(`clone${spec.id}`, spec)
    clone.machine.disk.replaceWith(machine.disk.names.copy())
    return Object.assign(clone, { settings, directories })
  }

  get brokers(): OperatedNode[] {
    return this.nodes.filter(({ spec }) => spec.isBroker)
  }

  get controllers(): OperatedNode[] {
    return this.nodes.filter(({ spec }) => spec.isController)
  }

  #quorum(): Record<string, string> {
    const servers = this.controllers.map((node) => `${node.address}:${controllerPort}`)
    const voters = this.controllers.map((node, index) => `${node.id}@${servers[index]}`)
    return this.options.namesVoters
      ? { "controller.quorum.voters": voters.join(",") }
      : { "controller.quorum.bootstrap.servers": servers.join(","), "controller.quorum.auto.join.enable": "true" }
  }

  #onEnded(node: OperatedNode, reason: string): void {
    this.counts.reasons += 1
    if (this.#refusing.includes(node)) return
    this.#violation ??= new ViolationError(`node ${node.id} ended by itself: ${reason}`)
  }

  #violation: ViolationError | undefined

  verify(): void {
    if (this.#violation !== undefined) throw this.#violation
  }

  /** Does not wait until the nodes serve. */
  start(...nodes: readonly OperatedNode[]): void {
    for (const node of nodes) {
      this.counts.starts += 1
      void node.start()
    }
  }

  #refusing: readonly OperatedNode[] = []

  /**
   * Starts a node that must end by itself. Its reason must match `reason`, which contains the help for the operator.
   */
  refuses(node: OperatedNode, reason: RegExp): Promise<RegExpExecArray> {
    return this.oneRefuses([node], reason)
  }

  /** Starts the first of these nodes. One of them must then end by itself with a reason that matches. */
  async oneRefuses(nodes: readonly OperatedNode[], reason: RegExp): Promise<RegExpExecArray> {
    const [node] = nodes as [OperatedNode]
    this.#refusing = nodes
    this.start(node)
    await this.until(`node ${node.id} ends with the reason /${reason.source}/`, () =>
      nodes.some((each) => each.reason !== undefined)
        ? undefined
        : node.process !== undefined
          ? "it serves clients"
          : "it has given no reason",
    )
    this.#refusing = []
    const found = nodes.map((each) => reason.exec(each.reason ?? "")).find((each) => each !== null)
    if (found === undefined || found === null)
      throw new ViolationError(
        `node ${node.id} must end with the reason /${reason.source}/, but ended with: ${nodes.map((each) => each.reason).join("; ")}`,
      )
    return found
  }

  /** Draws a way to end processes, even all of them, that keeps the guarantees of the topics' policies. */
  drawEnding(): Ending {
    return this.random.chance(0.4) ? "stop" : this.drawCrash()
  }

  /** True if no power cut can lose acknowledged records. */
  get areSynced(): boolean {
    return ![...this.policies.values()].includes("replicated")
  }

  /** True if partitions survive the loss of one disk while all nodes are stopped, without manual steps. */
  get areStrong(): boolean {
    return this.areSynced && Math.min(...this.minimums.values()) > 1
  }

  drawCrash(): "kill" | "power" {
    return this.random.pick(this.areSynced ? ["kill", "power"] : ["kill"])
  }

  serves(node: OperatedNode): Promise<void> {
    return this.until(`node ${node.id} serves clients`, () =>
      node.process === undefined ? "it is still starting" : undefined,
    )
  }

  async end(how: Ending, ...nodes: readonly OperatedNode[]): Promise<void> {
    await Promise.all(nodes.map(async (node) => (how === "stop" ? node.stop() : node.end(how))))
  }

  /**
   * Stops a broker, changes its disks with `change`, and starts it again: beside the others, or alone before them. The
   * others have all records, so nothing may be lost, whether the controller still counts this broker as in sync or not.
   */
  async comesBack(node: OperatedNode, how: Ending, change: () => Promise<void> = async () => {}): Promise<void> {
    const others = this.brokers.filter((each) => each !== node)
    const isAlone = this.random.chance(0.7)
    // With fewer replicas than `min.insync.replicas`, no records are accepted, and replicas that stop remain eligible
    // leaders.
    const isCountedOn =
      isAlone && !this.brokers.some(({ spec }) => spec.isController) && Math.min(...this.minimums.values()) > 1
    const isLast = isCountedOn && this.random.chance(0.5)
    if (isLast) await this.end("stop", ...others)
    await this.end(how, node)
    if (isAlone && !isCountedOn) await this.leavesIsr(node)
    if (isAlone && !isLast) await this.end("stop", ...others)
    await change()
    this.start(node)
    if (!isAlone) return
    await this.pass(this.random.magnitude(500, 12_000))
    this.start(...others)
  }

  /** Changes names on the node's disks while it is stopped. */
  async onDisk(node: OperatedNode, change: (disk: SimulatedNode["env"]["disk"]) => Promise<void>): Promise<void> {
    await change(node.machine.restart().disk)
    node.machine.crash("kill")
  }

  pass(ms: number): Promise<void> {
    return this.world.sleep(ms)
  }

  async passes(least: number, most: number): Promise<void> {
    await this.pass(this.random.between(least, most))
  }

  write(): Promise<void> {
    return this.records.write(this.random.between(1, this.options.recordsMax))
  }

  async admin<T>(work: (admin: Admin) => Promise<T>): Promise<T> {
    const bootstrap = this.brokers.map(({ address }) => `${address}:${brokerPort}`)
    const client = new ClientCore(this.clients.env, { bootstrap, requestTimeout: 5000 })
    try {
      return await work(client.admin())
    } finally {
      await client.close()
    }
  }

  async createTopic(name: string, own: Readonly<Record<string, string>>, factor?: number): Promise<void> {
    const { partitions, replicationFactor } = this.options
    const configs = { ...topicConfigs, ...own }
    const isWeak = this.nodes.some(({ settings }) => settings[policySetting] === "replicated")
    this.minimums.set(name, Number(own[minimumSetting] ?? 1))
    this.policies.set(name, (own[policySetting] as FlushPolicy | undefined) ?? (isWeak ? "replicated" : "flush"))
    await this.until(`topic ${name} is created`, async () => {
      const [result] = await this.admin((admin) =>
        admin.createTopics([{ name, partitions, replicationFactor: factor ?? replicationFactor, configs }]),
      )
      return result!.error?.message
    })
    this.records.hasTopic(name, partitions)
  }

  async alterTopic(name: string, configs: Readonly<Record<string, string>>): Promise<void> {
    // A topic that changes to `flush` is not synced immediately.
    if (policySetting in configs) this.policies.set(name, "replicated")
    if (minimumSetting in configs) this.minimums.set(name, 1)
    const changes = Object.entries(configs).map(([key, value]) => ({ name: key, value }))
    await this.until(`topic ${name} is changed`, () =>
      this.admin((admin) => admin.incrementalAlterConfigs([{ type: "topic", name, changes }])).then(
        ([result]) => result!.error?.message,
        // No broker responds while the quorum accepts no changes.
        (error: Error) => error.message,
      ),
    )
  }

  /** Replicas of a topic without special options. */
  get usualReplicas(): number[] {
    return this.brokers.slice(0, this.options.replicationFactor).map(({ id }) => id)
  }

  /** `ottla cluster reassign`. Resolves when the partitions have exactly these replicas, all of them in sync. */
  async reassign(topic: string, replicas: readonly number[] = this.usualReplicas): Promise<void> {
    await this.until(`topic ${topic} is reassigned`, async () => {
      const places = Array.from({ length: this.records.topics.get(topic)! }, (_, partition) => ({ topic, partition }))
      const moves = places.map((place) => ({ ...place, replicas }))
      const results = await this.admin((admin) => admin.alterPartitionReassignments(moves))
      return results.find(({ error }) => error !== undefined)?.error?.message
    })
    await this.until(`the replicas of topic ${topic} are in sync on ${replicas.join()}`, async () => {
      const partitions = (await this.#partitionsOf(this.brokers[0]!))?.filter(({ name }) => name === topic)
      const late = partitions?.find(
        ({ isrNodes, replicaNodes }) =>
          isrNodes.length < replicas.length || replicaNodes.some((id) => !replicas.includes(id)),
      )
      return partitions === undefined
        ? "no response"
        : late && `partition ${late.partitionIndex} is in sync on ${late.isrNodes.join()}`
    })
  }

  /** Waits until `ottla cluster health` prints this warning, or no longer prints it. */
  warns(text: RegExp, isExpected = true): Promise<void> {
    return this.until(
      `cluster health ${isExpected ? "prints" : "no longer prints"} the warning /${text.source}/`,
      async () => {
        const warnings = await this.admin(this.tools.warnings)
        return warnings.some((each) => text.test(each)) === isExpected
          ? undefined
          : `its warnings are: ${warnings.join("; ") || "none"}`
      },
    )
  }

  /** `ottla cluster remove-controller` */
  removeVoter({ id }: OperatedNode): Promise<void> {
    return this.until(`node ${id} is no longer a voter`, () =>
      this.admin(async (admin) => {
        const voter = (await admin.describeQuorum()).voters.find((each) => each.id === id)
        if (voter !== undefined) await admin.removeVoter({ id, directoryId: voter.directoryId })
        return undefined
      }).catch((error: Error) => error.message),
    )
  }

  /**
   * Runs `ottla cluster recover` while a partition has no leader, until the cluster is healthy. `behind`: a broker that
   * is known to lack records.
   */
  async recovers(behind?: OperatedNode): Promise<void> {
    if (this.random.chance(0.5)) await this.#recoversTooEarly(behind ?? this.random.pick(this.brokers))
    await this.until("the cluster is healthy after a recovery", async () => {
      const missing = await this.whyNotHealthy()
      if (!missing?.includes("no leader")) return missing
      return this.admin((admin) => this.tools.recover(admin, this.clients.env)).then(
        () => missing,
        (error: Error) => `${missing}; recover: ${error.message}`,
      )
    })
  }

  /** Brokers that may have more records are stopped: the command must not elect the present ones. */
  async #recoversTooEarly(present: OperatedNode): Promise<void> {
    // The controller assigns no replicas to brokers that it does not know.
    await this.until(
      "all nodes serve clients",
      () => this.nodes.find((node) => node.process === undefined)?.machine.name,
    )
    const away = this.brokers.filter((node) => node !== present && !node.spec.isController)
    await this.end("kill", ...away)
    for (let tries = this.random.between(3, 12); tries > 0; tries--) {
      // The command prints which brokers it waits for, or finds no controller yet.
      await this.admin((admin) => this.tools.recover(admin, this.clients.env)).catch(() => {})
      await this.pass(1000)
    }
    this.start(...away)
  }

  /** `whyNot` returns what is missing, or undefined. */
  async until(
    what: string,
    whyNot: () => Promise<string | undefined> | string | undefined,
    withinMs = healthyWithinMs,
  ): Promise<void> {
    let missing: string | undefined
    const isReached = async (): Promise<boolean> => {
      this.verify()
      missing = await whyNot()
      return missing === undefined
    }
    let looks = 0
    const pass = (): Promise<void> => this.pass(Math.min(1000, 100 * 1.5 ** looks++))
    await untilSimulated(this.world, what, isReached, { withinMs, pass, state: () => missing! })
  }

  healthy(): Promise<void> {
    return this.until("the cluster is healthy", () => this.whyNotHealthy())
  }

  async whyNotHealthy(): Promise<string | undefined> {
    for (const node of this.nodes) if (node.process === undefined) return `node ${node.id} does not serve clients`
    return (await this.#whyNotInSync()) ?? (await this.#whyNotAllVote())
  }

  async #partitionsOf({ address }: OperatedNode) {
    const answer = await this.#wires.ask(address, brokerPort, metadata, {
      topics: null,
      allowAutoTopicCreation: false,
      includeClusterAuthorizedOperations: false,
      includeTopicAuthorizedOperations: false,
    })
    return answer?.topics.flatMap(({ name, partitions }) => partitions.map((partition) => ({ name, ...partition })))
  }

  /** Resolves when this stopped broker is no longer in any in-sync set. */
  async leavesIsr({ id }: OperatedNode): Promise<void> {
    await this.until(`broker ${id} is no longer in sync`, async () => {
      const other = this.brokers.find((node) => node.process !== undefined && node.id !== id)
      const partitions = await this.#partitionsOf(other!)
      if (partitions === undefined) return "no response"
      const place = partitions.find(({ isrNodes, leaderId }) => isrNodes.includes(id) || leaderId < 0)
      return place && `${place.name}-${place.partitionIndex}`
    })
  }

  async #whyNotInSync(): Promise<string | undefined> {
    for (const node of this.brokers) {
      const partitions = await this.#partitionsOf(node)
      if (partitions === undefined) return `broker ${node.id} does not respond`
      for (const [topic, count] of this.records.topics)
        if (partitions.filter(({ name }) => name === topic).length !== count)
          return `broker ${node.id} does not return all partitions of topic ${topic}`
      for (const { name, partitionIndex, leaderId, isrNodes, replicaNodes } of partitions) {
        if (leaderId < 0) return `broker ${node.id} returns no leader of ${name}-${partitionIndex}`
        if (isrNodes.length < replicaNodes.length)
          return `${name}-${partitionIndex}: only ${isrNodes.join()} of ${replicaNodes.join()} are in sync`
      }
    }
    return undefined
  }

  async #whyNotAllVote(): Promise<string | undefined> {
    const topics = [{ topicName: "__cluster_metadata", partitions: [{ partitionIndex: 0 }] }]
    const answer = await this.#wires.ask(this.brokers[0]!.address, brokerPort, describeQuorum, { topics })
    const voters = answer?.topics[0]?.partitions[0]?.currentVoters ?? []
    for (const node of this.controllers) {
      const voter = voters.find(({ replicaId }) => replicaId === node.id)
      if (voter === undefined) return `node ${node.id} is not a voter`
      if (voter.replicaDirectoryId === zeroUuid) return `node ${node.id} is a voter without a directory id`
      if (!this.#disksOf(node).includes(voter.replicaDirectoryId))
        return `node ${node.id} is a voter with the directory id of another disk`
    }
    return voters.length > this.controllers.length ? "the quorum has more voters than there are controllers" : undefined
  }

  #disksOf({ machine, directories }: OperatedNode): string[] {
    return directories.flatMap((path) => {
      const bytes = machine.disk.peek(`${path}/${metaPropertiesFile}`)
      const properties = bytes && decodeMetaProperties(bytes)
      return properties === undefined ? [] : [properties.directoryId]
    })
  }
}
