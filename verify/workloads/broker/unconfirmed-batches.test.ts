import assert from "node:assert/strict"
import { test } from "node:test"
import { UnconfirmedBatches } from "./unconfirmed-batches.js"

test("a batch counts only after a crash, and once however often it was sent", () => {
  const batches = new UnconfirmedBatches()
  batches.sent("a", 100)
  batches.sent("a", 100)
  assert.equal(batches.lostBytesMax(10), 0)
  batches.crashed()
  batches.sent("a", 100)
  batches.sent("b", 20)
  assert.equal(batches.lostBytesMax(10), 100)
  batches.crashed()
  assert.equal(batches.lostBytesMax(10), 120)
})

test("a batch that a client has found in the log does not count", () => {
  const batches = new UnconfirmedBatches()
  batches.sent("before", 100)
  batches.sent("after", 20)
  batches.sent("never", 3)
  batches.confirmed("before")
  batches.crashed()
  batches.confirmed("after")
  assert.equal(batches.lostBytesMax(10), 3)
})

test("a crash does not count if retention has deleted more after it", () => {
  const batches = new UnconfirmedBatches()
  batches.sent("a", 100)
  batches.crashed()
  batches.startsAt(10)
  batches.startsAt(30)
  batches.sent("b", 20)
  batches.crashed()
  assert.equal(batches.lostBytesMax(10), 120)
  assert.equal(batches.lostBytesMax(30), 20)
})
