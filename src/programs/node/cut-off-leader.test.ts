import assert from "node:assert/strict"
import { test } from "node:test"
import { zeroUuid } from "../../core/base/ids.js"
import { Errors } from "../../core/protocol/errors.js"
import { createTopics } from "../../core/protocol/messages/create-topics.js"
import { describeQuorum } from "../../core/protocol/messages/describe-quorum.js"
import { fetch } from "../../core/protocol/messages/fetch.js"
import { metadata } from "../../core/protocol/messages/metadata.js"
import { type ClusterWorld, inClusterWorld } from "./fixtures/cluster-world.js"

const ids = [1, 2, 3]
const sessionTimeoutMs = 2000
const allTopics = metadata.request.create({ topics: null })

/** A consumer without leader epochs (KIP-320), at an offset that this broker does not have. */
async function beyondTheEnd(t: ClusterWorld, id: number): Promise<number> {
  const { responses } = await t.ask(
    id,
    fetch,
    {
      maxWaitMs: 0,
      minBytes: 1,
      forgottenTopicsData: [],
      topics: [
        { topic: "t", topicId: zeroUuid, partitions: [{ partition: 0, fetchOffset: 7, partitionMaxBytes: 1000 }] },
      ],
    },
    { version: 12 },
  )
  return responses[0]!.partitions[0]!.errorCode
}

test("a leader without a controller for a session does not tell consumers that their offset is out of range", () =>
  inClusterWorld(ids, async (t) => {
    await t.startAll({
      "controller.quorum.voters": t.voters(ids),
      "broker.session.timeout.ms": String(sessionTimeoutMs),
    })
    const topic = {
      name: "t",
      numPartitions: -1,
      replicationFactor: -1,
      assignments: [{ partitionIndex: 0, brokerIds: ids }],
      configs: [],
    }
    await t.ask(2, createTopics, { topics: [topic], timeoutMs: 5000, validateOnly: false })
    assert.equal(await beyondTheEnd(t, 1), Errors.OFFSET_OUT_OF_RANGE)
    const [first, ...others] = ids.map((id) => t.of(id).machine.name)
    t.world.network.partition([[first!], others])
    await t.passTime(sessionTimeoutMs + 10)
    assert.equal(await beyondTheEnd(t, 1), Errors.NOT_LEADER_OR_FOLLOWER)
    t.world.network.heal()
    await t.until("it is answered again", async () =>
      (await beyondTheEnd(t, 2)) === Errors.OFFSET_OUT_OF_RANGE ||
      (await beyondTheEnd(t, 1)) === Errors.OFFSET_OUT_OF_RANGE
        ? true
        : undefined,
    )
  }))

/** Broker 1 has the partition, and is no controller. `own` are settings that the controller lacks. */
async function startWithLeader(t: ClusterWorld, own = {}) {
  const voters = { "controller.quorum.voters": t.voters([2]) }
  const brokerOnly = { ...voters, ...own, "process.roles": "broker" }
  await Promise.all([t.start(2, voters), t.start(1, brokerOnly), t.start(3, brokerOnly)])
  const assignments = [{ partitionIndex: 0, brokerIds: ids }]
  const topic = { name: "t", numPartitions: -1, replicationFactor: -1, assignments, configs: [] }
  await t.ask(2, createTopics, { topics: [topic], timeoutMs: 5000, validateOnly: false })
}

async function cutOffUntilReplaced(t: ClusterWorld) {
  const [first, ...others] = ids.map((id) => t.of(id).machine.name)
  t.world.network.partition([[first!], others])
  await t.until("broker 2 leads", async () => {
    const { topics } = await t.ask(2, metadata, allTopics)
    return topics[0]!.partitions[0]!.leaderId === 2 || undefined
  })
}

for (const [whose, own] of Object.entries({ "the same": {}, longer: { "broker.session.timeout.ms": "9000" } }))
  test(`a cut-off leader with ${whose} times stops saying that an offset is out of range before another broker leads`, () =>
    inClusterWorld([1, 2, 3], async (t) => {
      await startWithLeader(t, own)
      const cutMs = t.world.nowMs
      await cutOffUntilReplaced(t)
      assert.ok(t.world.nowMs - cutMs < 1000)
      assert.equal(await beyondTheEnd(t, 1), Errors.NOT_LEADER_OR_FOLLOWER)
    }))

test("a replaced leader that returns does not say that an offset is out of range before it has the new metadata", () =>
  inClusterWorld(ids, async (t) => {
    await startWithLeader(t)
    await t.passTime(700)
    await cutOffUntilReplaced(t)
    t.of(1).machine.disk.hang(1500)
    t.world.network.heal()
    for (let count = 0; count < 70; count++, await t.passTime(20))
      assert.equal(await beyondTheEnd(t, 1), Errors.NOT_LEADER_OR_FOLLOWER)
  }))

test("a broker whose heartbeat interval is too long for the controller's time limit still confirms its leaderships", () =>
  inClusterWorld(ids, async (t) => {
    await startWithLeader(t, { "broker.heartbeat.interval.ms": "1500" })
    for (let count = 0; count < 40; count++) {
      await t.passTime(100)
      assert.equal(await beyondTheEnd(t, 1), Errors.OFFSET_OUT_OF_RANGE)
    }
  }))

const timings = {
  "the default times": {},
  "a long session": { "broker.session.timeout.ms": "6000", "ottla.broker.unreachable.timeout.ms": "900" },
  "quick elections": { "controller.quorum.fetch.timeout.ms": "600" },
}
for (const [timing, settings] of Object.entries(timings))
  test(`the heartbeats that a cut-off controller has answered itself confirm no leadership, with ${timing}`, () =>
    inClusterWorld(ids, async (t) => {
      await t.startAll({ "controller.quorum.voters": t.voters(ids), ...settings })
      const quorum = await t.ask(1, describeQuorum, {
        topics: [{ topicName: "__cluster_metadata", partitions: [{ partitionIndex: 0 }] }],
      })
      const active = quorum.topics[0]!.partitions[0]!.leaderId
      const others = ids.filter((id) => id !== active)
      const assignments = [{ partitionIndex: 0, brokerIds: [active, ...others] }]
      const topic = { name: "t", numPartitions: -1, replicationFactor: -1, assignments, configs: [] }
      await t.ask(active, createTopics, { topics: [topic], timeoutMs: 5000, validateOnly: false })
      const ask = async (times: number, errorCode: number) => {
        for (let count = 0; count < times; count++, await t.passTime(130))
          assert.equal(await beyondTheEnd(t, active), errorCode)
      }
      await ask(15, Errors.OFFSET_OUT_OF_RANGE)
      t.world.network.partition([[active], others].map((side) => side.map((id) => t.of(id).machine.name)))
      await t.until("another broker leads", async () => {
        const { topics } = await t.ask(others[0]!, metadata, allTopics)
        return topics[0]!.partitions[0]!.leaderId !== active || undefined
      })
      await ask(20, Errors.NOT_LEADER_OR_FOLLOWER)
      // Only committed decisions are logged.
      const fenced = (id: number) => t.hasLogged(new RegExp(`a broker is fenced.*brokerId\\W+${id}\\b`))
      assert.deepEqual([active, ...others].map(fenced), [true, false, false])
    }))
