/**
 * Tests that a record is gone only if a committed setting or request has allowed it.
 *
 * Retention and cleanup settings change, and topics are trimmed and created again, while a node is stopped, cut off or
 * paused. Nodes start one by one after a full stop. In the end, retention must work on each replica.
 */
import { SeededRandom } from "../../src/core/sim/random.js"
import type { World } from "../../src/core/sim/world.js"
import type { Settings } from "./cleanup/model.js"
import { Topics } from "./cleanup/topics.js"
import type { OperatedNode } from "./operations/operated-node.js"
import { Operator } from "./operations/operator.js"
import type { Tools } from "./operations/stories.js"
import type { Workload } from "./workload.js"

type Options = ReturnType<typeof drawOptions>
type Fault = (typeof faults)[number]

const names = ["a", "b"]
const faults = ["full stop", "away", "cut off", "cut off from the controllers", "paused"] as const
/** Records reach this age during a fault, long after the settings have changed. */
const soonMs = "9000"
const faultMs = 9000
const removesWithinMs = 10_000

/** Settings under which records go later. */
const expiring: readonly Settings[] = [
  {},
  { "retention.ms": soonMs },
  { "cleanup.policy": "compact", "min.compaction.lag.ms": soonMs },
  { "cleanup.policy": "compact,delete", "retention.ms": soonMs },
  { "retention.ms": "-1", "retention.bytes": "600" },
]
const keeping: readonly Settings[] = [{ "retention.ms": "-1" }, { "cleanup.policy": "compact" }, {}]
const defaults: readonly Settings[] = [
  {},
  { "log.retention.ms": "-1" },
  { "log.retention.ms": soonMs },
  { "log.cleanup.policy": "compact" },
]

function drawOptions(random: SeededRandom) {
  const layout = random.pick(["single", "combined", "combined", "own controller", "own controller"] as const)
  const ids = layout === "single" ? [1] : [1, 2, 3]
  return {
    layout,
    fault: layout === "single" ? "full stop" : random.pick(faults),
    file: random.pick(defaults),
    snapshotBytes: random.pick([300, 1500, 20_000_000]),
    checkMs: random.pick([300, 1000]),
    nodes: ids.map((id) => ({
      id,
      isBroker: layout !== "own controller" || id > 1,
      isController: layout !== "own controller" || id === 1,
    })),
    partitions: 1,
    replicationFactor: 1,
    minInsyncReplicas: 1,
    flushPolicy: "flush" as const,
    namesVoters: true,
    directories: 1,
    recordsMax: 6,
    stories: [] as string[],
    endsAll: false,
  }
}

async function change(t: Operator, topics: Topics, settings: readonly Settings[]): Promise<void> {
  for (const name of names) {
    const way = t.random.pick(["alter", "alter", "alter", "defaults", "create", "trim"] as const)
    if (way === "trim") await topics.trim(name)
    else if (way === "defaults") await topics.alterDefaults(t.random.pick(defaults))
    else await topics[way](name, t.random.pick(settings))
  }
}

async function startOneByOne(t: Operator, first: OperatedNode): Promise<void> {
  await t.end(t.drawEnding(), ...t.nodes.filter(({ process }) => process !== undefined))
  t.start(first)
  await t.pass(faultMs)
  for (const node of t.random.shuffle(t.nodes.filter((each) => each !== first))) {
    t.start(node)
    await t.passes(0, 2000)
  }
}

/** Changes the topics while one broker cannot learn of it. */
async function changeDuring(fault: Fault, t: Operator, topics: Topics): Promise<void> {
  const { network } = t.world
  const node = t.random.pick(t.brokers)
  if (fault === "away") await t.end(t.drawEnding(), node)
  else if (fault === "paused") node.machine.pause(faultMs)
  else if (fault !== "full stop")
    for (const other of fault === "cut off" ? t.nodes : t.controllers)
      if (other !== node) network.cutLink(node.machine.name, other.machine.name)
  topics.absent = fault === "full stop" ? undefined : node
  await change(t, topics, keeping)
  if (fault === "full stop" || fault === "away") await startOneByOne(t, node)
  else await t.pass(faultMs)
  topics.absent = undefined
  network.heal()
  // The controller that has the changes may not know at once that they are committed.
  if (fault.startsWith("cut off") && t.controllers.length === 1 && t.random.chance(0.5)) {
    await t.end("kill", ...t.controllers)
    t.start(...t.controllers)
  }
}

async function run(world: World, options: Options, tools: Tools) {
  const t = new Operator(world, options, world.random.fork("operator"), tools)
  for (const node of t.nodes)
    node.settings = {
      ...options.file,
      "log.retention.check.interval.ms": String(options.checkMs),
      "log.cleaner.backoff.ms": String(options.checkMs),
      "metadata.log.max.record.bytes.between.snapshots": String(options.snapshotBytes),
      "replica.high.watermark.checkpoint.interval.ms": "1000",
    }
  const topics = new Topics(t, options.file)
  t.start(...t.nodes)
  await t.healthy()
  for (const name of names) await topics.create(name, t.random.pick([...expiring, ...keeping]))
  await change(t, topics, expiring)
  await t.healthy()
  for (const name of names) await topics.write(name, options.recordsMax, t.random.pick([0, 0, 0, 30 * 86_400_000]))
  await t.passes(0, 1500)
  await changeDuring(options.fault, t, topics)
  await t.healthy()
  await topics.check()
  // A topic that was created again gets its records now.
  for (const name of names) await topics.write(name, 2, 30 * 86_400_000)
  await t.pass(options.checkMs)
  await topics.check()
  for (const name of names) await topics.alter(name, { "cleanup.policy": "delete", "retention.ms": "1" })
  const whyNotEmpty = async (): Promise<string | undefined> => ((await topics.check()) > 0 ? "some stay" : undefined)
  await t.pass(options.checkMs)
  await t.until("retention removes all records", whyNotEmpty, removesWithinMs)
  return { records: topics.acknowledged, starts: t.counts.starts }
}

export const cleanupWorkload = (tools: Tools): Workload => ({
  name: "cleanup",
  prepare(seed) {
    const options = drawOptions(new SeededRandom(seed).fork("options"))
    return { options, world: {}, run: (world) => run(world, options, tools) }
  },
})
