import assert from "node:assert/strict"
import { testTopology } from "ottla/streams"
import { customers, enrichedOrders, orderEnrichment } from "./order-enrichment.js"
import { orders } from "./order-service.js"
import { test } from "./test-runner.js"

test("an order is enriched once, and one without a shipping price is a dead letter", async () => {
  const prices: Record<string, number> = { CZ: 90 }
  const driver = testTopology(
    orderEnrichment(async (country) => prices[country] ?? Promise.reject(new Error("no price"))),
  )
  await driver.send(customers, [
    { key: "ann", value: { name: "Ann", country: "CZ" } },
    { key: "bob", value: { name: "Bob", country: "AQ" } },
  ])
  const order = (id: string, customer: string) => ({ key: id, value: { id, customer, cents: 1000 } })
  await driver.send(orders, [order("o1", "ann"), order("o2", "bob"), order("o1", "ann")])

  const enriched = await driver.read(enrichedOrders)
  assert.deepEqual(JSON.stringify(enriched.map(({ value }) => value)), '[{"id":"o1","name":"Ann","totalCents":1090}]')
  assert.equal((await driver.read("failed-orders")).map(({ key }) => String(key)).join(), "o2")
})
