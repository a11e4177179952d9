import assert from "node:assert/strict"
import { test } from "node:test"
import { string, type Table, type Topology, TopologyError, testTopology, topic, topology } from "../index.js"

const codecs = { key: string, value: string }
const [orders, prices, out] = [topic("orders", codecs), topic("prices", codecs), topic("out", codecs)]
const same = (price: string): string => price
const lastPrices = (app: Topology, options = {}): Table<string, string, never> =>
  app
    .stream(prices)
    .groupByKey()
    .reduce((_, price) => price, options)

/** Each has the rows of `prices`. */
const tables: Record<string, (app: Topology, options: { versioned?: "1h" }) => Table<string, string>> = {
  "a source": (app, options) => app.table(prices, options),
  toTable: (app, options) => app.stream(prices).toTable(options),
  "an aggregation": lastPrices,
  "a filter of a table": (app, options) => app.table(prices, options).filter(() => true),
  "a stored mapValues": (app, options) => app.table(prices).mapValues(same, { ...options, store: "same" }),
  "a join of tables": (app, options) => app.table(prices).leftJoin(app.table(topic("other", codecs)), same, options),
}

/** The price that an order meets which arrives after the next price. */
async function lateOrderIn(app: Topology, table: Table<string, string>, options = {}): Promise<unknown[]> {
  app
    .stream(orders)
    .join(table, (_, price) => price, options)
    .to(out)
  const driver = testTopology(app)
  await driver.send(prices, { key: "tea", value: "old", timestamp: 10 })
  await driver.send(prices, { key: "tea", value: "new", timestamp: 30 })
  await driver.send(orders, { key: "tea", value: "", timestamp: 20 })
  return (await driver.read(out)).map(({ value }) => value)
}

for (const [way, tableOf] of Object.entries(tables)) {
  test(`a join of a stream with ${way} is refused with both forms unless it says which row it needs`, () => {
    for (const kind of ["join", "leftJoin"] as const) {
      const app = topology()
      assert.throws(
        () => app.stream(orders)[kind as "join"](tableOf(app, {}), String),
        (error) => error instanceof TopologyError && /\{ versioned: "1h" \}.*\{ row: "current" \}/.test(error.message),
      )
    }
  })

  test(`a late record meets the row of its time in ${way} with versions, and the current row if it asks`, async () => {
    for (const [table, join, price] of [
      [{ versioned: "1h" }, {}, "old"],
      [{ versioned: "1h" }, { row: "current" }, "new"],
      [{}, { row: "current" }, "new"],
    ] as const) {
      const app = topology()
      assert.deepEqual(await lateOrderIn(app, tableOf(app, table), join), [price])
    }
  })
}

test("the option `row` has only one value", async () => {
  const app = topology()
  await assert.rejects(lateOrderIn(app, app.table(prices), { row: "latest" }), /row: "latest" is not one of "current"/)
})

test("a table that a stream looks up keeps its cache", () => {
  const app = topology()
  const table = lastPrices(app)
  app.stream(orders).join(table.mapValues(same), String, { row: "current" })
  assert.equal(app.plan("app").observed.byDefault.has(table.table.node), false)
})

const other = topic("other", codecs)
const moved = (app: Topology) => app.stream(prices).selectKey((price) => price)
const unordered: Record<string, (app: Topology, options: { versioned: "1h" }) => unknown> = {
  "an aggregation behind a repartition": (app, options) => moved(app).groupByKey().count(options),
  "a copy of such an aggregation": (app, options) =>
    moved(app).groupByKey().count().toStream().repartition().toTable(options),
  "a join of tables behind a repartition": (app, options) =>
    moved(app).toTable({ order: "arrival" }).join(app.table(other), same, options),
  "a foreign-key join": (app, options) => app.table(prices).join(app.table(other), same, { ...options, on: same }),
}

for (const [way, tableOf] of Object.entries(unordered))
  test(`a stream can meet only the current row of ${way}`, () => {
    const app = topology()
    const [stream, table] = [app.stream(orders), tableOf(app, { versioned: "1h" }) as Table<string, string>]
    assert.throws(() => stream.join(table, String), /not in the order of their times.*\{ row: "current" \}/)
    stream.join(table, String, { row: "current" })
  })

test("a record that is older than the first row of its key fails, unless the join has chosen an answer", async () => {
  const texts = (name: string) => topic(name, { key: string, value: string })
  const met = async (beforeFirstRow?: "first" | "none"): Promise<unknown> => {
    const app = topology()
    const discounts = app.table(texts("discounts"), { versioned: "1h" })
    app
      .stream(texts("orders"))
      .leftJoin(discounts, (_, discount) => discount ?? "none", { beforeFirstRow })
      .to(texts("out"))
    const driver = testTopology(app)
    await driver.send(texts("discounts"), { key: "tea", value: "10 %", timestamp: 20 })
    await driver.send(texts("orders"), { key: "tea", value: "1", timestamp: 15 })
    return (await driver.read(texts("out")))[0]!.value
  }
  await assert.rejects(met(), /5 ms older than the first row.*beforeFirstRow: "first".*beforeFirstRow: "none"/)
  assert.deepEqual([await met("first"), await met("none")], ["10 %", "none"])
})
