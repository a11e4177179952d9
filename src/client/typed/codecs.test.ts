import assert from "node:assert/strict"
import { test } from "node:test"
import { runInNewContext } from "node:vm"
import * as v from "valibot"
import { Decimal } from "../../core/schema/typed/decimal.js"
import { json, string } from "./codecs.js"
import type { StandardSchema } from "./standard-schema.js"

const at = new Date("2030-01-02T03:04:05.678Z")
const text = at.toISOString()
const read = async (schema: StandardSchema, value: unknown): Promise<unknown> =>
  json(schema).decode(Buffer.from(JSON.stringify(value)))

const event = v.union([
  v.object({ kind: v.literal("a"), from: v.date(), to: v.string() }),
  v.object({ kind: v.literal("b"), from: v.string(), to: v.date() }),
])
const events = Array.from({ length: 300 }, (_, index) =>
  index % 3 === 0 ? { kind: "a", from: at, to: text } : { kind: "b", from: text, to: at },
)
const cases: Record<string, [StandardSchema, unknown]> = {
  alone: [v.date(), new Date(8e15)],
  "beside texts": [v.object({ at: v.date(), text: v.string(), any: v.unknown() }), { at, text, any: text }],
  nested: [v.object({ a: v.optional(v.array(v.nullable(v.record(v.string(), v.date())))) }), { a: [{ at }, null] }],
  "in unions whose branches disagree": [v.array(event), events],
  "in a union of unions": [v.union([v.number(), v.object({ events: v.array(event) })]), { events }],
  "if only the first issue is reported": [v.config(v.array(v.date()), { abortEarly: true }), Array(500).fill(at)],
  "if a function checks the object": [v.custom((value) => Object(value).at instanceof Date), { at }],
  "with an asynchronous schema": [v.objectAsync({ at: v.date() }), { at }],
}

for (const [name, [schema, value]] of Object.entries(cases))
  test(`a Date is stored as text and read as a Date: ${name}`, async () => {
    for (const logicalTypes of [false, true]) {
      const codec = json(schema, { logicalTypes })
      const stored = await codec.encode(value)
      assert.equal(stored, JSON.stringify(value))
      assert.deepEqual(await codec.decode(Buffer.from(stored)), value)
    }
  })

test("the issues of a union are understood in the forms of Zod 3, Zod 4 and ArkType", async () => {
  const issues = (...base: string[]) => [..."abcdefghij"].map((key) => ({ message: "no date", path: [...base, key] }))
  const value = { u: Object.fromEntries([..."abcdefghij"].map((key) => [key, at])) }
  for (const form of [{ unionErrors: [{ issues: issues("u") }] }, { errors: [issues()] }, { errors: issues("u") }]) {
    const validate = (given: unknown) =>
      Object.values(Object(given).u).every((each) => each instanceof Date)
        ? { value: given }
        : { issues: [{ message: "no branch", path: ["u"], ...form }] }
    assert.deepEqual(await read({ "~standard": { version: 1, vendor: "test", validate } }, value), value)
  }
})

test("a text stays one if the schema accepts it, or if no Date is stored like that", async () => {
  assert.equal(await read(v.union([v.date(), v.string()]), at), text)
  for (const other of ["2030-01-02", "2030-02-30T03:04:05.678Z", "2030-13-02T03:04:05.678Z"])
    await assert.rejects(read(v.date(), other), /Expected Date/)
})

test("the error of an invalid value with dates names what is wrong", async () => {
  const schema = v.object({ at: v.date(), text: v.string(), count: v.number() })
  await assert.rejects(read(schema, { at, text, count: "1" }), { message: /^count: [^;]*$/ })
  await assert.rejects(read(v.pipe(v.date(), v.maxValue(new Date(0), "too late")), at), /too late/)
  await assert.rejects(read(v.pipe(v.string(), v.maxLength(3, "too long")), text), /too long/)
})

test("a schema that changes its input does so once", async () => {
  const inCents = v.transform((given: unknown) => Object.assign(Object(given), { sum: Object(given).sum * 100 }))
  const schema = v.pipe(v.unknown(), inCents, v.object({ at: v.date(), sum: v.number() }))
  assert.deepEqual(await read(schema, { at, sum: 2 }), { at, sum: 200 })
})

const codecs = [json(), json(v.unknown(), { storeInput: true }), json(undefined, { logicalTypes: true })]

class Hidden {
  readonly #id = 1
  get id(): number {
    return this.#id
  }
}

const lost: unknown[] = [new Map([[1, 2]]), new Set(), Number.NaN, -1 / 0, new Date(Number.NaN), undefined, () => 1]
lost.push(/a/, new Error("a"), Promise.resolve(1), new ArrayBuffer(1), runInNewContext("new Set([1])"))
lost.push(Buffer.of(1), Uint8Array.of(1), new Hidden(), { toJSON: () => Number.NaN })

test("a value whose content JSON would lose is refused with its path", async () => {
  for (const codec of [...codecs, json(v.unknown())])
    for (const each of lost) await assert.rejects(async () => codec.encode({ a: [0, each] }), /at \/a\/1: JSON has no/)
})

test("a value that contains itself is refused", async () => {
  const cycle: unknown[] = []
  cycle.push(cycle, cycle)
  for (const codec of [...codecs, json(v.unknown())])
    await assert.rejects(async () => codec.encode(cycle), /contains itself/)
})

test("a value whose content JSON keeps is stored", async () => {
  class Order {
    readonly id = 1
    readonly describe = () => "an order"
  }
  const listed = Object.assign(new Set([1]), { toJSON: () => [1] })
  const kept = [
    new Order(),
    { a: undefined },
    listed,
    new URL("a:b"),
    1e300,
    Object.create(null),
    runInNewContext("({})"),
  ]
  for (const codec of codecs) assert.equal(await codec.encode(kept), JSON.stringify(kept))
})

test("without a schema, a Date and a Decimal are read as text, and the type says so", async () => {
  type Tree = number | Tree[] | { [name: string]: Tree }
  const codec = json<{ at: Date; items: { price?: Decimal }[]; tree: Tree }>()
  const stored = await codec.encode({ at, items: [{ price: Decimal.from("9.90") }], tree: 1n as never })
  const read: { at: string; items: { price?: string }[]; tree: Tree } = await codec.decode(Buffer.from(stored))
  assert.deepEqual(read, { at: text, items: [{ price: "9.90" }], tree: 1 })
})

test("bytes that are not UTF-8 are refused", async () => {
  for (const codec of [...codecs, string])
    await assert.rejects(async () => codec.decode(Buffer.from('"Müller"', "latin1")), /not UTF-8/)
})
