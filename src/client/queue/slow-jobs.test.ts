import assert from "node:assert/strict"
import { test } from "node:test"
import { slowJobMs, SlowJobs } from "./slow-jobs.js"

test("a slow job counts while it runs, and for ten times its duration after it", () => {
  const slow = new SlowJobs()
  slow.ended(0, slowJobMs)
  assert.deepEqual(
    [slow.existAt(slowJobMs), slow.existAt(900, 900 - slowJobMs), slow.existAt(1000, 900)],
    [false, false, true],
  )
  slow.ended(900, 1000)
  slow.ended(1000, 1030)
  assert.deepEqual([slow.existAt(1999), slow.existAt(2000)], [true, false])
})
