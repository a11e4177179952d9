/** Compacts random logs and compares them with a model. */
import assert from "node:assert/strict"
import { test } from "node:test"
import { batchesIn, recordsOf } from "../../../core/protocol/record-batch.js"
import { anyReason } from "../fixtures/any-reason.js"
import { inLogWorld, records, startMs } from "../fixtures/log-world.js"
import { compactedWorld, deleteRetentionMs, KeyedLog } from "./fixtures/keyed-log.js"
import { defaultCleanerSettings } from "./log-cleaner.js"

for (let seed = 0; seed < 25; seed++)
  test(`the newest record of every key survives compactions and restarts, seed ${seed}`, () =>
    inLogWorld(
      async (t) => {
        const { random } = t.world
        const log = new KeyedLog(t, random.fork("records"), random.pick([3, 20, 200]))
        for (let round = 0; round < 8; round++) {
          await log.appendMany(random.int(25))
          if (random.chance(0.7)) {
            await log.compact()
            await log.checkCompacted()
          }
          if (random.chance(0.3)) await t.world.sleep(random.int(2 * deleteRetentionMs))
          const next = random.pick(["go on", "restart", "crash"])
          if (next === "restart") await t.restart()
          if (next === "crash") {
            await t.crash("power")
            t.log.updateHighWatermark(t.log.logEndOffset)
          }
          await log.check()
          await log.checkProducers()
        }
      },
      { ...compactedWorld, seed },
    ))

test("compaction makes few files of many, and reads in gaps return the next record", () =>
  inLogWorld(async (t) => {
    const log = new KeyedLog(t, t.world.random.fork("records"), 4)
    await log.appendMany(120)
    const before = t.log.segmentCount
    await log.compact()
    // Segments that were full before are merged by the next run.
    await log.appendMany(10)
    await log.compact()
    assert.ok(before > 10 && t.log.segmentCount < 5, `${before} segments, then ${t.log.segmentCount}`)
    assert.deepEqual(
      t.names().filter((name) => /cleaned|swap/.test(name)),
      [],
    )
    const offsets = (await log.found()).map(({ offset }) => offset)
    for (let offset = 0; offset < t.log.logEndOffset; offset++) {
      const { error, nextOffset } = await t.read(offset, { maxBytes: 1 })
      assert.equal(error, 0)
      assert.ok(nextOffset > offset && offsets.filter((each) => each >= offset && each < nextOffset).length <= 6)
    }
    await log.check()
  }, compactedWorld))

test("records behind the end that a backup has set replace no records before it", () =>
  inLogWorld(async (t) => {
    const log = new KeyedLog(t, t.world.random.fork("records"), 4)
    await log.appendMany(40)
    const endOffset = t.log.logEndOffset
    const newestBeforeEnd = async () =>
      new Map(
        (await log.found()).filter(({ offset }) => offset < endOffset).map(({ key, offset }) => [String(key), offset]),
      )
    const before = await newestBeforeEnd()
    t.log.compaction.endOffsetMax = endOffset
    await log.appendMany(80)
    await log.compact()
    assert.deepEqual(await newestBeforeEnd(), before)
  }, compactedWorld))

test("tombstones are removed after their retention time, and the log stays small", () =>
  inLogWorld(async (t) => {
    const log = new KeyedLog(t, t.world.random.fork("records"))
    await log.appendMany(50)
    await log.compact()
    assert.ok((await log.found()).some(({ offset, value }) => value === null && offset < t.log.firstDirtyOffset))
    await t.world.sleep(deleteRetentionMs)
    await log.appendMany(30)
    await log.compact()
    await t.world.sleep(deleteRetentionMs)
    await log.appendMany(30)
    const kept = t.log.firstDirtyOffset
    await log.compact()
    assert.ok((await log.found()).every(({ offset, value }) => value !== null || offset >= kept))
    await log.check()
  }, compactedWorld))

test("a log with more keys than fit into memory is compacted in several runs", () =>
  inLogWorld(
    async (t) => {
      const log = new KeyedLog(t, t.world.random.fork("records"), 200)
      await log.appendMany(150)
      await log.compact()
      assert.ok(t.log.firstDirtyOffset > 0)
      await log.checkCompacted()
      await log.check()
    },
    {
      ...compactedWorld,
      manager: {
        cleanerSettings: () => ({ ...compactedWorld.manager!.cleanerSettings!(), keyBytesMax: 30 * 16 }),
      },
    },
  ))

test("a log that was compacted keeps working when its topic is no longer compacted", () => {
  const options = { ...compactedWorld }
  return inLogWorld(async (t) => {
    const log = new KeyedLog(t, t.world.random.fork("records"), 4)
    await log.appendMany(60)
    await log.compact()
    const found = await log.found()
    options.config = { ...options.config, cleanupPolicy: { delete: true, compact: false } }
    t.log.config = t.config
    for (const reopen of [() => t.restart(), () => t.crash("power"), () => t.restart()]) {
      await reopen()
      assert.equal(t.log.offlineReason, undefined)
      assert.deepEqual(await log.found(), found)
    }
  }, options)
})

test("a record without a key is removed, and the log continues", () =>
  inLogWorld(async (t) => {
    const value = Buffer.alloc(60)
    const log = new KeyedLog(t, t.world.random)
    for (let i = 0; i < 30; i++)
      t.log.append(records(0, { records: [{ value }, { key: Buffer.from("k"), value }] }), {
        origin: "coordinator",
        leaderEpoch: 0,
        nowMs: startMs,
      })
    await log.settle()
    await log.compact()
    const bytes = await t.readAll()
    const kept = [...batchesIn(bytes)].flatMap(({ start }) => [...recordsOf(bytes, start)])
    assert.deepEqual(
      kept.filter(({ offset }) => offset < t.log.firstDirtyOffset).map(({ key }) => key?.toString()),
      ["k"],
    )
  }, compactedWorld))

