import assert from "node:assert/strict"
import { test } from "node:test"
import { setImmediate } from "node:timers/promises"
import type { Env } from "../../core/env/env.js"
import { registryCodecs } from "../typed/codec-origins.js"
import { string } from "../typed/codecs.js"
import { topic } from "../typed/topic.js"
import { schemaCodec } from "./codec.js"
import { isRegistryAway, isRegistryUnavailable } from "../schema-errors.js"
import { proxyPages } from "./fixtures/proxy-pages.js"
import type { SchemaOptions } from "./options.js"
import { RegistryClient } from "./registry-client.js"
import type { RegistryResponse } from "./transport.js"

type Respond = (path: string) => RegistryResponse

const found = (more = {}): RegistryResponse => ({ status: 200, body: JSON.stringify({ schema: '"int"', ...more }) })
const refusal = (code: number): RegistryResponse => ({
  status: Number(String(code).slice(0, 3)),
  body: JSON.stringify({ error_code: code, message: "no" }),
})
const references = [{ name: "Other", subject: "other", version: 1 }]

const codecWith = (respond: Respond, options: Omit<SchemaOptions, "registry"> = {}) =>
  schemaCodec({} as Env, { registry: new RegistryClient(async (_, path) => respond(path)), ...options })

function valueWith(id: number): Buffer {
  const value = Buffer.from([0, 0, 0, 0, 0, 2])
  value.writeInt32BE(id, 1)
  return value
}

const errorOf = (respond: Respond, options?: Omit<SchemaOptions, "registry">, id = 1): Promise<Error> =>
  topic("t", { key: string, value: codecWith(respond, options) })
    .decode({ topic: "t", partition: 0, offset: 0n, timestamp: 0, key: null, value: valueWith(id), headers: [] })
    .then(
      () => assert.fail("it is decoded"),
      (error: Error) => error,
    )

const load = (respond: Respond) =>
  registryCodecs
    .get(codecWith(respond, { avro: "int" }))!
    .load({ id: undefined, part: "value", topic: "store", sources: ["t"], samples: [], writing: "optional" })

test("a reader waits after each response that is not from the registry", async () => {
  for (const [name, page] of Object.entries({ ...proxyPages, "200": { ...refusal(40403), status: 200 } }))
    assert.ok(isRegistryAway(await errorOf(() => page)), name)
})

test("a reader waits if the registry refuses the program, or lacks the route", async () => {
  for (const code of [401, 40301, 404, 50001]) assert.ok(isRegistryAway(await errorOf(() => refusal(code))), `${code}`)
})

test("a missing reference is the fault of a record only if the record's schema has it", async () => {
  const respond: Respond = (path) => (path.startsWith("/schemas") ? found({ references }) : refusal(40401))
  assert.ok(!isRegistryAway(await errorOf(respond)))
  assert.ok(isRegistryAway(await errorOf(respond, { avro: "Other", references })))
})

test("an id that the registry does not have, or cannot have, makes a record invalid", async () => {
  assert.equal((await errorOf(() => refusal(40403))).name, "CodecError")
  assert.equal((await errorOf(() => refusal(404), {}, -(2 ** 31))).name, "CodecError")
})

test("the format of a store is not chosen while a proxy responds in place of the registry", async () => {
  for (const [name, page] of Object.entries(proxyPages))
    await assert.rejects(
      load(() => page),
      { name: "SchemaRegistryError" },
      name,
    )
})

test("a store works behind a proxy that lets only the requests for ids pass", async () => {
  const loaded = await load((path) => (path.startsWith("/schemas/ids") ? refusal(40403) : { status: 403, body: "" }))
  assert.equal(loaded.writer, undefined)
})

test("a store does not remember a proxy's page as the result for an id", async () => {
  let response = refusal(40401)
  const loaded = await load(() => response)
  for (response of [{ status: 404, body: "" }, { status: 403, body: "" }, found()]) {
    assert.throws(() => loaded.decode(valueWith(1)), isRegistryUnavailable)
    await setImmediate()
  }
  assert.equal(loaded.decode(valueWith(1)), 1)
})
