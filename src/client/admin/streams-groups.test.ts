import assert from "node:assert/strict"
import { test } from "node:test"
import {
  type Beat,
  beat,
  countingTopology,
  join,
  topologyOf,
} from "../../broker/coordinator/group/streams/fixtures/requests.js"
import type { BrokerWorld } from "../../programs/node/fixtures/broker-world.js"
import { Errors } from "../../core/protocol/errors.js"
import { consumerGroupHeartbeat } from "../../core/protocol/messages/consumer-group-heartbeat.js"
import { findCoordinator } from "../../core/protocol/messages/find-coordinator.js"
import { joinGroup } from "../../core/protocol/messages/join-group.js"
import { offsetCommit } from "../../core/protocol/messages/offset-commit.js"
import { streamsGroupHeartbeat } from "../../core/protocol/messages/streams-group-heartbeat.js"
import { inAdminWorld, inThreeNodes, refusal } from "./fixtures/admin-world.js"

const options = { settings: { "group.streams.initial.rebalance.delay.ms": "0" } }
const send = (t: BrokerWorld, request: Beat) => t.client.send(streamsGroupHeartbeat, 0, request)

/** Returns the epoch of member "m" when it has its tasks. */
async function start(t: BrokerWorld, topology = countingTopology("app", "t")): Promise<number> {
  await t.client.send(findCoordinator, 4, { key: "", coordinatorKeys: ["app"] })
  await t.passTime(1000)
  let response = await send(t, join("app", "m", topology))
  for (let waitedMs = 0; !response.activeTasks?.length; waitedMs += response.heartbeatIntervalMs) {
    assert.ok(response.errorCode === Errors.NONE && waitedMs < 300, JSON.stringify(response))
    await t.passTime(response.heartbeatIntervalMs)
    response = await send(t, beat("app", "m", response.memberEpoch))
  }
  return response.memberEpoch
}

test("the broker creates the internal topics, and the group is described the same after a power cut", () =>
  inAdminWorld(async (t, admin) => {
    const epoch = await start(t)
    const topics = [{ name: "t", topicId: "A".repeat(22), partitions: [{ partitionIndex: 0, committedOffset: 0 }] }]
    const commit = { groupId: "app", memberId: "m", generationIdOrMemberEpoch: epoch }
    await t.client.send(offsetCommit, 9, offsetCommit.request.create({ ...commit, topics } as object))
    await t.produce("x")
    const [group] = await admin.describeStreamsGroups(["app"])
    assert.equal(group!.error, undefined)
    assert.deepEqual(group!.subtopologies[1]!.changelogTopics, [
      { name: "app-changelog", partitions: 2, configs: { "cleanup.policy": "compact" } },
    ])
    assert.deepEqual(
      group!.members[0]!.tasks.active.map(({ subtopology, partition }) => `${subtopology}_${partition}`),
      ["0_0", "0_1", "1_0", "1_1"],
    )
    await t.crash("power")
    assert.deepEqual(await admin.describeStreamsGroups(["app"]), [group])
    assert.equal((await send(t, beat("app", "m", epoch))).memberEpoch, epoch)
    assert.deepEqual(await admin.listGroups({ types: ["streams"], states: ["stable"] }), [
      { groupId: "app", type: "streams", protocolType: "streams", state: "Stable", coordinator: 1 },
    ])
    const { groupType, members, topics: lags } = await admin.explainGroup("app")
    assert.deepEqual(
      [groupType, members[0]!.topics.length, lags.find(({ name }) => name === "t")!.partitions[0]!.lag],
      ["streams", 2, 1],
    )
  }, options))

test("a member of a streams group is described with the partitions that exist", () =>
  inAdminWorld(async (t, admin) => {
    await t.createTopic("u", 1)
    await start(t, topologyOf({ sourceTopics: ["t", "u"] }))
    const [group, absent] = await admin.describeGroups(["app", "nope"])
    assert.equal(group!.error, undefined)
    assert.deepEqual(
      [group!.type, ...group!.members[0]!.assignment.map(({ topic, partition }) => `${topic}-${partition}`)],
      ["streams", "t-0", "u-0", "t-1"],
    )
    assert.match(refusal(absent), /there is no group nope/)
  }, options))

