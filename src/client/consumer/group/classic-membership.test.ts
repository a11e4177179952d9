import assert from "node:assert/strict"
import { test } from "node:test"
import { classicAssignorNamed } from "../../../core/assignment/classic-assignors.js"
import { type ErrorName, Errors } from "../../../core/protocol/errors.js"
import type { Api, RequestInputOf } from "../../../core/protocol/message.js"
import type { joinGroup } from "../../../core/protocol/messages/join-group.js"
import { ClassicMembership, type ClassicMembershipOptions } from "./classic-membership.js"
import { readMember, writeAssignments } from "./classic-payloads.js"
import { builtIn } from "./group-assignor.js"
import type { Outgoing } from "./membership.js"

/** One member. The test is its coordinator. */
class MemberTest {
  readonly membership: ClassicMembership
  nowMs = 0
  #out: Outgoing | undefined

  constructor(
    readonly assignor: string,
    options: Partial<ClassicMembershipOptions> = {},
  ) {
    this.membership = new ClassicMembership({
      groupId: "g",
      topics: ["t"],
      instanceId: null,
      rackId: "",
      sessionTimeoutMs: 10_000,
      heartbeatIntervalMs: 3_000,
      rebalanceTimeoutMs: 60_000,
      requestTimeoutMs: 30_000,
      retryBackoffMs: 100,
      assignors: [builtIn(classicAssignorNamed(assignor)!)],
      ...options,
    })
  }

  /** The next request of the member. */
  sends<A extends Api>(name: string): RequestInputOf<A> {
    const next = this.membership.next(this.nowMs)
    assert.ok(typeof next !== "number", `nothing is sent before ${next}`)
    assert.equal(next.api.name, name)
    this.#out = next
    return next.request as RequestInputOf<A>
  }

  waitsUntil(ms: number): void {
    assert.equal(this.membership.next(this.nowMs), ms)
  }

  answer(error: ErrorName, fields: object = {}): void {
    const { api, answered } = this.#out!
    answered({ ...api.response.create({}), errorCode: Errors[error], ...fields } as never, this.nowMs)
  }

  /** The next change of partitions, such as "revoke 0 1". It is completed immediately. */
  does(): string | undefined {
    const work = this.membership.work()
    if (work === undefined) return undefined
    this.membership.done()
    const isLost = work.type === "revoke" && work.isLost
    const what = "partitions" in work ? work.partitions.map(({ partition }) => partition) : []
    return [isLost ? "lose" : work.type, ...what].join(" ")
  }

  /** Joins as a follower and receives these partitions. */
  join(generationId: number, partitions: readonly number[]): void {
    this.sends("JoinGroup")
    this.answer("NONE", { memberId: "m", generationId, leader: "other", protocolName: this.assignor, members: [] })
    this.sends("SyncGroup")
    const given = new Map(partitions.length === 0 ? [] : [["t", partitions] as const])
    this.answer("NONE", { assignment: writeAssignments(new Map([["m", given]]))[0]!.assignment })
  }

  beat(error: ErrorName): void {
    this.nowMs += 3_000
    this.sends("Heartbeat")
    this.answer(error)
  }
}

test("KIP-394: a member that receives an id joins again with it immediately", () => {
  const t = new MemberTest("range")
  assert.equal(t.sends<typeof joinGroup>("JoinGroup").memberId, "")
  t.answer("MEMBER_ID_REQUIRED", { memberId: "m" })
  assert.equal(t.sends<typeof joinGroup>("JoinGroup").memberId, "m")
})

test("the leader requests the partition counts of all topics and computes the assignment", async () => {
  const t = new MemberTest("range")
  const { protocols } = t.sends<typeof joinGroup>("JoinGroup")
  const metadata = protocols![0]!.metadata
  t.answer("NONE", {
    memberId: "m",
    generationId: 1,
    leader: "m",
    protocolName: "range",
    members: ["m", "n"].map((memberId) => ({ memberId, groupInstanceId: null, metadata })),
  })
  const work = t.membership.work()
  assert.ok(work?.type === "lead")
  assert.deepEqual(work.topics, ["t"])
  const counts = new Map([["t", 4]])
  const assignments = await work.assignor.assign({ members: work.members, topics: ["t"], partitionCounts: counts })
  t.membership.done({ counts, assignments })
  const request = t.sends("SyncGroup") as { assignments: { memberId: string }[] }
  assert.deepEqual(
    request.assignments.map(({ memberId }) => memberId),
    ["m", "n"],
  )
})

test("heartbeats are frequent for one interval after a rebalance, so that a member that then leaves is noticed soon", () => {
  const t = new MemberTest("range")
  t.join(1, [0])
  assert.equal(t.does(), "assign 0")
  t.waitsUntil(300)
  t.beat("NONE")
  t.waitsUntil(3_300)
  t.beat("NONE")
  t.waitsUntil(9_000)
})

test("a member with an eager assignor gives up all partitions before it joins again", () => {
  const t = new MemberTest("range")
  t.join(1, [0, 1])
  assert.equal(t.does(), "assign 0 1")
  t.beat("REBALANCE_IN_PROGRESS")
  assert.equal(t.does(), "revoke 0 1")
  t.join(2, [1])
  assert.equal(t.does(), "assign 1")
})

