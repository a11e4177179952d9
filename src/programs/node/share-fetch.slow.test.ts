import assert from "node:assert/strict"
import { test } from "node:test"
import { acknowledgeTypes } from "../../broker/share/delivery-window.js"
import { allSessionPartitionsMax, sessionPartitionsMax } from "../../broker/share/share-sessions.js"
import { exposition } from "../../core/observe/exposition.js"
import { Errors } from "../../core/protocol/errors.js"
import { deleteRecords } from "../../core/protocol/messages/delete-records.js"
import { describeDeliveries } from "../../core/protocol/messages/describe-deliveries.js"
import { findCoordinator } from "../../core/protocol/messages/find-coordinator.js"
import { shareAcknowledge } from "../../core/protocol/messages/share-acknowledge.js"
import { parseNotBefore } from "../../core/protocol/not-before.js"
import { batchOf, recordsIn } from "./fixtures/broker-world.js"
import { range, ShareMember } from "./fixtures/share-member.js"
import { TransactionalProducer } from "./fixtures/transactional-producer.js"
import { rule } from "./fixtures/share-rule.js"

const { gap, accept, release, reject, renew } = acknowledgeTypes

rule("members get different records, in whole batches unless their limit is strict", async (q) => {
  await q.produce(4, 4, 4, 4)
  const [a, b] = [await q.member(), await q.member()]
  assert.equal(await a.acquire({ maxRecords: 5, batchSize: 3 }), "0-3:1 4-7:1")
  assert.equal(await b.take(2), "8-9:1")
  const { records, acquiredRecords } = (await a.fetch({ maxRecords: 1 })).responses[0]!.partitions[0]!
  assert.deepEqual(acquiredRecords, [
    { firstOffset: 10, lastOffset: 11, deliveryCount: 1, uncounted: 0, wasInterrupted: false },
  ])
  assert.deepEqual(recordsIn(records).offsets, [8, 9, 10, 11])
})

rule("a response has one batch at least, and otherwise no more than maxBytes", async (q) => {
  await q.produce(1, 1, 1, 1)
  const a = await q.member()
  assert.equal(await a.acquire({ maxBytes: 1 }), "0:1")
  assert.equal(await a.acquire({ maxBytes: 2 * batchOf(["undefined"]).length + 5 }), "1-2:1")
})

rule("only released records come again, with a higher count", async (q) => {
  await q.produce(5)
  const a = await q.member()
  await a.acquire()
  assert.equal(await a.acquire({ acknowledged: [range(0, 4, release, accept, reject, gap, release)] }), "0:2 4:2")
  const { startOffset, deliveryCompleteCount } = await q.summary()
  assert.deepEqual([startOffset, deliveryCompleteCount], [0, 3])
  assert.equal(await a.acknowledge(range(0, 0, accept), range(4, 4, accept)), Errors.NONE)
  assert.equal((await q.summary()).startOffset, 5)
})

rule("an acknowledgement with one record of another member changes nothing", async (q) => {
  await q.produce(4)
  const [a, b] = [await q.member(), await q.member()]
  await a.take(2)
  await b.take(2)
  assert.equal(await a.acknowledge(range(0, 0, accept), range(1, 2, accept)), Errors.INVALID_RECORD_STATE)
  for (const wrong of [range(0, 9, accept), range(1, 0, accept), range(0, 1), range(0, 1, 9), range(0, 0, 1, 1)])
    assert.equal(await a.acknowledge(wrong), Errors.INVALID_REQUEST)
  assert.equal(await a.acknowledge(range(0, 1, release)), Errors.NONE)
  assert.equal(await b.acquire(), "0-1:2")
})

rule("a lock ends after its time unless it is renewed, and a waiting member gets the record at once", async (q, t) => {
  await q.produce(2)
  const [a, b] = [await q.member(), await q.member()]
  await a.acquire()
  const beganMs = t.world.nowMs
  await t.passTime(20_000)
  assert.equal(await a.acknowledge(range(1, 1, renew)), Errors.NONE)
  assert.equal(await b.acquire({ maxWaitMs: 60_000 }), "0:2")
  assert.ok(Math.abs(t.world.nowMs - beganMs - 30_000) < 100)
  assert.equal(await a.acknowledge(range(0, 0, accept)), Errors.INVALID_RECORD_STATE)
  assert.equal(await b.acquire({ maxWaitMs: 60_000 }), "1:2")
  assert.ok(Math.abs(t.world.nowMs - beganMs - 50_000) < 100)
})

