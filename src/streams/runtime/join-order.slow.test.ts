import assert from "node:assert/strict"
import { test } from "node:test"
import { everyNth } from "../../../verify/harness/series.js"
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
        .toTable({ order: "arrival" })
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

test("a backlog meets the rows of its times in a table whose rows come from several upstream tasks", () =>
  inAppWorld({ topics }, async (t) => {
    const moved = history.map((each) => (each.topic === "prices" ? { ...each, key: `sku-${each.key}` } : each))
    await t.send(...moved.map((each) => (each.topic === "orders" ? { ...each, key: each.value } : each)))
    const table = (built: Topology) =>
      built
        .stream(texts("prices"))
        .selectKey((_, key) => key!.slice(4))
        .toTable(versioned)
    await t.start(
      "a",
      priced(table, (orders) => orders),
    )
    assert.deepEqual(await results(t, 100), hourlyPrices)
  }))

test("the last records of a slow backlog keep their versions until they have passed the join", () =>
  inAppWorld({ topics }, async (t) => {
    await t.send(...history.filter(({ topic, timestamp }) => topic === "prices" || timestamp < 3 * hour))
    const slowly = (value: string | null) =>
      new Promise<string | null>((resolve) => t.broker.world.at(500, "call", () => resolve(value)))
    const before = (orders: Orders) =>
      orders
        .selectKey((product) => product)
        .repartition()
        .mapValues(slowly, { concurrency: 2 })
    const table = (built: Topology) => built.stream(texts("prices")).repartition().toTable(versioned)
    await t.start("a", priced(table, before))
    assert.deepEqual(
      await results(t, 30),
      hourlyPrices.filter((line) => Number(line.at(-1)) < 3),
    )
  }))

type Texts = Table<string, string>
type Orders = Stream<string | null, string | null>
const byValue = (left: Texts, right: Texts, name = "by-value"): Texts =>
  left.join(right, (_, value) => value, { on: (value) => value, name })
const looked = (orders: Orders, table: Texts): Orders => orders.leftJoin(table, (_, value) => value, current)

/** Each table has the row "p1" for the key "p1", and so has each of their joins. */
const foreignKeyShapes: Record<string, (orders: Orders, left: Texts, right: Texts) => Orders> = {
  "two tables": (orders, left, right) => looked(orders, byValue(left, right)),
  "a table and itself": (orders, left) => looked(orders, byValue(left, left)),
  "a join and a table": (orders, left, right) => looked(orders, byValue(left.join(right, String), right)),
  "two tables that it has met": (orders, left, right) => looked(looked(orders, right), byValue(left, right)),
  "two tables, before and after a repartition": (orders, left, right) => {
    const table = byValue(left, right)
    return looked(looked(orders, table).repartition(), table)
  },
}

for (const [way, shape] of everyNth(2, Object.entries(foreignKeyShapes)))
  test(`a backlog waits for the rows of a foreign-key join of ${way}`, () =>
    inAppWorld({ topics: { ...topics, products: 3 } }, async (t) => {
      const keys = range(12).map((index) => `p${index}`)
      const rows = (topic: string, timestamp: number, prefix = "") =>
        keys.map((value) => ({ topic, key: prefix + value, value, timestamp }))
      await t.send(...rows("products", 1), ...rows("prices", 1), ...rows("orders", 2), ...rows("products", 3, "new "))
      const built = topology()
      const [left, right] = [built.table(texts("products")), built.table(texts("prices"))]
      shape(built.stream(texts("orders")), left, right).to(texts("copies"))
      await t.start("a", built)
      assert.deepEqual(await results(t, keys.length), keys.toSorted())
    }))
