import assert from "node:assert/strict"
import { test } from "node:test"
import { durationText } from "../../../core/base/format.js"
import { durationWords, typedValue } from "./setting-values.js"
import { typedTime } from "./typed-time.js"

process.env.TZ = "Europe/Prague"
const nowMs = Date.parse("2026-01-31T23:30:00Z")
const utc = (text: string) => new Date(typedTime(text, nowMs)!).toISOString()

test("times of logs, of today, before now and since 1970 are read in the local zone", () => {
  const cases = {
    " 2026-01-31 10:00 ": "2026-01-31T09:00:00.000Z",
    "2026-07-01": "2026-06-30T22:00:00.000Z",
    "2026-01-31 10:00:57,888": "2026-01-31T09:00:57.888Z",
    "2026-01-31T10:00:00-0500": "2026-01-31T15:00:00.000Z",
    "0:18": "2026-01-31T23:18:00.000Z",
    "90 min ago": "2026-01-31T22:00:00.000Z",
    "1769853600": "2026-01-31T10:00:00.000Z",
    "1769853600001": "2026-01-31T10:00:00.001Z",
  }
  assert.deepEqual(Object.keys(cases).map(utc), Object.values(cases))
})

test("a time that does not exist is refused", () => {
  for (const text of ["", "Z", "2026-11-31 10:00", "2026-02-29", "2026-13-01", "25:00", "10:60", "1960-01-01", "soon"])
    assert.equal(typedTime(text, nowMs), undefined, text)
})

test("long durations have two whole units, and a setting accepts them as they are shown", () => {
  const all = [1500, 68_400, 3_599_900, 5_400_000, 604_800_000, -90_000]
  assert.deepEqual(all.map(durationText), ["1.5 s", "1 min 8 s", "1 h", "1 h 30 min", "7 d", "-1 min 30 s"])
  for (const [text, ms] of Object.entries({ "1 h 30 min": "5400000", "7 days": "604800000", "5 minutes": "300000" }))
    assert.equal(typedValue("retention.ms", text), ms)
})

test("a duration needs a unit, unless it means the same in every unit", () => {
  for (const text of ["30", " 30 ", "+30", "1e3", "1.5", "", "1M", "0.5ms", "1h30"])
    for (const name of ["retention.ms", "log.roll.hours"]) assert.equal(typedValue(name, text), undefined, text)
  for (const text of ["0", "-1", "-2", "9223372036854775807"]) assert.equal(typedValue("segment.ms", text), text)
  const hours = ["2w", "1y", "90min"].map((text) => typedValue("log.retention.hours", text))
  assert.deepEqual(hours, ["336", "8760", undefined])
})

test("a duration in words is exact", () => {
  assert.deepEqual([30, 129_600_000].map(durationWords), ["30 milliseconds", "1 day 12 hours"])
  for (const ms of [0, 90_061_001, 315_360_000_000]) assert.equal(typedValue("flush.ms", durationWords(ms)), `${ms}`)
})
