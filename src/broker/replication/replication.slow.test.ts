import assert from "node:assert/strict"
import { test } from "node:test"
import { isLong } from "../../../verify/harness/series.js"
import { zeroUuid } from "../../core/base/ids.js"
import { batchOf, produceRequest } from "../../programs/node/fixtures/broker-world.js"
import { Errors } from "../../core/protocol/errors.js"
import { deleteRecords } from "../../core/protocol/messages/delete-records.js"
import { listOffsets } from "../../core/protocol/messages/list-offsets.js"
import { produce } from "../../core/protocol/messages/produce.js"
import { anyReason } from "../storage/fixtures/any-reason.js"
import { catchUpPace, readAheadBytesMin } from "./read-ahead.js"
import { inReplicationWorld, type ReplicationTest } from "./fixtures/replication-test.js"

const epochOf = (t: ReplicationTest) => t.controller.partition("t").leaderEpoch
const isrOf = (t: ReplicationTest) => [...t.controller.partition("t").isr].sort()

test("a record that is acknowledged with acks=all is on every replica, and every replica knows that it is committed", async () => {
  await inReplicationWorld(async (t) => {
    await t.createTopic()
    await t.produceAll(10)
    for (const id of [1, 2]) assert.ok(t.log(id).flushedOffset >= 9)
    await t.converged()
    assert.equal(await t.truth.acknowledgedIsThere(), 10)
    assert.equal((await t.produce("x", { acks: 1 })).errorCode, Errors.NONE)
  })
})

test("with the flush policy `flush`, a record is acknowledged only when every in-sync replica has it on its disk", async () => {
  await inReplicationWorld(async (t) => {
    await t.createTopic()
    await t.produceAll(1)
    t.nodes[2]!.disk.options.syncLatencyNs = { least: 200e6, spread: 0 }
    const startMs = t.world.nowMs
    assert.equal((await t.produce("slow")).errorCode, Errors.NONE)
    assert.ok(t.world.nowMs - startMs >= 200)
    assert.ok(t.log(2).flushedOffset >= 2)
    // A request with acks=1 does not wait for this.
    const againMs = t.world.nowMs
    assert.equal((await t.produce("quick", { acks: 1 })).errorCode, Errors.NONE)
    assert.ok(t.world.nowMs - againMs < 50)
  })
})

test("records that a follower has fetched but not synced are not acknowledged", async () => {
  await inReplicationWorld(
    async (t) => {
      await t.createTopic()
      await t.produceAll(1)
      for (const id of [1, 2]) t.nodes[id]!.disk.options.syncLatencyNs = { least: 300e6, spread: 0 }
      const startMs = t.world.nowMs
      const sent = t.produce("x".repeat(readAheadBytesMin)).then(() => t.world.nowMs)
      await t.pass(30)
      const behind = t.produce("y".repeat(readAheadBytesMin))
      await t.pass(100)
      // The second record arrived while the first was being synced.
      for (const id of [1, 2]) assert.deepEqual([t.log(id).logEndOffset, t.log(id).flushedOffset], [3, 1])
      assert.equal(t.replica(0).highWatermark, 1)
      assert.ok((await sent) - startMs >= 300)
      assert.equal((await behind).errorCode, Errors.NONE)
    },
    { config: { segmentBytes: 10 << 20 } },
  )
})

test("a follower keeps records in memory only if it has consumers", async () => {
  await inReplicationWorld(async (t) => {
    await t.createTopic()
    t.replica(2).addAdvanceListener({ advanced() {}, changed() {}, noted() {} }, "read_uncommitted")
    await t.produceAll(3)
    await t.pass(1500)
    const isInMemory = async (id: number) => {
      const read = await t.log(id).read(0, { maxBytes: 1000 })
      assert.ok(read.ok && read.bytes > 0)
      read.release()
      return read.fromMemory
    }
    assert.deepEqual([await isInMemory(0), await isInMemory(1), await isInMemory(2)], [true, false, true])
  })
})

test("a follower keeps records in memory for a consumer that is between two fetches", async () => {
  await inReplicationWorld(async (t) => {
    await t.createTopic()
    const position = {
      fetchOffset: 0,
      maxBytes: 1000,
      minOneMessage: true,
      currentLeaderEpoch: -1,
      lastFetchedEpoch: -1,
    }
    assert.equal((await t.replica(2).read(position, "read_uncommitted", false)).errorCode, Errors.NONE)
    await t.produceAll(3)
    const read = await t.log(2).read(0, { maxBytes: 1000 })
    assert.ok(read.ok && read.bytes > 0 && read.fromMemory)
    read.release()
  })
})

