import assert from "node:assert/strict"
import { test } from "node:test"
import { silentGraceMs } from "./rules/broker-sessions.js"
import { idOf } from "./rules/fixtures/cluster-test.js"
import { Errors } from "../../core/protocol/errors.js"
import { alterPartition } from "../../core/protocol/messages/alter-partition.js"
import { recordsPerStep } from "./metadata-controller.js"
import { recordsPerBatchMax } from "./decisions.js"
import {
  balanceIntervalMs,
  demotionMs,
  heartbeatIntervalMs,
  inControllerWorld,
  sessionTimeoutMs,
} from "./fixtures/controller-world.js"

test("a broker without heartbeats is fenced after its session, and others lead", () =>
  inControllerWorld(async (t) => {
    await t.start(1, 2)
    await t.topic("a", [1, 2], [2, 1])
    await t.passTime(10 * sessionTimeoutMs)
    assert.deepEqual([t.isFenced(1), t.isFenced(2)], [false, false])
    t.silence(1)
    await t.passTime(sessionTimeoutMs - heartbeatIntervalMs - 10)
    assert.equal(t.isFenced(1), false)
    await t.passTime(heartbeatIntervalMs + 100)
    assert.equal(t.isFenced(1), true)
    assert.deepEqual([t.leader("a", 0), t.leader("a", 1)], [2, 2])
    assert.equal((await t.heartbeat(1)).isFenced, false)
    assert.equal(t.isFenced(1), false)
  }))

test("several silent brokers are fenced one after another, each decision based on the previous one", () =>
  inControllerWorld(async (t) => {
    await t.start(1, 2, 3)
    await t.topic("a", [1, 2, 3])
    t.silence(1)
    t.silence(2)
    await t.passTime(sessionTimeoutMs + 600)
    assert.deepEqual([t.isFenced(1), t.isFenced(2), t.leader("a")], [true, true, 3])
  }))

test("a new process with the same disk may register when the connection of the earlier one has broken, but not while that sends heartbeats (KIP-631)", () =>
  inControllerWorld(async (t) => {
    await t.start(1)
    await t.passTime(silentGraceMs)
    assert.equal((await t.register(1)).errorCode, Errors.DUPLICATE_BROKER_REGISTRATION)
    const first = t.image.brokers.get(1)!.brokerEpoch
    t.silence(1)
    t.controller.brokerDisconnected(1, first)
    await t.passTime(silentGraceMs)
    const otherDisk = { logDirs: [idOf("another disk", 1)] }
    assert.equal((await t.register(1, otherDisk)).errorCode, Errors.DUPLICATE_BROKER_REGISTRATION)
    assert.equal((await t.register(1)).errorCode, 0)
    // Two nodes with copies of one disk do not alternate: the first gets an error and stays out while the second sends
    // heartbeats.
    assert.equal((await t.heartbeat(1, { brokerEpoch: first })).errorCode, Errors.STALE_BROKER_EPOCH)
    await t.heartbeat(1)
    t.beat(1)
    await t.passTime(silentGraceMs)
    assert.equal((await t.register(1)).errorCode, Errors.DUPLICATE_BROKER_REGISTRATION)
  }))

test("a broker that reconnects is not fenced", () =>
  inControllerWorld(async (t) => {
    await t.start(1)
    t.controller.brokerDisconnected(1, t.image.brokers.get(1)!.brokerEpoch)
    await t.heartbeat(1)
    await t.passTime(silentGraceMs + 50)
    assert.equal((await t.register(1)).errorCode, Errors.DUPLICATE_BROKER_REGISTRATION)
  }))

test("under a new controller the next process of a broker may register if the earlier one does not send a heartbeat at once", () =>
  inControllerWorld(async (t) => {
    await t.start(1, 2)
    t.silence(1)
    t.controller.onResigned()
    t.controller = t.newController()
    t.controller.onLeadership(2)
    await t.heartbeat(2)
    assert.equal((await t.register(1)).errorCode, Errors.DUPLICATE_BROKER_REGISTRATION)
    await t.passTime(silentGraceMs)
    assert.equal((await t.register(1)).errorCode, 0)
    assert.equal((await t.register(2)).errorCode, Errors.DUPLICATE_BROKER_REGISTRATION)
  }))

