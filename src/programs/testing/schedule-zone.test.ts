import assert from "node:assert/strict"
import { test } from "node:test"
import { createBroker } from "./index.js"

test("a schedule without timeZone ticks in UTC", async () => {
  await using broker = await createBroker({ topics: { ticks: 1 }, now: new Date("2030-01-01T07:00:00Z") })
  await using schedule = broker.client().schedule({ name: "daily", cron: "0 8 * * *", topic: "ticks", value: "tick" })
  void schedule.run()
  await broker.clock.advance("1 min")
  assert.equal(schedule.status.nextTickMs, Date.parse("2030-01-01T08:00:00Z"))
})