rule(
  "a group can forbid renewals",
  async (q) => {
    await q.produce(1)
    const a = await q.member()
    await a.acquire()
    assert.equal(await a.acknowledge(range(0, 0, renew)), Errors.INVALID_RECORD_STATE)
  },
  { "share.renew.acknowledge.enable": "false" },
)

rule("records that fail often come in smaller parts, at last alone, and are archived at the limit", async (q) => {
  await q.produce(4)
  const a = await q.member()
  const seen: string[] = []
  for (let got = await a.acquire(); got !== ""; got = await a.acquire()) {
    seen.push(got)
    const offsets = got.split(" ").flatMap((part) => part.split(":")[0]!.split("-").map(Number))
    await a.acknowledge(range(offsets[0]!, offsets.at(-1)!, release))
  }
  assert.deepEqual(seen, ["0-3:1", "0-3:2", "0-3:3", "0-1:4", "0:5", "1:5", "2-3:4", "2:5", "3:5"])
  assert.equal((await q.summary()).startOffset, 4)
})

rule(
  "delivery counts survive crashes, so no record is delivered more often than the limit",
  async (q, t) => {
    await q.produce(2)
    const first = await q.member()
    assert.equal(await first.acquire(), "0-1:1")
    await first.acknowledge(range(1, 1, accept))
    for (const expected of ["0:2", ""]) {
      await t.loseUnsynced()
      assert.equal(await (await q.member()).acquire({ maxWaitMs: 2000 }), expected)
    }
    assert.equal((await q.summary()).startOffset, 2)
  },
  { "share.delivery.count.limit": "2" },
)

rule(
  "the oldest unfinished record limits the records in flight",
  async (q) => {
    await q.produce(60, 60, 60)
    const [a, b] = [await q.member(), await q.member()]
    assert.equal(await a.acquire(), "0-119:1")
    await a.acknowledge(range(1, 119, accept))
    assert.equal(await b.acquire(), "")
    const waiting = b.acquire({ maxWaitMs: 10_000 })
    await a.acknowledge(range(0, 0, accept))
    assert.equal(await waiting, "120-179:1")
  },
  { "share.partition.max.record.locks": "100" },
)

rule("the records of a member are released when its session or its connection ends", async (q) => {
  await q.produce(3)
  const [a, b, c] = [await q.member(), await q.member(), await q.member()]
  await a.take(2)
  await b.take(1)
  assert.equal(await a.leave(range(0, 0, accept)), Errors.NONE)
  assert.equal(await c.acquire(), "1:2")
  b.client.close()
  assert.equal(await c.acquire(), "2:2")
})

rule("a delivery counts also if the only session of the group loses its connection", async (q) => {
  await q.produce(1)
  const [a, b] = [await q.member(), await q.member()]
  await a.take(1)
  a.client.close()
  assert.equal(await b.acquire(), "0:2")
})

rule(
  "sessions check their epochs and their number",
  async (q) => {
    const [a, b] = [await q.member(), await q.member()]
    assert.equal(await a.acknowledge(), Errors.INVALID_SHARE_SESSION_EPOCH)
    assert.equal(await a.acquire(), `error ${Errors.SHARE_SESSION_NOT_FOUND}`)
    a.epoch = 0
    assert.equal(await a.acquire(), "")
    a.epoch = 7
    assert.equal(await a.acquire(), `error ${Errors.INVALID_SHARE_SESSION_EPOCH}`)
    assert.equal(await b.acquire(), `error ${Errors.SHARE_SESSION_LIMIT_REACHED}`)
    await a.leave()
    b.epoch = 0
    assert.equal(await b.acquire(), "")
  },
  {},
  { "group.share.max.share.sessions": "1", "group.share.max.size": "1" },
)

rule("every waiting member gets one of the records of a new batch, and all partitions get their turn", async (q, t) => {
  const members = [await q.member(), await q.member(), await q.member()]
  const waiting = Promise.all(members.map((member) => member.take(1, { maxWaitMs: 60_000 })))
  await t.passTime(1000)
  const beganMs = t.world.nowMs
  await q.produce(9)
  assert.deepEqual((await waiting).sort(), ["0:1", "1:1", "2:1"])
  assert.ok(t.world.nowMs - beganMs < 100)
  await t.produce(batchOf(["a", "b", "c"]), { partition: 1 })
  const both = await q.member([0, 1])
  assert.deepEqual([await both.take(1), await both.take(1), await both.take(1)], ["3:1", "0:1", "4:1"])
})

