import assert from "node:assert/strict"
import { test } from "node:test"
import { string, topic, topology, tumbling } from "../index.js"
import { inAppWorld } from "./fixtures/app-world.js"

const texts = (name: string) => topic(name, { key: string, value: string })
const record = (topic: string, partition: number, timestamp: number) => ({
  ...{ topic, partition, timestamp },
  ...{ key: "a", value: String(timestamp) },
})

function finalCounts(isRepartitioned: boolean) {
  const app = topology()
  const events = app.stream(texts("events"))
  ;(isRepartitioned ? events.repartition() : events)
    .groupByKey()
    .windowedBy(tumbling(1_000, { grace: 0, emit: "final" }))
    .count()
    .toStream()
    .map((count, { start }) => ({ key: "all", value: `${count} from ${start}` }))
    .to(texts("out"))
  return app
}

for (const [cause, partitions, isRepartitioned, options] of [
  ["another partition", 2, true, {}],
  ["idleTimeout", 1, false, { idleTimeout: "2s" }],
  ["idleTimeout behind a repartition", 1, true, { idleTimeout: "2s" }],
] as const)
  test(`${cause} closes no window for records behind an open transaction`, () =>
    inAppWorld({ topics: { events: partitions, out: 1 }, options }, async (t) => {
      await t.send(record("events", 0, 100))
      await using producer = t.client.producer({ transactionalId: "import" })
      await producer.transaction(async (transaction) => {
        await transaction.send(record("events", 0, 200))
        await t.send(record("events", 0, 300), record("events", partitions - 1, 5_000))
        await t.start("one", finalCounts(isRepartitioned))
        await t.broker.passTime(20_000)
      })
      await t.until("the window is closed", async () => (await t.values("out")).length > 0)
      assert.equal((await t.values("out"))[0], "3 from 0")
    }))

test("a join waits neither for a transaction of its stream, nor for a pause of a busy writer of its table", () =>
  inAppWorld({ topics: { orders: 1, prices: 1, out: 1 } }, async (t) => {
    const app = topology()
    app
      .stream(texts("orders"))
      .join(app.table(texts("prices")), (_, price) => price, { row: "current" })
      .to(texts("out"))
    await t.send(record("prices", 0, 1), record("orders", 0, 2))
    await using ofStream = t.client.producer({ transactionalId: "orders" })
    await using ofTable = t.client.producer({ transactionalId: "prices" })
    await ofStream.transaction(async (transaction) => {
      await transaction.send(record("orders", 0, 3))
      await t.start("one", app)
      const isJoined = (): Promise<boolean> =>
        ofTable.transaction(async (prices) => {
          await prices.send({ ...record("prices", 0, 1), key: "other" })
          await t.broker.passTime(1_000)
          return (await t.values("out")).length > 0
        })
      await t.until("the order is joined", isJoined, 30_000)
    })
  }))