test("with the flush policies `replicated` and `memory`, a follower's file or memory is enough", async () => {
  for (const policy of ["replicated", "memory"]) {
    await inReplicationWorld(async (t) => {
      await t.createTopic("t", { configs: { "ottla.flush.policy": policy } })
      for (const node of t.nodes) node.disk.options.syncLatencyNs = { least: 500e6, spread: 0 }
      const startMs = t.world.nowMs
      for (let number = 0; number < 5; number++) assert.equal((await t.produce(`v${number}`)).errorCode, Errors.NONE)
      assert.ok(t.world.nowMs - startMs < 100, policy)
    })
  }
})

test("a follower that keeps up sends one fetch per sync, and an idle one sends two per second", async () => {
  await inReplicationWorld(async (t) => {
    await t.createTopic("t", { partitions: 20 })
    await t.produceAll(3)
    await t.pass(1000)
    const before = t.world.eventCount
    await t.pass(10_000)
    // Requests, responses and timers of 12 pairs of leader and follower, twice per second each. The number of
    // partitions does not matter.
    const perSecond = (t.world.eventCount - before) / 10
    assert.ok(perSecond < 1000, `${perSecond} events per second without any records`)
  })
})

test("the high watermark waits until the followers have reported their positions to this leader in this epoch", async () => {
  await inReplicationWorld(async (t) => {
    await t.createTopic("t", { configs: { "min.insync.replicas": "1" } })
    await t.produceAll(3)
    await t.converged()
    t.cut(1, 2)
    t.controller.elect("t", 0, 1)
    await t.pass(10)
    const sent = t.produce("new", { timeoutMs: 2000 })
    await t.pass(500)
    // Broker 2 is in sync. It has reported 3 records, but to the previous leader.
    assert.equal(t.replica(1).leadership!.follower(2)!.safeOffset, -1)
    assert.equal(t.replica(1).highWatermark, 3)
    t.heal()
    assert.equal((await sent).errorCode, Errors.NONE)
  })
})

// KIP-966: without this rule, a follower could join that lacks committed records.
test("a follower joins when it has reached the start of the leader's epoch, not only the high watermark", async () => {
  await inReplicationWorld(async (t) => {
    await t.createTopic("t", { configs: { "min.insync.replicas": "1" } })
    await t.produceAll(2)
    await t.converged()
    t.crash(2)
    await t.produceAll(3, "w")
    await t.until("0 and 1 agree", () => t.replica(1).highWatermark === 5)
    // After its restart, the new leader has all records but only knows a lower high watermark.
    t.crash(0)
    await t.restart(1)
    const leader = t.replica(1)
    assert.ok(leader.isLeader)
    const { leadership } = leader
    const follower = { replicaId: 2, brokerEpoch: -1, logStartOffset: 0, directoryId: zeroUuid }
    leadership!.onFetch(leadership!.follower(2)!, { ...follower, safeOffset: 4 }, 5, t.world.nowMs)
    await t.start(2)
    await t.converged()
    assert.deepEqual(isrOf(t), [1, 2])
    assert.equal(await t.truth.acknowledgedIsThere(), 5)
  })
})

// KIP-101.
test("H01: a follower that restarts is not truncated to its high watermark, so it can lead at once without losing records", async () => {
  await inReplicationWorld(async (t) => {
    await t.createTopic("t", { replicas: [0, 1] })
    await t.produceAll(5)
    // Both have the last record, but the follower does not know yet that it is committed.
    assert.equal(t.log(1).logEndOffset, 5)
    assert.ok(t.replica(1).highWatermark < 5)
    t.crash(1)
    await t.start(1)
    await t.until("it is followed again", () => t.lives[1]!.replicas.partition("t", 0) !== undefined)
    t.crash(0)
    t.controller.elect("t", 0, 1)
    await t.pass(50)
    assert.deepEqual(await t.values(1), ["v0", "v1", "v2", "v3", "v4"])
    await t.start(0)
    await t.converged()
    assert.equal(await t.truth.acknowledgedIsThere(), 5)
  })
})

