import assert from "node:assert/strict"
import { test } from "node:test"
import { type Advance, AdvanceListeners, keptAppendsMax } from "./advance-listeners.js"

function committedReader() {
  const log = { logEndOffset: 0, writtenOffset: 0, highWatermark: 0, lastStableOffset: 0 }
  const readers = new AdvanceListeners({ log })
  let heard: Advance["bytes"] | "noted"
  readers.add(
    { advanced: ({ bytes }) => (heard = bytes), noted: () => (heard = "noted"), changed() {} },
    "read_committed",
  )
  const append = (bytes: number, records = 1) => readers.appended((log.logEndOffset += records), bytes)
  const stableAt = (offset: number) => {
    log.lastStableOffset = offset
    readers.committed()
    return heard
  }
  return { log, readers, append, stableAt }
}

test("a reader hears the bytes of all appends that its end has passed or entered", () => {
  const { append, stableAt } = committedReader()
  for (const bytes of [1, 20, 300, 4000]) append(bytes, 2)
  assert.deepEqual([0, 4, 4, 5, 8].map(stableAt), ["noted", 21, "noted", 300, 4300])
})

test("beyond the limit, the sizes of the oldest appends are unknown", () => {
  const { append, stableAt } = committedReader()
  for (let count = 0; count < keptAppendsMax + 2; count++) append(10)
  assert.deepEqual([1, 2, keptAppendsMax + 2].map(stableAt), [undefined, undefined, 10 * keptAppendsMax])
})

test("after a truncation, a reader hears of new records at the same offsets", () => {
  const { log, readers, append, stableAt } = committedReader()
  for (const bytes of [1, 20]) append(bytes)
  stableAt(1)
  log.logEndOffset = log.lastStableOffset = 0
  readers.changed()
  for (const bytes of [300, 4000]) append(bytes)
  assert.deepEqual([1, 2].map(stableAt), [300, 4000])
})
