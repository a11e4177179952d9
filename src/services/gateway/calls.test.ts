import assert from "node:assert/strict"
import { test } from "node:test"
import { buildBatch } from "../../core/protocol/record-batch.js"
import { type GatewayWorld, inGatewayWorld } from "./fixtures/gateway-world.js"

const settings = {
  "auto.create.topics.enable": "true",
  "num.partitions": "8",
  "group.initial.rebalance.delay.ms": "0",
  // Offsets may have gaps.
  "log.cleanup.policy": "compact,delete",
}

/** Makes a partition look like one that has been in use for years: its log starts at a large offset. */
async function replaceLog(g: GatewayWorld, partition: string, offsets: readonly number[]): Promise<void> {
  g.t.node.crash("kill")
  g.t.node.restart()
  const { disk } = g.t.node.env
  for (const path of g.t.disk.paths()) if (path.startsWith(`/data/${partition}/0`)) await disk.unlink(path)
  const path = `/data/${partition}/${String(offsets[0]).padStart(20, "0")}.log`
  const file = await disk.open(path, { create: true })
  const records = [{ key: Buffer.from("k"), value: Buffer.from("old") }]
  const batches = offsets.map((baseOffset) => buildBatch({ baseOffset, leaderEpoch: 0, records }))
  await file.write([Buffer.concat(batches)], 0)
  await file.sync()
  await file.close()
  await g.t.start()
}

test("the first calls of an application work as documented, on topics that do not exist yet", () =>
  inGatewayWorld(
    async (g) => {
      const message = '{"key": "user_123", "value": "eyJhIjoxfQ==", "headers": {"trace_id": "abc"}, "partition": null}'
      const stored = await g.post("/topics/user-events/messages", message)
      assert.equal(stored.status, 200, stored.text)
      const batch = await g.post("/topics/page-views/messages/batch", `{"messages": [${message}, ${message}]}`)
      assert.equal(batch.status, 200, batch.text)
      await replaceLog(g, "user-events-7", [48_000_000, 48_291_034])
      const topics = '{"topics": ["user-events", "page-views"]}'
      const subscribed = await g.post("/consumers/billing/subscribe", topics)
      assert.equal(subscribed.status, 200, subscribed.text)
      const poll = () => g.get("/consumers/billing/poll?max_records=500&timeout_ms=1000")
      let count = 0
      for (let tries = 0; count < 4 && tries < 20; tries++) count += (await poll()).json.messages.length
      assert.equal(count, 4)
      const offsets = await g.post("/consumers/billing/offsets", '{"offsets": {"user-events": {"7": 48291035}}}')
      assert.deepEqual([offsets.status, offsets.json], [200, { offsets: { "user-events": { 7: 48_291_035 } } }])
      const seek = '{"topic": "user-events", "partition": 7, "offset": 48000000}'
      const sought = await g.post("/consumers/billing/seek", seek)
      assert.equal(sought.status, 200, sought.text)
      const again = (await poll()).json.messages.map(({ offset }) => offset)
      assert.deepEqual(again, [48_000_000, 48_291_034])
    },
    { settings },
  ))
