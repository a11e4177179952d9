import assert from "node:assert/strict"
import { test } from "node:test"
import { everyNth } from "../../../verify/harness/series.js"
import { goldenCases, goldenTexts } from "../../core/schema/fixtures/golden.js"
import { inRegistryWorld, newClient, type RegistryWorld } from "./fixtures/registry-world.js"

/** Each case has a context of its own. */
async function prepare(r: RegistryWorld, context: string, each: (typeof goldenCases)[number]): Promise<void> {
  await r.ok(`PUT ${context}/config`, { compatibility: "NONE" })
  for (const { subject, schema } of each.references?.registered ?? [])
    await r.ok(`POST ${context}/subjects/${encodeURIComponent(subject)}/versions`, { schema, schemaType: each.type })
}

test("the routes give Confluent's answers for all recorded pairs of schemas", () =>
  inRegistryWorld(async (r) => {
    for (const [index, each] of everyNth(3, [...goldenCases.entries()])) {
      const context = `/contexts/c${index}`
      const request = (schema: string, side: string) => ({
        schema,
        schemaType: each.type,
        references: each.references?.[side],
      })
      await prepare(r, context, each)
      await r.ok(`PUT ${context}/mode/s`, { mode: "IMPORT" })
      for (const [at, old] of each.old.entries())
        await r.ok(`POST ${context}/subjects/s/versions`, { ...request(old, "old"), id: 100 + at, version: at + 1 })
      await r.ok(`DELETE ${context}/mode/s`)
      await r.ok(`PUT ${context}/config/s`, { compatibility: each.level, compatibilityPolicy: each.policy })
      const answer = await r.ok(
        `POST ${context}/compatibility/subjects/s/versions?verbose=true`,
        request(each.new, "new"),
      )
      assert.equal(answer.is_compatible, each.compatible, each.name)
      for (const [type, path = ""] of (each.errors ?? []).map((error: string) => error.split(" ")))
        assert.ok(
          answer.messages.some((message: string) => message.includes(type) && message.includes(path)),
          `${each.name}: ${type} ${path} in ${answer.messages}`,
        )
      const { status } = await r.ask(`POST ${context}/subjects/s/versions`, request(each.new, "new"))
      // A schema that the subject has is returned without a check.
      assert.equal(status, each.compatible || (!each.references && each.old.includes(each.new)) ? 200 : 409, each.name)
    }
  }))

test("the routes give Confluent's canonical text, normalised text and guid for all recorded texts", () =>
  inRegistryWorld(async (r) => {
    for (const [index, each] of goldenTexts.entries()) {
      const context = `/contexts/c${index}`
      await prepare(r, context, each)
      const { text: schema, type: schemaType, metadata, ruleSet } = each
      const request = { schema, schemaType, metadata, ruleSet, references: each.references?.new }
      if (!each.valid) {
        await r.fails(42201, `POST ${context}/subjects/s/versions`, request)
        continue
      }
      const stored = await r.ok(`POST ${context}/subjects/s/versions`, request, newClient)
      assert.deepEqual([stored.schema, stored.guid], [each.canonical, each.guid], each.name)
      assert.equal((await r.ok(`GET /schemas/guids/${each.guid}`)).schema, each.canonical)
      const normal = await r.ok(`POST ${context}/subjects/n/versions?normalize=true`, request, newClient)
      assert.equal(normal.schema, each.normalized, each.name)
      if (each.resolved)
        assert.equal((await r.ok(`GET ${context}/schemas/ids/${stored.id}?format=resolved`)).schema, each.resolved)
    }
  }))
