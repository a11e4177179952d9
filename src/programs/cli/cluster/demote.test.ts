import assert from "node:assert/strict"
import { test } from "node:test"
import type { Admin } from "../../../client/admin/admin.js"
import { inThreeNodes } from "../../../client/admin/fixtures/admin-world.js"
import { noCapabilities } from "../../../client/cluster/capabilities.js"
import type { ClusterWorld } from "../../node/fixtures/cluster-world.js"
import { balance } from "./change.js"
import { demoteNode } from "./demote.js"
import { brokers, health } from "./queries.js"

const sessionOf = (t: ClusterWorld, admin: Admin) => ({ admin, env: t.clients.env, say: () => {} })
const demote = async (t: ClusterWorld, admin: Admin, id: number, flags = {}) =>
  (await demoteNode(sessionOf(t, admin), { undo: false, dryRun: false, ...flags }, id)).text

const roles = (t: ClusterWorld): string[] =>
  t
    .of(1)
    .node!.image.topics.get("t")!
    .partitions.map(({ leader, isr }) => `${leader} of ${[...isr].sort()}`)

async function createTopics(admin: Admin): Promise<void> {
  await admin.createTopics([
    { name: "t", assignments: [[3, 1, 2]] },
    { name: "single", assignments: [[3]] },
  ])
}

test("a node that clients cannot reach is demoted without moving data, and keeps what no other can lead", () =>
  inThreeNodes(async (t, admin) => {
    await createTopics(admin)
    t.world.network.cutLink("clients", "node-3")
    assert.deepEqual(await demote(t, admin, 3, { dryRun: true }), ["1 leadership would leave node 3"])
    assert.deepEqual(roles(t), ["3 of 1,2,3"])
    assert.deepEqual(await demote(t, admin, 3), [
      "node 3 is demoted, and 1 leadership moved. To undo this: ottla cluster demote 3 --undo",
      "it still leads 1 partition that no other broker can lead now (single-0)",
    ])
    assert.deepEqual(roles(t), ["1 of 1,2,3"])
  }))

test("a cluster that is not Ottla's is refused, because it would store the setting without an effect", async () => {
  const admin = { capabilities: async () => noCapabilities }
  const session = { admin } as Parameters<typeof demoteNode>[0]
  await assert.rejects(demoteNode(session, { undo: false, dryRun: false }, 3), /only Ottla can demote/)
})

test("a demotion outlasts elections of preferred leaders and restarts, is a warning, and ends when it is undone", () =>
  inThreeNodes(async (t, admin) => {
    await createTopics(admin)
    await demote(t, admin, 3)
    t.crash(3)
    await t.start(3, { "controller.quorum.voters": t.voters([1, 2, 3]) })
    await t.until("it is in sync", () => roles(t)[0] === "1 of 1,2,3" || undefined)
    await admin.electLeaders()
    await t.passTime(1000)
    assert.deepEqual(roles(t), ["1 of 1,2,3"])
    assert.match((await health(sessionOf(t, admin))).text.join("\n"), /warning: .*broker 3 is demoted.*--undo/)
    assert.deepEqual(await demote(t, admin, 3, { undo: true }), [
      "node 3 may lead again, and 1 leadership returned to it",
    ])
    await t.passTime(1000)
    assert.deepEqual(roles(t), ["3 of 1,2,3"])
    assert.doesNotMatch((await health(sessionOf(t, admin))).text.join("\n"), /demoted/)
  }))

test("the list of brokers shows a demotion, and a balance promises the node no leaderships", () =>
  inThreeNodes(async (t, admin) => {
    await createTopics(admin)
    await demote(t, admin, 3)
    assert.match((await brokers(sessionOf(t, admin))).text.at(-1)!, /^3 .* serving, demoted /)
    const flags = { dryRun: true, leadersOnly: true, concurrency: 1, timeout: 10 }
    assert.match((await balance(sessionOf(t, admin), flags)).text.at(-1)!, /^0 partitions would return/)
  }))

test("an id that is no broker is refused", () =>
  inThreeNodes((t, admin) => assert.rejects(demote(t, admin, 7), /there is no broker 7; there are 1, 2, 3/)))
