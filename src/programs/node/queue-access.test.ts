import assert from "node:assert/strict"
import { test } from "node:test"
import { acknowledgeTypes } from "../../broker/share/delivery-window.js"
import { kafkaLetterSettings } from "../../core/config/kafka-letters.js"
import type { WireClient } from "../../core/net/wire-client.js"
import { Errors } from "../../core/protocol/errors.js"
import { createAcls } from "../../core/protocol/messages/create-acls.js"
import { findCoordinator } from "../../core/protocol/messages/find-coordinator.js"
import { defineQueue } from "../../core/protocol/messages/queue-definitions.js"
import { Operation, type OperationName, PatternType, Permission, ResourceType } from "../../core/security/acl.js"
import type { BrokerWorld } from "./fixtures/broker-world.js"
import { connectAs, inSecuredWorld, plain } from "./fixtures/secured-world.js"
import { range, ShareMember } from "./fixtures/share-member.js"
import { Queue } from "./fixtures/share-rule.js"

const groupResource = 32
const settings = {
  "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
  "log.retention.check.interval.ms": "1000",
  "ottla.queue.retention.extra.ms": "3000",
  "offsets.topic.num.partitions": "1",
  "share.coordinator.state.topic.num.partitions": "1",
}

async function allowBob(t: BrokerWorld, operation: OperationName, type: "topic" | "group", resourceName: string) {
  const acl = {
    principal: "User:bob",
    host: "*",
    operation: Operation[operation],
    permissionType: Permission.allow,
    resourceType: ResourceType[type],
    resourcePatternType: PatternType.literal,
    resourceName,
  }
  await t.client.send(createAcls, 3, { creations: [acl] })
}

async function define(client: WireClient, names: string[], deadLetterTopic: string, groupId = "g"): Promise<number> {
  const topics = names.map((name) => ({ name, fromStart: true }))
  const request = defineQueue.request.create({ groupId, topics, deadLetterTopic })
  return (await client.send(defineQueue, 0, request)).errorCode
}

test("the broker copies a job only as the worker of its topic could, and no queue keeps it for ever", () =>
  inSecuredWorld(async (t) => {
    const sources = ["admins", "bobs", "read-only"]
    for (const name of sources) await t.createTopic(name, 1, { "retention.ms": "1000" })
    for (const name of ["admins-letters", "bobs-letters"]) await t.createTopic(name)
    await t.client.send(findCoordinator, 4, { key: "", keyType: 0, coordinatorKeys: ["g"] })
    await t.passTime(1000)
    const bob = await connectAs(t, plain("bob"))
    assert.equal(await define(bob, ["bobs"], ""), Errors.GROUP_AUTHORIZATION_FAILED)
    await allowBob(t, "read", "group", "g")
    assert.equal(await define(bob, ["bobs"], ""), Errors.TOPIC_AUTHORIZATION_FAILED)
    for (const name of ["bobs", "read-only"]) await allowBob(t, "read", "topic", name)
    await allowBob(t, "write", "topic", "bobs-letters")

    assert.equal(await define(t.client, ["admins"], "admins-letters"), Errors.NONE)
    assert.equal(await define(bob, ["admins", "bobs"], "bobs-letters"), Errors.NONE)
    assert.equal(await define(bob, ["bobs", "read-only"], "admins-letters"), Errors.NONE)
    await t.alter(groupResource, "g", { "ottla.queue.dead.letter.topic": "bobs-letters" })
    await t.alter(groupResource, "g", { "ottla.queue.source.admins": "{}" })
    for (const topic of sources) await t.produce(topic, { topic })
    await t.passTime(8000)
    assert.deepEqual([await t.readAll("admins-letters"), await t.readAll("bobs-letters")], [["admins"], ["bobs"]])
    assert.equal((await t.offsetAt(-2, { topic: "read-only" })).offset, 1)
  }, settings))

test("a small request cannot make the definition of a queue large", () =>
  inSecuredWorld(async (t) => {
    await t.client.send(findCoordinator, 4, { key: "", keyType: 0, coordinatorKeys: ["g"] })
    await t.passTime(1000)
    const groupId = "g".repeat(30_000)
    const names = Array.from({ length: 200 }, (_, index) => `t${index}`)
    assert.equal(await define(t.client, names.slice(0, 100), "", groupId), Errors.NONE)
    assert.equal(await define(t.client, names.slice(100), "", groupId), Errors.POLICY_VIOLATION)
  }, settings))

test("no user needs a permission on the topic of Kafka's letters, or to create it", () =>
  inSecuredWorld(
    async (t) => {
      const q = new Queue(t)
      q.topicId = await t.createTopic("t")
      await t.alter(groupResource, "g", { "share.auto.offset.reset": "earliest", [kafkaLetterSettings.topic]: "dlq.t" })
      await q.initialize(1, -1)
      await q.produce(1)
      await allowBob(t, "read", "group", "g")
      await allowBob(t, "read", "topic", "t")
      const member = new ShareMember(await connectAs(t, plain("bob")), "g", "m", q.topicId)
      assert.equal(await member.take(1), "0:1")
      await member.acknowledge(range(0, 0, acknowledgeTypes.reject))
      await t.passTime(1000)
      assert.equal((await t.offsetAt(-1, { topic: "dlq.t" })).offset, 1)
    },
    { ...settings, [kafkaLetterSettings.createsTopics]: "true" },
  ))
