import assert from "node:assert/strict"
import { test } from "node:test"
import { Errors } from "../../../../core/protocol/errors.js"
import type { RequestInputOf } from "../../../../core/protocol/message.js"
import type { consumerGroupHeartbeat } from "../../../../core/protocol/messages/consumer-group-heartbeat.js"
import { ConsumerTest, errorName, groupId, rebalanceTimeoutMs, topicIdOf } from "./fixtures/consumer-test.js"
import { subscribedTopicsMax } from "./heartbeat-request.js"

type Input = Partial<RequestInputOf<typeof consumerGroupHeartbeat>>
const atOnce = { settings: { consumerAssignmentIntervalMs: () => 0 } }
const joining: Input = {
  memberEpoch: 0,
  rebalanceTimeoutMs,
  subscribedTopicNames: ["t"],
  topicPartitions: [],
}

const refusedRequests: readonly (readonly [string, Input, number?])[] = [
  ["the group id must not be blank", { ...joining, groupId: " " }],
  ["an instance id must not be blank", { ...joining, instanceId: "" }],
  ["a rack must not be blank", { ...joining, rackId: "" }],
  ["from version 1 on the member id must not be empty", { ...joining, memberId: "" }],
  ["a member that has joined must send its id in version 0 too", { memberId: "", memberEpoch: 1 }, 0],
  ["a member that leaves must send its id in version 0 too", { memberId: "", memberEpoch: -1 }, 0],
  ["a member that joins must send its rebalance timeout", { ...joining, rebalanceTimeoutMs: -1 }],
  ["a member that joins must send an empty list of partitions, not null", { ...joining, topicPartitions: null }],
  [
    "a member that joins must not report partitions",
    { ...joining, topicPartitions: [{ topicId: topicIdOf("t"), partitions: [0] }] },
  ],
  ["a member that joins must send its subscription", { ...joining, subscribedTopicNames: null }],
  ["only a static member can leave temporarily", { memberEpoch: -2 }],
  ["an epoch below -2 is invalid", { memberEpoch: -3 }],
]

test("heartbeat: required fields are checked", () => {
  for (const [rule, input, version] of refusedRequests) {
    const group = new ConsumerTest()
    const { answer } = group.send("a", input, "a asks", version)
    assert.equal(errorName(answer), "INVALID_REQUEST", rule)
    assert.ok(answer.errorMessage, rule)
    assert.equal(group.harness.groups.get(groupId), undefined)
  }
})

test("a subscription to more topics than the log can hold is refused before it is processed", () => {
  const group = new ConsumerTest()
  const names = (count: number) => Array.from({ length: count }, (_, index) => `n${index}`)
  const send = (count: number) =>
    errorName(group.send("a", { ...joining, subscribedTopicNames: names(count) }, "a asks").answer)
  assert.equal(send(subscribedTopicsMax + 1), "INVALID_REQUEST")
  assert.equal(send(subscribedTopicsMax), "NONE")
})

test("in version 0 the coordinator creates the member id if the request has none", () => {
  const group = new ConsumerTest()
  const { answer } = group.send("a", { ...joining, memberId: "" }, "a joins", 0)
  assert.equal(errorName(answer), "NONE")
  assert.ok(group.group.members.has(answer.memberId!))
})

test("an assignor that is not supported is refused", () => {
  const group = new ConsumerTest()
  assert.equal(group.join("a", { assignor: "magic" }), "UNSUPPORTED_ASSIGNOR")
  assert.equal(group.join("a", { assignor: "range" }), "NONE")
})

test("the group gets a new epoch if a member's wish changes its assignor, and only then", () => {
  const group = new ConsumerTest({ t: 4 }, { settings: { consumerAssignmentIntervalMs: () => 0 } })
  group.join("a")
  const epochs = [null, "uniform", "range"].map((serverAssignor) => {
    const memberEpoch = group.group.members.get("a")!.memberEpoch
    group.send("a", { memberEpoch, serverAssignor }, "a asks")
    return group.group.groupEpoch
  })
  assert.deepEqual(epochs, [epochs[0], epochs[0], epochs[0]! + 1])
})

