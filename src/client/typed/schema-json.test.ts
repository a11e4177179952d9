import assert from "node:assert/strict"
import { test } from "node:test"
import * as v from "valibot"
import { type Codec, json, string } from "./codecs.js"
import { topic } from "./topic.js"

const keyOf = async (key: Codec<unknown, never>, given: unknown): Promise<unknown> =>
  (await topic("t", { key, value: string }).encode({ key: given as never, value: "" })).key

const user = v.object({ id: v.number(), at: v.optional(v.date()), role: v.optional(v.string(), "guest") })

test("the output of the schema is stored: it lacks undeclared fields, and has the defaults", async () => {
  class Row {
    readonly id = 1
    toJSON(): object {
      return { id: 1, passwordHash: "secret" }
    }
  }
  for (const row of [{ passwordHash: "secret", id: 1 }, { id: 1, role: "guest", map: new Map(), save() {} }, new Row()])
    assert.equal(await json(user).encode(row), '{"id":1,"role":"guest"}')
  let count = 0
  const counted = json(v.object({ id: v.optional(v.number(), () => ++count) }))
  const stored = Buffer.from(await counted.encode({}))
  assert.deepEqual([await counted.decode(stored), await counted.decode(stored)], [{ id: 1 }, { id: 1 }])
})

test("an output that would not be read unchanged is refused, and storeInput stores the input", async () => {
  const inPlace = v.transform((given: unknown) => Object.assign(Object(given), { sum: Object(given).sum * 100 }))
  const to = (change: (sum: number) => unknown) => v.object({ sum: v.pipe(v.number(), v.transform(change)) })
  for (const [schema, sum] of [
    [to((sum) => sum * 100), 500],
    [to(String), "5"],
    [to((sum) => new Set([sum])), new Set([5])],
    [v.pipe(v.unknown(), inPlace), 500],
  ] as const) {
    await assert.rejects(async () => json<unknown>(schema).encode({ sum: 5 }), /sum.*storeInput: true/)
    const codec = json<unknown>(schema, { storeInput: true })
    assert.equal(await codec.encode({ sum: 5 }), '{"sum":5}')
    assert.deepEqual(await codec.decode(Buffer.from('{"sum":5}')), { sum })
  }
})

test("a change that the schema leaves alone the second time is stored", async () => {
  const url = v.pipe(
    v.string(),
    v.transform((text) => new URL(text)),
  )
  const codec = json(v.object({ name: v.pipe(v.string(), v.trim()), url }))
  assert.equal(await codec.encode({ name: " a ", url: "a:b" }), '{"name":"a","url":"a:b"}')
})

test("a Date that the schema would read as text is refused", async () => {
  await assert.rejects(async () => json(v.unknown()).encode({ at: new Date(0) }), /at \/at: .*storeInput/)
})

test("a key keeps the order of its fields, and is refused if the schema changes more", async () => {
  for (const key of [
    { role: "a", id: 2 ** 60 },
    { role: "a", at: new Date(0), id: 1 },
  ])
    assert.equal(await keyOf(json(user), key), JSON.stringify(key))
  for (const [key, path] of [
    [{ id: 1 }, "role"],
    [{ id: 1, role: "a", more: 1 }, "more"],
  ] as const) {
    await assert.rejects(keyOf(json(user), key), new RegExp(`the key .* at /${path}: the schema changes this key`))
    assert.equal(await keyOf(json(user, { storeInput: true }), key), JSON.stringify(key))
  }
})

test("an integer has the type that the schema declares, and is a bigint beyond 2^53 otherwise", async () => {
  const big = "1234567890123456800"
  const schema = v.looseObject({
    number: v.number(),
    small: v.nullable(v.bigint()),
    either: v.union([v.string(), v.bigint()]),
  })
  const read = await json(schema).decode(Buffer.from(`{"number":${big},"small":5,"either":6,"other":${big}}`))
  assert.deepEqual(read, { number: Number(big), small: 5n, either: 6n, other: BigInt(big) })
})
