import assert from "node:assert/strict"
import { test } from "node:test"
import type { Stream } from "../dsl/stream.js"
import { type SourceOptions, type Topology, topology } from "../dsl/topology.js"
import { type AppWorld, inAppWorld } from "./fixtures/app-world.js"
import { texts } from "./fixtures/topologies.js"

type Configs = Record<string, string>

const dayMs = 86_400_000
const [source, out] = [texts("source"), texts("out")]
const endless = { "retention.ms": "-1" }
const byValue: SourceOptions<string, string> = { timestamp: ({ value }) => Number(value) }
const refusal = {
  code: "RESULTS_WOULD_EXPIRE",
  message: /topic out .* from source .*ottla topic alter out -c retention.ms=-1/,
}

function copying(
  options: SourceOptions<string, string> = {},
  write = (records: Stream<string | null, string | null>): void => records.to(out),
): Topology {
  const app = topology()
  write(app.stream(source, options))
  return app
}

const daysAgo = (t: AppWorld, days: number): number => t.broker.clients.env.clock.wallMs() - days * dayMs

/** The source has one record. Its value is a time 60 days ago. `output` undefined: the topic does not exist. */
const inWorld = (input: Configs, output: Configs | undefined, days: number, run: (t: AppWorld) => Promise<void>) =>
  inAppWorld({ topics: {}, settings: { "log.retention.check.interval.ms": "10000" } }, async (t) => {
    await t.broker.createTopic("source", 1, input)
    if (output !== undefined) await t.broker.createTopic("out", 1, output)
    await t.send({ topic: "source", key: "k", value: String(daysAgo(t, 60)), timestamp: daysAgo(t, days) })
    await run(t)
  })

/** Returns the number of results after the broker has applied the retention. */
async function keptResults(t: AppWorld, app: Topology): Promise<number> {
  const instance = await t.start("one", app)
  await t.until("the record is processed", async () => (await t.admin.listGroupOffsets("app")).length > 0)
  await instance.app.close()
  await t.broker.passTime(60_000)
  return (await t.read("out")).length
}

async function retentionOf(t: AppWorld): Promise<number> {
  const [described] = await t.admin.describeConfigs([{ type: "topic", name: "out", keys: ["retention.ms"] }])
  assert.ifError(described!.error)
  return Number(described!.configs[0]!.value)
}

for (const [name, input, days, app, retentionMs] of [
  ["a long retention", { "retention.ms": String(90 * dayMs) }, 60, copying(), 90 * dayMs],
  ["compaction", { "cleanup.policy": "compact" }, 60, copying(), -1],
  ["older times in its values", {}, 0, copying(byValue), 67 * dayMs],
  ["older times and a short retention", { "retention.ms": "3600000" }, 0, copying(byValue), 62 * dayMs],
  ["a repartition topic behind it", endless, 60, copying({}, (records) => records.repartition().to(out)), -1],
  ["a function that chooses the topic", endless, 60, copying({}, (records) => records.to(() => out)), -1],
  ["a short retention", { "retention.ms": "3600000" }, 0, copying(), 7 * dayMs],
] as const)
  test(`a topic that the application creates keeps the results of a source with ${name}`, () =>
    inWorld(input, undefined, days, async (t) =>
      assert.deepEqual([await keptResults(t, app), await retentionOf(t)], [1, retentionMs]),
    ))

test("a new application whose results would expire at once is refused until their topic has a retention", () =>
  inWorld(endless, {}, 60, async (t) => {
    for (const machine of ["one", "two"]) await assert.rejects(t.start(machine, copying()), refusal)
    await t.broker.alterTopic("out", endless)
    assert.equal(await keptResults(t, copying()), 1)
  }))

test("the times that a function finds count for a refusal", () =>
  inWorld(endless, {}, 0, (t) => assert.rejects(t.start("one", copying(byValue)), refusal)))

const lookingUp = copying({}, () => {})
lookingUp
  .stream(texts("fresh"))
  .join(lookingUp.stream(source).toTable({ versioned: "1h" }), String)
  .to(out)

for (const [name, input, output, days, app] of [
  ["the result topic has its own retention", endless, { "retention.ms": String(7 * dayMs) }, 60, copying()],
  ["the result topic is compacted", endless, { "cleanup.policy": "compact" }, 60, copying()],
  ["the broker sets the times of results", endless, { "message.timestamp.type": "LogAppendTime" }, 60, copying()],
  ["both topics have the same retention", { "retention.ms": String(7 * dayMs) }, {}, 8, copying()],
  ["the records are young", endless, {}, 6, copying()],
  ["it skips the old records", endless, {}, 60, copying({ from: "latest" })],
  ["the old records are only looked up", endless, {}, 60, lookingUp],
] as const)
  test(`a new application starts, and the retention stays, if ${name}`, () =>
    inWorld(input, output, days, async (t) => {
      await t.broker.createTopic("fresh")
      const { warnings } = await t.start("one", app)
      assert.deepEqual([warnings, await retentionOf(t)], [[], 7 * dayMs])
    }))

test("with the same retention in both topics, old times in the values cause only a warning", () =>
  inWorld({}, {}, 0, async (t) =>
    assert.match((await t.start("one", copying(byValue))).warnings.join(), /retention.ms=5788800000/),
  ))

test("a dead-letter topic gets the retention too, and one that exists causes only a warning", () =>
  inWorld(endless, undefined, 60, async (t) => {
    await t.broker.createTopic("dead")
    const reading = copying({}, () => {})
    const { warnings } = await t.start("one", reading, { group: "first", deadLetterTopic: "dead" })
    await t.start("two", reading, { deadLetterTopic: "out" })
    assert.match(warnings.join(), /topic dead would delete/)
    assert.equal(await retentionOf(t), -1)
  }))

test("an application that has run before is not refused", () =>
  inWorld(endless, {}, 0, async (t) => {
    await keptResults(t, copying())
    await t.send({ topic: "source", key: "k", value: "old", timestamp: daysAgo(t, 60) })
    await t.start("one", copying())
  }))
