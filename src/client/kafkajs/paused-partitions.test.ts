import assert from "node:assert/strict"
import { test } from "node:test"
import { PausedPartitions } from "./paused-partitions.js"

const pausedOf = (paused: PausedPartitions): number[] => [0, 1, 2].filter((partition) => paused.has("t", partition))

test("single partitions of a paused topic can be resumed and paused again", () => {
  const paused = new PausedPartitions()
  paused.add([{ topic: "t" }])
  paused.remove([{ topic: "t", partitions: [0, 1] }])
  assert.deepEqual(pausedOf(paused), [2])
  paused.add([{ topic: "t", partitions: [1] }])
  assert.deepEqual(pausedOf(paused), [1, 2])
  paused.add([{ topic: "t" }])
  assert.deepEqual(pausedOf(paused), [0, 1, 2])
  paused.remove([{ topic: "t" }])
  assert.deepEqual(pausedOf(paused), [])
})
