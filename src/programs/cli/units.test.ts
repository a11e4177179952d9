import assert from "node:assert/strict"
import { test } from "node:test"
import { durationMs } from "../../client/options/duration.js"
import { typedValue } from "../../services/console/shared/setting-values.js"
import { typedTime } from "../../services/console/shared/typed-time.js"
import { UsageError } from "../command/errors.js"
import {
  parseByteRate,
  parseCapacity,
  parseDuration,
  parsePartitions,
  parsePercent,
  parseRate,
  parseSetting,
  parseSize,
  settingValue,
  wholeNumber,
  within,
} from "./units.js"
import { parseTime } from "./position.js"

const refused = (parse: (text: string) => unknown, ...texts: string[]) => {
  for (const text of texts)
    assert.throws(
      () => parse(text),
      (error: Error) => error instanceof UsageError && error.message.includes(text),
      text,
    )
}

test("a size has a decimal unit, a binary unit or none", () => {
  assert.deepEqual(
    ["100", "64KiB", "2GiB", "10MB", "1.5k", "3 b"].map(parseSize),
    [100, 65_536, 2_147_483_648, 10_000_000, 1536, 3],
  )
  refused(parseSize, "many", "10 parsecs", "10constructor", "-1KiB", "")
})

test("a duration needs a unit and can combine several", () => {
  assert.deepEqual(
    ["500ms", "10s", "5m", "1h30m", "7d", "0.5s"].map(parseDuration),
    [500, 10_000, 300_000, 5_400_000, 604_800_000, 500],
  )
  refused(parseDuration, "10", "ten seconds", "5m and more", "")
})

test("a rate is per second or, with /m, per minute", () => {
  assert.deepEqual(["100", "100/s", "5k/s", "1.5m/s", "120/m"].map(parseRate), [100, 100, 5000, 1_500_000, 2])
  refused(parseRate, "0", "fast", "5/h")
})

test("a time is a date, milliseconds since 1970, or a duration before now", () => {
  const nowMs = Date.UTC(2026, 0, 31, 12)
  assert.equal(parseTime("2026-01-31T10:00:00Z", nowMs), Date.UTC(2026, 0, 31, 10))
  assert.equal(parseTime("1767225600000", nowMs), 1_767_225_600_000)
  assert.equal(parseTime("2h", nowMs), nowMs - 7_200_000)
  assert.equal(parseTime("-2h", nowMs), nowMs - 7_200_000)
  refused((text) => parseTime(text, nowMs), "yesterday", "12", "2026-13-01")
})

test("a setting is split at the first =, and sizes and durations may have units", () => {
  assert.deepEqual(parseSetting("a.b=c=d"), ["a.b", "c=d"])
  refused(parseSetting, "nothing", "=value")
  assert.equal(settingValue("retention.ms", "7d"), "604800000")
  assert.equal(settingValue("segment.bytes", "64MiB"), "67108864")
  assert.equal(settingValue("retention.ms", "-1"), "-1")
  assert.equal(settingValue("cleanup.policy", "10m"), "10m")
})

test("partitions are numbers and ranges, and duplicates are removed", () => {
  assert.deepEqual(["0", "0,3", "2-4,3", "7-7"].map(parsePartitions), [[0], [0, 3], [2, 3, 4], [7]])
  refused(parsePartitions, "all", "4-2", "1,,2", "-1")
})

test("the error for a number out of range contains the range", () => {
  assert.equal(wholeNumber("--count", 1, 5)("5"), 5)
  assert.throws(() => wholeNumber("--count", 1, 5)("6"), /--count 6: write a whole number from 1 to 5/)
  refused(wholeNumber("--count", 1, 5), "0", "1.5", "one")
})

