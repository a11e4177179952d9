import assert from "node:assert/strict"
import { test } from "node:test"
import { NodeTimers } from "../env/node/timers.js"
import { WorkSlices } from "./work-slices.js"

test("other work can run during long work", async () => {
  let others = 0
  let isOver = false
  const other = () => {
    others++
    if (!isOver) setImmediate(other)
  }
  other()
  const slices = new WorkSlices(new NodeTimers())
  for (let step = 0; step < 10_000; step++) await slices.next()
  isOver = true
  assert.ok(others >= 50, `${others} times`)
})
