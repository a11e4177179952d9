import assert from "node:assert/strict"
import { test } from "node:test"
import { type ErrorCode, Errors } from "../../../../core/protocol/errors.js"
import { errorName, imageOf, topicIdOf } from "../consumer/fixtures/consumer-test.js"
import type { GroupSettings } from "../contract.js"
import { GroupHarness } from "../fixtures/group-harness.js"
import type { AlterResponse, DeleteResponse } from "./administration.js"
import type { ShareHeartbeat, ShareHeartbeatResponse } from "./heartbeat-request.js"
import { ShareProtocol } from "./share-protocol.js"

/** Group "g", whose members remember the last response. */
class Workers {
  readonly harness: GroupHarness<ShareProtocol>
  readonly members = new Map<string, { epoch: number; partitions: string[] }>()

  constructor(settings: Partial<GroupSettings> = {}, topics: Record<string, number> = { t: 2 }) {
    const make = (...[context, groups]: Parameters<ConstructorParameters<typeof GroupHarness>[0]>) =>
      new ShareProtocol(context, groups, (groupId) => groupId === "with-offsets")
    this.harness = new GroupHarness(make, { image: imageOf(topics), settings })
  }

  get group() {
    return this.harness.protocol.find("g")
  }

  /** As "partition: state epoch, start offset". */
  get states(): string[] {
    const { states } = this.harness.shareStates
    return [...states].map(
      ([key, state]) => `${key.replace(/^g:|_+A/g, "")}: ${state.stateEpoch}, ${state.startOffset}`,
    )
  }

  /** The member does not receive the response. */
  ask(memberId: string, more: Partial<ShareHeartbeat> = {}): ShareHeartbeatResponse {
    const memberEpoch = this.members.get(memberId)?.epoch ?? 0
    const subscribedTopicNames = memberEpoch === 0 ? ["t"] : null
    const request = { groupId: "g", memberId, memberEpoch, rackId: null, subscribedTopicNames, ...more }
    const client = { clientId: "client", clientHost: "/127.0.0.1", version: 1 }
    return this.harness.ask<ShareHeartbeatResponse>(undefined, (respond, now) =>
      this.harness.protocol.heartbeats.decide(request, client, respond, now),
    ).answer
  }

  send(memberId: string, more: Partial<ShareHeartbeat> = {}): ShareHeartbeatResponse {
    const response = this.ask(memberId, more)
    if (response.errorCode !== Errors.NONE) return response
    const partitions = response.assignment?.topicPartitions.flatMap(({ topicId, partitions: indexes }) =>
      indexes.map((index) => `${topicId[0]}${index}`),
    )
    const epoch = response.memberEpoch
    if (epoch < 0) this.members.delete(memberId)
    else this.members.set(memberId, { epoch, partitions: partitions ?? this.members.get(memberId)!.partitions })
    return response
  }

  /** Lets the share coordinator answer. */
  async settle(): Promise<void> {
    await new Promise((resolve) => setImmediate(resolve))
    this.harness.advance(0)
  }

  /** Sends heartbeats until the members have their partitions. */
  async round(...ids: string[]): Promise<string[]> {
    for (let count = 0; count < 2; count++) {
      for (const id of ids) this.send(id)
      await this.settle()
    }
    return ids.map((id) => this.members.get(id)!.partitions.join())
  }

  /** An empty group with states. */
  async used(): Promise<this> {
    await this.round("a")
    this.send("a", { memberEpoch: -1 })
    return this
  }

  alter(startOffset: number) {
    const topics = [{ topicName: "t", partitions: [{ partitionIndex: 0, startOffset }] }]
    return this.harness.ask<AlterResponse>(undefined, (respond, now) =>
      this.harness.protocol.administration.alterOffsets({ groupId: "g", topics }, respond, now),
    )
  }

  deleteOffsets(...names: string[]) {
    const topics = names.map((topicName) => ({ topicName }))
    return this.harness.ask<DeleteResponse>(undefined, (respond, now) =>
      this.harness.protocol.administration.deleteOffsets({ groupId: "g", topics }, respond, now),
    )
  }

  deleteGroup() {
    return this.harness.ask<ErrorCode>(undefined, (respond) =>
      this.harness.protocol.administration.deleteGroup(this.group!, respond),
    )
  }
}

test("partitions are assigned only when they have a state, and the member is asked to return soon", async () => {
  const w = new Workers({ shareAssignmentIntervalMs: () => 1000 })
  const first = w.send("a")
  assert.deepEqual([first.memberEpoch, first.assignment, first.heartbeatIntervalMs], [2, { topicPartitions: [] }, 20])
  await w.settle()
  assert.deepEqual(w.states, ["t:0: 2, -1", "t:1: 2, -1"])
  assert.equal(w.send("a").heartbeatIntervalMs, 5000)
  assert.deepEqual(w.members.get("a"), { epoch: 3, partitions: ["t0", "t1"] })
  w.harness.advance(400)
  assert.equal(w.send("b").heartbeatIntervalMs, 600)
  assert.deepEqual(w.members.get("b"), { epoch: 3, partitions: [] })
  w.harness.advance(600)
  assert.deepEqual(await w.round("b", "a"), ["t1", "t0"])
})

