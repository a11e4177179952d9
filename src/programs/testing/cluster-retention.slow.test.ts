import assert from "node:assert/strict"
import { test } from "node:test"
import { createBroker } from "./index.js"

test("each of three brokers deletes the records that expire in the last jump of a long advance", async () => {
  await using broker = await createBroker({ brokers: 3, clock: "manual", topics: { t: 3 } })
  for (const partition of [0, 1, 2]) await broker.produce("t", { partition, value: "old" })
  await broker.clock.advance(7 * 86_400_000 + 60_000)
  assert.deepEqual(await broker.records("t"), [])
})
