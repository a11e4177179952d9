import assert from "node:assert/strict"
import { test } from "node:test"
import { isDeepStrictEqual } from "node:util"
import type { Stream } from "../dsl/stream.js"
import type { Table } from "../dsl/table.js"
import { type Topology, topology } from "../dsl/topology.js"
import { type AppWorld, inAppWorld } from "./fixtures/app-world.js"
import { texts } from "./fixtures/topologies.js"

type Records = Stream<string | null, string | null>
type Rows = Table<string, string>

const topics = { rows: 3, others: 3, out: 1 }
const hour = 3_600_000
const keys = Array.from({ length: 30 }, (_, index) => `k${index}`)
const isDeleted = (index: number): boolean => index % 5 === 0
const newest = new Map(keys.flatMap((key, index) => (isDeleted(index) ? [] : [[key, "new"] as const])))

const oldRecords = (topic: string) =>
  keys.map((key, index) => ({ topic, key, value: "old", partition: index % 3, timestamp: hour + index }))

/** They are in other partitions than the old ones, and much later than the history of the table is long. */
const newRecords = (topic: string) =>
  keys.map((key, index) => ({
    topic,
    key,
    value: isDeleted(index) ? null : "new",
    partition: (index + 1) % 3,
    timestamp: (10 + index) * hour,
  }))

const moved = (topic: string) => [...oldRecords(topic), ...newRecords(topic)]
const recordsOf = (app: Topology, topic = "rows"): Records => app.stream(texts(topic), { from: "earliest" })
const remedy = (records: Records): Rows => records.repartition().toTable({ versioned: "1h" })

function writing(table: (app: Topology) => Rows): Topology {
  const app = topology()
  table(app).to(texts("out"))
  return app
}

async function rowsIn(t: AppWorld, topic: string): Promise<Map<string, string>> {
  const rows = new Map<string, string>()
  for (const { key, value } of await t.read(topic))
    if (value === null) rows.delete(String(key))
    else rows.set(String(key), String(value))
  return rows
}

/** Older records can follow the newest ones, so the rows must also stay. */
async function endsWith(t: AppWorld, expected: ReadonlyMap<string, string>): Promise<void> {
  await t.until("there are results", async () => (await t.read("out")).length > 0)
  await t.broker.passTime(3_000)
  assert.deepEqual(await rowsIn(t, "out"), expected)
}

for (const [name, table] of Object.entries<(app: Topology) => Rows>({
  "its topic": (app) => remedy(recordsOf(app)),
  "its topic after selectKey": (app) =>
    recordsOf(app)
      .selectKey((_, key) => key)
      .toTable({ versioned: "1h" }),
  "the result of mapValues": (app) => remedy(recordsOf(app)).mapValues(String),
  "the stored result of mapValues": (app) => remedy(recordsOf(app)).mapValues(String, { store: "texts" }),
  "the versioned result of filter": (app) => remedy(recordsOf(app)).filter(Boolean, { versioned: "1h" }),
  "a join of tables": (app) =>
    remedy(recordsOf(app)).join(remedy(recordsOf(app, "others")), (left, right) => (left === right ? left : "mixed")),
}))
  test(`a versioned table of keys that have moved ends with their newest rows in ${name}`, () =>
    inAppWorld({ topics }, async (t) => {
      await t.send(...moved("rows"), ...moved("others"))
      await t.start("a", writing(table))
      await endsWith(t, newest)
    }))

test("the older records of a slow partition neither replace rows nor are late, also after a crash", () =>
  inAppWorld({ topics }, async (t) => {
    await t.send(
      ...oldRecords("rows").map((record) => ({ ...record, partition: 0 })),
      { topic: "rows", partition: 0, key: "only old", value: "old", timestamp: 2 * hour },
      ...newRecords("rows").map((record) => ({ ...record, partition: 1 })),
    )
    const slowly = (value: string | null) =>
      value === "old" ? new Promise<string>((resolve) => t.broker.world.at(500, "call", () => resolve(value))) : value
    const app = writing((app) => remedy(recordsOf(app).mapValues(slowly, { concurrency: 1 })))
    const first = await t.start("a", app)
    await endsWith(t, newest)
    first.node.crash("kill")
    await t.start("b", app)
    await t.until("the slow partition is processed", async () => (await rowsIn(t, "out")).has("only old"))
    await endsWith(t, new Map([...newest, ["only old", "old"]]))
  }))

test("a stream meets the newest rows of keys that have moved, also after a restore", () =>
  inAppWorld({ topics }, async (t) => {
    const app = topology()
    recordsOf(app, "others")
      .repartition()
      .leftJoin(remedy(recordsOf(app)), (_, row) => row)
      .to(texts("out"))
    const ask = () => t.send(...keys.map((key) => ({ topic: "others", key, value: "?", timestamp: 50 * hour })))
    await t.send(...moved("rows"))
    for (const [round, machine] of ["a", "b"].entries()) {
      await ask()
      const instance = await t.start(machine, app)
      await t.until("all are joined", async () => (await t.read("out")).length === (round + 1) * keys.length)
      assert.deepEqual(await rowsIn(t, "out"), newest)
      await instance.app.close()
    }
  }))

test("a new table of a topic whose keys have moved is refused with the versioned one as its remedy", () =>
  inAppWorld({ topics }, async (t) => {
    await t.send(...moved("rows"))
    const app = writing((app) => app.table(texts("rows"), { store: "rows" }))
    const message = /same key.*repartition\(\)\.toTable\(\{ versioned: "1h" \}\)/
    await assert.rejects(t.start("a", app), { code: "INCOMPATIBLE_KEYS", message })
  }))

test("a table behind a repartition must choose the order of its records", () => {
  const records = recordsOf(topology())
  for (const stream of [records.selectKey(String), records.repartition().filter(Boolean)])
    assert.throws(() => stream.toTable(), /\{ versioned: "1h" \}.*\{ order: "arrival" \}/)
  assert.throws(() => records.toTable({ order: "arrival", versioned: "1h" }), /Remove one/)
  records.groupBy(String).count().toStream().toTable()
})

test("a table without versions keeps the order of a partition, and continues after its keys have moved", () =>
  inAppWorld({ topics }, async (t) => {
    const app = writing((app) => recordsOf(app).repartition().toTable({ store: "rows", order: "arrival" }))
    const earlier = oldRecords("rows").map((record) => ({ ...record, value: "last", timestamp: 1 }))
    await t.send(...oldRecords("rows"), ...earlier)
    const first = await t.start("a", app)
    await endsWith(t, new Map(keys.map((key) => [key, "last"])))
    await first.app.close()
    await t.send(...newRecords("rows"))
    await t.start("a", app)
    await t.until("the rows are new", async () => isDeepStrictEqual(await rowsIn(t, "out"), newest))
  }))

test("a versioned join sends the result of its present rows, also with an earlier time than a deleted row", () =>
  inAppWorld({ topics }, async (t) => {
    const versioned = { versioned: "1h" } as const
    const table = (app: Topology) => app.table(texts("rows")).leftJoin(app.table(texts("others")), String, versioned)
    await t.send(
      { topic: "rows", key: "k", value: "old", timestamp: 1 },
      { topic: "others", key: "k", value: "partner", timestamp: 10 },
    )
    await t.start("a", writing(table))
    await endsWith(t, new Map([["k", "old"]]))
    await t.send({ topic: "others", key: "k", value: null, timestamp: 12 })
    await t.broker.passTime(1_000)
    await t.send({ topic: "rows", key: "k", value: "new", timestamp: 5 })
    await endsWith(t, new Map([["k", "new"]]))
  }))
