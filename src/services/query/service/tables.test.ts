import assert from "node:assert/strict"
import { test } from "node:test"
import { counts, inServiceWorld } from "./fixtures/service-world.js"

test("a pull query of a copied table waits for rows behind an open transaction, or names it", () =>
  inServiceWorld(async (t) => {
    await t.sql(counts)
    await t.visit(["a"])
    await t.shows("a,1")
    await using producer = t.clients.admin.producer({ transactionalId: "import", transactionTimeout: "10m" })
    let waiting: Promise<string> | undefined
    await producer.transaction(async (transaction) => {
      await transaction.send({ topic: "COUNTS", key: "a", value: '{"N":7}' })
      await t.visit(["a"])
      await assert.rejects(t.sql("SELECT * FROM counts"), /the transaction import is still open.*ends it$/)
      waiting = t.sql("SELECT * FROM counts")
      await t.broker.passTime(5_000)
    })
    assert.equal(await waiting, "a,2")
  }))
