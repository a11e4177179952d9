import assert from "node:assert/strict"
import { test } from "node:test"
import { emptyImage } from "./image.js"
import { newPartitionMirror, type PartitionMirror, partitionMirrorRecord, replayMirrorRecord } from "./mirrors.js"
import type { ValueOf } from "./records.js"

const topicId = "AAAAAAAAAAAAAAAAAAAAAg"
const image = { ...emptyImage, topicNames: emptyImage.topicNames.set(topicId, "t") }
const copying: PartitionMirror = { ...newPartitionMirror, caughtUpAtMs: 1000, firstCopyEpoch: 0 }

/** A controller of 0.6 has stored its change together with all stored fields, also those that it did not know. */
function afterOldController(change: Partial<PartitionMirror>): PartitionMirror | undefined {
  const stored = partitionMirrorRecord(topicId, 0, copying).value as ValueOf<"ConfigRecord">
  const value = JSON.stringify({ ...JSON.parse(stored.value!), ...change })
  const { partitions } = replayMirrorRecord(image, { ...stored, value })
  return partitions.get(topicId)?.states.get("0")
}

test("a first copy keeps the source's epoch when a controller of 0.6 has paused it", () => {
  assert.deepEqual(afterOldController({ state: "PAUSED" }), { ...copying, state: "PAUSED" })
})

test("a first copy ends when a controller of 0.6 has stored that it has caught up or starts again", () => {
  for (const caughtUpAtMs of [2000, -1])
    assert.deepEqual(afterOldController({ caughtUpAtMs }), { ...copying, caughtUpAtMs, firstCopyEpoch: -1 })
})
