import assert from "node:assert/strict"
import { test } from "node:test"
import { anyReason } from "../fixtures/any-reason.js"
import { inLogWorld, type LogWorld, records, startMs } from "../fixtures/log-world.js"
import type { Log } from "../log/log.js"
import { compactedWorld, KeyedLog } from "./fixtures/keyed-log.js"
import { uncleanableRetryMs } from "./log-cleaner.js"
import { cleanedPayloadBytesMax } from "./payload-records.js"

async function otherLog(t: LogWorld): Promise<Log> {
  const log = await t.manager.create("u", 0, { topicId: "AAAAAAAAAAAAAAAAAAAAAg", config: t.config })
  for (let i = 0; i < 40; i++) log.append(records(3), { origin: "coordinator", leaderEpoch: 0, nowMs: startMs })
  await log.flush()
  log.updateHighWatermark(log.logEndOffset)
  await log.prepareCheckpoint()
  return log
}

const firstFile = "/data/t-0/00000000000000000000.log"

test("a log with a damaged record is reported and keeps its records, and other logs are compacted", () =>
  inLogWorld(async (t) => {
    const log = new KeyedLog(t, t.world.random.fork("records"))
    await log.appendMany(40)
    const other = await otherLog(t)
    const files = t.names()
    t.disk.flipBit(firstFile, 100)
    await t.manager.cleaner.run()
    assert.deepEqual(t.manager.cleaner.uncleanable, [t.log])
    assert.equal(t.damaged, 1)
    assert.equal(t.log.firstDirtyOffset, 0)
    assert.deepEqual(t.names(), files)
    assert.ok(other.firstDirtyOffset > 0)
  }, compactedWorld))

test("a log that could not be read is compacted an hour later", () =>
  inLogWorld(async (t) => {
    const log = new KeyedLog(t, t.world.random.fork("records"))
    await log.appendMany(40)
    t.disk.failRange(firstFile, "read", 0, Number.POSITIVE_INFINITY, "EACCES")
    await t.manager.cleaner.run()
    assert.deepEqual(t.manager.cleaner.uncleanable, [t.log])
    assert.equal(t.log.offlineReason, undefined)
    t.disk.heal()
    await t.manager.cleaner.run()
    assert.equal(t.log.firstDirtyOffset, 0)
    await t.world.sleep(uncleanableRetryMs)
    await log.compact()
    await log.checkCompacted()
  }, compactedWorld))

test("a log with a batch that needs too much memory is not compacted, and does not count as damaged", () =>
  inLogWorld(
    async (t) => {
      const value = Buffer.alloc(cleanedPayloadBytesMax)
      assert.ok(t.append(1, { records: [{ key: Buffer.from("k"), value }], compression: "gzip" }).ok)
      for (let more = 0; more < 2; more++) t.append(1, { records: [{ value: Buffer.alloc(150_000) }] })
      await new KeyedLog(t, t.world.random).settle()
      await t.manager.cleaner.run()
      assert.deepEqual([t.manager.cleaner.uncleanable, t.damaged], [[t.log], 0])
    },
    { ...compactedWorld, config: { ...compactedWorld.config, segmentBytes: 200_000 } },
  ))

test("a full disk delays compaction, and loses nothing", () =>
  inLogWorld(async (t) => {
    const log = new KeyedLog(t, t.world.random.fork("records"))
    await log.appendMany(40)
    t.disk.options.capacityBytes = t.disk.usedBytes + 500
    await log.compact()
    assert.equal(t.log.firstDirtyOffset, 0)
    assert.equal(t.log.offlineReason, undefined)
    await log.check()
    t.disk.options.capacityBytes = 1 << 24
    await log.compact()
    await log.checkCompacted()
  }, compactedWorld))

test("reads and writes stay below the limit per second", () =>
  inLogWorld(
    async (t) => {
      const log = new KeyedLog(t, t.world.random.fork("records"))
      await log.appendMany(60)
      const beganMs = t.world.nowMs
      await log.compact()
      const seconds = (t.world.nowMs - beganMs) / 1000
      const { readBytes } = t.manager.cleaner.counts
      assert.ok(readBytes / seconds <= 1000, `${readBytes} bytes in ${seconds} s`)
      await log.appendMany(60)
      void t.manager.cleaner.run()
      await t.world.sleep(50)
      const closedMs = t.world.nowMs
      await t.restart()
      assert.ok(t.world.nowMs - closedMs < 500, "a stop does not wait for the end of a run")
      await log.check()
    },
    {
      ...compactedWorld,
      manager: { cleanerSettings: () => ({ ...compactedWorld.manager!.cleanerSettings!(), bytesPerSecond: 1000 }) },
    },
  ))

test("a log is closed and deleted while it is compacted", () =>
  inLogWorld(async (t) => {
    const log = new KeyedLog(t, t.world.random.fork("records"))
    await log.appendMany(60)
    for (const end of [() => t.restart(), () => t.manager.delete(t.log, anyReason)]) {
      const running = t.manager.cleaner.run()
      await t.world.sleep(2)
      await end()
      await running
      assert.equal(t.manager.directories[0]!.failureReason, undefined)
    }
    await t.open().catch(() => {})
  }, compactedWorld))