test("the consumer protocol can be disabled", () => {
  const group = new ConsumerTest({ t: 1 }, { settings: { isConsumerProtocolEnabled: false } })
  assert.equal(group.join("a"), "UNSUPPORTED_VERSION")
})

test("a heartbeat for an unknown group or member is refused", () => {
  const group = new ConsumerTest()
  assert.equal(errorName(group.send("a", { memberEpoch: 3 }, "a asks").answer), "GROUP_ID_NOT_FOUND")
  assert.equal(errorName(group.send("a", { memberEpoch: -1 }, "a leaves").answer), "GROUP_ID_NOT_FOUND")
  group.join("b")
  assert.equal(errorName(group.send("a", { memberEpoch: 3 }, "a asks").answer), "UNKNOWN_MEMBER_ID")
  assert.equal(errorName(group.send("a", { memberEpoch: -1 }, "a leaves").answer), "UNKNOWN_MEMBER_ID")
})

test("a full group accepts no new members", () => {
  const group = new ConsumerTest({ t: 4 }, { settings: { consumerMaxSize: 2 } })
  assert.equal(group.join("a"), "NONE")
  assert.equal(group.join("b"), "NONE")
  assert.equal(group.join("c"), "GROUP_MAX_SIZE_REACHED")
  assert.equal(group.join("b"), "NONE", "a member may join again")
})

test("the first member receives all partitions at once", () => {
  const group = new ConsumerTest({ t: 3 })
  assert.equal(group.join("a"), "NONE")
  assert.equal(group.holds("a"), "t-0 t-1 t-2")
  assert.equal(group.client("a").epoch, 2)
  assert.equal(group.state, "Stable")
})

test("a partition is assigned to another member only after its owner has confirmed that it gave it up", () => {
  const group = new ConsumerTest({ t: 4 }, atOnce)
  group.join("a")
  group.join("b")
  assert.equal(group.holds("b"), "")
  assert.equal(group.beat("a"), "NONE")
  assert.equal(group.client("a").assigned.length, 2)
  assert.equal(group.client("a").epoch, 2)
  group.beat("b")
  assert.equal(group.holds("b"), "", "a has not confirmed yet that it gave up its partitions")
  group.lag("a")
  group.beat("b")
  assert.equal(group.holds("b"), "")
  group.beat("a")
  assert.equal(group.client("a").epoch, 3)
  group.beat("b")
  assert.equal(group.client("b").holds.size, 2)
  group.settle()
})

test("a heartbeat without changes writes nothing, and its response has no assignment", () => {
  const group = new ConsumerTest()
  group.join("a")
  group.beat("a")
  const written = group.harness.committedRecords().length
  for (let round = 0; round < 10; round++) {
    group.advance(5000)
    const { answer } = group.send("a", {}, "a sends a heartbeat")
    assert.equal(errorName(answer), "NONE")
    assert.equal(answer.assignment, null)
    assert.equal(answer.heartbeatIntervalMs, 5000)
  }
  assert.equal(group.harness.committedRecords().length, written)
})

test("the response to a heartbeat with all fields has the assignment, even if nothing has changed", () => {
  const group = new ConsumerTest({ t: 2 })
  group.join("a")
  group.beat("a")
  const written = group.harness.committedRecords().length
  const partitions = [{ topicId: topicIdOf("t"), partitions: [0, 1] }]
  const { answer } = group.send(
    "a",
    { rebalanceTimeoutMs, subscribedTopicNames: ["t", "t"], topicPartitions: partitions },
    "a sends a heartbeat in full",
  )
  assert.deepEqual(answer.assignment, { topicPartitions: partitions })
  assert.equal(group.harness.committedRecords().length, written)
})

