import assert from "node:assert/strict"
import { test } from "node:test"
import { string } from "../../client/typed/codecs.js"
import { topic } from "../../client/typed/topic.js"
import { topology } from "../dsl/topology.js"
import { type AppWorld, inAppWorld } from "./fixtures/app-world.js"
import { copy } from "./fixtures/topologies.js"

const topics = { lines: 1, rows: 1, copies: 1 }
const texts = (name: string) => topic(name, { key: string, value: string })
const copying = copy((line) => line)

async function copies(t: AppWorld): Promise<string[]> {
  await t.until("there is a result", async () => (await t.values("copies")).length > 0)
  return t.values("copies")
}

test("at least once leaves aborted records out with read_committed", () =>
  inAppWorld({ topics, options: { processingGuarantee: "at_least_once" } }, async (t) => {
    const aborted = t.client.producer({ transactionalId: "writer" }).transaction(async (transaction) => {
      await transaction.send({ topic: "lines", value: "aborted" })
      throw new Error("abort")
    })
    await assert.rejects(aborted, /abort/)
    await t.send({ topic: "lines", value: "kept" })
    await t.start("a", copying, { isolationLevel: "read_committed" })
    assert.deepEqual(await copies(t), ["kept"])
  }))

for (const [ofApp, ofStream, ofTable, expected] of [
  ["latest", undefined, undefined, "new row"],
  ["earliest", "latest", "latest", "new null"],
] as const)
  test(`from is ${ofApp} for the application and ${ofTable} for a table: the join gives "${expected}"`, () =>
    inAppWorld({ topics, options: { from: ofApp } }, async (t) => {
      const app = topology()
      app
        .stream(texts("lines"), { from: ofStream })
        .leftJoin(app.table(texts("rows"), { from: ofTable }), (line, row) => `${line} ${row}`, { row: "current" })
        .to(texts("copies"))
      await t.send({ topic: "rows", key: "k", value: "row" }, { topic: "lines", key: "k", value: "old" })
      await t.start("a", app)
      await t.broker.passTime(1_000)
      await t.send({ topic: "lines", key: "k", value: "new" })
      assert.deepEqual(await copies(t), [expected])
    }))

for (const processingGuarantee of ["exactly_once", "at_least_once"] as const)
  for (const end of ["close", "kill"])
    test(`${processingGuarantee}: the first position of "latest" is kept after a ${end}`, () =>
      inAppWorld({ topics, options: { from: "latest", processingGuarantee } }, async (t) => {
        await t.send({ topic: "lines", value: "old" })
        const { app, node } = await t.start("a", copying)
        await (end === "close" ? app.close() : t.broker.passTime(1_000))
        node.crash("kill")
        await t.send({ topic: "lines", value: "between" })
        await t.start("a", copying)
        assert.deepEqual(await copies(t), ["between"])
      }))
