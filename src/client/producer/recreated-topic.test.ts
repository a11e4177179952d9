import assert from "node:assert/strict"
import { test } from "node:test"
import { inBrokerWorld } from "../../programs/node/fixtures/broker-world.js"
import { ClientCore } from "../core.js"

test("a record for a partition that a topic lacks since it was created again fails at once, and names the cause", () =>
  inBrokerWorld(async (t) => {
    await t.createTopic("t", 3)
    const client = new ClientCore(t.clients.env, { bootstrap: `${t.node.address}:9092` })
    const producer = client.producer()
    const keys = ["a", "b", "c", "d", "e", "f"]
    const places = await producer.sendAll(keys.map((key) => ({ topic: "t", key, value: "old" })))
    const record = { topic: "t", key: keys[places.findIndex(({ partition }) => partition > 0)]!, value: "new" }
    await client.admin().deleteTopics(["t"])
    await t.createTopic("t", 1)
    const beganMs = t.world.nowMs
    await assert.rejects(producer.send(record), /created again/)
    assert.ok(t.world.nowMs - beganMs < 2000)
    assert.deepEqual([(await producer.send(record)).partition, (await producer.send(record)).offset], [0, 1n])
    await client.close()
  }))
