import assert from "node:assert/strict"
import { test } from "node:test"
import { Lookup } from "../../../client/cluster/lookup.js"
import { ClientCore } from "../../../client/core.js"
import { parseBootstrap } from "../../../client/options/options.js"
import { connectionSecurity } from "../../../client/options/security-options.js"
import { clientPort, inClusterWorld } from "../../../programs/node/fixtures/cluster-world.js"
import type { QuerySession } from "../contract.js"
import { StoredQueries } from "./stored-queries.js"
import { queriesTopic } from "./topic-name.js"

test("the topic of the queries gets one replica on each of two machines with four brokers", () =>
  inClusterWorld([1, 2], async (t) => {
    const starts = [1, 2].flatMap((id) => {
      const settings = { "controller.quorum.voters": t.voters([1, 2]), "ottla.machine.id": `machine-${id}` }
      return [t.start(id, settings), t.startBeside(id, 1, settings)]
    })
    await Promise.all(starts)
    const { env } = t.world.addNode("service")
    const bootstrap = [`${t.addressOf(1)}:${clientPort}`]
    const client = new ClientCore(env, { bootstrap })
    const lookup = new Lookup(env, parseBootstrap(bootstrap), 30_000, connectionSecurity(env, {}))
    const admin = client.admin()
    await new StoredQueries({ client, admin } as QuerySession, lookup, "secret").write("counts", null)
    const topic = (await admin.describeTopics([queriesTopic]))[0]!
    assert.equal(topic.error ?? topic.partitions[0]!.replicas.length, 2)
    await client.close()
  }))
