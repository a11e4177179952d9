/**
 * Tests that a node is taken out for its fault, and for no longer: machines with several brokers become slow or stand
 * still, while a throttled move gives them new replicas.
 *
 * LIV9: all brokers of a slow machine leave the in-sync sets. LIV10: when its fault has ended, they are in sync and
 * lead again within a bound, also while the move goes on. Each acknowledged record is stored once.
 */
import { persistentMs, probationMs } from "../../src/broker/controller/rules/slow-brokers.js"
import type { Admin } from "../../src/client/admin/admin.js"
import { ClientCore } from "../../src/client/core.js"
import { brokerIdStride } from "../../src/core/config/node-brokers.js"
import { SeededRandom } from "../../src/core/sim/random.js"
import type { World } from "../../src/core/sim/world.js"
import { demotionMs } from "../../src/programs/node/controller-role.js"
import { warmUpMs } from "../../src/programs/node/load-grace.js"
import { ViolationError } from "../history.js"
import { lastingFaults } from "./cluster/lasting-faults.js"
import { brokerPort, type OperatedNode } from "./operations/operated-node.js"
import { Operator } from "./operations/operator.js"
import type { Tools } from "./operations/stories.js"
import type { Workload } from "./workload.js"

type Options = ReturnType<typeof drawOptions>

const nodeIds = [1, 2, 3]
const outWithinMs = persistentMs + 8000
/** A fault can cause one relapse, and the last report has the waits of some seconds. */
const inSyncWithinMs = 2 * probationMs + 8000
/** A broker that stood still is demoted, and reports that for some time. */
const leadsWithinMs = demotionMs + 15_000
/** The longest pause between two writes. The judgement of a fault needs many waits, and a return needs none. */
const writeMsMax = { untilOut: 200, later: 1500 }
/** The move takes minutes, and each response uses up the rate of some seconds. */
const move = { records: 12, recordBytes: 30_000, bytesPerSecond: 8000, partitions: 3 }

function drawOptions(random: SeededRandom) {
  return {
    brokers: random.pick([
      [1, 1, 1],
      [2, 1, 1],
      [2, 2, 2],
      [3, 1, 1],
    ]),
    fault: random.pick(["slow disk", "stuttering disk", "slow processor", "slow links", "pause", "freeze"] as const),
    slowMs: random.between(700, 1400),
    on: random.pick(["active controller", "node 1", "other node"] as const),
    throttle: random.pick(["no move", "leader", "follower", "balancer"] as const),
    hasSecondPause: random.chance(0.2),
    nodes: nodeIds.map((id) => ({ id, isBroker: true, isController: true })),
    partitions: 1,
    replicationFactor: 3,
    minInsyncReplicas: 2,
    flushPolicy: "flush" as const,
    namesVoters: true,
    directories: 1,
    recordsMax: 1,
    stories: [] as string[],
    endsAll: false,
  }
}

const nodeOf = (brokerId: number): number => brokerId % brokerIdStride

function throwFirst(results: readonly { readonly error?: Error | undefined }[]): void {
  for (const { error } of results) if (error !== undefined) throw error
}

class HealingRun {
  readonly #t: Operator
  readonly #client: ClientCore
  readonly #admin: Admin
  /** Each broker leads one partition of `orders`. */
  readonly #leaders: readonly number[]
  readonly #acknowledged = new Set<string>()
  #writeMsMax = writeMsMax.untilOut
  #isOver = false

  constructor(
    private readonly world: World,
    private readonly options: Options,
    tools: Tools,
  ) {
    this.#t = new Operator(world, options, world.random.fork("operator"), tools)
    const bootstrap = this.#t.nodes.map(({ address }) => `${address}:${brokerPort}`)
    this.#client = new ClientCore(this.#t.clients.env, { bootstrap })
    this.#admin = this.#client.admin()
    this.#leaders = nodeIds.flatMap((id) =>
      Array.from({ length: this.#countOf(id) }, (_, nth) => this.#brokerOn(id, nth)),
    )
  }

  #countOf(nodeId: number): number {
    return this.options.brokers[nodeId - 1]!
  }

