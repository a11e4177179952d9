import assert from "node:assert/strict"
import { test } from "node:test"
import { readState } from "../../../client/admin/placement/read-state.js"
import { ClientCore } from "../../../client/core.js"
import { ThrottleShare } from "../../node/balancer/throttle-share.js"
import { type ClusterWorld, controllerPort, inClusterWorld } from "../../node/fixtures/cluster-world.js"
import { drain, drainNode } from "./change.js"
import { moving, refusedWith } from "./fixtures/operating.js"
import { removeBroker, removeNode } from "./members.js"
import { brokers as listBrokers } from "./queries.js"
import type { Session } from "./session.js"

const real = { dryRun: false }
const voters = [1, 2, 3, 4]
const ofFourth = [4, 1004, 2004]
const removal = /was removed with `ottla cluster remove-node`.*To add it again, empty/

const common = (t: ClusterWorld): Record<string, string> => ({
  "controller.quorum.voters": t.voters(voters),
  "metadata.log.max.snapshot.interval.ms": "1000",
})

/** The settings of broker 4, 1004 or 2004. They all run on the machine of node 4. */
const fourth = (t: ClusterWorld, id: number, disk = "/data"): Record<string, string> => ({
  ...common(t),
  "ottla.machine.id": "machine-4",
  "node.id": String(id),
  "log.dirs": `${disk}-${id}`,
  "metadata.log.dir": `${disk}-metadata-${id}`,
  ...(id !== 4 && {
    "process.roles": "broker",
    listeners: `PLAINTEXT://${t.addressOf(4)}:${9092 + 10 * ofFourth.indexOf(id)}`,
  }),
})

/** Four voters and a topic. By default, node 4 has three brokers. */
const withNodes = (
  story: (t: ClusterWorld, session: Session) => Promise<void>,
  settingsOfFourth = (t: ClusterWorld) => ofFourth.map((id) => fourth(t, id)),
): Promise<void> =>
  inClusterWorld(voters, async (t) => {
    await Promise.all([t.startAll(common(t), [1, 2, 3]), ...settingsOfFourth(t).map((each) => t.start(4, each))])
    const client = new ClientCore(t.clients.env, { bootstrap: `${t.addressOf(1)}:9092` })
    const admin = client.admin()
    await t.until("all vote", async () => (await admin.describeQuorum()).voters[3])
    await admin.createTopics([{ name: "t", partitions: 12, replicationFactor: 2 }])
    await story(t, { admin, env: t.clients.env, say: () => {} })
    await client.close()
  })

async function members({ admin }: Session): Promise<string> {
  const { brokers } = await admin.describeCluster({ includeFenced: true })
  return [brokers, (await admin.describeQuorum()).voters].map((all) => all.map(({ id }) => id).sort()).join(" and ")
}

async function loseFourth(t: ClusterWorld, session: Session): Promise<void> {
  t.crash(4)
  await t.passTime(10_000)
  assert.equal((await drainNode(session, moving, 4)).text.at(-1), "next: ottla cluster remove-node 4")
}

test("no command advises to stop a node while one of its brokers has replicas", () =>
  withNodes(async (_, session) => {
    const advice = /node 4 still has replicas on broker 1004, 2004.*drain-node 4$/
    assert.match((await drain(session, moving, 4)).text.at(-1)!, advice)
    await refusedWith(removeBroker(session, real, 4), advice)
    await refusedWith(removeNode(session, real, 4), /node 4 has \d+ partitions.*drain-node 4/)
    await refusedWith(drainNode(session, moving, 1004), /1004 is a broker of node 4/)
  }))

test("drain-node copies each replica of a node once, and the brokers of the node share the throttle", () =>
  withNodes(async (t, session) => {
    const { partitions } = await readState(session.admin)
    const held = partitions.filter(({ replicas }) => replicas.some((id) => ofFourth.includes(id))).length
    const rates = new Map<string, unknown>()
    const alter = session.admin.incrementalAlterConfigs
    const recording: typeof alter = (resources) => {
      for (const { name, changes } of resources)
        for (const change of changes)
          if (change.name.endsWith(".rate") && "value" in change) rates.set(name, change.value)
      return alter(resources)
    }
    Object.assign(session.admin, { incrementalAlterConfigs: recording })
    const { data, text } = await drainNode(session, { ...moving, concurrency: 50, throttle: 30_000 }, 4)
    assert.deepEqual(data, { node: 4, brokers: ofFourth, moved: held })
    assert.equal(text.at(-1), "stop it, then: ottla cluster remove-node 4")
    assert.equal([1, ...ofFourth].map((id) => rates.get(String(id))).join(), "30000,10000,10000,10000")
    await refusedWith(removeNode(session, real, 4), /node 4 is running/)
    await refusedWith(session.admin.retireBroker(4), /Broker 4 is running/)

    // These moves cannot end, so the metadata keeps them.
    t.crash(4)
    await t.passTime(10_000)
    const share = new ThrottleShare(4, () => t.of(1).node!.image)
    for (const [partition, id] of ofFourth.entries()) {
      await session.admin.alterPartitionReassignments([{ topic: "t", partition, replicas: [1, id] }])
      await t.passTime(100)
      assert.equal(share.of(600), 600 / (partition + 1))
    }
  }))

