import assert from "node:assert/strict"
import { test } from "node:test"
import { errorByCode, Errors } from "../../../../core/protocol/errors.js"
import { streamsGroupHeartbeat } from "../../../../core/protocol/messages/streams-group-heartbeat.js"
import { SeededRandom } from "../../../../core/sim/random.js"
import { imageOf } from "../consumer/fixtures/consumer-test.js"
import type { GroupSettings } from "../contract.js"
import { GroupHarness } from "../fixtures/group-harness.js"
import { type Beat, beat, internalTopic, join, noTasks, topologyOf } from "./fixtures/requests.js"
import type { HeartbeatResponse, HeartbeatResult } from "./heartbeat-request.js"
import type { StreamsGroup } from "./streams-group.js"
import { StreamsProtocol } from "./streams-protocol.js"
import type { TaskIds, TaskLists } from "./tasks.js"
import { groupTasksMax, topologyTopicsMax } from "./topology.js"

const topology = topologyOf({ sourceTopics: ["t"], stateChangelogTopics: [internalTopic("c")] })
const names = (ids: readonly TaskIds[] | null | undefined): string[] =>
  (ids ?? []).flatMap(({ subtopologyId, partitions }) => partitions.map((each) => `${subtopologyId}_${each}`))
const codes = ({ status }: HeartbeatResponse): number[] => status!.map(({ statusCode }) => statusCode)
const errorOf = ({ errorCode, errorMessage }: HeartbeatResponse) => `${errorByCode(errorCode)!.name}: ${errorMessage}`

/** A group whose members use the tasks of the last response that they have received. */
class Application {
  readonly harness: GroupHarness<StreamsProtocol>
  readonly members = new Map<string, { epoch: number; tasks: TaskLists }>()
  missing: HeartbeatResult["missing"]

  constructor(settings: Partial<GroupSettings> = {}, topics: Record<string, number> = { t: 4, c: 4 }) {
    this.harness = new GroupHarness((context, groups) => new StreamsProtocol(context, groups), {
      image: imageOf(topics),
      settings: { streamsInitialDelayMs: () => 0, streamsAssignmentIntervalMs: () => 0, ...settings },
    })
  }

  get group(): StreamsGroup {
    return this.harness.groups.get("g") as StreamsGroup
  }

  /** The member does not receive the response. */
  ask(request: Beat): HeartbeatResponse {
    const client = { clientId: "client", clientHost: "/127.0.0.1", version: 0 }
    const { response, missing } = this.harness.ask<HeartbeatResult>(undefined, (respond, now) =>
      this.harness.protocol.heartbeat(streamsGroupHeartbeat.request.create(request), client, respond, now),
    ).answer
    this.missing = missing
    return response
  }

  request(id: string, more: Partial<Beat> = {}): Beat {
    const member = this.members.get(id)
    return member === undefined
      ? join("g", id, topology, more)
      : beat("g", id, member.epoch, { ...member.tasks, ...more })
  }

  /** Joins, or sends the next heartbeat. */
  send(id: string, more: Partial<Beat> = {}): HeartbeatResponse {
    const response = this.ask(this.request(id, more))
    const { activeTasks, standbyTasks, memberEpoch: epoch, errorCode } = response
    const tasks = activeTasks ? { ...noTasks, activeTasks, standbyTasks: standbyTasks! } : this.members.get(id)?.tasks
    if (errorCode !== Errors.NONE || epoch < 0) this.members.delete(id)
    else this.members.set(id, { epoch, tasks: tasks! })
    return response
  }

  settle(...ids: string[]): void {
    for (let round = 0; round < 6; round++) for (const id of ids) this.send(id)
    assert.equal(this.group.state(), "Stable")
  }

  active(id: string): string[] {
    return names(this.members.get(id)!.tasks.activeTasks)
  }

  commit(memberId: string, epoch: number, partitionIndex: number): string {
    const topics = [{ name: "t", partitions: [{ partitionIndex }] }]
    const commit = { memberId, groupInstanceId: null, generationIdOrMemberEpoch: epoch, version: 9, topics }
    return errorByCode(this.harness.protocol.checkCommit(this.group, commit))!.name
  }
}