// KAFKA-6361, KIP-279.
test("H02: after two fast failovers with unreplicated records on both sides, the logs agree", async () => {
  await inReplicationWorld(
    async (t) => {
      await t.createTopic("t", { configs: { "min.insync.replicas": "1" } })
      await t.produceAll(2)
      await t.converged()
      t.cut(0, 1)
      t.cut(0, 2)
      for (let number = 0; number < 3; number++) await t.produce(`lost0-${number}`, { acks: 1, to: 0 })
      // Broker 1 leads and appends records that no other broker gets. Then broker 2 does the same, and then broker 0
      // leads, which does not know these two epochs.
      t.cut(1, 2)
      t.controller.electUncleanly("t", 0, 1)
      await t.pass(20)
      for (let number = 0; number < 2; number++) await t.produce(`lost1-${number}`, { acks: 1, to: 1 })
      t.controller.electUncleanly("t", 0, 2)
      await t.pass(20)
      await t.produce("kept", { acks: 1, to: 2 })
      t.heal()
      await t.converged()
      assert.deepEqual(await t.values(0), ["v0", "v1", "kept"])
      t.controller.elect("t", 0, 0)
      await t.pass(100)
      await t.produceAll(1, "after")
      await t.converged()
    },
    { isUnclean: true },
  )
})

// KIP-320.
test("H03: responses of a former leader are ignored, and no log is truncated because of them", async () => {
  await inReplicationWorld(async (t) => {
    await t.createTopic()
    await t.produceAll(3)
    await t.converged()
    const replica = t.replica(1)
    const oldEpoch = epochOf(t)
    t.controller.elect("t", 0, 2)
    await t.pass(100)
    assert.equal(await replica.truncate(oldEpoch, (log) => log.truncateTo(0, anyReason)), false)
    assert.equal(replica.log.logEndOffset, 3)
    const stale = replica.appendAsFollower(Buffer.alloc(100), { currentLeaderEpoch: oldEpoch, nowMs: 0 })
    assert.equal(stale.ok, false)
    assert.equal((await t.produce("x", { to: 0 })).errorCode, Errors.NOT_LEADER_OR_FOLLOWER)
    await t.converged()
  })
})

// KIP-966.
test("H04: nothing is committed below min ISR, so no acknowledged record is lost with the last in-sync replica", async () => {
  await inReplicationWorld(async (t) => {
    await t.createTopic()
    await t.produceAll(5)
    await t.converged()
    t.crash(1)
    t.crash(2)
    await t.pass(20)
    const { highWatermark } = t.replica(0)
    assert.equal((await t.produce("refused")).errorCode, Errors.NOT_ENOUGH_REPLICAS)
    assert.equal((await t.produce("only here", { acks: 1 })).errorCode, Errors.NONE)
    await t.pass(100)
    assert.equal(t.replica(0).highWatermark, highWatermark)
    assert.equal(t.controller.partition("t").elr.length > 0, true)
    // The last in-sync replica is destroyed. The one that was removed last leads, and has all acknowledged records.
    t.crash(0, "power")
    await t.start(2)
    await t.start(1)
    await t.pass(50)
    assert.ok(t.controller.partition("t").leader >= 1)
    await t.produceAll(2, "w")
    await t.start(0)
    await t.converged()
    assert.equal(await t.truth.acknowledgedIsThere(), 7)
    assert.ok(!(await t.values(0)).includes("only here"))
  })
})

test("a higher min ISR applies to the in-sync set that arrives in the same image", async () => {
  await inReplicationWorld(async (t) => {
    await t.createTopic("t", { replicas: [0, 1], configs: { "min.insync.replicas": "1" } })
    await t.produceAll(1)
    t.cut(0, 1)
    const waiting = t.produce("only here", { timeoutMs: 10_000 })
    await t.pass(50)
    t.controller.together(() => {
      t.controller.alterTopic("t", { "min.insync.replicas": "2" })
      t.controller.change("t", 0, { isr: [0], elr: [1] })
    })
    assert.equal((await waiting).errorCode, Errors.NOT_ENOUGH_REPLICAS_AFTER_APPEND)
    assert.equal(t.replica(0).highWatermark, 1)
  })
})

test("a lower min ISR commits records that were waiting for it", async () => {
  await inReplicationWorld(async (t) => {
    await t.createTopic("t", { replicas: [0, 1] })
    await t.produceAll(1)
    t.crash(1)
    await t.pass(20)
    await t.produce("only here", { acks: 1 })
    await t.pass(50)
    assert.equal(t.replica(0).highWatermark, 1)
    t.controller.alterTopic("t", { "min.insync.replicas": "1" })
    await t.pass(5)
    assert.equal(t.replica(0).highWatermark, 2)
  })
})

