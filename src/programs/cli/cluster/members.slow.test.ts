import assert from "node:assert/strict"
import { test } from "node:test"
import { readState } from "../../../client/admin/placement/read-state.js"
import { ClientCore } from "../../../client/core.js"
import { Errors } from "../../../core/protocol/errors.js"
import { incrementalAlterConfigs } from "../../../core/protocol/messages/incremental-alter-configs.js"
import { controllerPort, inClusterWorld } from "../../node/fixtures/cluster-world.js"
import { balance, drain } from "./change.js"
import { moving, operating, refusedWith, settings, voters } from "./fixtures/operating.js"
import { addController, removeBroker, removeController } from "./members.js"
import type { Session } from "./session.js"

/** Creates a topic, and returns the brokers of its replicas. */
async function brokersOfNewTopic({ admin }: Session, name: string, replicationFactor: number): Promise<unknown> {
  const [created] = await admin.createTopics([{ name, partitions: 8, replicationFactor }])
  if (created!.error !== undefined) return created!.error.code
  const partitions = (await readState(admin)).partitions.filter(({ topic }) => topic === name)
  return [...new Set(partitions.flatMap(({ replicas }) => replicas))].sort()
}

test("a drained broker gets no replica of a new topic, also after its restart, until its cordon is removed", async () => {
  await operating(async (t, session) => {
    await drain(session, moving, 3)
    assert.match(session.lines[0]!, /broker 3 is cordoned.*ottla config unset broker\/3 cordoned\.log\.dirs/)
    assert.deepEqual(await brokersOfNewTopic(session, "a", 3), [1, 2, 4])
    await t.stop(3)
    await t.start(3, settings(t))
    assert.deepEqual(await brokersOfNewTopic(session, "b", 3), [1, 2, 4])
    assert.deepEqual((await balance(session, { ...moving, leadersOnly: false })).data, { moved: 0, elected: 0 })
    const changes = [{ name: "cordoned.log.dirs", operation: "delete" } as const]
    await session.admin.incrementalAlterConfigs([{ type: "broker", name: "3", changes }])
    await t.passTime(100)
    assert.deepEqual(await brokersOfNewTopic(session, "c", 4), [1, 2, 3, 4])
  })
})

test("a broker that is drained while it is down is cordoned at once, and when it returns", async () => {
  await operating(async (t, session) => {
    t.crash(4)
    await drain(session, moving, 4)
    assert.match(session.lines[0]!, /broker 4 is cordoned/)
    assert.equal(await brokersOfNewTopic(session, "a", 4), "INVALID_REPLICATION_FACTOR")
    await t.start(4, { ...settings(t), "process.roles": "broker" })
    assert.deepEqual(await brokersOfNewTopic(session, "b", 3), voters)
  })
})

test("a request that goes directly to a controller can remove a cordon, but not set one", async () => {
  await operating(async (t, session) => {
    const { leaderId } = await session.admin.describeQuorum()
    const set = async (value: string) => {
      const configs = [{ name: "cordoned.log.dirs", configOperation: 0, value }]
      const request = { validateOnly: false, resources: [{ resourceType: 4, resourceName: "4", configs }] }
      return (await t.ask(leaderId, incrementalAlterConfigs, request, { port: controllerPort })).responses[0]!.errorCode
    }
    assert.equal(await set("/data"), Errors.INVALID_CONFIG)
    await drain(session, moving, 4)
    assert.deepEqual([await set("*"), await set("")], [Errors.NONE, Errors.NONE])
  })
})

const real = { dryRun: false }

test("the removal of one of three voters names a successor, which add-controller makes a voter", async () => {
  await operating(async (t, session) => {
    const drained = (await drain(session, moving, 3)).text.join("\n")
    assert.match(drained, /only 2 voters.*\nfirst .* add-controller 4\nstop it, then: .*remove-node 3$/)
    await t.stop(3)
    await t.passTime(1000)
    assert.match((await removeBroker(session, real, 3)).text.join("\n"), /also a voter.*\nnext: .*remove-node 3$/s)
    assert.match(
      (await removeController(session, real, 3)).text.join("\n"),
      /warning: .*only 2 voters.*add-controller 4$/s,
    )
    await refusedWith(addController(session, real, 4), /not a controller: .*broker,controller and listeners=.*again$/)
    await t.stop(4)
    await t.start(4, settings(t))
    await t.passTime(1000)
    assert.deepEqual((await addController(session, real, 4)).text, ["node 4 is a voter"])
  })
})

test("with controller.quorum.voters, the printed settings make a broker a voter, and outdated lists are named", async () => {
  await inClusterWorld([1, 2, 3, 4], async (t) => {
    const listed = { "controller.quorum.voters": t.voters(voters) }
    await t.startAll(listed, voters)
    await t.start(4, { ...listed, "process.roles": "broker" })
    const client = new ClientCore(t.clients.env, { bootstrap: `${t.addressOf(1)}:9092` })
    const session = { admin: client.admin(), env: t.clients.env, say: () => {} }
    const advice = await addController(session, real, 4).then(() => "", String)
    const lines = advice.replaceAll(":PORT", `:${controllerPort}`).matchAll(/([\w.]+)=(\S*\w)/g)
    await t.stop(4)
    await t.start(4, Object.fromEntries([...lines].map(([, name, value]) => [name!, value!])))
    await t.until("it votes", async () => (await session.admin.describeQuorum()).voters[3])
    assert.match((await removeController(session, { dryRun: true }, 3)).text[1]!, /make it a voter again: restart/)
    await t.stop(3)
    await t.passTime(3000)
    assert.deepEqual((await removeController(session, real, 3)).text.slice(1), [
      `for the next start of nodes 1, 2, 4, set controller.quorum.voters=${t.voters([1, 2, 4])}`,
      "if node 3 leaves for good, next: ottla cluster remove-node 3",
    ])
    await client.close()
  })
})
