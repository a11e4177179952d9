import assert from "node:assert/strict"
import { test } from "node:test"
import { type ControllerWorld, heartbeatIntervalMs, inControllerWorld } from "../fixtures/controller-world.js"
import { distanceMs, persistentMs, probationMs, relapseWithinMs } from "./slow-brokers.js"

const inThree = (story: (t: ControllerWorld) => Promise<void>) =>
  inControllerWorld(async (t) => {
    await t.start(1, 2, 3)
    await t.topic("a", [2, 1, 3])
    await story(t)
  })

const state = (t: ControllerWorld, topic = "a"): string => {
  const { leader, isr } = t.image.topics.get(topic)!.partitions[0]!
  return `${leader} of ${isr}`
}

/** The leader reports that its commits have waited for these brokers. Returns the slow ones. */
async function report(t: ControllerWorld, leaderId: number, waitMs: number, ...brokerIds: number[]) {
  const epochOf = (id: number) => t.image.brokers.get(id)!.brokerEpoch
  const commitWaits = brokerIds.map((brokerId) => ({ brokerId, brokerEpoch: epochOf(brokerId), waitMs }))
  const { slowBrokers } = await t.heartbeat(leaderId, { commitWaits })
  await t.passTime(20)
  return slowBrokers
}

/** Returns the slow brokers after broker 1 has reported broker 2 for this time. */
async function reportFor(t: ControllerWorld, forMs: number, waitMs: number, syncMs = 0) {
  for (const id of [1, 2]) t.silence(id)
  for (const endMs = t.world.nowMs + forMs; ; await t.passTime(heartbeatIntervalMs / 2)) {
    await t.heartbeat(2, { syncMs })
    const slow = await report(t, 1, waitMs, 2)
    if (t.world.nowMs >= endMs) return slow
  }
}

test("a reported broker gives up its leaderships at once, and leaves only where two and the minimum remain", () =>
  inThree(async (t) => {
    await t.topic("pair", [2, 1])
    assert.deepEqual(await report(t, 1, 600, 2), [2])
    assert.deepEqual([state(t), state(t, "pair")], ["1 of 1,3", "1 of 2,1"])
    Object.assign(t.settings, { minInsyncReplicas: 3 })
    await t.topic("all", [2, 1, 3])
    await t.heartbeat(2)
    await t.passTime(20)
    assert.equal(state(t, "all"), "1 of 2,1,3")
  }))

test("a wait that distance can explain counts only if the broker's disk is that slow", () =>
  inThree(async (t) => {
    assert.deepEqual(await reportFor(t, 2 * persistentMs, distanceMs - 1), [])
    assert.deepEqual(await reportFor(t, 2 * persistentMs, 100, 100), [2])
  }))

test("short waits count only if they go on", () =>
  inThree(async (t) => {
    assert.deepEqual(await reportFor(t, persistentMs - 1000, 400), [])
    await reportFor(t, persistentMs, 0)
    assert.deepEqual(await reportFor(t, persistentMs - 1000, 400), [])
    assert.deepEqual(await reportFor(t, 1100, 400), [2])
  }))

test("a busy broker may keep commits waiting for longer", () =>
  inThree(async (t) => {
    await t.heartbeat(2, { graceMs: 500 })
    assert.deepEqual(await report(t, 1, 600, 2), [])
    assert.deepEqual(await report(t, 1, 700, 2), [2])
  }))

test("no broker is slow while another one that commits need is nearly as slow", () =>
  inThree(async (t) => {
    await t.heartbeat(3, { syncMs: 200 })
    assert.deepEqual(await report(t, 1, 600, 2), [])
  }))

test("a leader that waits for two followers in turn is at fault itself, and the first one returns", () =>
  inThree(async (t) => {
    assert.deepEqual(await report(t, 1, 600, 2), [2])
    assert.deepEqual(await report(t, 1, 600, 2, 3), [1])
  }))

test("a report about an earlier process, or after a silence of its sender, does not count", () =>
  inThree(async (t) => {
    const earlier = { brokerId: 2, brokerEpoch: t.image.brokers.get(2)!.brokerEpoch - 1, waitMs: 600 }
    assert.deepEqual((await t.heartbeat(1, { commitWaits: [earlier] })).slowBrokers, [])
    t.silence(1)
    await t.passTime(3 * heartbeatIntervalMs)
    assert.deepEqual(await report(t, 1, 600, 2), [])
    await t.passTime(3 * heartbeatIntervalMs)
    assert.deepEqual((await t.heartbeat(1, { unreachableBrokers: [2] })).slowBrokers, [])
    assert.equal(state(t), "2 of 2,1,3")
  }))

test("the probation doubles with each relapse, and is a first one again after a long good time", () =>
  inThree(async (t) => {
    const seconds = async (): Promise<number> => {
      await report(t, 1, 600, 2)
      const fromMs = t.world.nowMs
      while (t.controller.slowBrokers().has(2)) await t.passTime(500)
      return Math.floor((t.world.nowMs - fromMs) / 1000)
    }
    const first = probationMs / 1000
    assert.deepEqual([await seconds(), await seconds(), await seconds()], [first, 2 * first, 4 * first])
    await t.passTime(relapseWithinMs + 1000)
    assert.equal(await seconds(), first)
  }))

test("brokers that tell a new controller of different slow brokers cause no relapses", () =>
  inThree(async (t) => {
    for (let round = 0; round < 3; round++) {
      await t.heartbeat(1, { slowBrokers: [2] })
      await t.heartbeat(2, { slowBrokers: [3] })
    }
    assert.equal(t.controller.slowBrokers().size, 1)
    await t.passTime(probationMs + 100)
    assert.equal(t.controller.slowBrokers().size, 0)
  }))
