import assert from "node:assert/strict"
import { test } from "node:test"
import { zeroUuid } from "../../../core/base/ids.js"
import { regexRefreshMinIntervalMs } from "../../coordinator/group/consumer/regular-expressions.js"
import { internalTopic, join, topologyOf } from "../../coordinator/group/streams/fixtures/requests.js"
import type { WireClient } from "../../../core/net/wire-client.js"
import { type BrokerWorld, inBrokerWorld } from "../../../programs/node/fixtures/broker-world.js"
import { auditLines, connectAs, inSecuredWorld, plain } from "../../../programs/node/fixtures/secured-world.js"
import { Errors } from "../../../core/protocol/errors.js"
import type { Api } from "../../../core/protocol/message.js"
import { addRaftVoter } from "../../../core/protocol/messages/add-raft-voter.js"
import { consumerGroupHeartbeat } from "../../../core/protocol/messages/consumer-group-heartbeat.js"
import { createAcls } from "../../../core/protocol/messages/create-acls.js"
import { createTopics } from "../../../core/protocol/messages/create-topics.js"
import { deleteAcls } from "../../../core/protocol/messages/delete-acls.js"
import { describeAcls } from "../../../core/protocol/messages/describe-acls.js"
import { explainGroup } from "../../../core/protocol/messages/explain-group.js"
import { fetch } from "../../../core/protocol/messages/fetch.js"
import { findCoordinator } from "../../../core/protocol/messages/find-coordinator.js"
import { joinGroup } from "../../../core/protocol/messages/join-group.js"
import { metadata } from "../../../core/protocol/messages/metadata.js"
import { offsetCommit } from "../../../core/protocol/messages/offset-commit.js"
import { removeRaftVoter } from "../../../core/protocol/messages/remove-raft-voter.js"
import { shareGroupDescribe } from "../../../core/protocol/messages/share-group-describe.js"
import { shareGroupHeartbeat } from "../../../core/protocol/messages/share-group-heartbeat.js"
import {
  alterShareGroupOffsets,
  deleteShareGroupOffsets,
  describeShareGroupOffsets,
} from "../../../core/protocol/messages/share-group-offsets.js"
import { streamsGroupDescribe } from "../../../core/protocol/messages/streams-group-describe.js"
import { streamsGroupHeartbeat } from "../../../core/protocol/messages/streams-group-heartbeat.js"
import { aclOf, everyAcl } from "./fixtures/acl-text.js"
import { errorCodesIn, sampleRequest } from "./fixtures/sample-requests.js"

const resources = { topic: "t", topicId: zeroUuid, group: "g", transactionalId: "x" }
const refused = Errors.TOPIC_AUTHORIZATION_FAILED

const ask = <A extends Api>(client: WireClient, api: A, values = {}, version = api.maxVersion) =>
  client.send(api, version, sampleRequest(api, version, resources, values))

/** Adds ACLs of bob, and returns a new connection of this user. */
async function bobWith(t: BrokerWorld, ...texts: string[]): Promise<WireClient> {
  const response = await t.client.send(createAcls, 3, { creations: texts.map((text) => aclOf("bob", text)) })
  assert.deepEqual(
    errorCodesIn(response),
    texts.map(() => 0),
  )
  return connectAs(t, plain("bob"))
}

async function loadGroups(t: BrokerWorld, client: WireClient): Promise<void> {
  await ask(client, findCoordinator)
  await t.passTime(1000)
}

test("a refused record is not stored, and the audit log names the missing permission", () =>
  inSecuredWorld(async (t) => {
    await t.createTopic()
    const client = await bobWith(t, "allow read topic t")
    assert.equal((await t.produce("refused", { client })).errorCode, refused)
    await bobWith(t, "allow write topic t")
    await t.produce("allowed", { client })
    assert.deepEqual(await t.readAll(), ["allowed"])
    const lines = await auditLines(t, "refusals")
    assert.deepEqual(
      lines.map((line) => [line.principal, line.api, line.operation, line.resourceName]),
      [["User:bob", "Produce", "write", "t"]],
    )
  }))

test("an allowed change of the voters that fails returns its error, and is not in the audit log", () =>
  inSecuredWorld(async (t) => {
    const bob = await bobWith(t, "allow alter cluster")
    for (const api of [addRaftVoter, removeRaftVoter])
      assert.deepEqual(errorCodesIn(await ask(bob, api)), [Errors.INCONSISTENT_CLUSTER_ID])
    assert.deepEqual(
      (await auditLines(t, "changes")).map(({ api }) => api),
      ["CreateAcls"],
    )
  }))

