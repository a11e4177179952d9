import assert from "node:assert/strict"
import { test } from "node:test"
import { string } from "../../client/typed/codecs.js"
import { windowStore } from "../dsl/stores.js"
import { topology } from "../dsl/topology.js"
import { session, tumbling } from "../dsl/windows.js"
import { type AppWorld, inAppWorld } from "./fixtures/app-world.js"
import { texts, windowedCount } from "./fixtures/topologies.js"

const story = { topics: { lines: 1, right: 1 }, options: { cacheBytes: 0 } }
const dayMs = 86_400_000
const changelog = "app-totals-changelog"

const send = (t: AppWorld, topic: string, days: number[]) =>
  t.send(...days.map((day) => ({ topic, key: "tea", value: "1", timestamp: day * dayMs })))
const daysIn = async (t: AppWorld, topic: string) => (await t.read(topic)).map(({ timestamp }) => timestamp / dayMs)

test("changelogs of windows, sessions and joins keep a day more than their stores, by stream time", () =>
  inAppWorld(story, async (t) => {
    const built = topology()
    const lines = built.stream(texts("lines"))
    lines
      .groupByKey()
      .windowedBy(tumbling("1h", { grace: 0 }))
      .count({ store: "windows" })
    lines
      .groupByKey()
      .windowedBy(session("1h", { grace: 0 }))
      .count({ store: "sessions" })
    lines.join(built.stream(texts("right")), (left) => left, { within: "1h", grace: 0 })
    await t.start("a", built)
    for (const topic of ["lines", "right"]) await send(t, topic, [1, 2, 3, 4, 5])
    await t.broker.passTime(35_000)
    const changelogs = (await t.admin.listTopics()).filter(({ name }) => name.endsWith("-changelog"))
    assert.deepEqual(await Promise.all(changelogs.map(({ name }) => daysIn(t, name))), Array(4).fill([4, 5]))
  }))

test("short runs trim their changelog too", () =>
  inAppWorld(story, async (t) => {
    for (const day of [1, 5]) {
      await using _ = (await t.start("a", windowedCount("1h"))).app
      await send(t, "lines", [day])
      await t.broker.passTime(1_000)
    }
    assert.deepEqual(await daysIn(t, changelog), [5])
  }))

test("an early record stays while the later window that it has written is in the store", () =>
  inAppWorld(story, async (t) => {
    for (const day of [1, 9]) {
      const built = topology()
      const totals = windowStore("totals", { key: string, value: string, size: "1h", retention: "1h" })
      built
        .stream(texts("lines"))
        .process((context) => ({ process: () => context.store(totals).put(`of day ${day}`, "1", 9 * dayMs) }), {
          stores: [totals],
        })
      await using _ = (await t.start("a", built)).app
      await send(t, "lines", [day])
      await t.broker.passTime(1_000)
    }
    assert.deepEqual(await daysIn(t, changelog), [1, 9])
  }))

for (const stateDir of ["/state", undefined])
  test(`if a changelog has lost all records, ${stateDir ? "the local copy stays" : "the start warns"}`, () =>
    inAppWorld(story, async (t) => {
      const options = stateDir === undefined ? {} : { stateDir }
      const { app } = await t.start("a", windowedCount("1h"), options)
      await send(t, "lines", [1])
      await t.broker.passTime(1_000)
      await app.close()
      await t.admin.deleteRecords([{ topic: changelog, partition: 0, before: 2n }])
      const { warnings } = await t.start("a", windowedCount("1h"), options)
      await send(t, "lines", [1])
      await t.broker.passTime(1_000)
      assert.match(warnings.join(), stateDir ? /^$/ : /begins empty.*streams reset app/)
      assert.equal((await t.read(changelog))[0]!.value!.readBigInt64BE(), stateDir ? 2n : 1n)
    }))
