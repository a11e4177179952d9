import assert from "node:assert/strict"
import { test } from "node:test"
import { Errors } from "../../../core/protocol/errors.js"
import { fetch } from "../../../core/protocol/messages/fetch.js"
import { findCoordinator } from "../../../core/protocol/messages/find-coordinator.js"
import type { World } from "../../../core/sim/world.js"
import { type BrokerWorld, inBrokerWorld } from "../../../programs/node/fixtures/broker-world.js"
import { TransactionalProducer } from "../../../programs/node/fixtures/transactional-producer.js"
import { inReplicationWorld } from "../../replication/fixtures/replication-test.js"

const maxWaitMs = 20_000
const large = "x".repeat(500)

/** Undefined: the request still waits after this time. */
const within = <T>(ms: number, { world }: { world: World }, response: Promise<T>): Promise<T | undefined> =>
  Promise.race([response, world.sleep(ms).then(() => undefined)])

const withTransactions = (story: (t: BrokerWorld, producer: TransactionalProducer) => Promise<void>): Promise<void> =>
  inBrokerWorld(
    async (t) => {
      await t.createTopic()
      await t.client.send(findCoordinator, 6, { key: "", keyType: 1, coordinatorKeys: ["p"] })
      await t.passTime(1000)
      const producer = new TransactionalProducer(t.client, "p")
      assert.equal(await producer.init(), Errors.NONE)
      await story(t, producer)
    },
    { settings: { "transaction.state.log.num.partitions": "1" } },
  )

test("a read_committed fetch counts the bytes of a transaction when it ends, not before", () =>
  withTransactions(async (t, producer) => {
    const waiting = t.fetch(0, { client: await t.connect(), maxWaitMs, minBytes: 1000, isolationLevel: 1 })
    await t.passTime(10)
    await producer.produce([large])
    await producer.end(true)
    assert.equal(await within(100, t, waiting), undefined, "the first transaction is too small")
    await producer.produce([large])
    assert.equal(await within(100, t, waiting), undefined, "the second transaction is open")
    await producer.end(true)
    assert.equal((await within(100, t, waiting))?.lastStableOffset, 4)
  }))

test("a read_committed fetch wakes at the end of a transaction that began before it", () =>
  withTransactions(async (t, producer) => {
    await producer.produce([large, large])
    const waiting = t.fetch(0, { client: await t.connect(), maxWaitMs, minBytes: 1000, isolationLevel: 1 })
    assert.equal(await within(100, t, waiting), undefined)
    await producer.end(true)
    assert.equal((await within(100, t, waiting))?.lastStableOffset, 3)
  }))

test("a consumer with a backlog does not wait for more bytes than fit", () =>
  inBrokerWorld(async (t) => {
    await t.createTopic()
    for (let count = 0; count < 5; count++) await t.produce(large)
    const waiting = t.fetch(0, { maxWaitMs, minBytes: 2000, partitionMaxBytes: 1000 })
    assert.deepEqual((await within(100, t, waiting))?.offsets, [0])
  }))

test("a fetch at a follower counts the bytes that become committed", () =>
  inReplicationWorld(async (t) => {
    await t.createTopic()
    const waiting = t.consume(1, 0, { maxWaitMs, minBytes: 1000 })
    await t.pass(10)
    await t.produce(large)
    assert.equal(await within(1000, t, waiting), undefined)
    await t.produce(large)
    assert.equal((await within(1000, t, waiting))?.values.length, 2)
  }))

test("the fetch of a follower counts the written bytes, and does not wait for more than fit", () =>
  inReplicationWorld(
    async (t) => {
      await t.createTopic()
      const copiedAfterWrite = async (): Promise<number> => {
        await t.produce(large, { acks: 1 })
        await t.pass(100)
        return t.log(1).logEndOffset
      }
      // A response has room for one batch. The last one is less than minBytes.
      assert.deepEqual([await copiedAfterWrite(), await copiedAfterWrite(), await copiedAfterWrite()], [0, 0, 2])
    },
    { cluster: { minBytes: 1500, fetchMaxBytes: 600, waitMaxMs: 5000 } },
  ))

test("a leader that returns tells its followers of a write that ends where its log ended before a truncation", () =>
  inReplicationWorld(async (t) => {
    await t.createTopic()
    await t.produceAll(1)
    for (const id of [1, 2]) t.cut(0, id)
    await t.produce("lost", { acks: 1 })
    t.controller.elect("t", 0, 1)
    await t.pass(50)
    t.heal()
    await t.converged()
    assert.equal(t.log(0).logEndOffset, 1)
    t.controller.elect("t", 0, 0)
    await t.pass(3000)
    assert.equal((await within(100, t, t.produce("first")))?.errorCode, Errors.NONE)
  }))

test("a follower does not wait if a large batch does not fit behind the records of another partition", () =>
  inReplicationWorld(
    async (t) => {
      await t.createTopic("t", { partitions: 2 })
      t.cut(0, 1)
      // The first write ends the open fetch. The next fetch finds both later ones.
      for (const [partition, value] of [
        [0, large],
        [0, "small"],
        [1, large],
      ] as const)
        await t.produce(value, { partition, acks: 1 })
      t.heal()
      await t.until("the batch is copied", () => t.log(1, "t", 1).logEndOffset === 1, 2000)
    },
    { cluster: { minBytes: 400, fetchMaxBytes: 300, waitMaxMs: 5000 } },
  ))

test("a fetch does not wait if its session has ended while it read a file", () =>
  inBrokerWorld(async (t) => {
    const topicId = await t.createTopic()
    await t.produce("small")
    await t.restart()
    const topics = [{ topic: "t", topicId, partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1000 }] }]
    const request = { maxWaitMs: 0, minBytes: 1000, topics, forgottenTopicsData: [] }
    const { sessionId } = await t.client.send(fetch, 12, { ...request, sessionEpoch: 0 })
    t.disk.hang(100)
    const waiting = t.client.send(fetch, 12, { ...request, maxWaitMs, sessionId, sessionEpoch: 1 })
    await t.passTime(10)
    await (await t.connect()).send(fetch, 12, { ...request, topics: [], sessionId, sessionEpoch: -1 })
    assert.equal((await within(1000, t, waiting))?.errorCode, Errors.NONE)
  }))
