/** Crashes a node at the disk operations of a compaction, and compares the log with a model. */
import assert from "node:assert/strict"
import { test } from "node:test"
import { byTier } from "../../../../verify/harness/series.js"
import { simulate } from "../../../core/sim/world.js"
import { LogWorld } from "../fixtures/log-world.js"
import { compactedWorld, KeyedLog } from "./fixtures/keyed-log.js"

/** Resolves with the number of disk operations of the compaction. `point`: none is interrupted at -1. */
async function crashAt(point: number, how: "kill" | "power", when: "before" | "after"): Promise<number> {
  const { result } = await simulate(`${how} ${when} ${point}`, async (world) => {
    const node = world.addNode("broker", { disk: {} })
    const t = new LogWorld(world, node, compactedWorld)
    await t.open()
    const log = new KeyedLog(t, world.random.fork("records"), 12)
    await log.appendMany(45)
    await log.compact()
    await log.appendMany(45)
    await t.manager.checkpoint()
    const first = node.disk.operationCount
    const crashed = new Promise<void>((resolve) => {
      node.disk.intercept = ({ number }) => {
        if (number !== first + point) return undefined
        resolve()
        return { crash: how, when }
      }
    })
    const endOffset = t.log.logEndOffset
    await Promise.race([log.compact(), crashed])
    const operations = node.disk.operationCount - first
    node.disk.intercept = undefined
    if (point < 0 || point > operations) node.crash(how)
    node.restart()
    await t.open()
    const verify = async () => {
      assert.equal(t.log.offlineReason, undefined)
      assert.equal(t.log.logEndOffset, endOffset)
      t.log.updateHighWatermark(endOffset)
      await log.check()
      await log.checkProducers()
      assert.deepEqual(
        t.names().filter((name) => /cleaned|swap/.test(name)),
        [],
      )
    }
    await verify()
    await t.crash("power", { keep: 0, keepNames: world.random.pick([0, 0.5]) })
    await verify()
    await log.appendMany(10)
    await log.compact()
    await log.checkCompacted()
    await log.check()
    return operations
  })
  return result
}

/** Runs all points if requested, else a part of them, which differs between the kinds of crash. */
const everyPoint = byTier(false, true)

for (const [how, stride] of [
  ["kill", byTier(29, 13)],
  ["power", byTier(17, 7)],
] as const)
  test(`a compaction survives a crash (${how}) at any of its disk operations`, async () => {
    const operations = await crashAt(-1, how, "before")
    assert.ok(operations > 30, `${operations} operations`)
    for (let step = stride; step < 2 * operations + 2; step += everyPoint ? 1 : stride) {
      const point = Math.floor(step / 2)
      const when = step % 2 === 0 ? "before" : "after"
      try {
        await crashAt(point, how, when)
      } catch (error) {
        throw new Error(`crash (${how}) ${when} operation ${point} of ${operations}: ${error}`, { cause: error })
      }
    }
  })
