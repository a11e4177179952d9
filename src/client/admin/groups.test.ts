import assert from "node:assert/strict"
import { test } from "node:test"
import type { BrokerWorld } from "../../programs/node/fixtures/broker-world.js"
import { GroupMember } from "../../programs/node/fixtures/group-member.js"
import { Writer } from "../../core/base/writer.js"
import { Errors } from "../../core/protocol/errors.js"
import { consumerGroupHeartbeat } from "../../core/protocol/messages/consumer-group-heartbeat.js"
import { consumerProtocolAssignment } from "../../core/protocol/messages/consumer-protocol.js"
import { findCoordinator } from "../../core/protocol/messages/find-coordinator.js"
import { leaveGroup } from "../../core/protocol/messages/leave-group.js"
import { errorOf, inAdminWorld, inThreeNodes, refusal } from "./fixtures/admin-world.js"

function assignment(topic: string, partitions: number[]): string {
  const writer = new Writer(64)
  writer.int16(0)
  const fields = { assignedPartitions: [{ topic, partitions }], userData: Buffer.alloc(0) }
  consumerProtocolAssignment.encode(writer, fields, 0)
  return writer.finishBuffer().toString("latin1")
}

/** A classic group with one member that reads t-0 and t-1. */
async function classicGroup(t: BrokerWorld, groupId = "classic"): Promise<GroupMember> {
  await t.client.send(findCoordinator, 6, { key: "", keyType: 0, coordinatorKeys: [groupId] })
  const member = new GroupMember(await t.connect(), groupId)
  await member.join()
  await member.sync({ [member.memberId]: assignment("t", [0, 1]) })
  return member
}

/** A member of a group with the consumer protocol that reads all partitions of t. */
async function consumerGroup(t: BrokerWorld, groupId = "consumer"): Promise<void> {
  const client = await t.connect()
  const beat = (epoch: number, isFirst: boolean) =>
    client.send(consumerGroupHeartbeat, 1, {
      groupId,
      memberId: "AAAAAAAAAAAAAAAAAAAABQ",
      memberEpoch: epoch,
      rebalanceTimeoutMs: isFirst ? 10_000 : -1,
      subscribedTopicNames: isFirst ? ["t"] : null,
      topicPartitions: isFirst ? [] : null,
    })
  const { memberEpoch } = await beat(0, true)
  await beat(memberEpoch, false)
}

test("groups of both protocols are listed and described in the same format", () =>
  inAdminWorld(async (t, admin) => {
    assert.deepEqual(await admin.listGroups(), [])
    await admin.alterGroupOffsets("idle", [{ topic: "t", partition: 0, offset: 0n }])
    const { memberId } = await classicGroup(t)
    await consumerGroup(t)
    assert.deepEqual(
      (await admin.listGroups()).map(({ groupId, type, state }) => [groupId, type, state]),
      [
        ["classic", "classic", "Stable"],
        ["consumer", "consumer", "Stable"],
        ["idle", "classic", "Empty"],
      ],
    )
    assert.deepEqual(
      (await admin.listGroups({ types: ["consumer"] })).map(({ groupId }) => groupId),
      ["consumer"],
    )
    const [classic, missing, consumer] = await admin.describeGroups(["classic", "missing", "consumer"])
    assert.ok(classic!.error === undefined && consumer!.error === undefined)
    const all = [0, 1].map((partition) => ({ topic: "t", partition }))
    assert.deepEqual([classic!.type, classic!.state, classic!.assignor], ["classic", "Stable", "range"])
    assert.deepEqual(
      classic!.members.map((member) => [member.memberId, member.assignment]),
      [[memberId, all]],
    )
    assert.deepEqual([consumer!.type, consumer!.assignor], ["consumer", "uniform"])
    assert.deepEqual(
      consumer!.members.map(({ assignment: own }) => own),
      [all],
    )
    assert.equal(refusal(missing), "GROUP_ID_NOT_FOUND: there is no group missing")
  }))

test("offsets of a group are set, read and deleted, and a group with members refuses this", () =>
  inAdminWorld(async (t, admin) => {
    const altered = await admin.alterGroupOffsets("g", [
      { topic: "t", partition: 1, offset: 2n ** 40n, metadata: "by hand" },
      { topic: "t", partition: 0, offset: 0n },
      { topic: "t", partition: 9, offset: 1n },
      { topic: "missing", partition: 0, offset: 1n },
    ])
    assert.deepEqual(
      altered.map(({ error }) => error?.code),
      [undefined, undefined, "UNKNOWN_TOPIC_OR_PARTITION", "UNKNOWN_TOPIC_OR_PARTITION"],
    )
    assert.match(refusal(altered[3]), /there is no topic missing$/)
    assert.deepEqual(
      (await admin.listGroupOffsets("g")).map(({ leaderEpoch: _, ...each }) => each),
      [
        { topic: "t", partition: 0, offset: 0n, metadata: "" },
        { topic: "t", partition: 1, offset: 2n ** 40n, metadata: "by hand" },
      ],
    )
    const [deleted] = await admin.deleteGroupOffsets("g", [{ topic: "t", partition: 1 }])
    assert.equal(deleted!.error, undefined)
    assert.equal((await admin.listGroupOffsets("g")).length, 1)
    assert.deepEqual(await admin.listGroupOffsets("missing"), [])
    assert.match(
      refusal((await admin.deleteGroupOffsets("missing", [{ topic: "t", partition: 0 }]))[0]),
      /there is no group missing/,
    )
    await classicGroup(t)
    const refused = await admin.alterGroupOffsets("classic", [{ topic: "t", partition: 0, offset: 0n }])
    assert.match(refusal(refused[0]), /^UNKNOWN_MEMBER_ID: .*the group has members, .*Stop them first$/)
    const subscribed = await admin.deleteGroupOffsets("classic", [{ topic: "t", partition: 0 }])
    assert.match(refusal(subscribed[0]), /^GROUP_SUBSCRIBED_TO_TOPIC: /)
  }))

