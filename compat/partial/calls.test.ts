import assert from "node:assert/strict"
import { test } from "node:test"
import { Calls } from "./calls.js"

/** Each lane is a list of the times at which its calls begin and end. */
function callsAt(nowMs: number, ...lanes: [number, number?][][]): Calls {
  let timeMs = 0
  const calls = new Calls(() => timeMs)
  for (const [lane, times] of lanes.entries())
    for (const [beganMs, endedMs] of times) {
      timeMs = beganMs
      const end = calls.begin("jobs", lane)
      timeMs = endedMs ?? nowMs
      if (endedMs !== undefined) end()
    }
  timeMs = nowMs
  return calls
}

test("a pause of the application is no gap", () => {
  assert.equal(
    callsAt(9_000, [
      [0, 10],
      [8_000, 8_020],
    ]).longestGapMs("jobs", 0),
    20,
  )
})

test("a call that is left behind is a gap, although later ones end", () => {
  assert.equal(
    callsAt(9_000, [
      [0, 5_000],
      [100, 110],
      [200, 210],
    ]).longestGapMs("jobs", 0),
    5_000,
  )
})

test("a call that has not ended waits until now", () => {
  const calls = callsAt(9_000, [[0, 10]], [[1_000]])
  assert.equal(calls.longestGapMs("jobs", 0), 8_000)
  assert.deepEqual(calls.waitingSince(1_001), ["jobs"])
})

test("the median is that of the slowest lane", () => {
  assert.equal(callsAt(9_000, [[0, 10]], [[0, 10]], [[0, 700]]).medianMs("jobs", 0, 100), 700)
})

test("a standstill lasts while any call waits, and ends with the end of any call", () => {
  const calls = callsAt(9_000, [
    [0, 3_000],
    [100, 700],
    [1_900, 2_000],
    [8_000, 8_020],
  ])
  assert.equal(calls.longestStandstillMs("jobs", 0), 1_300)
  assert.equal(calls.longestStandstillMs("jobs", 1_500), 1_000)
})
