import assert from "node:assert/strict"
import { test } from "node:test"
import { Topology } from "../dsl/topology.js"
import { string, testTopology, topic } from "../index.js"
import { parse } from "./parser.js"
import { compileProgram } from "./program.js"
import { Sources } from "./sources.js"

/** Returns the rows of the SELECT, and the notes that the command would print if it skips records. */
async function run(text: string, values: readonly string[]): Promise<{ rows: string[]; notes: string }> {
  const [rows, notes]: [string[], string[]] = [[], []]
  const { created, shown } = compileProgram(parse(text), {
    onWarning: (note) => void notes.push(note),
    isSkipping: true,
  })
  const topology = new Topology()
  const sources = new Sources(topology, {}, {})
  for (const { query } of created) query?.build(sources)
  shown[0]?.build(sources, (row) => rows.push(Object.values(row.values).map(String).join()))
  const driver = testTopology(topology)
  for (const value of values) await driver.send(topic("t", { key: string, value: string }), { key: "k", value })
  return { rows, notes: [...notes, ...(shown[0]?.missingFields() ?? [])].join() }
}

const numbers = (...all: bigint[]): string[] => all.map((n) => `{"n":${n}}`)

test("a result of a group is NULL with a note while it overflows, and exact afterwards", async () => {
  const large = 5n * 10n ** 18n
  const text = "CREATE STREAM t (n BIGINT); SELECT SUM(n), MAX(n) * 2, COUNT(*) FROM t EMIT CHANGES"
  const { rows, notes } = await run(text, numbers(large, large, 1n, -large))
  assert.deepEqual(rows, [`${large},null,1`, "null,null,2", "null,null,3", `${large + 1n},null,4`])
  assert.match(notes, /NULL.*too large for BIGINT/)
})

test("a table whose format cannot hold a sum does not keep the earlier sum", async () => {
  const table = "CREATE TABLE o WITH (VALUE_FORMAT = 'DELIMITED') AS SELECT k, SUM(n) s, COUNT(*) c FROM t GROUP BY k"
  const text = `CREATE STREAM t (k STRING KEY, n INT); ${table}; SELECT s, c FROM o EMIT CHANGES`
  const { rows, notes } = await run(text, numbers(2_147_483_647n, 1n))
  assert.deepEqual(rows, ["2147483647,1", "null,2"])
  assert.match(notes, /NULL.*too large for INT/)
})

test("a nested field that no record has gets a note", async () => {
  const values = ['{"a":{"city":"x"}}', '{"a":{"zip":null}}']
  const notesOf = async (item: string) => (await run(`SELECT ${item} FROM t EMIT CHANGES`, values)).notes
  for (const item of ["a->ctiy", "EARLIEST_BY_OFFSET(a)->ctiy"])
    assert.match(await notesOf(item), /field ctiy, so it is NULL. Did you mean city/)
  assert.match(await notesOf("a->city->name"), /field name/)
  assert.equal(await notesOf("a->zip"), "")
  const { notes } = await run("CREATE STREAM o AS SELECT a->ctiy, b FROM t", Array(100).fill(values[0]))
  assert.match(notes, /field ctiy.*field b/s)
})

test("a list of more than 1,000 values is NULL with a note, and the other results stay exact", async () => {
  const text = "SELECT ARRAY_LENGTH(COLLECT_LIST(n)), COUNT(*) FROM t EMIT CHANGES"
  const { rows, notes } = await run(text, Array(1002).fill('{"n":1}'))
  assert.deepEqual(rows.slice(-3), ["1000,1000", "null,1001", "null,1002"])
  assert.match(notes, /NULL.*more than 1000 values/)
})
