import assert from "node:assert/strict"
import { test } from "node:test"
import { BufferLease, BufferPool, overwrittenByte } from "./buffer-pool.js"
import { Writer } from "./writer.js"

test("a pool for tests overwrites a returned buffer, and refuses a second return", () => {
  const pool = new BufferPool(1 << 20, true)
  const buffer = pool.take(1000).fill(1)
  pool.give(buffer)
  assert.ok(buffer.every((byte) => byte === overwrittenByte))
  assert.throws(() => pool.give(buffer), /returned twice/)
})

test("a message that has grown stays intact until its lease is released, and the next one needs no new memory", () => {
  const pool = new BufferPool(1 << 20, true)
  const lease = new BufferLease(pool)
  const send = (letter: string) => {
    const writer = new Writer(512, lease)
    for (let part = 0; part < 20; part++) {
      writer.raw(Buffer.alloc(400, letter))
      writer.attach(Buffer.from("-"))
    }
    assert.equal(writer.finishBuffer().toString(), `${letter.repeat(400)}-`.repeat(20))
    assert.equal(pool.freeBytes, 0)
    lease.release()
    lease.release()
    return pool.freeBytes
  }
  const bytes = send("a")
  assert.ok(bytes >= 8000)
  assert.equal(send("b"), bytes)
})
