import assert from "node:assert/strict"
import { test } from "node:test"
import { inThreeNodes } from "../../../../client/admin/fixtures/admin-world.js"
import { batchOf } from "../../../../programs/node/fixtures/broker-world.js"
import { type ConsoleCaller, consoleOn, inConsoleWorld, loadAllCode } from "../../fixtures/console-world.js"

await loadAllCode()

const dayMs = 86_400_000
const broker = { type: "broker", name: "1" } as const

const settingOf = async (c: ConsoleCaller, name: string, owner = "1") =>
  (await c.call("settings.list", { ...broker, name: owner })).settings.find((each) => each.name === name)!

test("a setting that the broker would ignore or refuse is read-only, with the reason of the command", () =>
  inConsoleWorld(async (c) => {
    for (const [setting, value, reason] of [
      ["sasl.enabled.mechanisms", "PLAIN", /no effect, also after a restart/],
      ["listeners", "PLAINTEXT://:9999", /no effect, also after a restart/],
      ["num.io.threads", "4", /no effect in this version/],
      ["ssl.keystore.location", "/keys", /only for a listener/],
    ] as const) {
      assert.match((await settingOf(c, setting)).readOnlyBecause!, reason)
      assert.equal((await c.attempt("settings.change", { ...broker, setting, value })).status, 409)
    }
  }))

test("a stored value that the broker does not use is not shown as its value, and can be reset", () =>
  inConsoleWorld(async (c) => {
    const setting = "sasl.enabled.mechanisms"
    await c.g.t.alter(4, "1", { [setting]: "PLAIN" })
    const { value, source, stored, isStoredIgnored } = await settingOf(c, setting)
    assert.deepEqual([value, source, stored, isStoredIgnored], ["GSSAPI", "default", "broker", true])
    await c.act("settings.change", { ...broker, setting, value: null })
    assert.equal((await settingOf(c, setting)).stored, null)
  }))

test("a default is in the unit of its setting, and only a change that keeps less warns of a loss", () =>
  inConsoleWorld(async (c) => {
    const { t } = c.g
    await t.createTopic("t")
    await t.produce(batchOf(["a", "b"], { timestamp: Math.floor(t.clients.env.clock.wallMs()) - 2 * dayMs }))
    const change = (days: number | null) => ({
      ...broker,
      setting: "log.retention.ms",
      value: days === null ? null : String(days * dayMs),
    })
    const lossOf = async (days: number | null) => (await c.preview("settings.change", change(days))).state.loss
    assert.deepEqual([await lossOf(30), await lossOf(3)], ["none", "later"])
    await c.act("settings.change", change(3))
    assert.equal((await settingOf(c, "log.retention.ms")).inherited, String(7 * dayMs))
    assert.equal(await lossOf(null), "none")
    assert.match((await c.preview("settings.change", change(1))).losses.join(), /lets 2 records of t expire/)
  }))

test("a default of Ottla does not have the file as its source", () =>
  inConsoleWorld(async (c) => {
    const { value, source } = await settingOf(c, "broker.session.timeout.ms")
    assert.deepEqual([value, source], ["2000", "default"])
  }))

test("a setting is changed and reset for all brokers, and the preview names a broker with its own value", () =>
  inThreeNodes(async (t) => {
    const c = consoleOn(t.clients.env, t.addressOf(1))
    const all = { type: "broker", name: "" } as const
    assert.equal((await settingOf(c, "min.insync.replicas")).scopes[0], "cluster")
    await c.act("settings.change", { ...all, setting: "min.insync.replicas", value: "3" })
    assert.equal((await settingOf(c, "min.insync.replicas", "3")).value, "3")

    const change = { ...all, setting: "log.cleaner.min.compaction.lag.ms", value: "5" }
    const own = () => c.act("settings.change", { ...change, name: "2", value: "9" })
    const { outdated } = await c.confirm("settings.change", change, own)
    assert.deepEqual(
      outdated?.state.values.map(({ after }) => after),
      ["5", "9", "5"],
    )
    await c.act("settings.change", change)
    assert.equal((await settingOf(c, "log.cleaner.min.compaction.lag.ms")).stored, "cluster")
    await c.act("settings.change", { ...change, value: null })
    assert.equal((await settingOf(c, "log.cleaner.min.compaction.lag.ms")).value, "0")
  }))

test("the overview has the warnings of the command about brokers that differ", () =>
  inThreeNodes(async (t) => {
    const c = consoleOn(t.clients.env, t.addressOf(1))
    assert.deepEqual(await c.call("cluster.warnings", {}), [])
    await c.act("settings.change", { ...broker, setting: "log.retention.bytes", value: "1000000" })
    assert.match((await c.call("cluster.warnings", {}))!.join(), /brokers differ in log.retention.bytes/)
  }))