test("records that wait when the in-sync set becomes too small are refused", async () => {
  await inReplicationWorld(async (t) => {
    await t.createTopic()
    await t.produceAll(1)
    t.cut(0, 1)
    t.cut(0, 2)
    const waiting = t.produce("x", { timeoutMs: 10_000 })
    await t.pass(100)
    for (const id of [1, 2]) t.controller.fence(id)
    assert.equal((await waiting).errorCode, Errors.NOT_ENOUGH_REPLICAS_AFTER_APPEND)
  })
})

test("records that wait when the leadership ends are refused", async () => {
  await inReplicationWorld(async (t) => {
    await t.createTopic()
    await t.produceAll(1)
    t.cut(0, 1)
    t.cut(0, 2)
    const waiting = t.produce("x", { timeoutMs: 10_000 })
    await t.pass(100)
    t.controller.elect("t", 0, 2)
    assert.equal((await waiting).errorCode, Errors.NOT_LEADER_OR_FOLLOWER)
  })
})

// KAFKA-7897, KAFKA-7959.
test("a leader below min ISR refuses requests with acks=all before it appends", async () => {
  await inReplicationWorld(async (t) => {
    await t.createTopic()
    await t.converged()
    const { leader } = t.controller.partition("t")
    assert.equal(t.replica(leader).takesAppends, true)
    for (const id of [0, 1, 2]) if (id !== leader) t.crash(id)
    await t.pass(20)
    assert.equal((await t.produce("v")).errorCode, Errors.NOT_ENOUGH_REPLICAS)
    assert.equal(t.replica(leader).takesAppends, false)
  })
})

test("H05: a follower with only old epochs is truncated to where the logs diverge, not to its start", async () => {
  await inReplicationWorld(async (t) => {
    await t.createTopic("t", { configs: { "min.insync.replicas": "1" } })
    for (let epoch = 0; epoch < 6; epoch++) {
      await t.produceAll(2, `e${epoch}-`)
      await t.converged()
      t.controller.elect("t", 0, (epoch + 1) % 3)
      await t.pass(50)
    }
    const { leader } = t.controller.partition("t")
    const other = (leader + 1) % 3
    t.crash(other)
    await t.produceAll(3, "more")
    await t.start(other)
    let lowest = Number.POSITIVE_INFINITY
    await t.until("it is in sync again", () => {
      const replica = t.lives[other]!.replicas.partition("t", 0)
      if (replica !== undefined) lowest = Math.min(lowest, replica.log.logEndOffset)
      return isrOf(t).length === 3
    })
    assert.ok(lowest >= 12, `it was truncated to ${lowest}`)
    await t.converged()
  })
})

// KAFKA-10706.
test("H06: a follower whose last leadership has no records does not truncate for ever", async () => {
  await inReplicationWorld(async (t) => {
    await t.createTopic()
    await t.produceAll(3)
    await t.converged()
    // Epochs without records, in the memory of each leader and in the file of an epoch cache.
    for (const leader of [1, 2, 0, 1]) {
      t.log(leader).assignEpochStartOffset(epochOf(t) + 1, 3)
      t.controller.elect("t", 0, leader)
      await t.pass(20)
    }
    t.controller.elect("t", 0, 2)
    await t.pass(20)
    await t.produceAll(1, "w")
    await t.converged("t", 0, 3000)
  })
})

test("a leader that dies with unsynced records comes back as a follower, and these records are removed", async () => {
  for (const how of ["kill", "power"] as const) {
    await inReplicationWorld(async (t) => {
      await t.createTopic()
      await t.produceAll(4)
      t.cut(0, 1)
      t.cut(0, 2)
      void t.produce("tail", { acks: 1, to: 0 }).catch(() => {})
      await t.pass(20)
      t.crash(0, how)
      t.heal()
      await t.pass(50)
      await t.produceAll(3, "w")
      await t.start(0)
      await t.converged()
      assert.deepEqual(await t.values(0), ["v0", "v1", "v2", "v3", "w0", "w1", "w2"])
    })
  }
})

test("a follower that was stopped catches up from files and joins again", async () => {
  await inReplicationWorld(
    async (t) => {
      await t.createTopic()
      await t.produceAll(2)
      t.crash(2)
      await t.produceAll(60, "w")
      assert.deepEqual(isrOf(t), [0, 1])
      await t.start(2)
      await t.converged()
      assert.deepEqual(isrOf(t), [0, 1, 2])
      assert.ok(t.log(2).segmentCount > 3)
    },
    { cluster: { responseMaxBytes: 3000, fetchMaxBytes: 1000 } },
  )
})

