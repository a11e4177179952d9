import assert from "node:assert/strict"
import { Client } from "ottla/client"
import { createBroker } from "ottla/testing"
import { OrderService, orders, payments } from "./order-service.js"
import { test } from "./test-runner.js"

test("an order is marked paid when its payment arrives, and a restart continues after the last commit", async () => {
  await using broker = await createBroker({ port: 0, topics: { orders: 3, payments: 3 } })
  await using client = new Client({ bootstrap: broker.bootstrap })
  const service = new OrderService(client)
  await service.place({ id: "o1", customer: "ann", cents: 1250 })
  const [stored] = await broker.records("orders")
  assert.deepEqual((await orders.decode(stored!)).value, { id: "o1", customer: "ann", cents: 1250 })

  const following = new AbortController()
  const followed = service.followPayments(following.signal)
  assert.equal(service.isPaid("o1"), false)
  const producer = client.producer()
  await payments.send(producer, { key: "o1", value: { orderId: "o1" } })
  await broker.until.is("the order is paid", () => service.isPaid("o1"), { timeout: "3m" })
  following.abort()
  await followed

  const restarted = new OrderService(client)
  const again = new AbortController()
  const followedAgain = restarted.followPayments(again.signal)
  await payments.send(producer, { key: "o2", value: { orderId: "o2" } })
  await broker.until.is("the next order is paid", () => restarted.isPaid("o2"), { timeout: "3m" })
  again.abort()
  await followedAgain
  assert.equal(restarted.isPaid("o1"), false)
})

for (const [action, result, count] of [
  [{ error: "NOT_ENOUGH_REPLICAS" }, "not placed", 0],
  [{ drop: "answer" }, "unknown", 1],
] as const)
  test(`an order that is not acknowledged within two seconds is "${result}" if the topic has ${count}`, async () => {
    await using broker = await createBroker({ clock: "manual", topics: { orders: 1 } })
    const fault = broker.faults.on({ api: "Produce" }, action)
    const placed = new OrderService(broker.client()).place({ id: "o1", customer: "ann", cents: 1250 })
    await broker.until.is("the order is sent", () => fault.count > 0)
    await broker.clock.advance("2 s")
    assert.equal(await placed, result)
    assert.equal((await broker.records("orders")).length, count)
  })
