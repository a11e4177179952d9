import assert from "node:assert/strict"
import { test } from "node:test"
import { inBrokerWorld } from "../../programs/node/fixtures/broker-world.js"
import { ClientCore } from "../core.js"

test("a fetch looks only at partitions that have changed, and the others still follow records and seeks", (context) =>
  inBrokerWorld(async (t) => {
    const partitions = 60
    await t.createTopic("t", partitions)
    const connect = () => new ClientCore(t.clients.env, { bootstrap: `${t.node.address}:9092` })
    const [writer, reader] = [connect(), connect()]
    const producer = writer.producer()
    const consumer = reader.consumer({ topics: ["t"], from: "earliest" })
    const polled = async () => (await consumer.poll({ timeout: 2000 })).map(({ partition }) => partition)
    await polled()
    const lookUps = context.mock.method(reader.cluster, "topic")
    for (const partition of [7, 59, 0]) {
      await producer.send({ topic: "t", partition, value: "" })
      assert.deepEqual(await polled(), [partition])
    }
    assert.ok(lookUps.mock.callCount() < partitions, `${lookUps.mock.callCount()} partitions were looked up`)
    assert.deepEqual(await polled(), [])
    consumer.seek("t", 59, 0n)
    assert.deepEqual(await polled(), [59])
    await Promise.all([writer.close(), reader.close()])
  }))
