import assert from "node:assert/strict"
import { test } from "node:test"
import { awayPeriodMs } from "../../broker/requests/outdated-metadata.js"
import { Errors } from "../../core/protocol/errors.js"
import { fetch } from "../../core/protocol/messages/fetch.js"
import { ids, otherThan } from "./fixtures/loaded-cluster.js"
import { cut, inWatchedCluster } from "./fixtures/watched-cluster.js"

test("of two nodes without a link, one gives up its roles and is not ready, and the other stays ready", () =>
  inWatchedCluster(async (cluster, t) => {
    const ends = ids.filter((id) => id !== cluster.controller)
    cut(t, ends[0]!, ends)
    const { writeMs, readMs } = await cluster.watch(4000)
    assert.ok(Math.max(writeMs, readMs) <= 2000, `${writeMs}, ${readMs}`)
    const { changes } = cluster
    for (let second = 0; second < 20; second++, await t.passTime(1000))
      for (const id of ids) {
        const checks = t.of(id).node!.readiness()
        assert.equal(
          checks.every(({ isOk }) => isOk),
          !cluster.isOut(id),
          JSON.stringify(checks),
        )
      }
    assert.equal(ends.filter((id) => cluster.isOut(id)).length, 1)
    assert.equal(cluster.changes, changes)
  }))

test("a node that is cut off names no leader in its refusals, and says that it is alone", () =>
  inWatchedCluster(async (cluster, t) => {
    const id = otherThan(cluster.controller)
    cut(t, id, ids)
    await t.passTime(2000)
    const topics = [{ topic: "t", partitions: [{ partition: id - 1, fetchOffset: 0, partitionMaxBytes: 1 }] }]
    const request = { maxWaitMs: 0, minBytes: 1, topics, forgottenTopicsData: [] }
    const { responses } = await t.ask(id, fetch, request as never, { version: 12 })
    const { errorCode, currentLeader } = responses[0]!.partitions[0]!
    assert.deepEqual([errorCode, currentLeader?.leaderId ?? -1], [Errors.NOT_LEADER_OR_FOLLOWER, -1])
    await t.passTime(2000)
    assert.match(JSON.stringify(t.of(id).node!.conditions()), /reaches no other broker/)
  }))

test("what a node has seen while it had no controller takes no role from another one", () =>
  inWatchedCluster(async (cluster, t) => {
    const { controller } = cluster
    const end = cut(t, otherThan(controller), [controller])
    await t.passTime(12_000)
    const leaders = cluster.partitions.map(({ leader }) => leader)
    end()
    await cluster.until(() => cluster.isWhole, 30_000)
    assert.deepEqual([cluster.controller, cluster.partitions.map(({ leader }) => leader)], [controller, leaders])
  }))

for (const how of ["kill", "power"] as const)
  test(`after a ${how === "kill" ? "kill" : "power cut"} of the others, the last survivor serves its records`, () =>
    inWatchedCluster(async (cluster, t) => {
      for (const id of [2, 3]) t.of(id).machine.crash(how)
      const counts = new Set<number>()
      for (const endMs = t.world.nowMs + 2 * awayPeriodMs; t.world.nowMs < endMs; await t.passTime(1700)) {
        const [client, fromMs] = [cluster.newClient([1]), t.world.nowMs]
        let count = 0
        const topics = [{ topic: "t", partition: 0 }]
        for await (const _ of client.consumer({ partitions: topics, from: "earliest", until: "latest" })) count++
        assert.ok(t.world.nowMs - fromMs < 5000, `${t.world.nowMs - fromMs} ms`)
        counts.add(count)
        await client.close()
      }
      assert.ok(counts.size === 1 && !counts.has(0), [...counts].join())
    }))
