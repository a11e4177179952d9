import assert from "node:assert/strict"
import { test } from "node:test"
import * as fc from "fast-check"
import { FlatJsonReader } from "./flat-json.js"
import { readJson } from "./json.js"

const names = ["a", "né"]

test("usual records are read without the parser, and texts that are not wanted are left out", () => {
  const read = (text: string) => new FlatJsonReader(names, [0]).read(Buffer.from(text))
  assert.deepEqual(read('{"a":"größe","né":"x"}'), ["größe", null])
  assert.deepEqual(read('{"a": -19.99, "né": false}'), [-19.99, false])
})

test("whatever is read directly has the values that the parser finds, also with damaged bytes", async () => {
  const reader = new FlatJsonReader(names, [0, 1])
  const token = fc.oneof(
    fc.stringMatching(/^-?\d{0,9}\.?0{0,7}\d{0,9}$/),
    fc.stringMatching(/^[-+.e01 ]{1,5}$/),
    fc.string({ unit: "binary", maxLength: 4 }).map((text) => `"${text}"`),
    fc.json({ maxDepth: 1 }),
  )
  const byte = fc.oneof(fc.nat(255), fc.constantFrom(...Buffer.from('"\\{},: \n')))
  let count = 0
  const isSame = fc.property(token, token, fc.nat(100), byte, fc.nat(200), (a, b, at, damage, end) => {
    const bytes = Buffer.from(`{"a":${a},"né":${b}}`).subarray(0, end)
    bytes[at] = damage
    const values = reader.read(bytes)
    if (values === undefined) return
    count++
    assert.deepEqual({ a: values[0], né: values[1] }, readJson(bytes))
  })
  await fc.assert(isSame, { seed: 1, numRuns: 20_000 })
  assert.ok(count > 1000, `only ${count} records were read directly`)
})
