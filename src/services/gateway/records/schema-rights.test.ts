import assert from "node:assert/strict"
import { test } from "node:test"
import { Serde } from "../../../client/schema/serde.js"
import type { Clock } from "../../../core/env/env.js"
import { clientOf } from "../../registry/in-process.js"
import type { RegistryMount } from "../../registry/mount.js"
import { rightsMsMax } from "../../registry/rights.js"
import { linesOf } from "./read-routes.js"
import { SchemaRecords } from "./schema-records.js"

const registryWith = (isAllowed: () => boolean): RegistryMount =>
  ({
    history: async () => undefined,
    answer: async () =>
      isAllowed()
        ? { status: 200, body: '{"schemaType":"JSON","schema":"{}"}' }
        : { status: 403, body: '{"error_code":40301,"message":"denied"}' },
  }) as never

test("users who may read a schema share its compiled codec", async () => {
  const codecFor = async (isAllowed: boolean): Promise<unknown> =>
    Reflect.get(await new Serde(clientOf(registryWith(() => isAllowed))).writer({ id: 1 }), "codec")
  const first = await codecFor(true)
  assert.ok(first !== undefined && first === (await codecFor(true)))
  await assert.rejects(codecFor(false), /denied/)
})

test("a removed right applies to reading within a second, also if the registry learns of it late", async () => {
  let nowMs = 0
  const records = new SchemaRecords(
    { monotonicMs: () => nowMs } as Clock,
    registryWith(() => nowMs === 0),
  )
  const value = Buffer.from("\0\0\0\0\x01{}")
  const record = { topic: "t", partition: 0, offset: 0n, timestamp: 0, key: null, value, headers: [] }
  const read = async (): Promise<string> =>
    String(linesOf(await records.outputTexts([record], { value: "schema" } as never)))
  assert.match(await read(), /"valueJson":\{\}/)
  nowMs = 1_001 - rightsMsMax
  assert.match(await read(), /denied/)
})
