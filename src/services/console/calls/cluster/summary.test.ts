import assert from "node:assert/strict"
import { test } from "node:test"
import { inThreeNodes } from "../../../../client/admin/fixtures/admin-world.js"
import { consoleOn, loadAllCode } from "../../fixtures/console-world.js"

await loadAllCode()

test("the summary names what a stopped broker causes, and a lost quorum does not block it", () =>
  inThreeNodes(async (t, admin) => {
    const c = consoleOn(t.clients.env, t.addressOf(1))
    await admin.createTopics([
      { name: "strict", partitions: 1, replicationFactor: 3, configs: { "min.insync.replicas": "3" } },
      { name: "single-copy", partitions: 3, replicationFactor: 1 },
    ])
    await t.passTime(1000)
    const healthy = await c.call("cluster.describe", {})
    assert.deepEqual([healthy.problems, healthy.topics, healthy.partitions], [[], 2, 4])
    assert.deepEqual(
      healthy.brokers.map(({ replicas }) => replicas),
      [2, 2, 2],
    )
    await admin.createTopics([{ name: "_schemas", partitions: 1, replicationFactor: 3 }])
    await t.passTime(1000)
    const counted = await c.call("cluster.describe", {})
    assert.deepEqual([counted.topics, counted.partitions], [2, 4])
    await admin.deleteTopics(["_schemas"])
    await t.stop(3)
    await t.passTime(15_000)
    const { problems, brokers } = await c.call("cluster.describe", {})
    assert.deepEqual(
      brokers.map(({ state }) => state),
      ["running", "running", "fenced"],
    )
    assert.deepEqual(
      problems.map(({ text, topics }) => [text, ...topics].join(" ")),
      [
        "1 partition without a leader, and so neither readable nor writable: the records are on broker 3. single-copy",
        "1 partition below min.insync.replicas: acks=all is refused. strict",
        "Broker 3 does not serve clients. It has stopped, or cannot reach the controller.",
        "1 voter of the metadata quorum lagging or silent: 3.",
        "2 partitions with replicas that are not in sync. single-copy strict",
      ],
    )
    const replicas = await c.call("cluster.replicas", { broker: 3 })
    assert.deepEqual(
      replicas.map(({ role }) => role),
      ["not in sync", "not in sync"],
    )
    t.crash(2)
    await t.passTime(15_000)
    const beganMs = t.world.nowMs
    const lost = await c.call("cluster.describe", {})
    assert.match(lost.problems[0]!.text, /^The metadata quorum does not respond/)
    assert.deepEqual(
      lost.brokers.map(({ state }) => state),
      ["running", "silent", "fenced"],
    )
    assert.ok(t.world.nowMs - beganMs < 7000, `${t.world.nowMs - beganMs} ms`)
  }))
