import assert from "node:assert/strict"
import { test } from "node:test"
import { Decimal } from "../core/schema/typed/decimal.js"
import { CalendarDate, TimeOfDay, Timestamp } from "../core/schema/typed/times.js"
import * as fc from "fast-check"
import { defaultCodec } from "./default-codec.js"

const { encode, decode } = defaultCodec.binary

test("the default codec returns every supported value as it was", async () => {
  const values = fc.anything({ withBigInt: true, withDate: true, withMap: true, withSet: true, stringUnit: "grapheme" })
  // JSON has no -0 and no property that is undefined.
  const comparable = (value: unknown) =>
    JSON.stringify(value, (_, part) =>
      part instanceof Map || part instanceof Set
        ? [part.constructor.name, ...part]
        : typeof part === "bigint"
          ? `${part}n`
          : part,
    )
  await fc.assert(
    fc.property(values, (value) => comparable(decode(encode(value))) === comparable(value)),
    { seed: 1, numRuns: 500 },
  )
  const mixed = { at: new Date(5), $: { $: "Date" }, bytes: Buffer.of(255), none: Number.NaN, ["__proto__"]: [1n] }
  assert.deepEqual(decode(encode(mixed)), mixed)
})

test("the default codec writes a string as UTF-8, and refuses what it could not restore", () => {
  assert.deepEqual(defaultCodec.encode("ÿ1"), Buffer.from("ÿ1"))
  const cycle: unknown[] = []
  cycle.push(cycle)
  assert.throws(() => encode(cycle), /contains itself/)
  assert.throws(() => encode({ at: new URL("http://host") }), /class URL cannot be stored without a codec/)
  assert.throws(() => encode([() => {}]), /a function cannot be stored/)
})

test("the default codec keeps the digits of decimals and times", () => {
  const times = [new CalendarDate(-1), new TimeOfDay(1000n, 6), new Timestamp(2n ** 62n + 1n, 9, true)]
  const value = { price: Decimal.from("12345678901234567890.10"), times }
  assert.deepEqual(decode(encode(value)), value)
})

test("the default codec does not return other bytes as text", () => {
  assert.throws(() => decode("\0\0\0\0\x07\xc8\x01"), /has not written these bytes/)
  assert.equal(decode(encode("\ufffd")), "\ufffd")
})
