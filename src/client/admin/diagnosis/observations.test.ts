import assert from "node:assert/strict"
import { test } from "node:test"
import type { GroupPartition } from "./types.js"
import { Observations } from "./observations.js"

const at = (committed: number, end: number, memberId: string | null = "a"): GroupPartition[] => [
  {
    topic: "t",
    partition: 0,
    committed,
    end,
    lag: end - committed,
    next: end > committed ? committed : null,
    lagMs: null,
    memberId,
  },
]

test("a member stalls from the first time that it has a lag, until it commits or is replaced", () => {
  const seen = new Observations()
  const steps = [
    at(5, 5),
    at(5, 6),
    at(5, 9),
    at(5, 9),
    at(6, 9),
    at(6, 9),
    at(6, 9, "b"),
    at(6, 9, null),
    at(6, 9, null),
  ]
  assert.deepEqual(
    steps.map((partitions, index) => seen.observe("g", partitions, index * 10).stalledMs[0]),
    [0, 0, 10, 20, 0, 10, 0, 0, 0],
  )
})

test("a trend covers the last minute, and starts again after a long pause or when offsets move back", () => {
  const seen = new Observations()
  const trendAt = (s: number, committed = s) => seen.observe("g", at(committed, 3 * s), s * 1000).trend
  assert.equal(trendAt(0), undefined)
  for (let s = 5; s < 200; s += 5) trendAt(s)
  assert.deepEqual(trendAt(200), { overMs: 60_000, produced: 180, committed: 60, advances: 12 })
  assert.equal(trendAt(205, 0), undefined)
  assert.equal(trendAt(210)?.overMs, 5000)
  assert.equal(trendAt(900), undefined)
})

test("the groups that were not seen for the longest time are forgotten", () => {
  const seen = new Observations()
  const many = Array.from({ length: 70_000 }, (_, partition) => ({ ...at(0, 1)[0]!, partition }))
  for (const group of ["a", "b", "c"]) seen.observe(group, many, 0)
  assert.deepEqual(
    ["c", "a"].map((group) => seen.observe(group, many, 1).trend?.overMs),
    [1, undefined],
  )
})
