import assert from "node:assert/strict"
import { test } from "node:test"
import * as v from "valibot"
import { json } from "../../client/typed/codecs.js"
import { defaultCodec } from "../default-codec.js"
import { binaryCodec } from "../stores/store-codec.js"
import { inJson } from "./adapters.js"

test("a store of json() writes a large number as digits, and keeps a bigint too", async () => {
  const codec = inJson(json(), "value")
  const { encode, decode } = binaryCodec(codec, "sums")
  assert.equal(encode({ sum: 2 ** 60 }), JSON.stringify({ sum: 2 ** 60 }))
  for (const value of [{ sum: 2 ** 60 }, { sum: 2 ** 60, id: 2n ** 60n + 1n }]) {
    assert.deepEqual(decode(encode(value)), value)
    assert.deepEqual(codec.decode(Buffer.from(await codec.encode(value as never))), value)
  }
  assert.throws(() => encode({ rate: Number.NaN }), /at \/rate: JSON has no NaN/)
})

for (const [name, given] of [
  ["json()", json()],
  ["a schema that declares no type", json(v.unknown())],
  ["the default codec behind a new function", defaultCodec],
] as const) {
  const { encode, decode } = binaryCodec(inJson(given, "value"), "sums")

  test(`a store reads the large integers that Java has written with all digits: ${name}`, () => {
    for (const [text, value] of [
      ["9007199254740993", 9007199254740993n],
      [
        '{"id":-1234567890123456789,"sum":1152921504606847000}',
        { id: -1234567890123456789n, sum: 1152921504606847000n },
      ],
      ['{"id": 9007199254740992, "rate": 1.0}', { id: 9007199254740992n, rate: 1 }],
    ] as const)
      assert.deepEqual([decode(text), decode(encode(value))], [value, value])
  })

  test(`a store reads the large numbers that JSON.stringify has written as numbers: ${name}`, () => {
    for (const value of [2 ** 53, { 7: -(2 ** 60), sum: [1e20, 1e21, 0.1 + 0.2], text: "id: 9007199254740993" }])
      assert.deepEqual(decode(JSON.stringify(value)), value)
  })
}

test("a schema decides the type of a large integer in a store", () => {
  const read = (schema: v.GenericSchema, text: string): unknown =>
    binaryCodec(inJson(json(schema), "value"), "sums").decode(text)
  const coerced = v.pipe(
    v.union([v.number(), v.bigint()]),
    v.transform((digits: number | bigint) => BigInt(digits)),
  )
  for (const text of ["9007199254740993", "1152921504606847000"])
    assert.deepEqual(
      [v.bigint(), coerced].map((schema) => read(schema, text)),
      [BigInt(text), BigInt(text)],
    )
  assert.equal(read(v.number(), "1152921504606847000"), 2 ** 60)
  assert.throws(() => read(v.number(), "9007199254740993"), /cannot be decoded/)
})

test("a large number in a store stays a number when its schema gets a field", () => {
  const later = json(v.object({ sum: v.unknown(), unit: v.optional(v.string(), "ns") }))
  const { decode } = binaryCodec(inJson(later, "value"), "sums")
  assert.deepEqual(decode(JSON.stringify({ sum: 2 ** 60 })), { sum: 2 ** 60, unit: "ns" })
})

test("a key of such a store has the bytes that it has in a topic", () => {
  const { encode, decode } = binaryCodec(inJson(json(), "key"), "sums")
  const text = '{"id":1234567890123456789}'
  assert.deepEqual([encode({ id: 1234567890123456789n }), decode(text)], [text, { id: 1234567890123456789n }])
})
