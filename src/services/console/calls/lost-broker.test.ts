import assert from "node:assert/strict"
import { test } from "node:test"
import { inThreeNodes } from "../../../client/admin/fixtures/admin-world.js"
import { consoleOn, loadAllCode } from "../fixtures/console-world.js"

await loadAllCode()

for (const how of ["killed", "silent"] as const)
  test(`with a ${how} broker, lists have the rows of the others and name it, and other reads get status 503`, () =>
    inThreeNodes(async (t, admin, client) => {
      const c = consoleOn(t.clients.env, t.addressOf(1))
      await admin.createTopics([{ name: "t", partitions: 3, replicationFactor: 3 }])
      for (let index = 0; index < 6; index++) {
        await admin.alterGroupOffsets(`g${index}`, [{ topic: "t", partition: 0, offset: 0n }])
        await client.producer({ transactionalId: `x${index}` }).transaction((x) => x.send({ topic: "t", value: "v" }))
      }
      await c.call("cluster.describe", {})
      const groups = (await admin.listGroups()).filter(({ coordinator }) => coordinator !== 2)
      const transactions = (await admin.listTransactions()).filter(({ coordinator }) => coordinator !== 2)
      if (how === "killed") t.crash(2)
      else t.world.network.cutLink(t.clients.name, t.of(2).machine.name)
      const lists = await Promise.all([c.call("groups.list", {}), c.call("transactions.list", {})])
      assert.deepEqual(
        lists.map(({ rows }) => rows.map(({ id }) => id)),
        [groups.map(({ groupId }) => groupId), transactions.map(({ transactionalId }) => transactionalId)],
      )
      for (const { gaps } of lists)
        assert.match(gaps.join(), /^Broker 2 does not respond, so its [a-z ]+ are missing\.$/)
      for (const name of ["2", "9"]) assert.equal((await c.send("settings.list", { type: "broker", name })).status, 503)
      assert.equal((await c.send("records.describe", { topic: "absent" })).status, 404)
    }))
