import assert from "node:assert/strict"
import { test } from "node:test"
import { zeroUuid } from "../../../core/base/ids.js"
import { World } from "../../../core/sim/world.js"
import { blockEntryBytes } from "./block-index.js"
import { ChunkCache } from "./chunk-cache.js"
import { ObjectReader } from "./object-reader.js"
import { encodeTrailer } from "./object-trailer.js"
import { noTrailer, type RemoteObject } from "./remote-segment.js"

test("the indexes of 100 segments of 1 GiB stay in memory while they are read in turn, and not longer", async () => {
  const world = new World(1)
  await world.run(async () => {
    const { env } = world.addNode("broker")
    const store = env.objects!.open({ kind: "directory", path: "/store" })
    const reader = new ObjectReader(env, store, new ChunkCache({ env, path: "/cache", bytesMax: 1 }))
    const empty = Buffer.alloc(0)
    const segment = {
      ...{ segmentId: zeroUuid, state: 1, leaderEpoch: 0, startOffset: 0, endOffset: 1, maxTimestamp: 0, bytes: 0 },
      ...{ epochs: [], hasAborted: false, ...noTrailer },
    }
    const parts = { producers: empty, aborted: empty, index: Buffer.alloc(16_384 * blockEntryBytes) }
    const trailer = encodeTrailer({ topicId: zeroUuid, partition: 0 }, segment, parts)
    const place = { trailerBytes: trailer.length, trailerChecksum: trailer.readUInt32BE(trailer.length - 4) }
    const objects = Array.from({ length: 100 }, (_, slot): RemoteObject => {
      world.objects.bucket("/store").objects.set(`key-${slot}`, trailer)
      return { key: `key-${slot}`, segment: { ...segment, ...place } }
    })
    for (const object of [...objects, ...objects]) await reader.trailer(object)
    assert.equal(reader.counts.requests, 100)
    await world.sleep(120_000)
    reader.tidy()
    await reader.trailer(objects[0]!)
    assert.equal(reader.counts.requests, 101)
  })
})
