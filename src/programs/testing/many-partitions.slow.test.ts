import assert from "node:assert/strict"
import { test } from "node:test"
import { SharePartitions } from "../../broker/share/share-partitions.js"
import { peerRequestsMax } from "../../core/net/open-connection.js"
import { simulate } from "./index.js"

const partitions = 40

test("the fetch of a queue looks only at partitions with jobs, and each job comes at once", async ({ mock }) => {
  await simulate({ seed: 1, brokers: 1, topics: { t: partitions } }, async ({ client, sleep }) => {
    const handled: number[] = []
    const producer = client().producer()
    void client()
      .queue({ group: "g", topics: ["t"] })
      .run(({ partition }) => handled.push(partition))
    await sleep("20s")
    const lookUps = mock.method(SharePartitions.prototype, "locate")
    for (const partition of [7, 39, 0, 7]) {
      await producer.send({ topic: "t", partition, value: "" })
      await sleep(100)
      assert.deepEqual(handled.splice(0), [partition])
    }
    assert.ok(lookUps.mock.callCount() < 2 * partitions, `${lookUps.mock.callCount()} partitions were looked up`)
  })
})

test("more tasks can ask for their offsets than a connection takes requests, without a retry", async () => {
  await simulate({ seed: 1, brokers: 1, topics: { t: 1 } }, async ({ client, sleep }) => {
    const consumer = client().consumer({ group: "g", topics: ["t"], from: "latest" })
    await consumer.poll({ timeout: "10s" })
    const all = Promise.all(Array.from({ length: 3 * peerRequestsMax }, () => consumer.committed()))
    assert.equal((await Promise.race([all, sleep(90)]))?.length, 3 * peerRequestsMax)
  })
})
