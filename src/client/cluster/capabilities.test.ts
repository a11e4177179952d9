import assert from "node:assert/strict"
import { test } from "node:test"
import { inThreeNodes } from "../admin/fixtures/admin-world.js"

test("a broker tells that it is Ottla", () =>
  inThreeNodes(async (_, admin) => assert.equal((await admin.capabilities()).isOttla, true)))
