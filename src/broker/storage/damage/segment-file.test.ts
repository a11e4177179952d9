import assert from "node:assert/strict"
import { test } from "node:test"
import { mediumBlockBytes } from "../../../core/env/env.js"
import { Errors } from "../../../core/protocol/errors.js"
import { anyReason } from "../fixtures/any-reason.js"
import { inLogWorld, type LogWorld, type LogWorldOptions, records, startMs } from "../fixtures/log-world.js"
import { segmentName } from "../segment/segment.js"
import { trustedMs } from "./segment-checks.js"

const size = records(10).length
const batchesPerSegment = 30
const options: LogWorldOptions = {
  config: { segmentBytes: batchesPerSegment * size, indexIntervalBytes: 2 * size },
  manager: { hotCacheBytes: 0 },
}
const fileOf = (t: LogWorld, segment: number, suffix = "log"): string =>
  `${t.path}/${segmentName(10 * batchesPerSegment * segment)}.${suffix}`
const secondBlock = mediumBlockBytes
/** The first batch with bytes in the second block. */
const firstLost = Math.floor(secondBlock / size)

/** Fills a closed and an active segment with batches of ten records, and returns their bytes. */
async function fill(t: LogWorld, isRepairable = true): Promise<Buffer> {
  for (let batch = 0; batch < 2 * batchesPerSegment; batch++) t.append(10)
  await t.log.flush()
  t.log.listener.seeksRepair = () => isRepairable
  return t.readAll()
}

const damagedOffsets = (t: LogWorld): number[] => t.log.damage.list().map(({ damage }) => damage.offset)

const restore = (t: LogWorld, written: Buffer, bytes = written.length): Promise<boolean> => {
  const [located] = t.log.damage.list()
  return t.log.damage.restore(located!, written.subarray((located!.damage.offset / 10) * size).subarray(0, bytes))
}

const finders: Record<string, (t: LogWorld) => Promise<unknown>> = {
  "a reader": async (t) => {
    await t.world.sleep(trustedMs)
    assert.equal((await t.read(0)).bytes.length, firstLost * size)
  },
  "the sending of trusted bytes": (t) => assert.rejects(t.read(0), { code: "EIO" }),
  "the background check": (t) => t.log.damage.checkFrom({ offset: 0 }, true),
  "a search by time": (t) => t.log.offsetForTimestamp(startMs + 10 * firstLost + 20).catch(() => {}),
  compaction: async (t) => {
    t.log.config = { ...t.config, cleanupPolicy: { compact: true, delete: false } }
    t.log.updateHighWatermark(t.log.logEndOffset)
    await t.manager.cleaner.run()
  },
}

for (const [name, find] of Object.entries(finders))
  test(`${name} finds an unreadable block, which is damage until it is written again`, () =>
    inLogWorld(async (t) => {
      const written = await fill(t)
      t.disk.makeUnreadable(fileOf(t, 0), secondBlock)
      await find(t)
      await t.world.sleep(100)
      assert.deepEqual([t.log.offlineReason, damagedOffsets(t)], [undefined, [10 * firstLost]])
      assert.equal((await t.read(10 * firstLost)).error, Errors.KAFKA_STORAGE_ERROR)
      // Compaction changes replicas in different ways, so their copies need not fit.
      if (name === "compaction") return
      assert.ok(await restore(t, written))
      assert.deepEqual([await t.readAll(), damagedOffsets(t)], [written, []])
    }, options))

test("without a copy, readers get an error for the batches in the block, and all others", () =>
  inLogWorld(async (t) => {
    const written = await fill(t, false)
    t.disk.makeUnreadable(fileOf(t, 0), secondBlock)
    assert.equal((await t.read(10 * firstLost + 10)).error, Errors.CORRUPT_MESSAGE)
    const { endOffset } = t.log.damage.list()[0]!.damage
    assert.deepEqual(await t.readAll(endOffset), written.subarray((endOffset / 10) * size))
    assert.equal((await t.read(10 * firstLost)).error, Errors.CORRUPT_MESSAGE)
  }, options))

test("a repair writes no part of an unreadable block, and a failed write fails the directory", () =>
  inLogWorld(async (t) => {
    const written = await fill(t)
    t.disk.makeUnreadable(fileOf(t, 0), secondBlock)
    await t.log.damage.checkRange(0, 1)
    assert.deepEqual([await restore(t, written, 2 * size), t.log.offlineReason], [false, undefined])
    t.disk.failRange(fileOf(t, 0), "write")
    await assert.rejects(restore(t, written))
    assert.match(t.log.offlineReason!, /log directory .* failed: write/)
  }, options))