test("compact,delete also applies retention to the compacted part", () =>
  inLogWorld(
    async (t) => {
      const log = new KeyedLog(t, t.world.random.fork("records"), 200)
      await log.appendMany(100)
      await log.compact()
      assert.ok((await t.log.deleteOldSegments(startMs + 10_000_000)) > 0)
      assert.ok(t.log.logStartOffset > 0)
      await log.appendMany(30)
      await log.compact()
      await log.checkCompacted()
    },
    {
      ...compactedWorld,
      config: { ...compactedWorld.config, cleanupPolicy: { delete: true, compact: true }, retentionMs: 1000 },
    },
  ))

test("a truncation during a run ends the run, and the next one compacts the new records", () =>
  inLogWorld(async (t) => {
    const log = new KeyedLog(t, t.world.random.fork("records"))
    await log.appendMany(100)
    // The first plan stores the checkpoints, which would delay the run.
    await t.log.compaction.plan(startMs)
    const running = t.manager.cleaner.run()
    await t.world.sleep(1)
    await t.log.truncateTo(100, anyReason)
    await running
    assert.ok(t.log.firstDirtyOffset <= 100)
    await log.check()
    await log.appendMany(60)
    await log.compact()
    await log.checkCompacted()
    await log.check()
  }, compactedWorld))

test("a log keeps its records if a start opens it without its policy during its first compaction", () => {
  const config = { ...compactedWorld.config }
  return inLogWorld(
    async (t) => {
      const log = new KeyedLog(t, t.world.random.fork("records"), 3)
      await log.appendMany(40)
      // The cleaner stores the checkpoints only after the run.
      const { logEndOffset, compaction } = t.log
      await compaction.run(await compaction.plan(startMs), defaultCleanerSettings)
      Object.assign(config, { cleanupPolicy: { compact: false, delete: true } })
      await t.crash("kill")
      assert.equal(t.log.logEndOffset, logEndOffset)
    },
    { ...compactedWorld, config },
  )
})

test("no offset above a truncation counts as compacted, whenever the truncation comes", async () => {
  let isBehind = false
  for (let stepMs = 0; !isBehind; stepMs += 0.5)
    await inLogWorld(async (t) => {
      await new KeyedLog(t, t.world.random.fork("records")).appendMany(40)
      const running = t.manager.cleaner.run().then(() => {
        isBehind = true
      })
      await t.world.sleep(stepMs)
      const wasBehind = isBehind
      const truncation = t.log.truncateTo(20, anyReason)
      await Promise.all([running, truncation])
      isBehind = wasBehind
      assert.ok(t.log.firstDirtyOffset <= 20, `compacted to ${t.log.firstDirtyOffset}, truncated after ${stepMs} ms`)
    }, compactedWorld)
})

for (const how of ["restart", "crash"] as const)
  test(`records that replace truncated ones are compacted, also after a ${how}`, () =>
    inLogWorld(async (t) => {
      const log = new KeyedLog(t, t.world.random.fork("records"))
      await log.appendMany(100)
      await log.compact()
      const cleanedTo = t.log.firstDirtyOffset
      await t.log.truncateTo(150, anyReason)
      assert.ok(t.log.logEndOffset <= 150 && cleanedTo > 200)
      await log.appendMany(60)
      if (how === "restart") await t.restart()
      else await t.crash("power")
      t.log.updateHighWatermark(t.log.logEndOffset)
      assert.ok(t.log.firstDirtyOffset <= 150)
      await log.appendMany(10)
      await log.compact()
      await log.checkCompacted()
    }, compactedWorld))

test("files of an interrupted run are deleted before the next one replaces segments", () =>
  inLogWorld(
    async (t) => {
      const log = new KeyedLog(t, t.world.random.fork("records"))
      await log.appendMany(100)
      await t.log.deleteOldSegments(startMs + 2000)
      assert.ok(t.log.logStartOffset > 0)
      const left = `${t.path}/00000000000000000000.log.cleaned`
      await (await t.node.env.disk.open(left, { create: true })).close()
      await log.compact()
      assert.equal(t.disk.peek(left), undefined)
    },
    {
      ...compactedWorld,
      config: { ...compactedWorld.config, cleanupPolicy: { delete: true, compact: true }, retentionMs: 1000 },
    },
  ))

test("an empty segment, which compaction by Apache Kafka can leave, expires too", () =>
  inLogWorld(
    async (t) => {
      const log = new KeyedLog(t, t.world.random.fork("records"))
      await log.appendMany(100)
      await t.manager.close()
      const [first, second, third] = t.log.baseOffsets
      const file = await t.node.env.disk.open(`${t.path}/${String(first).padStart(20, "0")}.log`)
      await file.truncate(0)
      await file.close()
      await t.open()
      t.log.updateHighWatermark(t.log.logEndOffset)
      const nowMs = t.node.env.clock.wallMs()
      await t.log.deleteOldSegments(nowMs)
      assert.equal(t.log.logStartOffset, first)
      await t.log.deleteOldSegments(nowMs + 1e9)
      assert.ok(t.log.logStartOffset >= third! && second! > 0)
    },
    {
      ...compactedWorld,
      config: { ...compactedWorld.config, cleanupPolicy: { delete: true, compact: true }, retentionMs: 1e8 },
    },
  ))
