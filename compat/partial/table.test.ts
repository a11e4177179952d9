import assert from "node:assert/strict"
import { test } from "node:test"
import { judge, type Measured } from "./table.js"

const run = (gapMs: number, changes: Partial<Measured> = {}): Measured => ({
  gapsMs: { writers: 0, readers: gapMs, jobs: 0, transactions: 9_000, commits: 9_000, http: 9_000 },
  ...{ healthyWriteMs: 10, lateWriteMs: 20, inSyncMs: 30_000, health: "no", readiness: "200 200 200" },
  ...{ oneJobMs: 5_000, removed: [], acknowledged: 1, notes: [], violations: [] },
  ...changes,
})

test("the median gap must meet the target of its row", () => {
  assert.deepEqual(judge("vanish", [run(2_000), run(9_000), run(100)], 1).misses, [])
  assert.deepEqual(judge("vanish", [run(3_000)], 1).misses, ["readers wait 3.0 s"])
  assert.deepEqual(judge("vanish@c", [run(3_000)], 1).misses, [])
  assert.deepEqual(judge("no-clients", [run(9_000)], 1).misses, [])
})

test("a single job may wait for the gap and for its lock, and no longer", () => {
  assert.deepEqual(judge("vanish", [run(0, { oneJobMs: 5_100 })], 1).misses, ["one job waits 5.1 s"])
})

test("slow writes and a late return miss their targets", () => {
  const { misses } = judge("cut", [run(0, { lateWriteMs: 21, inSyncMs: 31_000 })], 1)
  assert.deepEqual(misses, ["writes take 2.1 times as long", "not in sync for 31.0 s"])
})

test("a false alarm, a violation or a failure in one run fails the row", () => {
  for (const bad of [run(0, { removed: [2] }), run(0, { violations: ["lost"] }), { failure: "hangs" }])
    assert.equal(judge("flood", [run(0), run(0), bad], 1).misses.length, 1)
})