test("a removed node is refused with its old disk, also after snapshots and restarts, and joins with an empty one", () =>
  withNodes(async (t, session) => {
    const { directoryId } = (await session.admin.describeQuorum()).voters.find(({ id }) => id === 4)!
    await loseFourth(t, session)
    await removeNode(session, real, 4)
    await t.passTime(2000)
    for (const id of [1, 2, 3]) t.crash(id)
    await t.startAll(common(t), [1, 2, 3])
    for (const id of ofFourth) assert.match(await t.refusal(4, fourth(t, id)), removal)
    const endpoint = { name: "CONTROLLER", host: t.addressOf(4), port: controllerPort }
    await refusedWith(session.admin.addVoter({ id: 4, directoryId, endpoint }), removal)
    assert.equal(await members(session), "1,2,3 and 1,2,3")
    await Promise.all(ofFourth.map((id) => t.start(4, fourth(t, id, "/empty"))))
    await t.passTime(5000)
    assert.equal(await members(session), "1,1004,2,2004,3,4 and 1,2,3,4")
  }))

test("remove-node goes on after an interruption at each step", () =>
  withNodes(async (t, session) => {
    await loseFourth(t, session)
    await removeNode(session, { dryRun: true }, 4)
    const { retireBroker } = session.admin
    const interrupt = () => Promise.reject(new Error("interrupted"))
    Object.assign(session.admin, {
      retireBroker: (id: number) => retireBroker(id).then(interrupt),
    })
    for (let step = 0; step < 3; step++) await assert.rejects(removeNode(session, real, 4), /interrupted/)
    Object.assign(session.admin, { retireBroker })
    await removeNode(session, real, 4)
    assert.equal(await members(session), "1,2,3 and 1,2,3")
  }))

test("a broker that does not respond stays on the machine of its node", () =>
  withNodes(async (t, session) => {
    t.crash(4)
    await t.passTime(10_000)
    await t.start(4, fourth(t, 4))
    const { brokers } = await readState(session.admin)
    assert.deepEqual(new Set(brokers.filter(({ id }) => id > 3).map(({ machine }) => machine)), new Set(["machine-4"]))
  }))

test("a drain names a target that is absent, and its broker shows the replicas that it still has", () =>
  withNodes(async (t, session) => {
    t.crash(4)
    await t.passTime(10_000)
    const held = (await readState(session.admin)).partitions.filter(({ replicas }) => replicas.includes(3))
    await session.admin.alterPartitionReassignments(
      held.map(({ topic, partition, replicas }) => ({
        topic,
        partition,
        replicas: [1, replicas.includes(4) ? 1004 : 4],
      })),
    )
    await t.passTime(1000)
    assert.match(
      (await listBrokers(session)).text.find((line) => line.startsWith("3"))!,
      new RegExp(`serving +\\d+ +${held.length} `),
    )
    await refusedWith(drain(session, { ...moving, timeout: 5 }, 3), /waits for broker 4/)
  }))

test("a broker may register again after remove-broker", () =>
  withNodes(async (t, session) => {
    await loseFourth(t, session)
    await removeBroker(session, real, 1004)
    await t.start(4, fourth(t, 1004))
  }))

const onlyController = (t: ClusterWorld) => ({ ...common(t), "process.roles": "controller" })

test("a removed node that is only a controller does not join the voters, and ends with the reason", () =>
  withNodes(
    async (t, session) => {
      t.crash(4)
      await t.passTime(10_000)
      await removeNode(session, real, 4)
      await t.start(4, onlyController(t))
      assert.match(await t.until("it ends", () => t.of(4).fatal[0]), removal)
      assert.equal(await members(session), "1,2,3 and 1,2,3")
    },
    (t) => [onlyController(t)],
  ))

test("a node that is only a controller is not removed while it runs, but directly after its stop", () =>
  withNodes(
    async (t, session) => {
      for (const dryRun of [true, false]) await refusedWith(removeNode(session, { dryRun }, 4), /node 4 is running/)
      await t.stop(4)
      const stoppedMs = session.env.clock.monotonicMs()
      await removeNode(session, real, 4)
      assert.ok(session.env.clock.monotonicMs() - stoppedMs < 1200)
      assert.equal(await members(session), "1,2,3 and 1,2,3")
    },
    (t) => [onlyController(t)],
  ))
