import assert from "node:assert/strict"
import { test } from "node:test"
import { anyReason } from "../fixtures/any-reason.js"
import { inLogWorld, type LogWorld } from "../fixtures/log-world.js"
import { segmentName } from "../segment/segment.js"

async function fill(t: LogWorld): Promise<void> {
  while (t.log.segmentCount < 3) t.append(3)
  await t.log.flush()
  t.log.updateHighWatermark(t.log.logEndOffset)
  await t.world.sleep(100)
}

const fileOf = (t: LogWorld, slot: number): string => `${t.path}/${segmentName(t.log.baseOffsets.at(slot)!)}.log`

test("a missing last segment is noticed before any checkpoint names its records, and at each later start", () =>
  inLogWorld(async (t) => {
    await fill(t)
    await t.node.env.disk.unlink(fileOf(t, -1))
    await t.crash("kill")
    await t.restart()
    assert.match(t.log.offlineReason ?? "", /is missing/)
  }))

test("a missing first segment is noticed if the log starts inside it", () =>
  inLogWorld(async (t) => {
    await fill(t)
    t.log.maybeIncrementLogStartOffset(1, anyReason)
    await t.manager.close()
    await t.node.env.disk.unlink(fileOf(t, 0))
    await t.open()
    assert.match(t.log.offlineReason ?? "", /segment 0 is missing/)
  }))

test("a log that ends before its stored high watermark is doubted", () =>
  inLogWorld(async (t) => {
    await fill(t)
    const { logEndOffset } = t.log
    await t.manager.close()
    await t.node.env.disk.unlink("/data/recovery-point-offset-checkpoint")
    await (await t.node.env.disk.open(fileOf(t, 1))).truncate(0)
    await t.open()
    assert.deepEqual([t.log.logEndOffset < logEndOffset, t.log.isDoubted], [true, true])
  }))

test("a start reports a loss if the newest file of the journal is missing", () =>
  inLogWorld(async (t) => {
    const seen = new Set<string>()
    while (seen.size < 2) {
      t.append()
      await t.world.sleep(20)
      for (const path of t.disk.paths()) if (path.endsWith(".journal")) seen.add(path)
    }
    await t.world.sleep(100)
    await t.node.env.disk.unlink([...seen][1]!)
    await t.crash("kill")
    assert.equal(t.manager.directories[0]!.writtenLifeRecord.lostMore, true)
  }))
