import assert from "node:assert/strict"
import { test } from "node:test"
import { type CleanableLog, firstDirtyOffsetOf, fitsBehind, planCleaning } from "./cleanable.js"

const config = { minCompactionLagMs: 0, maxCompactionLagMs: 2 ** 63, minCleanableDirtyRatio: 0.5 }
/** Segments of 100 bytes and 10 records. Their timestamps are their offsets. */
const segments = [0, 10, 20, 30].map((baseOffset) => ({
  baseOffset,
  size: 100,
  firstTimestamp: baseOffset + 1,
  maxTimestamp: baseOffset + 9,
}))
const plan = (change: Partial<CleanableLog> = {}, nowMs = 1000) =>
  planCleaning({ segments, firstDirtyOffset: 0, stableOffset: 35, config, ...change }, nowMs)

test("all segments except the active one are compacted", () => {
  const { endOffset, dirtyBytes, dirtyRatio, isDue } = plan()
  assert.deepEqual(
    { endOffset, dirtyBytes, dirtyRatio, isDue },
    { endOffset: 30, dirtyBytes: 300, dirtyRatio: 1, isDue: true },
  )
})

test("a segment with a record that is not stable stays", () => {
  assert.equal(plan({ stableOffset: 29 }).endOffset, 20)
  assert.equal(plan({ stableOffset: 30 }).endOffset, 30)
})

test("a log is due when its dirty share exceeds the ratio of the topic", () => {
  assert.equal(plan({ firstDirtyOffset: 20 }).isDue, false)
  assert.equal(plan({ firstDirtyOffset: 10 }).isDue, true)
  assert.equal(plan({ firstDirtyOffset: 30, config: { ...config, minCleanableDirtyRatio: 0 } }).isDue, false)
})

test("records younger than the minimum lag stay, and compacted ones do not matter", () => {
  const lag = { ...config, minCompactionLagMs: 981 }
  assert.equal(plan({ config: lag }).endOffset, 20)
  assert.equal(plan({ config: lag, firstDirtyOffset: 30 }).endOffset, 30)
})

test("a log is due when a record exceeds the maximum lag, whatever its dirty share is", () => {
  const lag = { ...config, maxCompactionLagMs: 970 }
  const { isDue, overdueMs } = plan({ firstDirtyOffset: 20, config: lag })
  assert.deepEqual([isDue, overdueMs], [true, 9])
  assert.equal(plan({ firstDirtyOffset: 20, config: lag }, 990).isDue, false)
})

test("a stored first dirty offset outside of the log is not used", () => {
  assert.deepEqual(
    [-1, 4, 5, 9, 10].map((stored) => firstDirtyOffsetOf(stored, 5, 9)),
    [5, 5, 5, 9, 5],
  )
})

test("neighbours share a file up to the limits of size, index and offsets", () => {
  const limits = { segmentBytes: 1000, segmentIndexBytes: 120, indexIntervalBytes: 100 }
  const written = { baseOffset: 0, size: 700, indexBytes: 60 }
  assert.equal(fitsBehind(written, { size: 300, endOffset: 2 ** 31 }, limits), true)
  assert.equal(fitsBehind(written, { size: 301, endOffset: 100 }, limits), false)
  assert.equal(fitsBehind({ ...written, indexBytes: 84 }, { size: 300, endOffset: 100 }, limits), false)
  assert.equal(fitsBehind(written, { size: 300, endOffset: 2 ** 31 + 1 }, limits), false)
})
