import assert from "node:assert/strict"
import { test } from "node:test"
import { parse } from "../../streams/sql/parser.js"
import { compileProgram } from "../../streams/sql/program.js"
import { savedTopology } from "./saved-topology.js"

const join = `CREATE TABLE prices (id STRING PRIMARY KEY, price INT);
  CREATE STREAM out AS SELECT o.ROWKEY, p.price FROM orders o JOIN prices p ON o.ROWKEY = p.id`
const count = "CREATE TABLE out AS SELECT ROWKEY, COUNT(*) AS n FROM orders GROUP BY ROWKEY"

/** Returns the internal topics of the query, without the id of its application. */
function topicsOf(text: string, partitions: number, existing: readonly string[] = []) {
  const names = ["orders", "prices", ...existing.map((name) => `app-${name}`)]
  const topics = new Map(names.map((name) => [name, { partitions }]))
  const { query } = compileProgram(parse(text), {}).created.at(-1)!
  return savedTopology(query!, {}, { applicationId: "app", topics, writers: new Map() })
    .plan("app")
    .subtopologies.flatMap((each) => [...each.repartitionSourceTopics, ...each.changelogTopics])
    .map(({ name }) => name.slice("app-".length))
}

const repartitions = (topics: readonly string[]) => topics.filter((name) => name.endsWith("-repartition")).length

test("a new query repartitions each source of a join or a grouping, unless all have one partition", () => {
  const found = [topicsOf(join, 3), topicsOf(count, 3), topicsOf(join, 1), topicsOf(count, 1)]
  assert.deepEqual(found.map(repartitions), [2, 1, 0, 0])
})

test("a query continues with the topics that it has created", () => {
  for (const text of [join, count]) assert.deepEqual(topicsOf(text, 3, topicsOf(text, 3)), topicsOf(text, 3))
})

test("a query of 0.6 keeps its stores, in the partitions where its sources have the keys", () => {
  const [table, totals] = ["OUT-2-table-changelog", "OUT-group-aggregate-changelog"]
  assert.deepEqual(topicsOf(join, 3, [table]), [table, "OUT-2-table-history-changelog"])
  assert.deepEqual(topicsOf(count, 3, [totals]), [totals])
})
