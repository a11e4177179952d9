/**
 * Tests a cluster whose nodes crash, lose their connections and have disk faults, with clients that follow the leaders
 * and check every response.
 *
 * Faults occur while clients work. Then the faults stop, and the cluster must recover in time. Everything is read back,
 * all nodes lose power at once, and everything is read again. The nodes are the real ones on simulated machines.
 * Clients check their responses, and checkers read the network and the disks.
 */
import { loadServerConfig, type ServerConfig } from "../../src/core/config/server-config.js"
import { ViolationError } from "../history.js"
import type { SimulatedNode } from "../../src/core/sim/node.js"
import { SeededRandom } from "../../src/core/sim/random.js"
import type { World } from "../../src/core/sim/world.js"
import { ClusterAdministrator } from "./cluster/administrator.js"
import { ChangedBytes, checkedBytesPerSecond, withChangedBytes } from "./cluster/changed-bytes.js"
import { ClientProducer } from "./cluster/client-producer.js"
import { ClusterClient } from "./cluster/cluster-client.js"
import { ClusterConsumer } from "./cluster/consumer.js"
import { ClusterEnding } from "./cluster/ending.js"
import { ClusterFaults, hasDiskFaults } from "./cluster/faults.js"
import { lastingFaults } from "./cluster/lasting-faults.js"
import { lastingPhase } from "./cluster/lasting-phase.js"
import { capacityBytes } from "./cluster/machine-faults.js"
import { type Address, brokerPort, ClusterModel, controllerPort } from "./cluster/model.js"
import { movesEnd } from "./cluster/moves-end.js"
import { ClusterMember } from "./cluster/cluster-member.js"
import {
  type ClusterOptionsDrawn,
  drawBalancerOptions,
  drawClusterOptions,
  drawLastingOptions,
  type NodeSpec,
} from "./cluster/options.js"
import { ClusterProducer } from "./cluster/producer.js"
import { ClusterWatch } from "./cluster/watch.js"
import type { Workload } from "./workload.js"
import { windowsOf } from "./windows-seeds.js"

/** Time for clients to finish their work. */
const finishesWithinMs = 180_000

/** A broker reports a fault that has come back for 10 s after its end, and leaders ask for its return every 5 s. */
const returnsWithinMs = 15_000

/** Chance that a run ends with all nodes on one busy processor; how late turns are there, and for how long. */
const sharedProcessorChance = 0.5
const sharedSlowTurnMsMax = 800
const sharedProcessorMs = 30_000

export class ClusterRun {
  readonly members: readonly ClusterMember[]
  readonly clients: readonly SimulatedNode[]
  readonly model: ClusterModel
  readonly faults: ClusterFaults
  readonly watch: ClusterWatch
  readonly random: SeededRandom
  /** Nodes that have lost power. */
  readonly #lossy = new Set<ClusterMember>()
  /**
   * Nodes that have died since they were last in sync. A node does not know whether it was killed or lost power, so the
   * controller trusts it in neither case.
   */
  readonly #unsettled = new Map<ClusterMember, { power: boolean }>()

  constructor(
    readonly world: World,
    readonly options: ClusterOptionsDrawn,
  ) {
    this.random = world.random.fork("workload")
    const machines = options.nodes.map((spec) => world.addNode(`node${spec.id}`, machineOf(world, options)))
    this.clients = Array.from({ length: options.clients }, (_, index) =>
      world.addNode(`client${index}`, { clock: { wallSkewMs: this.random.between(-5000, 5000) } }),
    )
    const addressOf = (spec: NodeSpec): string => machines[options.nodes.indexOf(spec)]!.address
    const bootstrap = options.nodes
      .filter(({ isBroker }) => isBroker)
      .map((spec): Address => ({ host: addressOf(spec), port: brokerPort }))
    this.model = new ClusterModel(world, options, bootstrap, world.random.fork("clients"))
    this.members = options.nodes.map(
      (spec, index) =>
        new ClusterMember(
          this.model,
          spec,
          machines[index]!,
          configOf(options, spec, addressOf),
          this.random.fork(`life of ${spec.id}`),
          hasDiskFaults(options.faults) ||
            (options.lasting !== undefined && lastingFaults[options.lasting.fault].isOfDisk),
          (member, power) => this.#onDeath(member, power),
          () => this.watch.newDisk(machines[index]!.name),
        ),
    )
    this.watch = new ClusterWatch(this.model, this.members, () => this.faults.holdsUpMessages)
    world.network.watcher = this.watch
    this.faults = new ClusterFaults(
      this.model,
      this.members,
      this.clients,
      () => this.members.find(({ spec }) => spec.id === this.watch.quorumLeaderId),
      this.watch.states,
      this.watch.replays,
      this.random.fork("faults"),
    )
  }

