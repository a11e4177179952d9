import assert from "node:assert/strict"
import { test } from "node:test"
import { inBrokerWorld } from "../../programs/node/fixtures/broker-world.js"
import { ClientCore } from "../core.js"
import { receiveAll, seen } from "./fixtures/scenarios.js"
import { story } from "./fixtures/story.js"

for (const seed of [0, 1, 2, 3, 4, 5])
  test(`a running worker with from: "earliest" gets the first jobs of a broker whose data was reset (seed ${seed})`, () =>
    inBrokerWorld(
      async (t) => {
        await t.createTopic()
        await t.produce("before")
        const machine = t.world.addNode("worker")
        const client = new ClientCore(machine.env, { bootstrap: `${t.node.address}:9092` })
        const handled: string[] = []
        const running = client
          .queue({ group: "q", topics: ["t"], from: "earliest" })
          .run(({ value }) => handled.push(String(value)))
        await t.passTime(5_000)
        machine.pause(5_000)
        t.node.crash("kill")
        t.disk.replaceWithEmpty()
        t.node.restart()
        await t.start()
        await t.createTopic()
        for (const value of ["a", "b", "c"]) await t.produce(value)
        await t.passTime(30_000)
        assert.deepEqual(handled, ["before", "a", "b", "c"])
        await client.close()
        await running
      },
      { seed },
    ))

story("a worker reads a topic that is created again only after it has stored its start", async (world, { broker }) => {
  await world.create()
  const queue = world.queue({ from: "earliest" })
  await queue.ready()
  await world.client.admin().deleteTopics(["q"])
  await world.create()
  await world.send("a")
  const denied = broker.faults.on({ api: "DefineQueue" }, { close: "request" })
  assert.deepEqual(await queue.receive({ wait: "3m" }), [])
  denied.off()
  assert.deepEqual(seen(await receiveAll(queue, 1)), ["a1"])
})
