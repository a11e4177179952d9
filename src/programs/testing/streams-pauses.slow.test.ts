import assert from "node:assert/strict"
import { test } from "node:test"
import { string, topic, topology, tumbling } from "../../streams/index.js"
import { createBroker } from "./index.js"

const texts = (name: string) => topic(name, { key: string, value: string })
const kept = { partitions: 1, configs: { "retention.ms": -1 } }

function hourlyTotals() {
  const built = topology()
  built
    .stream(texts("orders"))
    .groupBy((product) => String(product))
    .windowedBy(tumbling("1h", { emit: "final" }))
    .count({ store: "hourly" })
    .toStream()
    .map((count, { key }) => ({ key, value: String(count) }))
    .to(texts("totals"))
  return built
}

for (const [days, options] of [
  [2, { stateDir: "/state" }],
  [8, { groupProtocol: "classic" }],
  [40, {}],
] as const)
  for (const pause of ["idle", "stopped"])
    test(`a window behind a repartition topic counts each record once after ${days} ${pause} days`, async () => {
      await using broker = await createBroker({ clock: "manual", topics: { orders: kept, totals: kept } })
      const order = (timestamp: number) => broker.produce("orders", { key: "ann", value: "tea", timestamp })
      const friday = Math.floor(broker.clock.nowMs)
      const streams = await broker.streams(hourlyTotals(), { group: "shop", ...options })
      for (const _ of [1, 2]) await order(friday)
      await broker.clock.advance("2s")
      if (pause === "stopped") await streams.app.close()
      await broker.clock.advance(days * 86_400_000)
      await order(friday)
      await broker.clock.advance("2s")
      assert.equal(streams.app.error, undefined)
      await streams.restart()
      await order(Math.floor(broker.clock.nowMs))
      await broker.clock.advance("5s")
      assert.deepEqual(
        (await broker.records("totals")).map(({ value }) => String(value)),
        ["3"],
      )
    })
