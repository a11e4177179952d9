import assert from "node:assert/strict"
import { test } from "node:test"
import { ClientCore } from "../../../client/core.js"
import { inClusterWorld } from "../../node/fixtures/cluster-world.js"
import { health } from "./queries.js"

test("health reports a metadata quorum that has lost its majority", async () => {
  await inClusterWorld([1, 2, 3], async (t) => {
    await t.startAll({ "controller.quorum.voters": t.voters([1, 2, 3]) })
    const { env } = t.clients
    const client = new ClientCore(env, { bootstrap: `${t.addressOf(1)}:9092` })
    const admin = client.admin({ timeout: 15_000 })
    t.crash(2)
    t.crash(3)
    await t.passTime(5000)
    const { text, exitCode } = await health({ admin, env, say: () => {} })
    assert.equal(exitCode, 1)
    assert.match(text.join("\n"), /the metadata quorum/)
    await client.close()
  })
})
