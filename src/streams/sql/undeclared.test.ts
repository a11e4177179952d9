import assert from "node:assert/strict"
import { test } from "node:test"
import { type Input, rowsOf } from "./fixtures/run-sql.js"
import { jsonText } from "./json.js"
import type { Value } from "./values.js"

const record = {
  net: "9.99",
  tax: "1.90",
  credit: "100.00",
  long: "9007199254740993",
  longer: "9007199254740992.5",
  comma: "12,50",
  first: "Ada",
  last: "Lovelace",
  none: null,
  ms: Date.UTC(2026, 0, 31, 10),
  digits: String(Date.UTC(2026, 0, 31, 10)),
  seconds: Date.UTC(2026, 0, 31, 10) / 1000,
  micros: Date.UTC(2026, 0, 31, 10) * 1000,
  iso: "2026-01-31T10:00:00.000Z",
  berlin: "2026-01-31T10:30:00+01:00",
  day: "2026-01-31",
  clock: "10:00:00",
  amounts: ["9.99", "100.00", null, 25.5],
  mixed: ["9.99", "n/a"],
  object: { a: 1 },
}

const resultOf = async (expression: string): Promise<string> =>
  jsonText((await rowsOf(`SELECT ${expression} FROM t EMIT CHANGES`, [["t", "k", record]]))[0]![0]!)

async function check(cases: Readonly<Record<string, Value>>): Promise<void> {
  for (const [expression, expected] of Object.entries(cases))
    assert.equal(await resultOf(expression), jsonText(expected), expression)
}

async function refuses(...expressions: readonly string[]): Promise<void> {
  for (const expression of expressions) await assert.rejects(resultOf(expression), /use CAST/, expression)
}

test("texts that are numbers are added and ordered as numbers, with all digits", () =>
  check({
    "net + tax": 11.89,
    "long + long": 18014398509481986n,
    "net < credit": true,
    "net > '20'": false,
    "'20' > net": true,
    "net BETWEEN tax AND credit": true,
    "longer < long": true,
    "GREATEST(net, credit, none)": "100.00",
    "LEAST(net, credit)": "9.99",
    "ARRAY_MAX(amounts)": "100.00",
    "ARRAY_MIN(amounts)": "9.99",
    "ARRAY_SORT(amounts, 'DESC')": ["100.00", 25.5, "9.99", null],
    "REDUCE(ARRAY[tax, tax], net, (s, x) => s + x)": 13.79,
  }))

test("texts that are times are ordered as times, and milliseconds too beside a literal", () =>
  check({
    "berlin < iso": true,
    "GREATEST(berlin, iso)": record.iso,
    "iso >= '2026-01-31T10:00:00Z'": true,
    "iso >= '2026-01-31 10:01'": false,
    "iso > '2026-01-31T10:00'": false,
    "iso < '2026-01-31T10:00:00.000001'": true,
    "iso BETWEEN '2026' AND '2026-02'": true,
    "day >= '2026-01-31T00:00'": true,
    "clock > '10:00'": false,
    "ms >= '2026-01-31T10:00'": true,
    "'2026-01-31T10:00:00.0001' > ms": true,
    "digits BETWEEN '2026-01-31' AND '2026-02-01'": true,
  }))

test("a time equals a literal of the same instant, and other texts are equal only by their characters", () =>
  check({
    "iso = '2026-01-31T11:00+01:00'": true,
    "ms IN ('2026-01-30', '2026-01-31 10:00')": true,
    "iso IS DISTINCT FROM '2026-01-31 10:00'": false,
    "CASE ms WHEN '2026-01-31 10:00' THEN 1 END": 1,
    "first = '2026-01-31 10:00'": false,
    "iso = '2026-01-31'": false,
    "credit = '100'": false,
    "comma <> 0": true,
  }))

test("plain texts, and texts of the type STRING, are ordered and joined as texts", () =>
  check({
    "first < last": true,
    "first < 'B'": true,
    "GREATEST(first, last)": "Lovelace",
    "CAST(net AS STRING) > credit": true,
    "GREATEST(CAST(net AS STRING), CAST(credit AS STRING))": "9.99",
    "first + ' ' + last": "Ada Lovelace",
    "net || tax": "9.991.90",
    "TRY_CAST(comma AS DOUBLE) > 0": null,
    "comma + none": null,
  }))

