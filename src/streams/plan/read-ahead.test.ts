import assert from "node:assert/strict"
import { test } from "node:test"
import { type Stream, string, type Table, type Topology, topic, topology, tumbling } from "../index.js"
import { type InputOrder, inputOrderOf } from "./input-order.js"

type Texts = Stream<string | null, string | null>
type Addition = (app: Topology, orders: Texts, prices: Table<string, string>) => unknown

const codecs = { key: string, value: string }
const other = topic("other", codecs)
const minutes = tumbling("1m", { grace: 0 })

function orderWith(add: Addition, options: { beforeFirstRow?: "none" } = {}, waitsForSources = true): InputOrder {
  const app = topology()
  const [orders, prices] = [
    app.stream(topic("orders", codecs)),
    app.table(topic("prices", codecs), { versioned: "1h" }),
  ]
  orders.join(prices, String, options)
  add(app, orders, prices)
  return inputOrderOf(app.plan("app"), waitsForSources)
}

const aheadIn = ({ tasks }: InputOrder): string[] => [...tasks.values()].flatMap(({ together }) => together.flat())

const harmless: Record<string, [add: Addition, ahead: string[]]> = {
  "another join by time": [
    (app, _, prices) => app.stream(other).join(prices, String, { beforeFirstRow: "none" }),
    ["prices"],
  ],
  "a join with the current row of another table": [
    (app, orders) => orders.join(app.table(other), String, { row: "current" }),
    ["prices"],
  ],
  "windows of the stream": [(_, orders) => orders.groupByKey().windowedBy(minutes).count(), ["prices"]],
  "a processor in another task": [
    (_, orders) => orders.repartition().process(() => ({ process: () => {} })),
    ["prices"],
  ],
  "a join with another table, which goes with it": [
    (app, _, prices) => prices.join(app.table(other), String),
    ["prices", "other"],
  ],
}

for (const [way, [add, ahead]] of Object.entries(harmless))
  test(`a versioned table is read ahead beside ${way}`, () => {
    const order = orderWith(add)
    assert.deepEqual([aheadIn(order), order.warnings], [ahead, []])
  })

const obstacles: Record<string, Addition> = {
  "is merged with its stream": (_, orders, prices) => orders.merge(prices.toStream()),
  "looks up another table": (app, _, prices) => prices.toStream().join(app.table(other), String, { row: "current" }),
  "is joined with a repartitioned table": (app, _, prices) =>
    prices.join(app.stream(other).repartition().toTable({ order: "arrival" }), String),
  "shares windows with its stream in a later task": (_, orders, prices) =>
    orders.repartition().merge(prices.toStream().repartition()).groupByKey().windowedBy(minutes).count(),
}

for (const [way, add] of Object.entries(obstacles))
  test(`a versioned table that ${way} is not read ahead, with a warning`, () => {
    const order = orderWith(add)
    assert.deepEqual([aheadIn(order), order.warnings.length], [[], 1])
  })

test("a join that needs no first rows, or waits for no source, keeps the order of times without a warning", () => {
  for (const order of [orderWith(() => {}, { beforeFirstRow: "none" }), orderWith(() => {}, {}, false)])
    assert.deepEqual([aheadIn(order), order.warnings], [[], []])
})
