/**
 * Tests the work of operators on a cluster while clients write: they replace disks, restore copies, change settings and
 * restore metadata.
 *
 * A run consists of the first start and one or two stories, with checks after each. Random crashes and disk faults
 * belong to the cluster workload. All steps here follow the documentation.
 */
import { SeededRandom } from "../../src/core/sim/random.js"
import type { World } from "../../src/core/sim/world.js"
import { Operator } from "./operations/operator.js"
import { drawOperationsOptions, type OperationsOptions, storiesOf } from "./operations/options.js"
import type { Tools } from "./operations/stories.js"
import type { Workload } from "./workload.js"

async function run(world: World, options: OperationsOptions, tools: Tools) {
  const t = new Operator(world, options, world.random.fork("operator"), tools)
  const stories = storiesOf(options)
  const begin = stories.find((story) => story.begin !== undefined)?.begin
  if (begin === undefined) t.start(...t.nodes)
  else await begin(t)
  await t.until("all nodes serve", () => t.whyNotHealthy())
  await t.createTopic("t", {
    "min.insync.replicas": String(options.minInsyncReplicas),
    "ottla.flush.policy": options.flushPolicy,
  })
  const check = async () => {
    await t.healthy()
    await t.records.repeat()
    await t.write()
    await t.records.check()
  }
  await check()
  for (const { run } of stories) {
    if (run === undefined) continue
    await run(t)
    await check()
  }
  if (options.endsAll) {
    await t.end(t.drawEnding(), ...t.nodes)
    t.start(...t.nodes)
    await check()
  }
  t.verify()
  return { ...t.counts, records: t.records.count }
}

export const operationsWorkload = (tools: Tools): Workload => ({
  name: "operations",
  prepare(seed) {
    const options = drawOperationsOptions(new SeededRandom(seed).fork("options"))
    return { options, world: { interleaveChance: 0 }, run: (world) => run(world, options, tools) }
  },
})
