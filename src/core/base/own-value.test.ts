import assert from "node:assert/strict"
import { test } from "node:test"
import { ownValue } from "./own-value.js"

test("a table has only its own names, not those that objects inherit", () => {
  assert.equal(ownValue({ a: 1 }, "a"), 1)
  for (const name of ["b", "constructor", "toString", "__proto__"]) assert.equal(ownValue({ a: 1 }, name), undefined)
  assert.equal(ownValue({ constructor: 1 }, "constructor"), 1)
})
