import assert from "node:assert/strict"
import { test } from "node:test"
import { parsedTime, timeText } from "./time-patterns.js"

function check(cases: readonly (readonly [text: string, pattern: string, utc?: string])[]): void {
  for (const [text, pattern, utc] of cases)
    assert.equal(parsedTime(text, pattern)?.ms, utc && Date.parse(`${utc}Z`), text)
}

test("adjacent numbers, quotes, the end of a day and optional parts are read as in Java", () =>
  check([
    ["930", "Hmm", "1970-01-01T09:30"],
    ["1930", "Hmm", "1970-01-01T19:30"],
    ["93005", "Hmmss", "1970-01-01T09:30:05"],
    ["5 o'clock", "H 'o''clock'", "1970-01-01T05:00"],
    ["2023-02-28 24:00", "yyyy-MM-dd HH:mm", "2023-03-01T00:00"],
    ["24:01", "HH:mm"],
    ["2024", "yyyy[ HH", "2024-01-01T00:00"],
    ["2024 2025", "yyyy yyyy"],
  ]))

test("a weekday must fit only a complete date", () =>
  check([
    ["Mon Jan 15", "EEE MMM dd", "1970-01-15T00:00"],
    ["Tue Jan 15 2024", "EEE MMM dd yyyy"],
  ]))

test("a short name of a zone has the meaning that Java gives it, or none", () => {
  check([
    ["2024 AST", "yyyy z", "2024-01-01T04:00"],
    ["2024 NST", "yyyy z", "2024-01-01T03:30"],
    ["2024 KST", "yyyy z", "2023-12-31T15:00"],
    ["2024 CTT", "yyyy z"],
    ["2024 EST", "yyyy XXX"],
  ])
  assert.equal(timeText(0, "z", "Asia/Tokyo"), "JST")
})

test("a name or an offset decides which of two equal local times is meant", () =>
  check([
    ["241103 01 PDT", "yyMMdd HH z", "2024-11-03T08:00"],
    ["241103 01 PST", "yyMMdd HH z", "2024-11-03T09:00"],
    ["241103 01-08:00 America/Los_Angeles", "yyMMdd HHXXX VV", "2024-11-03T09:00"],
  ]))

test("an offset keeps its seconds", () => {
  check([["10-01:00:30", "HHXXXXX", "1970-01-01T11:00:30"]])
  assert.equal(timeText(0, "HH:mm:ss XXX ZZZZZ", "Africa/Monrovia"), "23:15:30 -00:44 -00:44:30")
})
