import assert from "node:assert/strict"
import { test } from "node:test"
import { isLong } from "../../../verify/harness/series.js"
import { zeroUuid } from "../../core/base/ids.js"
import { createTopics } from "../../core/protocol/messages/create-topics.js"
import { findCoordinator } from "../../core/protocol/messages/find-coordinator.js"
import { listOffsets } from "../../core/protocol/messages/list-offsets.js"
import { metadata } from "../../core/protocol/messages/metadata.js"
import { produce } from "../../core/protocol/messages/produce.js"
import { clockWindowMs, clockWindows } from "../../broker/storage/deletion/trusted-clock.js"
import { type BrokerWorld, batchOf, inBrokerWorld, produceRequest } from "./fixtures/broker-world.js"
import { type ClusterWorld, inClusterWorld } from "./fixtures/cluster-world.js"
import { commitOffset, committedOffset } from "./fixtures/group-member.js"

const minuteMs = 60_000
const hourMs = 60 * minuteMs
const dayMs = 24 * hourMs
const believedAfterMs = clockWindowMs * clockWindows
/** A little more than the time between two checks for expired records. */
const retentionCheckMs = 5.1 * minuteMs

const inWorld = (story: (t: BrokerWorld) => Promise<void>, settings: Record<string, string> = {}) =>
  inBrokerWorld(story, { settings, virtualMsMax: 30 * dayMs })

async function produceNow(t: BrokerWorld, value: string): Promise<void> {
  const answer = await t.produce(batchOf([value], { timestamp: t.node.clock.wallMs() }))
  assert.equal(answer.errorCode, 0)
}

async function valuesAfter(t: BrokerWorld, ms: number): Promise<string[]> {
  await t.passTime(ms)
  t.client = await t.connect()
  return t.readAll()
}

test("a clock that jumps for minutes deletes nothing", () =>
  inWorld(async (t) => {
    await t.createTopic()
    await produceNow(t, "kept")
    for (const jumpMs of [8 * dayMs, -8 * dayMs]) {
      t.node.clock.jump(jumpMs)
      assert.deepEqual(await valuesAfter(t, 2 * retentionCheckMs), ["kept"])
      t.node.clock.jump(-jumpMs)
      assert.deepEqual(await valuesAfter(t, 2 * believedAfterMs), ["kept"])
    }
  }))

if (isLong)
  test("a machine whose clock is set some minutes after its start loses nothing", () =>
    inWorld(async (t) => {
      await t.createTopic()
      await produceNow(t, "kept")
      for (const [index, wrongMs] of [8 * dayMs, 30 * dayMs].entries()) {
        // The second time there is no record of the clock.
        if (index === 0) await t.broker.stop()
        t.node.crash(index === 0 ? "kill" : "power")
        t.node.clock.jump(wrongMs)
        t.node.restart()
        await t.start()
        assert.deepEqual(await valuesAfter(t, 2 * retentionCheckMs), ["kept"])
        t.node.clock.jump(-wrongMs)
        assert.deepEqual(await valuesAfter(t, hourMs), ["kept"])
      }
    }))

test("a clock that jumps in the first minutes of a new node, which is then killed, deletes nothing", () =>
  inWorld(
    async (t) => {
      await t.createTopic()
      await produceNow(t, "kept")
      t.node.clock.jump(8 * dayMs)
      await t.passTime(10_000)
      await t.crash("kill")
      assert.deepEqual(await valuesAfter(t, 10_000), ["kept"])
    },
    { "log.retention.check.interval.ms": "1000" },
  ))

if (isLong)
  test("a machine that was off for ten days deletes expired records within an hour", () =>
    inWorld(async (t) => {
      await t.createTopic()
      await produceNow(t, "old")
      await t.broker.stop()
      t.node.crash("kill")
      await t.passTime(10 * dayMs)
      t.node.restart()
      await t.start()
      assert.deepEqual(await valuesAfter(t, retentionCheckMs), ["old"])
      assert.deepEqual(await valuesAfter(t, hourMs - retentionCheckMs), [])
    }))

