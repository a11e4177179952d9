import assert from "node:assert/strict"
import { createBroker } from "ottla/testing"
import { centsByCustomer } from "./nightly-report.js"
import { test } from "./test-runner.js"

test("the report contains the orders of its day and no others, although a partition is empty", async () => {
  await using broker = await createBroker({ topics: { orders: 3 } })
  const hourMs = 3_600_000
  const startMs = broker.clock.nowMs - 72 * hourMs
  const hourly = Array.from({ length: 72 }, (_, hour) => ({
    partition: hour % 2,
    timestamp: startMs + hour * hourMs,
    value: JSON.stringify({ id: `o${hour}`, customer: hour % 2 === 0 ? "ann" : "bob", cents: hour }),
  }))
  await broker.produce("orders", ...hourly)
  const sums = await centsByCustomer(broker.client(), startMs + 24 * hourMs)
  // The hours 24, 26 ... 46 and 25, 27 ... 47.
  assert.deepEqual(Object.fromEntries(sums), { ann: 420, bob: 432 })
  assert.equal((await centsByCustomer(broker.client(), startMs - 48 * hourMs)).size, 0)
})
