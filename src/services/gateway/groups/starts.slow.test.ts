/** With "latest", the response of subscribe fixes the start. The stories of the readers try one gateway alone. */
import assert from "node:assert/strict"
import { test } from "node:test"
import { ClientCore } from "../../../client/core.js"
import { partitionCount, placesOf, withBalancedNodes } from "../fixtures/balanced-nodes.js"
import type { GatewayWorld } from "../fixtures/gateway-world.js"
import { leaseMs, rule, workerAt } from "../fixtures/plain-worker.js"

const latest = { from: "latest" }

const committedAt = async (g: GatewayWorld): Promise<unknown[]> =>
  ((await g.get("/groups/g/lag")).json.partitions as { committed_offset: number }[]).map(
    (each) => each.committed_offset,
  )

for (const place of ["the same", "a separate"])
  rule(
    `each of two subscriptions at once responds after all starts are committed, at ${place} gateway`,
    { partitions: 2, workers: 0 },
    async (_, g) => {
      const other = place === "the same" ? g : g.another().g
      const subscribe = (at: GatewayWorld) =>
        workerAt(at)
          .subscribe(latest)
          .then(() => committedAt(g))
      for (const committed of await Promise.all([g, other].map(subscribe))) assert.deepEqual(committed, [10, 10])
      if (other !== g) await other.gateway.close()
    },
  )

rule("a subscription that a plain poll takes over while it starts succeeds", { workers: 0 }, async (worker, g) => {
  await worker.subscribe(latest)
  const second = worker.subscribe(latest)
  await g.t.passTime(100)
  await worker.poll()
  await second
})

rule("the wait for the starts of another client's member outlasts a short lease", { workers: 0 }, async (worker, g) => {
  const client = new ClientCore(g.t.clients.env, { bootstrap: `${g.t.node.address}:9092` })
  const options = { group: "g", topics: ["t"], from: "earliest", groupProtocol: "consumer", autoCommit: false } as const
  await client.consumer(options).poll()
  await worker.subscribe({ ...latest, lease_ms: leaseMs / 10 })
  await worker.poll()
  await client.close()
})

test("the start of a forwarded subscription outlasts the group's node", () =>
  withBalancedNodes(async (nodes) => {
    await nodes.store(1)
    const home = await nodes.coordinator()
    const { g } = [...nodes.running].find(([id]) => id !== home)![1]
    await workerAt(g).subscribe({ ...latest, lease_ms: 60_000 })
    await nodes.end(home, "kill")
    const messages = Array.from({ length: partitionCount }, (_, partition) => ({ partition, value: "", timestamp: 1 }))
    await nodes.call("/topics/t/messages/batch", { messages })
    const places: string[] = []
    for (const _ of messages) places.push(...placesOf((await nodes.call("/consumers/g/poll")).messages))
    assert.deepEqual(
      places.sort(),
      messages.map(({ partition }) => `${partition}/1`),
    )
  }))
