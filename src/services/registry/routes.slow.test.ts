import assert from "node:assert/strict"
import { test } from "node:test"
import { isLong } from "../../../verify/harness/series.js"
import { avro, inRegistryWorld, newClient } from "./fixtures/registry-world.js"

const a = avro("R", "a")
const ab = avro("R", "a", "b?")
const user = JSON.stringify({ type: "record", name: "User", fields: [{ name: "r", type: "R" }] })
const toR = (version: number) => ({ references: [{ name: "R", subject: "r", version }] })

test("reads and refused requests create no topic", () =>
  inRegistryWorld(async (r) => {
    assert.deepEqual(await r.ok("GET /subjects"), [])
    assert.deepEqual(await r.ok("GET /config"), { compatibilityLevel: "BACKWARD" })
    assert.deepEqual(await r.ok("GET /mode"), { mode: "READWRITE" })
    assert.equal(await r.fails(40403, "GET /schemas/ids/7"), "Schema 7 not found")
    assert.equal(await r.fails(40401, "GET /subjects/s/versions/latest"), "Subject 's' not found.")
    assert.equal(await r.fails(42201, "POST /subjects/s/versions", { schema: " " }), "Empty schema")
    assert.deepEqual((await r.g.t.metadata(null)).topics, [])
  }))

test("a schema has one id in all subjects of a context, whatever its white space", () =>
  inRegistryWorld(async (r) => {
    assert.equal(await r.register("s", a), 1)
    assert.equal(await r.register("s", `\ufeff${JSON.stringify(JSON.parse(a), null, 2).replaceAll("\n", "\r\n")}`), 1)
    assert.equal(await r.register("a/b %", a), 1)
    assert.equal(await r.register("s", ab), 2)
    assert.equal(await r.register(":.x:s", ab), 1)
    assert.deepEqual(await r.ok("GET /subjects"), [":.x:s", "a/b %", "s"])
    assert.deepEqual(await r.ok("GET /subjects?offset=1&limit=1"), ["a/b %"])
    assert.deepEqual(await r.ok("GET /contexts/.x/subjects"), [":.x:s"])
    assert.deepEqual(await r.ok("GET /contexts"), [".", ".x"])
    assert.deepEqual(await r.ok("GET /schemas/ids/1/subjects"), ["a/b %", "s"])
    assert.deepEqual(await r.ok("GET /schemas/ids/1"), { schema: a })
    assert.deepEqual(await r.ok("GET /contexts/x/schemas/ids/1"), { schema: ab })
    assert.deepEqual(await r.ok("POST /subjects/s", { schema: a }), { subject: "s", version: 1, id: 1, schema: a })
    assert.equal((await r.ask("GET /subjects/a%2Fb%20%25/versions/-1/schema")).text, a)
    assert.deepEqual((await r.ok("GET /schemas?latestOnly=true&subjectPrefix=s")).length, 1)
  }))

test("a text with the same guid in another language gets its own id", () =>
  inRegistryWorld(async (r) => {
    const text = '{"type":"string","title":"x"}'
    assert.deepEqual([await r.register("a", text), await r.register("j", text, { schemaType: "JSON" })], [1, 2])
    assert.match(await r.fails(409, "POST /subjects/a/versions", { schema: text, schemaType: "JSON" }), /schema type/)
  }))

test("only clients that ask for them get the fields and codes of version 8", () =>
  inRegistryWorld(async (r) => {
    assert.deepEqual(await r.ok("POST /subjects/s/versions", { schema: a, metadata: null, other: 1 }), { id: 1 })
    const { guid, ts, ...rest } = await r.ok("GET /subjects/s/versions/1", undefined, newClient)
    assert.deepEqual(rest, { subject: "s", version: 1, id: 1, schemaType: "AVRO", schema: a, deleted: false })
    assert.deepEqual(await r.ok(`GET /schemas/guids/${guid}/ids`), [{ context: ".", id: 1 }])
    assert.ok(ts > 0)
    const breaking = { schema: avro("R", "a", "b") }
    await r.fails(40901, "POST /subjects/s/versions", breaking, newClient)
    assert.match(
      await r.fails(409, "POST /subjects/s/versions", breaking),
      /DEFAULT_VALUE.*\/fields\/1.*oldSchemaVersion: 1/,
    )
  }))

