import assert from "node:assert/strict"
import { test } from "node:test"
import { batchOf, type BrokerWorld } from "../../programs/node/fixtures/broker-world.js"
import { exposition } from "../../core/observe/exposition.js"
import { Errors } from "../../core/protocol/errors.js"
import { findCoordinator } from "../../core/protocol/messages/find-coordinator.js"
import { joinGroup } from "../../core/protocol/messages/join-group.js"
import { defineQueue } from "../../core/protocol/messages/queue-definitions.js"
import { shareFetch } from "../../core/protocol/messages/share-fetch.js"
import { shareGroupHeartbeat } from "../../core/protocol/messages/share-group-heartbeat.js"
import type { Admin } from "./admin.js"
import { errorOf, inAdminWorld, inThreeNodes, refusal } from "./fixtures/admin-world.js"

const options = { settings: { "share.coordinator.state.topic.num.partitions": "2" } }
const memberId = "bWVtYmVyLW9mLWEtZ3JvdQ"
const beat = (t: BrokerWorld, memberEpoch: number, groupId = "jobs") =>
  t.client.send(shareGroupHeartbeat, 1, { groupId, memberId, memberEpoch, subscribedTopicNames: ["t"] })
const at = (partition: number, offset: bigint, topic = "t") => ({ topic, partition, offset })
const progress = async (admin: Admin, groupId = "jobs") =>
  (await admin.listShareGroupOffsets(groupId)).map(({ offset, lag }) => [offset, lag])

/** Returns when the member has its partitions. */
async function join(t: BrokerWorld): Promise<{ epoch: number; topicId: string }> {
  await t.client.send(findCoordinator, 4, { key: "", coordinatorKeys: ["jobs"] })
  await t.passTime(1000)
  let response = await beat(t, 0)
  for (let waitedMs = 0; !response.assignment?.topicPartitions.length; waitedMs += response.heartbeatIntervalMs) {
    assert.ok(response.errorCode === Errors.NONE && waitedMs < 500, JSON.stringify(response))
    await t.passTime(response.heartbeatIntervalMs)
    response = await beat(t, response.memberEpoch)
  }
  return { epoch: response.memberEpoch, topicId: response.assignment.topicPartitions[0]!.topicId }
}

test("the first member has its partitions in half a second, and the group is the same after a power cut", () =>
  inAdminWorld(async (t, admin) => {
    const { epoch } = await join(t)
    const [group] = await admin.describeGroups(["jobs"])
    assert.equal(group!.error, undefined)
    assert.deepEqual([group!.type, group!.assignor, group!.members[0]!.assignment.length], ["share", "simple", 2])
    await t.crash("power")
    assert.deepEqual(await admin.describeGroups(["jobs"]), [group])
    assert.equal((await beat(t, epoch)).memberEpoch, epoch)
    assert.deepEqual(await admin.listGroups({ types: ["share"], states: ["stable"] }), [
      { groupId: "jobs", type: "share", protocolType: "share", state: "Stable", coordinator: 1 },
    ])
    assert.deepEqual(await progress(admin), [
      [-1n, -1n],
      [-1n, -1n],
    ])
    assert.match(refusal((await admin.alterShareGroupOffsets("jobs", [at(0, 0n)]))[0]), /NON_EMPTY_GROUP.*Stop them/)
    assert.match(refusal((await admin.deleteGroups(["jobs"]))[0]), /NON_EMPTY_GROUP/)
  }, options))

test("the lag counts the records that are not finished, in every view of the group", () =>
  inAdminWorld(async (t, admin) => {
    await t.produce(batchOf(["a", "b", "c", "d", "e", "f"]))
    await admin.alterShareGroupOffsets("jobs", [at(0, 1n), at(1, 0n)])
    const { topicId } = await join(t)
    const fetch = (shareSessionEpoch: number, acknowledgementBatches: object[]) => {
      const topics = [{ topicId, partitions: [{ partitionIndex: 0, acknowledgementBatches }] }]
      const request = {
        groupId: "jobs",
        memberId,
        shareSessionEpoch,
        maxWaitMs: 100,
        maxRecords: 10,
        batchSize: 10,
        topics,
      }
      return t.client.send(shareFetch, 1, shareFetch.request.create(request as object))
    }
    await fetch(0, [])
    await fetch(1, [{ firstOffset: 3, lastOffset: 4, acknowledgeTypes: [1] }])
    assert.deepEqual(await progress(admin), [
      [1n, 3n],
      [0n, 0n],
    ])
    assert.deepEqual(
      (await admin.groupLag("jobs")).map(({ committed, lag }) => [committed, lag]),
      [
        [1n, 3n],
        [0n, 0n],
      ],
    )
    const metrics = exposition(await t.broker.metrics()).toString()
    assert.match(metrics, /^ottla_group_lag_records\{.*group="jobs",topic="t",partition="0".*\} 3$/m)
    const { groupType, members, topics } = await admin.explainGroup("jobs")
    assert.deepEqual([groupType, members[0]!.state, topics[0]!.partitions[0]!.lag], ["share", "stable", 3])
  }, options))

