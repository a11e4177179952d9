import assert from "node:assert/strict"
import { test } from "node:test"
import { avroText, inSerdeWorld, order } from "./fixtures/serde-world.js"
import { RegistryClient } from "./registry-client.js"

const first = avroText(order())
const second = avroText(order({ name: "note", type: "string", default: "" }))
const breaking = avroText(order({ name: "price", type: "double" }))

test("a registered schema is found by subject, text, id and guid, also with a slash in the subject", () =>
  inSerdeWorld(async ({ registry }) => {
    const subject = "shop/ä b?.proto"
    const [one, two] = [await registry.register(subject, first), await registry.register(subject, second)]
    assert.deepEqual([await registry.subjects(), await registry.versions(subject)], [[subject], [1, 2]])
    const found = await registry.lookUp(subject, first)
    assert.deepEqual([found.id, found.version, (await registry.version(subject)).id], [one, 1, two])
    assert.equal((await registry.byId(one)).schema, found.schema)
    assert.equal((await registry.byGuid(found.guid!)).schema, found.schema)
    assert.equal(await registry.deleteVersion(subject, "latest"), 2)
    assert.deepEqual(await registry.deleteSubject(subject), [1])
    assert.deepEqual([await registry.subjects(), await registry.subjects({ deleted: true })], [[], [subject]])
    await registry.deleteSubject(subject, { permanent: true })
    await assert.rejects(registry.versions(subject, { deleted: true }), { code: "SUBJECT_NOT_FOUND", errorCode: 40401 })
  }))

test("the level and the mode of a subject decide what is registered, until they are deleted", () =>
  inSerdeWorld(async ({ registry }) => {
    await registry.register("s", first)
    const { isCompatible, messages } = await registry.compatibility("s", breaking)
    assert.deepEqual([isCompatible, /\/fields\/1/.test(messages[0]!)], [false, true])
    await assert.rejects(registry.register("s", breaking), { code: "INCOMPATIBLE_SCHEMA", retriable: false })
    await registry.setConfig({ compatibilityLevel: "NONE" }, "s")
    await registry.setMode("READONLY", "s")
    assert.deepEqual([await registry.mode("s"), await registry.mode()], ["READONLY", "READWRITE"])
    await assert.rejects(registry.register("s", breaking), { errorCode: 42205 })
    await registry.deleteMode("s")
    await registry.register("s", breaking)
    await registry.deleteConfig("s")
    assert.equal((await registry.config("s")).compatibilityLevel, "BACKWARD")
  }))

test("concurrent misses of an id cause one request, and only a success is cached", () =>
  inSerdeWorld(async ({ registry, requests }) => {
    await assert.rejects(registry.byId(1), { code: "SCHEMA_NOT_FOUND" })
    await registry.register("s", first)
    requests.length = 0
    await Promise.all([registry.byId(1), registry.byId(1)])
    await registry.byId(1)
    assert.deepEqual(requests, ["GET /schemas/ids/1"])
  }))

test("a subject that would select the whole registry in a URL is refused without a request", () =>
  inSerdeWorld(async ({ registry, requests }) => {
    for (const name of ["", ".", ".."]) await assert.rejects(registry.deleteConfig(name), { code: "INVALID_CONFIG" })
    assert.deepEqual(requests, [])
  }))

test("a new subject is compatible in a registry that checks only single versions and refuses unknown subjects", async () => {
  const registry = new RegistryClient(async (_method, path) => ({
    status: 404,
    body: JSON.stringify({ error_code: path.includes("/latest") ? 40401 : 404, message: "not found" }),
  }))
  assert.deepEqual(await registry.compatibility("s", first), { isCompatible: true, messages: [] })
})

test("the page of another server is an error that quotes it, and does not mean that a schema is missing", async () => {
  for (const status of [200, 404])
    await assert.rejects(new RegistryClient(async () => ({ status, body: "<html>" })).byId(1), {
      code: "REGISTRY_ERROR",
      message: `the response to GET /schemas/ids/1 is not from a schema registry: ${status} "<html>"`,
    })
})
