import assert from "node:assert/strict"
import { test } from "node:test"
import { avro, inRegistryWorld, type RegistryWorld } from "./fixtures/registry-world.js"

const entity =
  (entityType: string) =>
  (entityPath: string, ...tags: string[]) => ({ schemaEntity: { entityPath, entityType }, tags })
const [record, field] = [entity("sr_record"), entity("sr_field")]
const text = JSON.stringify
const tagged = (...tags: string[]) => ({ "confluent:tags": tags })
const asJson = { schemaType: "JSON" }
const asProtobuf = { schemaType: "PROTOBUF" }
const retag = "POST /subjects/s/versions/latest/tags"
const post = "POST /subjects/s/versions"
const newest = (r: RegistryWorld) => r.ok("GET /subjects/s/versions/latest?findTags=*")

test("Avro tags are added and removed by full or short name, and each change is a version", () =>
  inRegistryWorld(async (r) => {
    const order = (own: object, lines: object, price: object) => {
      const line = {
        type: "record",
        name: "Line",
        namespace: "parts",
        fields: [{ name: "price", type: "int", ...price }],
      }
      const fields = [
        { name: "lines", type: ["null", { type: "map", values: { type: "array", items: line } }], ...lines },
      ]
      return text({ type: "record", name: "Order", namespace: "shop", fields, ...own })
    }
    await r.register("s", order({}, tagged("OLD"), {}))
    await r.ok(retag, {
      tagsToAdd: [field("parts.Line.price", "A"), field("shop.Line.price", "B", "A"), record("Order", "C", "BOTH")],
      tagsToRemove: [field("shop.Order.lines", "OLD"), record(".Order", "BOTH")],
    })
    const { schema, schemaTags, metadata } = await newest(r)
    assert.equal(schema, order(tagged("C"), {}, tagged("A", "B")))
    assert.deepEqual(schemaTags, [record("shop.Order", "C"), field("parts.Line.price", "A", "B")])
    assert.deepEqual(metadata.properties, { "confluent:version": "2" })
  }))

test("findTags lists the entities that have one of the tags, also those of an Avro reference", () =>
  inRegistryWorld(async (r) => {
    await r.register("part", avro("Part", "a", "b"), {
      schemaTagsToAdd: [field("Part.a", "X", "Y"), field("Part.b", "Z")],
    })
    const whole = text({ type: "record", name: "Whole", fields: [{ name: "part", type: "Part" }] })
    const id = await r.register("s", whole, { references: [{ name: "Part", subject: "part", version: 1 }] })
    const found = async (query: string) => (await r.ok(`GET /schemas/ids/${id}?${query}`)).schemaTags
    assert.deepEqual(await found("findTags=Y&findTags=other"), [field("Part.a", "X", "Y")])
    assert.equal(await found("findTags=other"), undefined)
    assert.equal(await found(""), undefined)
    await r.fails(42201, retag, { tagsToAdd: [field("Part.a", "NEW")] })
  }))

test("a JSON path names each kind, and counts the members of a union in sorted order", () =>
  inRegistryWorld(async (r) => {
    const schemaWith = (mark: object) => {
      const object = (name: string, own: object = {}) => ({ type: "object", properties: { [name]: own } })
      return text({
        type: "object",
        properties: {
          list: { type: "array", items: { ...object("a"), ...mark } },
          union: { oneOf: [{ type: "string" }, object("z", mark), object("b"), { type: "null" }] },
          optional: { ...object("c", mark), type: ["object", "null"], ...mark },
          choice: { ...object("d"), if: object("d"), else: object("e", mark) },
          other: { not: object("f", mark) },
          ["__proto__"]: mark,
        },
        definitions: { "x.y": object("g.h", mark) },
      })
    }
    const all = [
      record("object.list.array.object", "T"),
      field("object.union.oneof.2.object.z", "T"),
      field("object.optional", "T"),
      field("object.optional.anyof.1.object.c", "T"),
      field("object.choice.allof.0.conditional.else.object.e", "T"),
      field("object.other.not.object.f", "T"),
      field("object.__proto__", "T"),
      field("object.definitions.x.y.object.g.h", "T"),
    ]
    await r.register("s", schemaWith({}), { ...asJson, schemaTagsToAdd: all })
    const { schema, schemaTags } = await newest(r)
    assert.equal(schema, schemaWith(tagged("T")))
    assert.deepEqual(schemaTags, all)
    await r.ok(retag, { tagsToRemove: all.with(3, field("object.optional.object.c", "T")) })
    assert.equal((await newest(r)).schema, schemaWith({}))
  }))

