import assert from "node:assert/strict"
import { test } from "node:test"
import { string, testTopology, topic, topology } from "../index.js"
import type { Definition } from "./definitions.js"
import type { Input } from "./fixtures/run-sql.js"
import { LocalQuery } from "./local-query.js"
import { parse } from "./parser.js"
import { compileProgram } from "./program.js"
import { Sources } from "./sources.js"

const [hourMs, yearMs] = [3_600_000, 365 * 86_400_000]
const nowMs = 50 * yearMs
const env = {
  clock: { wallMs: () => nowMs, monotonicMs: () => 0 },
  timers: { after: () => ({ cancel() {} }) },
} as unknown as ConstructorParameters<typeof LocalQuery>[0]

/** Returns the sorted rows of a SELECT that gets the records in this order. */
async function rowsOf(text: string, inputs: readonly Input[]): Promise<string[]> {
  const [query] = compileProgram(parse(text), {}).shown
  const local = new LocalQuery(env, query!, { onError: "stop", access: {}, memoryBytesMax: 1 << 24 })
  const records = inputs.map(([topic, , value, timestamp = 0], index) => ({
    ...{ topic, partition: 0, offset: BigInt(index), timestamp, headers: [] },
    ...{ key: null, value: Buffer.from(JSON.stringify(value)) },
  }))
  const rows = [...(await local.process(records)), ...local.finish()]
  return rows.map(({ values }) => Object.values(values).join()).sort()
}

const record = (topic: string, id: string | null, n: number, timeMs: number): Input => [topic, null, { id, n }, timeMs]

for (const [window, counts] of [
  ["TUMBLING (1 HOUR)", "1 1 2"],
  ["TUMBLING (1 HOUR, GRACE PERIOD 1 SECOND)", "1 1 2"],
  ["HOPPING (SIZE 2 HOURS, ADVANCE BY 1 HOUR)", "1 1 1 1 2 2"],
  ["SESSION (1 HOUR)", "1 1 2"],
] as const)
  test(`a pull query counts late records, and those ahead of the clock: ${window}`, async () => {
    const inputs = [hourMs, nowMs, 8000 * yearMs, hourMs + 1].map((timeMs) => record("a", "x", 1, timeMs))
    assert.equal((await rowsOf(`SELECT COUNT(*) FROM a WINDOW ${window} GROUP BY id`, inputs)).join(" "), counts)
  })

test("a push query closes a window after a day, and refuses a record that is ahead of the clock", async () => {
  const text = "SELECT COUNT(*) FROM a WINDOW TUMBLING (1 HOUR) GROUP BY id EMIT CHANGES"
  const inputs = [0, 24 * hourMs - 1, 1, 24 * hourMs, 2].map((timeMs) => record("a", "x", 1, timeMs))
  assert.deepEqual(await rowsOf(text, inputs), ["1", "1", "1", "2"])
  await assert.rejects(rowsOf(text, [record("a", "x", 1, nowMs + 2 * hourMs)]), /in the future/)
})

/** The partners of 1 and 7 come after much later records. 3, 4, 5, 6 and 9 have none. */
const sides: readonly Input[] = [
  record("a", "x", 1, 10_000),
  record("a", "y", 3, 8000 * yearMs),
  record("b", "y", 4, nowMs),
  record("b", "x", 2, 15_000),
  record("a", null, 5, 0),
  record("b", null, 6, 0),
  record("b", "z", 7, 9_000),
  record("a", "z", 8, 10_000),
  record("b", "x", 9, 8_999),
]

for (const [kind, expected] of [
  ["INNER", "1,2 8,7"],
  ["LEFT", "1,2 3, 5, 8,7"],
  ["RIGHT", ",4 ,6 ,9 1,2 8,7"],
  ["FULL OUTER", ",4 ,6 ,9 1,2 3, 5, 8,7"],
] as const)
  test(`a pull query finds each pair of a join, and each record without a partner once: ${kind}`, async () => {
    for (const grace of ["", "GRACE PERIOD 1 SECOND"]) {
      const text = `SELECT a.n, b.n FROM a ${kind} JOIN b WITHIN (1 SECOND, 5 SECONDS) ${grace} ON a.id = b.id`
      for (const inputs of [sides, sides.toReversed()]) assert.equal((await rowsOf(text, inputs)).join(" "), expected)
    }
  })

test("in a pull query, records without a partner reach later joins and aggregates", async () => {
  const from = "FROM a LEFT JOIN b WITHIN 1 SECOND ON a.id = b.id FULL OUTER JOIN c WITHIN 1 SECOND ON a.n = c.n"
  const inputs = [record("c", "p", 1, 0), record("c", "q", 3, 0), record("a", "x", 1, 0), record("a", "y", 2, 0)]
  assert.deepEqual(await rowsOf(`SELECT a.id, b.id, c.id ${from}`, inputs), [",,q", "x,,p", "y,,"])
  assert.deepEqual(await rowsOf(`SELECT COUNT(*), COUNT(c.id) ${from}`, inputs), ["3,2"])
  assert.equal((await rowsOf(`SELECT a.id ${from} LIMIT 2`, inputs)).length, 2)
})

const final = "SELECT id, COUNT(*) n FROM a WINDOW TUMBLING (1 SECOND) GROUP BY id EMIT FINAL"

test("a new query with EMIT FINAL needs a GRACE PERIOD", () => {
  for (const text of [final, `CREATE TABLE c AS ${final}`])
    assert.throws(() => compileProgram(parse(text), {}), /EMIT FINAL needs a GRACE PERIOD/)
})

/** As version 0.6 has saved it. */
const saved: Definition = {
  name: "C",
  isTable: true,
  topic: "C",
  key: { format: "KAFKA", columns: [{ name: "ID", type: { kind: "ANY" } }] },
  value: { format: "JSON", columns: [{ name: "N", type: { kind: "BIGINT" } }] },
  window: 1000,
  query:
    '["AS SELECT ID , COUNT ( * ) N FROM A WINDOW TUMBLING ( 1 SECOND ) GROUP BY ID EMIT FINAL",{"format":"KAFKA","columns":[{"name":"ID","type":{"kind":"ANY"}}]},{"format":"JSON","columns":[{"name":"N","type":{"kind":"BIGINT"}}]},[{"name":"A","isTable":false,"topic":"a","key":{"format":"KAFKA","columns":[{"name":"ROWKEY","type":{"kind":"ANY"}}]},"value":{"format":"JSON","columns":[]}}]]',
  version: 2,
}

test("a query that was saved with EMIT FINAL and no GRACE PERIOD keeps its application, and waits for nothing", async () => {
  const created = (text: string) => compileProgram(parse(text), { definitions: [saved] }).created[0]!
  const { definition, query } = created(`CREATE TABLE c AS ${final}`)
  assert.deepEqual(JSON.parse(JSON.stringify(definition)), saved)
  const replaced = created(`CREATE OR REPLACE TABLE c AS ${final.replace("GROUP", "WHERE n > 0 GROUP")}`)
  assert.equal(replaced.definition.firstQuery, saved.query)
  assert.throws(() => created(`CREATE OR REPLACE TABLE c AS ${final.replace("1 SECOND", "2 SECONDS")}`), /WINDOW/)

  const app = topology()
  query!.build(new Sources(app, {}, {}))
  const driver = testTopology(app)
  const records = [0, 1000, 1].map((timestamp) => ({ key: null, value: '{"id":"x"}', timestamp }))
  await driver.send(topic("a", { key: string, value: string }), records)
  assert.deepEqual(
    (await driver.read("C")).map(({ value }) => String(value)),
    ['{"N":1}'],
  )
})
