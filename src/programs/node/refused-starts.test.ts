import assert from "node:assert/strict"
import { test } from "node:test"
import { describeCluster } from "../../core/protocol/messages/describe-cluster.js"
import { type ClusterWorld, inClusterWorld } from "./fixtures/cluster-world.js"

const ids = [1, 2, 3]
const bootstrap = (t: ClusterWorld) => ({ "controller.quorum.bootstrap.servers": t.servers(ids) })

/** Three running nodes and another machine. */
async function besideACluster(story: (t: ClusterWorld) => Promise<void>): Promise<void> {
  await inClusterWorld([1, 2, 3, 4, 5], async (t) => {
    await t.startAll(bootstrap(t), ids)
    await story(t)
    for (const id of ids) {
      const { brokers } = await t.ask(id, describeCluster, {
        includeClusterAuthorizedOperations: false,
        includeFencedBrokers: false,
      })
      assert.ok(
        ids.every((each) => brokers.some(({ brokerId }) => brokerId === each)),
        "the others go on",
      )
    }
  })
}

test("a disk of another node is refused", async () => {
  await besideACluster(async (t) => {
    await t.start(4, { ...bootstrap(t), "process.roles": "broker" })
    await t.stop(4)
    assert.match(
      await t.refusal(4, { ...bootstrap(t), "process.roles": "broker", "node.id": "5" }),
      /\/data belongs to node 4, and this is node 5: correct node.id or log.dirs/,
    )
  })
})

test("disks of two clusters are refused", async () => {
  await besideACluster(async (t) => {
    await t.start(4, { "log.dirs": "/alone" })
    await t.stop(4)
    const settings = { ...bootstrap(t), "process.roles": "broker" }
    await t.start(4, { ...settings, "log.dirs": "/data" })
    await t.stop(4)
    assert.match(
      await t.refusal(4, { ...settings, "log.dirs": "/data,/alone" }),
      /\/alone belongs to cluster \S+, and this node to \S+/,
    )
  })
})

test("a node of another cluster is refused with the names of both clusters", async () => {
  await besideACluster(async (t) => {
    const alone = await t.start(4, {})
    await t.stop(4)
    const reason = await t.refusal(4, { ...bootstrap(t), "process.roles": "broker" })
    assert.match(reason, /\/data belongs to cluster .*, but the controller at 10\.0\.0\.\d:9093 to cluster /)
    assert.ok(reason.includes(t.of(1).node!.clusterId), reason)
    assert.ok(reason.includes(alone.clusterId), reason)
  })
})

test("a broker with the id of a running one is refused, and the running one continues", async () => {
  await besideACluster(async (t) => {
    const settings = { ...bootstrap(t), "process.roles": "broker", "initial.broker.registration.timeout.ms": "10000" }
    await t.start(4, settings)
    assert.match(await t.refusal(5, { ...settings, "node.id": "4" }), /another running broker has node.id=4/)
    await t.passTime(5000)
    assert.deepEqual(t.of(4).fatal, [])
  })
})
