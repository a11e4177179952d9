import assert from "node:assert/strict"
import { test } from "node:test"
import { inLogWorld, type LogWorld } from "../fixtures/log-world.js"
import { BackgroundCheck, checkBytesMin, startDelayMsMax } from "./background-check.js"

/** Each segment is one piece, and takes more than a second. */
const rate = 50_000

async function fill(t: LogWorld): Promise<number> {
  for (let batch = 0; batch < 60; batch++) t.append(2)
  await t.log.flush()
  assert.ok(t.log.segmentCount > 6)
  return t.log.sizeBytes()
}

function started(t: LogWorld, bytesPerSecond = () => rate): BackgroundCheck {
  const check = new BackgroundCheck(t.manager.directories[0]!, bytesPerSecond)
  check.start(assert.ifError)
  return check
}

test("the check finds damage that nobody reads, in closed and active segments, and repeats itself", () =>
  inLogWorld(async (t) => {
    await fill(t)
    const check = started(t, () => checkBytesMin / 10)
    await t.world.sleep(15_000)
    assert.deepEqual([check.completeMs > 0, t.log.damage.list()], [true, []])
    const files = t.names().filter((name) => name.endsWith(".log"))
    for (const name of [files[1], files.at(-1)]) t.disk.flipBit(`${t.path}/${name}`, 100)
    await t.world.sleep(10_000)
    const offsets = t.log.damage.list().map(({ damage }) => damage.offset)
    assert.deepEqual(offsets, [t.log.baseOffsets[1], t.log.baseOffsets.at(-1)])
    await check.stop()
  }))

test("the check keeps its rate, and continues after a restart", () =>
  inLogWorld(async (t) => {
    const bytes = await fill(t)
    const first = started(t)
    await t.world.sleep(startDelayMsMax + 4000)
    await first.stop()
    assert.ok(first.checkedBytes > 0 && first.checkedBytes < bytes && first.completeMs === -1)
    await t.restart()
    const second = started(t)
    await t.world.sleep(2 * startDelayMsMax)
    await second.stop()
    assert.equal(first.checkedBytes + second.checkedBytes, bytes)
    const third = started(t)
    await t.world.sleep(2 * startDelayMsMax)
    await third.stop()
    assert.deepEqual([third.completeMs > 0, third.completeMs, third.checkedBytes], [true, second.completeMs, 0])
  }))

test("the rate 0 pauses the check", () =>
  inLogWorld(async (t) => {
    const bytes = await fill(t)
    let bytesPerSecond = 0
    const check = started(t, () => bytesPerSecond)
    await t.world.sleep(2 * startDelayMsMax)
    assert.equal(check.checkedBytes, 0)
    bytesPerSecond = rate
    check.rateChanged()
    await t.world.sleep(startDelayMsMax)
    assert.equal(check.checkedBytes, bytes)
    await check.stop()
  }))

test("a file that cannot be read is reported, and the check does not count as complete", () =>
  inLogWorld(async (t) => {
    await fill(t)
    t.disk.failRange(`${t.path}/${"0".repeat(20)}.log`, "read", 0, Number.POSITIVE_INFINITY, "EACCES")
    const check = started(t)
    await t.world.sleep(2 * startDelayMsMax)
    assert.match(check.unreadable!, /^t-0 cannot be checked from offset 0 on: .*EACCES/)
    assert.deepEqual([check.completeMs, t.log.offlineReason], [-1, undefined])
    await check.stop()
  }))
