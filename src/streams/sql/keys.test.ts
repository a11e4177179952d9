import assert from "node:assert/strict"
import { test } from "node:test"
import { Topology } from "../dsl/topology.js"
import { bytes, string, testTopology, topic } from "../index.js"
import type { Definition } from "./definitions.js"
import { parse } from "./parser.js"
import { compileProgram } from "./program.js"
import { Sources } from "./sources.js"

type Input = readonly [topic: string, key: string | Buffer, value?: string | Buffer | null]

/** Returns the rows of the SELECT, or else the values of the topic O. */
async function run(text: string, inputs: readonly Input[], definitions: readonly Definition[] = []): Promise<string[]> {
  const { created, shown } = compileProgram(parse(text), { definitions })
  const [topology, rows]: [Topology, string[]] = [new Topology(), []]
  const sources = new Sources(topology, {}, {})
  for (const { query } of created) query?.build(sources)
  shown[0]?.build(sources, ({ values }) => rows.push(Object.values(values).join()))
  const driver = testTopology(topology, { partitions: 4 })
  for (const [name, key, value = "{}"] of inputs)
    await driver.send(topic(name, { key: bytes, value: bytes }), {
      key: Buffer.from(key),
      value: value === null ? null : Buffer.from(value),
    })
  return shown[0] ? rows : (await driver.read(topic("O", { key: bytes, value: string }))).map(({ value }) => value!)
}

const hex = (digits: string): Buffer => Buffer.from(digits, "hex")
const ids = (declaration: string, ...keys: readonly (string | Buffer)[]): Promise<string[]> =>
  run(
    `CREATE STREAM t ${declaration}; SELECT id FROM t EMIT CHANGES`,
    keys.map((key) => ["t", key]),
  )

test("without a named format, a key of digits is that number, and other bytes are Java's number", async () => {
  const long = "9007199254740993"
  assert.deepEqual(await ids("(id BIGINT KEY)", "10000001", "-7", long, hex("000000000000002a")), [
    "10000001",
    "-7",
    long,
    "42",
  ])
  assert.deepEqual(await ids("(id INT KEY)", "1001", "825241649", hex("0000002a")), ["1001", "825241649", "42"])
  assert.deepEqual(await ids("(id DOUBLE KEY)", "1234.625", hex("3ff8000000000000")), ["1234.625", "1.5"])
  assert.deepEqual(await ids("(id TIMESTAMP KEY)", "86400000"), ["86400000"])
})

test("the format KAFKA means Java's number, if a statement names it or a query has written it", async () => {
  for (const property of ["KEY_FORMAT", "FORMAT"])
    assert.deepEqual(
      await run(`CREATE STREAM t (id INT KEY, v STRING) WITH (${property} = 'KAFKA'); SELECT id FROM t EMIT CHANGES`, [
        ["t", "1001"],
      ]),
      ["825241649"],
    )
  const text =
    "CREATE STREAM t (n INT); CREATE TABLE o AS SELECT n, COUNT(*) c FROM t GROUP BY n; SELECT n FROM o EMIT CHANGES"
  assert.deepEqual(await run(text, [["t", "k", '{"n":825241649}']]), ["825241649"])
})

test("the error for a key that is no number of its type names KEY_FORMAT", async () => {
  await assert.rejects(ids("(id BIGINT KEY) WITH (KEY_FORMAT = 'KAFKA')", "7"), /KEY_FORMAT = 'JSON'/)
  await assert.rejects(ids("(id INT KEY)", "seven"), /KEY_FORMAT/)
  await assert.rejects(ids("(id INT KEY)", "3000000000"), /KEY_FORMAT/)
})

test("both forms of a key are one row, one group and one partner of a join", async () => {
  const declared = "CREATE TABLE u (id INT PRIMARY KEY); CREATE STREAM t (id INT KEY);"
  const keys = ["1", "2", "3", "1001", "825241649"]
  const users = keys.map((key): Input => ["u", key, `{"name":"user ${key}"}`])
  const orders = keys.map((key): Input => ["t", hex(Number(key).toString(16).padStart(8, "0")), `{"user":${key}}`])
  const names = keys.map((key) => `user ${key}`)
  assert.deepEqual(
    await run(`${declared} SELECT name FROM t JOIN u ON t.user = u.id EMIT CHANGES`, [...users, ...orders]),
    names,
  )
  const byKey = await run(`${declared} SELECT name FROM t JOIN u ON t.id = u.id EMIT CHANGES`, [
    ...users,
    ...orders.slice(0, 4),
  ])
  assert.deepEqual(byKey, names.slice(0, 4))
  const counts = await run(`${declared} SELECT id, COUNT(*) FROM t GROUP BY id EMIT CHANGES`, [orders[0]!, ["t", "1"]])
  assert.deepEqual(counts, ["1,1", "1,2"])
  const rows = await run(`${declared} SELECT COUNT(*) FROM u EMIT CHANGES`, [users[0]!, ["u", hex("00000001"), null]])
  assert.deepEqual(rows, ["1", "0"])
})

const invalid = hex("61ff")