rule("a fetch waits for minBytes", async (q, t) => {
  await q.produce(1)
  const waiting = (await q.member()).acquire({ minBytes: 100, maxWaitMs: 5000 })
  await t.passTime(1000)
  await q.produce(1)
  assert.equal(await waiting, "0-1:1")
})

rule("a fetch does not wait for minBytes that are spread over more partitions than it reads", async (q, t) => {
  const partitions = Array.from({ length: 40 }, (_, partition) => partition)
  q.topicId = await t.createTopic("wide", partitions.length)
  for (const partition of partitions) {
    await q.initialize(1, -1, partition)
    await t.produce("a", { topic: "wide", partition })
  }
  const beganMs = t.world.nowMs
  await (await q.member(partitions)).acquire({ minBytes: partitions.length * batchOf(["a"]).length, maxWaitMs: 5000 })
  assert.ok(t.world.nowMs - beganMs < 1000)
})

rule(
  "a group that begins at the end keeps this offset while it has no members",
  async (q) => {
    await q.produce(3)
    const a = await q.member()
    assert.equal(await a.acquire(), "")
    await a.leave()
    await q.produce(2)
    assert.equal(await (await q.member()).acquire(), "3-4:1")
  },
  { "share.auto.offset.reset": "latest" },
)

rule(
  "a group that begins at the end gets the records that arrive while its state is read",
  async (q, t) => {
    // The restart gives the partition a new epoch, which the coordinator must store.
    await t.restart()
    await t.alterTopic("t", { "ottla.flush.policy": "memory" })
    await t.passTime(100)
    const a = await q.member()
    await a.acquire({ maxRecords: 0 })
    await q.produce(1)
    assert.equal(await a.acquire(), "0:1")
  },
  { "share.auto.offset.reset": "latest" },
)

rule(
  "a group that begins at the end keeps this offset if its last member leaves while its state is read",
  async (q, t) => {
    await t.restart()
    await t.passTime(100)
    const a = await q.member()
    await a.acquire({ maxRecords: 0 })
    await a.leave()
    await t.passTime(100)
    await q.produce(2)
    assert.equal(await (await q.member()).acquire(), "0-1:1")
  },
  { "share.auto.offset.reset": "latest" },
)

rule(
  "a group can begin at an age",
  async (q, t) => {
    const nowMs = Math.floor(t.node.env.clock.wallMs())
    for (const ageMs of [7_200_000, 60_000]) await t.produce(batchOf(["a"], { timestamp: nowMs - ageMs }))
    assert.equal(await (await q.member()).acquire(), "1:1")
  },
  { "share.auto.offset.reset": "by_duration:PT1H" },
)

rule("a reset takes effect although an old session is still open", async (q) => {
  await q.produce(2)
  const old = await q.member()
  await old.acquire()
  await old.acknowledge(range(0, 1, accept))
  await q.initialize(2, 1)
  const a = await q.member()
  assert.equal(await a.acquire(), `error ${Errors.NOT_LEADER_OR_FOLLOWER}`)
  assert.equal(await a.acquire(), "1:1")
})

for (const start of [-1, 1])
  rule(`a new group does not continue a deleted one whose session is still open (start ${start})`, async (q) => {
    await q.produce(3)
    const old = await q.member()
    await old.acquire()
    await old.acknowledge(range(0, 2, accept))
    await q.deleteState()
    await q.initialize(1, start)
    const a = await q.member()
    assert.equal(await a.acquire(), `error ${Errors.NOT_LEADER_OR_FOLLOWER}`)
    assert.equal(await a.acquire(), `${Math.max(0, start)}-2:1`)
  })

rule("partitions take turns also if each fetch is followed by an acknowledgement", async (q, t) => {
  await q.produce(4)
  await t.produce(batchOf(["a", "b", "c", "d"]), { partition: 1 })
  const a = await q.member([0, 1])
  await a.acquire({ maxRecords: 0 })
  await t.passTime(100)
  const taken: string[] = []
  for (let turn = 0; turn < 4; turn++) {
    taken.push(await a.take(1))
    await a.acknowledge()
  }
  assert.deepEqual(taken, ["0:1", "0:1", "1:1", "1:1"])
})

