import assert from "node:assert/strict"
import { test } from "node:test"
import { resourceTypes } from "../../broker/metadata/image.js"
import { Errors } from "../../core/protocol/errors.js"
import { inRegistryWorld, type RegistryWorld } from "./fixtures/registry-world.js"

/** Stores schemas with these ids, and deletes the first `count` of them, as Apache Kafka allows. */
async function lose(r: RegistryWorld, ids: readonly number[], count: number): Promise<void> {
  await r.g.t.createTopic("_schemas")
  for (const [index, id] of ids.entries()) {
    const place = { subject: `s${index}`, version: 1 }
    const schema = JSON.stringify({ type: "fixed", name: "F", size: id })
    await r.store([
      { keytype: "SCHEMA", magic: 1, ...place },
      { id, schema, ...place },
    ])
  }
  await r.client.admin().deleteRecords([{ topic: "_schemas", partition: 0, before: BigInt(count) }])
  assert.equal(await r.g.t.alterTopic("_schemas", { "cleanup.policy": "compact" }), Errors.NONE)
}

test("no change of settings lets retention delete the state of the registry, of SQL or of mirrors", () =>
  inRegistryWorld(async ({ g: { t } }) => {
    for (const topic of [
      "_schemas",
      "_ottla_sql",
      "_ottla_queries",
      "__ottla-mirrors",
      "__ottla-mirror-m-1",
      "other",
    ]) {
      await t.createTopic(topic, 1, { "cleanup.policy": "compact" })
      const expected = topic === "other" ? Errors.NONE : Errors.INVALID_CONFIG
      for (const policy of ["delete", "compact, delete", null])
        assert.equal(await t.alterTopic(topic, { "cleanup.policy": policy }), expected, `${topic}: ${policy}`)
      assert.equal(await t.alterTopic(topic, { "retention.ms": "1" }), Errors.NONE)
    }
    const setDefault = async (policy: string | null) =>
      (await t.alter(resourceTypes.broker, "", { "log.cleanup.policy": policy })).errorCode
    for (const policy of ["compact", "delete", "compact"]) assert.equal(await setDefault(policy), Errors.NONE)
    assert.equal(await t.alterTopic("_schemas", { "cleanup.policy": null }), Errors.NONE)
    for (const policy of ["delete", null]) assert.equal(await setDefault(policy), Errors.INVALID_CONFIG)
  }))

test("after the loss of all schemas, new ids are refused until one is imported", () =>
  inRegistryWorld(async (r) => {
    await lose(r, [1, 2], 2)
    assert.match(await r.fails(42205, "POST /subjects/new/versions", { schema: '"int"' }), /were deleted.*IMPORT/)
    await r.ok("PUT /mode/lost-ids", { mode: "IMPORT" })
    await r.register("lost-ids", '"null"', { id: 1000, version: 1 })
    assert.equal(await r.another().register("new", '"int"'), 1001)
  }))

test("in a topic that begins after offset 0, ids continue above all that the missing records can have had", async () => {
  for (const [ids, count] of [
    [[1, 2, 3, 1], 3],
    [[1, 1, 2, 3], 1],
  ] as const)
    await inRegistryWorld(async (r) => {
      await lose(r, ids, count)
      assert.equal(await r.register("new", '"int"'), 4)
    })
})

function damage({ g: { t } }: RegistryWorld, text: string): void {
  const path = t.disk.paths().find((each) => /\/_schemas-0\/0+\.log$/.test(each))!
  t.disk.flipBit(path, Buffer.from(t.disk.peek(path)!).indexOf(text), 3)
}

test("the id in a damaged batch is not given again", () =>
  inRegistryWorld(async (r) => {
    await r.register("first", '"int"')
    const id = await r.register("second", '"boolean"')
    await r.g.t.restart()
    damage(r, "boolean")
    const node = r.another()
    await node.ok("PUT /mode/other", { mode: "IMPORT" })
    await node.register("other", '"int"', { id: 1, version: 1 })
    assert.ok((await node.register("new", '"long"')) > id)
    assert.ok(r.g.t.world.logLines.some(({ message }) => message.includes("skips a record")))
  }))

test("after each damaged batch, no version or id is assigned until a schema is imported", () =>
  inRegistryWorld(async (r) => {
    for (const type of ["int", "double", "boolean"]) await r.register(type, `"${type}"`)
    await r.g.t.restart()
    for (const [type, id] of Object.entries({ boolean: 3, double: 2 })) {
      damage(r, type)
      const node = r.another()
      const path = `POST /subjects/${type}/versions`
      for (const schema of ['"long"', '"int"'])
        assert.match(await node.fails(42205, path, { schema }), /damaged.*IMPORT/)
      assert.equal(await node.register("int", '"int"'), 1)
      await node.ok(`PUT /mode/${type}`, { mode: "IMPORT" })
      await node.fails(42205, path, { schema: `"${type}"`, id })
      await node.register(type, `"${type}"`, { id, version: 1 })
      assert.ok((await r.another().register(`new-${id}`, '"long"')) > 3)
    }
  }))