test("another process is refused while the earlier one sends heartbeats, and accepted when that is silent", () =>
  inControllerWorld(async (t) => {
    await t.start(1)
    assert.equal((await t.register(1)).errorCode, Errors.DUPLICATE_BROKER_REGISTRATION)
    t.silence(1)
    await t.passTime(sessionTimeoutMs + 100)
    const { errorCode, brokerEpoch } = await t.register(1)
    assert.equal(errorCode, 0)
    assert.equal(t.image.brokers.get(1)!.brokerEpoch, brokerEpoch)
    // The earlier process has not noticed yet.
    assert.equal((await t.heartbeat(1, { brokerEpoch: 0 })).errorCode, Errors.STALE_BROKER_EPOCH)
  }))

test("an earlier process of the broker on the controller's own node has ended, whatever its session says", () =>
  inControllerWorld(async (t) => {
    await t.start(100)
    t.silence(100)
    t.controller.onResigned()
    t.controller = t.newController(idOf("life", 77))
    t.controller.onLeadership(2)
    assert.equal((await t.register(100, { incarnationId: idOf("life", 77) })).errorCode, 0)
    await t.heartbeat(100)
    assert.equal((await t.register(100)).errorCode, Errors.DUPLICATE_BROKER_REGISTRATION)
  }))

test("after a broken connection, two refused connections fence the broker at once, and other results wait for the session", () =>
  inControllerWorld(async (t) => {
    await t.start(1, 2, 3)
    await t.topic("a", [1, 2, 3])
    for (const [brokerId, result, fenced] of [
      [1, "refused", true],
      [2, "unreachable", false],
      [3, "accepted", false],
    ] as const) {
      t.probes.set(brokerId, result)
      t.controller.brokerDisconnected(brokerId, t.image.brokers.get(brokerId)!.brokerEpoch)
      await t.passTime(40)
      assert.equal(t.isFenced(brokerId), fenced, result)
    }
    assert.equal(t.leader("a"), 2)
  }))

test("a killed process accepts connections for a moment, so the controller checks several times", () =>
  inControllerWorld(async (t) => {
    await t.start(1, 2)
    await t.topic("a", [1, 2])
    t.probes.set(1, "accepted")
    t.controller.brokerDisconnected(1, t.image.brokers.get(1)!.brokerEpoch)
    await t.passTime(5)
    t.probes.set(1, "refused")
    await t.passTime(60)
    assert.deepEqual([t.isFenced(1), t.leader("a")], [true, 2])
  }))

test("a hint during a check is not lost, and the checks end", () =>
  inControllerWorld(async (t) => {
    await t.start(1, 2)
    const hint = () => t.controller.brokerDisconnected(1, t.image.brokers.get(1)!.brokerEpoch)
    t.probes.set(1, "accepted")
    hint()
    await t.passTime(300)
    hint()
    await t.passTime(100)
    t.silence(1)
    t.probes.set(1, "refused")
    await t.passTime(150)
    assert.equal(t.isFenced(1), true)
    t.controller.brokerDisconnected(2, t.image.brokers.get(2)!.brokerEpoch)
    await t.passTime(1000)
    const { probed } = t
    await t.passTime(sessionTimeoutMs)
    assert.deepEqual([t.probed, t.isFenced(2)], [probed, false])
  }))

test("a broker that refuses once and then accepts, or sends a heartbeat, is not fenced", () =>
  inControllerWorld(async (t) => {
    await t.start(1)
    const hint = () => t.controller.brokerDisconnected(1, t.image.brokers.get(1)!.brokerEpoch)
    t.probes.set(1, "refused")
    hint()
    await t.passTime(10)
    t.probes.set(1, "accepted")
    await t.passTime(40)
    assert.equal(t.isFenced(1), false)
    t.probes.set(1, "refused")
    hint()
    await t.passTime(10)
    await t.heartbeat(1)
    await t.passTime(40)
    assert.equal(t.isFenced(1), false)
    // A hint about an ended process has no effect.
    const { probed } = t
    t.controller.brokerDisconnected(1, 0)
    t.controller.brokerDisconnected(9, 0)
    assert.equal(t.probed, probed)
  }))