test("a response is sent only after its records are committed", () => {
  const group = new ConsumerTest()
  group.harness.holdWrites()
  const asked = group.joinAsked("a")
  assert.ok(!asked.isAnswered)
  const second = group.send("a", { memberEpoch: 2 }, "a sends a heartbeat")
  assert.ok(!second.isAnswered)
  group.harness.completeWrites()
  assert.equal(errorName(asked.answer), "NONE")
  assert.equal(errorName(second.answer), "NONE")
})

test("a join whose records cannot be written has no effect", () => {
  const group = new ConsumerTest()
  group.harness.refuseNextWrite(Errors.RECORD_LIST_TOO_LARGE)
  assert.equal(group.join("a"), "UNKNOWN_SERVER_ERROR")
  assert.equal(group.harness.groups.get(groupId), undefined)
  group.advance(60_000)
  assert.equal(group.join("a"), "NONE")
})

test("epochs: a newer one is fenced; the previous one is accepted if the member reports only partitions that it was assigned", () => {
  const group = new ConsumerTest({ t: 4 }, atOnce)
  group.join("a")
  group.beat("a")
  group.losesNextAnswer = true
  group.beatInFull("a", ["t", "other"])
  assert.equal(group.member("a").memberEpoch, 3)
  assert.equal(group.client("a").epoch, 2)
  const owned = (partitions: number[]): Input => ({ topicPartitions: [{ topicId: topicIdOf("t"), partitions }] })
  const ask = (input: Input) => errorName(group.send("b", { memberId: "a", ...input }, "a asks").answer)
  assert.equal(ask({ memberEpoch: 4 }), "FENCED_MEMBER_EPOCH")
  assert.equal(ask({ memberEpoch: 2 }), "FENCED_MEMBER_EPOCH", "it does not report its partitions")
  assert.equal(
    ask({ memberEpoch: 2, ...owned([0, 7]) }),
    "FENCED_MEMBER_EPOCH",
    "it reports a partition that it was not assigned",
  )
  assert.equal(ask({ memberEpoch: 2, ...owned([0, 1]) }), "NONE")
  group.beatInFull("a", ["t"])
  assert.equal(ask({ memberEpoch: 2, ...owned([0]) }), "FENCED_MEMBER_EPOCH", "two epochs old")
  assert.equal(
    group.harness.notes.filter(({ event }) => event.type === "member-fenced").length,
    1,
    "reported only once",
  )
})

test("a member that joins again keeps its partitions and receives all of them", () => {
  const group = new ConsumerTest({ t: 2 })
  group.join("a")
  group.client("a").forgetAll()
  const written = group.harness.committedRecords().length
  assert.equal(group.join("a"), "NONE")
  assert.equal(group.holds("a"), "t-0 t-1")
  assert.equal(group.client("a").epoch, 2)
  assert.equal(group.harness.committedRecords().length, written)
})

test("a member that does not give up partitions in time is removed, and another member receives them", () => {
  const group = new ConsumerTest({ t: 4 }, atOnce)
  group.join("a", { rebalanceTimeoutMs: 10_000 })
  group.join("b")
  group.beat("a")
  for (let passed = 0; passed < 10_000; passed += 1000) {
    assert.equal(group.lag("a"), "NONE")
    group.beat("b")
    group.advance(1000)
  }
  assert.equal(group.lag("a"), "UNKNOWN_MEMBER_ID")
  group.beat("b")
  assert.equal(group.client("b").holds.size, 4)
  const missed = group.harness.notes.find(({ event }) => event.type === "member-missed-deadline")
  assert.equal(missed?.event.deadline, "revocation")
  assert.equal(missed?.event.lateByMs, 0)
})

