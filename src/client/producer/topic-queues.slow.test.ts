import assert from "node:assert/strict"
import { test } from "node:test"
import { batchProducerId } from "../../core/protocol/batch-header.js"
import { brokerPort, inBrokerWorld } from "../../programs/node/fixtures/broker-world.js"
import { ClientCore } from "../core.js"
import { PartitionQueue } from "./partition-queue.js"
import { ProducerBatch } from "./producer-batch.js"
import { keptTopicsMin } from "./topic-queues.js"

test("a producer forgets idle topics, and a later record for one is not taken for a repetition", () =>
  inBrokerWorld(async (t) => {
    const client = new ClientCore(t.clients.env, { bootstrap: `${t.node.address}:${brokerPort}` })
    const idle = ["t", ...Array.from({ length: keptTopicsMin - 1 }, (_, index) => `t${index}`)]
    await client.admin().createTopics([...idle, "new"].map((name) => ({ name, partitions: 1 })))
    const producer = client.producer()
    await producer.sendAll(idle.map((topic) => ({ topic, value: "first" })))
    for (const topic of idle) client.cluster.forget(topic)
    await producer.send({ topic: "new", value: "" })
    assert.equal(producer.logOf("t", 0), undefined)
    await producer.send({ topic: "t", value: "second" })
    assert.deepEqual(await t.readAll(), ["first", "second"])
    await client.close()
  }))

test("when one partition has used up the epochs, the batches of the others wait for the next producer id", ({ mock }) =>
  inBrokerWorld(async (t) => {
    await t.createTopic("t", 2)
    const client = new ClientCore(t.clients.env, { bootstrap: `${t.node.address}:${brokerPort}` })
    mock.method(PartitionQueue.prototype, "hasUsedUp", () => true, { times: 1 })
    const seal = mock.method(ProducerBatch.prototype, "seal").mock
    await client.producer().sendAll([0, 1].map((partition) => ({ topic: "t", partition, value: "" })))
    assert.deepEqual(
      seal.calls.map(({ result }) => batchProducerId(result!) >= 0),
      [true, true],
    )
    await client.close()
  }))
