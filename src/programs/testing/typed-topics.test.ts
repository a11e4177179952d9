import assert from "node:assert/strict"
import { test } from "node:test"
import { hangMs } from "../../../verify/harness/until.js"
import { json, string, topic } from "../../client/index.js"
import { createBroker } from "./index.js"

const orders = topic("orders", { key: string, value: json<{ item: string }>() })

test("the test broker encodes, counts and decodes the records of a typed topic", async () => {
  await using broker = await createBroker({ topics: { orders: 1 } })
  await broker.produce(orders, { key: "ann", value: { item: "tea" } }, [{ key: "ann", value: null }])
  await broker.until.records(orders, 2, { timeout: hangMs })
  const found = await broker.records(orders)
  assert.deepEqual(
    found.map(({ key, value }) => `${key} ${value?.item}`),
    ["ann tea", "ann undefined"],
  )
  assert.equal(`${(await broker.records("orders"))[0]!.value}`, '{"item":"tea"}')
})

test("what a typed topic cannot convert is refused, and so is any other object as a topic", async () => {
  await using broker = await createBroker({ topics: { orders: 1 } })
  await assert.rejects(broker.produce(orders, { value: { item: "tea" } }, {} as never), { name: "ConfigError" })
  await broker.produce("orders", "not json")
  await assert.rejects(broker.records(orders), { name: "CodecError", message: /offset 0 of orders-0/ })
  await assert.rejects(broker.records({} as never), /neither the name of a topic nor a typed topic/)
})
