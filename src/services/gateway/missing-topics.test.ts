import assert from "node:assert/strict"
import { test } from "node:test"
import { inGatewayWorld } from "./fixtures/gateway-world.js"

test("a topic that the gateway has seen deleted is not created again by a send or a subscription", () =>
  inGatewayWorld(
    async (g) => {
      const send = async () => (await g.post("/topics/t/messages", { valueText: "v" })).status
      assert.equal(await send(), 200)
      await g.t.deleteTopic("t")
      for (const _ of [1, 2, 3]) {
        await send()
        await g.t.passTime(20_000)
      }
      assert.equal(await send(), 404)
      assert.equal((await g.post("/consumers/g/subscribe", { topics: ["t"] })).status, 404)
      assert.equal((await g.post("/queues/q/receive", { topics: ["t"] })).status, 404)
      await g.t.createTopic("t")
      assert.equal(await send(), 200)
    },
    { settings: { "auto.create.topics.enable": "true" } },
  ))
