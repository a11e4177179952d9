import assert from "node:assert/strict"
import { test } from "node:test"
import { simulate } from "../sim/world.js"
import { StreamMemory } from "./stream-memory.js"

const offer = (memory: StreamMemory, piece: Uint8Array): void => {
  const share = memory.open({ remoteAddress: "page" })
  share.offered(piece, share.close)
}

test("a shared piece counts once for each turn in which it is written", () =>
  simulate("turns", async (world) => {
    const memory = new StreamMemory(world.addNode("node", {}).env, 1_000)
    const piece = new Uint8Array(100)
    for (const expected of [100, 200]) {
      for (const _ of [1, 2, 3]) offer(memory, piece)
      assert.equal(memory.bytes, expected)
      await world.sleep(1)
    }
  }).then(() => {}))

test("only as many streams are ended as the limit needs, and the log has one line for them", () =>
  simulate("ended", async (world) => {
    const addresses: unknown[] = []
    const { env } = world.addNode("node", {})
    const memory = new StreamMemory({ ...env, log: { log: (...line) => addresses.push(line[2]?.address) } }, 250)
    for (const _ of [1, 2, 3, 4, 5]) offer(memory, new Uint8Array(100))
    await memory.roomToRead()
    assert.deepEqual([memory.bytes, memory.endedCount, addresses], [200, 3, ["page"]])
  }).then(() => {}))