test("a group changes between classic and streams, or is deleted, only without members", () =>
  inAdminWorld(async (t, admin) => {
    const protocols = [{ name: "range", metadata: Buffer.alloc(0) }]
    const classic = { groupId: "app", memberId: "", sessionTimeoutMs: 6000, protocolType: "other", protocols }
    const types = async () => (await admin.listGroups()).map(({ type, state }) => `${type} ${state}`)
    await start(t)
    assert.equal((await t.client.send(joinGroup, 3, classic)).errorCode, Errors.INCONSISTENT_GROUP_PROTOCOL)
    const consumer = { ...beat("app", "c", 0), rebalanceTimeoutMs: 1, subscribedTopicNames: [], topicPartitions: [] }
    assert.equal((await t.client.send(consumerGroupHeartbeat, 1, consumer)).errorCode, Errors.GROUP_ID_NOT_FOUND)
    assert.match(refusal((await admin.deleteGroups(["app"]))[0]), /^NON_EMPTY_GROUP/)
    await send(t, beat("app", "m", -1))
    assert.equal((await t.client.send(joinGroup, 3, classic)).errorCode, Errors.NONE)
    assert.equal((await send(t, join("app", "m", countingTopology("app", "t")))).errorCode, Errors.GROUP_ID_NOT_FOUND)
    await t.passTime(20_000)
    await start(t, topologyOf({ sourceTopics: ["t"] }))
    await t.restart()
    await send(t, beat("app", "m", -1))
    await t.passTime(50_000)
    assert.deepEqual(await types(), ["streams Empty"])
    assert.equal((await admin.deleteGroups(["app"]))[0]!.error, undefined)
    await t.restart()
    assert.deepEqual(await types(), [])
  }, options))

test("the settings of a streams group have the limits of the broker, and the feature level switches the protocol", () =>
  inAdminWorld(async (t, admin) => {
    const epoch = await start(t)
    const alter = async (configs: Record<string, string>) => (await t.alter(32, "app", configs)).errorCode
    assert.equal(await alter({ "streams.num.standby.replicas": "3" }), Errors.INVALID_CONFIG)
    assert.equal(await alter({ "streams.heartbeat.interval.ms": "7000" }), Errors.NONE)
    assert.equal((await send(t, beat("app", "m", epoch))).heartbeatIntervalMs, 7000)
    await admin.updateFeatures([{ name: "streams.version", level: 0, type: "safe-downgrade" }])
    assert.equal((await send(t, beat("app", "m", epoch))).errorCode, Errors.UNSUPPORTED_VERSION)
    const [described] = await admin.describeStreamsGroups(["app"])
    assert.match(refusal(described), /^UNSUPPORTED_VERSION/)
    await admin.updateFeatures([{ name: "streams.version", level: 1 }])
    assert.equal((await send(t, beat("app", "m", epoch))).errorCode, Errors.NONE)
  }, options))

test("a member keeps its epoch and its tasks when the coordinator is killed", () =>
  inThreeNodes(async (t, admin) => {
    await admin.createTopics([{ name: "t", partitions: 2 }])
    const described = async () => {
      const [group] = await admin.describeStreamsGroups(["app"])
      assert.equal(group!.error, undefined)
      return group!
    }
    await admin.describeGroups(["app"])
    const found = await t.ask(1, findCoordinator, { key: "", keyType: 0, coordinatorKeys: ["app"] })
    const first = found.coordinators[0]!.nodeId
    let { memberEpoch } = await t.ask(first, streamsGroupHeartbeat, join("app", "m", countingTopology("app", "t")))
    await t.passTime(3000)
    memberEpoch = (await t.ask(first, streamsGroupHeartbeat, beat("app", "m", memberEpoch))).memberEpoch
    const before = await described()
    assert.equal(before.members[0]!.tasks.active.length, 4)
    t.crash(first)
    await t.passTime(15_000)
    const { coordinator } = await described()
    const response = await t.ask(coordinator, streamsGroupHeartbeat, beat("app", "m", memberEpoch))
    assert.deepEqual([response.errorCode, response.memberEpoch], [Errors.NONE, memberEpoch])
    assert.deepEqual(await described(), { ...before, coordinator })
  }))
