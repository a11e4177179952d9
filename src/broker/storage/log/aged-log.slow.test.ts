import assert from "node:assert/strict"
import { mock, test } from "node:test"
import { Inode } from "../../../core/sim/inode.js"
import { markerBatch } from "../../replication/partition-transactions.js"
import { anyReason } from "../fixtures/any-reason.js"
import { inLogWorld, type LogWorld, records, startMs, topicId } from "../fixtures/log-world.js"

const options = { config: { segmentBytes: 1 << 24, indexIntervalBytes: 1 }, manager: { hotCacheBytes: 0 } }
const batches = 3000
const roundBytes = batches * records(1).length
/** Five pages of both indexes. */
const indexEndBytes = 5 * 512 * (8 + 12)
const byCoordinator = { origin: "coordinator", leaderEpoch: 0, nowMs: startMs } as const

const send = (t: LogWorld, baseSequence: number) => t.append(1, { producerId: 1, producerEpoch: 0, baseSequence })
const snapshots = (t: LogWorld) =>
  t.names().flatMap((name) => (/snapshot$/.test(name) ? Number.parseInt(name, 10) : []))

async function checkpoint(t: LogWorld): Promise<void> {
  await t.log.flush()
  t.log.updateHighWatermark(t.log.logEndOffset)
  await t.manager.directories[0]!.checkpointLogs()
}

/** Each round ends with a checkpoint. */
async function age(t: LogWorld, rounds: number): Promise<void> {
  for (let round = 0; round < rounds; round++) {
    for (let batch = 0; batch < batches; batch++) assert.ok(send(t, round * batches + batch).ok)
    await checkpoint(t)
  }
}

/** Without the files that are read as a whole. */
async function bytesReadBy(run: () => Promise<unknown>): Promise<number> {
  const read = mock.method(Inode.prototype, "read").mock
  await run().finally(() => read.restore())
  return read.calls.reduce((sum, { result }) => sum + result!, 0)
}

function abort(t: LogWorld, producerId: number): void {
  t.append(1, { producerId, producerEpoch: 0, baseSequence: 0, isTransactional: true })
  const marker = { producerId, producerEpoch: 1, isCommit: false, coordinatorEpoch: 1, transactionVersion: 2 }
  t.log.append(markerBatch(marker, startMs), byCoordinator)
}

test("a truncation reads only the end of a long segment", () =>
  inLogWorld(async (t) => {
    await age(t, 2)
    const end = t.log.logEndOffset
    for (let more = 0; more < 10; more++) send(t, end + more)
    assert.ok((await bytesReadBy(() => t.log.truncateTo(end + 5, anyReason))) < roundBytes / 10)
    assert.deepEqual(
      [send(t, end + 4), send(t, end + 5)].map((result) => result.ok && result.duplicate),
      [true, false],
    )
  }, options))

test("a truncation into the pages of the indexes leaves the files that the remaining batches would have", () =>
  inLogWorld(async (t) => {
    const indexes = () => t.names().flatMap((name) => (/index$/.test(name) ? [t.disk.peek(`${t.path}/${name}`)] : []))
    for (let batch = 0; batch < 700; batch++) t.append()
    await checkpoint(t)
    const before = indexes()
    await age(t, 1)
    await t.log.truncateTo(700, anyReason)
    await checkpoint(t)
    assert.deepEqual(indexes(), before)
    assert.equal((await t.log.maxTimestampOffset())?.offset, 699)
  }, options))

test("a start after a kill reads only the end of a long segment, and recognises a repeated batch", () =>
  inLogWorld(async (t) => {
    await age(t, 2)
    assert.ok((await bytesReadBy(() => t.crash("kill"))) < roundBytes / 10 + indexEndBytes)
    const repeated = send(t, 2 * batches - 5)
    assert.ok(repeated.ok && repeated.duplicate)
  }, options))

