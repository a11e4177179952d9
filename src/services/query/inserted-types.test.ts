import assert from "node:assert/strict"
import { test } from "node:test"
import { losesMeaning } from "../../streams/sql/assignment.js"
import { jsonText } from "../../streams/sql/json.js"
import { parse } from "../../streams/sql/parser.js"
import { compileProgram } from "../../streams/sql/program.js"
import { type InsertSelect, type InsertValues, parseScript } from "../../streams/sql/script.js"
import type { Definition } from "../../streams/sql/definitions.js"
import { types } from "../../streams/sql/types.js"
import { constantFor } from "./constants.js"
import { insertion } from "./insertion.js"

const stream = (name: string, type: string): Definition =>
  compileProgram(parse(`CREATE STREAM ${name} (v ${type})`), {}).created[0]!.definition

function stored(type: string, value: string): string {
  const { values } = parseScript(`INSERT INTO t VALUES (${value})`)[0] as InsertValues
  return jsonText(constantFor(stream("t", type).value.columns[0]!, values[0]!, 0))
}

test("INSERT refuses a value that its column would change", () => {
  for (const [type, value] of [
    ["DOUBLE", "9007199254740993"],
    ["DATE", "'2026-01-01T23:00-05:00'"],
    ["TIMESTAMP", "'20260101'"],
    ["ARRAY<STRUCT<a INT>>", "ARRAY[STRUCT(a := 1), STRUCT(b := 2)]"],
    ["INT", "1 / 0"],
    ["TIMESTAMP", "PARSE_TIMESTAMP('x', 'yyyy')"],
    ["ARRAY<INT>", "ARRAY[1, 'x']"],
  ] as const)
    assert.throws(() => stored(type, value), /does not fit|has no result/, value)
  assert.ok(losesMeaning(1000, types.date, types.timestamp), "milliseconds are no days")
})

test("INSERT takes NULL, and the nearest DOUBLE of a fraction at each level", () => {
  assert.equal(stored("ARRAY<DOUBLE>", "ARRAY[3.14159265358979323846, NULL]"), "[3.141592653589793,null]")
  assert.equal(stored("STRUCT<a INT, b DATE>", "STRUCT(b := '2026-01-01')"), '{"A":null,"B":"2026-01-01"}')
  assert.equal(stored("INT", "NULLIF(1, 1)"), "null")
})

test("INSERT INTO ... SELECT compares the types at all levels", () => {
  const statement = parseScript("INSERT INTO t SELECT * FROM s")[0] as InsertSelect
  const insert = (from: string, to: string): unknown =>
    insertion(statement, { definitions: [stream("s", from), stream("t", to)] })
  insert("ARRAY<STRUCT<a INT>>", "ARRAY<STRUCT<a INT>>")
  assert.throws(() => insert("ARRAY<STRING>", "ARRAY<INT>"), /ARRAY<STRING>.* but T has .*ARRAY<INT>/)
  assert.throws(() => insert("STRUCT<a INT>", "STRUCT<b INT>"), /has the columns/)
})
