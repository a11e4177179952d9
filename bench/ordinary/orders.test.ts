import assert from "node:assert/strict"
import { test } from "node:test"
import { order, orderBatches } from "./orders.js"
import { shapeOf } from "./shape.js"

test("an order is JSON of the wanted size", () => {
  for (const bytes of [100, 1000, 10_000]) assert.equal(JSON.stringify(JSON.parse(order(7, bytes))).length, bytes)
})

test("50 orders of 1 KB with lz4 are about one batch of a producer with default settings", () => {
  const { length } = orderBatches(shapeOf("flood/lz4/1/50")!, 50)[0]!
  assert.ok(length > 12_000 && length < 20_000, `${length} bytes`)
})
