/**
 * Tests that a cluster keeps its records if nobody sets replicas, a minimum or the balancer: it grows under load, nodes
 * restart without their line for retention, and a disk or a machine is lost. Only times and the throttle are shortened.
 *
 * LIV11: each partition gets three in-sync replicas on running nodes, and a node that was replaced gets a share back.
 * Each acknowledged record is stored once.
 */
import { ClientCore } from "../../src/client/core.js"
import { brokerIdStride } from "../../src/core/config/node-brokers.js"
import { SeededRandom } from "../../src/core/sim/random.js"
import type { World } from "../../src/core/sim/world.js"
import type { PartitionImage } from "../../src/broker/metadata/image.js"
import { ViolationError } from "../history.js"
import { brokerPort, type OperatedNode } from "./operations/operated-node.js"
import { Operator } from "./operations/operator.js"
import type { Tools } from "./operations/stories.js"
import type { Workload } from "./workload.js"

type Options = ReturnType<typeof drawOptions>

const ageMs = 30 * 86_400_000
const writeMsMax = 1500

function drawOptions(random: SeededRandom) {
  const ids = random.pick([
    [1, 2, 3],
    [1, 2, 3, 4],
    [1, 2, 3, 4],
  ])
  const losses = ids.length === 3 ? ["disk"] : ["disk", "machine", "machine", "disk of the last in-sync replica"]
  return {
    beginsAlone: random.chance(0.7),
    restarts: random.between(0, 2),
    loss: random.pick(losses),
    bytesPerSecond: random.pick([3000, 50_000_000]),
    nodeWithTwoBrokers: random.pick([0, 0, 1, 3]),
    nodes: ids.map((id) => ({ id, isBroker: true, isController: id <= 3 })),
    partitions: random.pick([1, 4]),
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

class CopiesRun {
  readonly #t: Operator
  readonly #client: ClientCore
  readonly #acknowledged = new Set<string>()
  #isOver = false

  constructor(
    private readonly world: World,
    private readonly options: Options,
    tools: Tools,
  ) {
    this.#t = new Operator(world, options, world.random.fork("operator"), tools)
    const bootstrap = this.#t.nodes.map(({ address }) => `${address}:${brokerPort}`)
    this.#client = new ClientCore(this.#t.clients.env, { bootstrap })
  }

  async run(): Promise<Record<string, number>> {
    const [t, { options }] = [this.#t, this]
    const first = t.nodes[0]!
    await this.#begin(first)
    const writing = this.#write()
    await t.passes(1000, 5000)
    await this.#read("group")
    if (options.beginsAlone) {
      await t.end(t.drawEnding(), first)
      first.isAlone = false
      t.start(...t.nodes)
      await t.healthy()
    }
    for (let left = options.restarts; left > 0; left--) {
      await t.passes(0, 8000)
      const node = t.random.pick(t.nodes)
      await t.end(t.drawEnding(), node)
      await t.passes(0, 4000)
      t.start(node)
      await t.serves(node)
    }
    await this.#hasCopies()
    await this.#lose()
    await this.#hasCopies()
    this.#isOver = true
    await writing
    await this.#readBack()
    await this.#client.close()
    t.verify()
    return { records: this.#acknowledged.size }
  }

  /** Only the first start of the first node has the line for retention. */
  async #begin(first: OperatedNode): Promise<void> {
    const [t, { options }] = [this.#t, this]
    const settings = {
      "ottla.balancer.delay.ms": "2000",
      "ottla.balancer.broker.absence.ms": "15000",
      "ottla.balancer.throttle.bytes.per.second": String(options.bytesPerSecond),
    }
    for (const node of t.nodes) Object.assign(node, { settings, cores: node.id === options.nodeWithTwoBrokers ? 2 : 1 })
    Object.assign(first, { isAlone: options.beginsAlone, settings: { ...settings, "log.retention.hours": "-1" } })
    t.start(...(options.beginsAlone ? [first] : t.nodes))
    await (options.beginsAlone ? t.serves(first) : t.healthy())
    first.settings = settings
    const { error } = (
      await this.#client.admin().createTopics([{ name: "orders", partitions: options.partitions }])
    )[0]!
    if (error !== undefined) throw error
  }

  async #write(): Promise<void> {
    const producer = this.#client.producer()
    const random = this.world.random.fork("writes")
    const sends: Promise<unknown>[] = []
    const failures: unknown[] = []
    for (let count = 0; !this.#isOver; count++, await this.world.sleep(random.between(1, writeMsMax))) {
      const timestamp = Math.floor(this.#t.clients.env.clock.wallMs()) - ageMs
      const record = { topic: "orders", key: String(count), value: Buffer.alloc(500), timestamp }
      const acknowledged = (): unknown => this.#acknowledged.add(record.key)
      sends.push(producer.send(record).then(acknowledged, (error: unknown) => failures.push(error)))
    }
    await Promise.all(sends)
    if (failures.length > 0) throw new ViolationError(`liveness: a write has failed: ${failures[0]}`)
  }

  async #lose(): Promise<void> {
    const [t, { loss }] = [this.#t, this.options]
    const { replicas } = t.random.pick(this.#partitions("orders"))
    const holders = t.random.shuffle(replicas.map((id) => t.nodes[nodeOf(id) - 1]!))
    // Two voters must stay, so that the in-sync set can shrink.
    const away = loss === "disk of the last in-sync replica" && holders.includes(t.nodes[3]!)
    const [lost, other] = holders.filter((each) => !away || each.spec.isController) as [OperatedNode, OperatedNode]
    const followers = away ? [other, t.nodes[3]!] : []
    await t.end(t.drawCrash(), ...followers)
    await t.passes(away ? 6000 : 0, 9000)
    await t.end(t.drawCrash(), lost)
    if (loss === "machine") await this.#hasCopies()
    else lost.machine.disk.replaceWithEmpty()
    t.start(lost, ...followers)
    await t.healthy()
    if (loss !== "machine" || this.options.partitions < t.nodes.length) return
    const hasShare = (): boolean => this.#partitions().some(({ isr }) => isr.map(nodeOf).includes(lost.id))
    await t.until("LIV11: a node that returns gets a share", () => (hasShare() ? undefined : "it has no replica"))
  }

  /** In the newest metadata. */
  #partitions(topic?: string): PartitionImage[] {
    const images = this.#t.nodes.flatMap(({ process }) => process?.[0]?.image ?? [])
    const { topics } = images.sort((a, b) => b.offset - a.offset)[0]!
    return [...topics.values()].flatMap(({ name, partitions }) => ((topic ?? name) === name ? partitions : []))
  }

  #hasCopies(): Promise<void> {
    const isRunning = (id: number): boolean => this.#t.nodes[nodeOf(id) - 1]!.process !== undefined
    return this.#t.until("LIV11: each partition has three copies", () => {
      const found = this.#partitions().find(
        ({ replicas, isr }) => replicas.length !== 3 || isr.filter(isRunning).length < 3,
      )
      return found && `of the replicas ${found.replicas}, ${found.isr} are in sync`
    })
  }

  async #read(group?: string): Promise<string[]> {
    const keys: string[] = []
    const reading = { topics: ["orders"], until: "latest" } as const
    const consumer = group === undefined ? this.#client.consumer(reading) : this.#client.consumer({ ...reading, group })
    for await (const { key } of consumer) keys.push(String(key))
    return keys
  }

  async #readBack(): Promise<void> {
    const keys = await this.#read()
    const read = new Set(keys)
    if (read.size < keys.length) throw new ViolationError(`a record is stored once: ${keys}`)
    const lost = [...this.#acknowledged].filter((key) => !read.has(key))
    if (lost.length > 0) throw new ViolationError(`acknowledged records are kept: ${lost}`)
  }
}

export const copiesWorkload = (tools: Tools): Workload => ({
  name: "copies",
  prepare(seed) {
    const options = drawOptions(new SeededRandom(seed).fork("options"))
    return { options, world: {}, run: (world) => new CopiesRun(world, options, tools).run() }
  },
})
