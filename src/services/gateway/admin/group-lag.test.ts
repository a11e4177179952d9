import assert from "node:assert/strict"
import { test } from "node:test"
import { ClientCore } from "../../../client/core.js"
import { type GatewayWorld, inGatewayWorld } from "../fixtures/gateway-world.js"

/** The topic "t" has two partitions with three records each. */
const inWorld = (story: (g: GatewayWorld, client: ClientCore) => Promise<void>) =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic("t", 2)
    await g.post("/topics/t/messages/batch", {
      messages: [0, 0, 0, 1, 1, 1].map((partition) => ({ partition, value: "" })),
    })
    const client = new ClientCore(g.t.clients.env, { bootstrap: `${g.t.node.address}:9092` })
    await story(g, client)
    await client.close()
  })

const lag = async (g: GatewayWorld) => (await g.get("/groups/g/lag")).json

test("the lag includes partitions without a commit of a topic with commits", () =>
  inWorld(async (g, client) => {
    await client.admin().alterGroupOffsets("g", [{ topic: "t", partition: 0, offset: 2n }])
    assert.deepEqual(await lag(g), {
      group: "g",
      total_lag: 4,
      partitions: [
        { topic: "t", partition: 0, committed_offset: 2, end_offset: 3, lag: 1 },
        { topic: "t", partition: 1, committed_offset: -1, end_offset: 3, lag: 3 },
      ],
    })
  }))

for (const groupProtocol of ["classic", "consumer"] as const)
  test(`the lag includes the topics of members that have committed nothing (${groupProtocol} protocol)`, () =>
    inWorld(async (g, client) => {
      await client.consumer({ group: "g", topics: ["t"], from: "earliest", autoCommit: false, groupProtocol }).poll()
      assert.equal((await lag(g)).total_lag, 6)
    }))

test("the lag includes the topics of a consumer that has no partitions yet, unless they are deleted", () =>
  inWorld(async (g) => {
    await g.t.createTopic("deleted")
    await g.post("/consumers/g/subscribe", { topics: ["t", "deleted"] })
    assert.equal((await lag(g)).total_lag, 6)
    await g.ask("DELETE", "/topics/deleted")
    assert.equal((await lag(g)).total_lag, 6)
  }))

test("deleted records do not count as lag, with or without a commit", () =>
  inWorld(async (g, client) => {
    await client.admin().alterGroupOffsets("g", [{ topic: "t", partition: 0, offset: 1n }])
    await client
      .admin()
      .deleteRecords([0, 1].map((partition) => ({ topic: "t", partition, before: BigInt(2 - partition) })))
    assert.equal((await lag(g)).total_lag, 3)
  }))