for (const isDamaged of [false, true])
  test(`a start reads only the end of long indexes, and their ${isDamaged ? "damaged" : "intact"} rest when it is needed`, () =>
    inLogWorld(async (t) => {
      await age(t, 2)
      const files = t.names().flatMap((name) => (/index$/.test(name) ? `${t.path}/${name}` : []))
      const intact = files.map((path) => Buffer.from(t.disk.peek(path)!))
      for (const [slot, path] of isDamaged ? files.entries() : []) {
        const file = await t.node.env.disk.open(path)
        await file.write([Buffer.alloc(24, 0x7f)], (intact[slot]!.length / 10) >>> 0).finally(() => file.close())
      }
      const wholeFiles: string[] = []
      t.disk.intercept = ({ kind, path }) => void (kind === "readFile" && wholeFiles.push(path))
      await t.crash("kill")
      assert.match(wholeFiles.join(), /snapshot/)
      assert.doesNotMatch(wholeFiles.join(), /index/)
      const search = async (offset: number) =>
        assert.equal((await t.log.offsetForTimestamp(startMs + offset))?.offset, offset)
      for (const offset of [5990, 0, 600, 700, 1030]) await search(offset)
      assert.ok((await bytesReadBy(() => search(2500))) < roundBytes / 5)
      await t.crash("kill")
      await t.log.truncateTo(700, anyReason)
      await checkpoint(t)
      const kept = [intact[0]!.subarray(0, 699 * 8), intact[1]!.subarray(0, 699 * 12)]
      assert.deepEqual(
        files.map((path) => t.disk.peek(path)),
        kept,
      )
    }, options))

test("the active segment has two snapshots without a sync, until a synced one at its end replaces them", () =>
  inLogWorld(async (t) => {
    const synced: string[] = []
    t.disk.intercept = ({ kind, path }) => void (kind === "sync" && synced.push(path))
    await age(t, 3)
    assert.deepEqual(snapshots(t), [2 * batches, 3 * batches])
    assert.doesNotMatch(synced.join(), /snapshot/)
    t.log.roll(startMs)
    await checkpoint(t)
    assert.deepEqual(snapshots(t), [3 * batches])
    assert.match(synced.join(), /snapshot/)
  }, options))

test("no kill while an index of aborted transactions is written again loses an entry below a snapshot", async () => {
  for (let isDone = false, step = 0; !isDone; step++)
    await inLogWorld(async (t) => {
      abort(t, 7)
      await t.restart()
      abort(t, 8)
      await checkpoint(t)
      await t.log.truncateTo(2, anyReason)
      t.append()
      let left = step
      const reached = new Promise<boolean>((resolve) => {
        t.disk.intercept = ({ path }) => void (path.endsWith(".txnindex") && left-- === 0 && resolve(false))
      })
      isDone = await Promise.race([reached, checkpoint(t).then(() => true)])
      await t.crash("kill")
      const aborted = await t.log.abortedTransactions(0, 2)
      assert.equal(aborted.length, 1, `step ${step}`)
    }, options)
})

test("a search by time loads only the indexes of the segment that has the answer", () =>
  inLogWorld(async (t) => {
    for (let batch = 0; batch < 100; batch++) t.append()
    await t.restart()
    const loaded: number[] = []
    t.disk.intercept = ({ kind, path }) => void (kind === "readFile" && loaded.push(Number(/\d{20}/.exec(path))))
    const base = t.log.baseOffsets[9]!
    assert.equal((await t.log.offsetForTimestamp(startMs + base + 3))?.offset, base + 3)
    assert.deepEqual(loaded, [base, base])
  }))

for (const [topic, isState] of Object.entries({
  __consumer_offsets: true,
  "shop-counts-changelog": false,
  users: false,
}))
  test(`the active segment of ${topic} ${isState ? "is compacted when it outgrows the state" : "waits for its limits"}`, () =>
    inLogWorld(async (t) => {
      const config = { ...t.config, cleanupPolicy: { compact: true, delete: false } }
      const log = await t.manager.create(topic, 0, { topicId: topicId.replace(/Q$/, "g"), config })
      for (let batch = 0; batch < 50; batch++) log.append(records(100), byCoordinator)
      await log.flush()
      log.updateHighWatermark(log.logEndOffset)
      for (let run = 0; run < 2; run++) {
        await t.manager.cleaner.run()
        await log.prepareCheckpoint()
      }
      assert.equal(await log.sizeBytes(), (isState ? 1 : 50) * records(100).length)
      assert.equal(log.activeBytes === 0, isState)
    }, options))
