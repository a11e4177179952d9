import assert from "node:assert/strict"
import { test } from "node:test"
import { watchedBroker } from "./fixtures/watched-broker.js"
import { createBroker } from "./index.js"
import { slowWaitMs } from "./until.js"

const worker = { group: "g", topics: ["t"], from: "earliest" } as const

for (const brokers of [1, 3] as const)
  for (const groupProtocol of ["classic", "consumer"] as const)
    test(`the broker does not delay a worker or its successor: ${groupProtocol}, ${brokers} brokers`, async () => {
      await using broker = await createBroker({ clock: "manual", brokers, topics: { t: 3 } })
      const beforeMs = broker.clock.nowMs
      for (let round = 1; round <= 2; round++) {
        await broker.produce("t", "a", "b", "c")
        const consumer = broker.client({ retryBackoff: 100 }).consumer({ ...worker, groupProtocol })
        let handled = 0
        const running = consumer.run(() => void handled++)
        await broker.until.groupLag("g")
        assert.equal(handled, 3)
        await Promise.all([consumer.close(), running])
      }
      assert.ok(broker.clock.nowMs - beforeMs < 500, `${broker.clock.nowMs - beforeMs} ms`)
    })

test("until.groupLag waits for a group that has not joined, and for partitions without a commit", async () => {
  await using broker = await createBroker({ clock: "manual", topics: { t: 2, u: 1 } })
  const isLate = (text: RegExp) => assert.rejects(broker.until.groupLag("g", 0, { timeout: 50 }), text)
  await broker.produce("t", { partition: 0, value: "a" }, { partition: 1, value: "b" }, { partition: 1, value: "c" })
  await broker.produce("u", "d")
  await isLate(/Group g is Dead, its lag is unknown/)
  const client = broker.client()
  await client.admin().deleteRecords([{ topic: "t", partition: 1, before: 1n }])
  await client.admin().alterGroupOffsets("g", [{ topic: "t", partition: 0, offset: 1n }])
  await isLate(/its lag is 1.*t-1: no commit, start 1, end 2, lag 1/s)
  const consumer = client.consumer({ ...worker, topics: ["t", "u"], autoCommit: false })
  await Promise.all([consumer.poll(), broker.clock.advance("1 s")])
  await consumer.commit([{ topic: "t", partition: 1, offset: 2n }])
  await isLate(/its lag is 1.*u-0: no commit, start 0, end 1, lag 1/s)
  await consumer.commit([{ topic: "u", partition: 0, offset: 1n }])
  await broker.until.groupLag("g", 0, { timeout: 0 })
})

test("until.groupLag does not count deleted records", async () => {
  await using broker = await createBroker({ clock: "manual", topics: { t: 1 } })
  await broker.produce("t", "a", "b", "c")
  const admin = broker.client().admin()
  await admin.alterGroupOffsets("g", [{ topic: "t", partition: 0, offset: 0n }])
  await admin.deleteRecords([{ topic: "t", partition: 0, before: 2n }])
  assert.equal((await broker.until.groupLag("g", 3)).offsets[0]!.lag, 1)
})

test("a wait without its own limit describes the state before a test runner ends the test, and continues", async () => {
  await using watched = await watchedBroker({ topics: { t: 1 } }, slowWaitMs)
  const { broker } = watched
  await broker.until.records("t", 0)
  const waits = [broker.until.records("t", 1), broker.until.records("t", 1, { timeout: "1 min" })]
  assert.deepEqual(await watched.warningsAfter(slowWaitMs), [
    "not reached after 4000 ms, still waiting: topic t holds 1 records. Topic t holds 0 records\n  t-0: from 0 to 0, leader 1",
  ])
  await broker.produce("t", "a")
  await Promise.all(waits)
})

test("until.groupLag refuses options in the place of the lag", async () => {
  await using broker = await createBroker({ clock: "manual" })
  await assert.rejects(broker.until.groupLag("g", { timeout: "1s" } as never), /options come after the lag/)
})
