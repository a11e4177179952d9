import assert from "node:assert/strict"
import { test } from "node:test"
import { rowsOf } from "./fixtures/run-sql.js"
import type { Value } from "./values.js"

const record = {
  n: 10,
  list: [3, null, 1, 3],
  stock: { tea: 2, rice: 5 },
  url: "https://me@Shop.example:443/a%20b?q=x%26y#top",
}
const resultOf = async (expression: string): Promise<Value> =>
  (await rowsOf(`SELECT ${expression} FROM t EMIT CHANGES`, [["t", "k", record]]))[0]![0]!

async function check(cases: Readonly<Record<string, Value>>): Promise<void> {
  for (const [expression, expected] of Object.entries(cases))
    assert.deepEqual(await resultOf(expression), expected, expression)
}

test("a distance is measured on the sphere", () =>
  check({
    "ROUND(GEO_DISTANCE(0, 0, 90, 0))": 10_008,
    "ROUND(GEO_DISTANCE(0, 179.5, 0, -179.5, 'miles'))": 69,
    "DEGREES(ACOS(-1)) + LOG(2, 8)": 183,
    "COT(0)": Number.POSITIVE_INFINITY,
  }))

test("a time is read only if it fits its pattern and exists", () =>
  check({
    "PARSE_TIMESTAMP('3 feb 24 12:05 AM', 'd MMM yy hh:mm a')": Date.parse("2024-02-03T00:05Z"),
    "PARSE_TIMESTAMP('20240203+05:30', 'yyyyMMdd[ HH]XXX')": Date.parse("2024-02-02T18:30Z"),
    "TRY(PARSE_TIMESTAMP('2023-02-29', 'yyyy-MM-dd'))": null,
    "TRY(PARSE_TIMESTAMP('2023-02-01 x', 'yyyy-MM-dd'))": null,
    "CAST(PARSE_DATE('0050/032', 'yyyy/DDD') AS STRING)": "0050-02-01",
    "CAST(PARSE_TIME('7.30.5', 'H.m.s') AS STRING)": "07:30:05",
    "FORMAT_DATE(FROM_DAYS(-1), 'EEEE, d MMMM')": "Wednesday, 31 December",
  }))

test("a local time at a change of the clocks has the earlier offset", () =>
  check({
    "PARSE_TIMESTAMP('24-03-31 02', 'yy-MM-dd HH', 'Europe/Rome')": Date.parse("2024-03-31T01:00Z"),
    "PARSE_TIMESTAMP('24-03-31 04', 'yy-MM-dd HH', 'Europe/Rome')": Date.parse("2024-03-31T02:00Z"),
    "CONVERT_TZ('2024-10-27T02:00', 'Europe/Rome', '-01:00')": Date.parse("2024-10-26T23:00Z"),
    "FORMAT_TIMESTAMP('2024-07-01', 'HH z XXX', 'Europe/Rome')": "02 CEST +02:00",
  }))

test("functions keep all digits of times and numbers", () =>
  check({
    "FORMAT_TIMESTAMP(TIMESTAMPADD(SECONDS, 2, CAST('1969-01-01T00:00:01.123456' AS TIMESTAMP(6))), 's.SSSSSS')":
      "3.123456",
    "CAST(TIMESUB(HOURS, 2, '01:00') AS STRING)": "23:00",
    "UNIX_DATE(DATEADD(DAYS, n, '1970-01-03'))": 12,
    "GENERATE_SERIES(9007199254740995, 9007199254740992, -2)": [9007199254740995n, 9007199254740993n],
    "BIGINT_FROM_BYTES(TO_BYTES('ffffffffffffff7f', 'hex'), 'LITTLE_ENDIAN')": 2n ** 63n - 1n,
    "JSON_CONCAT('[2.50]', '9007199254740993')": "[2.50,9007199254740993]",
    "CAST(REDUCE(ARRAY[0.1, 0.1, 0.1], 1, (s, x) => s * x) AS STRING)": "0.001",
  }))

test("functions of texts also take bytes that are no UTF-8", () =>
  check({
    "FROM_BYTES(LPAD(SUBSTRING(TO_BYTES('80fffe', 'hex'), 2), 3, TO_BYTES('c3', 'hex')), 'hex')": "C3FFFE",
    "TRY(TO_BYTES('fg', 'hex'))": null,
    "TRY(INT_FROM_BYTES(TO_BYTES('abcde', 'ascii')))": null,
    "ENCODE('é', 'utf8', 'hex')": "c3a9",
  }))

test("NULL is an item of an array like others, and is sorted last", () =>
  check({
    "ARRAY_SORT(list, 'DESC')": [3, 3, 1, null],
    "ARRAY_EXCEPT(list, ARRAY[1.0])": [3, null],
    "ARRAY_UNION(list, ARRAY[4])": [3, null, 1, 4],
    "ARRAY_REMOVE(list, NULL)": [3, 1, 3],
    "SLICE(list, 2, 3)": [null, 1],
    "ENTRIES(MAP_UNION(stock, AS_MAP(ARRAY['rice'], ARRAY[3])), TRUE)[1]": { K: "rice", V: 3 },
  }))

test("texts are split into their parts as they are written", () =>
  check({
    "URL_EXTRACT_HOST(url) || URL_EXTRACT_PORT(url) || URL_EXTRACT_PATH(url)": "Shop.example443/a b",
    "URL_EXTRACT_PARAMETER(url, 'q')": "x&y",
    "SPLIT_TO_MAP('a=1;b;c=', ';', '=')": { a: "1", c: "" },
    "REGEXP_SPLIT_TO_ARRAY('a12b3', '[0-9]+')": ["a", "b", ""],
    "MASK_KEEP_RIGHT('Ab 1234', 2)": "Xx-nn34",
    "IS_JSON_STRING('{')": false,
  }))

test("a lambda function sees columns and outer variables, unless its own hide them", () =>
  check({
    "TRANSFORM(list, x => x + n)": [13, null, 11, 13],
    "TRANSFORM(ARRAY[1, 2], n => REDUCE(stock, t.n, (s, k, v) => s + v * n))": [17, 24],
    "TRANSFORM(ARRAY[1], x => TRANSFORM(ARRAY[5], x => x)[1] + x)": [6],
    "FILTER(stock, (k, v) => v > 2)": { rice: 5 },
    "TRY(TRANSFORM(stock, (k, v) => 'same', (k, v) => v))": null,
    "REDUCE(missing, 4, (s, x) => s + x)": 4,
  }))

test("a record fails if a function would exceed its limit", async () => {
  const cases: Record<string, RegExp> = {
    "GENERATE_SERIES(1, 9000000000000)": /100000 items/,
    "CUBE_EXPLODE(GENERATE_SERIES(1, 40))": /100000 items/,
    "REDUCE(GENERATE_SERIES(1, 60), list, (s, x) => ARRAY[s, s])": /steps/,
    "REDUCE(GENERATE_SERIES(1, 200), list, (s, x) => ARRAY[s])": /100 levels/,
    "TRANSFORM(GENERATE_SERIES(1, 9999), x => LEN(LPAD('', 9000000, 'a')))": /steps/,
  }
  for (const [expression, reason] of Object.entries(cases)) await assert.rejects(resultOf(expression), reason)
})
