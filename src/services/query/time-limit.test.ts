import assert from "node:assert/strict"
import { test } from "node:test"
import { runWithin } from "../../core/env/node/run-within.js"
import { ServedRun } from "./served-run.js"
import { inServiceWorld } from "./service/fixtures/service-world.js"

const slow = "REDUCE(GENERATE_SERIES(1, 2000), 0, (a, b) => REDUCE(GENERATE_SERIES(1, 2000), 0, (c, d) => c + 1))"

for (const text of [`SELECT ${slow} FROM visits`, `INSERT INTO visits VALUES ('a', CAST(${slow} AS STRING))`])
  test(`a served ${text.split(" ")[0]} ends if it keeps the thread for too long`, () =>
    inServiceWorld(async (t) => {
      await t.visit(["a"])
      const env = { ...t.broker.clients.env, runWithin: (_: number, work: () => void) => runWithin(1, work) }
      const run = new ServedRun(text, { env, client: t.clients.admin, admin: t.admin, settings: {} })
      await run.ended
      assert.match(String(run.failure), /more than 3 s for one record/)
    }))
