import assert from "node:assert/strict"
import { test } from "node:test"
import { Decimal } from "./decimal.js"
import { parseJson, printJson, writtenNumber } from "./json.js"
import { CalendarDate, TimeOfDay, Timestamp } from "./times.js"

test("decimals calculate exactly, and round only on request", () => {
  assert.equal(`${Decimal.from(0.1).plus("0.20").times(3n).minus(1)}`, "-0.10")
  const roundings = ["halfUp", "down", "floor", "ceiling"] as const
  assert.equal(roundings.map((each) => Decimal.from(1).dividedBy(-8, 2, each)).join(), "-0.13,-0.12,-0.13,-0.12")
  assert.equal(Decimal.from("9.99").withScale(1), undefined)
  assert.equal(Decimal.from("1e2").compare("100.00"), 0)
  assert.throws(() => Number(Decimal.from(1)), /toNumber/)
  for (const text of ["", ".", "1,5", "NaN", "1e999999999"]) assert.equal(Decimal.parse(text), undefined)
})

test("times have the texts of ISO 8601, in the whole range of 64 bits", () => {
  for (const ms of [-1, 0, 951_782_400_000, -62_200_000_000_000, 8.64e15])
    assert.equal(`${Timestamp.fromMs(ms)}`, new Date(ms).toISOString())
  assert.deepEqual(Timestamp.parse("+292278994-08-17T07:12:55.807Z"), Timestamp.fromMs(2n ** 63n - 1n))
  assert.equal(Timestamp.parse("1970-01-01T05:29:59.999999999+05:30")?.nanos, -1n)
  assert.equal(new Timestamp(-1n).ms, -1)
  assert.equal(CalendarDate.parse("2100-02-29") ?? TimeOfDay.parse("24:01"), undefined)
})

test("JSON keeps the value of each number, and on request its zeros", () => {
  const text = '[10.50,9007199254740993,1.123456789012345678,"0",0.1]'
  assert.deepEqual(parseJson(text), [10.5, 9007199254740993n, Decimal.from("1.123456789012345678"), "0", 0.1])
  assert.deepEqual(parseJson("-1e-400"), new Decimal(-1n, 400))
  assert.equal(printJson(parseJson(text, writtenNumber)), text)
})

test("typed values are exact text in JSON, and become numbers and dates only on request", () => {
  const price = Decimal.from("9.50")
  const at = Timestamp.parse("2026-01-31T10:00:00.123456Z")!
  assert.deepEqual([price.toJSON(), price.negated().trimmed().toJSON(), price.toNumber()], ["9.50", "-9.5", 9.5])
  assert.throws(() => price.valueOf())
  assert.deepEqual([at.toJSON(), at.toDate()], ["2026-01-31T10:00:00.123456Z", new Date("2026-01-31T10:00:00.123Z")])
})
