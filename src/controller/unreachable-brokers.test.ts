import assert from "node:assert/strict"
import { test } from "node:test"
import {
  heartbeatIntervalMs,
  inControllerWorld,
  sessionTimeoutMs,
  unreachableTimeoutMs,
} from "./fixtures/controller-world.js"

/** Broker 1 has sent its last heartbeat at this moment, and leads a partition. */
const afterLastHeartbeat = (brokerIds, story) =>
  inControllerWorld(async (t) => {
    await t.start(...brokerIds)
    await t.topic("a", brokerIds)
    t.silence(1)
    await t.heartbeat(1)
    await story(t)
  })

test("a broker without heartbeats whose address does not respond is fenced within a second, and can return", () =>
  afterLastHeartbeat([1, 2, 3], async (t) => {
    t.probes.set(1, "unreachable")
    await t.passTime(unreachableTimeoutMs - 10)
    assert.equal(t.isFenced(1), false)
    await t.passTime(50)
    assert.deepEqual([t.isFenced(1), t.leader("a")], [true, 2])
    assert.equal((await t.heartbeat(1)).isFenced, false)
  }))

const keepsItsSession = {
  "its machine accepts connections": [[1, 2, 3], () => {}],
  "no other broker responds either": [
    [1, 2, 3],
    (t) => {
      for (const id of [1, 2, 3]) t.probes.set(id, "unreachable")
    },
  ],
  "there is no witness": [[1], (t) => t.probes.set(1, "unreachable")],
  "the only witness runs in the controller's process": [[1, 100], (t) => t.probes.set(1, "unreachable")],
}
for (const [reason, [brokerIds, fault]] of Object.entries(keepsItsSession))
  test(`a broker without heartbeats keeps its session if ${reason}`, () =>
    afterLastHeartbeat(brokerIds, async (t) => {
      fault(t)
      await t.passTime(sessionTimeoutMs - 10)
      assert.equal(t.isFenced(1), false)
      await t.passTime(100)
      assert.equal(t.isFenced(1), true)
    }))

for (const atMs of [550, 650, 750]) {
  test(`a broker keeps its session if its address responds again ${atMs} ms after its last heartbeat`, () =>
    afterLastHeartbeat([1, 2, 3], async (t) => {
      t.probes.set(1, "unreachable")
      await t.passTime(atMs)
      t.probes.delete(1)
      await t.passTime(sessionTimeoutMs - atMs - 10)
      assert.equal(t.isFenced(1), false)
    }))

  test(`a broker keeps its session if the witnesses do not respond for 100 ms, ${atMs} ms after its last heartbeat`, () =>
    afterLastHeartbeat([1, 2, 3], async (t) => {
      t.probes.set(1, "unreachable")
      await t.passTime(atMs)
      for (const id of [2, 3]) t.probes.set(id, "unreachable")
      await t.passTime(100)
      for (const id of [2, 3]) t.probes.delete(id)
      await t.passTime(sessionTimeoutMs - atMs - 110)
      assert.equal(t.isFenced(1), false)
    }))
}

test("a late heartbeat ends the check of a broker that the controller cannot connect to", () =>
  afterLastHeartbeat([1, 2, 3], async (t) => {
    t.probes.set(1, "unreachable")
    for (let beat = 0; beat < 5; beat++) {
      await t.passTime(unreachableTimeoutMs - 10)
      assert.equal(t.isFenced(1), false)
      await t.heartbeat(1)
    }
  }))

test("the controller does not connect to brokers whose heartbeats are on time", () =>
  inControllerWorld(async (t) => {
    await t.start(1, 2, 3)
    await t.passTime(20 * heartbeatIntervalMs)
    assert.equal(t.probed, 0)
  }))

test("a controller that has resigned fences no unreachable broker", () =>
  afterLastHeartbeat([1, 2, 3], async (t) => {
    t.probes.set(1, "unreachable")
    await t.passTime(unreachableTimeoutMs - 50)
    t.controller.onResigned()
    t.controller.onLeadership(2)
    await t.passTime(unreachableTimeoutMs - 50)
    assert.equal(t.isFenced(1), false)
  }))