rule("of a partition that a request names twice, the last acknowledgements count", async (q) => {
  await q.produce(2)
  const a = await q.member()
  await a.acquire()
  const partitions = [0, 1, 1].map((at) => ({ partitionIndex: 0, acknowledgementBatches: [range(at, at, release)] }))
  const topics = [{ topicId: q.topicId, partitions }]
  const request = { groupId: "g", memberId: a.memberId, shareSessionEpoch: a.epoch++, topics }
  assert.equal((await a.client.send(shareAcknowledge, 2, request)).responses[0]!.partitions[0]!.errorCode, Errors.NONE)
  assert.equal(await a.acquire(), "1:2")
})

rule("all sessions together have a limit of partitions", async (q) => {
  const many = Array.from({ length: sessionPartitionsMax }, (_, index) => index)
  const opening = { shareSessionEpoch: 0, isRenewAck: true, maxWaitMs: 0, minBytes: 0, maxBytes: 0, maxRecords: 0 }
  const members: ShareMember[] = []
  for (let count = 0; count < allSessionPartitionsMax; count += many.length) members.push(await q.member(many))
  for (const member of members) assert.equal(await member.acquire(opening), "")
  const late = await q.member()
  assert.equal(await late.acquire(opening), `error ${Errors.SHARE_SESSION_LIMIT_REACHED}`)
  await members[0]!.acquire({ ...opening, topics: [] })
  assert.equal(await late.acquire(opening), "")
})

rule("a fetch for a group without a state leaves no counts", async (q, t) => {
  const stranger = new ShareMember(await t.connect(), "unknown", "m", q.topicId)
  assert.equal(await stranger.acquire(), `error ${Errors.UNKNOWN_SERVER_ERROR}`)
  assert.deepEqual((await t.client.send(describeDeliveries, 0, { groupId: "unknown" })).topics, [])
})

rule("the log names a group that is ahead of a partition that has lost its end", async (q, t) => {
  const warnings = () => t.world.logLines.filter(({ message }) => message.includes("share group is ahead"))
  await t.alterTopic("t", { "ottla.flush.policy": "replicated" })
  await q.produce(3)
  const a = await q.member()
  await a.acquire()
  await a.leave(range(0, 2, accept))
  await t.passTime(1)
  const b = await q.member()
  await b.acquire({ maxWaitMs: 10 })
  assert.equal(warnings().length, 0)
  await t.loseUnsynced()
  const c = await q.member()
  assert.equal(await c.acquire(), "")
  assert.equal(warnings().length, 1)
  await q.produce(4)
  assert.equal(await c.acquire(), "3:1")
})

rule("deleted records are not delivered again, and a deleted topic ends a wait", async (q, t) => {
  await q.produce(4)
  const a = await q.member()
  await a.acquire()
  const topics = [{ name: "t", partitions: [{ partitionIndex: 0, offset: 2 }] }]
  await t.client.send(deleteRecords, 2, { topics, timeoutMs: 1000 })
  assert.equal(await a.acquire({ acknowledged: [range(0, 3, release)] }), "2-3:2")
  const waiting = a.acquire({ maxWaitMs: 20_000 })
  await t.deleteTopic("t")
  assert.match(await waiting, /^error/)
  assert.equal(await a.acquire(), `error ${Errors.UNKNOWN_TOPIC_ID}`)
})

rule(
  "read_committed waits for open transactions and skips aborted records",
  async (q, t) => {
    const producer = new TransactionalProducer(await t.connect(), "p", 2)
    await t.client.send(findCoordinator, 4, { key: "", keyType: 1, coordinatorKeys: ["p"] })
    while ((await producer.init()) !== Errors.NONE) await t.passTime(50)
    await producer.produce(["a", "b"])
    await q.produce(1)
    const a = await q.member()
    assert.equal(await a.acquire(), "")
    await producer.end(false)
    // Offset 3 is the marker, which the member acknowledges as a gap.
    assert.equal(await a.acquire(), "2-3:1")
  },
  { "share.isolation.level": "read_committed" },
  { "transaction.state.log.num.partitions": "1" },
)

