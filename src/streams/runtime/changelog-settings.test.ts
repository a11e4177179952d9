import assert from "node:assert/strict"
import { test } from "node:test"
import { topology } from "../dsl/topology.js"
import { tumbling } from "../dsl/windows.js"
import { type AppWorld, inAppWorld } from "./fixtures/app-world.js"
import { texts, windowedCount } from "./fixtures/topologies.js"

const story = { topics: { lines: 1 } }
const name = "app-totals-changelog"
const dayMs = 86_400_000

async function settingAfter(t: AppWorld, built: ReturnType<typeof topology>, key: string): Promise<number> {
  await (await t.start("a", built)).app.close()
  const [result] = await t.admin.describeConfigs([{ type: "topic", name, keys: [key] }])
  return result!.error === undefined ? Number(result!.configs[0]!.value) : assert.fail(result!.error)
}

test("the changelog of windows has no retention by the wall clock, also if it had one", () =>
  inAppWorld(story, async (t) => {
    assert.equal(await settingAfter(t, windowedCount("1d"), "retention.ms"), -1)
    await t.broker.alterTopic(name, { "retention.ms": String(2 * dayMs), "cleanup.policy": "delete,compact" })
    assert.equal(await settingAfter(t, windowedCount("1d"), "retention.ms"), -1)
  }))

test("a retention in topicConfigs is raised, and never lowered", () =>
  inAppWorld(story, async (t) => {
    for (const [days, expected] of [
      [2, 2],
      [31, 31],
      [2, 31],
    ] as const) {
      const built = topology()
      const topicConfigs = { "retention.ms": String(days * dayMs) }
      built
        .stream(texts("lines"))
        .groupByKey()
        .windowedBy(tumbling("1d", { grace: 0 }))
        .count({ store: "totals", topicConfigs })
      assert.equal(await settingAfter(t, built, "retention.ms"), expected * dayMs)
    }
  }))

test("compaction is delayed for a longer history", () =>
  inAppWorld(story, async (t) => {
    for (const days of [1, 5]) {
      const built = topology()
      built.table(texts("lines"), { store: "totals", versioned: days * dayMs })
      assert.equal(await settingAfter(t, built, "min.compaction.lag.ms"), (days + 1) * dayMs)
    }
  }))

for (const [before, after] of [
  ["1h", undefined],
  [undefined, "1h"],
] as const)
  test(`a store that ${after ? "gets" : "loses"} windows under the same name stops the start`, () =>
    inAppWorld(story, async (t) => {
      await (await t.start("a", windowedCount(before))).app.close()
      await assert.rejects(t.start("a", windowedCount(after)), {
        code: "STORE_CHANGED",
        message: /app-totals-changelog has cleanup.policy.*another name.*ottla streams reset app/,
      })
    }))
