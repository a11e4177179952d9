/**
 * Tests moves of replicas between small disks, without faults: no move may make a partition refuse a write.
 *
 * A node is drained, or the balancer fills a new node or new brokers on the same disks. A producer writes meanwhile. It
 * may only be told that the leader has changed.
 */
import type { Admin } from "../../src/client/admin/admin.js"
import { ClientCore } from "../../src/client/core.js"
import type { Env } from "../../src/core/env/env.js"
import { Errors } from "../../src/core/protocol/errors.js"
import { describeConditions } from "../../src/core/protocol/messages/describe-conditions.js"
import { SeededRandom } from "../../src/core/sim/random.js"
import type { World } from "../../src/core/sim/world.js"
import { ViolationError } from "../history.js"
import { brokerPort } from "./operations/operated-node.js"
import { Operator } from "./operations/operator.js"
import type { Tools } from "./operations/stories.js"
import type { Workload } from "./workload.js"

/** `ottla cluster drain` */
type Drain = (admin: Admin, env: Env, brokerId: number) => Promise<unknown>
type Options = ReturnType<typeof drawOptions>

const recordBytes = 100_000
const restsWithinMs = 300_000
const writeIntervalMs = 400

function drawOptions(random: SeededRandom) {
  const event = random.pick(["drain", "new node", "more cores"] as const)
  const ids = event === "more cores" ? [1, 2, 3] : [1, 2, 3, 4]
  return {
    event,
    usedPercent: random.between(50, 80),
    /** The number of records in each partition of the topic that fills the disks. */
    bulk: Array.from({ length: 12 }, () => random.between(5, 7)),
    deleteDelayMs: random.pick([100, 8000]),
    nodes: ids.map((id) => ({ id, isBroker: true, isController: id === 1 })),
    partitions: 4,
    replicationFactor: random.between(1, 3),
    minInsyncReplicas: 2,
    flushPolicy: "flush" as const,
    namesVoters: true,
    directories: 1,
    recordsMax: 2,
    stories: [] as string[],
    endsAll: false,
  }
}

/** Creates topics on the first brokers of these nodes, and writes the records that fill the disks. */
async function fill(t: Operator, options: Options, ids: readonly number[]): Promise<void> {
  const topicOf = (name: string, partitions: number, factor: number) => ({
    name,
    configs: { "min.insync.replicas": String(options.minInsyncReplicas) },
    assignments: Array.from({ length: partitions }, (_, partition) =>
      Array.from({ length: factor }, (_, nth) => ids[(partition + nth) % ids.length]!),
    ),
  })
  const client = new ClientCore(t.clients.env, { bootstrap: `${t.nodes[0]!.address}:${brokerPort}` })
  const topics = [topicOf("t", options.partitions, options.replicationFactor), topicOf("bulk", options.bulk.length, 3)]
  for (const { error } of await client.admin().createTopics(topics)) if (error !== undefined) throw error
  t.records.hasTopic("t", options.partitions)
  await t.healthy()
  const producer = client.producer()
  const value = Buffer.alloc(recordBytes)
  for (const [partition, count] of options.bulk.entries())
    for (let left = count; left > 0; left--) await producer.send({ topic: "bulk", partition, value })
  await client.close()
}

async function balance(t: Operator): Promise<void> {
  const changes = [{ name: "ottla.balancer.enable", value: "true" }]
  await t.admin((admin) => admin.incrementalAlterConfigs([{ type: "broker", name: "", changes }]))
  const whyNotAtRest = async (): Promise<string | undefined> => {
    const answer = await t.records.wires.ask(t.nodes[0]!.address, brokerPort, describeConditions, { nodeId: 1 })
    return answer?.balancer.startsWith("has nothing to move") ? undefined : `it ${answer?.balancer}`
  }
  await t.until("the balancer rests", whyNotAtRest, restsWithinMs)
}

/** Writes until `work` has ended. */
async function writeDuring(t: Operator, work: Promise<unknown>): Promise<void> {
  let isOver = false
  const repeat = async (step: () => unknown): Promise<void> => {
    for (; !isOver; await t.pass(writeIntervalMs)) await step()
  }
  const expectNoRefusal = (): void => {
    const code = [...t.records.errorCodes].find((each) => each !== Errors.NOT_LEADER_OR_FOLLOWER)
    if (code !== undefined) throw new ViolationError(`a move has made a partition refuse a write with error ${code}`)
  }
  await Promise.all([work.finally(() => (isOver = true)), repeat(() => t.write()), repeat(expectNoRefusal)])
  expectNoRefusal()
}

async function run(world: World, options: Options, tools: Tools, drain: Drain) {
  const t = new Operator(world, options, world.random.fork("operator"), tools)
  const filled = options.event === "drain" ? [1, 2, 3, 4] : [1, 2, 3]
  const usedBytes = (3 * recordBytes * options.bulk.reduce((sum, count) => sum + count)) / filled.length
  for (const node of t.nodes) {
    node.machine.disk.options.capacityBytes = Math.ceil((usedBytes * 100) / options.usedPercent)
    node.cores = options.event === "more cores" ? 2 : 1
    node.settings = {
      "ottla.log.dir.reserve.bytes": "65536",
      "ottla.balancer.delay.ms": "1000",
      "ottla.balancer.throttle.bytes.per.second": "1000000",
      "log.segment.delete.delay.ms": String(options.deleteDelayMs),
    }
  }
  t.start(...t.nodes)
  await t.healthy()
  await fill(t, options, filled)

  let refusedPlans = 0
  const drainLast = (): Promise<unknown> =>
    t
      .admin((admin) => drain(admin, t.clients.env, 4))
      .catch((error: Error) => {
        if (!error.message.includes("disk space is missing")) throw error
        refusedPlans += 1
      })
  await writeDuring(t, options.event === "drain" ? drainLast() : balance(t))
  await t.healthy()
  await t.records.check()
  return { records: t.records.count, refusedPlans }
}

export const movesWorkload = (tools: Tools, drain: Drain): Workload => ({
  name: "moves",
  prepare(seed) {
    const options = drawOptions(new SeededRandom(seed).fork("options"))
    return { options, world: { interleaveChance: 0 }, run: (world) => run(world, options, tools, drain) }
  },
})