  async run(): Promise<ClusterModel["counts"]> {
    const { model, options, random, world, faults } = this
    const ending = new ClusterEnding(model, this.members, this.clients[0]!, random.fork("ending"), () =>
      this.watch.whyNotConverged(),
    )
    this.#startAll()
    const isTriedFromTheStart = random.chance(0.3)
    if (!isTriedFromTheStart) await ending.allServe()
    const actors = this.#startClients()
    const striking = faults.run()
    const changedBytes = new ChangedBytes(model, this.members, this.watch, random.fork("changed bytes"))
    void changedBytes.run()
    void this.#inspect()
    for (let left = options.runMs; left > 0; left -= 5_000) {
      await world.sleep(Math.min(left, 5_000))
      model.verify()
    }
    await changedBytes.end()
    await faults.heal()
    await striking
    // Delayed streams are not broken, and clients wait for them until their time-out.
    await world.sleep(Math.max(0, this.watch.heldUpUntilMs - world.nowMs))
    await ending.settles()
    if (options.lasting !== undefined) {
      await lastingPhase(faults, options.lasting)
      await ending.settles(returnsWithinMs)
    }
    model.isEnding = true
    const finished = await Promise.race([actors.then(() => true), world.sleep(finishesWithinMs).then(() => false)])
    model.verify()
    if (!finished)
      throw new ViolationError(
        `liveness: producers or the administrator still wait for responses after ${finishesWithinMs} ms`,
      )
    await this.#movesEnd()
    await ending.audit()
    await changedBytes.repaired()
    await ending.converges()
    if (options.hasLongEnding) await this.#longEnding(ending)
    model.isOver = true
    await Promise.all(this.members.map((member) => member.stop()))
    this.watch.inspect()
    model.verify()
    return model.counts
  }

  async #longEnding(ending: ClusterEnding): Promise<void> {
    const { model, random, world } = this
    if (world.random.fork("shared processor").chance(sharedProcessorChance)) await this.#staysOnSharedProcessor()
    model.isOver = true
    for (const member of this.members) member.kill(true)
    await world.sleep(random.magnitude(1, 10_000))
    this.#startAll()
    await ending.settles()
    await this.#movesEnd()
    await ending.audit()
    await ending.converges()
  }

  async #movesEnd(): Promise<void> {
    const { model, options } = this
    if (options.balancer === undefined) return
    const client = new ClusterClient(model, this.clients[0]!.env, model.nextName("auditor"), this.random, 5_000)
    await movesEnd(model, this.watch.states, client, options.nodes.find(({ isBroker }) => isBroker)!.id)
  }

  /** There are no faults, and all nodes are equally late: another leader would be as late as this one. */
  async #staysOnSharedProcessor(): Promise<void> {
    const { world, watch } = this
    for (const { node } of this.members) node.slowTurnMsMax = sharedSlowTurnMsMax
    // After the first late turns, a node cannot know yet that more follow.
    await world.sleep(sharedProcessorMs / 3)
    const before = watch.elections.leaderEpoch
    await world.sleep(sharedProcessorMs)
    for (const { node } of this.members) node.slowTurnMsMax = 0
    await world.sleep(1000)
    const after = watch.elections.leaderEpoch
    // Turns are late by chance, which may cause one election. If nodes do not take the delays into account, elections
    // continue.
    if (after > before + 1)
      throw new ViolationError(
        `a busy processor causes no elections: the quorum epoch increased from ${before} to ${after}`,
      )
  }

  #startAll(): void {
    for (const member of this.random.shuffle([...this.members]))
      this.world.at(this.random.chance(0.5) ? 0 : this.random.int(2000), "first start", () => member.start())
  }

  #startClients(): Promise<unknown> {
    const { model, options, random } = this
    const env = () => random.pick(this.clients).env
    const producers = Array.from({ length: options.producers }, () => {
      const isIdempotent = random.chance(0.6)
      return new ClusterProducer(model, env(), isIdempotent, isIdempotent ? -1 : random.pick([0, 1, 1, -1]))
    })
    const brokerIds = options.nodes.filter(({ isBroker }) => isBroker).map(({ id }) => id)
    const clientProducer = new ClientProducer(model, env())
    const administrator = new ClusterAdministrator(model, env(), brokerIds)
    for (let i = 0; i < options.consumers; i++) void new ClusterConsumer(model, env()).run()
    return Promise.all([...producers, clientProducer, administrator].map((actor) => actor.run()))
  }

  async #inspect(): Promise<void> {
    while (!this.model.isOver) {
      await this.world.sleep(this.options.inspectMs)
      this.watch.inspect()
    }
  }

  /** Marks the records that the topics' policies do not protect from this failure. */
  #onDeath(member: ClusterMember, power: boolean): void {
    const { model } = this
    if (power) this.#lossy.add(member)
    for (const each of this.#unsettled.keys())
      if (each.isUp && this.watch.states.isInSync(each.spec.id)) this.#unsettled.delete(each)
    this.#unsettled.set(member, { power: power || this.#unsettled.get(member)?.power === true })
    const hasLost = [...this.#unsettled.values()].some((each) => each.power)
    for (const topic of model.everyTopic) {
      const { flushPolicy, minInsyncReplicas } = topic
      const isTooMany = this.#lossy.size >= minInsyncReplicas || (hasLost && this.#unsettled.size >= minInsyncReplicas)
      if (flushPolicy === "memory" || (flushPolicy === "replicated" && isTooMany)) model.allowLoss(topic)
    }
  }
}

