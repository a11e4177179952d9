import assert from "node:assert/strict"
import { test } from "node:test"
import { TimeIndex } from "./time-index.js"

test("only a greater timestamp creates an entry", () => {
  const index = new TimeIndex(100)
  index.maybeAppend(1000, 105)
  index.maybeAppend(1000, 107)
  index.maybeAppend(900, 109)
  index.maybeAppend(1001, 111)
  assert.equal(index.entries.count, 2)
  assert.deepEqual(index.last, { timestamp: 1001, offset: 111 })
  assert.equal(index.entries.encoded().toString("hex"), "00000000000003e800000005" + "00000000000003e90000000b")
})

test("a search begins behind all records that are too early", async () => {
  const index = new TimeIndex(100)
  index.maybeAppend(1000, 105)
  index.maybeAppend(2000, 111)
  assert.deepEqual(
    await Promise.all([1, 1000, 1001, 2000, 2001].map((timestamp) => index.offsetBefore(timestamp))),
    [100, 100, 105, 105, 111],
  )
})

test("an invalid time index is rejected", () => {
  const index = new TimeIndex(100)
  index.maybeAppend(1000, 105)
  index.maybeAppend(2000, 111)
  const bytes = Buffer.from(index.entries.encoded())
  assert.equal(TimeIndex.parse(100, bytes, 112)?.entries.count, 2)
  assert.equal(TimeIndex.parse(100, bytes, 111), undefined)
  assert.equal(TimeIndex.parse(100, bytes.subarray(1), 112), undefined)
  assert.equal(TimeIndex.parse(100, Buffer.concat([bytes.subarray(12), bytes.subarray(0, 12)]), 112), undefined)
  assert.equal(TimeIndex.parse(100, Buffer.concat([bytes, Buffer.alloc(24)]), 112)?.entries.count, 2)
})

test("truncation removes entries with this or a larger offset", async () => {
  const index = new TimeIndex(100)
  index.maybeAppend(1000, 105)
  index.maybeAppend(2000, 111)
  assert.deepEqual((await index.below(111))!.last, { timestamp: 1000, offset: 105 })
})

test("one entry is reserved for the end of the segment", () => {
  const index = new TimeIndex(0)
  assert.equal(index.isFull(24), false)
  index.maybeAppend(1, 1)
  assert.equal(index.isFull(24), true)
})
