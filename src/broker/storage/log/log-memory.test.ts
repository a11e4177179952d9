import assert from "node:assert/strict"
import { test } from "node:test"
import * as fc from "fast-check"
import { setInt32, setInt64 } from "../../../core/protocol/batch-header.js"
import { HotBuffer, HotCache } from "./hot-cache.js"
import { LogMemory, largeAppendBytesMin, smallAppendBytesMax } from "./log-memory.js"

/** The memory of a log, and which of its appends have been released. */
function memoryOf(appends: readonly { readonly isCold: boolean }[]) {
  const cache = new HotCache(1000)
  const memory = new LogMemory(cache)
  const released: number[] = []
  const buffers = appends.map(
    ({ isCold }, at) =>
      new HotBuffer(memory, Buffer.alloc(smallAppendBytesMax + 1), at, at + 1, 100, () => released.push(at), isCold),
  )
  for (const buffer of buffers) memory.add(buffer)
  return { cache, memory, buffers, released }
}

test("appends without readers are released when they are written, together with older ones", () => {
  const { cache, memory, released } = memoryOf([
    { isCold: false },
    { isCold: false },
    { isCold: true },
    { isCold: false },
  ])
  memory.written(0, 1)
  memory.written(1, 1)
  assert.deepEqual(released, [])
  memory.written(2, 1)
  assert.deepEqual(released, [0, 1, 2])
  assert.equal(cache.bytes, 0)
  memory.written(3, 1)
  assert.deepEqual(released, [0, 1, 2])
  assert.equal(memory.read(2, 4, 1000, true), undefined)
  assert.equal(cache.bytes, 100)
})

test("appends with readers are released after the read, also cold ones", () => {
  const { memory, buffers, released } = memoryOf([{ isCold: true }])
  buffers[0]!.hold()
  memory.written(0, 1)
  assert.deepEqual(released, [])
  buffers[0]!.letGo()
  assert.deepEqual(released, [0])
})

/** A log whose appends have one record each. A released append is overwritten, like the memory of a request. */
function logOf(budgetBytes: number) {
  const cache = new HotCache(budgetBytes)
  const memory = new LogMemory(cache)
  const batches: Buffer[] = []
  let writtenOffset = 0
  const append = (size: number) => {
    const offset = batches.length
    const bytes = Buffer.alloc(size, offset + 1).fill(0, 0, 61)
    setInt64(bytes, 0, offset)
    setInt32(bytes, 8, size - 12)
    batches.push(Buffer.from(bytes))
    memory.add(new HotBuffer(memory, bytes, offset, offset + 1, size, () => bytes.fill(0xff)))
  }
  const write = (countMax = batches.length) => {
    const count = Math.min(countMax, batches.length - writtenOffset)
    if (count > 0) memory.written(writtenOffset, count)
    writtenOffset += count
  }
  const read = (offset: number) => {
    const result = memory.read(offset, batches.length, 1e9, true)
    assert.ok(result === undefined ? offset < writtenOffset : result.ok)
    return result?.ok ? result : undefined
  }
  return { cache, memory, batches, append, write, read }
}

test("a read returns the appended bytes and keeps them, for all sizes of appends, writes and the cache", async () => {
  const size = fc.oneof(fc.integer({ min: 61, max: 300 }), fc.integer({ min: 61, max: 2 * smallAppendBytesMax }))
  const steps = fc.array(fc.record({ size, writes: fc.nat(3), from: fc.nat() }), { maxLength: 200, size: "max" })
  await fc.assert(
    fc.property(fc.constantFrom(0, 3000, 50_000, 1e9), steps, (budgetBytes, all) => {
      const { batches, append, write, read } = logOf(budgetBytes)
      const reads = all.map(({ size, writes, from }) => {
        append(size)
        write(writes)
        const offset = from % batches.length
        return { result: read(offset), expected: Buffer.concat(batches.slice(offset)) }
      })
      for (const { result, expected } of reads)
        if (result !== undefined) assert.ok(Buffer.concat(result.payloads as Buffer[]).equals(expected))
    }),
    { numRuns: 40 },
  )
})

test("many small appends need few objects, few pieces in a response, and little more memory than their bytes", () => {
  const { cache, append, write, read } = logOf(1e9)
  for (let count = 0; count < 10_000; count++) {
    append(100)
    write()
  }
  assert.ok(cache.buffers < 50, `${cache.buffers} buffers`)
  assert.equal(read(0)!.payloads.length, cache.buffers)
  assert.ok(cache.bytes < 1.1 * 10_000 * 100, `${cache.bytes} bytes`)
})

test("no record stays in memory before an offset that was compacted, also inside a block", () => {
  const { memory, append, write, read } = logOf(1e9)
  for (let count = 0; count < 4; count++) append(100)
  write()
  memory.dropBefore(2)
  assert.equal(read(1), undefined)
})

test("a large append is read from memory only until it is written", () => {
  const { cache, append, write, read } = logOf(1e9)
  append(100)
  append(largeAppendBytesMin)
  append(100)
  write(1)
  assert.equal(read(0)?.bytes, largeAppendBytesMin + 200)
  write()
  assert.deepEqual([read(0), read(1), read(2)?.bytes], [undefined, undefined, 100])
  assert.equal(cache.buffers, 1)
})
