import assert from "node:assert/strict"
import { test } from "node:test"
import { Client } from "../../src/client/index.js"
import { Cluster } from "./cluster.js"

test("three nodes get only their ids and addresses, keep three replicas, and return with their records", async () => {
  await using cluster = await Cluster.create()
  assert.deepEqual(Object.keys(cluster.node(1).options.settings), ["node.id", "listeners", "controller.quorum.voters"])
  await cluster.start()
  await using client = new Client({ bootstrap: cluster.bootstrap, logger: {} })
  await client.admin().createTopics([{ name: "t", partitions: 1 }])
  await client.producer().send({ topic: "t", value: "v" })
  await cluster.kill()
  await cluster.start()
  const values = await Array.fromAsync(client.consumer({ topics: ["t"], until: "latest" }), ({ value }) => `${value}`)
  assert.deepEqual(values, ["v"])
  const [topic] = await client.admin().describeTopics(["t"])
  assert.equal(topic?.error ?? topic?.partitions[0]?.replicas.length, 3)
})

test("a start that fails names the cause, and ends the nodes that wait for a majority", async () => {
  await using cluster = await Cluster.create({
    optionsOf: ({ id }) => (id === 1 ? {} : { settings: { "num.partitions": "many" } }),
  })
  await assert.rejects(cluster.start(), /node [23] ended.*num\.partitions/s)
  assert.deepEqual(cluster.processes, [])
})
