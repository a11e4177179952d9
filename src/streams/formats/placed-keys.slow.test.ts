import assert from "node:assert/strict"
import { test } from "node:test"
import { string } from "../../client/typed/codecs.js"
import { topic } from "../../client/typed/topic.js"
import { partitionOfKey } from "../../core/base/murmur2.js"
import { deferred } from "../../core/env/waiting.js"
import { type Topology, topology } from "../dsl/topology.js"
import { tumbling, windowed } from "../dsl/windows.js"
import { type AppWorld, inAppWorld } from "../runtime/fixtures/app-world.js"
import { texts } from "../runtime/fixtures/topologies.js"
import { sql } from "../sql/program.js"

type Placement = (key: string) => number

const partitions = 3
const [a, b, text] = [texts("a"), texts("b"), texts("out")]
const keysOf = (prefix: string, length = 40): string[] => Array.from({ length }, (_, index) => prefix + index)
const hashed: Placement = (key) => partitionOfKey(key, partitions)
const other: Placement = (key) => (hashed(key) + 1) % partitions
const refusal = (reason: RegExp): object => ({ code: "INCOMPATIBLE_KEYS", message: reason })

const inWorld = (run: (t: AppWorld) => Promise<void>): Promise<void> =>
  inAppWorld({ topics: { a: partitions, b: partitions, out: partitions } }, run)

const write = (t: AppWorld, topic: string, keys: readonly string[], place: Placement): Promise<void> =>
  t.send(...keys.map((key) => ({ topic, key, value: "{}", partition: place(key) })))

function built(add: (app: Topology) => unknown): Topology {
  const app = topology()
  add(app)
  return app
}

const counting = (): Topology => built((app) => app.stream(a).groupByKey().count())
const joining = (): Topology => built((app) => app.stream(a).join(app.table(b), String, { row: "current" }).to(text))

async function processed(t: AppWorld, app: Topology): Promise<void> {
  const instance = await t.start("one", app)
  await t.until("an offset is committed", async () => (await t.admin.listGroupOffsets("app")).length > 0)
  await instance.app.close()
}

test("a new topology is refused each time if a key is in two partitions, until it repartitions", () =>
  inWorld(async (t) => {
    await write(t, "a", ["k"], () => 0)
    await write(t, "a", ["k"], () => 2)
    const reason = /offset 0 of a-0 and at offset 0 of a-2 have the same key.*repartition\(\).*AS SELECT/
    const statement = "SELECT COUNT(*) FROM a GROUP BY ROWKEY EMIT CHANGES"
    for (const app of [
      counting(),
      counting(),
      built((app) => app.table(a, { store: "rows", logged: false })),
      sql(`CREATE STREAM a (id STRING KEY, n INT); ${statement.replace("ROWKEY", "id")}`, { onRow() {} }),
    ])
      await assert.rejects(t.start("one", app), refusal(reason))
    await processed(
      t,
      built((app) => app.stream(a).repartition().groupByKey().count()),
    )
  }))

for (const [name, build] of Object.entries<(app: Topology) => unknown>({
  "a join with a table": (app) => app.stream(a).join(app.table(b), String, { row: "current" }),
  "a join of streams": (app) => app.stream(a).join(app.stream(b), String, { within: 1, grace: 0 }),
  "a merge before a grouping": (app) => app.stream(a).merge(app.stream(b)).groupByKey().count(),
  "one table of two topics": (app) => app.stream([a, b]).toTable({ store: "rows" }),
}))
  test(`topics with the same key in different partitions are refused: ${name}`, () =>
    inWorld(async (t) => {
      await write(t, "a", ["k"], () => 0)
      await write(t, "b", ["k"], () => 1)
      await assert.rejects(t.start("one", built(build)), refusal(/of a-0 and .* of b-1 have the same key/))
    }))

test("a join is refused if only one side is placed by murmur2, also without a common key", () =>
  inWorld(async (t) => {
    await write(t, "a", keysOf("a"), hashed)
    await write(t, "b", keysOf("b"), other)
    await assert.rejects(t.start("one", joining()), refusal(/of b-\d .* murmur2.* the topic a.*repartition\(\)/))
  }))

for (const [name, build] of Object.entries<(app: Topology) => unknown>({
  "new keys": (app) => app.stream(a).selectKey(String).join(app.table(b), String, { row: "current" }),
  "a foreign key": (app) => app.table(a).join(app.table(b), String, { on: String }),
}))
  test(`a source that meets a repartition topic must be placed by murmur2: ${name}`, () =>
    inWorld(async (t) => {
      await write(t, "b", ["k"], other)
      await assert.rejects(t.start("one", built(build)), refusal(/of b-\d .* murmur2.* the topic app-/))
    }))