test("offsets are deleted by request, with their topic and with their group, and they never expire", () =>
  inAdminWorld(
    async (t, admin) => {
      await t.createTopic("u")
      await t.createTopic("v")
      const results = await admin.alterShareGroupOffsets("jobs", [
        at(0, 0n),
        at(0, 0n, "u"),
        at(0, 0n, "v"),
        at(2, 0n),
        at(1, -2n),
      ])
      assert.deepEqual(results.map(({ error }) => error?.code).slice(2), [
        undefined,
        "UNKNOWN_TOPIC_OR_PARTITION",
        "INVALID_REQUEST",
      ])
      assert.deepEqual(await admin.deleteShareGroupOffsets("jobs", ["u"]), [{ topic: "u" }])
      await t.deleteTopic("v")
      await t.createTopic("v")
      await t.passTime(180_000)
      assert.deepEqual(
        (await admin.listShareGroupOffsets("jobs")).map(({ topic }) => topic),
        ["t"],
      )
      assert.deepEqual(await admin.deleteGroups(["jobs"]), [{ groupId: "jobs" }])
      await t.crash("power")
      assert.deepEqual(await admin.listGroups(), [])
      await join(t)
      assert.deepEqual(await progress(admin), [
        [-1n, -1n],
        [-1n, -1n],
      ])
    },
    {
      settings: {
        ...options.settings,
        "offsets.retention.minutes": "1",
        "offsets.retention.check.interval.ms": "30000",
      },
    },
  ))

test("a share group and a group of another type cannot have the same id, even without members", () =>
  inAdminWorld(async (t, admin) => {
    await admin.alterGroupOffsets("readers", [at(0, 0n)])
    assert.equal((await beat(t, 0, "readers")).errorMessage, "Group readers is not a share group.")
    assert.match(refusal((await admin.alterShareGroupOffsets("readers", [at(0, 0n)]))[0]), /is not a share group/)
    await admin.alterShareGroupOffsets("jobs", [at(0, 0n)])
    assert.match(refusal((await admin.alterGroupOffsets("jobs", [at(0, 0n)]))[0]), /GROUP_ID_NOT_FOUND/)
    const protocols = [{ name: "range", metadata: Buffer.alloc(0) }]
    const request = { groupId: "jobs", sessionTimeoutMs: 10_000, memberId: "", protocolType: "consumer", protocols }
    assert.equal((await t.client.send(joinGroup, 3, request)).errorCode, Errors.INCONSISTENT_GROUP_PROTOCOL)
  }, options))

test("share groups need the feature share.version", () =>
  inAdminWorld(async (t, admin) => {
    await admin.updateFeatures([{ name: "share.version", level: 0, type: "safe-downgrade" }])
    assert.match((await beat(t, 0)).errorMessage!, /share\.version 1/)
    assert.match(await errorOf(admin.listShareGroupOffsets("jobs")), /^UNSUPPORTED_VERSION/)
    assert.match(refusal((await admin.describeGroups(["jobs"]))[0]), /^GROUP_ID_NOT_FOUND/)
    await admin.updateFeatures([{ name: "share.version", level: 1 }])
    await join(t)
  }, options))

test("the lag includes partitions of other leaders, and offsets survive the loss of the coordinator", () =>
  inThreeNodes(async (t, admin, client) => {
    await admin.createTopics([{ name: "t", partitions: 3 }])
    const producer = client.producer()
    for (const partition of [0, 1, 1, 2, 2, 2]) await producer.send({ topic: "t", partition, value: "x" })
    await admin.alterShareGroupOffsets("jobs", [at(0, 1n), at(1, 1n), at(2, 1n)])
    const expected = [
      [1n, 0n],
      [1n, 1n],
      [1n, 2n],
    ]
    assert.deepEqual(await progress(admin), expected)
    t.crash((await admin.listGroups())[0]!.coordinator)
    await t.passTime(15_000)
    assert.deepEqual(await progress(admin), expected)
  }))

test("a group that starts at the end reads an added partition from its start", () =>
  inAdminWorld(async (t, admin) => {
    const { epoch } = await join(t)
    await admin.createPartitions([{ name: "t", count: 3 }])
    await t.produce(batchOf(["early"]), { partition: 2 })
    await beat(t, epoch)
    await t.passTime(1000)
    assert.deepEqual(
      (await progress(admin)).map(([offset]) => offset),
      [-1n, -1n, 0n],
    )
  }, options))

test("a partition that was added before a group became a queue is read from its start", () =>
  inAdminWorld(async (t, admin) => {
    const { epoch } = await join(t)
    await admin.createPartitions([{ name: "t", count: 3 }])
    await t.produce(batchOf(["early"]), { partition: 2 })
    const definition = defineQueue.request.create({ groupId: "jobs", topics: [{ name: "t", fromStart: false }] })
    assert.equal((await t.client.send(defineQueue, 0, definition)).errorCode, Errors.NONE)
    await beat(t, epoch)
    await t.passTime(1000)
    assert.deepEqual((await progress(admin))[2], [0n, 1n])
  }, options))
