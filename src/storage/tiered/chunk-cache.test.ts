import assert from "node:assert/strict"
import { test } from "node:test"
import { World } from "../../sim/world.js"
import { chunkBytesMax } from "./block-index.js"
import { ChunkCache } from "./chunk-cache.js"

test("a long read uses the same few buffers, however often the cache is tidied", async () => {
  const world = new World(1)
  await world.run(async () => {
    const cache = new ChunkCache({ env: world.addNode("broker").env, path: "/cache", bytesMax: 1 << 30 })
    const buffers = new Set<ArrayBufferLike>()
    for (let number = 0; number < 20; number++) {
      cache.add(`${number}`, chunkBytesMax, async ({ buffer }) => void buffers.add(buffer))
      const chunk = cache.use(`${number}`)!
      await chunk.content
      Object.assign(chunk, { isReadToEnd: true, users: 0 })
      await world.sleep(100)
      cache.expire()
    }
    assert.ok(buffers.size <= 6, `${buffers.size} buffers`)
  })
})
