import { type Broker, createBroker } from "ottla/testing"
import { pino } from "pino"
import { expect, test } from "vitest"
import { openDatabase } from "./database.js"
import { createServer } from "./server.js"
import { statistics } from "./statistics.js"
import { createTopics } from "./topics.js"
import { createWorkers } from "./workers.js"

const order = { id: "7", email: "ann@example.com", item: "tea" }

async function startShop(broker: Broker) {
  const client = broker.client()
  await createTopics(client)
  const { store } = await openDatabase(client)
  const { parts, run } = createWorkers(client, store, { sendMail: async () => {}, reminderDelay: "1h" })
  void run()
  const { app: streams } = await broker.streams(statistics, { group: "statistics" })
  return createServer({ logger: pino({ enabled: false }), client, store, parts, streams })
}

test("a valid order is stored, and an invalid one is refused", async () => {
  await using broker = await createBroker({ clock: "manual" })
  const server = await startShop(broker)
  expect((await server.inject().post("/orders").body(order)).statusCode).toBe(202)
  expect((await server.inject().post("/orders").body({ item: "tea" })).statusCode).toBe(400)
  await broker.clock.advance("1s")
  expect(await broker.records("orders")).toHaveLength(1)
})

test("the page of an order has its steps so far, and its events have the later ones", async () => {
  await using broker = await createBroker({ clock: "manual" })
  const server = await startShop(broker)
  await server.inject().post("/orders").body(order)
  await broker.clock.advance("1m")
  const { body } = await server.inject(`/orders/7?email=${order.email}`)
  expect(body).toContain('["placed","confirmed"]')

  // The page connects only after the reminder.
  await broker.clock.advance("1h")
  const url = `/orders/7/events?email=${order.email}&${/from=[\w-]+/.exec(body)}`
  let events = ""
  for await (const bytes of (await server.inject({ url, payloadAsStream: true })).stream()) {
    events += bytes
    if (events.includes("reminded")) break
  }
  expect(events.match(/^data: ".*/gm)).toEqual(['data: "reminded"'])
})

test("only its customer sees an order", async () => {
  await using broker = await createBroker({ clock: "manual" })
  const server = await startShop(broker)
  await server.inject().post("/orders").body(order)
  for (const url of ["/orders/7", "/orders/7/events", "/orders/7/events?email=bob@example.com"])
    expect((await server.inject(url)).statusCode).toBe(404)
})

test("orders are counted by their minute", async () => {
  await using broker = await createBroker({ clock: "manual" })
  const server = await startShop(broker)
  await server.inject().post("/orders").body(order)
  await server
    .inject()
    .post("/orders")
    .body({ ...order, id: "8" })
  await broker.clock.advance("1m")
  await server
    .inject()
    .post("/orders")
    .body({ ...order, id: "9" })
  await broker.clock.advance("5s")
  expect((await server.inject("/orders-per-minute")).json()).toMatchObject([{ orders: 2 }, { orders: 1 }])
})

test("the shop is ready only while it reaches a broker", async () => {
  await using broker = await createBroker({ clock: "manual" })
  const server = await startShop(broker)
  await broker.clock.advance("5s")
  expect((await server.inject("/ready")).statusCode).toBe(200)
  await broker.crash()
  await broker.clock.advance("5s")
  expect((await server.inject("/ready")).statusCode).toBe(503)
})
