import assert from "node:assert/strict"
import { test } from "node:test"
import { IndexCache } from "./index-cache.js"
import { OffsetIndex } from "./offset-index.js"

const count = 23
const numbers = Array.from({ length: count + 1 }, (_, number) => number)

/** Entry n has offset 10 n and position 100 n. A page has four entries. */
function paged({ budgetBytes = 1 << 20, storedCount = count, finalOffset = 1000 } = {}) {
  const index = new OffsetIndex(0)
  for (const number of numbers.slice(1)) index.append(10 * number, 100 * number)
  const bytes = Buffer.from(index.entries.encoded())
  const cache = new IndexCache(budgetBytes, 4)
  const reads: number[] = []
  const read = async (position: number, length: number) => {
    reads.push(position)
    return bytes.subarray(position, position + length)
  }
  index.release({ cache, read }, storedCount, finalOffset)
  return { index, bytes, reads }
}

test("searches are exact in pages and across their ends, and read each page once", async () => {
  const { index, reads } = paged()
  for (const number of numbers) {
    assert.equal(await index.positionFor(10 * number + 9), 100 * number)
    assert.equal(await index.batchStartAfter(100 * number), number === count ? Infinity : 100 * number + 100)
    const kept = (await index.below(10 * number + 1))!
    assert.deepEqual([kept.entries.count, kept.lastPosition], [number, 100 * number])
  }
  assert.deepEqual(reads, [0, 32, 64, 96, 128])
})

test("pages beyond the budget leave the memory", async () => {
  const { index, reads } = paged({ budgetBytes: 0 })
  for (const offset of [10, 50, 10]) await index.positionFor(offset)
  assert.deepEqual(reads, [0, 32, 0])
})

test("a changed page is not used, and searches begin before it", async () => {
  const { index, bytes } = paged()
  bytes[47]! ^= 1
  assert.deepEqual([await index.positionFor(65), await index.batchStartAfter(450)], [400, 800])
  assert.equal(await index.below(65), undefined)
})

test("entries stay in memory until they are stored and cannot be undone", () => {
  for (const limit of [{ storedCount: 7 }, { finalOffset: 81 }])
    assert.equal(paged(limit).index.entries.encoded(4).length, 8 * (count - 4))
})