test("a new controller gives every broker a full session, and finds brokers that died together with the last controller at once", () =>
  inControllerWorld(async (t) => {
    await t.start(1, 2, 3)
    await t.passTime(300)
    for (const id of [1, 2, 3]) t.silence(id)
    t.controller.onResigned()
    await t.passTime(10 * sessionTimeoutMs)
    t.probes.set(1, "refused")
    t.controller = t.newController()
    t.controller.onLeadership(2)
    await t.passTime(100)
    assert.deepEqual([t.isFenced(1), t.isFenced(2), t.isFenced(3)], [true, false, false])
    await t.passTime(sessionTimeoutMs - 200)
    t.beat(3)
    await t.heartbeat(3)
    await t.passTime(200)
    assert.deepEqual([t.isFenced(2), t.isFenced(3)], [true, false])
  }))

test("a node that was silent as the controller counts as silent as a broker, unless it sends a heartbeat at once", () =>
  inControllerWorld(async (t) => {
    await t.start(1, 2)
    t.silence(1)
    t.controller.onResigned()
    t.controller = t.newController()
    t.controller.onLeadership(2, { id: 1, silentMs: 2100 })
    await t.passTime(silentGraceMs - 50)
    assert.equal(t.isFenced(1), false)
    await t.passTime(150)
    assert.deepEqual([t.isFenced(1), t.isFenced(2)], [true, false])
  }))

test("a node that is not the active controller returns an error, and changes and fences nothing", () =>
  inControllerWorld(async (t) => {
    await t.start(1)
    const { offset } = t.image
    t.controller.onResigned()
    assert.equal((await t.register(2)).errorCode, Errors.NOT_CONTROLLER)
    assert.equal((await t.heartbeat(1)).errorCode, Errors.NOT_CONTROLLER)
    assert.equal(
      (await t.controller.alterPartition(alterPartition.request.create({}))).errorCode,
      Errors.NOT_CONTROLLER,
    )
    assert.equal(
      (await t.controller.unregisterBroker({ brokerId: 1, retires: false })).errorCode,
      Errors.NOT_CONTROLLER,
    )
    assert.equal(
      (await t.controller.listPartitionReassignments({ timeoutMs: 1, topics: null })).errorCode,
      Errors.NOT_CONTROLLER,
    )
    const [created] = await t.controller.createTopics(
      [{ name: "a", numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }],
      { validateOnly: true },
    )
    assert.equal("failure" in created! && created.failure.errorCode, Errors.NOT_CONTROLLER)
    await t.passTime(10 * sessionTimeoutMs)
    assert.equal(t.machine.head.offset, offset)
  }))

test("silent brokers are fenced as soon as the log accepts decisions again", () =>
  inControllerWorld(async (t) => {
    await t.start(1, 2)
    t.silence(1)
    t.leads = false
    await t.passTime(3 * sessionTimeoutMs)
    assert.equal(t.isFenced(1), false)
    t.leads = true
    await t.passTime(sessionTimeoutMs)
    assert.equal(t.isFenced(1), true)
  }))

test("a stuck broker leads only partitions without other candidates for a while, and then gets its leaderships back", () =>
  inControllerWorld(async (t) => {
    Object.assign(t.settings, { minInsyncReplicas: 2 })
    await t.start(1, 2)
    await t.topic("a", [1, 2])
    await t.topic("b", [1])
    await t.heartbeat(1, { syncMs: 499 })
    assert.equal(t.leader("a"), 1)
    await t.heartbeat(1, { syncMs: 500 })
    assert.deepEqual([t.leader("a"), t.leader("b")], [2, 1])
    assert.deepEqual(t.image.topics.get("a")!.partitions[0]!.isr, [1, 2])
    await t.passTime(demotionMs - 1000)
    assert.equal(t.leader("a"), 2)
    await t.passTime(balanceIntervalMs)
    assert.equal(t.leader("a"), 1)
  }))