for (const [name, build] of Object.entries<(app: Topology) => unknown>({
  "both sides of a join": (app) => app.stream(a).join(app.table(b), String, { row: "current" }),
  "a repartition topic with a partitioner": (app) =>
    app
      .stream(a)
      .repartition({ partition: (_, key) => other(key!) })
      .join(app.table(b), String, { row: "current" }),
  "the left side of a foreign key": (app) => app.table(a).join(app.table(text), String, { on: String }),
}))
  test(`another partitioner is accepted where all agree on it: ${name}`, () =>
    inWorld(async (t) => {
      for (const name of ["a", "b"]) await write(t, name, keysOf("k"), other)
      await t.start("one", built(build))
    }))

test("a few keys that are where murmur2 places them do not show the partitioner of their topic", () =>
  inWorld(async (t) => {
    await write(t, "a", keysOf("a", 5), hashed)
    await write(t, "b", keysOf("b"), other)
    await t.start("one", joining())
  }))

test("records without a key or with an empty one, and aborted records, may be in any partition", () =>
  inWorld(async (t) => {
    for (const key of [null, ""])
      await t.send(...[0, 1].map((partition) => ({ topic: "a", key, value: "", partition })))
    await write(t, "a", ["k"], () => 0)
    await using producer = t.client.producer({ transactionalId: "aborting" })
    const aborted = producer.transaction(async (transaction) => {
      await transaction.send({ topic: "a", key: "k", value: "", partition: 1 })
      throw new Error("abort")
    })
    await assert.rejects(aborted, /abort/)
    await t.start("one", counting())
  }))

test("keys may be anywhere for operators without state by key, and for global tables", () =>
  inWorld(async (t) => {
    for (const name of ["a", "b"]) for (const place of [hashed, other]) await write(t, name, keysOf("k"), place)
    const app = built((app) => app.table(a).toStream().join(app.globalTable(b), String).groupBy(String).count())
    await t.start("one", app)
  }))

test("keys with windows are placed without their window", () =>
  inWorld(async (t) => {
    const windows = tumbling(10, { grace: 0 })
    const results = topic("b", { key: windowed(string, windows), value: string })
    const counts = (app: Topology) => app.stream(a).groupBy(String).windowedBy(windows).count().mapValues(String)
    await t.send(...keysOf("k").map((value) => ({ topic: "a", value })))
    const writer = built((app) => counts(app).to(results))
    await t.start("writer", writer, { group: "writer" })
    await t.until("the results are written", async () => (await t.read("b")).length === 40)
    await t.start(
      "one",
      built((app) => counts(app).join(app.table(results), String)),
    )
  }))

test("the beginning of a partition counts only if the application reads it", () =>
  inWorld(async (t) => {
    await write(t, "a", ["k"], () => 0)
    await write(t, "a", keysOf("later", 600), () => 0)
    await write(t, "a", ["k"], () => 1)
    await assert.rejects(t.start("one", counting()), refusal(/same key/))
    await t.start("two", counting(), { group: "latest", from: "latest" })
    await t.admin.alterGroupOffsets("app", [{ topic: "a", partition: 0, offset: 1n }])
    await t.start("one", counting())
  }))

test("an application that has run is not stopped, also if one side of its join had no records", () =>
  inWorld(async (t) => {
    await write(t, "a", keysOf("k"), hashed)
    await processed(t, joining())
    for (const name of ["a", "b"]) await write(t, name, keysOf("k"), other)
    await t.start("one", joining())
  }))

test("a new join of a running application with a new topic is checked", () =>
  inWorld(async (t) => {
    await write(t, "a", keysOf("k"), hashed)
    await processed(
      t,
      built((app) => app.stream(a).to(text)),
    )
    await write(t, "b", keysOf("k"), other)
    await assert.rejects(t.start("one", joining()), refusal(/same key/))
  }))

test("a second process starts with a warning if the first one has passed the check", () =>
  inWorld(async (t) => {
    // It commits no offset while its call runs.
    const held = deferred()
    const waiting = built((app) => {
      app.stream(a).groupByKey().count()
      app.stream(a).mapValues(() => held.promise)
    })
    const first = await t.start("one", waiting)
    await t.shared([first], partitions)
    for (const place of [hashed, other]) await write(t, "a", ["k"], place)
    const { app, warnings } = t.create("two", waiting)
    const started = app.start()
    await t.until("the second process warns", () => /same key/.test(warnings.join()))
    held.resolve()
    await started
  }))
