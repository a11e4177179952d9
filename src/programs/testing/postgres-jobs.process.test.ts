import assert from "node:assert/strict"
import { after, test } from "node:test"
import type { Client, JobError, ProducerRecord } from "../../client/index.js"
import { postgres } from "../../client/postgres/index.js"
import { postgresSite, startDatabase } from "./fixtures/postgres-site.js"

const db = await startDatabase()
after(() => db.close())

const named = { group: "g", topic: "a" } as const

/** The result of a job is its value. */
async function site() {
  const t = await postgresSite(db)
  const during = async <T>(work: Promise<T>, time = "3s") =>
    (await Promise.all([work, t.broker.clock.advance(time)]))[0]
  const queue = t.client.queue({ group: "g", topics: ["a"], unique: "last", results: true })
  await during(queue.ready())
  void queue.run(({ value }) => `${value}`)
  const job = (key: string, client: Client = t.client) => client.job({ ...named, key })
  const waiter = (key: string, client?: Client) =>
    job(key, client)
      .result()
      .catch(({ code }: JobError) => code)
  return {
    ...{ ...t, during, job, waiter },
    result: (key: string, client?: Client, time?: string) => during(waiter(key, client), time),
    direct: (record: Omit<ProducerRecord, "topic">) => during(t.client.producer().send({ topic: "a", ...record })),
    insert: (record: Omit<ProducerRecord, "topic">) =>
      t.store.transaction((tx) => t.store.outbox(tx).send({ topic: "a", ...record })),
    /** Another instance, whose database does not answer while `isAway()` is true. */
    instance(isAway: () => boolean) {
      const client = t.broker.client({ logger: {} })
      const store = postgres<unknown>(client, {
        transaction: (work) => db.transaction(work),
        rows: async (text, values) =>
          isAway() ? Promise.reject(new Error("away")) : (await db.query(text, values)).rows,
      })
      return { client, store }
    },
  }
}

test("the waiter of a job in the outbox gets no earlier result, also in another instance", async () => {
  await using t = await site()
  void t.store.relay().run()
  await t.direct({ key: "k", value: "direct" })
  const { client: other } = t.instance(() => false)
  for (const value of ["0", "1", "2"]) {
    await t.insert({ key: "k", value })
    assert.deepEqual(await t.during(Promise.all([t.waiter("k"), t.waiter("k", other)])), [value, value])
  }
})

test("while no relay runs, the status names the outbox, and waiters wait", async () => {
  await using t = await site()
  await t.direct({ key: "", value: "old" })
  await t.direct({ key: "done", value: "kept" })
  const notBefore = t.broker.clock.nowMs + 3_600_000
  await t.insert({ key: "", value: "new" })
  await t.insert({ key: "late", value: "", notBefore })
  await t.insert({ key: "done", value: null })
  const reason = "it is in the outbox until a relay sends it"
  assert.deepEqual(await t.during(Promise.all(["", "late", "done"].map((key) => t.job(key).status()))), [
    { state: "ready", attempts: 0, reason },
    { state: "delayed", attempts: 0, notBefore, reason },
    { state: "done", attempts: 1, result: "kept" },
  ])
  const waiter = t.waiter("")
  await t.broker.clock.advance("70s")
  void t.store.relay().run()
  assert.equal(await t.during(waiter), "new")
})

test("a client without the store gets the ending of a job from an outbox only as the last one", async () => {
  await using t = await site()
  void t.store.relay().run()
  await t.insert({ key: "k", value: "1" })
  await t.sent("a")
  const other = t.broker.client()
  assert.equal(await t.result("k", other), "OUTBOX_UNCHECKED")
  await assert.rejects(t.during(t.job("k", other).state()), { code: "OUTBOX_UNCHECKED" })
  const { state, result, last } = await t.during(t.job("k", other).status())
  assert.deepEqual([state, result, last], ["unknown", undefined, { state: "done", attempts: 1, result: "1" }])
  const { headers } = (await t.broker.records("a"))[0]!
  await t.direct({ key: "k", value: "with its headers", headers })
  assert.equal(await t.result("k", other), "with its headers")
})

test("without its database, a store that has sent records finds no job, and another one finds direct jobs", async () => {
  await using t = await site()
  void t.store.relay().run()
  await t.direct({ key: "direct", value: "1" })
  await t.insert({ key: "relayed", value: "2" })
  await t.sent("a")
  let isAway = true
  const { client, store } = t.instance(() => isAway)
  assert.deepEqual([await t.result("direct", client), await t.result("relayed", client)], ["1", "OUTBOX_UNCHECKED"])
  store.outbox({})
  assert.equal(await t.result("direct", client, "61s"), "TIMED_OUT")
  const waiter = t.waiter("relayed", client)
  await t.broker.clock.advance("10s")
  isAway = false
  assert.equal(await t.during(waiter), "2")
})
