import assert from "node:assert/strict"
import { test } from "node:test"
import type { ProducerRecord } from "../../client/producer-record.js"
import type { Stream } from "../dsl/stream.js"
import type { Table } from "../dsl/table.js"
import { type Topology, topology } from "../dsl/topology.js"
import { type AppWorld, inAppWorld } from "./fixtures/app-world.js"
import { texts } from "./fixtures/topologies.js"

type Orders = Stream<string | null, string | null>
type Prices = Table<string, string>

const topics = { orders: 1, prices: 1, discounts: 1, copies: 1 }
const minute = 60_000
const versioned = { versioned: "1m" } as const
const first = { beforeFirstRow: "first" } as const
const range = (length: number): number[] => Array.from({ length }, (_, index) => index)
const tea = (topic: string, value: string, timestamp: number): ProducerRecord => ({
  topic,
  key: "tea",
  value,
  timestamp,
})
const pricesOf = (built: Topology): Prices => built.table(texts("prices"), versioned)
const ordersOf = (built: Topology): Orders => built.stream(texts("orders"))
const pair = (left: string | null, right: string | null): string => `${left} ${right}`
/** More rows than a task takes in one turn are before the first one of tea. */
const earlyOrder = [
  ...range(2000).map((index) => ({ topic: "prices", key: `p${index}`, value: "0", timestamp: 15 })),
  tea("prices", "5", 20),
  tea("prices", "6", 30),
  tea("orders", "early", 10),
]

function priced(options: { beforeFirstRow?: "first" | "none" }, orders = ordersOf, prices = pricesOf): Topology {
  const built = topology()
  orders(built).leftJoin(prices(built), pair, options).to(texts("copies"))
  return built
}

async function results(t: AppWorld, count: number): Promise<string[]> {
  await t.until("all orders are joined", async () => (await t.values("copies")).length >= count)
  return t.values("copies")
}

const shapes: Record<string, [orders: typeof ordersOf, prices: typeof pricesOf]> = {
  "two sources": [ordersOf, pricesOf],
  "a repartitioned stream": [(built) => ordersOf(built).repartition(), pricesOf],
  "a repartitioned table": [ordersOf, (built) => built.stream(texts("prices")).repartition().toTable(versioned)],
}

for (const [way, sides] of Object.entries(shapes)) {
  test(`in a backlog of ${way}, a record that is older than its first row fails`, () =>
    inAppWorld({ topics }, async (t) => {
      await t.send(...earlyOrder)
      const { app } = await t.start("a", priced({}, ...sides))
      await t.until("the order is processed", async () => !!app.error || (await t.values("copies")).length > 0)
      assert.match(String(app.error), /10 ms older than the first row/)
    }))

  test(`in a backlog of ${way}, a record that is older than its first row meets it if the join says so`, () =>
    inAppWorld({ topics }, async (t) => {
      await t.send(...earlyOrder)
      const { warnings } = await t.start("a", priced(first, ...sides))
      assert.deepEqual([await results(t, 1), warnings], [["early 5"], []])
    }))
}

test("in a backlog, a record that is older than its first row has no partner if the join says so", () =>
  inAppWorld({ topics }, async (t) => {
    await t.send(...earlyOrder)
    await t.start("a", priced({ beforeFirstRow: "none" }))
    assert.deepEqual(await results(t, 1), ["early null"])
  }))

const minutes = range(1500)
const eachMinute = (topic: string, shift: number): ProducerRecord[] =>
  minutes.map((index) => tea(topic, String(index), (index + shift) * minute))

test("a table that is read ahead keeps the versions for a backlog that is longer than its history, also in a restart", () =>
  inAppWorld({ topics }, async (t) => {
    await t.send(...eachMinute("prices", 0), ...eachMinute("orders", 0.5))
    const slowly = (value: string | null): Promise<string | null> =>
      new Promise((resolve) => t.broker.world.at(5, "call", () => resolve(value)))
    const build = (): Topology => priced({}, (built) => ordersOf(built).mapValues(slowly))
    const { app } = await t.start("a", build())
    await results(t, 1)
    await app.close()
    assert.ok((await t.values("copies")).length < minutes.length)
    await t.start("b", build())
    assert.deepEqual(
      await results(t, minutes.length),
      minutes.map((index) => `${index} ${index}`),
    )
  }))

