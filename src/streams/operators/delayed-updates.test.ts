import assert from "node:assert/strict"
import { test } from "node:test"
import { sliding, string, testTopology, topic, topology, tumbling } from "../index.js"

const input = topic("in", { key: string, value: string })
const output = topic("out", { key: string, value: string })

test("suppress sends a sliding window once, with the records of its last millisecond", async () => {
  const app = topology()
  const counts = app
    .stream(input)
    .groupByKey()
    .windowedBy(sliding(10, { grace: 0 }))
    .count()
    .suppress("close")
  counts
    .toStream()
    .map((count, { end }) => ({ key: "k", value: `${end}: ${count}` }))
    .to(output)
  const driver = testTopology(app)
  for (const timestamp of [20, 20, 21]) await driver.send(input, { key: "k", value: "v", timestamp })
  assert.equal((await driver.read(output)).map(({ value }) => value).join(), "20: 2")
})

for (const owner of ["application", "operator"])
  test(`a dead letter of the ${owner} has its source record, also behind two caches`, async () => {
    const options = { onError: "deadLetter", deadLetterTopic: "out" } as const
    const app = topology()
    const lengths = app.table(input, { store: "a" }).mapValues((value) => value.length, { store: "b" })
    lengths.toStream().mapValues(() => assert.fail("no"), owner === "operator" ? { deadLetterTopic: "out" } : {})
    const driver = testTopology(app, { cacheBytes: 1 << 20, ...(owner === "application" && options) })
    await driver.send(input, { key: "k", value: "v", headers: { own: "h" } })
    const [letter] = await driver.read(output)
    assert.deepEqual([letter!.key, letter!.value, letter!.headers[0]!.key], ["k", "v", "own"])
  })

const rows = topic("rows", { key: string, value: string })
const buffers: Record<string, (app: ReturnType<typeof topology>) => { peek(action: () => void): unknown }> = {
  suppress: (app) =>
    app
      .stream(input)
      .groupByKey()
      .windowedBy(tumbling(10, { grace: 0 }))
      .count()
      .suppress("close")
      .toStream(),
  debounce: (app) => app.stream(input).debounce(10, { clock: "stream" }),
  "a join with grace": (app) => app.stream(input).leftJoin(app.table(rows, { versioned: 100 }), String, { grace: 10 }),
}
for (const [name, buffered] of Object.entries(buffers))
  test(`a dead letter behind ${name} has its source record`, async () => {
    const app = topology()
    buffered(app).peek(() => assert.fail("no"))
    const driver = testTopology(app, { onError: "deadLetter", deadLetterTopic: "out" })
    await driver.send(input, { key: "k", value: "v", timestamp: 1 })
    await driver.send(input, { key: "later", value: "w", timestamp: 50 })
    const [letter] = await driver.read(output)
    assert.deepEqual([letter!.key, letter!.value], ["k", "v"])
  })