test("Protobuf tags are merged into the meta option, which is removed when it is empty", () =>
  inRegistryWorld(async (r) => {
    const given = `syntax = "proto3"; package shop; message Order {
      int32 id = 1 [(confluent.field_meta).doc = "key", (confluent.field_meta).tags = "OLD"];
      oneof payment { string card = 2; }
      message Line { int32 price = 1 [(confluent.field_meta) = { tags: ["GONE"] }]; } }`
    await r.register("s", given, asProtobuf)
    await r.ok(retag, {
      tagsToAdd: [field(".Order.id", "NEW"), field("Order.payment.card", "PII"), record("Order.Line", "PART")],
      tagsToRemove: [field("Order.Line.price", "GONE")],
    })
    const { schema, schemaTags } = await newest(r)
    const expected = `syntax = "proto3"; package shop; message Order {
      int32 id = 1 [(confluent.field_meta) = { doc: "key", tags: [ "OLD", "NEW" ] }];
      oneof payment { string card = 2 [(confluent.field_meta) = { tags: [ "PII" ] }]; }
      message Line { option (confluent.message_meta) = { tags: [ "PART" ] }; int32 price = 1; } } `
    assert.equal(schema.replace(/\s+/g, " "), expected.replace(/\s+/g, " "))
    const all = [field("Order.card", "PII"), field("Order.id", "OLD", "NEW"), record("Order.Line", "PART")]
    assert.deepEqual(schemaTags, all)
  }))

test("propagateSchemaTags copies the tags of the latest version, and a repeated request finds its result", () =>
  inRegistryWorld(async (r) => {
    await r.register("s", avro("R", "a?"), { schemaTagsToAdd: [field("R.a", "PII")] })
    const id = await r.register("s", avro("R", "a?", "b?"), { propagateSchemaTags: true })
    assert.equal(await r.register("s", avro("R", "a?", "b?"), { propagateSchemaTags: true }), id)
    const { version, schemaTags } = await newest(r)
    assert.deepEqual([version, schemaTags], [2, [field("R.a", "PII")]])
    const message = await r.fails(42201, post, { schema: avro("R", "b?"), propagateSchemaTags: true })
    assert.equal(message, "No matching path 'R.a' found in the schema")
  }))

test("a registration with tags does not find the version without them", () =>
  inRegistryWorld(async (r) => {
    const id = await r.register("s", avro("R", "a"))
    const changes = { schemaTagsToAdd: [record("R", "T")], version: 0 }
    assert.equal(await r.register("s", avro("R", "a"), changes), id + 1)
    assert.equal(await r.register("s", avro("R", "a"), changes), id + 1)
  }))

