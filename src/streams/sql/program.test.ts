import assert from "node:assert/strict"
import { test } from "node:test"
import type { Definition } from "./definitions.js"
import { type Input, rowsOf } from "./fixtures/run-sql.js"
import { parse } from "./parser.js"
import { compileProgram } from "./program.js"
import { structOf, types } from "./types.js"

const definitionsOf = (text: string, definitions: readonly Definition[] = []): Definition[] =>
  compileProgram(parse(text), { definitions }).created.map(({ definition }) => definition)

test("IF NOT EXISTS changes no definition, and continues the same query", () => {
  const saved = definitionsOf("CREATE STREAM s (n INT); CREATE STREAM c AS SELECT n FROM s")
  assert.deepEqual(definitionsOf("CREATE STREAM IF NOT EXISTS s (other INT); SELECT n FROM s", saved), [])
  assert.deepEqual(definitionsOf("CREATE STREAM IF NOT EXISTS c AS SELECT 1 FROM s", saved), [])
  assert.deepEqual(definitionsOf("CREATE STREAM IF NOT EXISTS c AS SELECT n FROM s", saved), [saved[1]])
})

test("OR REPLACE continues the first application, unless state or records would be misread", () => {
  const table = "CREATE OR REPLACE TABLE c AS SELECT k, SUM(a) n FROM s WHERE a > 0 GROUP BY k"
  const first = definitionsOf(table)
  const second = definitionsOf(table.replace("> 0", "> 1"), first)
  assert.equal(definitionsOf(table.replace("WHERE a > 0", ""), second)[0]!.firstQuery, first[0]!.query)
  assert.throws(() => definitionsOf(table.replace("SUM", "MAX"), first), /cannot change the clause SELECT/)
  const stream = (items: string): string => `CREATE OR REPLACE STREAM c AS SELECT ${items} FROM s`
  const saved = definitionsOf(stream("a"))
  assert.equal(definitionsOf(stream("a, b"), saved)[0]!.firstQuery, saved[0]!.query)
  assert.throws(() => definitionsOf(stream("b"), saved), /can add columns/)
})

const registry = { decode: () => null, encode: () => Buffer.alloc(0) }

/** The definition of the last statement, if the Avro schema of the topic s has these fields. */
function withFields(names: readonly string[], text: string, definitions: readonly Definition[]): Definition {
  const type = structOf(names.map((name) => ({ name, type: types.int, isFromSchema: true })))
  const schemas = new Map([["s", { value: { format: "AVRO", type } } as const]])
  const { created } = compileProgram(parse(text), { definitions, registry, schemas, decodeSchema: async () => "" })
  return JSON.parse(JSON.stringify(created.at(-1)!.definition)) as Definition
}

test("a query that was saved without a version keeps its definition, and so its application", () => {
  const text =
    "CREATE STREAM s (n INT) WITH (VALUE_FORMAT = 'AVRO'); CREATE TABLE c AS SELECT n * 1.5 k, SUM(n) * 0.5 h FROM s GROUP BY n * 1.5"
  const saved: Definition = {
    name: "C",
    isTable: true,
    topic: "C",
    key: { format: "KAFKA", columns: [{ name: "K", type: { kind: "DOUBLE" } }] },
    value: { format: "JSON", columns: [{ name: "H", type: { kind: "DOUBLE" } }] },
    query:
      '["AS SELECT N * 1.5 K , SUM ( N ) * 0.5 H FROM S GROUP BY N * 1.5",{"format":"KAFKA","columns":[{"name":"K","type":{"kind":"DOUBLE"}}]},{"format":"JSON","columns":[{"name":"H","type":{"kind":"DOUBLE"}}]},[{"name":"S","isTable":false,"topic":"s","key":{"format":"KAFKA","columns":[{"name":"ROWKEY","type":{"kind":"ANY"}}]},"value":{"format":"JSON","columns":[{"name":"N","type":{"kind":"INT"}}]},"hasSchema":true}]]',
  }

  assert.deepEqual(withFields(["n"], text, [saved]), saved)
})

test("a saved query continues after its source has got a new schema", () => {
  const text = "CREATE STREAM c AS SELECT * FROM s"
  const saved = withFields(["n"], text, [])
  assert.deepEqual(withFields(["n", "added"], text, [saved]), saved)
})

test("a topology stops at a record that fails, and skips it after the SET that the error names", async () => {
  const text = "SELECT 6 / n FROM t EMIT CHANGES"
  const inputs = [2, 0, 3].map((n): Input => ["t", "k", { n }])
  await assert.rejects(rowsOf(text, inputs), /offset 1 of t-0.*SET 'ottla.on.error' = 'skip'/)
  assert.deepEqual(await rowsOf(`SET 'ottla.on.error' = 'skip'; ${text}`, inputs), [[3], [2]])
  await assert.rejects(rowsOf(`SET 'ottla.on.error' = 'stop'; ${text}`, inputs), /division by 0/)
  for (const other of [`${text}; SET 'ottla.on.error' = 'skip'`, `SET 'ottla.schema' = 'true'; ${text}`, "SHOW TOPICS"])
    await assert.rejects(rowsOf(other, inputs), /is not supported.*at the start SET/, other)
})
