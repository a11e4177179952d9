import assert from "node:assert/strict"
import { test } from "node:test"
import { everyNth } from "../../../verify/harness/series.js"
import { probationMs } from "../../broker/controller/rules/slow-brokers.js"
import { readHealth } from "../../client/admin/placement/read-state.js"
import { otherThan } from "./fixtures/loaded-cluster.js"
import { inWatchedCluster, type WatchedCluster } from "./fixtures/watched-cluster.js"

const slowBrokerTexts = async (cluster: WatchedCluster): Promise<string[]> =>
  (await readHealth(cluster.client.admin())).warnings.flatMap(({ kind, text }) => (kind === "slow-broker" ? text : []))

const setForAll = (cluster: WatchedCluster, name: string, value: string): Promise<unknown> =>
  cluster.client.admin().incrementalAlterConfigs([{ type: "broker", name: "", changes: [{ name, value }] }])

for (const [side, isNew] of everyNth(4, [
  ["leader", true],
  ["follower", true],
  ["leader", false],
  ["follower", false],
] as const))
  test(`a node returns after its probation although the ${side} throttles its ${isNew ? "new" : "old"} replica`, () =>
    inWatchedCluster(async (cluster, t) => {
      const [admin, producer] = [cluster.client.admin(), cluster.client.producer()]
      const configs = { [`${side}.replication.throttled.replicas`]: "*" }
      await admin.createTopics([{ name: "archive", assignments: [isNew ? [1, 2] : [1, 2, 3]], configs }])
      await setForAll(cluster, `${side}.replication.throttled.rate`, "5000")
      const write = (): Promise<unknown> => producer.send({ topic: "archive", value: Buffer.alloc(10_000) })
      for (let count = 0; count < 5; count++) await write()
      t.of(3).machine.pause(1000)
      await cluster.until(() => cluster.isOut(3), 1500)
      if (isNew) await admin.alterPartitionReassignments([{ topic: "archive", partition: 0, replicas: [1, 2, 3] }])
      for (const endMs = t.world.nowMs + probationMs + 5000; t.world.nowMs < endMs; await t.passTime(500)) await write()
      assert.ok(cluster.isWhole)
      assert.deepEqual(await slowBrokerTexts(cluster), [])
    }))

test("after the pauses of two nodes, one of them the active controller, each leads its partitions again", () =>
  inWatchedCluster(async (cluster, t) => {
    const { controller } = cluster
    t.of(otherThan(controller)).machine.pause(800)
    await t.passTime(14_000)
    t.of(controller).machine.pause(800)
    await cluster.until(() => cluster.isOut(controller), 2000)
    await cluster.until(() => cluster.isWhole, probationMs + 5000)
    await cluster.until(() => cluster.partitions.every(({ leader, replicas }) => leader === replicas[0]), 2000)
  }))

test("health has the backlog of a slow node, and the operator can end its probation", () =>
  inWatchedCluster(async (cluster, t) => {
    const id = otherThan(cluster.controller)
    t.of(id).machine.disk.options.syncLatencyNs = { least: 1e9, spread: 0 }
    await t.passTime(6000)
    const [text] = await slowBrokerTexts(cluster)
    assert.match(text!, /would have waited .* It lacks \d+ records, about [\d.]+ kB, and copies [\d.]+ k?B\/s\. /)
    assert.match(text!, /If another node failed now, writes with acks=all would stop for about [1-9] s/)
    await setForAll(cluster, "ottla.broker.probation.enable", "false")
    await t.passTime(1000)
    assert.deepEqual(await slowBrokerTexts(cluster), [])
  }))
