import assert from "node:assert/strict"
import { EventEmitter } from "node:events"
import { test } from "node:test"
import { databaseOf } from "./database.js"

const log = { log() {} }

test("a pool's connection is closed after a failed transaction, so that no late statement is committed", async () => {
  const calls: string[] = []
  const queryOf = (name: string) => async (text: string) => ({ rows: [calls.push(`${name}: ${text}`)] })
  const release = (isClosed = false) => calls.push(isClosed ? "closed" : "released")
  const connection = Object.assign(new EventEmitter(), { query: queryOf("tx"), release })
  const pool = { on() {}, totalCount: 0, query: queryOf("pool"), connect: async () => connection }
  const database = databaseOf(pool as never, log)
  await database.rows("A", [])
  await database.transaction(async (tx) => void (await database.rows("B", [], tx)))
  await assert.rejects(async () => database.transaction(() => Promise.reject(new Error("failed"))), /failed/)
  assert.deepEqual(calls, ["pool: A", "tx: BEGIN", "tx: B", "tx: COMMIT", "released", "tx: BEGIN", "closed"])
})

test("a single connection of pg is refused, because transactions would share it", () => {
  assert.throws(() => databaseOf({ connect() {}, query() {} } as never, log), /neither a Pool of pg/)
})
