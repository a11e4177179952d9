import assert from "node:assert/strict"
import { test } from "node:test"
import { setImmediate } from "node:timers/promises"
import { freeBuffer } from "./free-buffer.js"

test("memory is freed without a collection, unless other buffers share it", async () => {
  for (let round = 0; round < 3; round++) {
    const whole = Buffer.alloc(8 << 20)
    freeBuffer(whole.subarray(1))
    assert.equal(whole.length, 8 << 20)
    const before = process.memoryUsage().arrayBuffers
    freeBuffer(whole)
    assert.equal(whole.length, 0)
    assert.ok(before - process.memoryUsage().arrayBuffers > 7 << 20)
    await setImmediate()
  }
})
