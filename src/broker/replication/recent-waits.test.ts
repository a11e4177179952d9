import assert from "node:assert/strict"
import { test } from "node:test"
import { RecentWaits, recentMs, rememberedMs } from "./recent-waits.js"

test("the length is that of the shortest among the longest waits that fill the time", () => {
  const waits = new RecentWaits()
  waits.add(500, 400)
  assert.equal(waits.lengthMs(500, 600), 0)
  waits.add(1000, 200)
  waits.add(1500, 100)
  assert.deepEqual([waits.lengthMs(1500, 400), waits.lengthMs(1500, 600), waits.lengthMs(1500, 700)], [400, 200, 100])
})

test("waits at the same time count once, and old ones not at all", () => {
  const waits = new RecentWaits()
  for (let partition = 0; partition < 10; partition++) waits.add(1000, 300)
  assert.deepEqual([waits.lengthMs(1000, 300), waits.lengthMs(1000, 400)], [300, 0])
  assert.deepEqual([waits.lengthMs(900 + recentMs, 300), waits.lengthMs(900 + recentMs, 300, rememberedMs)], [0, 300])
  assert.equal(waits.lengthMs(900 + rememberedMs, 300, rememberedMs), 0)
})
