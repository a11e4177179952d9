import assert from "node:assert/strict"
import { test } from "node:test"
import type { Admin } from "../../../client/admin/admin.js"
import { inThreeNodes } from "../../../client/admin/fixtures/admin-world.js"
import { ClientCore } from "../../../client/core.js"
import { type ClusterWorld, inClusterWorld } from "../../node/fixtures/cluster-world.js"
import type { Condition } from "../../../core/observe/conditions.js"
import { health } from "./queries.js"

async function printed(t: ClusterWorld, admin: Admin): Promise<string> {
  const { text, exitCode } = await health({ admin, env: t.clients.env, say: () => {} })
  return [exitCode, ...text.slice(1).map((line) => line.trim())].join(" | ")
}

function report(t: ClusterWorld, id: number, level: Condition["level"]): void {
  t.of(id).node!.conditions = () => [{ kind: "memory", level, text: "little memory", remedy: "add some" }]
}

test("a resource near its end is a warning, and one that has ended is not healthy", () =>
  inThreeNodes(async (t, admin) => {
    await t.passTime(1000)
    assert.equal(await printed(t, admin), "0 | healthy")
    report(t, 2, "near")
    assert.equal(await printed(t, admin), "0 | warning: node 2: little memory. Remedy: add some | healthy")
    report(t, 2, "reached")
    assert.equal(await printed(t, admin), "1 | node 2: little memory. Remedy: add some | not healthy")
  }))

test("health has the conditions of a controller that the client cannot reach", () =>
  inClusterWorld([1, 2], async (t) => {
    const voters = { "controller.quorum.voters": t.voters([1]) }
    await Promise.all([
      t.start(1, { ...voters, "process.roles": "controller" }),
      t.start(2, { ...voters, "process.roles": "broker" }),
    ])
    t.world.network.cutLink("clients", "node-1")
    report(t, 1, "reached")
    const client = new ClientCore(t.clients.env, { bootstrap: `${t.addressOf(2)}:9092` })
    assert.match(await printed(t, client.admin()), /^1 \| node 1: little memory/)
    await client.close()
  }))

test("an unfenced broker that does not respond is not healthy, and delays the result by a bounded time", () =>
  inThreeNodes(async (t, admin) => {
    await t.passTime(1000)
    t.world.network.cutLink("clients", "node-3")
    const beganMs = t.world.nowMs
    assert.match(await printed(t, admin), /^1 \| node 3: the broker does not respond .* Remedy: /)
    assert.ok(t.world.nowMs - beganMs < 20_000, `${t.world.nowMs - beganMs} ms`)
  }))

test("health does not believe a broker with old metadata", () =>
  inThreeNodes(async (t, admin) => {
    await admin.createTopics([{ name: "t", partitions: 3, replicationFactor: 3 }])
    await t.passTime(1000)
    for (const other of ["node-2", "node-3"]) t.world.network.cutLink("node-1", other)
    await t.passTime(30_000)
    for (let call = 0; call < 8; call++)
      assert.match(await printed(t, admin), /1 broker fenced.*3 partitions with replicas that are not in sync/)
  }))

test("health warns while compaction keeps a deleted group for an absent broker", () =>
  inClusterWorld([1, 2], async (t) => {
    const start = (id: number) =>
      t.start(id, {
        "controller.quorum.voters": t.voters([1]),
        "process.roles": id === 1 ? "broker,controller" : "broker",
        "offsets.topic.num.partitions": "1",
        "offsets.topic.replication.factor": "2",
        "log.roll.ms": "500",
        "log.cleaner.backoff.ms": "500",
        "log.cleaner.min.cleanable.ratio": "0.01",
      })
    await Promise.all([1, 2].map(start))
    const client = new ClientCore(t.clients.env, { bootstrap: `${t.addressOf(1)}:9092` })
    const admin = client.admin()
    await admin.createTopics([{ name: "t", partitions: 1, replicationFactor: 2 }])
    const commit = async (group: string) => {
      await t.passTime(1000)
      await admin.alterGroupOffsets(group, [{ topic: "t", partition: 0, offset: 0n }])
      await t.passTime(1000)
    }
    await commit("gone")
    await t.stop(2)
    await commit("other")
    assert.doesNotMatch(await printed(t, admin), /compaction/)
    await admin.deleteGroups(["gone"])
    await commit("other")
    assert.match(
      await printed(t, admin),
      /warning: node 1: compaction keeps .* \(__consumer_offsets-0\) .* on broker 2 /,
    )
    await start(2)
    await t.passTime(3000)
    assert.doesNotMatch(await printed(t, admin), /compaction/)
    await client.close()
  }))