test("a read that fails once is no damage", () =>
  inLogWorld(async (t) => {
    const written = await fill(t)
    let failures = 1
    t.disk.intercept = ({ kind }) => (kind === "read" && failures-- > 0 ? { error: "EIO" } : undefined)
    assert.deepEqual([await t.readAll(), damagedOffsets(t)], [written, []])
  }, options))

test("a disk with many unreadable blocks fails its directory", () =>
  inLogWorld(
    async (t) => {
      for (let batch = 0; batch < 600; batch++) t.append(60)
      await t.log.flush()
      t.disk.failRange(fileOf(t, 0), "read")
      await t.log.damage.checkRange(0, 1)
      assert.match(t.log.offlineReason!, /failed: 512 blocks are unreadable/)
    },
    { config: { segmentBytes: 1 << 22, indexIntervalBytes: 1 } },
  ))

test("a truncation passes unreadable blocks before and after its offset", () =>
  inLogWorld(async (t) => {
    const written = await fill(t, false)
    for (const position of [0, 3 * mediumBlockBytes]) t.disk.makeUnreadable(fileOf(t, 1), position)
    const kept = batchesPerSegment + 13
    assert.equal(await t.log.truncationAwaitsRepair(10 * kept), false)
    await t.log.truncateTo(10 * kept, anyReason)
    assert.deepEqual([t.log.offlineReason, t.log.logEndOffset], [undefined, 10 * kept])
    assert.deepEqual((await t.read(10 * kept - 10)).bytes, written.subarray((kept - 1) * size, kept * size))
  }, options))

test("a start cuts no log at an unreadable block above the recovery point, and its directory stays online", () =>
  inLogWorld(async (t) => {
    await fill(t)
    const before = [0, 1].map((segment) => t.disk.peek(fileOf(t, segment)))
    t.disk.makeUnreadable(fileOf(t, 0), secondBlock)
    await t.crash("power")
    assert.match(t.log.offlineReason!, /^t-0: read byte 4096 of .*EIO/)
    assert.deepEqual(
      [t.manager.failedDirectoryIds(), [0, 1].map((segment) => t.disk.peek(fileOf(t, segment)))],
      [[], before],
    )
  }, options))

test("a start and readers need neither the first block of the active segment nor readable indexes", () =>
  inLogWorld(async (t) => {
    const written = await fill(t)
    await t.manager.close()
    for (const path of [fileOf(t, 1), fileOf(t, 0, "index")]) t.disk.makeUnreadable(path, 0)
    await t.open()
    assert.deepEqual((await t.read(0)).bytes, written.subarray(0, batchesPerSegment * size))
    await t.manager.close()
    t.disk.failRange(fileOf(t, 1, "index"), "read")
    await t.open()
    assert.deepEqual(t.manager.failedDirectoryIds(), [])
  }, options))

test("a start needs no readable leader epochs, producer snapshots or topic id", () =>
  inLogWorld(async (t) => {
    const written = await fill(t)
    const epoch = t.log.latestEpoch
    await t.manager.close()
    const paths = t.disk
      .paths()
      .filter((path) => /(\.snapshot|leader-epoch-checkpoint|partition\.metadata)$/.test(path))
    assert.ok(paths.length >= 3)
    for (const path of paths) t.disk.makeUnreadable(path, 0)
    await t.open()
    assert.deepEqual([t.log.offlineReason, t.log.latestEpoch, await t.readAll()], [undefined, epoch, written])
  }, options))

test("a segment with an unreadable index and an unreadable block is damaged as a whole, and the next one is served", () =>
  inLogWorld(async (t) => {
    const written = await fill(t)
    await t.manager.close()
    t.disk.makeUnreadable(fileOf(t, 0, "index"), 0)
    t.disk.makeUnreadable(fileOf(t, 0), secondBlock)
    await t.open()
    assert.equal((await t.read(0)).error, Errors.CORRUPT_MESSAGE)
    assert.deepEqual([t.manager.failedDirectoryIds(), damagedOffsets(t)], [[], [0]])
    assert.deepEqual(await t.readAll(10 * batchesPerSegment), written.subarray(batchesPerSegment * size))
  }, options))
