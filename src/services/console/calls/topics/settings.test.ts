import assert from "node:assert/strict"
import { test } from "node:test"
import { type ConsoleCaller, inConsoleWorld } from "../../fixtures/console-world.js"
import { typedValue } from "../../shared/setting-values.js"
import type { SettingsOwner } from "../../shared/settings.js"

const topic = { type: "topic", name: "t" } as const
const broker = { type: "broker", name: "1" } as const

const settingOf = async (c: ConsoleCaller, owner: SettingsOwner, name: string) =>
  (await c.call("settings.list", owner)).settings.find((each) => each.name === name)!

test("a changed setting shows the value that a reset restores, in its own unit", () =>
  inConsoleWorld(
    async (c) => {
      await c.g.t.createTopic("t")
      const state = async () => {
        const { value, source, inherited } = await settingOf(c, topic, "retention.ms")
        return [value, source, inherited]
      }
      await c.act("settings.change", { ...topic, setting: "retention.ms", value: "5" })
      assert.deepEqual(await state(), ["5", "topic", "7200000"])
      await c.act("settings.change", { ...topic, setting: "retention.ms", value: null })
      assert.deepEqual(await state(), ["7200000", "file", "7200000"])
    },
    { settings: { "log.retention.hours": "2" } },
  ))

test("a refused change has the reason of the broker", () =>
  inConsoleWorld(async (c) => {
    await c.g.t.createTopic("t")
    const { status, text } = await c.attempt("settings.change", { ...topic, setting: "segment.bytes", value: "1" })
    assert.equal(status, 409)
    assert.match(text, /segment\.bytes.*at least/)
  }))

test("a broker has secret, read-only and changeable settings", () =>
  inConsoleWorld(
    async (c) => {
      assert.doesNotMatch((await c.send("settings.list", broker)).text, /hidden-word/)
      assert.equal((await settingOf(c, broker, "ssl.key.password")).isSecret, true)
      assert.match((await settingOf(c, broker, "node.id")).readOnlyBecause!, /settings file/)
      await c.act("settings.change", { ...broker, setting: "log.cleaner.min.compaction.lag.ms", value: "2" })
      const { value, source, inherited } = await settingOf(c, broker, "log.cleaner.min.compaction.lag.ms")
      assert.deepEqual([value, source, inherited], ["2", "broker", "0"])
    },
    { settings: { "ssl.key.password": "hidden-word" } },
  ))

test("sizes and durations can be typed as the pages show them", () => {
  assert.deepEqual(
    ["7 d", "5 min", "-1", "7 dys"].map((text) => typedValue("retention.ms", text)),
    ["604800000", "300000", "-1", undefined],
  )
  assert.equal(typedValue("retention.bytes", "1 GB"), "1000000000")
})
