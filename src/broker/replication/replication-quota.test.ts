import assert from "node:assert/strict"
import { test } from "node:test"
import { inReplicationWorld } from "./fixtures/replication-test.js"
import { ReplicationQuota } from "./replication-quota.js"
import { ByteBudget } from "../../core/base/byte-budget.js"

test("a budget is used at its rate, and excess bytes are subtracted from the next seconds", () => {
  let nowMs = 0
  const budget = new ByteBudget(
    () => nowMs,
    () => 1000,
  )
  assert.equal(budget.isSpent, false)
  budget.spend(2500)
  assert.equal(budget.isSpent, true)
  nowMs = 1400
  assert.equal(budget.isSpent, true)
  nowMs = 1600
  assert.equal(budget.isSpent, false)
  nowMs = 100_000
  budget.spend(1000)
  assert.equal(budget.isSpent, true)
})

test("a throttle applies to the replicas in its setting", () => {
  const settings = new Map([
    ["all", "*"],
    ["some", "0:7,3:1"],
    ["none", ""],
  ])
  const quota = new ReplicationQuota(
    7,
    () => 0,
    () => 1,
    (topic) => settings.get(topic)!,
    () => undefined,
  )
  const holds = (topic: string, partition: number) =>
    quota.budgetFor({ topic, partition, state: { addingReplicas: [7] } }, 7) !== undefined
  for (const topic of settings.keys()) quota.refresh(topic)
  assert.deepEqual([holds("all", 5), holds("some", 0), holds("some", 3), holds("none", 0)], [true, true, false, false])
})

// KIP-73.
for (const side of ["leader", "follower"] as const) {
  test(`a follower that catches up is limited by the rate of the ${side}, and in-sync followers are not`, async () => {
    await inReplicationWorld(
      async (t) => {
        await t.createTopic("t", { configs: { [`${side}.replication.throttled.replicas`]: "*" } })
        t.crash(2)
        const value = "x".repeat(900)
        for (let number = 0; number < 20; number++) await t.produce(value)
        const startMs = t.world.nowMs
        await t.start(2)
        await t.pass(1000)
        assert.ok(t.log(2).logEndOffset < 14, `${t.log(2).logEndOffset} records in a second`)
        const sentMs = t.world.nowMs
        for (let number = 0; number < 5; number++) assert.equal((await t.produce(value)).errorCode, 0)
        assert.ok(t.world.nowMs - sentMs < 100)
        await t.converged("t", 0, 60_000)
        assert.ok(t.world.nowMs - startMs > 3000)
      },
      { throttledRate: 5000, cluster: { fetchMaxBytes: 2000, responseMaxBytes: 2000 } },
    )
  })

  test(`the rate of the ${side} delays no write that waits for a joining follower`, async () => {
    await inReplicationWorld(
      async (t) => {
        await t.createTopic("t", { configs: { [`${side}.replication.throttled.replicas`]: "*" } })
        t.crash(2)
        await t.produceAll(1)
        t.controller.isReachable = false
        await t.start(2)
        await t.until("it is proposed", () => t.replica(0).leadership?.proposedIsr !== undefined)
        const sentMs = t.world.nowMs
        await t.produceAll(10, "x".repeat(900))
        assert.ok(t.world.nowMs - sentMs < 200, `${t.world.nowMs - sentMs} ms`)
      },
      { throttledRate: 1000 },
    )
  })
}
