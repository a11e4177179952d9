// What the manual promises for `json(schema)`, with each library that it names.
import assert from "node:assert/strict"
import { test } from "node:test"
import { type } from "arktype"
import * as v from "valibot"
import { z } from "zod"
import { json } from "./codecs.js"
import type { StandardSchema } from "./standard-schema.js"

const libraries = {
  Zod: {
    user: z.object({ name: z.string(), homes: z.array(z.object({ town: z.string() })) }),
    strict: z.strictObject({ name: z.string() }),
    bigints: [z.bigint(), z.union([z.bigint(), z.string()]), z.bigint().or(z.null()), z.literal(2n)],
    date: z.date(),
    numbers: [z.number(), z.json(), z.union([z.string(), z.number()]).transform(String)],
    fields: (field: never) => z.object({ field }),
  },
  Valibot: {
    user: v.object({ name: v.string(), homes: v.array(v.object({ town: v.string() })) }),
    strict: v.strictObject({ name: v.string() }),
    bigints: [v.bigint("no id"), v.union([v.bigint(), v.string()], "no id"), v.literal(2n)],
    date: v.date(),
    numbers: [v.number(), v.pipe(v.union([v.string(), v.number()]), v.transform(String))],
    fields: (field: never) => v.object({ field }),
  },
  ArkType: {
    user: type({ name: "string", homes: type({ town: "string" }).array() }),
    strict: type({ "+": "reject", name: "string" }),
    bigints: [type("bigint"), type("bigint").describe("an id"), type("bigint | string"), type("2n")],
    date: type("Date"),
    numbers: [type("number"), type("string | number").pipe(String)],
    fields: (field: never) => type({ field }),
  },
}

for (const [name, { user, strict, bigints, date, numbers, fields }] of Object.entries(libraries)) {
  const codecOf = (field: unknown) => json(fields(field as never) as StandardSchema<{ field: unknown }>)
  const read = async (field: unknown, text: string): Promise<unknown> =>
    (await codecOf(field).decode(Buffer.from(`{"field":${text}}`))).field

  test(`${name}: an undeclared field is not stored, and a strict schema refuses it`, async () => {
    const row = { name: "ann", passwordHash: "secret", homes: [{ town: "Oslo", doorCode: 1 }] }
    assert.equal(await json(user as StandardSchema).encode(row), '{"name":"ann","homes":[{"town":"Oslo"}]}')
    assert.equal(await json(user as StandardSchema, { storeInput: true }).encode(row), JSON.stringify(row))
    assert.equal(row.passwordHash, "secret")
    await assert.rejects(async () => json(strict as StandardSchema).encode(row), /passwordHash/)
  })

  test(`${name}: a small bigint is sent and read, whatever the schema's message says`, async () => {
    for (const field of bigints)
      assert.deepEqual([await codecOf(field).encode({ field: 2n }), await read(field, "2")], ['{"field":2}', 2n])
  })

  test(`${name}: each time of RFC 3339 is read as a Date, and no other text`, async () => {
    const times = ["00:00.120Z", "00:00.12Z", "00:00.120456789Z", "00:00.12+00:00", "30:00.12+00:30", "00:00.12z"]
    for (const time of times)
      assert.deepEqual(await read(date, `"2027-01-10T12:${time}"`), new Date("2027-01-10T12:00:00.120Z"), time)
    assert.deepEqual(await read(date, '"2027-01-10T12:00:00Z"'), new Date("2027-01-10T12:00:00Z"))
    for (const text of ["2027-01-10T12:00:00", "2027-01-10", "2027-02-30T12:00:00Z", "2027-01-10T12:60:00Z"])
      await assert.rejects(read(date, `"${text}"`), /field/, text)
  })

  test(`${name}: an integer becomes a number only if it keeps its digits`, async () => {
    for (const field of numbers) {
      await assert.rejects(read(field, "1524831183200260097"), /field/)
      assert.equal(`${await read(field, "1524831183200260000")}`, "1524831183200260000")
    }
  })
}
