import assert from "node:assert/strict"
import { testTopology } from "ottla/streams"
import { alerts, fraudWindow, payments } from "./fraud-window.js"
import { test } from "./test-runner.js"

test("an alert is sent once, when its window has closed, and includes a payment that came late", async () => {
  const driver = testTopology(fraudWindow, { idleTimeout: "30s" })
  const pay = (key: string, country: string, minute: number) =>
    driver.send(payments, { key, value: { country, at: minute * 60_000 } })
  await pay("card-1", "CZ", 1)
  await pay("card-1", "BR", 2)
  await pay("card-2", "CZ", 10.5)
  await pay("card-1", "JP", 9)
  assert.equal((await driver.read(alerts)).length, 0)

  await driver.advance("1m")
  await pay("card-1", "US", 9)
  const sent = (await driver.read(alerts)).map(({ key, value }) => `${key}: ${value?.countries}`)
  assert.equal(sent.join("\n"), "card-1: CZ,BR,JP")
  assert.equal(driver.counts.get("countries")?.dropped.get("late"), 1)
})