test("no state is created before the record that announces it is committed", async () => {
  const w = new Workers()
  w.harness.holdWrites()
  assert.throws(() => w.ask("a"), /has not been answered/)
  await w.settle()
  w.harness.failWrites(Errors.NOT_COORDINATOR)
  await w.settle()
  assert.deepEqual([w.states, w.group], [[], undefined])
})

test("a heartbeat that changes nothing writes nothing and has no assignment", async () => {
  const w = new Workers({}, { t: 1 })
  assert.deepEqual(await w.round("a", "b", "c"), ["t0", "t0", "t0"])
  const count = w.harness.committedRecords().length
  w.harness.reload()
  for (const id of ["a", "b", "c", "a"]) assert.equal(w.send(id).assignment, null)
  assert.equal(w.harness.committedRecords().length, count)
})

test("a member that has missed a response receives it again, and older epochs are fenced", async () => {
  const w = new Workers()
  await w.round("a")
  w.send("b")
  const lost = w.ask("a")
  assert.deepEqual(w.send("a"), lost)
  for (const memberEpoch of [2, 9]) assert.equal(errorName(w.ask("a", { memberEpoch })), "FENCED_MEMBER_EPOCH")
  assert.equal(errorName(w.ask("c", { memberEpoch: 4 })), "UNKNOWN_MEMBER_ID")
})

test("a silent member is removed, also after a refused write and by a new coordinator", async () => {
  const w = new Workers()
  await w.round("a", "b")
  w.harness.reload()
  w.harness.advance(44_000)
  w.send("a")
  w.harness.refuseNextWrite(Errors.COORDINATOR_NOT_AVAILABLE)
  w.harness.advance(1000)
  assert.equal(w.group!.members.size, 2)
  w.harness.advance(30_000)
  w.send("a")
  w.harness.advance(15_000)
  assert.deepEqual(await w.round("a"), ["t0,t1"])
  w.harness.advance(45_000)
  assert.deepEqual([w.group!.state(), w.harness.timerKeys()], ["Empty", []])
})

test("a full group and the id of another group are refused", async () => {
  const w = new Workers({ shareMaxSize: 1 })
  await w.round("a")
  assert.equal(errorName(w.ask("b")), "GROUP_MAX_SIZE_REACHED")
  assert.equal(errorName(w.ask("a", { memberEpoch: 0, subscribedTopicNames: ["t"] })), "NONE")
  w.harness.groups.put({ groupId: "other", kind: "consumer" })
  for (const groupId of ["other", "with-offsets"])
    assert.equal(w.ask("b", { groupId }).errorMessage, `Group ${groupId} is not a share group.`)
})

test("new topics and partitions receive a state, existing states remain, and deleted topics are forgotten", async () => {
  const w = new Workers({}, { t: 1 })
  w.send("a", { subscribedTopicNames: ["u", "t"] })
  assert.deepEqual(await w.round("a"), ["t0"])
  w.harness.image = imageOf({ t: 2, u: 1 })
  assert.deepEqual(await w.round("a"), ["t0,t1,u0"])
  assert.deepEqual(w.states, ["t:0: 2, -1", "t:1: 4, 0", "u:0: 4, -1"])
  w.send("a", { subscribedTopicNames: ["u"] })
  assert.deepEqual(await w.round("a"), ["u0"])
  w.harness.image = imageOf({ t: 2 })
  w.harness.reload()
  assert.deepEqual([...w.group!.partitions.initialized.keys()], [topicIdOf("t")])
  assert.deepEqual(await w.round("a"), [""])
})

test("an initialization that has failed or was interrupted is repeated, with growing pauses", async () => {
  const w = new Workers()
  w.harness.shareStates.fails = ({ partition }) => (partition === 1 ? Errors.COORDINATOR_NOT_AVAILABLE : undefined)
  assert.deepEqual(await w.round("a"), [""])
  w.harness.advance(4000)
  assert.equal(w.send("a").heartbeatIntervalMs, 2000)
  w.harness.reload()
  w.harness.shareStates.fails = () => undefined
  assert.deepEqual(await w.round("a"), ["t0,t1"])
  assert.equal(w.group!.partitions.initializing.size, 0)
})

