import assert from "node:assert/strict"
import { test } from "node:test"
import { crc32c } from "../../../core/base/crc32c.js"
import { zeroUuid } from "../../../core/base/ids.js"
import { setInt64 } from "../../../core/protocol/batch-header.js"
import { buildBatch } from "../../../core/protocol/record-batch.js"
import { World } from "../../../core/sim/world.js"
import type { SegmentToCopy } from "./local-segments.js"
import { ObjectContent } from "./object-content.js"
import { decodeTrailer } from "./object-trailer.js"
import { noTrailer } from "./remote-segment.js"

test("the checksums of reads and blocks are those of their bytes, for all sizes of batches and reads", async () => {
  const world = new World(1)
  await world.run(async () => {
    const batches = Array.from({ length: 60 }, (_, offset) => {
      const value = world.random.bytes(world.random.pick([10, 3000, 9000, 20_000, 100_000]))
      const batch = buildBatch({ timestamp: 1, records: [{ key: null, value }] })
      setInt64(batch, 0, offset)
      return batch
    })
    const log = Buffer.concat(batches)
    const file = await world.addNode("broker").env.disk.open("/segment", { create: true })
    await file.write([log], 0)
    const segment = {
      ...{ segmentId: zeroUuid, state: 0, leaderEpoch: 0, startOffset: 0, endOffset: 60, maxTimestamp: 1 },
      ...{ bytes: log.length, epochs: [], hasAborted: false, ...noTrailer },
    }
    const local = { position: 0, producers: Buffer.alloc(0), aborted: Buffer.alloc(0) } as SegmentToCopy
    const content = new ObjectContent({ topicId: zeroUuid, partition: 0 }, segment, local, file)
    const object = Buffer.alloc(content.bytesMax + 1)
    let size = 0
    for (let count = -1; count !== 0; size += count) {
      count = await content.read(object.subarray(size, size + world.random.pick([7, 30, 10_000, 300_000])))
      assert.equal(content.lastChecksum(), crc32c(object, size, size + count))
    }
    const copied = { key: "key", segment: { ...segment, ...content.trailer } }
    const { index } = decodeTrailer(copied, object.subarray(log.length, size))
    assert.ok(index.matches({ from: 0, to: index.count }, log))
  })
})
