import assert from "node:assert/strict"
import { test } from "node:test"
import type { RegistryTransport } from "../../../../client/schema/transport.js"
import { avro } from "../../../registry/fixtures/registry-world.js"
import { inConsoleWorld } from "../../fixtures/console-world.js"

const schema = (subject: string, text: string) => ({ subject, type: "AVRO" as const, text, references: [] })

test("no read and no check creates a topic or a producer of the registry", () =>
  inConsoleWorld(async (c) => {
    assert.deepEqual((await c.call("schemas.list", {})).subjects, [])
    assert.deepEqual((await c.call("schemas.subject", { subject: "s" })).versions, [])
    assert.equal((await c.call("schemas.summaries", { subjects: ["s", ".."] }))[0]!.version, null)
    assert.equal(await c.call("schemas.byId", { id: 1, context: "" }), null)
    assert.equal((await c.call("schemas.check", schema("s", avro("R", "a")))).isCompatible, true)
    assert.deepEqual((await c.g.t.metadata(null)).topics, [])

    await c.g.t.createTopic("_schemas", 1, { "cleanup.policy": "compact" })
    await c.call("schemas.list", {})
    await c.call("schemas.check", schema("s", avro("R", "a")))
    const { rows } = await c.call("topics.usage", { name: null })
    assert.deepEqual(
      rows.map(({ name, records }) => [name, records]),
      [["_schemas", 0]],
    )
  }))

test("a check names the version, the level and the path that break", () =>
  inConsoleWorld(async (c) => {
    await c.call("schemas.register", schema("s", avro("R", "a")))
    const { breaks, ...verdict } = await c.call("schemas.check", schema("s", avro("R", "a", "b")))
    assert.deepEqual(verdict, { isCompatible: false, version: "1", level: "BACKWARD" })
    assert.deepEqual(
      breaks.map(({ path }) => path),
      ["/fields/1"],
    )
    assert.equal((await c.send("schemas.register", schema("s", " "))).status, 400)
  }))

test("a formatted text keeps the digits of large numbers", () =>
  inConsoleWorld(async (c) => {
    const text = '{"type":"record","name":"R","fields":[{"name":"a","type":"long","default":9223372036854775807}]}'
    await c.call("schemas.register", schema("s", text))
    assert.match(
      (await c.call("schemas.version", { subject: "s", version: 1 })).text,
      /\n +"default": 9223372036854775807\n/,
    )
  }))

test("references, referrers and ids stay in their context", () =>
  inConsoleWorld(async (c) => {
    await c.call("schemas.register", schema("other", '"int"'))
    await c.call("schemas.register", schema(":.x:r", avro("R", "a")))
    const references = [{ name: "R", subject: "r", version: 1 }]
    const { id } = await c.call("schemas.register", { ...schema(":.x:user", '["R"]'), references })
    const user = { subject: ":.x:user", version: 1 }
    assert.equal((await c.call("schemas.version", user)).references[0]!.subject, ":.x:r")
    assert.deepEqual(await c.call("schemas.referrers", { subject: ":.x:r", version: 1 }), { versions: [user], more: 0 })
    assert.deepEqual((await c.call("schemas.byId", { id, context: ":.x:" }))?.versions, [user])
    assert.equal(await c.call("schemas.byId", { id, context: "" }), null)
  }))

test("a subject has its own level until it is removed, and a read-only registry offers no change", () =>
  inConsoleWorld(async (c) => {
    await c.call("schemas.register", schema("s", '"int"'))
    const level = async () => (await c.call("schemas.summaries", { subjects: ["s"] }))[0]!.compatibility
    await c.call("schemas.setCompatibility", { subject: null, level: "FULL" })
    await c.call("schemas.setCompatibility", { subject: "s", level: "NONE" })
    assert.equal(await level(), "NONE")
    await c.call("schemas.setCompatibility", { subject: "s", level: null })
    assert.equal(await level(), "FULL")
    await c.g.ask("PUT", "/mode", { mode: "READONLY" })
    const { mode, mayRegister, mayDelete } = await c.call("schemas.subject", { subject: "s" })
    assert.deepEqual([mode, mayRegister, mayDelete], ["READONLY", false, false])
  }))

test("a registry without modes still shows its subjects", () => {
  const registry: RegistryTransport = async (_, path) =>
    path === "/subjects" ? { status: 200, body: '["s"]' } : { status: 404, body: "Not Found" }
  return inConsoleWorld(
    async (c) => {
      const { subjects, mode } = await c.call("schemas.list", {})
      assert.deepEqual([subjects, mode], [["s"], null])
    },
    { console: { registry } },
  )
})

test("a registry that cannot be reached is an error, not a missing subject", () =>
  inConsoleWorld(
    async (c) => {
      const { status, text } = await c.send("schemas.subject", { subject: "s" })
      assert.equal(status, 503)
      assert.match(text, /the schema registry cannot be reached/)
    },
    { console: { registry: () => Promise.reject(new Error("refused")) } },
  ))