test("the deadline for giving up partitions is not extended by heartbeats, and is set again after the coordinator moves", () => {
  const group = new ConsumerTest({ t: 4 }, atOnce)
  group.join("a", { rebalanceTimeoutMs: 10_000 })
  group.join("b")
  group.beat("a")
  group.harness.reload()
  group.advance(9999)
  assert.equal(group.lag("a"), "NONE")
  group.advance(1)
  assert.equal(group.lag("a"), "UNKNOWN_MEMBER_ID")
})

test("a member that sends no heartbeat during its session timeout is removed", () => {
  const group = new ConsumerTest({ t: 2 }, atOnce)
  group.join("a")
  group.join("b")
  group.settle()
  for (let passed = 0; passed < 44_000; passed += 4000) {
    group.advance(4000)
    group.beat("b")
  }
  assert.equal(group.group.members.size, 2)
  group.advance(2000)
  assert.equal(group.group.members.size, 1)
  group.beat("b")
  assert.equal(group.holds("b"), "t-0 t-1")
  assert.equal(group.beat("a"), "UNKNOWN_MEMBER_ID")
})

test("a commit does not extend the session", () => {
  const group = new ConsumerTest({ t: 2 }, atOnce)
  group.join("a")
  group.beat("a")
  const commit = {
    memberId: "a",
    groupInstanceId: null,
    generationIdOrMemberEpoch: group.client("a").epoch,
    version: 9,
  }
  group.advance(44_000)
  assert.equal(group.harness.protocol.consumer.checkCommit(group.group, commit), Errors.NONE)
  group.advance(1000)
  assert.equal(group.beat("a"), "UNKNOWN_MEMBER_ID")
})

test("a member that leaves is removed at once, and the last one leaves an empty group", () => {
  const group = new ConsumerTest({ t: 2 }, atOnce)
  group.join("a")
  group.join("b")
  group.settle()
  assert.equal(group.leave("a"), "NONE")
  group.advance(0)
  group.beat("b")
  assert.equal(group.holds("b"), "t-0 t-1")
  assert.equal(group.leave("b"), "NONE")
  assert.equal(group.state, "Empty")
  assert.equal(group.harness.timerKeys().length, 0)
  assert.equal(group.join("c"), "NONE")
  group.advance(1000)
  group.beat("c")
  assert.equal(group.holds("c"), "t-0 t-1")
})

test("when a subscription changes, the member loses partitions of the old topics and receives those of the new ones", () => {
  const group = new ConsumerTest({ t: 2, u: 2 }, atOnce)
  group.join("a", { topics: ["t"] })
  group.beat("a")
  group.beatInFull("a", ["u"])
  assert.deepEqual(group.client("a").assigned, [])
  assert.equal(group.holds("a"), "t-0 t-1", "the member receives its reduced assignment first")
  group.beat("a")
  assert.equal(group.holds("a"), "u-0 u-1")
})

test("topics that are no longer subscribed to are taken away even within the assignment interval", () => {
  const group = new ConsumerTest({ t: 2, u: 2 })
  group.join("a", { topics: ["t"] })
  group.beat("a")
  group.beatInFull("a", ["u"])
  assert.deepEqual(group.client("a").assigned, [])
  group.beat("a")
  assert.equal(group.holds("a"), "")
  group.advance(1000)
  group.beat("a")
  assert.equal(group.holds("a"), "u-0 u-1")
})

test("a target is computed at most once per interval, and does not need a heartbeat", () => {
  const group = new ConsumerTest({ t: 6 })
  group.join("a")
  assert.equal(group.group.assignmentEpoch, 2)
  for (const name of ["b", "c", "d"]) {
    group.advance(100)
    group.join(name)
    assert.equal(group.state, "Assigning")
    assert.equal(group.client(name).epoch, 2)
  }
  assert.equal(group.group.groupEpoch, 5)
  group.advance(699)
  assert.equal(group.group.assignmentEpoch, 2)
  group.advance(1)
  assert.equal(group.group.assignmentEpoch, 5)
  assert.equal(group.group.assignmentTimestampMs, group.harness.now().wallMs)
  group.settle()
  assert.deepEqual(["a", "b", "c", "d"].map((name) => group.client(name).holds.size).sort(), [1, 1, 2, 2])
})

