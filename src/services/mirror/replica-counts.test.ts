import assert from "node:assert/strict"
import { test } from "node:test"
import { ClientCore } from "../../client/core.js"
import { clientPort, inClusterWorld } from "../../programs/node/fixtures/cluster-world.js"
import { replicaCounts } from "./replica-counts.js"

test("copies get the number of replicas that the brokers set, also if their controller has another one", () =>
  inClusterWorld([1, 2, 9], async (t) => {
    const common = { "controller.quorum.voters": t.voters([9]) }
    await Promise.all([
      t.start(9, { ...common, "process.roles": "controller" }),
      t.startAll({ ...common, "process.roles": "broker", "default.replication.factor": "2" }, [1, 2]),
    ])
    await using client = new ClientCore(t.clients.env, { bootstrap: `${t.addressOf(1)}:${clientPort}` })
    for (const replicationFactor of [1, 3]) {
      const counts = await replicaCounts(client.admin(), [{ name: "copy", replicationFactor }], undefined)
      assert.deepEqual([...counts], [["copy", 2]])
    }
  }))

test("a copy is left to Ottla's default if its original has no more replicas than that can give", () =>
  inClusterWorld([1, 2], async (t) => {
    const starts = [1, 2].flatMap((id) => {
      const settings = { "controller.quorum.voters": t.voters([1, 2]), "ottla.machine.id": `machine-${id}` }
      return [t.start(id, settings), t.startBeside(id, 1, settings)]
    })
    await Promise.all(starts)
    await using client = new ClientCore(t.clients.env, { bootstrap: `${t.addressOf(1)}:${clientPort}` })
    const originals = [2, 3, 5].map((replicationFactor) => ({ name: `of-${replicationFactor}`, replicationFactor }))
    assert.deepEqual([...(await replicaCounts(client.admin(), originals, undefined)).values()], [])
  }))
