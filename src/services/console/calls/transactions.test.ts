import assert from "node:assert/strict"
import { test } from "node:test"
import { quickAdmin } from "../../../client/admin/diagnosis/inquirer.js"
import { ClientCore } from "../../../client/core.js"
import { Lookup } from "../../../client/cluster/lookup.js"
import { type ConsoleCaller, inConsoleWorld } from "../fixtures/console-world.js"
import type { Shared, UserClients } from "../handler.js"
import { transactionHandlers } from "./transactions.js"

const shared = {} as Shared
const settings = { "transaction.state.log.num.partitions": "1" }

const inWorld = (story: (c: ConsoleCaller, client: ClientCore) => Promise<void>) =>
  inConsoleWorld(
    async (c) => {
      const { t } = c.g
      await t.createTopic("t")
      const client = new ClientCore(t.clients.env, { bootstrap: `${t.node.address}:9092` })
      await story(c, client)
      await client.close()
    },
    { settings },
  )

test("an open transaction has its age and partitions, and can be aborted", () =>
  inWorld(async (c, client) => {
    await c.g.t.produce("before")
    const running = client.producer({ transactionalId: "pay" }).transaction(async (transaction) => {
      await transaction.send({ topic: "t", value: "v" })
      await c.g.t.passTime(5000)
      const [listed] = (await c.call("transactions.list", {})).rows
      assert.deepEqual([listed!.id, listed!.state, Math.round(listed!.openMs! / 1000)], ["pay", "Ongoing", 5])
      const { partitions, timeoutMs } = await c.call("transactions.describe", { id: "pay" })
      assert.deepEqual([partitions, timeoutMs], [[{ topic: "t", partition: 0, startOffset: 1 }], 60_000])
      await c.act("transactions.abort", { id: "pay" })
    })
    await assert.rejects(running, { code: /FENCED|EPOCH/ })
    assert.equal((await c.call("transactions.list", {})).rows[0]!.openMs, null)
  }))

test("an abort neither creates an id nor stops a producer without an open transaction", () =>
  inWorld(async (c, client) => {
    assert.equal((await c.attempt("transactions.abort", { id: "pay" })).status, 404)
    assert.equal((await c.g.t.metadata(null)).topics.length, 1)
    const producer = client.producer({ transactionalId: "pay" })
    const send = () => producer.transaction((transaction) => transaction.send({ topic: "t", value: "v" }))
    await send()
    assert.equal((await c.attempt("transactions.abort", { id: "pay" })).status, 409)
    assert.equal((await c.attempt("transactions.abort", { id: "other" })).status, 404)
    await send()
  }))

test("only a transaction that its coordinator does not list hangs and can be aborted in its partition", () =>
  inWorld(async ({ g: { t } }, client) => {
    const lookup = new Lookup(t.clients.env, [{ host: t.node.address, port: 9092 }], 30_000)
    const clients = { env: t.clients.env, lookup, admin: client.admin() } as UserClients
    // Ottla's brokers do not lose a transaction.
    const listTransactions = async () =>
      (await clients.admin.listTransactions()).filter(({ transactionalId }) => transactionalId !== "lost")
    Object.assign(quickAdmin(clients), { listTransactions })
    const hanging = async () =>
      (await transactionHandlers["transactions.findHanging"].run(clients, {}, shared)).hanging.map(
        (each) => each.startOffset,
      )
    const abort = (startOffset: number) =>
      transactionHandlers["transactions.abortHanging"].run(clients, { topic: "t", partition: 0, startOffset }, shared)
    await client.producer({ transactionalId: "lost" }).transaction(async (lost) => {
      await lost.send({ topic: "t", value: "v" })
      await client.producer({ transactionalId: "running" }).transaction(async (running) => {
        await running.send({ topic: "t", value: "v" })
        assert.deepEqual(await hanging(), [0])
        await assert.rejects(abort(1), { status: 409 })
        await abort(0)
        assert.deepEqual(await hanging(), [])
      })
    })
    lookup.close()
  }))
