import assert from "node:assert/strict"
import { test } from "node:test"
import { CronRule } from "./cron-rule.js"

function ticks(cron: string, from: string): string {
  const rule = new CronRule(cron, "Europe/Oslo")
  let ms = Date.parse(from)
  return [1, 2, 3].map(() => new Date((ms = rule.after(ms))).toISOString().slice(8, 16)).join(" ")
}

test("when the clocks change, a fixed time has one tick, and an interval keeps its length", () => {
  assert.equal(ticks("30 2,14 * * *", "2027-03-27T20:00Z"), "28T01:00 28T12:30 29T00:30")
  assert.equal(ticks("30 2,14 * * *", "2027-10-30T20:00Z"), "31T00:30 31T13:30 01T01:30")
  assert.equal(ticks("30 * * * *", "2027-10-31T00:00Z"), "31T00:30 31T01:30 31T02:30")
})

test("the last of many missed ticks is found", () => {
  assert.equal(new CronRule("* * * * * *", "UTC").lastUpTo(1e12 + 999, 0), 1e12)
  assert.equal(new CronRule("@daily", "UTC").lastUpTo(10 * 86_400_000, 5), 10 * 86_400_000)
})
