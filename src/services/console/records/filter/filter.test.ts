import assert from "node:assert/strict"
import { test } from "node:test"
import type { Decoder } from "../decoder.js"
import { query } from "../fixtures/records-world.js"
import type { Failure } from "../schemas.js"
import { filterOf } from "./filter.js"

const withoutSchemas = { formats: { key: "auto", value: "auto" }, withSchema: () => undefined } as unknown as Decoder
const order = `{"id": 9007199254740993, "total": 12.5, "note": null, "text": "1 9007199254740993", "long": "77",
  "lines": [{"sku": "tea"}, {}], "constructor": 1}`

function result(where: string, value = order): boolean | string {
  const headers = ["a", "b"].map((text) => ({ key: "__proto__", value: Buffer.from(text) }))
  const record = { topic: "t", partition: 2, offset: 5n, timestamp: 1000, key: Buffer.from("42"), headers }
  const found = filterOf({ ...query, where }, withoutSchemas)!({ ...record, value: Buffer.from(value) })
  return typeof found === "boolean" ? found : (found as Failure).reason
}

test("expressions have the results of CEL, with one type of numbers", () => {
  const holding = [
    "value.id == 9007199254740993 && value.id != 9007199254740992 && value.id % 2 == 1",
    "value.total * 2 - 1 == 24 && -value.total < 0 && 1 + 2 * 3 == 7",
    "key == 42 && key == '42' && key.startsWith('4') && value.long > 8 && keyAsText in ['1', '42']",
    "value.note == null && has(value.note) && !has(value.a.b) && !has(value.toString) && value.constructor == 1",
    'value.lines.exists(l, l.sku == "tea") && !value.lines.all(l, has(l.sku)) && size(value.lines) == 2',
    'value.lines[0]["sku"].upperAscii().endsWith("EA") && value.text == "1 9007199254740993"',
    'headers["__proto__"] == "b" && "__proto__" in headers && !("constructor" in headers)',
    'record.partition == 2 && offset >= 5 && timestamp == timestamp("1970-01-01T00:00:01Z")',
    String.raw`valueAsText.matches(r"(?i)TOTAL\W+12") && valueAsText.contains("\"tea\"")`,
    "(value.missing || true) && !(value.missing && false) && (offset > 9 ? false : true)",
  ]
  for (const where of holding) assert.deepEqual([where, result(where), result(`!(${where})`)], [where, true, false])
})

test("an expression without a result has the reason", () => {
  assert.equal(result("value.missing == 1"), "there is no field missing")
  assert.equal(result("value.a == 1", "plain"), "a text has no field a")
  assert.equal(result("value.lines > 1"), "> cannot be used with a list and a number")
  assert.equal(result("value.total"), "a condition is a number, not true or false")
  assert.equal(result("value.id % 0 == 1"), "the result is not a number")
})

test("an error in an expression says where and what", () => {
  const errors = {
    "value.a = 1": "at character 9: write == instead of =",
    "valeu.a == 1": "at character 1: valeu is unknown; write value",
    "key.startWith('a')": "at character 5: startWith is unknown; write startsWith",
    "key == 'a": "at character 8: the text has no closing '",
    "(key == 1": "at character 10: ) is missing",
    "key == ": "at character 8: a value is missing",
    "key key": "at character 5: an operator is expected, not key",
    "key.contains()": "at character 5: write it as x.contains(y)",
    "key.matches('(')": "at character 13: error parsing regexp",
    "key.matches('(a{99}){99}')": "at character 13: the regular expression is too large",
    ["(".repeat(60)]: "at character 51: it has more than 50 levels",
  }
  for (const [where, message] of Object.entries(errors))
    assert.throws(
      () => result(where),
      (error: Error) => error.message.includes(message),
      where,
    )
})

test("the work for one record is limited", () => {
  const list = JSON.stringify(Array(1000).fill(1))
  assert.match(
    `${result("value.all(a, value.all(b, value.all(c, value.all(d, true))))", list)}`,
    /more than 1000000 steps/,
  )
  assert.equal(result('value.matches("^(a+)+$")', `${"a".repeat(5000)}!`), false)
})

test("decimals and times are compared by their exact values", () => {
  const value = '{"a":12345678901234567.89,"b":0.10,"at":"2026-01-31T10:00:00.000001Z","time":"10:00:00.000"}'
  const holding = [
    "value.a > 12345678901234567.88 && value.a == 12345678901234567.890 && value.a % 1 == 0.89 && value.b + 0.2 == 0.3",
    'value.at > "2026-01-31T11:00:00+01:00" && value.at > timestamp("2026-01-31T10:00:00Z") && value.at < "2026-02"',
    'value.time == "10:00" && !has(value.a.scale)',
  ]
  for (const where of holding) assert.equal(result(where, value), true, where)
})

test("a time is never compared by its characters with one that is written in another way", () => {
  const value = '{"at":"2027-01-03T12:30:00+01:00","local":"2027-01-03T12:30"}'
  for (const test of ['> "2027-01-03 23:00"', '== "2027-01-03 12:30"', '!= "2027-01-03 12:30"', "in [value.local]"])
    assert.match(`${result(`value.at ${test}`, value)}`, /only one of the two times has a zone/)
  for (const text of ["2027-01-03 9:00", "23:00", "03.01.2027"])
    assert.match(`${result(`value.at > "${text}"`, value)}`, /a time is compared with a text/)
  assert.equal(result('value.at < "2027-01-03 23:00+01:00" && value.local < "2027-01-03 23:00"', value), true)
  for (const where of ['timestamp > timestamp("2027-01-06 12:00")', 'timestamp != "2027-01-06 12:00"'])
    assert.throws(() => result(where), /needs its zone/)
})

test("a text is found in each form in which the pages show a record", () => {
  const has = (contains: string, value: string | Buffer) => {
    const headers = [{ key: "trace", value: Buffer.of(0, 255) }]
    const record = { topic: "t", partition: 0, offset: 0n, timestamp: 0, key: null, headers, value: Buffer.from(value) }
    return filterOf({ ...query, contains }, withoutSchemas)!(record)
  }
  const python = String.raw`{"customer": "Bj\u00f6rn", "url": "http:\/\/a"}`
  const found: [string, string | Buffer][] = [
    ["Björn", python],
    [String.raw`Bj\u00f6rn`, python],
    ["http://a", python],
    ['"status":"failed"', '{"status": "failed"}'],
    ['"status": "failed"', '{"status":"failed"}'],
    ["de ad", Buffer.of(1, 0xde, 0xad)],
    ["a␊b", "a\nb"],
    ["trace=0x00ff", ""],
  ]
  for (const [text, value] of found) assert.equal(has(text, value), true, text)
  const missing = [
    ["Björn", String.raw`Bj\u00f6rn`],
    ["a,b", '{"x": "a, b"}'],
    ["61", "a"],
  ] as const
  for (const [text, value] of missing) assert.equal(has(text, value), false, text)
  assert.equal(result('valueAsText.contains("Björn")', python), true)
})
