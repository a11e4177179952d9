import assert from "node:assert/strict"
import { test } from "node:test"
import * as fc from "fast-check"
import { compactJson, partsOf } from "./json-text.js"

test("compact JSON keeps numbers, the order of names and repeated names as written", () => {
  const text =
    ' { "id" : 7210194211959421178 ,\n\t"2" : 1e400, "1" : [ 1.0 , 0.30000000000000000004, -0 ], "1": null }\r\n'
  assert.equal(compactJson(text), '{"id":7210194211959421178,"2":1e400,"1":[1.0,0.30000000000000000004,-0],"1":null}')
  assert.equal(compactJson('"caf\\u00e9 \\/ \\n\\" \\ud83d\\ude00"'), '"café / \\n\\" 😀"')
})

test("compact JSON equals the output of JSON.stringify, except where that changes a value", async () => {
  const value = fc.jsonValue({ maxDepth: 4 })
  await fc.assert(
    fc.property(value, fc.constantFrom(0, 1, "\t"), (json, indent) => {
      const text = JSON.stringify(json, null, indent)
      assert.equal(compactJson(text), JSON.stringify(JSON.parse(text)))
    }),
  )
})

test("the members of an object and the items of an array are found in the text", async () => {
  await fc.assert(
    fc.property(fc.jsonValue({ maxDepth: 3 }), fc.constantFrom(0, 2), (json, indent) => {
      if (typeof json !== "object" || json === null) return
      const text = JSON.stringify(json, null, indent)
      const found = [...partsOf(text)].map(({ name, start, end }) => [name, JSON.parse(text.slice(start, end))])
      const names = Array.isArray(json) ? json.map(() => undefined) : Object.keys(json)
      assert.deepEqual(
        found,
        Object.values(JSON.parse(text)).map((each, index) => [names[index], each]),
      )
    }),
  )
})