test("errors of HTTP have the form of the registry", () =>
  inRegistryWorld(async (r) => {
    assert.equal(await r.fails(404, "GET /subjects/s/other"), "HTTP 404 Not Found")
    await r.fails(404, "GET /other", undefined, { accept: "application/vnd.schemaregistry.v1+json" })
    await r.fails(404, "GET /schemas/ids/99999999999")
    await r.fails(405, "PUT /subjects")
    await r.fails(406, "GET /subjects", undefined, { accept: "text/html" })
    await r.fails(415, "POST /subjects/s", "{}", { "content-type": "text/plain" })
    await r.fails(400, "POST /subjects/s", "{")
    await r.fails(400, "POST /subjects/s", { schema: {} })
    await r.fails(400, "GET /subjects/%ff/versions")
    await r.fails(422, "POST /subjects/s")
    await r.fails(403, "POST /subjects/s/versions", { schema: a }, { origin: "https://other.example" })
    await r.fails(42202, "GET /subjects/s/versions/0")
    for (const name of ["__GLOBAL", "a%0Ab", ":.__GLOBAL:s"])
      await r.fails(42208, `POST /subjects/${name}/versions`, { schema: a })
    const { headers } = await r.ask("GET /", undefined, { accept: "application/json", "x-request-id": "r-1" })
    assert.deepEqual([headers.get("content-type"), headers.get("x-request-id")], ["application/json", "r-1"])
    const alone = r.another(true)
    await alone.fails(404, "GET /topics")
    assert.deepEqual(await alone.ok("GET /healthz"), { status: "alive" })
  }))

test("a bad schema is refused with Confluent's code, and no schema is stored", () =>
  inRegistryWorld(async (r) => {
    const large = (bytes: number) => JSON.stringify({ type: "string", note: "x".repeat(bytes) })
    const deep = (open: string, close: string) => open.repeat(10_000) + close.repeat(10_000)
    for (const [code, request] of [
      [42209, { schema: large(10e6) }],
      [42209, { schema: large(2e6) }],
      [42201, { schema: deep("[", "]") }],
      [42201, { schema: deep('{"not":', "}"), schemaType: "JSON" }],
      [42201, { schema: deep("message M {", "}"), schemaType: "PROTOBUF" }],
      [42201, { schema: '{"$ref":"http://registry.invalid/a.json"}', schemaType: "JSON" }],
      [42201, { schema: a, schemaType: "XML" }],
      [42201, { schema: user, ...toR(1) }],
      [42201, { schema: user, references: [{ name: "R" }] }],
      [42201, { schema: a, version: 2 }],
      [42205, { schema: a, id: 5 }],
      [42210, { schema: a, ruleSet: { domainRules: [{ name: "r" }] } }],
    ] as const)
      await r.fails(code, "POST /subjects/:.x:s/versions", request)
    assert.deepEqual(
      (await r.stored()).filter(([, value]) => value !== null),
      [],
    )
  }))

test("a permanent deletion follows a soft one, and a soft-deleted schema keeps its id", () =>
  inRegistryWorld(async (r) => {
    await r.register("s", a)
    await r.register("s", ab)
    await r.ok("PUT /config/s", { compatibility: "full" })
    await r.fails(40407, "DELETE /subjects/s/versions/1?permanent=true")
    await r.fails(40405, "DELETE /subjects/s?permanent=true")
    assert.equal(await r.ok("DELETE /subjects/s/versions/1"), 1)
    await r.fails(40406, "DELETE /subjects/s/versions/1")
    await r.fails(40402, "GET /subjects/s/versions/1")
    assert.deepEqual(await r.ok("GET /subjects/s/versions?deletedAsNegative=true"), [-1, 2])
    assert.equal(await r.register("s", a), 1)
    assert.deepEqual(await r.ok("GET /subjects/s/versions?deleted=true"), [2, 3])
    assert.deepEqual(await r.ok("DELETE /subjects/s"), [2, 3])
    await r.fails(40404, "DELETE /subjects/s")
    await r.fails(40401, "GET /subjects/s/versions")
    assert.deepEqual(await r.ok("GET /subjects?deletedOnly=true"), ["s"])
    assert.deepEqual(await r.ok("GET /schemas/ids/1"), { schema: a })
    assert.deepEqual(await r.ok("DELETE /subjects/s?permanent=true"), [2, 3])
    await r.fails(40403, "GET /schemas/ids/1")
    await r.fails(40408, "GET /config/s")
    assert.deepEqual((await r.ok("POST /subjects/s/versions", { schema: a }, newClient)).version, 1)
  }))

