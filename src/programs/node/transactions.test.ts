import assert from "node:assert/strict"
import { test } from "node:test"
import { exposition } from "../../core/observe/exposition.js"
import { Errors } from "../../core/protocol/errors.js"
import { findCoordinator } from "../../core/protocol/messages/find-coordinator.js"
import { writeTxnMarkers } from "../../core/protocol/messages/write-txn-markers.js"
import { produce } from "../../core/protocol/messages/produce.js"
import { txnOffsetCommit } from "../../core/protocol/messages/txn-offset-commit.js"
import { AnyMember } from "./fixtures/any-member.js"
import { batchOf, type BrokerWorld, inBrokerWorld, produceRequest } from "./fixtures/broker-world.js"
import { TransactionalProducer } from "./fixtures/transactional-producer.js"

// Transactions as clients see them, through Kafka's protocol.

const settings = { "transaction.state.log.num.partitions": "3", "offsets.topic.num.partitions": "3" }

async function coordinatorIsReady(t: BrokerWorld): Promise<void> {
  for (const keyType of [0, 1])
    for (;;) {
      const answer = await t.client.send(findCoordinator, 4, { key: "", keyType, coordinatorKeys: ["any"] })
      if (answer.coordinators[0]!.errorCode === Errors.NONE) break
      await t.passTime(10)
    }
}

async function begin(t: BrokerWorld, id = "payments", version: 0 | 2 = 2): Promise<TransactionalProducer> {
  await coordinatorIsReady(t)
  const producer = new TransactionalProducer(await t.connect(), id, version)
  assert.equal(await producer.init(), Errors.NONE)
  return producer
}

const committed = async (t: BrokerWorld, from = 0) => {
  const read = await t.fetch(from, { isolationLevel: 1 })
  return { values: read.values, aborted: read.abortedTransactions!.map(({ firstOffset }) => firstOffset) }
}

test("metrics count open transactions by age, and ended ones by reason", () =>
  inBrokerWorld(
    async (t) => {
      await t.createTopic()
      const metricOf = async (pattern: string) =>
        Number(
          new RegExp(`^ottla_transactions_${pattern}.* (\\d+)$`, "m").exec(
            exposition(await t.broker.metrics()).toString(),
          )?.[1],
        )
      const committed = await begin(t, "committed")
      await committed.produce(["a"])
      assert.equal(await committed.end(true), Errors.NONE)
      const late = await begin(t, "late")
      await late.produce(["b"])
      assert.equal(await metricOf('open.*older_than_seconds="0"'), 1)
      assert.equal(await metricOf('open.*older_than_seconds="10"'), 0)
      await t.passTime(11_000)
      assert.equal(await metricOf('open.*older_than_seconds="10"'), 1)
      await t.passTime(100_000)
      assert.equal(await metricOf('open.*older_than_seconds="0"'), 0)
      const counts = await Promise.all(
        ["commit", "abort", "timeout", "replaced"].map((each) => metricOf(`ended.*"${each}"`)),
      )
      assert.deepEqual(counts, [1, 0, 1, 0])
    },
    { settings },
  ))

for (const version of [0, 2] as const)
  test(`readers of committed records see a transaction when its marker is committed (transaction version ${version})`, () =>
    inBrokerWorld(
      async (t) => {
        await t.createTopic()
        const producer = await begin(t, "payments", version)
        if (version === 0) assert.equal(await producer.addPartition(), Errors.NONE)
        assert.equal(await producer.produce(["a", "b"]), Errors.NONE)
        await t.produce("outside")
        assert.deepEqual(await committed(t), { values: [], aborted: [] })
        assert.deepEqual((await t.fetch(0)).values, ["a", "b", "outside"])
        assert.equal(await producer.end(true), Errors.NONE)
        await t.passTime(100)
        const { values, aborted } = await committed(t)
        assert.deepEqual([values.slice(0, 3), aborted], [["a", "b", "outside"], []])
      },
      { settings },
    ))