test("a new coordinator computes a target that is still due", () => {
  const group = new ConsumerTest({ t: 2 })
  group.join("a")
  group.join("b")
  assert.equal(group.state, "Assigning")
  group.harness.reload()
  group.advance(1000)
  assert.equal(group.group.assignmentEpoch, 3)
  group.settle()
})

test("the target of a very large group is computed in a decision of its own, whose records may be split", () => {
  const group = new ConsumerTest({ t: 100_000 }, atOnce)
  group.join("a")
  assert.equal(group.client("a").holds.size, 100_000, "the first target is never delayed")
  group.join("b")
  assert.equal(group.state, "Assigning")
  assert.equal(group.client("b").epoch, 2)
  group.advance(0)
  assert.equal(group.state, "Reconciling")
  assert.equal(group.group.target("b").get(topicIdOf("t"))!.length, 50_000)
})

test("the group uses the assignor that most members prefer", () => {
  const group = new ConsumerTest({ t: 2, u: 2 }, atOnce)
  group.join("a", { topics: ["t", "u"], assignor: "range" })
  group.join("b", { topics: ["t", "u"], assignor: "range" })
  group.join("c", { topics: ["t", "u"], assignor: "uniform" })
  assert.equal(group.harness.protocol.consumer.describeConsumer(group.group).assignorName, "range")
  group.settle()
  assert.equal(group.holds("a"), "t-0 u-0")
  assert.equal(group.holds("b"), "t-1 u-1")
  assert.equal(group.holds("c"), "")
})

test("new partitions, new topics and deleted topics change the assignments of the members", () => {
  const group = new ConsumerTest({ t: 1 }, atOnce)
  group.join("a", { topics: ["t", "later"] })
  group.setTopics({ t: 2 })
  group.settle()
  assert.equal(group.holds("a"), "t-0 t-1")
  group.setTopics({ t: 2, later: 1, other: 5 })
  group.settle()
  assert.equal(group.holds("a"), "later-0 t-0 t-1")
  const epoch = group.group.groupEpoch
  group.setTopics({ t: 2, later: 1 })
  group.settle()
  assert.equal(group.group.groupEpoch, epoch, "no member subscribes to the topic")
  group.setTopics({ later: 1 })
  group.settle()
  assert.equal(group.holds("a"), "later-0")
})

test("metadata changes that happen while there is no coordinator are noticed later", () => {
  const group = new ConsumerTest({ t: 1 }, atOnce)
  group.join("a")
  group.beat("a")
  const epoch = group.group.groupEpoch
  group.harness.reload()
  assert.equal(group.group.groupEpoch, epoch)
  group.harness.image = new ConsumerTest({ t: 3 }).harness.image
  group.harness.reload()
  assert.equal(group.group.groupEpoch, epoch + 1)
  group.settle()
  assert.equal(group.holds("a"), "t-0 t-1 t-2")
})

test("a member may subscribe to no topics, or to topics that do not exist", () => {
  const group = new ConsumerTest({ t: 2 }, atOnce)
  assert.equal(group.join("a", { topics: [] }), "NONE")
  assert.equal(group.join("b", { topics: ["gone"] }), "NONE")
  assert.equal(group.join("c", { topics: ["t"] }), "NONE")
  group.settle()
  assert.equal(group.holds("c"), "t-0 t-1")
  assert.equal(group.holds("a") + group.holds("b"), "")
})

test("a subscription to very many topics that do not exist takes limited time", () => {
  const group = new ConsumerTest({ t: 1 }, atOnce)
  const topics = Array.from({ length: 100_000 }, (_, index) => `gone-${index}`)
  assert.equal(group.join("a", { topics: [...topics, "t"] }), "NONE")
  assert.equal(group.holds("a"), "t-0")
})
