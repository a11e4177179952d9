import assert from "node:assert/strict"
import { test } from "node:test"
import { simulate } from "../../programs/testing/index.js"

const pause = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms))

test("a batch that the former leader stored without responding is not stored again, however many batches were sent in the meantime", async () => {
  await simulate({ seed: 1, brokers: 3, topics: { t: 9 } }, async ({ broker, client }) => {
    const own = client({ requestTimeout: 500, metadataMaxAge: 50 })
    const producer = own.producer({ linger: 0 })
    const admin = own.admin()
    const [topic] = await admin.describeTopics(["t"])
    assert.ok(topic?.error === undefined)
    const { leader, replicas } = topic!.partitions[0]!
    // More requests than one connection takes, so that the last ones use the second connection.
    const led = topic!.partitions.filter((each) => each.leader === leader).map(({ partition }) => partition)
    for (const partition of led) await producer.send({ topic: "t", partition, value: "0" })
    broker.faults.on({ api: "Produce", nth: 1, times: led.length }, { drop: "answer" })
    const sent: Promise<unknown>[] = []
    for (const partition of led.reverse()) {
      sent.push(producer.send({ topic: "t", partition, value: "1" }))
      await pause(1)
    }
    const moved = { topic: "t", partition: 0, replicas: [...replicas.filter((id) => id !== leader), leader] }
    await admin.alterPartitionReassignments([moved])
    await pause(500)
    await admin.electLeaders([moved], { type: "preferred" })
    // Waits until the producer knows the new leader.
    await pause(800)
    const values = ["0", "1"]
    for (let number = 2; number < 40; number++) {
      values.push(`${number}`)
      sent.push(producer.send({ topic: "t", partition: 0, value: `${number}` }))
      await pause(100)
    }
    await Promise.all(sent)
    const stored = (await broker.records("t")).filter(({ partition }) => partition === 0)
    assert.deepEqual(
      stored.map(({ value }) => String(value)),
      values,
    )
  })
})
