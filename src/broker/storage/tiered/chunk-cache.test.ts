import assert from "node:assert/strict"
import { test } from "node:test"
import { World } from "../../../core/sim/world.js"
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

test("the cache gives up its files when the disk is almost full, and writes no new ones", async () => {
  const world = new World(1)
  await world.run(async () => {
    const { env, disk } = world.addNode("broker")
    let isFull = false
    const cache = new ChunkCache({ env, path: "/cache", bytesMax: 1000, isDiskAlmostFull: () => isFull })
    cache.add("in a file", 600, async () => {})
    await world.sleep(100)
    assert.equal(disk.usedBytes, 600)
    isFull = true
    cache.expire()
    await world.sleep(100)
    assert.deepEqual([disk.usedBytes, cache.makeRoom(600), cache.makeRoom(400)], [0, false, true])
  })
})
