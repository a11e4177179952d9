import { test } from "node:test"
import { counts, inServiceWorld } from "./fixtures/service-world.js"

test("a query counts each record once after the offsets of its group have expired", () =>
  inServiceWorld(
    async (t) => {
      await t.sql(counts)
      await t.visit(["a", "a"])
      await t.shows("a,2")
      const { id, applicationId } = (await t.queries().list())[0]!.query
      await t.queries().terminate(id)
      await t.until("the expiry", async () => (await t.admin.listGroupOffsets(applicationId)).length === 0, 10_000)
      await t.visit(["a"])
      await t.sql(counts)
      await t.shows("a,3")
    },
    {},
    { "offsets.retention.minutes": "1", "offsets.retention.check.interval.ms": "10000" },
  ))