test("a calculation with a value that is no number fails the record", () =>
  refuses(
    "first + last",
    "net + comma",
    "comma * 2",
    "-comma",
    "iso - berlin",
    "object + 1",
    "ROUND(comma)",
    "SQRT(comma)",
  ))

test("an order between values of different kinds fails the record", () =>
  refuses(
    "NOT (comma > 0)",
    "net < first",
    "net < '12,50'",
    "comma BETWEEN 1 AND 20",
    "ms < iso",
    "first > '2026-01-31'",
    "first > ROWTIME",
    "object <= object",
    "GREATEST(net, first)",
    "GREATEST(FROM_UNIXTIME(ms), first)",
    "ARRAY_MIN(mixed)",
    "ARRAY_SORT(mixed)",
  ))

test("a number that seems to count another unit than milliseconds is not compared with a time", () =>
  refuses("seconds >= '2026-01-01'", "micros < '2026-02-01'"))

const inputsOf = (values: readonly Value[]): Input[] => values.map((x, n) => ["t", "k", { x, n: `row ${n}` }])
const aggregated = async (items: string, inputs: readonly Input[], before = ""): Promise<string> =>
  jsonText((await rowsOf(`${before} SELECT ${items} FROM t EMIT CHANGES`, inputs)).at(-1)!)

const permutations = <T>(all: readonly T[]): T[][] =>
  all.length === 0 ? [[]] : all.flatMap((each, at) => permutations(all.toSpliced(at, 1)).map((rest) => [each, ...rest]))

test("MIN, MAX and TOPK have the same result for each order of the records", async () => {
  const items = "MIN(x), MAX(x), TOPKDISTINCT(x, 3), TOPK(x, n, 2)[2]->`col0`"
  for (const inputs of permutations(inputsOf(["9.99", "100.00", 100, "100.00"])))
    assert.equal(await aggregated(items, inputs), '["9.99",100,[100,"100.00","9.99"],"row 3"]')
  for (const inputs of permutations(inputsOf([record.iso, record.berlin])))
    assert.equal(await aggregated("MAX(x)", inputs), jsonText([record.iso]))
})

test("an aggregate fails a record that it cannot add or order, whichever is first", async () => {
  const calls = [
    "SUM(x)",
    "AVG(x)",
    "STDDEV_SAMPLE(x)",
    "CORRELATION(x, 1)",
    "SUM_LIST(ARRAY[x])",
    "MIN(x)",
    "TOPK(x, 1)",
  ]
  for (const call of calls)
    for (const inputs of permutations(inputsOf([1, "12,50"])))
      await assert.rejects(aggregated(call, inputs), /use CAST/, call)
  for (const call of ["MAX(x)", "TOPK(x, 1)", "SUM_LIST(x)"])
    await assert.rejects(aggregated(call, inputsOf([{ a: 1 }])), /use CAST/, call)
})

test("a declared STRING is a text in aggregates", async () => {
  const declared = "CREATE STREAM t (x STRING);"
  assert.equal(await aggregated("MAX(x), TOPK(x, 1)", inputsOf(["9.99", "100.00"]), declared), '["9.99",["9.99"]]')
})

test("an undeclared text that is a boolean counts as one, and another value fails as a condition", async () => {
  const inputs: Input[] = [
    ["t", "true", { n: 1 }],
    ["t", "false", { n: 2 }],
  ]
  assert.deepEqual(await rowsOf("SELECT n, NOT ROWKEY FROM t WHERE ROWKEY EMIT CHANGES", inputs), [[1, false]])
  await assert.rejects(rowsOf("SELECT n FROM t WHERE n EMIT CHANGES", inputs), /1 is not TRUE or FALSE.*use CAST/)
})

test("a value that a sum cannot take fails as a record of the source, and not of a repartition topic", async () => {
  const inputs: Input[] = [["t", null, { kind: "a", net: "1,5" }]]
  await assert.rejects(rowsOf("SELECT kind, SUM(net) FROM t GROUP BY kind EMIT CHANGES", inputs), / of t-0\b/)
})
