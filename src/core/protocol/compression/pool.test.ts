import assert from "node:assert/strict"
import { test } from "node:test"
import { keptBytesMax, Pool } from "./pool.js"

test("an instance has one user at a time, and is reused afterwards", () => {
  const pool = new Pool(() => ({ memoryBytes: keptBytesMax, isBroken: false }))
  const first = pool.take()
  for (let round = 0; round < 3; round++) {
    assert.notEqual(pool.take(), first)
    pool.giveBack(first)
    assert.equal(pool.take(), first)
  }
})

test("idle instances keep no more memory than the limit", () => {
  const pool = new Pool(() => ({ memoryBytes: keptBytesMax / 2, isBroken: false }))
  const used = [pool.take(), pool.take(), pool.take()]
  for (const instance of used) pool.giveBack(instance)
  assert.deepEqual(
    used.map(() => used.includes(pool.take())),
    [true, true, false],
  )
})

test("a broken instance is not reused", () => {
  const pool = new Pool(() => ({ memoryBytes: 1, isBroken: true }))
  const broken = pool.take()
  pool.giveBack(broken)
  assert.notEqual(pool.take(), broken)
})