test("a task moves only after its owner has given it up, and old epochs commit only for tasks that stayed", () => {
  const app = new Application()
  const { memberEpoch: old } = app.send("a")
  assert.deepEqual(app.active("a"), ["0_0", "0_1", "0_2", "0_3"])
  app.send("b")
  app.send("a")
  app.send("b")
  assert.deepEqual([app.active("a"), app.active("b"), app.group.state()], [["0_0", "0_1"], [], "Reconciling"])
  assert.equal(app.commit("a", old, 3), "NONE")
  app.settle("a", "b")
  assert.deepEqual(app.active("b"), ["0_2", "0_3"])
  assert.deepEqual(
    [app.commit("a", old, 0), app.commit("a", old, 3), app.commit("b", old, 3), app.commit("x", old, 3)],
    ["NONE", "STALE_MEMBER_EPOCH", "STALE_MEMBER_EPOCH", "UNKNOWN_MEMBER_ID"],
  )
  const written = app.harness.committedRecords().length
  app.settle("a", "b")
  assert.equal(app.harness.committedRecords().length, written)
})

test("a static member returns to its tasks without a new assignment, and no second member has its instance id", () => {
  const app = new Application()
  const instance = { instanceId: "i" }
  app.send("a-1", instance)
  app.settle("a-1", "b")
  const [tasks, { epoch }] = [app.active("a-1"), app.group.metadata]
  assert.match(errorOf(app.send("a-2", instance)), /^UNRELEASED_INSTANCE_ID/)
  assert.equal(app.send("a-1", { ...instance, memberEpoch: -2 }).memberEpoch, -2)
  app.send("b")
  assert.equal(app.active("b").length, 2)
  app.send("a-2", { ...instance, userEndpoint: { host: "moved", port: 1 } })
  assert.deepEqual([app.active("a-2"), app.group.metadata.epoch, app.group.state()], [tasks, epoch, "Stable"])
  assert.deepEqual([...app.group.members.keys()], ["b", "a-2"])
  assert.match(errorOf(app.ask(beat("g", "a-1", epoch, instance))), /^FENCED_INSTANCE_ID/)
  assert.match(errorOf(app.ask(beat("g", "a-2", epoch, { instanceId: "j" }))), /^UNKNOWN_MEMBER_ID/)
  assert.equal(app.commit("a-1", epoch, 0), "UNKNOWN_MEMBER_ID")

  // In another process it causes an assignment, in which it keeps its tasks.
  app.send("a-2", { ...instance, memberEpoch: -2 })
  app.send("c", instance)
  app.settle("b", "c")
  assert.deepEqual([app.active("c"), app.group.metadata.epoch], [tasks, epoch + 1])
})

test("a static member that does not return loses its tasks when its session expires", () => {
  const app = new Application({ streamsSessionTimeoutMs: () => 10_000 })
  app.send("a", { instanceId: "i" })
  app.settle("a", "b")
  app.send("a", { instanceId: "i", memberEpoch: -2 })
  for (const expected of [2, 4]) {
    app.harness.advance(6000)
    app.send("b")
    assert.equal(app.active("b").length, expected)
  }
  assert.equal(app.group.staticMember("i"), undefined)
})

test("a group is described with the offsets of tasks that its members have reported last", () => {
  const app = new Application()
  const at = (offset: number, subtopologyId = "0") => ({ subtopologyId, partition: 1, offset })
  app.send("a", { taskOffsets: [at(5)], taskEndOffsets: [at(9)] })
  app.send("a", { taskOffsets: [at(7), at(7, "unknown")] })
  const { taskOffsets, taskEndOffsets } = app.harness.protocol.describeStreams(app.group).members[0]!
  assert.deepEqual([taskOffsets, taskEndOffsets], [[at(7)], [at(9)]])
  assert.match(errorOf(app.send("a", { taskOffsets: [at(1), at(2)] })), /^INVALID_REQUEST: .* duplicate entry/)
})

