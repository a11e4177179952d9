import assert from "node:assert/strict"
import { test } from "node:test"
import type { Cluster } from "../../client/cluster.js"
import { KeyTable } from "../../coordinator/keys/key-table.js"
import { World } from "../../sim/world.js"
import { KeyStore } from "./key-store.js"

test("a gateway warns if its brokers cannot store keys", async () => {
  const world = new World(1)
  const { env } = world.addNode("gateway")
  const cluster = { env, ownLane: () => "own", askAny: async () => ({ hasQueues: false }) } as unknown as Cluster
  await world.run(() => new KeyStore(cluster, new KeyTable(env.clock), "").open("/topics/t/messages", "key"))
  assert.match(JSON.stringify(world.logLines), /a key holds only at this gateway and until its restart/)
})