test("only an added partition begins at offset 0, also if its initialization is repeated", async () => {
  const w = new Workers()
  for (const count of [2, 4]) {
    w.harness.image = imageOf({ t: count })
    w.harness.shareStates.fails = (key) => (key.partition === count - 1 ? Errors.COORDINATOR_NOT_AVAILABLE : undefined)
    await w.round("a")
    w.harness.shareStates.fails = () => undefined
    await w.round("a")
  }
  assert.deepEqual(
    w.states.map((state) => state.split(", ")[1]),
    ["-1", "-1", "0", "0"],
  )
})

test("a state that an earlier group with the same id has left behind is replaced", async () => {
  const w = new Workers({}, { t: 1 })
  await w.harness.shareStates.initialize({ groupId: "g", topicId: topicIdOf("t"), partition: 0 }, 50, 7)
  await w.round("a")
  assert.deepEqual([await w.round("a"), w.states], [["t0"], ["t:0: 51, -1"]])
})

test("each reset has a higher state epoch, creates a missing group, and is kept when members join", async () => {
  const w = new Workers()
  for (const offset of [5, 3]) {
    const asked = w.alter(offset)
    assert.equal(errorName(w.ask("a")), "COORDINATOR_LOAD_IN_PROGRESS")
    assert.equal(errorName(w.alter(9).answer), "COORDINATOR_LOAD_IN_PROGRESS")
    await w.settle()
    assert.equal(errorName(asked.answer.responses[0]!.partitions[0]!), "NONE")
  }
  await w.round("a")
  assert.deepEqual(w.states, ["t:0: 3, 3", "t:1: 4, -1"])
  for (const asked of [w.alter(0), w.deleteOffsets("t")]) assert.equal(errorName(asked.answer), "NON_EMPTY_GROUP")
  assert.equal(w.deleteGroup().answer, Errors.NON_EMPTY_GROUP)
})

test("a partition that the first reset has left out is no added partition, also after a failed attempt", async () => {
  const w = new Workers()
  w.harness.shareStates.fails = ({ partition }) => (partition === 1 ? Errors.COORDINATOR_NOT_AVAILABLE : undefined)
  for (const expected of ["COORDINATOR_NOT_AVAILABLE", "NONE"]) {
    const asked = w.alter(5)
    await w.settle()
    assert.deepEqual(asked.answer.responses[0]!.partitions.map(errorName), [expected])
    w.harness.shareStates.fails = () => undefined
  }
  assert.deepEqual([...w.group!.partitions.initialized.values()], [[0]])
  w.harness.image = imageOf({ t: 3 })
  w.harness.reload()
  await w.round("a")
  assert.deepEqual(
    w.states.map((state) => state.split(", ")[1]),
    ["5", "-1", "0"],
  )
})

test("a reset reports the error of the share coordinator, and the end of the coordinator's leadership", async () => {
  const w = await new Workers().used()
  w.harness.shareStates.fails = () => Errors.COORDINATOR_NOT_AVAILABLE
  const failed = w.alter(5)
  await w.settle()
  assert.equal(errorName(failed.answer.responses[0]!.partitions[0]!), "COORDINATOR_NOT_AVAILABLE")
  const interrupted = w.alter(5)
  w.harness.reload()
  await w.settle()
  assert.equal(errorName(interrupted.answer), "NOT_COORDINATOR")
})

test("deleted offsets have no state, and the next member starts again", async () => {
  const w = await new Workers({}, { t: 1, u: 1 }).used()
  const asked = w.deleteOffsets("t", "u", "v")
  await w.settle()
  assert.deepEqual(asked.answer.responses.map(errorName), [
    "NONE",
    "UNKNOWN_TOPIC_OR_PARTITION",
    "UNKNOWN_TOPIC_OR_PARTITION",
  ])
  assert.deepEqual([w.states, w.group!.partitions.deleting], [[], []])
  assert.deepEqual([await w.round("a"), w.states], [["t0"], ["t:0: 5, -1"]])
})

test("a group remains until all its states are deleted, and then no record of it remains", async () => {
  const w = await new Workers().used()
  w.harness.shareStates.fails = ({ partition }) => (partition === 1 ? Errors.COORDINATOR_NOT_AVAILABLE : undefined)
  const failed = w.deleteGroup()
  await w.settle()
  assert.deepEqual([failed.answer, w.states], [Errors.COORDINATOR_NOT_AVAILABLE, ["t:1: 2, -1"]])
  w.harness.reload()
  w.harness.shareStates.fails = () => undefined
  const repeated = w.deleteGroup()
  await w.settle()
  assert.deepEqual([repeated.answer, w.states, w.group], [Errors.NONE, [], undefined])
  const newest = new Map(
    w.harness.committedRecords().map(({ type, key, value }) => [JSON.stringify([type, key]), value]),
  )
  assert.deepEqual(new Set(newest.values()), new Set([null]))
})