test("an idle fetch session reports a lost permission, and other principals can neither use nor end it", () =>
  inSecuredWorld(async (t) => {
    await t.createTopic()
    const bob = await bobWith(t, "allow read topic t")
    const { sessionId } = await ask(bob, fetch, { sessionEpoch: 0 }, 12)
    const next = async (client: WireClient, sessionEpoch: number) =>
      errorCodesIn(await ask(client, fetch, { sessionId, sessionEpoch, topics: [] }, 12))
    assert.deepEqual(await next(t.client, 1), [Errors.FETCH_SESSION_ID_NOT_FOUND])
    await next(t.client, -1)
    assert.deepEqual(await next(bob, 1), [0])
    await t.client.send(deleteAcls, 3, { filters: [everyAcl] })
    assert.deepEqual(await next(bob, 2), [0, refused])
  }))

test("a waiting fetch gets no records that arrive after its permission has ended", () =>
  inSecuredWorld(async (t) => {
    await t.createTopic()
    const waiting = t.fetch(0, { client: await bobWith(t, "allow read topic t"), maxWaitMs: 10_000 })
    await t.passTime(100)
    await bobWith(t, "deny read topic t")
    await t.produce("late")
    const { errorCode, values } = await waiting
    assert.deepEqual([errorCode, values], [refused, []])
  }))

test("a consumer cannot fetch as a replica", () =>
  inSecuredWorld(async (t) => {
    const topicId = await t.createTopic()
    const bob = await bobWith(t, "allow all topic t")
    for (const version of [12, 17])
      assert.deepEqual(errorCodesIn(await ask(bob, fetch, { replicaId: 1, topicId }, version)), [0, refused])
  }))

test("a topic is created automatically only if the client may create it from its address", () =>
  inSecuredWorld(async (t) => {
    const bob = await bobWith(t, "allow describe topic *", `allow create topic mine ${t.clients.address}`)
    const { topics } = await ask(bob, metadata, { topics: [{ name: "other" }, { name: "mine" }] })
    assert.deepEqual(
      topics.map(({ errorCode }) => errorCode),
      [refused, 0],
    )
    assert.deepEqual(
      (await t.metadata(null)).topics.map(({ name }) => name),
      ["mine"],
    )
  }))

test("the topics of one request are refused separately, and a collision does not name a hidden topic", () =>
  inSecuredWorld(async (t) => {
    await t.createTopic("a.b")
    const bob = await bobWith(t, "allow create topic a_*")
    const topics = ["b", "a_b", "a_c"].map((name) => ({ name, numPartitions: 1, replicationFactor: 1 }))
    assert.deepEqual(
      (await ask(bob, createTopics, { topics })).topics.map(({ errorMessage }) => errorMessage),
      ["Authorization failed.", "Topic 'a_b' collides with an existing topic.", null],
    )
  }))

test("a regular expression matches only topics that the member may describe, also after a restart and a new ACL", () =>
  inSecuredWorld(async (t) => {
    const [first, second] = [await t.createTopic("t1"), await t.createTopic("t2"), await t.createTopic("t3")]
    let bob = await bobWith(t, "allow read group g", "allow read topic t1")
    await loadGroups(t, bob)
    let memberEpoch = 0
    const assigned = async () => {
      const response = await ask(bob, consumerGroupHeartbeat, {
        memberEpoch,
        rebalanceTimeoutMs: 60_000,
        subscribedTopicNames: [],
        subscribedTopicRegex: "t.*",
        topicPartitions: [],
      })
      memberEpoch = response.memberEpoch
      await t.passTime(regexRefreshMinIntervalMs + 2000)
      return new Set(response.assignment!.topicPartitions.map(({ topicId }) => topicId))
    }
    assert.deepEqual(await assigned(), new Set([first]))
    await t.restart()
    await t.passTime(2000)
    t.client = await connectAs(t, plain("admin"))
    bob = await connectAs(t, plain("bob"))
    assert.deepEqual(await assigned(), new Set([first]))
    await bobWith(t, "allow describe topic t2")
    await assigned()
    assert.deepEqual(await assigned(), new Set([first, second]))
  }))

test("ExplainGroup has no hidden topic in offsets, assignments or events", () =>
  inSecuredWorld(async (t) => {
    await loadGroups(t, t.client)
    for (const name of ["t", "hidden-1", "hidden-deleted"]) {
      await t.createTopic(name)
      await ask(t.client, offsetCommit, { name, memberId: "", generationIdOrMemberEpoch: -1 }, 8)
    }
    await t.deleteTopic("hidden-deleted")
    await ask(t.client, joinGroup, {
      memberId: "",
      groupInstanceId: "i",
      rebalanceTimeoutMs: 1000,
      reason: "hidden-reason",
    })
    await ask(t.client, consumerGroupHeartbeat, {
      groupId: "g2",
      memberEpoch: 0,
      rebalanceTimeoutMs: 60_000,
      subscribedTopicRegex: "hidden-.",
      topicPartitions: [],
    })
    await t.createTopic("hidden-2")
    await t.passTime(regexRefreshMinIntervalMs + 2000)
    const explained = async (client: WireClient) =>
      JSON.stringify([await ask(client, explainGroup), await ask(client, explainGroup, { groupId: "g2" })])
    const whole = await explained(t.client)
    for (const text of ["hidden-1", "hidden-deleted", "hidden-reason", "hidden-."])
      assert.ok(whole.includes(text), text)
    const visible = await explained(await bobWith(t, "allow describe group *", "allow describe topic t"))
    assert.match(visible, /"name":"t"/)
    assert.doesNotMatch(visible, /hidden/)
  }))

