import assert from "node:assert/strict"
import { test } from "node:test"
import { inServiceWorld } from "./fixtures/service-world.js"

const ids = (from: number, to: number): string[] => Array.from({ length: to - from }, (_, index) => `v${from + index}`)

for (const window of ["", "WINDOW TUMBLING (1000 DAYS)"])
  test(`COUNT_DISTINCT stays exact when another instance restores its state: "${window}"`, () =>
    inServiceWorld(async (t) => {
      const select = `SELECT page, COUNT_DISTINCT(id) AS n FROM visits ${window} GROUP BY page`
      await t.sql(`CREATE TABLE visitors AS ${select}`)
      await t.visit(ids(0, 110))
      await t.shows("110", "SELECT n FROM visitors")
      t.machines.get("one")!.crash("kill")
      t.start("two")
      await t.visit(ids(100, 120))
      await t.shows("120", "SELECT n FROM visitors")
      assert.equal(await t.sql(select), "/,120")
    }))