test("a retention of a second also applies directly after a start", () =>
  inWorld(
    async (t) => {
      await t.createTopic("t", 1, { "retention.ms": "1000" })
      await produceNow(t, "of yesterday")
      await t.broker.stop()
      t.node.crash("kill")
      await t.passTime(dayMs)
      t.node.restart()
      await t.start()
      assert.deepEqual(await valuesAfter(t, 2000), [])
      await produceNow(t, "of today")
      assert.deepEqual(await valuesAfter(t, 3000), [])
    },
    { "log.retention.check.interval.ms": "500" },
  ))

test("records with timestamps in the distant past or future are kept as their timestamps say", () =>
  inWorld(async (t) => {
    await t.createTopic("t", 1, { "retention.ms": String(10 * minuteMs) })
    await t.produce(batchOf(["long past"], { timestamp: t.node.clock.wallMs() - 8 * dayMs }))
    assert.deepEqual(await valuesAfter(t, retentionCheckMs), [])
    await t.produce(batchOf(["to come"], { timestamp: t.node.clock.wallMs() + 20 * minuteMs }))
    assert.deepEqual(await valuesAfter(t, 20 * minuteMs), ["to come"])
    assert.deepEqual(await valuesAfter(t, 10 * minuteMs + retentionCheckMs), [])
  }))

test("a clock that jumps does not expire committed offsets", () =>
  inWorld(async (t) => {
    await t.createTopic()
    await t.client.send(findCoordinator, 6, { key: "", keyType: 0, coordinatorKeys: ["g"] })
    assert.equal(await commitOffset(t.client, "g", 7), 0)
    t.node.clock.jump(8 * dayMs)
    await t.passTime(21 * minuteMs)
    t.node.clock.jump(-8 * dayMs)
    t.client = await t.connect()
    assert.equal((await committedOffset(t.client, "g")).offset, 7)
  }))

/** The start offset of t-0, as its leader reports it. */
async function startOffset(t: ClusterWorld): Promise<number> {
  const { topics } = await t.ask(1, metadata, {
    topics: [{ name: "t", topicId: zeroUuid }],
    includeClusterAuthorizedOperations: false,
    includeTopicAuthorizedOperations: false,
  })
  const { leaderId } = topics[0]!.partitions[0]!
  const answer = await t.ask(leaderId, listOffsets, {
    replicaId: -1,
    isolationLevel: 0,
    topics: [{ name: "t", partitions: [{ partitionIndex: 0, timestamp: -2 }] }],
    timeoutMs: 1000,
  })
  return answer.topics[0]!.partitions[0]!.offset
}

if (isLong)
  test("a broker whose clock is days ahead deletes no earlier than the others, and the controller reports it", () =>
    inClusterWorld([1, 2, 3], async (t) => {
      const settings = { "controller.quorum.voters": t.voters([1, 2, 3]), "log.retention.check.interval.ms": "60000" }
      await t.startAll(settings)
      const assignments = [{ partitionIndex: 0, brokerIds: [1, 2, 3] }]
      await t.ask(1, createTopics, {
        topics: [{ name: "t", numPartitions: -1, replicationFactor: -1, assignments, configs: [] }],
        timeoutMs: 5000,
      })
      const timestamp = t.of(2).machine.clock.wallMs()
      const request = produceRequest(batchOf(["x"], { timestamp }))
      await t.until("the record is stored", async () => {
        const answer = await t.ask(1, produce, request, { version: 12 })
        return answer.responses[0]!.partitionResponses[0]!.errorCode === 0 ? true : undefined
      })
      t.of(1).machine.clock.jump(8 * dayMs)
      await t.passTime(believedAfterMs + 3 * minuteMs)
      assert.equal(await startOffset(t), 0)
      assert.ok(t.hasLogged(/warn the clock of a broker differs from most others.*"brokerId":1/))
    }))