  #brokerOn(nodeId: number, nth: number): number {
    return nodeId + (nth % this.#countOf(nodeId)) * brokerIdStride
  }

  async run(): Promise<Record<string, number>> {
    const [t, { options, world }] = [this.#t, this]
    await this.#start()
    const { leaderId } = await this.#admin.describeQuorum()
    const victimId = { "active controller": leaderId, "node 1": 1, "other node": (leaderId % 3) + 1 }[options.on]
    const moving = options.throttle === "no move" ? 0 : await this.#beginMove(victimId)
    const writing = this.#write(moving)
    await t.passes(500, 2000)
    await this.#strike(t.nodes[victimId - 1]!)
    this.#writeMsMax = writeMsMax.later
    if (options.hasSecondPause) {
      await t.passes(1000, 13_000)
      this.#writeMsMax = writeMsMax.untilOut
      await world.sleep(writeMsMax.later)
      t.nodes[victimId % 3]!.machine.pause(options.slowMs)
      await world.sleep(options.slowMs)
      this.#writeMsMax = writeMsMax.later
    }
    const backMs = await this.#returns()
    this.#isOver = true
    await writing
    await this.#readBack()
    await this.#client.close()
    t.verify()
    return { records: this.#acknowledged.size, secondsUntilBack: Math.round(backMs / 1000) }
  }

  async #start(): Promise<void> {
    const t = this.#t
    for (const node of t.nodes) {
      node.cores = this.#countOf(node.id)
      node.settings = {
        "min.insync.replicas": "2",
        "replica.fetch.max.bytes": String(move.recordBytes),
        "log.retention.check.interval.ms": "300000",
        "producer.id.expiration.check.interval.ms": "300000",
        ...(this.options.throttle === "balancer" && {
          "ottla.balancer.enable": "true",
          "ottla.balancer.delay.ms": "3600000",
          "ottla.balancer.throttle.bytes.per.second": String(move.bytesPerSecond),
        }),
      }
    }
    t.start(...t.nodes)
    await t.healthy()
    // Without topics, this time is cheap.
    await this.world.sleep(warmUpMs)
    const assignments = this.#leaders.map((leader, nth) => [
      leader,
      ...nodeIds.filter((id) => id !== nodeOf(leader)).map((id) => this.#brokerOn(id, nth)),
    ])
    throwFirst(await this.#admin.createTopics([{ name: "orders", assignments }]))
  }

  /** Gives the node a third replica of `archive`. Returns the number of its partitions. */
  async #beginMove(targetId: number): Promise<number> {
    const { throttle } = this.options
    const sources = nodeIds.filter((id) => id !== targetId)
    const assignments = Array.from({ length: move.partitions }, (_, nth) =>
      sources.map((id) => this.#brokerOn(id, nth)),
    )
    const configs = throttle === "balancer" ? {} : { [`${throttle}.replication.throttled.replicas`]: "*" }
    throwFirst(await this.#admin.createTopics([{ name: "archive", assignments, configs }]))
    const producer = this.#client.producer()
    const value = Buffer.alloc(move.recordBytes)
    for (let left = move.records; left > 0; left--)
      await Promise.all(assignments.map((_, partition) => producer.send({ topic: "archive", partition, value })))
    const changes = [{ name: `${throttle}.replication.throttled.rate`, value: String(move.bytesPerSecond) }]
    if (throttle !== "balancer")
      throwFirst(await this.#admin.incrementalAlterConfigs([{ type: "broker", name: "", changes }]))
    // The throttle must be known to all brokers before the first copy.
    await this.world.sleep(100)
    const moves = assignments.map((replicas, partition) => ({
      topic: "archive",
      partition,
      replicas: [...replicas, this.#brokerOn(targetId, partition)],
    }))
    throwFirst(await this.#admin.alterPartitionReassignments(moves))
    return move.partitions
  }

  async #write(moving: number): Promise<void> {
    const producer = this.#client.producer()
    const places = [
      ...this.#leaders.map((_, partition) => ({ topic: "orders", partition })),
      ...Array.from({ length: moving }, (_, partition) => ({ topic: "archive", partition })),
    ]
    const random = this.world.random.fork("writes")
    const failures: unknown[] = []
    const sends: Promise<unknown>[] = []
    for (let count = 0; !this.#isOver; count++, await this.world.sleep(random.between(1, this.#writeMsMax))) {
      const record = { ...places[count % places.length]!, value: String(count) }
      const acknowledged = (): unknown => record.topic === "orders" && this.#acknowledged.add(record.value)
      sends.push(producer.send(record).then(acknowledged, (error: unknown) => failures.push(error)))
    }
    await Promise.all(sends)
    if (failures.length > 0) throw new ViolationError(`liveness: a write has failed: ${failures[0]}`)
  }

  /** Resolves when the fault has ended. */
  async #strike({ id, machine }: OperatedNode): Promise<void> {
    const [t, { fault, slowMs }] = [this.#t, this.options]
    if (fault === "pause" || fault === "freeze") {
      const ms = fault === "pause" ? slowMs : 4 * slowMs
      machine.pause(ms)
      return this.world.sleep(ms)
    }
    const others = t.nodes.map((node) => node.machine).filter((each) => each !== machine)
    const repair = lastingFaults[fault].begin(machine, others, t.random, slowMs)
    await this.#within(outWithinMs, `LIV9: the brokers of the slow node ${id} leave`, ({ isr }) =>
      isr.every((each) => nodeOf(each) !== id),
    )
    await t.passes(0, 3000)
    repair()
  }

  /** Returns how long it has taken. */
  async #returns(): Promise<number> {
    const fromMs = this.world.nowMs
    // The verdict on a pause can come after its end.
    await this.world.sleep(2000)
    const leftMs = (ms: number): number => fromMs + ms - this.world.nowMs
    const isInSync = ({ isr }: { isr: readonly number[] }): boolean => isr.length === nodeIds.length
    await this.#within(leftMs(inSyncWithinMs), "LIV10: a node whose fault has ended is in sync", isInSync)
    await this.#within(
      leftMs(leadsWithinMs),
      "LIV10: a node whose fault has ended leads again",
      (each) => isInSync(each) && each.leader === each.replicas[0],
    )
    return this.world.nowMs - fromMs
  }

  /** Waits until the rule holds for each partition of `orders` in the newest metadata. */
  #within(
    ms: number,
    what: string,
    holds: (partition: { leader: number; isr: readonly number[]; replicas: readonly number[] }) => boolean,
  ): Promise<void> {
    const whyNot = (): string | undefined => {
      const [newest] = this.#t.nodes.map(({ process }) => process![0]!.image).sort((a, b) => b.offset - a.offset)
      const found = newest!.topics.get("orders")!.partitions.find((each) => !holds(each))
      return found && `of the replicas ${found.replicas}, ${found.isr} are in sync and ${found.leader} leads`
    }
    return this.#t.until(what, whyNot, ms)
  }

  async #readBack(): Promise<void> {
    const read = new Set<string>()
    for await (const { value } of this.#client.consumer({ topics: ["orders"], from: "earliest", until: "latest" })) {
      if (read.has(String(value))) throw new ViolationError(`a record is stored once: ${value}`)
      read.add(String(value))
    }
    const lost = [...this.#acknowledged].filter((value) => !read.has(value))
    if (lost.length > 0) throw new ViolationError(`acknowledged records are kept: ${lost}`)
  }
}

export const healingWorkload = (tools: Tools): Workload => ({
  name: "healing",
  prepare(seed) {
    const options = drawOptions(new SeededRandom(seed).fork("options"))
    return { options, world: {}, run: (world) => new HealingRun(world, options, tools).run() }
  },
})
