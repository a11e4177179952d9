import assert from "node:assert/strict"
import { test } from "node:test"
import type { ErrorPolicy } from "../errors.js"
import { hopping, session, sliding, string, testTopology, topic, topology, tumbling } from "../index.js"
import type { Topology } from "../dsl/topology.js"

const [events, rows, letters] = ["events", "rows", "letters"].map((name) => topic(name, { key: string, value: string }))
const noGrace = { grace: 0 }
const grouped = (app: Topology) => app.stream(events!).groupByKey()

/** Each builds an operator, and has the time of a record that is late for it when both topics are at 1,000. */
const operators: Record<string, [build: (app: Topology) => unknown, lateMs: number]> = {
  "a tumbling window": [(app) => grouped(app).windowedBy(tumbling(10, noGrace)).count(), 500],
  "several hopping windows": [
    (app) =>
      grouped(app)
        .windowedBy(hopping(30, 10, noGrace))
        .count(),
    500,
  ],
  "some of its hopping windows": [
    (app) =>
      grouped(app)
        .windowedBy(hopping(30, 10, noGrace))
        .count(),
    985,
  ],
  "a sliding window": [(app) => grouped(app).windowedBy(sliding(10, noGrace)).count(), 500],
  "some of its sliding windows": [(app) => grouped(app).windowedBy(sliding(10, noGrace)).count(), 995],
  "a session": [(app) => grouped(app).windowedBy(session(10, noGrace)).count(), 500],
  "a versioned table": [(app) => app.table(events!, { versioned: 10 }), 500],
  "a join of streams": [(app) => app.stream(events!).join(app.stream(rows!), () => "", { within: 10, grace: 0 }), 500],
  "a join with a table": [(app) => app.stream(events!).join(app.table(rows!, { versioned: 10 }), () => ""), 500],
}

async function lettersOf([build, lateMs]: (typeof operators)[string], onError: ErrorPolicy): Promise<unknown[]> {
  const app = topology()
  build(app)
  const driver = testTopology(app, { onError, deadLetterTopic: "letters" })
  if (app.describe().text.includes("rows")) await driver.send(rows!, { key: "a", value: "row", timestamp: 1000 })
  await driver.send(events!, { key: "a", value: "new", timestamp: 1000 })
  await driver.send(events!, { key: "a", value: "late", timestamp: lateMs })
  assert.ok(driver.counts.values().some(({ dropped }) => dropped.has("late")))
  return (await driver.read(letters!)).map(({ value }) => value)
}

for (const [name, operator] of Object.entries(operators))
  test(`a record that is late for ${name} is one dead letter if onError says so, and stops nothing`, async () => {
    assert.deepEqual(await lettersOf(operator, "deadLetter"), ["late"])
    assert.deepEqual(await lettersOf(operator, ({ kind }) => (kind === "late" ? "deadLetter" : "stop")), ["late"])
    for (const onError of ["stop", "skip", () => "stop" as const, () => assert.fail()] as const)
      assert.deepEqual(await lettersOf(operator, onError), [])
  })
