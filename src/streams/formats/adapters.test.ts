import assert from "node:assert/strict"
import { test } from "node:test"
import { json } from "../../client/typed/codecs.js"
import { binaryCodec } from "../stores/store-codec.js"
import { inJson } from "./adapters.js"

test("a store of json() reads the digits in its values as a number, and keeps a bigint too", async () => {
  const codec = inJson(json(), "value")
  const { encode, decode } = binaryCodec(codec, "sums")
  assert.equal(encode({ sum: 2 ** 60 }), JSON.stringify({ sum: 2 ** 60 }))
  for (const value of [{ sum: 2 ** 60 }, { sum: 2 ** 60, id: 2n ** 60n + 1n }]) {
    assert.deepEqual(decode(encode(value)), value)
    assert.deepEqual(codec.decode(Buffer.from(await codec.encode(value as never))), value)
  }
  assert.throws(() => encode({ rate: Number.NaN }), /at \/rate: JSON has no NaN/)
})

test("a key of such a store has the bytes that it has in a topic", () => {
  const { encode, decode } = binaryCodec(inJson(json(), "key"), "sums")
  const text = '{"id":1234567890123456789}'
  assert.deepEqual([encode({ id: 1234567890123456789n }), decode(text)], [text, { id: 1234567890123456789n }])
})