test("a follower that catches up fetches small parts, so that it does not delay records that producers wait for", async () => {
  const batchBytes = 128 << 10
  await inReplicationWorld(
    async (t) => {
      await t.createTopic("t", { partitions: 8 })
      await t.converged()
      t.crash(2)
      for (let sent = 0; sent < 8; sent++)
        for (let partition = 0; partition < 8; partition++)
          assert.equal((await t.produce("x".repeat(batchBytes), { partition })).errorCode, Errors.NONE)
      await t.start(2)
      t.nodes[2]!.disk.options.syncLatencyNs = { least: 2e9, spread: 0 }
      await t.pass(1000)
      let records = 0
      for (let partition = 0; partition < 8; partition++) records += t.log(2, "t", partition).logEndOffset
      const bytes = records * batchBytes
      assert.ok(
        bytes > 0 && bytes <= catchUpPace.readAheadBytesMax + catchUpPace.responseBytesMax,
        `${bytes} bytes of 8 MiB before the first sync`,
      )
      await t.converged()
    },
    { config: { segmentBytes: 10 << 20 } },
  )
})

if (isLong)
  test("a record that waits for a follower that has just caught up does not wait for other partitions of this follower", async () => {
    const syncMs = 100
    let metadataDelayMs = 0
    await inReplicationWorld(
      async (t) => {
        await t.createTopic("t", { partitions: 2 })
        await t.produceAll(2)
        await t.converged()
        t.crash(2)
        const value = "x".repeat(128 << 10)
        for (let sent = 0; sent < 480; sent++) await t.produce(value, { partition: 1 })
        await t.start(2)
        metadataDelayMs = 3000
        t.nodes[2]!.disk.options.syncLatencyNs = { least: syncMs * 1e6, spread: 0 }
        const leader = () => t.replica(t.controller.partition("t").leader)
        await t.until("it is about to join", () => leader().leadership?.proposedIsr?.includes(2) === true)
        for (let sent = 0; sent < 5; sent++) {
          const beganMs = t.world.nowMs
          assert.equal((await t.produce("v")).errorCode, Errors.NONE)
          assert.ok(t.world.nowMs - beganMs < 1.5 * syncMs, `${t.world.nowMs - beganMs} ms`)
        }
        assert.ok(t.log(2, "t", 1).logEndOffset < 480, "it has caught up too early for this test")
      },
      { config: { segmentBytes: 10 << 20 }, metadataDelayMs: () => metadataDelayMs },
    )
  })

test("a follower whose log ends before the leader's log start offset continues there", async () => {
  await inReplicationWorld(async (t) => {
    await t.createTopic()
    await t.produceAll(2)
    await t.converged()
    t.crash(2)
    await t.produce(["a", "b", "c", "d"])
    await t.produceAll(4, "w")
    await t.pass(600)
    // In the middle of a batch.
    await deleteBefore(t, 4)
    await t.start(2)
    await t.converged()
    assert.equal(t.log(2).logStartOffset, 4)
    assert.ok(t.log(2).baseOffsets[0]! >= 2)
  })
})

const deleteBefore = async (t: ReplicationTest, offset: number, timeoutMs = 5000) => {
  const { leader } = t.controller.partition("t")
  const answer = await (await t.client(leader)).send(deleteRecords, 2, {
    topics: [{ name: "t", partitions: [{ partitionIndex: 0, offset }] }],
    timeoutMs,
  })
  const { errorCode, lowWatermark } = answer.topics[0]!.partitions[0]!
  return { errorCode, lowWatermark }
}

// KIP-107.
test("DeleteRecords is acknowledged when every live replica has deleted the records", async () => {
  await inReplicationWorld(async (t) => {
    await t.createTopic()
    await t.produceAll(6)
    await t.pass(600)
    assert.deepEqual(await deleteBefore(t, 3), { errorCode: Errors.NONE, lowWatermark: 3 })
    for (const id of [0, 1, 2]) assert.equal(t.log(id).logStartOffset, 3)
    t.cut(0, 2)
    assert.equal((await deleteBefore(t, 4, 300)).errorCode, Errors.REQUEST_TIMED_OUT)
    // A fenced broker does not delay the deletion.
    const waiting = deleteBefore(t, 5, 10_000)
    await t.pass(300)
    t.controller.fence(2)
    assert.deepEqual(await waiting, { errorCode: Errors.NONE, lowWatermark: 5 })
  })
})