test("groups without members can be deleted, groups with members cannot, and members can be removed", () =>
  inAdminWorld(async (t, admin) => {
    const member = await classicGroup(t)
    const [refused, missing] = await admin.deleteGroups(["classic", "missing"])
    assert.match(refusal(refused), /^NON_EMPTY_GROUP: group classic: /)
    assert.match(refusal(missing), /^GROUP_ID_NOT_FOUND: .*there is no group missing$/)
    const [stranger] = await admin.removeMembers("classic", [{ memberId: "nobody" }])
    assert.match(refusal(stranger), /^UNKNOWN_MEMBER_ID: member nobody: /)
    const [removed] = await admin.removeMembers("classic", "all", { reason: "test" })
    assert.deepEqual([removed!.error, removed!.memberId], [undefined, member.memberId])
    const [deleted] = await admin.deleteGroups(["classic"])
    assert.equal(deleted!.error, undefined)
    assert.match(await errorOf(admin.removeMembers("classic", "all")), /^GROUP_ID_NOT_FOUND: /)
  }))

test("members of the consumer protocol can be removed by their instance ids and by their member ids", () =>
  inAdminWorld(async (t, admin) => {
    await classicGroup(t)
    const groupId = "consumer"
    const joining = { groupId, memberEpoch: 0, rebalanceTimeoutMs: 10_000, subscribedTopicNames: ["t"] }
    for (const [memberId, instanceId] of [
      ["a", "pod-a"],
      ["b", "pod-b"],
      ["c", null],
      ["d", "pod-d"],
    ] as const)
      await t.client.send(consumerGroupHeartbeat, 1, { ...joining, memberId, instanceId, topicPartitions: [] })
    await t.client.send(consumerGroupHeartbeat, 1, { groupId, memberId: "a", instanceId: "pod-a", memberEpoch: -2 })
    // Kafka's admin client finds a result by the ids that it has sent.
    const members = [
      { memberId: "", groupInstanceId: "pod-a" },
      { memberId: "c", groupInstanceId: "pod-b" },
    ]
    assert.deepEqual((await t.client.send(leaveGroup, 5, { groupId, memberId: "", members })).members, [
      { ...members[0], errorCode: Errors.NONE },
      { ...members[1], errorCode: Errors.FENCED_INSTANCE_ID },
    ])
    const removed = await admin.removeMembers(groupId, [{ groupInstanceId: "pod-b" }, { memberId: "c" }])
    removed.push(...(await admin.removeMembers(groupId, "all")))
    assert.deepEqual(
      removed.map(({ groupInstanceId, memberId, error }) => error ?? groupInstanceId ?? memberId),
      ["pod-b", "c", "pod-d"],
    )
    assert.equal((await admin.deleteGroups([groupId]))[0]!.error, undefined)
  }))

test("the coordinator explains the events of a group", () =>
  inAdminWorld(async (t, admin) => {
    const { memberId } = await classicGroup(t)
    const { groupType, members, events } = await admin.explainGroup("classic")
    assert.deepEqual([groupType, members.map((member) => member.memberId)], ["classic", [memberId]])
    assert.ok(events.some(({ type }) => type === "member-joined"))
    assert.match(await errorOf(admin.explainGroup("missing")), /^GROUP_ID_NOT_FOUND: .*there is no group missing/)
  }))

test("groups of all coordinators are listed, also after one of them is lost", () =>
  inThreeNodes(async (t, admin) => {
    await admin.createTopics([{ name: "t", partitions: 1 }])
    const names = Array.from({ length: 8 }, (_, index) => `g${index}`)
    for (const name of names)
      assert.equal(
        (await admin.alterGroupOffsets(name, [{ topic: "t", partition: 0, offset: 5n }]))[0]!.error,
        undefined,
      )
    const listed = await admin.listGroups()
    assert.deepEqual(
      listed.map(({ groupId }) => groupId),
      names,
    )
    assert.ok(new Set(listed.map(({ coordinator }) => coordinator)).size > 1)
    t.crash(3)
    const described = await admin.describeGroups(names)
    assert.deepEqual(
      described.map(({ groupId, error }) => error?.message ?? groupId),
      names,
    )
    for (const name of names) assert.equal((await admin.listGroupOffsets(name))[0]!.offset, 5n)
  }))