test("a referenced version cannot be deleted, and a deleted one cannot be referenced", () =>
  inRegistryWorld(async (r) => {
    await r.register("r", a)
    const id = await r.register("u", user, toR(-1))
    assert.deepEqual((await r.ok(`GET /schemas/ids/${id}`)).references, toR(1).references)
    assert.equal(await r.register("u", user.replace('"R"', a)), id)
    assert.deepEqual(await r.ok("GET /subjects/r/versions/1/referencedby"), [id])
    assert.match(await r.fails(42206, "DELETE /subjects/r"), /subject=r,version=1/)
    await r.ok("DELETE /subjects/u")
    await r.ok("DELETE /subjects/r")
    await r.fails(42206, "DELETE /subjects/r?permanent=true")
    await r.fails(42206, "DELETE /subjects/r/versions/1?permanent=true")
    await r.fails(42201, "POST /subjects/v/versions", { schema: user, ...toR(1) })
    await r.ok("DELETE /subjects/u?permanent=true")
    await r.ok("DELETE /subjects/r?permanent=true")
  }))

test("a config comes from the subject, its context or all contexts, and keeps the fields that a request omits", () =>
  inRegistryWorld(async (r) => {
    const levelOf = async (subject: string) =>
      (await r.ok(`GET /config/${subject}?defaultToGlobal=true`)).compatibilityLevel
    assert.deepEqual(await r.ok("PUT /config/:.__GLOBAL:", { compatibility: "FULL" }), { compatibility: "FULL" })
    await r.ok("PUT /config", { compatibility: "NONE" })
    await r.ok("PUT /config/s", { compatibility: "FORWARD", normalize: true })
    assert.deepEqual([await levelOf("s"), await levelOf("t"), await levelOf(":.x:t")], ["FORWARD", "NONE", "FULL"])
    assert.deepEqual(await r.ok("PUT /config/s", { normalize: null, alias: "t" }), {
      compatibility: "FORWARD",
      alias: "t",
    })
    await r.register("s", a)
    assert.deepEqual(await r.ok("GET /subjects"), ["t"])
    assert.deepEqual((await r.ok("GET /schemas?aliases=true"))[0].aliases, ["s"])
    await r.fails(42203, "PUT /config", { compatibility: "SOME" })
    assert.deepEqual(await r.ok("DELETE /config"), { compatibilityLevel: "NONE" })
    assert.equal(await levelOf("t"), "FULL")
    await r.fails(40401, "DELETE /config/t")
  }))

test("a read-only registry finds registered schemas and refuses all changes except that of the mode", () =>
  inRegistryWorld(async (r) => {
    await r.register("s", a)
    await r.ok("PUT /mode", { mode: "READONLY" })
    assert.equal(await r.register("s", a), 1)
    await r.fails(42205, "POST /subjects/s/versions", { schema: ab })
    for (const request of ["DELETE /subjects/s", "DELETE /subjects/s/versions/1", "PUT /config/s", "DELETE /config"])
      await r.fails(42205, request, {})
    await r.ok("PUT /mode/s", { mode: "READWRITE" })
    await r.register("s", ab)
    await r.ok("PUT /mode", { mode: "READONLY_OVERRIDE" })
    await r.fails(42205, "DELETE /subjects/s")
    await r.fails(42204, "PUT /mode", { mode: "OTHER" })
    await r.fails(40409, "GET /mode/t")
  }))

test("an import keeps ids and versions, and gives no id to a second schema", () =>
  inRegistryWorld(async (r) => {
    await r.register("old", avro("Old"))
    await r.fails(42205, "PUT /mode", { mode: "IMPORT" })
    await r.ok("PUT /mode?force=true", { mode: "IMPORT" })
    await r.fails(42205, "POST /subjects/s/versions", { schema: a })
    await r.fails(42205, "POST /subjects/s/versions", { schema: a, id: 1, version: 1 })
    for (const _ of [1, 2]) assert.equal(await r.register("s", a, { id: 50, version: 7 }), 50)
    await r.ok("PUT /mode", { mode: "READWRITE" })
    assert.equal(await r.register("s", ab), 51)
    assert.deepEqual(await r.ok("GET /subjects/s/versions"), [7, 8])
  }))