test("requests at the same time store each ACL once, and ACLs survive a power cut", () =>
  inSecuredWorld(async (t) => {
    const creations = Array.from({ length: 900 }, (_, n) => aclOf("bob", `allow read topic t${Math.floor(n / 2)}`))
    const clients = [t.client, await connectAs(t, plain("admin"))]
    await Promise.all(clients.map((client) => client.send(createAcls, 3, { creations })))
    await t.loseUnsynced()
    const admin = await connectAs(t, plain("admin"))
    const { filterResults } = await admin.send(deleteAcls, 3, {
      filters: [everyAcl, { ...everyAcl, resourceNameFilter: "t7" }, { ...everyAcl, operation: 99 }],
    })
    assert.deepEqual(
      filterResults.map(({ errorCode, matchingAcls }) => [errorCode, matchingAcls.length]),
      [
        [0, 450],
        [0, 1],
        [Errors.INVALID_REQUEST, 0],
      ],
    )
    assert.deepEqual((await admin.send(describeAcls, 3, everyAcl)).resources, [])
  }))

test("a broker without security settings has no ACLs", () =>
  inBrokerWorld(async (t) => {
    for (const api of [createAcls, deleteAcls, describeAcls])
      assert.deepEqual(errorCodesIn(await ask(t.client, api)), [Errors.SECURITY_DISABLED])
  }))

test("a stream application needs Describe for all its topics, and Create for the internal ones", () =>
  inSecuredWorld(async (t) => {
    await t.createTopic()
    const bob = await bobWith(t, "allow read group g", "allow describe topic t")
    await loadGroups(t, bob)
    const changelog = internalTopic("c", { "cleanup.policy": "wrong" })
    const topology = topologyOf({ sourceTopics: ["t"], stateChangelogTopics: [changelog, internalTopic("d")] })
    const joined = async () => {
      await t.passTime(1000)
      const { errorCode, status } = await bob.send(streamsGroupHeartbeat, 0, join("g", "m", topology))
      return status?.find(({ statusCode }) => statusCode === 3)?.statusDetail ?? errorCode
    }
    assert.equal(await joined(), refused)
    await bobWith(t, "allow describe topic c", "allow describe topic d")
    assert.equal(await joined(), "Internal topics are missing: c, d; Unauthorized to CREATE on topics c, d.")
    await bobWith(t, "allow create topic c", "allow create topic d")
    assert.equal(await joined(), "Internal topics are missing: c, d")
    assert.match(String(await joined()), /^Internal topics are missing: c; Creation failed: c \(.*cleanup\.policy/)
    await bobWith(t, "deny describe topic d")
    const { groups } = await bob.send(streamsGroupDescribe, 0, { groupIds: ["g"], includeAuthorizedOperations: false })
    assert.deepEqual([groups[0]!.errorCode, groups[0]!.topology], [refused, null])
  }))

test("a share group shows and changes only the topics that the sender may use", () =>
  inSecuredWorld(async (t) => {
    await t.createTopic()
    const bob = await bobWith(t, "allow all group g")
    await loadGroups(t, bob)
    const codes = async (api: Api, values = {}, client = bob) => errorCodesIn(await ask(client, api, values))
    assert.deepEqual(await codes(alterShareGroupOffsets, {}, t.client), [0, 0])
    assert.deepEqual(await codes(shareGroupHeartbeat, { memberEpoch: 0, subscribedTopicNames: ["t"] }), [refused])
    assert.deepEqual(await codes(describeShareGroupOffsets), [refused, 0])
    assert.deepEqual((await ask(bob, describeShareGroupOffsets, { topics: null })).groups[0]!.topics, [])
    await bobWith(t, "allow describe topic t")
    assert.deepEqual(await codes(describeShareGroupOffsets), [0, 0])
    for (const api of [alterShareGroupOffsets, deleteShareGroupOffsets])
      assert.deepEqual(await codes(api), [0, refused])
    assert.deepEqual(await codes(shareGroupHeartbeat, { memberEpoch: 0, subscribedTopicNames: ["t"] }), [0])
    assert.deepEqual(await codes(shareGroupDescribe), [0])
    await bobWith(t, "deny describe topic t")
    assert.deepEqual(await codes(shareGroupDescribe), [refused])
  }))
