import assert from "node:assert/strict"
import { test } from "node:test"
import { batchChecksummedFrom, batchHeaderBytes } from "../../../core/protocol/batch-header.js"
import { Errors } from "../../../core/protocol/errors.js"
import { anyReason } from "../fixtures/any-reason.js"
import { inLogWorld, type LogWorld, type LogWorldOptions, records, startMs } from "../fixtures/log-world.js"
import { segmentName } from "../segment/segment.js"
import { trustedMs } from "./segment-checks.js"

const size = records(2).length
const batchesPerSegment = 8
const batches = 2 * batchesPerSegment
const options: LogWorldOptions = {
  config: { segmentBytes: batchesPerSegment * size, indexIntervalBytes: 2 * size },
  manager: { hotCacheBytes: 0 },
}

/** Fills a closed and an active segment with batches of two records, and returns their bytes. */
async function fill(t: LogWorld, isRepairable = true): Promise<Buffer> {
  for (let batch = 0; batch < batches; batch++) t.append(2, {}, { leaderEpoch: 1 + (batch >> 2) })
  await t.log.flush()
  t.log.listener.seeksRepair = () => isRepairable
  return t.readAll()
}

const fileOf = (t: LogWorld, batch: number): string =>
  `${t.path}/${segmentName(2 * (batch - (batch % batchesPerSegment)))}.log`

async function flip(t: LogWorld, batch: number, byte: number, bit = 0): Promise<void> {
  t.disk.flipBit(fileOf(t, batch), (batch % batchesPerSegment) * size + byte, bit)
  await t.world.sleep(trustedMs)
}

/** Reads until the first error. */
async function readFrom(t: LogWorld, from: number, maxBytes: number): Promise<{ bytes: Buffer; error: number }> {
  const parts: Buffer[] = []
  for (let offset = from; offset < t.log.logEndOffset;) {
    const { error, bytes, nextOffset } = await t.read(offset, { maxBytes })
    if (error !== 0) return { bytes: Buffer.concat(parts), error }
    assert.ok(nextOffset > offset)
    parts.push(bytes)
    offset = nextOffset
  }
  return { bytes: Buffer.concat(parts), error: 0 }
}

async function repair(t: LogWorld, written: Buffer): Promise<void> {
  for (const located of t.log.damage.list())
    assert.ok(await t.log.damage.restore(located, written.subarray((located.damage.offset / 2) * size)))
  assert.deepEqual(t.log.damage.list(), [])
}

for (const batch of [0, 3, 7, 15])
  test(`readers get exactly the batches before a changed bit in batch ${batch}, and all after its repair`, () =>
    inLogWorld(async (t) => {
      const written = await fill(t)
      let repairs = 0
      const random = t.world.random.fork("bits")
      for (let byte = 0; byte <= batchHeaderBytes; byte++)
        for (const bit of byte < batchChecksummedFrom ? [0, 1, 7] : [random.int(8)]) {
          await flip(t, batch, byte, bit)
          const from = random.pick([0, 2 * batch, 2 * batch + 1])
          const read = await readFrom(t, from, random.pick([1, 2 * size, 1 << 20]))
          const expected = {
            bytes: written.subarray((from >> 1) * size, batch * size),
            error: Errors.KAFKA_STORAGE_ERROR,
          }
          assert.deepEqual(read, expected, `byte ${byte}, bit ${bit}, from ${from}`)
          await repair(t, written)
          assert.equal(t.log.damage.repairs, ++repairs)
          assert.deepEqual(await t.readAll(), written)
        }
    }, options))

test("no read of an intact log reports damage, wherever it begins and ends", () =>
  inLogWorld(async (t) => {
    await fill(t)
    for (let offset = 0; offset < 2 * batches; offset++)
      for (const maxBytes of [1, 3 * size]) await t.read(offset, { maxBytes, checksAlways: true })
    await flip(t, 2, 100)
    await t.read(0)
    await t.log.damage.checkFrom({ offset: 0 }, true)
    await t.log.offsetForTimestamp(startMs + 20)
    assert.deepEqual(
      t.log.damage.list().map(({ damage }) => [damage.offset, damage.endOffset]),
      [[4, 6]],
    )
  }, options))

test("bytes that were just written or checked are not read for a check, except by readers that ask for it", () =>
  inLogWorld(async (t) => {
    await fill(t)
    await t.world.sleep(trustedMs)
    await t.readAll()
    t.disk.flipBit(fileOf(t, 0), 100)
    assert.equal((await t.read(0)).error, 0)
    assert.equal((await t.read(0, { checksAlways: true })).error, Errors.KAFKA_STORAGE_ERROR)
  }, options))

