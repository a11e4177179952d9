import assert from "node:assert/strict"
import { test } from "node:test"
import {
  type ControllerWorld,
  heartbeatIntervalMs,
  inControllerWorld,
  sessionTimeoutMs,
} from "../fixtures/controller-world.js"
import { directoryOf } from "./fixtures/cluster-test.js"
import { probationMs } from "./slow-brokers.js"

const slow = (t: ControllerWorld): Promise<unknown> =>
  t.heartbeat(1, { commitWaits: [{ brokerId: 2, brokerEpoch: t.image.brokers.get(2)!.brokerEpoch, waitMs: 600 }] })

async function silent(t: ControllerWorld): Promise<void> {
  t.silence(2)
  await t.passTime(3 * sessionTimeoutMs)
  assert.ok(t.isFenced(2))
}

/** Each takes the leadership from broker 2, and resolves when the fault has ended. */
const faults: Record<string, (t: ControllerWorld) => Promise<unknown>> = {
  "a probation": slow,
  "a full disk": (t) => t.heartbeat(2, { fullLogDirs: [directoryOf(2)] }),
  "a silence": (t) => silent(t).then(() => t.beat(2)),
  async "a probation under another controller"(t) {
    await slow(t)
    await t.passTime(20)
    t.controller.onResigned()
    t.controller = t.newController()
    t.controller.onLeadership(2)
  },
}

/** Returns the leaders shortly before the end of `probationMs`, and when the broker is in sync after it. */
async function leadersAfter(fault: (t: ControllerWorld) => Promise<unknown>, rebalances = true): Promise<number[]> {
  const leaders: number[] = []
  await inControllerWorld(
    async (t) => {
      await t.start(1, 2, 3)
      await t.topic("a", [2, 1, 3])
      await fault(t)
      await t.passTime(probationMs - 1000)
      leaders.push(t.leader("a"))
      await t.passTime(2000)
      await t.join("a")
      await t.passTime(heartbeatIntervalMs + 20)
      leaders.push(t.leader("a"))
    },
    { rebalances },
  )
  return leaders
}

for (const [name, fault] of Object.entries(faults))
  test(`a broker leads again after ${name}, unless the operator has turned that off`, async () => {
    assert.deepEqual(await leadersAfter(fault), [1, 2])
    assert.deepEqual(await leadersAfter(fault, false), [1, 1])
  })

test("a broker that has restarted waits for the periodic election", async () => {
  assert.deepEqual(await leadersAfter((t) => silent(t).then(() => t.start(2))), [1, 1])
})

test("a broker that fails again after it has got its leaderships waits twice as long", () =>
  inControllerWorld(
    async (t) => {
      await t.start(1, 2, 3)
      await t.topic("a", [2, 1, 3])
      for (const waitMs of [probationMs, 2 * probationMs]) {
        await faults["a silence"]!(t)
        await t.passTime(heartbeatIntervalMs + 20)
        await t.join("a")
        await t.passTime(waitMs - 1000 - heartbeatIntervalMs)
        assert.equal(t.leader("a"), 1)
        await t.passTime(2000 + heartbeatIntervalMs)
        assert.equal(t.leader("a"), 2)
      }
    },
    { rebalances: true },
  ))
