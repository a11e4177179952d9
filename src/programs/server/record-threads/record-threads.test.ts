import assert from "node:assert/strict"
import { once } from "node:events"
import { type TestContext, test } from "node:test"
import { buildBatch } from "../../../core/protocol/record-batch.js"
import { RecordThread } from "./record-threads.js"
import { slotCount } from "./ring.js"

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

test("each batch gets its own result, also when the slots are used again", async (t) => {
  const thread = await startThread(t)
  for (let pass = 0; pass < 20; pass++) {
    const timestamps = Array.from({ length: slotCount - pass }, (_, index) => 100 * pass + index)
    const results = timestamps.map((timestamp) => thread.check(batchAt(timestamp), rules))
    assert.equal(thread.hasRoom, pass > 0)
    assert.deepEqual(await Promise.all(results), timestamps)
  }
})

test("invalid records are left to the caller", async (t) => {
  const thread = await startThread(t)
  assert.equal(await thread.check(batchAt(5).subarray(0, -3), rules), undefined)
  for (const broken of [{ needsKeys: true }, { timestampMin: 6 }, { timestampMax: 4 }])
    assert.equal(await thread.check(batchAt(5), { ...rules, ...broken }), undefined)
})

test("a thread that ends leaves no batch waiting", async (t) => {
  const thread = await startThread(t)
  const ended = thread.worker.terminate()
  assert.ok([5, undefined].includes(await thread.check(batchAt(5), rules)))
  await ended
  assert.equal(thread.hasRoom, false)
})