test("the status says which topics are missing or wrong, and tasks follow at once when they are ready", () => {
  const app = new Application({ streamsAssignmentIntervalMs: () => 1000 }, {})
  const next = (topics: Record<string, number>) => {
    app.harness.image = imageOf(topics)
    const response = app.send("a")
    return [codes(response), response.heartbeatIntervalMs, app.group.state(), app.active("a").length]
  }
  assert.deepEqual(next({}), [[1], 5000, "NotReady", 0])
  assert.deepEqual(next({ t: 2, c: 3 }), [[2], 5000, "NotReady", 0])
  assert.deepEqual(next({ t: 2 }), [[3], 50, "NotReady", 0])
  assert.deepEqual(app.missing, [{ name: "c", partitions: 2, replicationFactor: 0, configs: {} }])
  app.harness.advance(8000)
  assert.deepEqual(next({ t: 2 }), [[3], 2000, "NotReady", 0])
  assert.deepEqual(next({ t: 2, c: 2 }), [[], 5000, "Stable", 2])
})

test("assignments wait for the initial delay and the interval, and members are told when to ask again", () => {
  const app = new Application({ streamsInitialDelayMs: () => 3000, streamsAssignmentIntervalMs: () => 1000 })
  const delay = (id: string) => {
    const response = app.send(id)
    return [codes(response), response.heartbeatIntervalMs, app.active(id).length]
  }
  assert.deepEqual(delay("a"), [[5], 3000, 0])
  app.harness.advance(1000)
  assert.deepEqual(delay("b"), [[5], 2000, 0])
  app.harness.advance(2000)
  assert.deepEqual(delay("a"), [[], 50, 2])
  app.harness.advance(400)
  assert.deepEqual(delay("c"), [[5], 600, 0])
})

test("members that miss their session or do not give up a task are removed, also by the next coordinator", () => {
  const app = new Application()
  app.settle("a", "b")
  app.harness.reload()
  app.harness.advance(44_000)
  app.send("a")
  app.harness.advance(1000)
  assert.match(errorOf(app.send("b")), /^UNKNOWN_MEMBER_ID/)
  app.settle("a")
  app.send("b")
  app.ask(app.request("a"))
  app.harness.reload()
  for (let passed = 0; passed < 60_000; passed += 20_000) {
    assert.equal(app.ask(app.request("a")).errorCode, Errors.NONE)
    app.send("b")
    app.harness.advance(20_000)
  }
  app.settle("b")
  assert.deepEqual([[...app.group.members.keys()], app.active("b").length], [["b"], 4])
})

test("a member whose removal could not be written is removed later, and a refused join leaves nothing", () => {
  const app = new Application()
  app.harness.refuseNextWrite(Errors.RECORD_LIST_TOO_LARGE)
  assert.equal(app.send("a").errorCode, Errors.UNKNOWN_SERVER_ERROR)
  assert.deepEqual([app.group, app.harness.timerKeys()], [undefined, []])
  app.settle("a")
  app.harness.refuseNextWrite(Errors.COORDINATOR_NOT_AVAILABLE)
  app.harness.advance(45_000)
  assert.equal(app.group.state(), "Stable")
  app.harness.advance(45_000)
  assert.deepEqual([app.group.state(), app.harness.timerKeys()], ["Empty", []])
})

test("a request to shut down reaches all members, and ends with the last member", () => {
  const app = new Application()
  app.settle("a", "b")
  app.send("a", { memberEpoch: -1, shutdownApplication: true })
  assert.deepEqual(codes(app.send("b")), [4])
  app.send("b", { memberEpoch: -1 })
  assert.deepEqual(codes(app.send("a")), [])
})

test("a group keeps its first topology: an older one is stale, and another one is refused", () => {
  const app = new Application({}, { t: 1, u: 1 })
  const reading = (epoch: number, ...sourceTopics: string[]) => ({
    topology: { ...topologyOf({ sourceTopics }), epoch },
  })
  assert.equal(app.send("a", reading(-1, "t")).errorCode, Errors.STREAMS_INVALID_TOPOLOGY_EPOCH)
  app.send("a", reading(1, "t", "u"))
  assert.equal(app.send("b", reading(1, "u", "t")).errorCode, Errors.NONE)
  assert.deepEqual(codes(app.send("c", reading(0, "t"))), [0])
  assert.equal(errorOf(app.send("d", reading(1, "t"))), "INVALID_REQUEST: Topology updates are not supported yet.")
})