test("an aborted transaction is listed for its readers, also after a restart", () =>
  inBrokerWorld(
    async (t) => {
      await t.createTopic()
      const producer = await begin(t)
      assert.equal(await producer.produce(["a"]), Errors.NONE)
      assert.equal(await producer.end(false), Errors.NONE)
      await t.passTime(100)
      assert.equal(await producer.produce(["b"]), Errors.NONE)
      assert.equal(await producer.end(true), Errors.NONE)
      await t.passTime(100)
      assert.deepEqual((await committed(t)).aborted, [0])
      for (const how of ["restart", "kill", "power"] as const) {
        if (how === "restart") await t.restart()
        else await t.crash(how)
        assert.deepEqual((await committed(t)).aborted, [0], how)
        assert.deepEqual((await committed(t, 2)).aborted, [], how)
      }
    },
    { settings },
  ))

test("a new producer with the same transactional id aborts the open transaction and fences the old producer", () =>
  inBrokerWorld(
    async (t) => {
      await t.createTopic()
      const old = await begin(t)
      assert.equal(await old.produce(["lost"]), Errors.NONE)
      const next = new TransactionalProducer(await t.connect(), "payments")
      assert.equal(await next.init(), Errors.CONCURRENT_TRANSACTIONS)
      await t.passTime(100)
      assert.equal(await next.init(), Errors.NONE)
      assert.equal(next.producerId, old.producerId)
      assert.equal(await old.produce(["late"]), Errors.INVALID_PRODUCER_EPOCH)
      assert.equal(await old.end(true), Errors.PRODUCER_FENCED)
      assert.deepEqual(await committed(t), { values: ["lost", "\0\0\0\0\0\0"], aborted: [0] })
    },
    { settings },
  ))

test("a transaction that exceeds its time limit is aborted, and cannot go on or be committed", () =>
  inBrokerWorld(
    async (t) => {
      await t.createTopic()
      await coordinatorIsReady(t)
      const producer = new TransactionalProducer(await t.connect(), "slow")
      assert.equal(await producer.init(5000), Errors.NONE)
      assert.equal(await producer.produce(["a"]), Errors.NONE)
      await t.passTime(4900)
      assert.deepEqual(await committed(t), { values: [], aborted: [] })
      await t.passTime(300)
      assert.deepEqual((await committed(t)).aborted, [0])
      assert.equal(await producer.produce(["b"]), Errors.INVALID_PRODUCER_EPOCH)
      assert.equal(await producer.end(true), Errors.PRODUCER_FENCED)
      assert.equal(await producer.end(false), Errors.NONE)
    },
    { settings },
  ))

test("offsets of a transaction count when it is committed", () =>
  inBrokerWorld(
    async (t) => {
      await t.createTopic()
      for (const version of [0, 2] as const) {
        const producer = await begin(t, `orders-${version}`, version)
        assert.equal(await producer.commitOffset("g", 5 + version), Errors.NONE)
        assert.equal(await producer.end(false), Errors.NONE)
        await t.passTime(100)
        assert.equal(await producer.commitOffset("g", 7 + version), Errors.NONE)
        assert.equal(await producer.end(true), Errors.NONE)
        await t.passTime(100)
        await t.crash("kill")
        assert.equal(await offsetOf(t, "g"), 7 + version)
      }
    },
    { settings },
  ))

// KIP-1319
test("from version 6 on, offsets of a transaction name their topic by id, and get the exact errors of the group", () =>
  inBrokerWorld(
    async (t) => {
      const topicId = await t.createTopic()
      const producer = await begin(t)
      const commit = async (version: number, topic: object, member: object = {}, partitionIndex = 0) => {
        const { transactionalId, producerId, producerEpoch } = producer
        const partitions = [{ partitionIndex, committedOffset: version, committedMetadata: "" }]
        const request = { transactionalId, producerId, producerEpoch, groupId: "g", memberId: "", ...member }
        const { topics } = await producer.client.send(txnOffsetCommit, version, {
          ...request,
          topics: [{ ...topic, partitions }],
        })
        assert.deepEqual(topics, [{ ...topics[0], ...topic }])
        return topics[0]!.partitions[0]!.errorCode
      }
      assert.equal(await commit(6, { topicId: "AAAAAAAAAAAAAAAAAAAABw" }), Errors.UNKNOWN_TOPIC_ID)
      assert.equal(await commit(6, { topicId }, {}, 99), Errors.UNKNOWN_TOPIC_OR_PARTITION)
      const member = { memberId: "m", generationIdOrMemberEpoch: 99 }
      const both = async () => [await commit(5, { name: "t" }, member), await commit(6, { topicId }, member)]
      assert.deepEqual(await both(), [Errors.ILLEGAL_GENERATION, Errors.GROUP_ID_NOT_FOUND])
      await new AnyMember("consumer", t.client, "m").join()
      assert.deepEqual(await both(), [Errors.ILLEGAL_GENERATION, Errors.STALE_MEMBER_EPOCH])
      assert.equal(await commit(6, { topicId }), Errors.NONE)
      assert.equal(await producer.end(true), Errors.NONE)
      await t.passTime(100)
      assert.equal(await offsetOf(t, "g"), 6)
    },
    { settings },
  ))