test("consumers of a follower hear when its own retention moves its log start", async () => {
  await inReplicationWorld(async (t) => {
    await t.createTopic()
    await t.produceAll(6)
    await t.pass(1500)
    let heardStart = 0
    const hear = () => (heardStart = t.log(2).logStartOffset)
    t.replica(2).addAdvanceListener({ advanced: hear, changed: hear, noted: hear }, "read_uncommitted")
    await t.log(2).deleteOldSegments(Number.MAX_SAFE_INTEGER)
    assert.equal(heardStart, 6)
  })
})

test("deleted records stay deleted, whichever replica comes back from a power cut", async () => {
  await inReplicationWorld(async (t) => {
    await t.createTopic()
    await t.produceAll(6)
    await t.converged()
    const { options } = t.nodes[1]!.disk
    const { syncLatencyNs } = options
    options.syncLatencyNs = { least: 3000e6, spread: 0 }
    const deleting = deleteBefore(t, 3, 10_000)
    await t.pass(600)
    // The follower reports a new position while it still stores the deletion.
    options.syncLatencyNs = syncLatencyNs
    assert.ok(t.replica(0).appendAsLeader(batchOf(["x"]), { origin: "client", requiredAcks: 1, nowMs: 0 }).ok)
    assert.deepEqual(await deleting, { errorCode: Errors.NONE, lowWatermark: 3 })
    assert.equal(t.log(1).durableStartOffset, 3)
    // The broker starts alone: the leader cannot report the deletion again.
    t.cut(0, 1)
    await t.restart(1, "power")
    assert.equal(t.log(1).logStartOffset, 3)
  })
})

test("a producer must start with the batch that arrived too early, even if no broker led the partition at that time", async () => {
  await inReplicationWorld(async (t) => {
    const send = async (to: number, topic: string, baseSequence: number) => {
      const batch = batchOf(["v"], { producerId: 7, producerEpoch: 0, baseSequence })
      const answer = await (await t.client(to)).send(produce, 12, produceRequest(batch, { topic }))
      return answer.responses[0]!.partitionResponses[0]!.errorCode
    }
    const { NONE, NOT_LEADER_OR_FOLLOWER, OUT_OF_ORDER_SEQUENCE_NUMBER, UNKNOWN_TOPIC_OR_PARTITION } = Errors
    await t.createTopic()
    assert.equal(await send(1, "t", 0), NOT_LEADER_OR_FOLLOWER)
    // The topic is unknown, or its log does not exist yet.
    assert.equal(await send(1, "u", 0), UNKNOWN_TOPIC_OR_PARTITION)
    t.controller.elect("t", 0, 1)
    await t.createTopic("u", { replicas: [1, 2] })
    for (const topic of ["t", "u"]) {
      await send(1, topic, 2)
      assert.equal(await send(1, topic, 2), OUT_OF_ORDER_SEQUENCE_NUMBER, topic)
      assert.deepEqual([await send(1, topic, 0), await send(1, topic, 1)], [NONE, NONE], topic)
    }
  })
})

test("a new leader refuses a batch once if earlier batches may still come from the previous leader", async () => {
  await inReplicationWorld(async (t) => {
    await t.createTopic()
    const send = async (to: number, baseSequence: number) => {
      const batch = batchOf(["v"], { producerId: 7, producerEpoch: 0, baseSequence })
      const answer = await (await t.client(to)).send(produce, 12, produceRequest(batch))
      return answer.responses[0]!.partitionResponses[0]!.errorCode
    }
    const { NONE, NOT_ENOUGH_REPLICAS, OUT_OF_ORDER_SEQUENCE_NUMBER } = Errors
    assert.equal(await send(0, 0), NONE)
    assert.equal(await send(0, 2), OUT_OF_ORDER_SEQUENCE_NUMBER, "there was no previous leader")
    t.controller.elect("t", 0, 1)
    await t.pass(50)
    assert.deepEqual([await send(1, 3), await send(1, 4)], [NOT_ENOUGH_REPLICAS, NOT_ENOUGH_REPLICAS])
    assert.deepEqual([await send(1, 1), await send(1, 2), await send(1, 3), await send(1, 4)], [NONE, NONE, NONE, NONE])
    assert.equal(await send(1, 6), NOT_ENOUGH_REPLICAS)
    assert.equal(await send(1, 6), OUT_OF_ORDER_SEQUENCE_NUMBER, "the requested batch does not arrive")
    await t.pass(30_000)
    assert.equal(await send(1, 8), OUT_OF_ORDER_SEQUENCE_NUMBER)
  })
})

