import assert from "node:assert/strict"
import { test } from "node:test"
import type { Stream } from "../dsl/stream.js"
import type { Table } from "../dsl/table.js"
import { type Topology, topology } from "../dsl/topology.js"
import { type AppWorld, inAppWorld } from "./fixtures/app-world.js"
import { texts } from "./fixtures/topologies.js"

const topics = { orders: 3, prices: 3, copies: 1 }
const hour = 3_600_000
const range = (length: number) => Array.from({ length }, (_, index) => index)

/** An order has its product as its value, and gets "product price". */
function priced(
  tableOf: (built: ReturnType<typeof topology>) => Table<string, string>,
  before = (orders: Stream<string | null, string | null>) => orders.selectKey((product) => product),
  options: { row?: "current" } = {},
) {
  const built = topology()
  before(built.stream(texts("orders")))
    .leftJoin(tableOf(built), (product, price) => `${product} ${price}`, options)
    .to(texts("copies"))
  return built
}

async function results(t: AppWorld, count: number) {
  await t.until("all orders are joined", async () => (await t.values("copies")).length >= count)
  return (await t.values("copies")).sort()
}

const current = { row: "current" } as const
const hours = range(10).flatMap((h) => range(10).map((index) => [h, `p${index}`] as const))
const history = [
  ...hours.map(([h, key]) => ({ topic: "prices", key, value: String(h), timestamp: h * hour })),
  ...hours.map(([h, value], index) => ({ topic: "orders", key: `o${index}`, value, timestamp: (h + 0.5) * hour })),
]
const hourlyPrices = hours.map(([h, product]) => `${product} ${h}`).sort()

test("after a repartition, a backlog that is longer than the history of a table meets the rows of its times", () =>
  inAppWorld({ topics }, async (t) => {
    await t.send(...history)
    await t.start(
      "a",
      priced((built) => built.table(texts("prices"), { versioned: "1h" })),
    )
    assert.deepEqual(await results(t, 100), hourlyPrices)
  }))

const cached = (built: Topology) => built.table(texts("prices"), { store: "cached" })
const versioned = { versioned: "1h" } as const
const behindCaches: Record<string, (built: Topology) => Table<string, string>> = {
  mapValues: (built) => cached(built).mapValues(String, versioned),
  "a join": (built) => cached(built).leftJoin(built.table(texts("discounts")), String, versioned),
  "a repartition": (built) => cached(built).toStream().repartition().toTable(versioned),
}

for (const [way, table] of Object.entries(behindCaches))
  test(`a backlog meets the rows of its times in a table that ${way} makes from a stored table`, () =>
    inAppWorld({ topics: { ...topics, discounts: 3 } }, async (t) => {
      await t.send(...history)
      await t.start("a", priced(table))
      assert.deepEqual(await results(t, 100), hourlyPrices)
    }))

test("a backlog meets the current rows of a table that is made from a stored table", () =>
  inAppWorld({ topics }, async (t) => {
    await t.send(...history.map((record) => (record.topic === "orders" ? { ...record, key: record.value } : record)))
    const table = (built: Topology) => cached(built).mapValues(String, { store: "texts" })
    await t.start(
      "a",
      priced(table, (orders) => orders, current),
    )
    assert.deepEqual(await results(t, 100), hourlyPrices)
  }))

test("a record waits for the older rows of a table that are on their way through a repartition topic", () =>
  inAppWorld({ topics }, async (t) => {
    await t.send(
      ...range(30).map((index) => ({ topic: "prices", key: "other", value: `p${index}`, timestamp: 1 })),
      ...range(30).map((index) => ({ topic: "orders", key: `p${index}`, value: `p${index}`, timestamp: 2 })),
    )
    const table = (built: ReturnType<typeof topology>) =>
      built
        .stream(texts("prices"))
        .selectKey((product) => product)
        .toTable()
    await t.start(
      "a",
      priced(table, (orders) => orders, current),
    )
    assert.deepEqual(
      await results(t, 30),
      range(30)
        .map((index) => `p${index} p${index}`)
        .sort(),
    )
  }))

test("a deletion waits for the older records of the stream that are on their way, for at most two commits", () =>
  inAppWorld({ topics }, async (t) => {
    await t.send(...range(10).map((index) => ({ topic: "prices", key: `p${index}`, value: "1" })))
    await t.start(
      "a",
      priced((built) => built.table(texts("prices")), undefined, current),
    )
    await t.broker.passTime(5_000)
    for (const index of range(10)) {
      await t.send({ topic: "orders", value: `p${index}` })
      await t.broker.passTime(20)
      await t.send({ topic: "prices", key: `p${index}`, value: null })
    }
    // The orders and their results need one commit each.
    await t.broker.passTime(400)
    assert.deepEqual(
      (await t.values("copies")).sort(),
      range(10).map((index) => `p${index} 1`),
    )
  }))

test("a join does not wait for a table that is made from its own waiting records", () =>
  inAppWorld({ topics }, async (t) => {
    await t.send(...range(5).map((index) => ({ topic: "orders", key: `p${index}`, value: `p${index}` })))
    const built = topology()
    const orders = built.stream(texts("orders"))
    const counts = orders.groupBy((product) => product, { key: texts("").codecs.key }).count()
    orders.leftJoin(counts, (product) => product, current).to(texts("copies"))
    await t.start("a", built)
    assert.equal((await results(t, 5)).length, 5)
  }))

for (const [way, before] of Object.entries({
  "a backlog": (orders: Stream<string | null, string | null>) => orders,
  "a repartitioned backlog": (orders: Stream<string | null, string | null>) => orders.selectKey((product) => product),
}))
  test(`${way} waits for the rows of a table that a foreign-key join makes`, () =>
    inAppWorld({ topics: { ...topics, products: 3 } }, async (t) => {
      const products = range(30).map((index) => `p${index}`)
      await t.send(
        ...range(3).map((index) => ({ topic: "prices", key: `class${index}`, value: `${index}`, timestamp: 1 })),
        ...products.map((key, index) => ({ topic: "products", key, value: `class${index % 3}`, timestamp: 1 })),
        ...products.map((key) => ({ topic: "orders", key, value: key, timestamp: 2 })),
        // It is later than the orders, and the table is complete only when it has been answered too.
        ...products.map((key) => ({ topic: "products", key: `new ${key}`, value: "class0", timestamp: 3 })),
      )
      const table = (built: Topology) =>
        built.table(texts("products")).join(built.table(texts("prices")), (_, price) => price, { on: (name) => name })
      await t.start("a", priced(table, before, current))
      assert.deepEqual(await results(t, 30), products.map((key, index) => `${key} ${index % 3}`).sort())
    }))