async function offsetOf(t: BrokerWorld, groupId: string): Promise<number> {
  const { offsetFetch } = await import("../../core/protocol/messages/offset-fetch.js")
  await coordinatorIsReady(t)
  const answer = await t.client.send(offsetFetch, 8, {
    groupId: "",
    topics: [],
    groups: [{ groupId, topics: [{ name: "t", topicId: "AAAAAAAAAAAAAAAAAAAAAA", partitionIndexes: [0] }] }],
    requireStable: true,
  } as never)
  const partition = answer.groups[0]!.topics[0]!.partitions[0]!
  assert.equal(partition.errorCode, Errors.NONE)
  return partition.committedOffset
}

test("clients cannot add a partition of an internal topic to a transaction, and a marker there has no effect", () =>
  inBrokerWorld(
    async (t) => {
      await t.createTopic()
      const producer = await begin(t, "payments", 0)
      for (const topic of ["__transaction_state", "__consumer_offsets"])
        assert.equal(await producer.addPartition(topic), Errors.TOPIC_AUTHORIZATION_FAILED)
      for (let partition = 0; partition < 3; partition++)
        assert.equal(await writeMarker(t, producer, "__transaction_state", partition), Errors.NONE)
      assert.equal(await producer.addPartition(), Errors.NONE)
      assert.equal(await producer.end(true), Errors.NONE)
    },
    { settings },
  ))

async function writeMarker(
  t: BrokerWorld,
  { producerId, producerEpoch }: TransactionalProducer,
  topic = "t",
  partition = 0,
): Promise<number> {
  const { markers } = await t.client.send(writeTxnMarkers, 2, {
    markers: [
      {
        producerId,
        producerEpoch,
        transactionResult: false,
        coordinatorEpoch: 0,
        topics: [{ name: topic, partitionIndexes: [partition] }],
      },
    ],
  })
  return markers[0]!.topics[0]!.partitions[0]!.errorCode
}

test("the first batch of a transaction in a partition cannot be missing, so that records stay in order", () =>
  inBrokerWorld(
    async (t) => {
      await t.createTopic()
      const producer = await begin(t)
      const { transactionalId, producerId, producerEpoch } = producer
      const send = async (baseSequence: number) => {
        const batch = batchOf(["a"], { producerId, producerEpoch, baseSequence, isTransactional: true })
        const answer = await t.client.send(produce, 12, { ...produceRequest(batch), transactionalId })
        return answer.responses[0]!.partitionResponses[0]!.errorCode
      }
      assert.notEqual(await send(1), Errors.NONE)
      assert.equal(await send(1), Errors.OUT_OF_ORDER_SEQUENCE_NUMBER)
      assert.equal(await send(0), Errors.NONE)
      assert.equal(await send(1), Errors.NONE)
    },
    { settings },
  ))

test("a marker is acknowledged only when it is committed", () =>
  inBrokerWorld(
    async (t) => {
      await t.createTopic()
      const producer = await begin(t)
      assert.equal(await producer.produce(["a"]), Errors.NONE)
      const fromMs = t.world.nowMs
      t.disk.hang(1000)
      producer.producerEpoch += 1
      assert.equal(await writeMarker(t, producer), Errors.NONE)
      assert.ok(t.world.nowMs - fromMs >= 1000)
    },
    { settings },
  ))

test("markers for partitions that this broker does not have are refused so that their sender looks for the leader", () =>
  inBrokerWorld(
    async (t) => {
      await t.createTopic()
      const producer = await begin(t)
      assert.equal(await writeMarker(t, producer, "t", 9), Errors.UNKNOWN_TOPIC_OR_PARTITION)
      assert.equal(await writeMarker(t, producer, "__consumer_offsets", 9), Errors.UNKNOWN_TOPIC_OR_PARTITION)
    },
    { settings },
  ))
