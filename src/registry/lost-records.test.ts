import assert from "node:assert/strict"
import { test } from "node:test"
import { resourceTypes } from "../metadata/image.js"
import { Errors } from "../protocol/errors.js"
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

test("the id in a damaged batch is not given again", () =>
  inRegistryWorld(async (r) => {
    const { t } = r.g
    await r.register("first", '"int"')
    const id = await r.register("second", '"boolean"')
    await t.restart()
    const path = t.disk.paths().find((each) => /\/_schemas-0\/0+\.log$/.test(each))!
    t.disk.flipBit(path, Buffer.from(t.disk.peek(path)!).indexOf("boolean"), 3)
    assert.ok((await r.another().register("new", '"long"')) > id)
    assert.ok(t.world.logLines.some(({ message }) => message.includes("skips a record")))
  }))
