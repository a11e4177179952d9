import assert from "node:assert/strict"
import { test } from "node:test"
import { json, string } from "../../client/typed/codecs.js"
import { topic } from "../../client/typed/topic.js"
import type { Table } from "../dsl/table.js"
import { type Topology, topology } from "../dsl/topology.js"
import { tumbling } from "../dsl/windows.js"
import { inAppWorld } from "../runtime/fixtures/app-world.js"
import type { StreamsConfig } from "../runtime/options.js"
import { sql } from "../sql/program.js"

const named = (name: string) => topic(name, { key: string, value: json<number>() })
const [clicks, out] = [named("clicks"), named("out")]
const all = [1, 2, 3, 4, 5]

type Use = (counts: Table<string, number, never>, app: Topology) => void

function counting(use: Use): Topology {
  const app = topology()
  use(app.stream(clicks).groupByKey().count({ store: "counts" }), app)
  return app
}

/** Five records of one key arrive between two commits. */
async function run(app: Topology, options: Partial<StreamsConfig> = {}): Promise<{ sent: unknown[]; logged: number }> {
  const result = { sent: [] as unknown[], logged: 0 }
  await inAppWorld({ topics: { clicks: 1, out: 1 } }, async (t) => {
    await t.send(...all.map(() => ({ topic: "clicks", key: "ann", value: "1" })))
    await t.start("one", app, options)
    await t.broker.passTime(2_000)
    result.sent = (await t.values("out")).map((text) => JSON.parse(text))
    const changelog = (await t.admin.listTopics()).find(({ name }) => name.endsWith("-changelog"))!
    result.logged = (await t.read(changelog.name)).length
  })
  return result
}

const alerting: Use = (counts) =>
  counts
    .toStream()
    .filter((count) => count === 3)
    .to(out)

test("a function of a stream gets each update of a table, and the changelog only the last", async () =>
  assert.deepEqual(await run(counting(alerting)), { sent: [3], logged: 1 }))

test("with the option cacheBytes, a function of a stream gets only the last update", async () =>
  assert.deepEqual((await run(counting(alerting), { cacheBytes: 10 << 20 })).sent, []))

const eachUpdate: Record<string, Use> = {
  "a function chooses the topic": (counts) => counts.toStream().to(() => out),
  "a function chooses the partition": (counts) => counts.to(out, { partition: () => 0 }),
  "a stored table is in between": (counts) =>
    counts
      .mapValues((count) => count, { store: "copy" })
      .toStream()
      .dropNullValues()
      .to(out),
  "a repartition topic is in between": (counts) =>
    counts
      .groupBy((value) => ({ key: "all", value }))
      .reduce(
        (sum, count) => sum + count,
        (sum, count) => sum - count,
      )
      .toStream()
      .dropNullValues()
      .to(out),
  "a stream looks up a stored table behind it": (counts, app) =>
    app
      .stream(clicks)
      .join(
        counts.mapValues((count) => count, { store: "copy" }),
        (_, count) => count,
        { row: "current" },
      )
      .to(out),
}

for (const [name, use] of Object.entries(eachUpdate))
  test(`a table sends each update if ${name}`, async () => assert.deepEqual((await run(counting(use))).sent, all))

test("a table that is only written to a topic sends its last update", async () =>
  assert.deepEqual((await run(counting((counts) => counts.filter(() => true).to(out)))).sent, [5]))

test("a table of SQL sends its last update", async () => {
  const app = sql(`CREATE STREAM clicks (name VARCHAR KEY, n INT)
    WITH (KAFKA_TOPIC = 'clicks', VALUE_FORMAT = 'DELIMITED');
    CREATE TABLE counts WITH (KAFKA_TOPIC = 'out') AS SELECT name, COUNT(*) AS n FROM clicks GROUP BY name;`)
  assert.deepEqual((await run(app)).sent, [5])
})

for (const [until, isObserved] of [
  ["close", false],
  ["1s", true],
] as const)
  test(`a table before suppress("${until}") and a function ${isObserved ? "sends each update" : "merges updates"}`, () => {
    const app = topology()
    const windows = app
      .stream(clicks)
      .groupByKey()
      .windowedBy(tumbling("1m", { grace: 0 }))
    windows
      .count({ store: "counts" })
      .suppress(until as "close")
      .toStream()
      .forEach(() => {})
    const names = [...app.plan("app").observed.byDefault].map(({ name }) => name)
    assert.equal(names.includes("counts"), isObserved)
  })
