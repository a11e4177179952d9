import assert from "node:assert/strict"
import { test } from "node:test"
import { recreate, valuesOf } from "../../client/fixtures/recreated-topic.js"
import { inAppWorld } from "./fixtures/app-world.js"
import { copy } from "./fixtures/topologies.js"

const old = { topic: "lines", name: "old", counts: [5, 5] }

for (const [groupProtocol, processingGuarantee, counts] of [
  ["classic", "exactly_once", [2]],
  ["classic", "at_least_once", [7, 7, 7]],
  ["streams", "exactly_once", [7, 7, 7]],
  ["streams", "at_least_once", [2]],
] as const)
  test(`${groupProtocol}, ${processingGuarantee}: a source that is created again with ${counts} records is read from its start`, () =>
    inAppWorld({ topics: { lines: 2, copies: 1 }, options: { groupProtocol, processingGuarantee } }, async (t) => {
      const fresh = { ...old, name: "new", counts }
      let recreated: Promise<void> | undefined
      let seen = 0
      const copying = copy(async (line) => {
        // So the offsets of the deleted topic are not committed yet.
        if (++seen === 10) await (recreated = recreate(t.broker, fresh))
        return line
      })
      const { app } = await t.start("a", copying, { from: "latest" })
      await t.until("it runs", () => app.state === "running")
      await t.send(...valuesOf(old).map((value, at) => ({ topic: "lines", partition: at % 2, value })))
      await t.until("the source is deleted", () => recreated !== undefined)
      const copies = async () => (await t.values("copies")).filter((value) => value.startsWith("new")).sort()
      await t.until("all is copied", async () => (await copies()).length >= valuesOf(fresh).length, 20_000)
      await app.close()
      assert.deepEqual(await copies(), valuesOf(fresh))
      assert.equal(app.error, undefined)
    }))
