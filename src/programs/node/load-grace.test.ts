import assert from "node:assert/strict"
import { test } from "node:test"
import { graceMsMax } from "../../core/base/thresholds.js"
import { LoadGrace, takeOverMs, warmUpGraceMs, warmUpMs } from "./load-grace.js"

test("a broker has a grace while it warms up, takes over or is busy, and none when it has been idle for a while", () => {
  let [nowMs, bytes] = [0, 0]
  const grace = new LoadGrace({ monotonicMs: () => nowMs, wallMs: () => nowMs }, () => bytes)
  const after = (ms: number, megabytes: number): number => {
    nowMs += ms
    bytes += megabytes * 1e6
    return grace.measure()
  }
  assert.equal(after(2 * warmUpMs, 0), warmUpGraceMs)
  grace.onServing()
  const quarters = [1, 2, 3, 4].map(() => after(warmUpMs / 4, 0) / warmUpGraceMs)
  assert.deepEqual(quarters, [1, 1, 0.5, 0])
  assert.deepEqual([after(500, 10), after(500, 500)], [160, graceMsMax])
  assert.ok(after(1000, 0) > graceMsMax / 2)
  assert.equal(after(30_000, 0), 0)
  assert.deepEqual([grace.measure(nowMs - takeOverMs + 1), grace.measure(nowMs - takeOverMs)], [graceMsMax, 0])
})