test("a requested preferred leader is elected although it was stuck, but not while it is (KIP-183)", () =>
  inControllerWorld(async (t) => {
    Object.assign(t.settings, { minInsyncReplicas: 2 })
    await t.start(1, 2)
    await t.topic("a", [1, 2])
    const elect = (topics: readonly string[] | null) =>
      t.controller.electLeaders(topics?.map((topic) => ({ topic, partitions: [0] })) ?? null, { unclean: false })
    for (const asked of [["a"], null]) {
      await t.heartbeat(1, { syncMs: 500 })
      assert.equal(t.leader("a"), 2)
      await t.heartbeat(1)
      await elect(asked)
      await t.passTime(3 * heartbeatIntervalMs)
      assert.equal(t.leader("a"), 1)
    }
    await t.heartbeat(1, { stalledMs: 500, syncMs: 500 })
    await elect(["a"])
    assert.equal(t.leader("a"), 2)
  }))

test("a broker whose disk hangs leaves the in-sync replicas, and returns when the disk works", () =>
  inControllerWorld(async (t) => {
    await t.start(1, 2)
    await t.topic("a", [1, 2])
    const isr = () => t.image.topics.get("a")!.partitions[0]!.isr
    await t.heartbeat(2, { stalledMs: 500, syncMs: 500 })
    assert.deepEqual([t.leader("a"), isr()], [1, [1]])
    await t.heartbeat(2, { stalledMs: 0, syncMs: 5 })
    assert.deepEqual(isr(), [1])
  }))

test("a broker in controlled shutdown may stop when the others know the new leaders (KIP-841)", () =>
  inControllerWorld(async (t) => {
    await t.start(1, 2)
    await t.topic("a", [1, 2])
    const before = t.machine.head.offset
    t.silence(2)
    const first = await t.heartbeat(1, { wantShutDown: true })
    assert.deepEqual([first.isFenced, first.shouldShutDown, t.leader("a")], [false, false, 2])
    await t.heartbeat(2, { currentMetadataOffset: before })
    assert.equal((await t.heartbeat(1, { wantShutDown: true })).shouldShutDown, false)
    await t.heartbeat(2)
    const last = await t.heartbeat(1, { wantShutDown: true })
    assert.deepEqual([last.isFenced, last.shouldShutDown, t.isFenced(1)], [true, true, true])
  }))

test("a new controller completes a controlled shutdown", () =>
  inControllerWorld(async (t) => {
    await t.start(1, 2)
    await t.topic("a", [1, 2])
    await t.heartbeat(1, { wantShutDown: true })
    t.controller.onResigned()
    t.controller = t.newController()
    t.controller.onLeadership(2)
    await t.heartbeat(1, { wantShutDown: true })
    await t.heartbeat(2)
    assert.equal((await t.heartbeat(1, { wantShutDown: true })).shouldShutDown, true)
  }))

test("a broker is fenced with one response, in as many batches as necessary", () =>
  inControllerWorld(async (t) => {
    await t.start(1, 2)
    for (const name of ["a", "b"]) await t.topic(name, ...Array.from({ length: 6000 }, () => [1, 2]))
    t.batches.length = 0
    t.silence(1)
    await t.heartbeat(1, { wantFence: true })
    assert.deepEqual(t.batches, [recordsPerBatchMax, 2001])
    assert.equal(t.isFenced(1), true)
    assert.equal(t.leader("b", 5999), 2)
  }))

test("a controller that was suspended fences no broker before it has read waiting heartbeats", () =>
  inControllerWorld(async (t) => {
    await t.start(1, 2)
    await t.topic("a", [1, 2])
    for (const id of [1, 2]) t.silence(id)
    const ms = 5 * sessionTimeoutMs
    t.world.nodes.get("controller")!.pause(ms)
    await t.passTime(ms + heartbeatIntervalMs)
    assert.deepEqual([t.isFenced(1), t.isFenced(2)], [false, false])
    await t.heartbeat(2)
    t.beat(2)
    await t.passTime(sessionTimeoutMs + 100)
    assert.deepEqual([t.isFenced(1), t.isFenced(2)], [true, false])
  }))

test("a controller that was busy until a session ended reads waiting heartbeats first", () =>
  inControllerWorld(async (t) => {
    await t.start(1, 2, 3)
    await t.topic("a", [1, 2, 3])
    for (const id of [1, 2, 3]) t.silence(id)
    // Nothing arrives until the timer of the first session is due. Then everything arrives together.
    const controller = t.world.nodes.get("controller")!
    await t.passTime(sessionTimeoutMs - 100)
    controller.pause(102)
    await t.passTime(103)
    for (const id of [1, 2, 3]) await t.heartbeat(id)
    await t.passTime(sessionTimeoutMs - 100)
    assert.deepEqual([t.isFenced(1), t.isFenced(2), t.isFenced(3)], [false, false, false])
    await t.passTime(200)
    assert.deepEqual([t.isFenced(1), t.isFenced(2), t.isFenced(3)], [true, true, true])
  }))

