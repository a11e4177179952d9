import assert from "node:assert/strict"
import { randomBytes } from "node:crypto"
import { once } from "node:events"
import { performance } from "node:perf_hooks"
import { type TestContext, test } from "node:test"
import { setImmediate } from "node:timers/promises"
import type { Worker } from "node:worker_threads"
import { buildBatch } from "../../../core/protocol/record-batch.js"
import { NodeRecordThreads, RecordThread } from "./record-threads.js"
import { ringBytes, slotCount } from "./ring.js"

const rules = { needsKeys: false, timestampMin: 0, timestampMax: Number.POSITIVE_INFINITY }
const codecs = ["gzip", "snappy", "lz4", "zstd"] as const
const batchAt = (timestamp: number) =>
  buildBatch({ compression: codecs[timestamp % 4]!, timestamp, records: [{ value: Buffer.alloc(timestamp) }] })

async function startThread(t: TestContext) {
  const thread = new RecordThread({ log: (_, message) => assert.fail(message) })
  thread.worker.ref()
  t.after(() => thread.worker.terminate())
  await once(thread.worker, "message")
  return thread
}

const checked = async (thread: RecordThread, batch: Buffer, given = rules) =>
  (await thread.check(batch, given)).maxTimestamp

test("large batches share the memory of a thread, and none overwrites another", async (t) => {
  const thread = await startThread(t)
  const noise = randomBytes(ringBytes / 3)
  const running: Promise<void>[] = []
  for (let timestamp = 1; timestamp <= 60; timestamp++) {
    const value = noise.subarray(0, noise.length >> ((timestamp * timestamp) % 7))
    const batch = buildBatch({ compression: "lz4", timestamp, records: [{ value }] })
    while (!thread.hasRoomFor(batch)) await running.shift()
    running.push(checked(thread, batch).then((found) => assert.equal(found, timestamp)))
  }
  await Promise.all(running)
})

test("each batch gets its own result, also when the slots are used again", async (t) => {
  const thread = await startThread(t)
  for (let pass = 0; pass < 20; pass++) {
    const timestamps = Array.from({ length: slotCount - pass }, (_, index) => 100 * pass + index)
    const results = timestamps.map((timestamp) => checked(thread, batchAt(timestamp)))
    assert.equal(thread.hasRoomFor(batchAt(0)), pass > 0)
    assert.deepEqual(await Promise.all(results), timestamps)
  }
})

test("invalid records are left to the caller", async (t) => {
  const thread = await startThread(t)
  assert.equal(await checked(thread, batchAt(5).subarray(0, -3)), undefined)
  for (const broken of [{ needsKeys: true }, { timestampMin: 6 }, { timestampMax: 4 }])
    assert.equal(await checked(thread, batchAt(5), { ...rules, ...broken }), undefined)
})

test("only work since the first batch starts a thread, and not the start of the node", async (t) => {
  const [time, workers] = [{ now: 0, active: 0 }, [] as Worker[]]
  t.mock.method(performance, "now", () => time.now)
  t.mock.method(performance, "eventLoopUtilization", (since = { now: 0, active: 0 }) => ({
    ...time,
    utilization: (time.active - since.active) / (time.now - since.now),
  }))
  const started = (worker: Worker) => workers.push(worker)
  process.on("worker", started)
  t.after(() => process.off("worker", started))
  const threads = new NodeRecordThreads({ log: () => {} }, 1)
  const batch = buildBatch({ compression: "zstd", records: [{ value: randomBytes(4096) }] })
  const afterBatch = async (busyShare: number) => {
    time.now += 300
    time.active += 300 * busyShare
    threads.takes(batch)
    await setImmediate()
    return workers.length
  }
  assert.deepEqual([await afterBatch(1), await afterBatch(0.1), await afterBatch(0.9)], [0, 0, 1])
  await workers[0]!.terminate()
})

test("a thread that ends leaves no batch waiting", async (t) => {
  const thread = await startThread(t)
  const ended = thread.worker.terminate()
  assert.ok([5, undefined].includes(await checked(thread, batchAt(5))))
  await ended
  assert.equal(thread.hasRoomFor(batchAt(0)), false)
})