test("rows that are read ahead do not end the history for a stream that is still being imported", () =>
  inAppWorld({ topics }, async (t) => {
    const orders = eachMinute("orders", 0.5)
    await t.send(...eachMinute("prices", 0), ...orders.splice(0, 150))
    await t.start("a", priced({}), { maxTaskIdle: "5s" })
    while (orders.length > 0) {
      await results(t, minutes.length - orders.length)
      await t.broker.passTime(1500)
      await t.send(...orders.splice(0, 150))
    }
    assert.deepEqual(
      await results(t, minutes.length),
      minutes.map((index) => `${index} ${index}`),
    )
  }))

test("the versions of a table that was read ahead are removed when the stream has passed them", () =>
  inAppWorld({ topics }, async (t) => {
    await t.send(...eachMinute("prices", 0), ...eachMinute("orders", 0.5))
    await t.start("a", priced({}))
    await results(t, minutes.length)
    for (const [index, time] of [1500, 1501, 5].entries()) {
      await t.broker.passTime(2000)
      await t.send(tea("orders", String(time), time * minute))
      await results(t, minutes.length + index + 1)
    }
    assert.deepEqual((await t.values("copies")).slice(-2), ["1501 1499", "5 null"])
  }))

test("versions that are read ahead count for stateMemoryBytes", () =>
  inAppWorld({ topics }, async (t) => {
    await t.send(...minutes.map((index) => tea("prices", "x".repeat(2000), index * minute)), tea("orders", "0", 1))
    const { app } = await t.start("a", priced({}), { stateMemoryBytes: 1 << 20 })
    await t.until("the application stops", () => app.error !== undefined)
    assert.equal((app.error as { code?: string }).code, "STATE_TOO_LARGE")
  }))

test("the topics of a table that is read ahead keep the order of their times", () =>
  inAppWorld({ topics }, async (t) => {
    await t.send(...eachMinute("prices", 1), ...eachMinute("discounts", 1.25), tea("orders", "early", 0))
    await t.send(...eachMinute("orders", 1.5))
    const table = (built: Topology): Prices =>
      built.table(texts("prices")).join(built.table(texts("discounts")), pair, versioned)
    await t.start("a", priced(first, ordersOf, table))
    assert.deepEqual(await results(t, minutes.length + 1), [
      "early 0 0",
      ...minutes.map((index) => `${index} ${index} ${index}`),
    ])
  }))

/** Each adds the price or the stream time to an order, and would see a later one if the table were read ahead. */
const needingOrder: Record<string, [add: (orders: Orders, prices: Prices) => Orders, results: string[]]> = {
  "a join with the current row": [(orders, prices) => orders.leftJoin(prices, pair, { row: "current" }), ["a 5 5"]],
  "a processor": [
    (orders) => orders.processValues((context) => ({ process: () => ({ value: `a ${context.streamTime}` }) })),
    ["a 25 5"],
  ],
}

for (const [way, [add, expected]] of Object.entries(needingOrder))
  test(`a table is not read ahead of ${way}, and the start says so`, () =>
    inAppWorld({ topics }, async (t) => {
      await t.send(tea("prices", "5", 20), tea("prices", "6", 30), tea("orders", "a", 25))
      const built = topology()
      const prices = pricesOf(built)
      add(ordersOf(built), prices).leftJoin(prices, pair, { name: "priced" }).to(texts("copies"))
      const { warnings } = await t.start("a", built)
      assert.deepEqual(await results(t, 1), expected)
      assert.match(warnings.join(), /the join priced cannot read its table ahead/)
    }))
