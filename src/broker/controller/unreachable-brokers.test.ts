import assert from "node:assert/strict"
import { test } from "node:test"
import {
  type ControllerWorld,
  heartbeatIntervalMs,
  inControllerWorld,
  sessionTimeoutMs,
  unreachableTimeoutMs,
} from "./fixtures/controller-world.js"

/** Broker 1 has sent its last heartbeat at this moment, and leads a partition. */
const afterLastHeartbeat = (brokerIds: number[], story: (t: ControllerWorld) => Promise<void>) =>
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

const keepsItsSession: Record<string, [number[], (t: ControllerWorld) => void]> = {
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

type Registration = (place: number) => { rack?: string; machineId?: string }

const sharing: Record<string, Registration> = {
  rack: (place) => ({ rack: `place-${place}` }),
  machine: (place) => ({ machineId: `place-${place}` }),
  "machine in the only rack": (place) => ({ rack: "r", machineId: `place-${place}` }),
}

/** Starts the brokers of each place. Their heartbeats come in the order of the lists, 10 ms after each other. */
async function startPlaces(t: ControllerWorld, places: number[][], registration: Registration) {
  for (const [place, ids] of places.entries())
    for (const id of ids) {
      await t.register(id, registration(place))
      await t.heartbeat(id)
      t.beat(id)
      await t.passTime(10)
    }
}

function cutOff(t: ControllerWorld, ids: number[]) {
  for (const id of ids) {
    t.silence(id)
    t.probes.set(id, "unreachable")
  }
}

for (const [kind, registration] of Object.entries(sharing))
  for (const [role, ownIds] of Object.entries({ "is a broker": [100, 7], "is no broker": [7, 8] })) {
    test(`all brokers keep their sessions if the ${kind} of a controller that ${role} is cut off`, () =>
      inControllerWorld(async (t) => {
        await startPlaces(t, [[1, 2], [3, 4], ownIds], registration)
        cutOff(t, [1, 2, 3, 4])
        await t.passTime(sessionTimeoutMs - 200)
        assert.deepEqual([1, 2, 3, 4].filter(t.isFenced, t), [])
      }))

    test(`a controller that ${role} fences all brokers of another ${kind} within a second`, () =>
      inControllerWorld(async (t) => {
        await startPlaces(t, [ownIds, [5, 6], [1, 2, 3]], registration)
        // The lost brokers are the last ones that were heard.
        for (const id of [...ownIds, 5, 6]) t.silence(id)
        cutOff(t, [1, 2, 3])
        await t.passTime(unreachableTimeoutMs + 50)
        assert.deepEqual([1, 2, 3, 5, 6].filter(t.isFenced, t), [1, 2, 3])
      }))
  }

test("two brokers that are lost together are fenced within a second", () =>
  inControllerWorld(async (t) => {
    await startPlaces(t, [[3], [4], [5], [1], [2]], () => ({}))
    for (const id of [3, 4, 5]) t.silence(id)
    cutOff(t, [1, 2])
    await t.passTime(unreachableTimeoutMs + 50)
    assert.deepEqual([1, 2, 3, 4, 5].filter(t.isFenced, t), [1, 2])
  }))

test("an overloaded controller fences an unreachable broker only after its session", () =>
  afterLastHeartbeat([1, 2, 3], async (t) => {
    t.probes.set(1, "unreachable")
    t.patienceMs = 300
    await t.passTime(sessionTimeoutMs)
    assert.equal(t.isFenced(1), false)
    await t.passTime(t.patienceMs + 100)
    assert.equal(t.isFenced(1), true)
  }))
