import assert from "node:assert/strict"
import { test } from "node:test"
import type { ConsumerRecord } from "../../client/record.js"
import { inScene, type Scene } from "./fixtures/reader-scene.js"
import { readers } from "./fixtures/readers.js"

/** Runs `process` to the end, with one result for each record. Returns the sizes of its calls. */
async function processAll(s: Scene, work: (records: ConsumerRecord[]) => Promise<unknown>, max?: number) {
  const consumer = s.client.consumer({ group: "g", topics: ["bulk"], autoCommit: false, until: "latest" })
  const sizes: number[] = []
  await s.client.producer({ transactionalId: "p", transactionTimeout: "12s" }).process(
    consumer,
    async (records, transaction) => {
      sizes.push(records.length)
      await transaction.send({ topic: "quiet", key: records[0]!.key, value: "x" })
      await work(records)
      await transaction.sendAll(records.slice(1).map(({ key }) => ({ topic: "quiet", key, value: "x" })))
    },
    { ...(max !== undefined && { max }) },
  )
  await s.wait(100)
  for await (const { key } of s.client.consumer({
    topics: ["quiet"],
    until: "latest",
    isolationLevel: "read_committed",
  }))
    s.finished.push(String(key))
  assert.equal(s.finished.length, s.sent)
  return sizes
}

test("process: quick calls soon have 500 records, and an explicit max holds from the first call", async () => {
  for (const [max, expected] of [
    [undefined, [1, 8, 64, 500, 427]],
    [400, [400, 400, 200]],
  ] as const)
    await inScene(readers.process!, async (s) => {
      await s.create(1, 1_000)
      assert.deepEqual(await processAll(s, async () => {}, max), expected)
    })
})

for (const firstMs of [4_000, 1])
  test(`process: calls grow also if each takes long whatever its size, after a first one of ${firstMs} ms`, () =>
    inScene(readers.process!, async (s) => {
      await s.create(1, 1_000)
      const sizes = await processAll(s, ([first]) => s.wait(first!.offset === 0n ? firstMs : 4_000))
      assert.ok(sizes.length <= 14, String(sizes))
    }))

test("process: a backlog ends whose records become slow after quick ones", () =>
  inScene(readers.process!, async (s) => {
    await s.create(2, 900)
    await processAll(s, (records) => s.wait(100 * records.filter(({ offset }) => offset >= 600n).length))
  }))

test("batches: after a batch has missed maxPollInterval, the backlog ends with smaller ones", () =>
  inScene(readers.batches!, async (s) => {
    await s.create(1, 600)
    const consumer = s.client.consumer({ group: "g", topics: ["bulk"], until: "latest", maxPollInterval: "10s" })
    const firsts: bigint[] = []
    for await (const records of consumer.batches()) {
      assert.ok(firsts.push(records[0]!.offset) < 100, "the same batch comes again and again")
      await s.wait(30 * records.length)
    }
    assert.equal(firsts.filter((offset) => offset === 0n).length, 2)
  }))
