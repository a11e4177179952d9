import assert from "node:assert/strict"
import { type TestContext, test } from "node:test"
import type { TransactionRecord } from "../../broker/coordinator/transaction/transaction-records.js"
import { TransactionShard } from "../../broker/coordinator/transaction/transaction-shard.js"
import { FetchSessions } from "../../broker/requests/fetch/sessions.js"
import { WatchList } from "../../broker/requests/fetch/watch-list.js"
import type { RequestConnection } from "../../broker/requests/services.js"
import { ShareSessions } from "../../broker/share/share-sessions.js"
import { ClientCore } from "../../client/core.js"
import { PartitionQueue } from "../../client/producer/partition-queue.js"
import { ProducerBatch } from "../../client/producer/producer-batch.js"
import { BufferPool } from "../../core/base/buffer-pool.js"
import { zeroUuid } from "../../core/base/ids.js"
import { SharedReceiveBuffer } from "../../core/net/frame-reader.js"
import { OpenConnection } from "../../core/net/open-connection.js"
import { Errors } from "../../core/protocol/errors.js"
import { apiVersions } from "../../core/protocol/messages/api-versions.js"
import { fetch } from "../../core/protocol/messages/fetch.js"
import { nextSessionEpoch } from "../../core/protocol/session-epochs.js"
import { batchOf, brokerPort, inBrokerWorld } from "./fixtures/broker-world.js"

const int32Max = 2 ** 31 - 1

test("sequence numbers wrap inside a batch, which is stored once also after a crash", () =>
  inBrokerWorld(async (t) => {
    await t.createTopic()
    await t.produce("first")
    const queue = new PartitionQueue("t", 0)
    const identity = { producerId: 1, producerEpoch: 0 }
    const sequenceFor = (count: number): number => {
      queue.ready.push(Object.defineProperty(new ProducerBatch(Buffer.alloc(0), 0, 0), "count", { value: count }))
      return queue.take(identity)!.baseSequence
    }
    sequenceFor(int32Max - 2)
    const timestamp = Math.floor(t.clients.env.clock.wallMs())
    const batches = [["a"], ["b", "c", "d"], ["e"]].map((values) =>
      batchOf(values, { ...identity, timestamp, baseSequence: sequenceFor(values.length) }),
    )
    assert.equal(sequenceFor(1), 2)
    for (const batch of [...batches, ...batches]) assert.equal((await t.produce(batch)).errorCode, Errors.NONE)
    await t.crash("kill")
    assert.equal((await t.produce(batches[2]!)).errorCode, Errors.NONE)
    assert.equal((await t.readAll()).join(), "first,a,b,c,d,e")
  }))

/** The coordinator continues a new transactional id from this epoch. */
function startEpochsAt({ mock }: TestContext, producerEpoch: number): void {
  const { replay } = TransactionShard.prototype
  mock.method(TransactionShard.prototype, "replay", function (this: TransactionShard, record: TransactionRecord) {
    const isNew = this.get(record.transactionalId) === undefined
    replay.call(this, isNew ? { ...record, value: { ...record.value!, producerEpoch } } : record)
  })
}

for (const [level, step] of [
  [2, "commits"],
  [2, "aborts"],
  [2, "renewals"],
  [0, "renewals"],
] as const)
  test(`a producer gets a new id when ${step} use up its epochs (transaction.version ${level})`, (context) =>
    inBrokerWorld(
      async (t) => {
        startEpochsAt(context, 32_763)
        await t.createTopic()
        const { env } = t.clients
        let skippedMs = 0
        const clock = { wallMs: () => env.clock.wallMs(), monotonicMs: () => env.clock.monotonicMs() + skippedMs }
        const client = new ClientCore({ ...env, clock }, { bootstrap: `${t.node.address}:${brokerPort}` })
        if (level < 2)
          await client.admin().updateFeatures([{ name: "transaction.version", level, type: "safe-downgrade" }])
        await client.producer({ transactionalId: "id" }).transaction(() => {})
        const producer = client.producer({ transactionalId: "id" })
        const ids = new Set<number>()
        for (const value of "abcde") {
          const open = await producer.begin()
          ids.add(producer.owner.producerId)
          if (step !== "renewals" || value === "a" || value === "e") await open.send({ topic: "t", value })
          await (step === "aborts" && value !== "a" && value !== "e" ? open.abort() : open.commit())
          await t.passTime(200)
          if (step === "renewals") skippedMs += 86_400_000
        }
        let read = ""
        for await (const { value } of client.consumer({
          topics: ["t"],
          until: "latest",
          isolationLevel: "read_committed",
        }))
          read += String(value)
        assert.deepEqual([read, ids.size], [step === "commits" ? "abcde" : "ae", 2])
      },
      { settings: { "transaction.state.log.num.partitions": "1" } },
    ))

test("a fetch session continues with epoch 1 after its last epoch", () => {
  const { topics } = fetch.request.create({
    topics: [{ topic: "t", topicId: zeroUuid, partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1 }] }],
  })
  const sessions = new FetchSessions(1, () => 7)
  const list = new WatchList("read_uncommitted", false)
  list.replace(topics)
  const sessionId = sessions.begin(list, { topics }, undefined, "User:a", 0)
  const next = (sessionEpoch: number) =>
    sessions.continue({ sessionId, sessionEpoch, topics: [], forgottenTopicsData: [] }, false, "User:a", 0)
  const session = next(1)
  assert.ok(typeof session === "object")
  session.epoch = int32Max - 1
  for (const epoch of [int32Max - 1, int32Max, 1, 2]) assert.equal(next(epoch), session)
})

test("a share session continues with epoch 1 after its last epoch, as the client does", () => {
  const sessions = new ShareSessions(1, { onChange() {} })
  const connection: Pick<RequestConnection, "onClosed"> = { onClosed: () => () => {} }
  const session = sessions.open("g", "m", connection as RequestConnection)
  assert.ok(typeof session === "object")
  session.epoch = int32Max - 1
  for (const epoch of [int32Max - 1, int32Max, 1, 2]) {
    assert.equal(sessions.continue("g", "m", epoch), session)
    assert.equal(nextSessionEpoch(epoch), session.epoch)
  }
})

test("requests in flight get their responses while the correlation id wraps", () =>
  inBrokerWorld(async (t) => {
    const memory = { shared: new SharedReceiveBuffer(), pool: new BufferPool(0) }
    const connection = await OpenConnection.open(
      { host: t.node.address, port: brokerPort },
      { env: t.clients.env, clientId: "old", firstCorrelationId: int32Max - 2, ...memory },
    )
    await connection.negotiate(1000)
    const who = { clientSoftwareName: "old", clientSoftwareVersion: "1" }
    for (const { response } of await Promise.all([1, 2, 3, 4].map(() => connection.request(apiVersions, who, 1000))))
      assert.equal(response.errorCode, Errors.NONE)
  }))