test("times and durations have the formats of Kafka's tools, and a time without a zone is UTC", () => {
  const nowMs = Date.UTC(2026, 1, 1)
  const ten = Date.UTC(2026, 0, 31, 10)
  for (const text of [
    "2026-01-31T10:00:00.000",
    "2026-01-31T10:00:00",
    "2026-01-31T10:00",
    "2026-01-31 10:00:00",
    "2026-01-31T10:00:00.000Z",
    "2026-01-31T11:00:00.000+01:00",
    "2026-01-31T11:00:00.000+0100",
    "2026-01-31T05:00:00.000-05",
  ])
    assert.equal(parseTime(text, nowMs), ten, text)
  assert.equal(parseTime("2026-01-31", nowMs), Date.UTC(2026, 0, 31))
  assert.equal(parseTime("2026-01-31T10:00:00.123456", nowMs), ten + 123)
  refused((text) => parseTime(text, nowMs), "2026-02-30", "2026-01-31T25:00:00", "31/01/2026", "2026-01-31T10:00 CET")
  assert.deepEqual(["P1D", "PT1H30M", "pt1h", "PT0.5S", "+PT1M"].map(parseDuration), [864e5, 54e5, 36e5, 500, 6e4])
  assert.equal(parseTime("PT1H", nowMs), nowMs - 3_600_000)
  refused(parseDuration, "P", "PT", "P1Y", "-PT1H")
})

test("a capacity needs a complete unit", () => {
  assert.deepEqual(["1.5TB", "48 tb", "2TiB", "1PB"].map(parseCapacity), [1.5e12, 48e12, 2 ** 41, 1e15])
  refused(parseCapacity, "48", "48T", "48 g", "48TB/s", "-1TB")
})

test("a data rate is in bytes or bits, per second, minute, hour or day", () => {
  const rates = {
    "1GB/s": 1e9,
    "1 GiB/s": 2 ** 30,
    "500MB/s": 5e8,
    "0.5 MBps": 5e5,
    "10Gbit/s": 1.25e9,
    "10Gbps": 1.25e9,
    "6MB/min": 1e5,
    "864GB/day": 1e7,
  }
  for (const [text, rate] of Object.entries(rates)) assert.equal(parseByteRate(text), rate, text)
  refused(parseByteRate, "1", "1GB", "1G/s", "1GB/m", "1GB/constructor", "-1GB/s", "1,5GB/s", "")
})

test("a data rate that can mean bits or bytes is refused with both spellings", () => {
  assert.throws(() => parseByteRate("10Gb/s"), /write 10Gbit\/s or 10GB\/s/)
  assert.throws(() => parseByteRate("10gb/s"), /write 10Gbit\/s or 10GB\/s/)
})

test("a percentage is a whole number", () => {
  assert.deepEqual(["25%", "25", "0 %"].map(parsePercent), [0.25, 0.25, 0])
  refused(parsePercent, "0.25", "-5%", "half")
})

test("a parser with limits accepts the limits, and names the option in every error", () => {
  const parse = within("--disk", parseSize, "1KB", "1MB")
  assert.deepEqual(["1KB", "1MB"].map(parse), [1e3, 1e6])
  for (const text of ["999", "2MB", "9".repeat(400)])
    assert.throws(() => parse(text), { message: `--disk ${text}: write a value from 1KB to 1MB` })
  assert.throws(() => parse("many"), { name: "UsageError", message: /^--disk many is not a size/ })
})

test("options, settings, times, the console and the client accept the same durations", () => {
  const nowMs = 1e12
  const cases = { "1w": 6048e5, "8 days": 6912e5, "1h 30m": 54e5, PT1H: 36e5, "1 Hour, 5 sec": 3605e3, "250 ms": 250 }
  for (const [text, ms] of Object.entries(cases)) {
    const results = [
      parseDuration(text),
      Number(settingValue("retention.ms", text)),
      Number(typedValue("retention.ms", text)),
      nowMs - parseTime(text, nowMs),
      nowMs - typedTime(text, nowMs)!,
      durationMs(text),
    ]
    assert.deepEqual(new Set(results), new Set([ms]), text)
  }
})

test("a retention that can mean months is refused", () => {
  refused((text) => settingValue("retention.ms", text), "1M", "3 months", "P1M")
  assert.equal(Number(settingValue("retention.ms", "0.4ms")), 0.4, "a fraction is not rounded to 0")
})

test("a time in seconds or microseconds is refused", () => {
  assert.throws(() => parseTime("1767225600", 0), /looks like seconds/)
  assert.throws(() => parseTime("1767225600000000", 0), /looks like microseconds/)
})
