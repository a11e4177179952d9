import assert from "node:assert/strict"
import { test } from "node:test"
import {
  type ControllerWorld,
  heartbeatIntervalMs,
  inControllerWorld,
  sessionTimeoutMs,
} from "../fixtures/controller-world.js"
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

const onMachines = (machines: number[][], story: (t: ControllerWorld) => Promise<void>) =>
  inControllerWorld(async (t) => {
    for (const brokerIds of machines) await t.startMachine(...brokerIds)
    await story(t)
  })

const pairs = [
  [1, 11],
  [2, 12],
  [3, 13],
]
const slowTexts = (t: ControllerWorld): string[] =>
  t.controller.conditions().flatMap(({ kind, text }) => (kind === "slow-broker" ? text : []))

test("all brokers of a slow machine leave, also if it has most brokers of the cluster", () =>
  onMachines([[1], [2, 12, 22, 32], [3]], async (t) => {
    await t.topic("a", [32, 1, 3])
    for (const id of [2, 12, 22]) await t.heartbeat(id, { syncMs: 400 })
    assert.deepEqual(await report(t, 1, 600, 2), [2, 12, 22, 32])
    assert.equal(state(t), "1 of 1,3")
    assert.match(slowTexts(t).at(-1)!, /^broker 32 is on the machine of the slow broker 2\./)
  }))

test("no machine is slow while another one that commits need is nearly as slow, however few brokers that has", () =>
  onMachines([[1, 11, 21, 31], [2], [3]], async (t) => {
    await t.heartbeat(3, { syncMs: 200 })
    assert.deepEqual(await report(t, 1, 600, 2), [])
  }))

test("at most half of the machines are out", () =>
  onMachines(pairs, async (t) => {
    await report(t, 1, 600, 2)
    await t.heartbeat(1)
    assert.deepEqual(await report(t, 11, 600, 13), [3, 13])
  }))

test("the loads of a machine's brokers add up to its grace", () =>
  onMachines(pairs, async (t) => {
    for (const id of [2, 12]) await t.heartbeat(id, { graceMs: 250 })
    assert.deepEqual(await report(t, 1, 600, 2), [])
  }))

test("a closed port takes out only its own broker", () =>
  onMachines(pairs, async (t) => {
    assert.deepEqual((await t.heartbeat(1, { unreachableBrokers: [12] })).slowBrokers, [12])
  }))

test("without the judgement a probation ends, and none begins", () =>
  inThree(async (t) => {
    await report(t, 1, 600, 2)
    t.judgesSlowness = false
    assert.deepEqual(await report(t, 1, 600, 2), [])
    await t.join("a")
    await t.passTime(heartbeatIntervalMs + 20)
    assert.equal(state(t), "2 of 2,1,3")
  }))

test("the condition has the backlog at all leaders, and names only waits that have happened as such", () =>
  inThree(async (t) => {
    await report(t, 1, 600, 2)
    assert.match(slowTexts(t)[0]!, /commits on broker 1 have waited 600 ms for it.* more$/)
    await report(t, 1, 900, 2)
    const backlog = { brokerId: 2, records: 1000, bytes: 80e6, bytesPerSecond: 4e6, isNeeded: true }
    for (const id of [1, 3]) await t.heartbeat(id, { backlogs: [backlog] })
    assert.match(slowTexts(t)[0]!, /commits on broker 1 would have waited 900 ms for it/)
    assert.match(slowTexts(t)[0]!, /lacks 2,000 records, about 160 MB, and copies 8 MB\/s\. .* stop for about 20 s$/)
  }))

const unheard: Record<string, (t: ControllerWorld) => Promise<unknown>> = {
  "have not reported to a new controller": async (t) => {
    t.controller.onResigned()
    t.controller = t.newController()
    t.controller.onLeadership(2)
  },
  "are late with their heartbeats": (t) => t.passTime(0.6 * sessionTimeoutMs),
}

for (const [name, begin] of Object.entries(unheard))
  test(`machines that ${name} do not count as faster`, () =>
    onMachines(pairs, async (t) => {
      await t.topic("a", [1, 2, 3])
      for (const id of [2, 12, 3, 13]) t.silence(id)
      await begin(t)
      await t.heartbeat(1, { syncMs: 1500 })
      assert.deepEqual([await report(t, 1, 900, 1), state(t)], [[], "1 of 1,2,3"])
    }))
