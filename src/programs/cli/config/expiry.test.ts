import assert from "node:assert/strict"
import { test } from "node:test"
import { inAdminWorld } from "../../../client/admin/fixtures/admin-world.js"
import { ClientCore } from "../../../client/core.js"
import type { ConfigChange } from "../../../client/index.js"
import type { Session } from "../../command/session.js"
import { confirmExpiry } from "./expiry.js"

const settings = {
  listeners: "PLAINTEXT://10.0.0.1:9092,SASL_PLAINTEXT://10.0.0.1:9094",
  "sasl.enabled.mechanisms": "SCRAM-SHA-256",
}
const sasl = { mechanism: "scram-sha-256", username: "owner", password: "pw" } as const
const topic = { principal: "User:owner", resourceType: "topic", resourceName: "t" } as const

test("a user with rights on the topic alone is asked about what cannot be counted", () =>
  inAdminWorld(
    async (t, root, own) => {
      const { env } = t.clients
      await t.alterTopic("t", { "retention.ms": "-1" })
      await own
        .producer()
        .sendAll([1, env.clock.wallMs()].map((timestamp) => ({ topic: "t", partition: 0, value: "v", timestamp })))
      await root.setUser({ name: sasl.username, password: sasl.password })
      await root.createAcls([{ ...topic, operation: "alterConfigs" }])
      await using client = new ClientCore(env, { bootstrap: `${t.node.address}:9094`, sasl })
      const said = async (change: ConfigChange): Promise<string> => {
        let text = ""
        const session = { admin: client.admin(), env, say: (line: string) => void (text += line) } as Session
        await confirmExpiry(session, { type: "topic", name: "t" }, [change], { yes: false, dryRun: true })
        return text
      }
      assert.match(await said({ name: "retention.ms", value: "60000" }), /may let .* cannot be counted/)
      await root.createAcls([{ ...topic, operation: "describe" }])
      assert.match(await said({ name: "retention.ms", value: "60000" }), /lets up to 1 record of t/)
      assert.match(await said({ name: "retention.ms", operation: "delete" }), /lets up to 2 records/)
      assert.match(await said({ name: "retention.bytes", value: "1000000" }), /lets up to 2 records/)
    },
    { settings },
  ))
