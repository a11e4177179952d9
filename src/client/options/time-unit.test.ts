import assert from "node:assert/strict"
import { test } from "node:test"
import { problemOfTimeUnit } from "./time-unit.js"

test("a time from 10^9 to 10^10 or above 10^14 is refused with its likely unit", () => {
  for (const time of [0, 1e9 - 1, 1e10 + 1, 1.8e12, 1e14]) assert.equal(problemOfTimeUnit("from", time), undefined)
  for (const time of [1e9, 1e10]) assert.match(problemOfTimeUnit("from", time)!, /^from: \d+ looks like seconds/)
  for (const time of [1e14 + 1, 1.8e18]) assert.match(problemOfTimeUnit("from", time)!, /looks like microseconds/)
})