test("logs that diverge over several epochs agree again at the end of the largest common epoch", async () => {
  await inReplicationWorld(
    async (t) => {
      await t.createTopic("t", { configs: { "min.insync.replicas": "1" } })
      await t.produceAll(3)
      await t.converged()
      t.cut(0, 1)
      t.cut(0, 2)
      t.cut(1, 2)
      // Each broker in turn leads alone for two epochs, and appends in both.
      for (let round = 0; round < 2; round++) {
        for (const id of [0, 1, 2]) {
          t.controller.electUncleanly("t", 0, id)
          await t.pass(20)
          await t.produce(`round${round}-${id}`, { acks: 1, to: id })
        }
      }
      t.heal()
      await t.converged()
      assert.deepEqual(await t.values(0), ["v0", "v1", "v2", "round0-2", "round1-2"])
      await t.produceAll(1, "after")
    },
    { isUnclean: true },
  )
})

test("simultaneous power cuts of all three brokers lose no acknowledged record", async () => {
  for (let seed = 1; seed <= 10; seed++) {
    await inReplicationWorld(
      async (t) => {
        await t.createTopic()
        await t.produceAll(5)
        for (let number = 0; number < 10; number++) void t.produce(`tail${number}`).catch(() => {})
        await t.pass(seed)
        for (const id of [0, 1, 2]) t.crash(id, "power", false)
        for (const id of [2, 1, 0]) t.controller.fence(id)
        for (const id of [0, 1, 2]) await t.start(id)
        await t.converged()
        await t.produceAll(2, "w")
        assert.ok((await t.truth.acknowledgedIsThere()) >= 7)
      },
      { seed },
    )
  }
})

test("a partition that has no leader for a moment is followed again from the same offset", async () => {
  await inReplicationWorld(
    async (t) => {
      await t.createTopic()
      await t.createTopic("u")
      await t.produceAll(2)
      await t.converged()
      // Both changes happen while a fetch waits at the leader, so the next fetch reports both.
      await t.pass(100)
      t.controller.elect("t", 0, -1)
      await t.world.sleep(0.01)
      t.controller.elect("t", 0, 0)
      await t.pass(10)
      await t.produceAll(2, "w")
      await t.converged("t", 0, 2000)
    },
    { metadataDelayMs: () => 0 },
  )
})

test("a partition that changes its leader with unsynced records does not delay the others", async () => {
  await inReplicationWorld(async (t) => {
    await t.createTopic("t", { partitions: 2 })
    await t.produceAll(1)
    await t.converged()
    t.nodes[2]!.disk.options.syncLatencyNs = { least: 300e6, spread: 0 }
    assert.equal((await t.produce("slow", { partition: 1, acks: 1 })).errorCode, Errors.NONE)
    await t.until("its record is being synced", () => t.log(2, "t", 1).logEndOffset === 1)
    assert.equal(t.log(2, "t", 1).flushedOffset, 0)
    t.controller.elect("t", 1, 1)
    await t.until("it has changed its leader", () => t.replica(2, "t", 1).leaderEpoch === 1)
    t.nodes[2]!.disk.options.syncLatencyNs = { least: 1e6, spread: 0 }
    const startMs = t.world.nowMs
    assert.equal((await t.produce("stays")).errorCode, Errors.NONE)
    assert.ok(t.world.nowMs - startMs < 1000)
  })
})

test("a consumer is sent to a replica in its rack, which serves records up to its own high watermark", async () => {
  await inReplicationWorld(
    async (t) => {
      await t.createTopic()
      await t.produceAll(3)
      await t.converged()
      const askedMs = t.world.nowMs
      const sent = await t.consume(0, 0, { rackId: "b", maxWaitMs: 3000 })
      assert.ok(t.world.nowMs - askedMs < 100, "it is sent there at once")
      assert.deepEqual([sent.errorCode, sent.preferredReadReplica, sent.values], [Errors.NONE, 1, []])
      assert.deepEqual((await t.consume(1, 0, { rackId: "b" })).values, ["v0", "v1", "v2"])
      // It stays if its rack is the leader's, empty, or without a replica.
      for (const rackId of ["a", "", "z"]) {
        const stays = await t.consume(0, 0, { rackId })
        assert.deepEqual([stays.preferredReadReplica, stays.values.length], [-1, 3])
      }
      // A replica that is not in sync, or does not have the offset, is not proposed.
      t.controller.leaveIsr("t", 0, 1)
      t.controller.fence(1)
      await t.pass(20)
      assert.equal((await t.consume(0, 0, { rackId: "b" })).preferredReadReplica, -1)
      // A consumer that waits at a follower is informed when the follower's high watermark increases.
      const waiting = t.consume(2, 3, { maxWaitMs: 5000 })
      await t.pass(10)
      await t.produceAll(1, "w")
      assert.deepEqual((await waiting).values, ["w0"])
    },
    { racks: ["a", "b", "c"], cluster: { isRackAware: true } },
  )
})

