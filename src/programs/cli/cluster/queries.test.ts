import assert from "node:assert/strict"
import { test } from "node:test"
import { inAdminWorld } from "../../../client/admin/fixtures/admin-world.js"
import { quorum } from "./queries.js"

test("quorum shows the addresses of all listeners of a voter", () =>
  inAdminWorld(async (t, admin) => {
    const described = await admin.describeQuorum()
    const endpoints = [1, 2].map((port) => ({ name: `L${port}`, host: "a", port }))
    const voters = described.voters.map((voter) => ({ ...voter, endpoints }))
    Object.assign(admin, { describeQuorum: async () => ({ ...described, voters }) })
    assert.match((await quorum({ admin, env: t.clients.env, say: () => {} })).text.join(), / a:1,a:2 /)
  }))
