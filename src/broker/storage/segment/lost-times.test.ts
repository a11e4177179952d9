import assert from "node:assert/strict"
import { test } from "node:test"
import { mediumBlockBytes } from "../../../core/env/env.js"
import { rewriteFrom } from "../files/rewritten-file.js"
import { inLogWorld, type LogWorld, records, startMs } from "../fixtures/log-world.js"
import { timeIndexEntryBytes } from "./time-index.js"

const segment = "/data/t-0/00000000000000000000"
const dayMs = 86_400_000
const [oldMs, yesterdayMs] = [startMs - 8 * dayMs, startMs - dayMs]
const options = { config: { segmentBytes: 1 << 20, segmentMs: 30 * dayMs, retentionMs: 7 * dayMs } }
const run = (count: number, fromMs: number): number[] => Array.from({ length: count }, (_, index) => fromMs + index)

/** The times of the first segment. Its record at offset 50 is the first new one. */
const orders: Record<string, number[]> = {
  "at its end": [...run(50, oldMs), ...run(50, startMs)],
  "between old ones": [...run(50, oldMs), startMs, ...run(49, oldMs - dayMs)],
}

/** Stops the broker with these times in the first segment. */
async function fill(t: LogWorld, times: readonly number[], isSealed = true): Promise<void> {
  for (const timestamp of times) t.append(1, { timestamp })
  // A start reads the segment before the active one, unless that has records.
  if (isSealed) t.log.roll(startMs)
  if (isSealed) t.append(1, { timestamp: startMs + 1000 })
  await t.log.flush()
  t.log.updateHighWatermark(t.log.logEndOffset)
  await t.manager.close()
}

async function openShortened(t: LogWorld): Promise<void> {
  await rewriteFrom(t.node.env.disk, `${segment}.timeindex`, 10 * timeIndexEntryBytes, Buffer.alloc(0))
  await t.open()
}

for (const [where, times] of Object.entries(orders))
  for (const isSealed of [true, false]) {
    const what = `${isSealed ? "a sealed" : "the active"} segment with a shortened time index and new records ${where}`
    test(`retention keeps ${what}`, () =>
      inLogWorld(async (t) => {
        await fill(t, times, isSealed)
        await openShortened(t)
        await t.read(0)
        assert.equal(await t.log.deleteOldSegments(startMs, startMs), 0)
      }, options))

    test(`a search by time finds ${what}`, () =>
      inLogWorld(async (t) => {
        await fill(t, times, isSealed)
        await openShortened(t)
        assert.equal((await t.log.offsetForTimestamp(yesterdayMs))?.offset, 50)
      }, options))
  }

test("an upload has the latest time of a segment with a shortened time index, which is written again", () =>
  inLogWorld(async (t) => {
    await fill(t, orders["at its end"]!)
    const whole = Buffer.from(t.disk.peek(`${segment}.timeindex`)!)
    await openShortened(t)
    assert.equal((await t.log.local.toCopy(0))?.maxTimestamp, startMs + 49)
    assert.deepEqual(t.disk.peek(`${segment}.timeindex`), whole)
  }, options))

const damages: Record<string, (t: LogWorld) => void> = {
  "a changed time": (t) => t.disk.flipBit(`${segment}.log`, 50 * records(1).length + 36),
  "an unreadable block": (t) => t.disk.makeUnreadable(`${segment}.log`, mediumBlockBytes),
}
for (const [what, damage] of Object.entries(damages))
  test(`${what} behind the last entry of a time index does not stop retention`, () =>
    inLogWorld(async (t) => {
      await fill(t, [oldMs, ...run(99, oldMs - dayMs)])
      damage(t)
      await t.open()
      assert.equal(await t.log.deleteOldSegments(startMs, startMs), 1)
    }, options))