// KIP-951.
test("a client that asks the wrong broker gets the leader and its address", async () => {
  await inReplicationWorld(async (t) => {
    await t.createTopic()
    await t.produceAll(1)
    await t.converged()
    t.controller.elect("t", 0, 1)
    await t.pass(50)
    const client = await t.client(0)
    const { topicId } = t.controller.topic("t")
    const { fetch } = await import("../../core/protocol/messages/fetch.js")
    const stale = await client.send(fetch, 16, {
      maxWaitMs: 0,
      minBytes: 1,
      topics: [
        {
          topic: "",
          topicId,
          partitions: [{ partition: 0, currentLeaderEpoch: 0, fetchOffset: 0, partitionMaxBytes: 1000 }],
        },
      ],
      forgottenTopicsData: [],
    })
    const { errorCode, currentLeader } = stale.responses[0]!.partitions[0]!
    assert.deepEqual([errorCode, currentLeader.leaderId], [Errors.FENCED_LEADER_EPOCH, 1])
    assert.deepEqual(stale.nodeEndpoints, [{ nodeId: 1, host: "10.0.0.2", port: 9092, rack: null }])
  })
})

// KIP-207.
test("a new leader does not report an end offset below the one that its predecessor reported", async () => {
  await inReplicationWorld(async (t) => {
    await t.createTopic()
    await t.produceAll(3)
    assert.ok(t.replica(1).highWatermark < 3)
    t.cut(1, 2)
    t.cut(1, 0)
    t.controller.elect("t", 0, 1)
    await t.pass(20)
    const end = async (version: number) => {
      const answer = await (await t.client(1)).send(listOffsets, version, {
        replicaId: -1,
        isolationLevel: 0,
        topics: [{ name: "t", partitions: [{ partitionIndex: 0, timestamp: -1 }] }],
        timeoutMs: 0,
      })
      const { errorCode, offset } = answer.topics[0]!.partitions[0]!
      return [errorCode, offset]
    }
    assert.deepEqual(await end(7), [Errors.OFFSET_NOT_AVAILABLE, -1])
    assert.deepEqual(await end(4), [Errors.LEADER_NOT_AVAILABLE, -1])
    t.heal()
    await t.converged()
    assert.deepEqual(await end(7), [Errors.NONE, 3])
  })
})

test("a full disk at the leader undoes only records that no follower can have", async () => {
  await inReplicationWorld(async (t) => {
    await t.createTopic("t", { configs: { "ottla.flush.policy": "replicated" } })
    await t.produceAll(3)
    const { disk } = t.nodes[0]!
    disk.intercept = ({ kind, path }) => (kind === "write" && path.endsWith(".log") ? { error: "ENOSPC" } : undefined)
    assert.equal((await t.produce("taken back")).errorCode, Errors.KAFKA_STORAGE_ERROR)
    disk.intercept = undefined
    await t.pass(3000)
    await t.produceAll(2, "w")
    await t.converged()
    assert.deepEqual(await t.values(2), ["v0", "v1", "v2", "w0", "w1"])
  })
})

test("a follower with a full disk continues when it has room", async () => {
  await inReplicationWorld(async (t) => {
    await t.createTopic("t", { configs: { "min.insync.replicas": "1" } })
    await t.produceAll(3)
    const { disk } = t.nodes[2]!
    disk.intercept = ({ kind, path }) => (kind === "write" && path.endsWith(".log") ? { error: "ENOSPC" } : undefined)
    await t.produce("v3", { acks: 1 })
    await t.pass(3000)
    disk.intercept = undefined
    await t.converged()
    assert.equal((await t.values(2)).length, 4)
  })
})

test("a leader that loses its role while it stores a deletion does not report that the records are deleted everywhere", async () => {
  await inReplicationWorld(async (t) => {
    await t.createTopic()
    await t.produceAll(6)
    await t.pass(600)
    for (const id of [1, 2]) t.cut(0, id)
    t.nodes[0]!.disk.options.syncLatencyNs = { least: 300e6, spread: 0 }
    const waiting = deleteBefore(t, 3, 10_000)
    await t.pass(100)
    t.controller.elect("t", 0, 1)
    assert.equal((await waiting).errorCode, Errors.NOT_LEADER_OR_FOLLOWER)
  })
})
