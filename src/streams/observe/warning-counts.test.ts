import assert from "node:assert/strict"
import { test } from "node:test"
import { string, topic, topology, tumbling } from "../index.js"
import { inAppWorld } from "../runtime/fixtures/app-world.js"

test("records without a key in a join and late records cause one warning each, with the record and the remedy", () =>
  inAppWorld({ topics: { lines: 1, rows: 1 } }, async (t) => {
    const app = topology()
    const codecs = { key: string, value: string }
    app
      .stream(topic("lines", codecs))
      .join(app.table(topic("rows", codecs)), String, { name: "join", row: "current" })
      .groupByKey()
      .windowedBy(tumbling(10, { grace: 0 }))
      .count({ name: "count" })
    await t.send({ topic: "rows", key: "k", value: "", timestamp: 0 })
    const { warnings } = await t.start("a", app)
    const records = [
      [null, 1],
      [null, 2],
      ["k", 100],
      ["k", 3],
      ["k", 4],
    ] as const
    await t.send(...records.map(([key, timestamp]) => ({ topic: "lines", partition: 0, key, value: "", timestamp })))
    await t.broker.passTime(1_000)
    assert.equal(warnings.length, 2)
    assert.match(warnings[0]!, /join drops the record at offset 0 of lines-0: it has no key.*selectKey/)
    assert.match(warnings[1]!, /count drops the record at offset 3 of lines-0: .*grace/)
  }))
