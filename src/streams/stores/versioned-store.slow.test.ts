import assert from "node:assert/strict"
import { test } from "node:test"
import { topology } from "../dsl/topology.js"
import { inAppWorld } from "../runtime/fixtures/app-world.js"
import { texts } from "../runtime/fixtures/topologies.js"

const changelog = "app-prices-changelog"

for (const latest of ["new", null])
  test(`the latest version (${latest}) outlasts compaction, although an earlier one has arrived after it`, () =>
    inAppWorld({ topics: { lines: 1 } }, async (t) => {
      const built = topology()
      built.table(texts("lines"), { store: "prices", versioned: "1h" })
      const first = await t.start("a", built)
      const tea = { topic: "lines", key: "tea" }
      await t.send({ ...tea, value: latest, timestamp: 2000 }, { ...tea, value: "old", timestamp: 1000 })
      await t.until("the commit", async () => (await t.read(changelog)).length >= 2)
      await first.app.close()
      // Compaction keeps the last record of a key.
      const before = (await t.read(changelog)).at(-1)!.offset
      await t.broker.alterTopic(changelog, { "cleanup.policy": "delete" })
      assert.ifError((await t.admin.deleteRecords([{ topic: changelog, partition: 0, before }]))[0]!.error)
      await t.broker.alterTopic(changelog, { "cleanup.policy": "compact" })
      const { app } = await t.start("a", built)
      await t.until("the restore", () => app.state === "running")
      assert.equal(app.store("prices").get("tea"), latest ?? undefined)
    }))
