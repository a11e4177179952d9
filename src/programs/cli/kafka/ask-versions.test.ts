import assert from "node:assert/strict"
import { test } from "node:test"
import { CommandError } from "../../command/errors.js"
import { ClientCore } from "../../../client/core.js"
import { inBrokerWorld } from "../../node/fixtures/broker-world.js"
import { askVersions } from "./ask-versions.js"

test("a broker that refuses connections or does not respond is an error within the time limit", async () => {
  await inBrokerWorld(async (t) => {
    const client = new ClientCore(t.clients.env, { bootstrap: `${t.node.address}:9092` })
    const ask = (port: number) => askVersions(client.admin(), { host: t.node.address, port })
    assert.ok((await ask(9092)).apiKeys.length > 0)
    await assert.rejects(
      ask(1),
      (error) => error instanceof CommandError && /nothing listens there/.test(error.message),
    )
    await t.node.env.network.listen({ host: t.node.address, port: 9999 }, (connection) =>
      connection.receive({ buffer: () => new Uint8Array(1000), received: () => {}, ended: () => {}, closed: () => {} }),
    )
    await assert.rejects(
      ask(9999),
      (error) => error instanceof CommandError && /did not respond|has not responded/.test(error.message),
    )
    await client.close()
  })
})
