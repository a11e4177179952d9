import assert from "node:assert/strict"
import { test } from "node:test"
import { inGatewayWorld } from "../fixtures/gateway-world.js"

test("records without a key are spread over the partitions, also with one request for each", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic("t", 3)
    for (let sent = 0; sent < 12; sent++) await g.post("/topics/t/messages", { valueText: "x".repeat(4_096) })
    for (const partition of [0, 1, 2]) assert.equal((await g.t.readAll("t", partition)).length, 4)
  }))