test("a text that is not UTF-8 fails its record", async () => {
  for (const format of ["KAFKA", "DELIMITED"]) {
    const declared = `CREATE STREAM t (id STRING KEY, v STRING) WITH (FORMAT = '${format}');`
    const text = `${declared} SELECT id, v FROM t EMIT CHANGES`
    await assert.rejects(run(text, [["t", invalid, "v"]]), /not UTF-8.*KEY_FORMAT/)
    await assert.rejects(run(text, [["t", "k", invalid]]), /not UTF-8/)
    assert.deepEqual(await run(text, [["t", "\ufffd", "\ufffd"]]), ["\ufffd,\ufffd"])
  }
})

test("an undeclared key that is not UTF-8 fails only a query that needs it as text", async () => {
  const inputs: Input[] = [["t", invalid, '{"n":1}']]
  assert.deepEqual(await run("SELECT * FROM t EMIT CHANGES", inputs), ["1"])
  assert.deepEqual(await run("CREATE STREAM o AS SELECT n FROM t", inputs), ['{"N":1}'])
  assert.deepEqual(await run("CREATE TABLE t; SELECT n FROM t EMIT CHANGES", [...inputs, ["t", invalid, null]]), [
    "1",
    "",
  ])
  for (const text of [
    "SELECT ROWKEY FROM t EMIT CHANGES",
    "SELECT COUNT(*) FROM t GROUP BY ROWKEY EMIT CHANGES",
    "CREATE STREAM o WITH (KEY_FORMAT = 'JSON') AS SELECT n FROM t",
  ])
    await assert.rejects(run(text, inputs), /not UTF-8/, text)
})

/** As version 0.6 has saved them in the catalog. */
const saved: readonly Definition[] = [
  {
    name: "T",
    isTable: false,
    topic: "t",
    key: { format: "KAFKA", columns: [{ name: "ID", type: { kind: "INT" } }] },
    value: { format: "JSON", columns: [] },
    hasSchema: false,
    isReadOnly: false,
    formats: { key: undefined, value: undefined },
  },
  {
    name: "O",
    isTable: false,
    topic: "O",
    key: { format: "KAFKA", columns: [{ name: "ID", type: { kind: "INT" } }] },
    value: {
      format: "JSON",
      columns: [
        { name: "COPY", type: { kind: "INT" } },
        { name: "N", type: { kind: "ANY" } },
      ],
    },
    query:
      '["AS SELECT ID , AS_VALUE ( ID ) AS COPY , A + B AS N FROM T",{"format":"KAFKA","columns":[{"name":"ID","type":{"kind":"INT"}}]},{"format":"JSON","columns":[{"name":"COPY","type":{"kind":"INT"}},{"name":"N","type":{"kind":"ANY"}}]},[{"name":"T","isTable":false,"topic":"t","key":{"format":"KAFKA","columns":[{"name":"ID","type":{"kind":"INT"}}]},"value":{"format":"JSON","columns":[]},"hasSchema":false}]]',
    version: 2,
  },
  {
    name: "O",
    isTable: true,
    topic: "O",
    key: { format: "KAFKA", columns: [{ name: "ROWKEY", type: { kind: "ANY" } }] },
    value: { format: "JSON", columns: [{ name: "N", type: { kind: "BIGINT" } }] },
    query:
      '["AS SELECT ROWKEY , COUNT ( * ) AS N FROM S GROUP BY ROWKEY",{"format":"KAFKA","columns":[{"name":"ROWKEY","type":{"kind":"ANY"}}]},{"format":"JSON","columns":[{"name":"N","type":{"kind":"BIGINT"}}]},[{"name":"S","isTable":false,"topic":"s","key":{"format":"KAFKA","columns":[{"name":"ROWKEY","type":{"kind":"ANY"}}]},"value":{"format":"JSON","columns":[]}}]]',
    version: 2,
  },
]

test("a query that 0.6 has saved keeps its definition, and reads its keys as before", async () => {
  const both = saved.slice(0, 2)
  const copy = "CREATE OR REPLACE STREAM o AS SELECT id, AS_VALUE(id) AS copy, a + b AS n FROM t"
  const inputs: Input[] = [["t", "1001", '{"a":"1","b":"2"}']]
  for (const text of [copy, `CREATE STREAM t (id INT KEY); ${copy}`]) {
    const { definition } = compileProgram(parse(text), { definitions: both }).created.at(-1)!
    assert.deepEqual(JSON.parse(JSON.stringify(definition)), saved[1])
    assert.deepEqual(await run(text, inputs, both), ['{"COPY":825241649,"N":3}'])
  }
  assert.deepEqual(await run(`${copy} WHERE a > 0`, inputs, both), ['{"COPY":825241649,"N":3}'])
  assert.deepEqual(await run(copy, inputs, saved.slice(0, 1)), ['{"COPY":1001,"N":3}'])
})

test("a query that 0.6 has saved still accepts a key that is not UTF-8", async () => {
  const text = "CREATE TABLE o AS SELECT ROWKEY, COUNT(*) AS n FROM s GROUP BY ROWKEY"
  assert.deepEqual(await run(text, [["s", invalid]], saved.slice(2)), ['{"N":1}'])
})

test("a new query reads its keys in the same way when it continues", async () => {
  const text = "CREATE STREAM t (id INT KEY); CREATE STREAM o AS SELECT AS_VALUE(id) AS copy FROM t"
  const definitions = compileProgram(parse(text), {}).created.map(({ definition }) => definition)
  assert.deepEqual(await run(text, [["t", "1001"]], definitions), ['{"COPY":1001}'])
})
