import assert from "node:assert/strict"
import { test } from "node:test"
import { byTier } from "../../../../verify/harness/series.js"
import { markerBatch } from "../../replication/partition-transactions.js"
import { anyReason } from "../fixtures/any-reason.js"
import { inLogWorld, type LogWorld, startMs } from "../fixtures/log-world.js"

/** Appends a transaction with one batch and its marker. */
function transaction(t: LogWorld, number: number, isCommit: boolean): void {
  const producer = { producerId: number % 5, producerEpoch: 2 * number }
  assert.ok(t.append(3, { ...producer, baseSequence: 0, isTransactional: true }).ok)
  mark(t, { ...producer, producerEpoch: producer.producerEpoch + 1 }, isCommit)
}

function mark(t: LogWorld, producer: { producerId: number; producerEpoch: number }, isCommit: boolean): void {
  const marker = { ...producer, isCommit, coordinatorEpoch: 1, transactionVersion: 2 }
  const options = { origin: "coordinator", leaderEpoch: 0, nowMs: startMs } as const
  assert.ok(t.log.append(markerBatch(marker, startMs), options).ok)
}

/** Every second transaction is aborted. Each has four offsets. */
async function fill(t: LogWorld, count = 40): Promise<void> {
  for (let number = 0; number < count; number++) transaction(t, number, number % 2 === 0)
  await t.log.flush()
}

const abortedFrom = async (t: LogWorld, from: number, to = t.log.logEndOffset) =>
  (await t.log.abortedTransactions(from, to)).map(({ firstOffset }) => firstOffset)

const all = (count = 40) => Array.from({ length: count / 2 }, (_, index) => 8 * index + 4)

test("a range has the aborted transactions whose records are in it", () =>
  inLogWorld(async (t) => {
    await fill(t)
    assert.ok(t.log.segmentCount > 5)
    assert.deepEqual(await abortedFrom(t, 0), all())
    assert.deepEqual(await abortedFrom(t, 8, 21), [12, 20])
    assert.deepEqual(await abortedFrom(t, 16, 20), [])
    assert.deepEqual(await abortedFrom(t, 15, 16), [12], "the marker of the transaction is in the range")
  }))

for (const [what, pattern] of [
  ["nothing", /^nothing$/],
  ["the indexes", /index$/],
  ["producer snapshots", /snapshot$/],
] as const)
  for (const how of ["stop", "kill", "power cut"] as const)
    test(`after a ${how} without ${what}, all aborted transactions are known`, () =>
      inLogWorld(async (t) => {
        await fill(t)
        if (how === "stop") await t.manager.close()
        else {
          t.node.crash(how === "kill" ? "kill" : "power")
          t.node.restart()
        }
        for (const name of t.names().filter((each) => pattern.test(each)))
          await t.node.env.disk.unlink(`${t.path}/${name}`)
        await t.open()
        assert.deepEqual(await abortedFrom(t, 0), all())
        await t.restart()
        assert.deepEqual(await abortedFrom(t, 0), all())
      }))

test("a damaged index of aborted transactions is built again", () =>
  inLogWorld(async (t) => {
    await fill(t)
    await t.manager.close()
    const files = t.names().filter((name) => name.endsWith(".txnindex"))
    assert.ok(files.length > 3)
    for (const name of files) {
      const file = await t.node.env.disk.open(`${t.path}/${name}`, {})
      await file.write([Buffer.from([9, 9, 9])], 0)
      await file.sync()
      await file.close()
    }
    await t.open()
    assert.deepEqual(await abortedFrom(t, 0), all())
  }))

test("an unreadable index of aborted transactions is built again", () =>
  inLogWorld(async (t) => {
    await fill(t)
    await t.manager.close()
    for (const name of t.names()) if (name.endsWith(".txnindex")) t.disk.makeUnreadable(`${t.path}/${name}`, 0)
    await t.open()
    assert.deepEqual(await abortedFrom(t, 0), all())
  }))

test("a truncation removes markers, and their transactions are open again", () =>
  inLogWorld(async (t) => {
    await fill(t, 20)
    t.log.updateHighWatermark(t.log.logEndOffset)
    assert.equal(t.log.lastStableOffset, 80)
    await t.log.truncateTo(79, anyReason)
    assert.deepEqual([t.log.logEndOffset, t.log.lastStableOffset], [79, 76])
    assert.deepEqual(await abortedFrom(t, 0), all(20).slice(0, -1))
    mark(t, { producerId: 19 % 5, producerEpoch: 39 }, false)
    t.log.updateHighWatermark(80)
    assert.deepEqual([t.log.lastStableOffset, await abortedFrom(t, 72)], [80, [76]])
  }))

test("the last stable offset waits until the marker of the oldest transaction is committed", () =>
  inLogWorld(async (t) => {
    const first = { producerId: 1, producerEpoch: 0 }
    const second = { producerId: 2, producerEpoch: 0 }
    t.append(2, { ...first, baseSequence: 0, isTransactional: true })
    t.append(2, { ...second, baseSequence: 0, isTransactional: true })
    mark(t, { ...second, producerEpoch: 1 }, true)
    await t.log.flush()
    t.log.updateHighWatermark(5)
    assert.equal(t.log.lastStableOffset, 0)
    mark(t, { ...first, producerEpoch: 1 }, true)
    await t.log.flush()
    assert.equal(t.log.lastStableOffset, 0, "the marker is not committed")
    t.log.updateHighWatermark(6)
    assert.equal(t.log.lastStableOffset, 6)
  }))

test("the last stable offset is not below the start of the log", () =>
  inLogWorld(async (t) => {
    t.append(2, { producerId: 1, producerEpoch: 0, baseSequence: 0, isTransactional: true })
    t.append(2)
    await t.log.flush()
    t.log.updateHighWatermark(4)
    assert.equal(t.log.lastStableOffset, 0)
    assert.ok(t.log.maybeIncrementLogStartOffset(3, anyReason))
    assert.equal(t.log.lastStableOffset, 3)
  }))

test("a power cut at any time loses no aborted transaction whose marker is still in the log", async () => {
  for (let seed = 1; seed <= byTier(100, 300); seed++)
    await inLogWorld(
      async (t) => {
        const count = 4 + t.world.random.int(8)
        for (let number = 0; number < count; number++) {
          transaction(t, number, number % 2 === 0)
          t.log.flush().catch(() => {})
          await t.world.sleep(t.world.random.int(8) / 4)
        }
        t.node.crash("power")
        t.node.restart()
        await t.open()
        const known = all(20).filter((firstOffset) => firstOffset + 3 < t.log.logEndOffset)
        assert.deepEqual(await abortedFrom(t, 0), known, `seed ${seed}`)
      },
      { seed },
    )
})
