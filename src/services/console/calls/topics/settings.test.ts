import assert from "node:assert/strict"
import { test } from "node:test"
import { type ConsoleCaller, inConsoleWorld } from "../../fixtures/console-world.js"
import { lossOf, typedValue } from "../../shared/setting-values.js"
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
      await c.call("settings.change", { ...topic, setting: "retention.ms", value: "5" })
      assert.deepEqual(await state(), ["5", "topic", "7200000"])
      await c.call("settings.change", { ...topic, setting: "retention.ms", value: null })
      assert.deepEqual(await state(), ["7200000", "default", "7200000"])
    },
    { settings: { "log.retention.hours": "2" } },
  ))

test("a refused change has the reason of the broker", () =>
  inConsoleWorld(async (c) => {
    await c.g.t.createTopic("t")
    const { status, text } = await c.send("settings.change", { ...topic, setting: "segment.bytes", value: "1" })
    assert.equal(status, 400)
    assert.match(text, /segment\.bytes.*at least/)
  }))

test("a broker has secret, read-only and changeable settings", () =>
  inConsoleWorld(
    async (c) => {
      assert.doesNotMatch((await c.send("settings.list", broker)).text, /hidden-word/)
      assert.equal((await settingOf(c, broker, "ssl.key.password")).isSecret, true)
      assert.equal((await settingOf(c, broker, "node.id")).isReadOnly, true)
      await c.call("settings.change", { ...broker, setting: "log.cleaner.threads", value: "2" })
      const { value, source, inherited } = await settingOf(c, broker, "log.cleaner.threads")
      assert.deepEqual([value, source, inherited], ["2", "broker", "1"])
    },
    { settings: { "ssl.key.password": "hidden-word" } },
  ))

test("only changes that can delete records have a warning", () => {
  const cases = [
    ["retention.ms", "1000", "999", true],
    ["retention.ms", "1000", "1001", false],
    ["retention.ms", "1000", "-1", false],
    ["retention.ms", "1000", null, true],
    ["log.retention.bytes", "-1", "5", true],
    ["cleanup.policy", "delete", "compact", true],
    ["cleanup.policy", "compact", "compact,delete", true],
    ["cleanup.policy", "compact,delete", "compact", false],
    ["segment.ms", "1000", "1", false],
  ] as const
  for (const [name, before, after, warns] of cases)
    assert.equal(lossOf(name, before, after) !== undefined, warns, `${name}: ${before} to ${after}`)
})

test("sizes and durations can be typed as the pages show them", () => {
  assert.deepEqual(
    ["7 d", "5 min", "-1", "7 dys"].map((text) => typedValue("retention.ms", text)),
    ["604800000", "300000", "-1", undefined],
  )
  assert.equal(typedValue("retention.bytes", "1 GB"), "1000000000")
})
