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
