import assert from "node:assert/strict"
import { testTopology } from "ottla/streams"
import { createBroker } from "ottla/testing"
import { test } from "./test-runner.js"
import { counts, lines, wordCount, wordCountApplication, wordCounts } from "./word-count.js"

test("each word is counted, whatever its case and its partition", async () => {
  const driver = testTopology(wordCount, { partitions: 3 })
  await driver.send(lines, [{ value: "To be, or not to be" }, { value: null }, { value: "Be quick" }])
  const found = [...driver.store(counts).range()].map(({ key, value }) => [key, value])
  assert.deepEqual(Object.fromEntries(found), { be: 3, not: 1, or: 1, quick: 1, to: 2 })
})

test("a new process continues with the counts of the one before", async () => {
  await using broker = await createBroker({ port: 0, topics: { lines: 2, "word-counts": 1 } })
  await using consumer = broker.client().consumer({ topics: [wordCounts], from: "earliest" })
  const results = consumer.records()
  for (const expected of [1, 2]) {
    await broker.produce(lines.name, { value: "again" })
    await using application = wordCountApplication(broker.bootstrap)
    await application.start()
    assert.equal((await results.next()).value.value, expected)
  }
})
