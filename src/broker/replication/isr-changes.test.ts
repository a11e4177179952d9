import assert from "node:assert/strict"
import { test } from "node:test"
import { Errors } from "../../core/protocol/errors.js"
import { inReplicationWorld, type ReplicationTest } from "./fixtures/replication-test.js"
import type { AlterRequest } from "./fixtures/tiny-controller.js"

const isrOf = (t: ReplicationTest) => [...t.controller.partition("t").isr].sort()

test("a replica that falls behind leaves the in-sync set, and joins again when it has caught up", async () => {
  await inReplicationWorld(
    async (t) => {
      await t.createTopic()
      await t.produceAll(2)
      // Idle for longer than the lag time, but no follower is behind.
      await t.pass(5000)
      assert.deepEqual(isrOf(t), [0, 1, 2])
      t.cut(0, 2)
      const sent = t.produce("x", { timeoutMs: 20_000 })
      await t.pass(1500)
      assert.deepEqual(isrOf(t), [0, 1, 2])
      assert.equal((await sent).errorCode, Errors.NONE)
      assert.deepEqual(isrOf(t), [0, 1])
      t.heal()
      await t.converged("t", 0, 60_000)
      assert.deepEqual(isrOf(t), [0, 1, 2])
    },
    { cluster: { lagTimeMaxMs: 2000 } },
  )
})

test("a proposal is repeated until the controller decides, and stays valid until the metadata arrives", async () => {
  await inReplicationWorld(async (t) => {
    await t.createTopic()
    await t.produceAll(2)
    t.crash(2)
    t.controller.isReachable = false
    await t.start(2)
    await t.pass(500)
    assert.deepEqual(isrOf(t), [0, 1])
    // The proposal was not refused. The brokers in it count for the high watermark, because they may be in sync
    // already.
    assert.deepEqual(t.replica(0).leadership!.proposedIsr, [0, 1, 2])
    t.controller.refuseNext.push(Errors.UNKNOWN_SERVER_ERROR, Errors.INELIGIBLE_REPLICA)
    t.controller.isReachable = true
    await t.converged()
    assert.deepEqual(isrOf(t), [0, 1, 2])
  })
})

test("only a proposal whose request has failed is marked as repeated", (context) =>
  inReplicationWorld(async (t) => {
    await t.createTopic()
    const { mock } = context.mock.method(t.controller, "alterPartition")
    for (const isReachable of [true, false, true]) {
      t.crash(2)
      t.controller.isReachable = isReachable
      await t.start(2)
      await t.pass(500)
      t.controller.isReachable = true
      await t.converged()
    }
    assert.deepEqual(
      mock.calls.map(({ arguments: [request] }) => request.isRepeated),
      [false, true, false],
    )
  }))

test("a proposal for a newer epoch is not marked, also if the metadata arrives before the refusal", (context) =>
  inReplicationWorld(async (t) => {
    await t.createTopic()
    t.crash(2)
    t.controller.isReachable = false
    await t.start(2)
    await t.pass(500)
    const { partitionEpoch } = t.controller.partition("t")
    const answer = t.controller.alterPartition.bind(t.controller)
    context.mock.method(t.controller, "alterPartition", (request: AlterRequest) => {
      t.controller.refuseNext.push(Errors.INELIGIBLE_REPLICA)
      const response = answer(request)
      if (request.isRepeated) t.controller.change("t", 0, {})
      return t.world.sleep(1000).then(() => response)
    })
    t.controller.isReachable = true
    await t.pass(10_000)
    assert.equal(t.controller.partition("t").partitionEpoch, partitionEpoch + 1)
  }))

// KIP-841, KIP-903.
test("a broker that is fenced, shuts down or has restarted since does not join", async () => {
  await inReplicationWorld(async (t) => {
    await t.createTopic()
    await t.produceAll(2)
    t.controller.setShuttingDown(2)
    t.controller.leaveIsr("t", 0, 2)
    await t.pass(1000)
    await t.produceAll(1, "w")
    assert.deepEqual(isrOf(t), [0, 1])
    const { leadership } = t.replica(0)
    assert.equal(t.controller.asked, 0)
    assert.equal(leadership!.proposedIsr, undefined)
    await t.restart(2)
    await t.converged()
    assert.deepEqual(isrOf(t), [0, 1, 2])
  })
})

// KIP-392.