test("KIP-429: a member with a cooperative assignor gives up only partitions that it did not get again, and joins once more", () => {
  const t = new MemberTest("cooperative-sticky")
  t.join(1, [0, 1])
  assert.equal(t.does(), "assign 0 1")
  t.beat("REBALANCE_IN_PROGRESS")
  assert.equal(t.does(), undefined)
  t.join(2, [1])
  assert.equal(t.does(), "revoke 0")
  const { protocols } = t.sends<typeof joinGroup>("JoinGroup")
  const { owned, generationId } = readMember(
    classicAssignorNamed("cooperative-sticky")!,
    "m",
    null,
    protocols![0]!.metadata as Buffer,
  )
  assert.deepEqual([[...owned], generationId], [[["t", [1]]], 2])
})

test("a member that the group no longer knows has lost all partitions and joins as a new one", () => {
  const t = new MemberTest("cooperative-sticky")
  t.join(1, [0])
  assert.equal(t.does(), "assign 0")
  t.beat("UNKNOWN_MEMBER_ID")
  t.waitsUntil(Number.POSITIVE_INFINITY)
  assert.equal(t.does(), "lose 0")
  assert.equal(t.sends<typeof joinGroup>("JoinGroup").memberId, "")
})

test("heartbeats continue while partitions are being given up", () => {
  const t = new MemberTest("range")
  t.join(1, [0])
  assert.equal(t.does(), "assign 0")
  t.beat("REBALANCE_IN_PROGRESS")
  assert.equal(t.membership.work()?.type, "revoke")
  t.beat("REBALANCE_IN_PROGRESS")
  t.beat("REBALANCE_IN_PROGRESS")
  t.membership.done()
  t.sends("JoinGroup")
})

test("if the program does not poll, the member leaves, loses its partitions, and joins after the next poll", () => {
  const t = new MemberTest("range")
  t.join(1, [0])
  assert.equal(t.does(), "assign 0")
  t.membership.pollTimedOut()
  t.sends("LeaveGroup")
  t.answer("NONE")
  assert.equal(t.does(), "lose 0")
  t.waitsUntil(Number.POSITIVE_INFINITY)
  assert.equal(t.membership.polled(), true)
  t.sends("JoinGroup")
})

test("a join is reported with its partitions, also if the next rebalance begins while they are taken", () => {
  const t = new MemberTest("range")
  t.join(1, [0])
  assert.equal(t.membership.work()?.type, "assign")
  t.beat("REBALANCE_IN_PROGRESS")
  const before = t.membership.joined
  t.membership.done()
  assert.equal(t.membership.work()?.type, "revoke")
  assert.deepEqual([before, t.membership.joined?.generationId], [undefined, 1])
})

test("a member does not take partitions of topics that it does not subscribe to", () => {
  const t = new MemberTest("range", { topics: ["other"] })
  t.join(1, [0])
  assert.equal(t.does(), undefined)
  assert.deepEqual(t.membership.joined?.ignoredTopics, ["t"])
})

test("a member that cannot read its assignment ends and leaves, so that the group does not wait for it", () => {
  const t = new MemberTest("range")
  t.sends("JoinGroup")
  t.answer("NONE", { memberId: "m", generationId: 1, leader: "other", protocolName: "range", members: [] })
  t.sends("SyncGroup")
  t.answer("NONE", { assignment: Buffer.from("x") })
  assert.equal(t.membership.failure?.code, "INCONSISTENT_GROUP_PROTOCOL")
  assert.equal(t.membership.leave("closed")?.api.name, "LeaveGroup")
})

test("KIP-345: a static member does not leave", () => {
  const t = new MemberTest("range", { instanceId: "i" })
  t.join(1, [0])
  assert.equal(t.membership.leave("closed"), undefined)
})

test("a member retries after a pause if its coordinator is unavailable, and ends if the group refuses it permanently", () => {
  const t = new MemberTest("range")
  t.sends("JoinGroup")
  t.answer("COORDINATOR_LOAD_IN_PROGRESS")
  t.waitsUntil(100)
  t.nowMs = 100
  t.sends("JoinGroup")
  t.membership.unanswered(t.nowMs)
  t.waitsUntil(200)
  t.nowMs = 200
  t.sends("JoinGroup")
  t.answer("GROUP_MAX_SIZE_REACHED")
  assert.equal(t.membership.failure?.code, "GROUP_MAX_SIZE_REACHED")
  t.waitsUntil(Number.POSITIVE_INFINITY)
})

test("a member joins again if its coordinator has lost the group", () => {
  const t = new MemberTest("range")
  t.join(1, [0])
  assert.equal(t.does(), "assign 0")
  t.membership.refused(Errors.GROUP_ID_NOT_FOUND, 1)
  assert.equal(t.membership.failure, undefined)
  assert.equal(t.does(), "lose 0")
  t.sends("JoinGroup")
})

test("a member that is refused while it waits for its assignment joins again", () => {
  const t = new MemberTest("range")
  t.sends("JoinGroup")
  t.answer("NONE", { memberId: "m", generationId: 1, leader: "other", protocolName: "range", members: [] })
  t.sends("SyncGroup")
  t.membership.refused(Errors.UNKNOWN_MEMBER_ID, 1)
  t.answer("NONE", { assignment: writeAssignments(new Map([["m", new Map([["t", [0]]])]]))[0]!.assignment })
  assert.equal(t.does(), undefined)
  t.sends("JoinGroup")
})
