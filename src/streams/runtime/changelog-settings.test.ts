import assert from "node:assert/strict"
import { test } from "node:test"
import { topology } from "../dsl/topology.js"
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

test("the retention of a changelog is raised for longer windows, and never lowered", () =>
  inAppWorld(story, async (t) => {
    assert.equal(await settingAfter(t, windowedCount("1d"), "retention.ms"), 2 * dayMs)
    assert.equal(await settingAfter(t, windowedCount("30d"), "retention.ms"), 31 * dayMs)
    assert.equal(await settingAfter(t, windowedCount("1d"), "retention.ms"), 31 * dayMs)
    await t.broker.alterTopic(name, { "retention.ms": "-1", "cleanup.policy": "delete,compact" })
    assert.equal(await settingAfter(t, windowedCount("30d"), "retention.ms"), -1)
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
