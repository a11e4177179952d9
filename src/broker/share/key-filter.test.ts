import assert from "node:assert/strict"
import { test } from "node:test"
import { KeyFilter } from "./key-filter.js"

test("a filter has all its keys, and hardly any other at two bytes for each", () => {
  const filter = new KeyFilter(16_384)
  const names = Array.from({ length: 16_384 }, (_, at) => `page-${at}`)
  const others = names.splice(8192)
  for (const name of names) filter.add(name)
  assert.ok(names.every((name) => filter.mayHave(name)))
  assert.ok(others.filter((name) => filter.mayHave(name)).length < others.length / 100)
})
