import assert from "node:assert/strict"
import { test } from "node:test"
import { ClientCore } from "../../client/core.js"
import { clientPort, inClusterWorld } from "./fixtures/cluster-world.js"

test("a follower copies a batch that takes longer on its link than replica.socket.timeout.ms", () =>
  inClusterWorld([1, 2], async (t) => {
    await t.startAll({ "controller.quorum.bootstrap.servers": t.servers([1, 2]), "replica.socket.timeout.ms": "2000" })
    const client = new ClientCore(t.clients.env, { bootstrap: `${t.addressOf(1)}:${clientPort}` })
    await client.admin().createTopics([{ name: "t", assignments: [[1, 2]], configs: { "min.insync.replicas": "2" } }])
    // One window in each latency: 80 KB per second.
    t.world.network.options.windowBytes = 4096
    t.world.network.slowLink("node-1", "node-2", { least: 50_000_000, spread: 0 })
    const beganMs = t.world.nowMs
    await client
      .producer({ compression: "none", deliveryTimeout: 15_000 })
      .send({ topic: "t", value: Buffer.alloc(400_000) })
    assert.ok(t.world.nowMs - beganMs > 4000)
    await client.close()
  }))