test("a path that selects nothing is refused, and nothing is stored", () =>
  inRegistryWorld(async (r) => {
    await r.register("other", avro("R"))
    const before = await r.stored()
    const proto = { ...asProtobuf, schema: "message M { optional int32 a = 1; }" }
    const json = { ...asJson, schema: text({ properties: { a: true }, oneOf: [{}] }) }
    for (const [request, wrong, what] of [
      [{ schema: avro("R", "a") }, field("R.__proto__"), "path 'R.__proto__'"],
      [{ schema: avro("R", "a") }, record("R.a"), "path 'R.a'"],
      [{ schema: '"int"' }, field(""), "path ''"],
      [json, field("object.a"), "path 'object.a'"],
      [json, record("oneof.9.object"), "path 'oneof.9.object'"],
      [proto, field("M.constructor"), "Field with name 'constructor'"],
      [proto, field("M.X.Y.a"), "Message with name 'X'"],
      [proto, record("__proto__"), "Message with name '__proto__'"],
    ] as const)
      for (const list of ["schemaTagsToAdd", "schemaTagsToRemove"])
        assert.equal(
          await r.fails(42201, post, { ...request, [list]: [wrong] }),
          `No matching ${what} found in the schema`,
        )
    await r.fails(400, post, { schema: avro("R"), schemaTagsToAdd: [entity("sr_other")("R")] })
    assert.deepEqual(await r.stored(), before)
  }))

test("a long list of changes works, and a schema with too long paths is refused", () =>
  inRegistryWorld(async (r) => {
    const tags = Array.from({ length: 20_000 }, (_, at) => `t${at}`)
    await r.register("s", avro("R", "a"), { schemaTagsToAdd: tags.map((tag) => field("R.a", tag)) })
    assert.deepEqual((await newest(r)).schemaTags, [{ ...field("R.a"), tags }])
    const properties = { ["n".repeat(100_000)]: { properties: Object.fromEntries(tags.map((tag) => [tag, {}])) } }
    const request = { ...asJson, schema: text({ properties }), schemaTagsToAdd: [record("object", "T")] }
    assert.match(await r.fails(42201, "POST /subjects/long/versions", request), /the paths of its records/)
  }))

const reserving = (names: string) => ({ metadata: { properties: { "confluent:reserved": names } } })

test("with validateFields, a top-level field must not have a reserved name", () =>
  inRegistryWorld(async (r) => {
    for (const request of [
      { schema: avro("R", "a", "b") },
      { ...asJson, schema: text({ properties: { a: {}, b: { properties: { c: {} } } } }) },
      { ...asProtobuf, schema: "message M { optional int32 a = 1; message N { optional int32 c = 1; } }" },
    ]) {
      const check = () =>
        r.ok("POST /compatibility/subjects/s/versions?verbose=true", { ...request, ...reserving("c, a,") })
      await r.ok("PUT /config", { validateFields: false })
      assert.deepEqual((await check()).messages, [])
      await r.ok("PUT /config", { validateFields: true })
      assert.deepEqual((await check()).messages, [
        "The new schema has field that conflicts with the reserved field a.",
        "{validateFields: 'true', compatibility: 'BACKWARD'}",
      ])
    }
  }))

test("with validateFields, a name stays reserved, also without a compatibility check", () =>
  inRegistryWorld(async (r) => {
    await r.ok("PUT /config", { validateFields: true, compatibility: "NONE" })
    await r.register("s", avro("R", "a"), reserving("b,c"))
    assert.match(await r.fails(409, post, { schema: avro("R", "b") }), /conflicts with the reserved field b\./)
    assert.match(
      await r.fails(409, post, { schema: avro("R", "b"), ...reserving("c") }),
      /\[The new schema has reserved field b removed from its metadata which is present in the old schema's metadata\./,
    )
    assert.deepEqual(await r.ok("GET /subjects/s/versions"), [1])
  }))

test("with validateFields, a top-level JSON property must not begin with $$", () =>
  inRegistryWorld(async (r) => {
    const properties = { $$a: {} }
    await r.register("before", text({ properties }), asJson)
    await r.ok("PUT /config", { validateFields: true })
    const message = await r.fails(42201, post, { ...asJson, schema: text({ properties }) })
    assert.match(message, /Field names cannot start with \$\$ prefix$/)
    await r.register("s", text({ properties: { inner: { properties } } }), asJson)
  }))