test("a fast reader gets no damaged batch from the bytes that are checked ahead of it", () =>
  inLogWorld(
    async (t) => {
      for (let batch = 0; batch < 12; batch++) t.append(1000)
      await t.log.flush()
      t.log.listener.seeksRepair = () => true
      const large = records(1000).length
      t.disk.flipBit(fileOf(t, 0), 7 * large + 100)
      await t.world.sleep(trustedMs)
      await t.read(0, { maxBytes: 2 * large })
      await t.world.sleep(100)
      assert.ok(t.log.damage.awaitsRepair(7000, 7001))
      const { bytes, error } = await readFrom(t, 2000, 2 * large)
      assert.deepEqual([bytes.length, error], [5 * large, Errors.KAFKA_STORAGE_ERROR])
    },
    { ...options, config: { segmentBytes: 1 << 20 } },
  ))

test("zeros over several batches are repaired in parts, and the batches behind them stay readable", () =>
  inLogWorld(async (t) => {
    const written = await fill(t)
    t.disk.zero(fileOf(t, 0), size + 70, 5 * size)
    await t.world.sleep(trustedMs)
    assert.equal((await t.read(7)).error, Errors.KAFKA_STORAGE_ERROR)
    assert.deepEqual(await t.readAll(12), written.subarray(6 * size))
    for (let batch = 1; batch < 5; batch++)
      assert.ok(await t.log.damage.restore(t.log.damage.list()[0]!, written.subarray(batch * size, (batch + 1) * size)))
    assert.deepEqual(await t.readAll(), written)
  }, options))

test("without an intact copy a wrong checksum is served, and wrong offsets are refused and can be skipped", () =>
  inLogWorld(async (t) => {
    await fill(t, false)
    await flip(t, 1, 100)
    await flip(t, 4, 7, 1)
    assert.deepEqual((await t.read(0)).offsets, [0, 2, 4, 6])
    assert.equal((await t.read(8)).error, Errors.CORRUPT_MESSAGE)
    assert.deepEqual((await t.read(10)).offsets, [10, 12, 14])
  }, options))

test("a start does not take a changed leader epoch of the last batch for a new epoch", () =>
  inLogWorld(async (t) => {
    await fill(t)
    const { latestEpoch } = t.log
    await t.manager.close()
    await flip(t, batches - 1, 13)
    await t.open()
    assert.equal(t.log.latestEpoch, latestEpoch)
    await t.readAll()
    assert.match(t.log.damage.list()[0]!.damage.problem, /leader epoch/)
  }, options))

test("a truncation keeps the intact batches behind a damaged header", () =>
  inLogWorld(async (t) => {
    const written = await fill(t)
    await flip(t, 1, 16)
    await t.log.truncateTo(12, anyReason)
    assert.equal(t.log.logEndOffset, 12)
    await repair(t, written)
    assert.deepEqual(await t.readAll(), written.subarray(0, 6 * size))
  }, options))

test("in a compacted log, another batch of the same size does not replace a damaged one", () =>
  inLogWorld(async (t) => {
    const written = await fill(t)
    t.log.mayBeCompacted()
    await flip(t, 1, 100)
    await t.read(2)
    const [located] = t.log.damage.list()
    const other = records(2, { timestamp: 5 })
    written.copy(other, 0, size, size + 16)
    assert.equal(await t.log.damage.restore(located!, other), false)
    await repair(t, written)
  }, options))

test("a search by time finds a changed timestamp that hides its batch", () =>
  inLogWorld(async (t) => {
    const timestamp = (await fill(t)).readBigInt64BE(3 * size + 35)
    t.disk.zero(fileOf(t, 3), 3 * size + 35, 3 * size + 43)
    await t.log.offsetForTimestamp(Number(timestamp))
    assert.ok(t.log.damage.awaitsRepair(6, 7))
  }, options))

for (const [what, change] of Object.entries({
  "starts again at a later offset": (t: LogWorld) => t.log.truncateFullyAndStartAt(100, anyReason),
  "is truncated": (t: LogWorld) => t.log.truncateTo(2, anyReason),
}))
  test(`checks at any moment while the log ${what} neither fail nor find damage`, () =>
    inLogWorld(async (t) => {
      await fill(t)
      let isOver = false
      const changing = change(t).then(() => (isOver = true))
      const checks: Promise<unknown>[] = []
      for (; !isOver; await t.world.sleep(0.05))
        for (const offset of [0, 2 * batchesPerSegment]) checks.push(t.log.damage.checkFrom({ offset }, true))
      await Promise.all([changing, ...checks])
      assert.deepEqual(t.log.damage.list(), [])
    }, options))