test("topologies that cannot run and groups that are too large are refused with the reason", () => {
  const app = new Application({ streamsMaxSize: 1 }, { t: 4, c: 4, wide: groupTasksMax + 1 })
  const copartitionGroups = [{ sourceTopics: [1], sourceTopicRegex: [], repartitionSourceTopics: [] }]
  for (const [wrong, message] of [
    [topologyOf({ sourceTopics: ["t"] }, { sourceTopics: ["t"], subtopologyId: "0" }), /more than once/],
    [topologyOf({ sourceTopics: ["t"], copartitionGroups }), /does not have/],
    [topologyOf({ repartitionSourceTopics: [internalTopic("r")], repartitionSinkTopics: ["r"] }), /loops/],
    [topologyOf({ sourceTopics: new Array<string>(topologyTopicsMax + 1).fill("t") }), /Split it/],
  ] as const) {
    const response = app.send("a", { topology: wrong })
    assert.equal(response.errorCode, Errors.STREAMS_INVALID_TOPOLOGY)
    assert.match(response.errorMessage!, message)
  }
  assert.deepEqual(app.harness.committedRecords(), [])
  const wide = { topology: topologyOf({ sourceTopics: ["wide"] }) }
  assert.match(app.send("a", wide).status![0]!.statusDetail, /50001 tasks/)
  assert.equal(app.send("b", wide).errorCode, Errors.GROUP_MAX_SIZE_REACHED)
})

test("a large target is written in a decision of its own", () => {
  const app = new Application({}, { t: groupTasksMax, c: groupTasksMax })
  app.send("a")
  assert.equal(app.group.state(), "Assigning")
  app.harness.advance(0)
  app.send("a")
  assert.equal(app.active("a").length, groupTasksMax)
})

test("the partitions of endpoints are sent when they have changed, and once by a new coordinator", () => {
  const app = new Application({ streamsStandbyReplicas: () => 1 }, { t: 2, c: 2 })
  app.send("a", { userEndpoint: { host: "a", port: 1 } })
  app.settle("a", "b")
  const { endpointInformationEpoch, partitionsByUserEndpoint } = app.send("b")
  assert.deepEqual(partitionsByUserEndpoint, [
    {
      userEndpoint: { host: "a", port: 1 },
      activePartitions: [{ topic: "t", partitions: [0] }],
      standbyPartitions: [{ topic: "t", partitions: [1] }],
    },
  ])
  assert.equal(app.send("b", { endpointInformationEpoch }).partitionsByUserEndpoint, null)
  app.harness.reload()
  const same = { endpointInformationEpoch: app.group.endpointsEpoch }
  assert.deepEqual(app.send("b", same).partitionsByUserEndpoint, partitionsByUserEndpoint)
})

test("with lost responses, moves of the coordinator and changed settings, no task is used twice", () => {
  for (let seed = 0; seed < 60; seed++) {
    const random = new SeededRandom(`streams ${seed}`)
    let replicas = 1
    const app = new Application({ streamsStandbyReplicas: () => replicas }, { t: 7, c: 7 })
    const ids = ["a-1", "a-2", "b-1", "b-2", "c-1"]
    for (let step = 0; step < 150; step++) {
      const id = ids[random.between(0, ids.length - 1)]!
      if (random.chance(0.05)) app.harness.reload()
      else if (random.chance(0.03)) replicas = random.between(0, 2)
      else if (random.chance(0.1) && app.members.has(id)) app.send(id, { memberEpoch: -1 })
      else if (random.chance(0.15)) app.ask(app.request(id))
      else app.send(id)
      const active = [...app.members.keys()].flatMap((each) => app.active(each))
      const inProcesses = [...app.members].flatMap(([each, { tasks }]) =>
        names([...tasks.activeTasks, ...tasks.standbyTasks]).map((task) => `${each[0]} ${task}`),
      )
      for (const used of [active, inProcesses]) assert.equal(new Set(used).size, used.length, `seed ${seed}`)
    }
    app.settle(...ids)
    assert.equal(ids.flatMap((id) => app.active(id)).length, 7, `seed ${seed}`)
    assert.equal(ids.flatMap((id) => names(app.members.get(id)!.tasks.standbyTasks)).length, 7 * replicas)
  }
})
