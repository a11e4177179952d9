import assert from "node:assert/strict"
import { test } from "node:test"
import { Decimal } from "../../core/schema/typed/decimal.js"
import { json } from "./codecs.js"

test("json with logicalTypes keeps the digits that a number would lose", () => {
  const codec = json(undefined, { logicalTypes: true })
  const text = '{"id":4611686018427387905,"sum":12345678901234567.89,"count":2}'
  const value = { id: 4611686018427387905n, sum: Decimal.from("12345678901234567.89"), count: 2 }
  assert.deepEqual([codec.decode(Buffer.from(text)), codec.encode(value)], [value, text])
})