test("a broker is not silent while its heartbeat waits for this controller", () =>
  inControllerWorld(async (t) => {
    await t.start(1, 2)
    for (const id of [1, 2]) t.silence(id)
    t.commits = false
    const writing = t.controller.write([{ type: "NoOpRecord", value: {} }])
    // A heartbeat without changes gets a response although the log commits nothing.
    assert.equal((await t.heartbeat(1)).errorCode, 0)
    const beating = t.heartbeat(1, { cordonedLogDirs: [...t.image.brokers.get(1)!.logDirs] })
    await t.passTime(2 * sessionTimeoutMs)
    t.commits = true
    await t.controller.write([{ type: "NoOpRecord", value: {} }])
    await Promise.all([writing, beating])
    assert.deepEqual([t.isFenced(1), t.isFenced(2)], [false, true])
    await t.passTime(sessionTimeoutMs + 100)
    assert.equal(t.isFenced(1), true)
  }))

test("if all brokers were suspended, as on a shared machine, none loses its leaderships", () =>
  inControllerWorld(async (t) => {
    await t.start(1, 2, 3)
    await t.topic("a", [1, 2, 3])
    for (const id of [1, 2, 3]) t.silence(id)
    for (const id of [2, 3, 1]) await t.heartbeat(id, id === 1 ? { syncMs: 600 } : { stalledMs: 400 })
    assert.equal(t.leader("a"), 1)
    await t.heartbeat(1, { syncMs: 2000 })
    assert.equal(t.leader("a"), 2)
  }))

test("a request for many partitions is decided in steps, with other work in between", () =>
  inControllerWorld(async (t) => {
    await t.start(1, 2)
    t.batches.length = 0
    const topics = Array.from({ length: 300 }, (_, index) => ({
      ...{ name: `many-${index}`, numPartitions: 10, replicationFactor: 2, assignments: [], configs: [] },
    }))
    const creating = t.controller.createTopics(topics, { validateOnly: false })
    assert.ok(t.machine.head.topics.size < 300, "the whole request is decided at once")
    const results = await creating
    assert.equal(results.filter((result) => "ok" in result).length, 300)
    assert.ok(Math.max(...t.batches) < recordsPerStep + 11, `${t.batches}`)
  }))

test("the work for the heartbeat of a healthy broker does not grow with the number of brokers", (context) =>
  inControllerWorld(async (t) => {
    const mapIterator: Iterator<unknown> = Object.getPrototypeOf(new Map().entries())
    const entriesVisited = async (newBrokerIds: readonly number[]): Promise<number> => {
      await t.start(...newBrokerIds)
      for (const brokerId of newBrokerIds) await t.heartbeat(brokerId, { wallMs: t.env.clock.wallMs() })
      const { mock } = context.mock.method(mapIterator, "next")
      const answered = t.heartbeat(1, { wallMs: t.env.clock.wallMs(), syncMs: 1 })
      const visited = mock.callCount()
      mock.restore()
      assert.equal((await answered).errorCode, Errors.NONE)
      return visited
    }
    const ofThree = await entriesVisited([1, 2, 3])
    assert.equal(await entriesVisited(Array.from({ length: 57 }, (_, index) => index + 4)), ofThree)
  }))

test("a new controller answers no heartbeat before it has committed the records of earlier ones", () =>
  inControllerWorld(async (t) => {
    await t.start(1)
    t.controller.onResigned()
    const offset = t.machine.head.offset + 1
    const value = { resourceType: 4, resourceName: "", name: "log.retention.ms", value: "-1" }
    t.machine.replicated([{ type: "ConfigRecord", value }], offset, offset + 1, 1)
    t.controller.onLeadership(2)
    const answer = t.heartbeat(1)
    await t.passTime(1)
    t.machine.committedTo(offset + 1)
    assert.equal((await answer).metadataOffset, offset)
  }))
