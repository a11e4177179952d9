import assert from "node:assert/strict"
import { test } from "node:test"
import { Errors } from "../../core/protocol/errors.js"
import { type BatchInput, buildBatch, type RecordInput } from "../../core/protocol/record-batch.js"
import { avro, inRegistryWorld, newClient, type RegistryWorld } from "./fixtures/registry-world.js"
// A broker loads it on first use, and simulated time does not wait for that.
import "./record-check.js"

const framed = (id: number, bytes = 1) => Buffer.concat([Buffer.from([0, 0, 0, 0, id]), Buffer.alloc(bytes)])
const send = (r: RegistryWorld, records: RecordInput[], batch: Partial<BatchInput> = {}) =>
  r.g.t.produce(buildBatch({ records, timestamp: 1000, ...batch }))
const validated = { "confluent.value.schema.validation": "true" }

test("a topic with validation stores only batches whose values have a schema of its subject", () =>
  inRegistryWorld(async (r) => {
    await r.g.t.createTopic("t", 1, validated)
    assert.equal((await send(r, [{ value: framed(1) }])).errorCode, Errors.INVALID_RECORD)
    const { id, guid } = await r.ok("POST /subjects/t-value/versions", { schema: avro("A") }, newClient)
    const other = await r.register("other-value", avro("B"))
    const inHeader = { key: "__value_schema_id", value: Buffer.from(`01${guid.replaceAll("-", "")}`, "hex") }
    const good = [
      { key: Buffer.from("k"), value: framed(id) },
      { value: null },
      { value: Buffer.alloc(0), headers: [inHeader] },
    ]
    for (const compression of ["none", "gzip"] as const) {
      assert.equal((await send(r, good, { compression })).errorCode, Errors.NONE)
      for (const value of [Buffer.from("text"), Buffer.alloc(0), framed(other), framed(99)]) {
        const { errorCode, recordErrors } = await send(r, [...good, { value }], { compression })
        assert.deepEqual([errorCode, recordErrors[0]?.batchIndex], [Errors.INVALID_RECORD, 3])
      }
    }
    assert.equal((await r.g.t.readAll()).length, 6)
    await r.ok("DELETE /subjects/t-value")
    await r.g.t.passTime(1100)
    assert.match(
      `${(await send(r, good)).errorMessage}`,
      /schema 1 of the value is not registered in the subject t-value/,
    )
    await r.g.t.alterTopic("t", { "confluent.value.schema.validation": "false" })
    assert.equal((await send(r, good)).errorCode, Errors.NONE)
  }))

test("a record that is too large to be checked is refused", () =>
  inRegistryWorld(async (r) => {
    await r.g.t.createTopic("t", 1, validated)
    const value = framed(await r.register("t-value", avro("A")), 17 << 20)
    const { errorCode, errorMessage } = await send(r, [{ value }], { compression: "zstd" })
    assert.equal(errorCode, Errors.INVALID_RECORD)
    assert.match(`${errorMessage}`, /too large to be checked/)
  }))

test("keys are checked with their own setting and strategy", () =>
  inRegistryWorld(async (r) => {
    await r.g.t.createTopic("t", 1, {
      "confluent.key.schema.validation": "true",
      "confluent.key.subject.name.strategy": "io.confluent.kafka.serializers.subject.TopicRecordNameStrategy",
    })
    const ids = [await r.register("t-A", avro("A")), await r.register("t-key", avro("B"))]
    const results = []
    for (const id of ids) results.push((await send(r, [{ key: framed(id), value: Buffer.from("text") }])).errorCode)
    assert.deepEqual(results, [Errors.NONE, Errors.INVALID_RECORD])
  }))

test("the last record of a batch that is checked in steps counts too", () =>
  inRegistryWorld(async (r) => {
    await r.g.t.createTopic("t", 1, validated)
    const large = Array(20).fill({ value: framed(await r.register("t-value", avro("A")), 1 << 20) })
    assert.equal((await send(r, large, { compression: "gzip" })).errorCode, Errors.NONE)
    const { recordErrors } = await send(r, [...large, { value: framed(9) }], { compression: "gzip" })
    assert.equal(recordErrors[0]?.batchIndex, 20)
  }))

test("records keep their order while the broker waits for the registry", () =>
  inRegistryWorld(async (r) => {
    await r.g.t.createTopic("t", 1, validated)
    const producer = r.client.producer({ idempotent: false, linger: 0, batchBytes: 1 })
    const ids = [await r.register("t-value", avro("A"))]
    await producer.send({ topic: "t", value: framed(1) })
    ids.unshift(await r.register("t-value", avro("A", "b?")))
    const sent = await Promise.all([...ids, ...ids].map((id) => producer.send({ topic: "t", value: framed(id) })))
    assert.deepEqual(
      sent.map(({ offset }) => Number(offset)),
      [1, 2, 3, 4],
    )
  }))
