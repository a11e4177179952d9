import assert from "node:assert/strict"
import { test } from "node:test"
import { buildBatch, controlRecordKey, controlRecordTypes } from "../../../core/protocol/record-batch.js"
import { World } from "../../../core/sim/world.js"
import { producerSnapshotAt } from "./producer-snapshots.js"
import { ProducerState } from "./producer-state.js"
import { Segment } from "../segment/segment.js"

test("a snapshot that is built again lacks the producers from before the end of a mirror", async () => {
  const world = new World(1)
  const { env } = world.addNode("broker")
  const from = (producerId: number, baseOffset: number) =>
    buildBatch({ records: [{ value: null }], producerId, producerEpoch: 0, baseSequence: 0, baseOffset })
  const records = [{ key: controlRecordKey(controlRecordTypes.producerReset), value: Buffer.alloc(3) }]
  await world.run(async () => {
    const file = await env.disk.open("/segment", { exclusive: true })
    await file.write([from(7, 0), buildBatch({ records, isControl: true, baseOffset: 1 }), from(8, 2)], 0)
    const bytes = await producerSnapshotAt(env, "/", 3, [new Segment(0, 0, 0)], (_, use) => use(file))
    const ids = [...ProducerState.decodeSnapshot(bytes)!.entries()].map(({ producerId }) => producerId)
    assert.deepEqual(ids, [8])
  })
})