test("metadata and rules are merged, inherited and found", () =>
  inRegistryWorld(async (r) => {
    const rule = (name: string) => ({ name, kind: "CONDITION", mode: "WRITE", type: "CEL", disabled: false })
    await r.ok("PUT /config/s", { overrideMetadata: { properties: { team: "x" } }, compatibilityGroup: "major" })
    const first = { metadata: { properties: { major: "1" } }, ruleSet: { domainRules: [rule("one")] } }
    for (const _ of [1, 2]) assert.equal(await r.register("s", a, first), 1)
    for (const _ of [1, 2]) assert.equal(await r.register("s", ab), 2)
    await r.register("s", '"int"', { metadata: { properties: { major: "2" } } })
    const found = await r.ok("GET /subjects/s/metadata?key=major&value=1")
    assert.deepEqual(
      [found.version, found.metadata.properties, found.ruleSet],
      [2, { major: "1", team: "x" }, first.ruleSet],
    )
    const change = { newVersion: 4, rulesToMerge: { domainRules: [rule("two")] }, rulesToRemove: ["one"] }
    const { version, metadata, ruleSet } = await r.ok("POST /subjects/s/versions/latest/tags", change, newClient)
    assert.deepEqual([version, metadata.properties["confluent:version"], ruleSet.domainRules], [4, "4", [rule("two")]])
  }))

test("a subject without a context is also found in other contexts, and only an empty context can be deleted", () =>
  inRegistryWorld(async (r) => {
    await r.register("other", ab)
    await r.register(":.x:s", a)
    assert.equal((await r.ok("GET /subjects/s/versions/1")).subject, ":.x:s")
    assert.equal((await r.ok("GET /schemas/ids/1?subject=s")).schema, a)
    assert.equal((await r.ok("GET /schemas/ids/1?subject=unknown")).schema, ab)
    await r.fails(42211, "DELETE /contexts/.x")
    await r.ok("DELETE /subjects/:.x:s")
    await r.ok("DELETE /subjects/:.x:s?permanent=true")
    assert.equal((await r.ask("DELETE /contexts/.x")).status, 204)
    assert.deepEqual(await r.ok("GET /contexts"), ["."])
  }))

test("a text that cannot be stored unchanged is refused, and metadata keeps every name", () =>
  inRegistryWorld(async (r) => {
    for (const [schemaType, schema] of [
      ["PROTOBUF", 'option java_package = "\ud83d";'],
      ["AVRO", '{"type":"int","note":"\ud83d"}'],
      ["JSON", '{"title":"\ud83d"}'],
    ]) {
      const { status, text } = await r.ask(`POST /subjects/${schemaType}/versions`, { schemaType, schema }, newClient)
      if (status !== 200) assert.equal(JSON.parse(text).error_code, 42201)
      else assert.equal((await r.ok(`GET /subjects/${schemaType}/versions/1`)).schema, JSON.parse(text).schema)
    }
    const properties = JSON.parse('{"__proto__":"a","constructor":"b","prototype":"c"}')
    await r.ok("PUT /config/s", { defaultMetadata: { properties: { other: "d" } } })
    await r.register("s", a, { metadata: { properties } })
    assert.deepEqual((await r.ok("GET /subjects/s/versions/1")).metadata.properties, { ...properties, other: "d" })
  }))

test("a lookup ignores contexts in which its references are missing", () =>
  inRegistryWorld(async (r) => {
    await r.register("r", a)
    await r.register("u", '"int"')
    await r.register(":.x:u", '"int"')
    await r.fails(40403, "POST /subjects/u", { schema: user, ...toR(1) })
  }))

if (isLong)
  test("the work of one request has a limit in a subject with large versions", () =>
    inRegistryWorld(async (r) => {
      const large = (number: number) => JSON.stringify({ type: "int", number, note: "x".repeat(900_000) })
      for (let number = 0; number < 40; number++) await r.register("s", large(number))
      assert.equal((await r.ok("POST /subjects/s", { schema: large(0) })).version, 1)
      assert.match(await r.fails(422, "GET /schemas"), /limit/)
      assert.equal((await r.ok("GET /schemas?limit=2")).length, 2)
      await r.ok("PUT /config/s", { compatibility: "FULL_TRANSITIVE" })
      assert.match(await r.fails(42201, "POST /subjects/s/versions", { schema: '"int"' }), /not transitive/)
    }))

test("an address with a slash at its end works", () =>
  inRegistryWorld(async (r) => assert.deepEqual(await r.ok("GET //subjects"), [])))
