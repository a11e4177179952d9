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
  return createServer({ logger: pino({ enabled: false }), store, parts, streams })
}

test("a valid order is stored, and an invalid one is refused", async () => {
  await using broker = await createBroker({ clock: "manual" })
  const server = await startShop(broker)
  expect((await server.inject().post("/orders").body(order)).statusCode).toBe(202)
  expect((await server.inject().post("/orders").body({ item: "tea" })).statusCode).toBe(400)
  await broker.clock.advance("1s")
  expect(await broker.records("orders")).toHaveLength(1)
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
