import assert from "node:assert/strict"
import { test } from "node:test"
import { inGatewayWorld } from "../fixtures/gateway-world.js"

test("a record without a value is a tombstone with one warning, and null is one without", () => {
  const warnings: string[] = []
  return inGatewayWorld(
    async (g) => {
      await g.t.createTopic()
      for (const [record, count] of [
        [{ key: "a", value: null }, 0],
        [{ key: "b", value: null, valueText: "text" }, 0],
        [{ key: "c" }, 1],
        [{ key: "d" }, 1],
      ] as const) {
        assert.equal((await g.ask("POST", "/topics/t/messages", record)).status, 200)
        assert.equal(warnings.length, count, record.key)
      }
    },
    { onLog: ({ message }) => void (message.includes("so it is a tombstone") && warnings.push(message)) },
  )
})
