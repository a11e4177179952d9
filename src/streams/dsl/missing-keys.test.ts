import assert from "node:assert/strict"
import { test } from "node:test"
import {
  type Stream,
  session,
  sliding,
  string,
  type Topology,
  testTopology,
  topic,
  topology,
  tumbling,
} from "../index.js"

const codecs = { key: string, value: string }
const [input, other, out] = [topic("input", codecs), topic("other", codecs), topic("out", codecs)]
type Texts = Stream<string | null, string | null>
const grace = { grace: 0 }
const lost = (app: Topology): Texts => app.stream(input).selectKey((_, key) => key ?? undefined)
const cogrouped = (one: Texts, two: Texts): unknown =>
  one.groupByKey().cogroup(String, String).cogroup(two.groupByKey(), String).aggregate()

const needingKeys: Record<string, (app: Topology) => unknown> = {
  "a count": (app) => app.stream(input).groupByKey().count(),
  "a count after groupBy": (app) =>
    app
      .stream(input)
      .groupBy((_, key) => key ?? undefined)
      .count(),
  "tumbling windows": (app) => app.stream(input).groupByKey().windowedBy(tumbling(10, grace)).count(),
  "sliding windows": (app) => app.stream(input).groupByKey().windowedBy(sliding(10, grace)).count(),
  sessions: (app) => app.stream(input).groupByKey().windowedBy(session(10, grace)).count(),
  "a cogroup": (app) => cogrouped(app.stream(other), app.stream(input)),
  repartition: (app) => app.stream(input).repartition().to(out),
  toTable: (app) => app.stream(input).toTable().to(out),
  "toTable after selectKey": (app) => lost(app).toTable({ order: "arrival" }).to(out),
  "a table": (app) => app.table(input, { store: "rows" }),
  "a global table": (app) => app.globalTable(input),
}

function built(build: (app: Topology) => unknown): Topology {
  const app = topology()
  build(app)
  return app
}

for (const [operator, build] of Object.entries(needingKeys)) {
  test(`a record without a key stops ${operator} with the remedy`, async () => {
    await assert.rejects(testTopology(built(build)).send(input, { value: "a" }), {
      code: "RECORD_FAILED",
      message: /offset 0 of input-0: .*it has no key\. .*(filter|Produce).*set onError/,
    })
  })

  test(`a deletion does not stop ${operator}, with or without a key`, async () => {
    await testTopology(built(build)).send(input, [{ key: "k", value: null }, { value: null }])
  })
}

test("a record without a key can become a dead letter, and the count goes on", async () => {
  const app = topology()
  const counts = lost(app).groupByKey().count()
  const driver = testTopology(app, { onError: "deadLetter", deadLetterTopic: out.name })
  await driver.send(input, [{ key: "k", value: "a" }, { value: "b" }, { key: "k", value: "c" }])
  assert.deepEqual([driver.store(counts).get("k"), (await driver.read(out)).map(({ value }) => value)], [2, ["b"]])
})

for (const [kind, results] of [
  ["join", []],
  ["leftJoin", ["a null"]],
] as const)
  for (const [side, left] of Object.entries({ source: (app: Topology) => app.stream(input), selectKey: lost }))
    test(`in ${kind} after a ${side}, a record without a key has no partner and does not fail`, async () => {
      const both = (value: string, partner: string | null): string => `${value} ${partner}`
      for (const join of [
        (app: Topology) => left(app)[kind as "leftJoin"](app.table(other), both, { row: "current" }),
        (app: Topology) => left(app)[kind as "leftJoin"](app.stream(other), both, { within: 1, grace: 0 }),
      ]) {
        const driver = testTopology(built((app) => join(app).to(out)))
        await driver.send(input, { value: "a" })
        assert.deepEqual(
          (await driver.read(out)).map(({ value }) => value),
          results,
        )
      }
    })

const members = { key: { key: undefined, value: "" }, value: { key: "group", value: undefined } }
for (const [part, member] of Object.entries(members)) {
  const grouped = (app: Topology) =>
    app
      .table(input)
      .groupBy((row) => (row === "good" ? { key: "group", value: "" } : member))
      .count({ store: "counts" })

  test(`a row for which groupBy of a table returns no ${part} stops the application with the remedy`, async () => {
    await assert.rejects(testTopology(built(grouped)).send(input, { key: "k", value: "bad" }), {
      code: "RECORD_FAILED",
      message: new RegExp(`has returned no ${part}\\. .*filter`),
    })
  })

  test(`a skipped row without a ${part} leaves its former group, and can be replaced or deleted`, async () => {
    let failures = 0
    const onError = (): "skip" => {
      failures++
      return "skip"
    }
    const driver = testTopology(built(grouped), { onError })
    const counts = []
    for (const value of ["good", "bad", "good", "bad", null]) {
      await driver.send(input, { key: "k", value })
      counts.push(driver.store("counts").get("group"))
    }
    assert.deepEqual([counts, failures], [[1, 0, 1, 0, 0], 2])
  })
}
