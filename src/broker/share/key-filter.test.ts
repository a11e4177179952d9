import assert from "node:assert/strict"
import { test } from "node:test"
import { partitionOfKey } from "../../core/base/murmur2.js"
import { hashOfKey, hashOfName, KeyFilter } from "./key-filter.js"
import { nameOf } from "./unique-jobs.js"

for (const partitions of [1, 16])
  test(`a filter has all its keys, and hardly any other at two bytes for each (1 of ${partitions} partitions)`, () => {
    const filter = new KeyFilter(16_384)
    const keys = Array.from({ length: 17_000 * partitions }, (_, at) => Buffer.from(`page-${at}`))
    const hashes = keys.filter((key) => partitionOfKey(key, partitions) === 0).map(hashOfKey)
    const others = hashes.splice(8192)
    for (const hash of hashes) filter.add(hash)
    assert.ok(hashes.every((hash) => filter.mayHave(hash)))
    assert.ok(others.filter((hash) => filter.mayHave(hash)).length < others.length / 100)
  })

test("a key and its name have one hash", () => {
  for (const length of [0, 1, 36, 64, 65, 1000]) {
    const key = Buffer.from(Array.from({ length }, (_, at) => 255 - at))
    assert.equal(hashOfKey(key), hashOfName(nameOf(key)))
  }
})