for (const compression of ["none", "gzip"] as const)
  rule(`a delayed record comes at its time, also after a restart (compression ${compression})`, async (q, t) => {
    const beganMs = t.world.nowMs
    await q.produceDelayed([60_000, undefined, -5, 20_000], { compression })
    let a = await q.member()
    assert.equal(await a.acquire(), "1-2:1")
    assert.equal(await a.acquire({ acknowledged: [range(1, 2, accept)], maxWaitMs: 90_000 }), "3:1")
    assert.ok(Math.abs(t.world.nowMs - beganMs - 20_000) < 100)
    await a.acknowledge(range(3, 3, accept))
    await t.crash("kill")
    a = await q.member()
    assert.equal(await a.acquire({ maxWaitMs: 90_000 }), "0:1")
    assert.ok(Math.abs(t.world.nowMs - beganMs - 60_000) < 100)
  })

rule("delayed records wait also in batches that are too large to be decompressed at once", async (q) => {
  await q.produce(1)
  const large = { compression: "gzip", value: Buffer.alloc(6 << 20) } as const
  await q.produceDelayed([60_000, undefined, 60_000], large)
  await q.produceDelayed([undefined, 60_000, 60_000], large)
  const a = await q.member()
  for (const offset of [0, 2, 4]) {
    assert.equal(await a.acquire({ maxWaitMs: 1000 }), `${offset}:1`)
    await a.acknowledge(range(offset, offset, accept))
  }
  assert.equal(await a.acquire({ maxWaitMs: 1000 }), "")
  assert.match(await a.acquire({ maxWaitMs: 90_000 }), /^1:1 3:1/)
})

rule(
  "any number of records can pass a delayed one, and the stored state stays small",
  async (q) => {
    await q.produceDelayed([3_000_000])
    const a = await q.member()
    for (let first = 1; first < 1000; first += 50) {
      await q.produce(50)
      assert.equal(await a.acquire(), `${first}-${first + 49}:1`)
      await a.acknowledge(
        range(first, first + 49, ...Array.from({ length: 50 }, (_, at) => (at % 2 ? accept : reject))),
      )
    }
    assert.equal(await q.storedBatches(), 2)
    assert.equal((await q.summary()).deliveryCompleteCount, 1000)
  },
  { "share.partition.max.record.locks": "100" },
)

rule(
  "a delayed record that was delivered before a restart does not hold back later records",
  async (q, t) => {
    await q.produceDelayed([1000])
    await q.produce(150)
    const a = await q.member()
    assert.equal(await a.acquire(), "1-150:1")
    assert.equal(await a.acquire({ acknowledged: [range(1, 150, accept)], maxWaitMs: 2000 }), "0:1")
    await t.restart()
    const b = await q.member()
    assert.equal(await b.acquire(), "0:2")
    await q.produce(1)
    assert.equal(await b.acquire(), "151:1")
    assert.equal(await b.acknowledge(range(0, 0, accept), range(151, 151, accept)), Errors.NONE)
    assert.equal((await q.summary()).startOffset, 152)
  },
  { "share.partition.max.record.locks": "100" },
)

rule("metrics and DescribeDeliveries count records in flight, retried and set aside", async (q, t) => {
  await q.produceDelayed([undefined, undefined, undefined, 60_000])
  const a = await q.member()
  await a.acquire()
  await a.acquire({ acknowledged: [range(0, 2, accept, release, reject)] })
  const [{ locked, delayed, delivered, redelivered, accepted, released, rejected }] = (
    await t.client.send(describeDeliveries, 0, { groupId: "g" })
  ).topics as [never]
  assert.deepEqual([locked, delayed, delivered, redelivered, accepted, released, rejected], [1, 1, 4, 1, 1, 1, 1])
  const text = exposition(await t.broker.metrics()).toString()
  assert.match(text, /^ottla_share_locked_records\{.*group="g".*\} 1$/m)
  assert.match(text, /^ottla_share_outcomes_total\{.*outcome="rejected".*\} 1$/m)
})

test("the time of a delayed record is a number or a time with a zone", () => {
  const times = ["1700000000000", "2023-11-14T22:13:20Z", " 2023-11-14T23:13:20.000+01:00\n"]
  for (const text of times) assert.equal(parseNotBefore(Buffer.from(text)), 1_700_000_000_000)
  for (const text of ["", "soon", "-5", "1e12", "2023-11-14T22:13:20", "2023-13-14T22:13:20Z", "9".repeat(99), null])
    assert.equal(parseNotBefore(text), undefined)
})