const machineOf = (world: World, options: ClusterOptionsDrawn) => ({
  disk: {
    capacityBytes,
    syncFileSystem: options.syncFileSystem,
    windows: windowsOf(world),
    latencyNs: { least: 5000, spread: 50_000 * options.readLatencyFactor },
    syncLatencyNs: { least: 100_000, spread: 400_000 * options.syncLatencyFactor },
  },
})

function configOf(options: ClusterOptionsDrawn, spec: NodeSpec, addressOf: (spec: NodeSpec) => string): ServerConfig {
  const { nodes } = options
  const own = addressOf(spec)
  const voters = nodes.filter(({ isController }) => isController)
  const brokers = nodes.filter(({ isBroker }) => isBroker).length
  const listeners = [
    ...(spec.isBroker ? [`PLAINTEXT://${own}:${brokerPort}`] : []),
    ...(spec.isController ? [`CONTROLLER://${own}:${controllerPort}`] : []),
  ]
  const roles = [...(spec.isBroker ? ["broker"] : []), ...(spec.isController ? ["controller"] : [])]
  const { config, errors } = loadServerConfig({
    overrides: {
      "node.id": String(spec.id),
      "process.roles": roles.join(","),
      listeners: listeners.join(","),
      "controller.listener.names": "CONTROLLER",
      "controller.quorum.voters": voters.map((each) => `${each.id}@${addressOf(each)}:${controllerPort}`).join(","),
      "log.dirs": Array.from({ length: options.directories }, (_, index) => `/data${index}`).join(","),
      ...(spec.isBroker && { "broker.rack": spec.rack }),
      "auto.create.topics.enable": "false",
      "offsets.topic.num.partitions": String(brokers),
      "transaction.state.log.num.partitions": "1",
      "offsets.topic.replication.factor": String(Math.min(3, brokers)),
      "ottla.hot.cache.bytes": String(options.hotCacheBytes),
      // A broken link must be found before an unreachable leader has removed all its followers.
      "replica.lag.time.max.ms": String(
        /direction|descriptors|slow links/.test(options.lasting?.fault ?? "") ? 30_000 : options.lagTimeMaxMs,
      ),
      "log.flush.offset.checkpoint.interval.ms": String(options.checkpointMs),
      "replica.high.watermark.checkpoint.interval.ms": String(options.checkpointMs),
      "metadata.log.max.record.bytes.between.snapshots": String(options.snapshotBytes),
      ...(options.followsRacks && {
        "replica.selector.class": "org.apache.kafka.common.replica.RackAwareReplicaSelector",
      }),
      ...(options.balancer && {
        "ottla.balancer.enable": "true",
        "ottla.balancer.delay.ms": String(options.balancer.delayMs),
        "ottla.balancer.broker.absence.ms": String(options.balancer.absenceMs),
        "ottla.balancer.throttle.bytes.per.second": String(options.balancer.bytesPerSecond),
      }),
      ...(options.changedBytesGapMs && { "ottla.log.check.bytes.per.second": String(checkedBytesPerSecond) }),
      "log.retention.check.interval.ms": String(options.expiryCheckMs),
      "producer.id.expiration.check.interval.ms": String(options.expiryCheckMs),
      // If a broker forgot a producer after a time, the producer could continue with any sequence number, and nothing
      // could be checked.
      "producer.id.expiration.ms": "2147483647",
    },
  })
  if (config === undefined) throw new Error(errors.join("\n"))
  return config
}

const workloadOf = (name: string, drawOptions: (random: SeededRandom) => ClusterOptionsDrawn): Workload => ({
  name,
  prepare(seed) {
    const options = drawOptions(new SeededRandom(seed).fork("options"))
    let run: ClusterRun | undefined
    return {
      options,
      world: {
        interleaveChance: options.interleaveChance,
        network: {
          chunkBytesMax: options.chunkBytesMax,
          latencyNs: { least: 20_000, spread: options.linkSpreadMs * 1e6 },
        },
        onLog: ({ node, level, message }) => run?.members.find(({ name }) => name === node)?.onLog(level, message),
      },
      run: (world) => {
        run = new ClusterRun(world, options)
        return run.run()
      },
    }
  },
})

export const lastingWorkload: Workload = workloadOf("lasting", (random) => drawLastingOptions(random, "broken"))
export const slowWorkload: Workload = workloadOf("slow", (random) => drawLastingOptions(random, "slow"))
export const clusterWorkload: Workload = workloadOf("cluster", (random) =>
  withChangedBytes(drawClusterOptions(random), random),
)
export const balancerWorkload: Workload = workloadOf("balancer", drawBalancerOptions)
