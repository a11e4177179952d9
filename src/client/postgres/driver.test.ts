import assert from "node:assert/strict"
import { EventEmitter } from "node:events"
import { test } from "node:test"
import type { Queryable } from "./database.js"
import { driverOf } from "./driver.js"
import { Transactions } from "./transactions.js"

const env = { clock: { monotonicMs: () => 0 }, log: { log() {} }, timers: { after: () => ({ cancel() {} }) } } as never

function fakePool() {
  const calls: string[] = []
  const query = async (text: string) => ({ rows: [calls.push(text)] })
  const release = (isClosed = false) => calls.push(isClosed ? "closed" : "released")
  const connection = Object.assign(new EventEmitter(), { query, release })
  const pool = { on() {}, totalCount: 0, waitingCount: 0, query, connect: async () => connection }
  return { calls, pool, transactions: new Transactions(driverOf(pool as never, env), undefined) }
}

test("a rollback keeps its connection, and its tx refuses later statements", async () => {
  const { calls, transactions } = fakePool()
  let kept!: Queryable
  const failing = transactions.run(async ({ tx }) => {
    kept = tx as Queryable
    throw new Error("failed")
  })
  await assert.rejects(failing, /failed/)
  await assert.rejects(kept.query("late"), /not open/)
  assert.deepEqual(calls, ["BEGIN", "ROLLBACK", "released"])
})

test("a connection that a fail-over has left read-only is closed", async () => {
  const { calls, transactions } = fakePool()
  await assert.rejects(transactions.run(() => Promise.reject({ severity: "ERROR", code: "25006" })))
  assert.deepEqual(calls, ["BEGIN", "closed"])
})

test("time-outs pile up no requests in a full pool", async () => {
  const { pool, transactions } = fakePool()
  pool.connect = () => new Promise(() => pool.waitingCount++)
  for (let count = 0; count < 5; count++)
    await assert.rejects(
      transactions.run(async () => {}, Promise.reject(new Error("late"))),
      /late/,
    )
  assert.equal(pool.waitingCount, 1)
})

test("a single connection of pg is refused, because transactions would share it", () => {
  assert.throws(() => driverOf({ connect() {}, query() {} } as never, env), /neither a Pool of pg/)
})

test("a wrapped tx uses the connection of its transaction, and other statements use the pool", async () => {
  const { calls, pool } = fakePool()
  const [driver, library] = [driverOf(pool as never, env), { wrap: (connection: Queryable) => ({ connection }) }]
  await driver.rows("A", [])
  await new Transactions(driver, (connection) => library.wrap(connection)).run(async ({ tx }) => {
    await (tx as { connection: Queryable }).connection.query("B")
  })
  assert.deepEqual(calls, ["A", "released", "BEGIN", "B", "COMMIT", "released"])
})
