import assert from "node:assert/strict"
import { test } from "node:test"
import { baselineOf, countLines, excesses } from "./baseline.js"

test("a count fails only above 5 % and the slack", () => {
  const baseline = { Produce: { bytes: 20_000, timers: 0 } }
  assert.deepEqual(excesses({ Produce: { bytes: 21_500, timers: 0.5 } }, baseline), [])
  assert.deepEqual(excesses({ Produce: { bytes: 21_501, timers: 1 } }, baseline), [
    "Produce: 21501 bytes, stored 20000",
    "Produce: 1.0 timers, stored 0",
  ])
})

test("a count that was not measured or not stored is not compared", () => {
  assert.deepEqual(excesses({ Produce: { bytes: 9000 }, Fetch: { bytes: 9000 } }, { Produce: { timers: 1 } }), [])
})

test("the stored counts are rounded, and have no instructions", () => {
  const counts = { Produce: { bytes: 20_000.4, promises: 7.04, instructions: 90_000 } }
  assert.deepEqual(baselineOf(counts), { Produce: { bytes: 20_000, promises: 7 } })
})

test("the table shows the stored counts, and says which counts the machine does not give", () => {
  const [, line] = countLines({ Produce: { bytes: 9000, closures: 3 } }, { Produce: { bytes: 9500 } })
  assert.match(line!, /^Produce +9000 \(9500\) +not available +3\.0 +not available/)
})
