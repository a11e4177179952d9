import assert from "node:assert/strict"
import { test } from "node:test"
import { rowsOf, runSql } from "./fixtures/run-sql.js"
import type { Value } from "./values.js"

const record = { n: 7, s: "Hello", none: null, list: [1, 2, 3], user: { Name: "Ada" }, id: "42" }

async function check(cases: Readonly<Record<string, Value>>, value: Value = record): Promise<void> {
  for (const [expression, expected] of Object.entries(cases)) {
    const rows = await rowsOf(`SELECT ${expression} FROM t EMIT CHANGES`, [["t", "k", value, 86_400_000]])
    assert.deepEqual(rows, [[expected]], expression)
  }
}

test("a name finds a field in any case, unless it is in quotes", () =>
  check({ N: 7, "USER->name": "Ada", "`n`": 7, '"N"': null, 'user->"name"': null, "t.s": "Hello", rowkey: "k" }))

test("operators have the precedence of SQL, and only integers are divided without a rest", () =>
  check({
    "1 + 2 * 3": 7,
    "7 / 2": 3,
    "-7 / 2": -3,
    "7 / 2.0": 3.5,
    "n / 2": 3.5,
    "n % 4": 3,
    "TRUE OR FALSE AND FALSE": true,
    "NOT n = 8": true,
    "s || '!' || n": "Hello!7",
  }))

test("NULL follows three-valued logic", () =>
  check({
    "none = 1": null,
    "NOT none = 1": null,
    "none = 1 OR TRUE": true,
    "none = 1 AND FALSE": false,
    "none = 1 AND TRUE": null,
    "n IN (1, NULL)": null,
    "n IN (7, NULL)": true,
    "n NOT IN (1, 2)": true,
    "n BETWEEN 8 AND none": false,
    "n BETWEEN 7 AND 7": true,
    "missing IS NULL": true,
    "none IS DISTINCT FROM 1": true,
    "CASE WHEN none = 1 THEN 'a' WHEN n > 1 THEN 'b' END": "b",
    "CASE n WHEN 1 THEN 'a' END": null,
    [`${"CASE ".repeat(60)}n${" WHEN 1 THEN 1 WHEN 7 THEN 7 END".repeat(60)}`]: 7,
  }))

test("indexes start at 1, and CAST converts values", () =>
  check({
    "list[1]": 1,
    "list[-1]": 3,
    "list[0]": null,
    "user['Name']": "Ada",
    "CAST(id AS INT)": 42,
    "CAST(2.9 AS BIGINT)": 2,
    "CAST(CAST(n AS DOUBLE) AS STRING)": "7.0",
    "id = 42": true,
    "ROWTIME >= '1970-01-02'": true,
    "ROWTIME > '1970-01-02T01:00+01:00'": false,
    "STRUCT(a := ARRAY[n, 1], b := MAP('x' := 1))": { A: [7, 1], B: { x: 1 } },
  }))

test("functions", () =>
  check({
    "SUBSTRING(s, 2, 3)": "ell",
    "SUBSTRING(s, -2)": "lo",
    "CONCAT(s, none, n)": "Hello7",
    "UCASE(none)": null,
    "COALESCE(none, missing, n)": 7,
    "ROUND(1.005, 2)": 1.01,
    "LPAD(id, 4, '0')": "0042",
    "INSTR(s, 'l', -1)": 4,
    "REGEXP_EXTRACT('H(.)', s, 1)": "e",
    "REGEXP_REPLACE(s, 'l+', '$0$0')": "Hellllo",
    "EXTRACTJSONFIELD('{\"a\":[{\"b\":5}]}', '$.a[0].b')": "5",
    "FORMAT_TIMESTAMP(ROWTIME, 'yyyy-MM-dd HH:mm', 'Asia/Kolkata')": "1970-01-02 05:30",
    "s LIKE 'H_l%'": true,
    "s LIKE 'H.llo'": false,
    "'5%' LIKE '5!%' ESCAPE '!'": true,
    "'55' LIKE '5!%' ESCAPE '!'": false,
  }))

test("patterns that would need exponential time end", () =>
  check({ [`s LIKE '${"%a".repeat(40)}b'`]: false, "REGEXP_EXTRACT('(a+)+b', s)": null }, { s: "a".repeat(2000) }))

test("the names of JavaScript's prototypes are fields like others", async () => {
  await check({ constructor: null, "user->__proto__": null, "user['toString']": null, "list['length']": null })
  const inputs = [["t", "k", '{"__proto__":{"a":1}}']] as const
  assert.deepEqual((await runSql("SELECT * FROM t EMIT CHANGES", inputs)).names, [["__proto__"]])
  const text = "SELECT __proto__->a, COUNT(*) AS `__proto__` FROM t GROUP BY __proto__->a EMIT CHANGES"
  assert.deepEqual(await rowsOf(text, inputs), [[1, 1]])
})
