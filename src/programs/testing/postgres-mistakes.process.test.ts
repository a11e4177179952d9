import assert from "node:assert/strict"
import { after, test } from "node:test"
import type { RecordHandler } from "../../client/handlers/call.js"
import type { Transaction } from "@electric-sql/pglite"
import { type ConsumerRecord, json, string, topic } from "../../client/index.js"
import { migrationSql, postgres } from "../../client/postgres/index.js"
import { committed, postgresSite, startDatabase } from "./fixtures/postgres-site.js"
import { createBroker } from "./index.js"

type Site = Awaited<ReturnType<typeof postgresSite>>

const db = await startDatabase()
after(() => db.close())

const insert = "INSERT INTO effects (name) VALUES ($1)"
const effect = ({ value }: ConsumerRecord, tx: Transaction) => tx.query(insert, [`${value}`])
const raise = (tx: Transaction, state: string) => tx.query(`DO $$ BEGIN RAISE SQLSTATE '${state}'; END $$`)
const reader = { group: "g", topics: ["a"], from: "earliest" } as const
const oneAttempt = { retry: { attempts: 1 }, deadLetterTopic: "g.dead-letters" }
const long = { timeout: "1m" }
const produce = (t: Site, ...values: string[]) => t.broker.produce("a", ...values.map((value) => ({ value })))
const hasEffects = (t: Site, count: number) =>
  t.broker.until.is(`${count} effects`, async () => (await t.effects()).length >= count, long)
const letters = (t: Site) => t.client.deadLetters({ group: "g" }).count()

/** The result restores it. */
async function backup(tables = ["effects", "ottla_handled", "ottla_positions"]) {
  for (const table of tables) await db.exec(`CREATE TABLE ${table}_copy AS TABLE ${table}`)
  return () => db.exec(tables.map((table) => `TRUNCATE ${table}; INSERT INTO ${table} TABLE ${table}_copy`).join(";"))
}

async function catchUp(t: Site, handler: RecordHandler = t.store.once(effect)): Promise<string> {
  const consumer = t.client.consumer({ ...reader, until: "latest" })
  let isOver = false
  const ended = consumer
    .run(handler, oneAttempt)
    .then(() => consumer.close())
    .finally(() => (isOver = true))
  await Promise.all([ended, t.broker.until.is("the run has ended", () => isOver, long)])
  return (await t.effects()).join()
}

test("a time-out rolls back while the handler still hangs", async () => {
  await using t = await postgresSite(db)
  await produce(t, "hangs", "next")
  const handler = t.store.once((job, tx) => effect(job, tx).then(() => job.offset === 0n && new Promise(() => {})))
  void t.client.queue(reader).run(handler, { ...oneAttempt, timeout: 500, concurrency: 1 })
  await t.broker.until.groupLag("g", 0, long)
  assert.deepEqual([await t.effects(), await letters(t)], [["next"], 1])
})

test("an error of a database that works uses an attempt, and a job with a deadlock frees its place", async () => {
  await using t = await postgresSite(db)
  await produce(t, "40P01", "08P01", "53200", "58P01", "25006", "40002", "good")
  const handler = t.store.once((job, tx) => (job.offset < 6n ? raise(tx, `${job.value}`) : effect(job, tx)))
  void t.client.queue(reader).run(handler, { ...oneAttempt, concurrency: 1 })
  await hasEffects(t, 1)
  assert.equal(await letters(t), 5)
})

test("a record that ends its connection each time becomes a dead letter", async () => {
  await using t = await postgresSite(db)
  await produce(t, "1")
  const store = t.disturbed((text) => text === "SELECT 1" && Promise.reject(new Error("the connection has ended")))
  assert.deepEqual([await catchUp(t, store.once(effect)), await letters(t)], ["", 1])
})

test("the outbox of an adapter refuses a record after the end of its transaction", async () => {
  await using t = await postgresSite(db)
  const store = postgres<object>(t.client, {
    transaction: (work) => work({}),
    rows: async (text, values) => (await db.query(text, values)).rows,
  })
  const tx = await store.transaction((own) => own)
  await assert.rejects(store.outbox(tx).send({ topic: "a", value: "late" }), /not open/)
})

test("the transactions of a wrapping library are savepoints", async () => {
  await using t = await postgresSite(db)
  const store = postgres(t.client, db, {
    wrap: (connection: Transaction) => ({ run: (text: string) => connection.query(text) }),
  })
  const nested = (end: string) => ["begin", `INSERT INTO effects (name) VALUES ('${end}')`, end]
  const run = (...texts: string[]) =>
    store.transaction(async (tx) => {
      for (const text of texts) await tx.run(text)
    })
  await assert.rejects(run(...nested("commit"), "SELECT 1 / 0"), /zero/)
  await run(...nested("rollback"), ...nested("commit"))
  assert.deepEqual(await t.effects(), ["commit"])
})

test("a transaction's search_path does not change its outbox", async () => {
  await using t = await postgresSite(db)
  await db.exec(migrationSql({ schema: "other" }))
  const store = postgres(t.client, db)
  await store.transaction(async (tx) => {
    await tx.query("SET LOCAL search_path = other")
    await store.outbox(tx).send({ topic: "a", value: "1" })
  })
  assert.deepEqual(await t.column("SELECT topic FROM public.ottla_outbox"), ["a"])
})

test("a new schema is refused until the tables that are in use are moved into it", async () => {
  await using t = await postgresSite(db)
  await t.send("a", "1")
  const store = postgres(t.client, db, { schema: "other" })
  const refusal = await store.createTables().catch(({ message }) => message)
  await db.exec(refusal.split("move them: ")[1])
  await store.createTables()
  void store.relay().run()
  void t.client.consumer(reader).run(store.once(effect))
  await hasEffects(t, 1)
  assert.deepEqual(await t.column("SELECT tablename FROM pg_tables WHERE schemaname = 'public'"), ["effects"])
})

test("the outbox follows a new test broker, but leaves another cluster only through moveRelay", async () => {
  await using t = await postgresSite(db)
  await db.exec("UPDATE ottla_relay SET cluster_id = 'staging', cluster_is_temporary = false")
  await t.send("a", "1")
  const relay = t.store.relay()
  void relay.run()
  await t.broker.until.is("it names the call", () => /staging.*moveRelay/.test(relay.status.reason ?? ""))
  assert.deepEqual([relay.status.ready, await t.broker.records("a")], [false, []])
  await t.store.moveRelay()
  assert.deepEqual(await t.sent("a"), ["1"])
  await Promise.all([relay.close(), t.broker.clock.advance("2s")])
  await t.send("a", "2")
  await using next = await createBroker({ clock: "manual", seed: 2 })
  void postgres(next.client(), db).relay().run()
  await next.until.records("a", 1, { ...committed, timeout: "2m" })
  assert.equal(`${(await next.records("a", committed))[0]!.value}`, "2")
})

test("the relay repeats a statement after a serialization failure", async () => {
  await using t = await postgresSite(db)
  let updates = 0
  const conflict = () => Promise.reject({ severity: "ERROR", code: "40001" })
  void t
    .disturbed((text) => text.includes("SET batch = $3") && updates++ === 0 && conflict())
    .relay()
    .run()
  await t.send("a", "1")
  assert.deepEqual([await t.sent("a"), await t.column("SELECT epoch::text FROM ottla_relay")], [["1"], ["1"]])
})

test("an event counts once after a resend, and each copy that a program sends counts too", async () => {
  await using t = await postgresSite(db)
  await t.send("a", "1", "1")
  const restore = await backup(["ottla_outbox"])
  void t.store.relay().run()
  await t.sent("a")
  await restore()
  assert.deepEqual([(await t.sent("a")).length, await catchUp(t)], [4, "1,1"])
  const { offset: _offset, ...record } = (await t.broker.records("a", committed))[0]!
  const { timestamp: _, ...untimed } = record
  for (const copy of [record, untimed, { ...record, value: "2" }]) await t.client.producer().send(copy)
  await t.store.transaction((tx) => t.store.outbox(tx).send(record))
  await t.sent("a")
  assert.equal(await catchUp(t), "1,1,1,1,2,1")
})

test("a consumer starts at the position of a restored database, and its events keep their ids", async () => {
  await using t = await postgresSite(db)
  const handler = t.store.once(async (record: ConsumerRecord, tx) => {
    await effect(record, tx)
    await t.store.outbox(tx).send({ topic: "b", value: "same" })
  })
  await produce(t, "1")
  await catchUp(t, handler)
  const restore = await backup()
  await produce(t, "2")
  await catchUp(t, handler)
  await restore()
  assert.deepEqual([await catchUp(t, handler), await catchUp(t, handler)], ["1,2", "1,2"])
  assert.equal(t.warnings.filter((line) => line.includes("continues at offset 1 of a-0")).length, 1)
  void t.store.relay().run()
  await t.sent("b")
  const ids = (await t.broker.records("b", committed)).map(({ headers }) => `${headers[0]!.value}`.split(".")[0])
  assert.deepEqual(
    ids.map((id) => ids.indexOf(id)),
    [0, 1, 1],
  )
})

for (const order of ["partition", "key"] as const)
  test(`a running consumer with the order by ${order} follows a restore, with and without new records`, async () => {
    await using t = await postgresSite(db)
    void t.client.consumer(reader).run(t.store.once(effect), { order })
    await t.broker.until.is("its start is stored", async () => (await t.column("TABLE ottla_positions")).length > 0)
    const restore = await backup()
    await produce(t, "1", "2", "3")
    await t.broker.until.groupLag("g", 0, long)
    await restore()
    await hasEffects(t, 3)
    await t.broker.clock.advance(100)
    await restore()
    await produce(t, "4")
    await hasEffects(t, 4)
    assert.deepEqual(await t.effects(), ["1", "2", "3", "4"])
  })

test("neither a seek, a dead letter nor emptied tables move a consumer back", async () => {
  await using t = await postgresSite(db)
  const handler = t.store.once((record: ConsumerRecord, tx) =>
    record.offset === 1n ? raise(tx, "22000") : effect(record, tx),
  )
  await produce(t, "1", "dead")
  assert.deepEqual([await catchUp(t, handler), await catchUp(t)], ["1", "1"])
  await produce(t, "skipped", "2")
  await t.client.admin().alterGroupOffsets("g", [{ topic: "a", partition: 0, offset: 3n }])
  assert.equal(await catchUp(t), "1,2")
  await db.exec("TRUNCATE effects, ottla_handled, ottla_positions")
  assert.equal(await catchUp(t), "")
  assert.match(t.warnings.at(-1)!, /ottla group seek g/)
})

test("after a restore, the log names the records that the topic has deleted", async () => {
  await using t = await postgresSite(db)
  await catchUp(t)
  const restore = await backup()
  await produce(t, "1", "2", "3")
  await catchUp(t)
  await t.client.admin().deleteRecords([{ topic: "a", partition: 0, before: 2n }])
  await restore()
  assert.equal(await catchUp(t), "3")
  assert.match(t.warnings.join(), /deleted the offsets 0 to 1/)
})

test("batches leave out handled records, and only the records that fail become dead letters", async () => {
  await using t = await postgresSite(db)
  const numbers = topic("a", { key: string, value: json<number>() })
  const values = Array.from({ length: 300 }, (_, at) => (at === 200 ? "{" : `${at}`))
  await produce(t, ...values.slice(0, 3))
  await catchUp(t)
  await produce(t, ...values.slice(3))
  await t.client.admin().alterGroupOffsets("g", [{ topic: "a", partition: 0, offset: 0n }])
  const sizes: number[] = []
  void t.client.consumer({ ...reader, topics: [numbers] }).run(
    t.store.onceInBatches(
      async (records, tx) => {
        sizes.push(records.length)
        await tx.query("INSERT INTO effects (name) SELECT unnest($1::int[])", [records.map(({ value }) => value)])
        if (records.some(({ value }) => value === 100)) throw new Error("it fails")
      },
      { max: 50 },
    ),
    oneAttempt,
  )
  await t.broker.until.groupLag("g", 0, long)
  const expected = values.filter((_, at) => at !== 100 && at !== 200)
  assert.deepEqual([await t.effects(), await letters(t), Math.max(...sizes)], [expected, 2, 50])
})

const toTablesOf04 = () =>
  db.exec("DROP TABLE ottla_positions; ALTER TABLE ottla_relay DROP cluster_id, DROP cluster_is_temporary")
const lacksMigration = {
  name: "ConfigError",
  message: /createTables\(\).*migrationSql\(\{ schema: "public", from: "0\.4" \}\)/,
}

for (const options of [{}, { schema: "public" }])
  test(`each use of the tables of 0.4 is refused with the remedy before any record, with the options ${JSON.stringify(options)}`, async () => {
    await using t = await postgresSite(db)
    await toTablesOf04()
    const store = postgres(t.client, db, options)
    const send = (tx: Transaction) => store.outbox(tx).send({ topic: "b", value: "1" })
    await assert.rejects(store.transaction(send), lacksMigration)
    await assert.rejects(db.transaction(send), lacksMigration)
    await assert.rejects(store.moveRelay(), lacksMigration)
    const errors: unknown[] = []
    for (const run of [
      store.relay().run(),
      t.client.consumer(reader).run(store.once(effect), oneAttempt),
      t.client.queue({ ...reader, group: "jobs" }).run(store.once(effect)),
    ])
      run.catch((error: unknown) => errors.push(error))
    await t.broker.until.is("all runs have ended", () => errors.length === 3, long)
    for (const error of errors) await assert.rejects(Promise.reject(error), lacksMigration)
    assert.deepEqual([await t.effects(), await t.column("SELECT id FROM ottla_outbox"), await letters(t)], [[], [], 0])
  })

test("createTables rejects with the reason and the remedy if it cannot migrate", async () => {
  await using t = await postgresSite(db)
  await toTablesOf04()
  const store = t.disturbed((text) => text.startsWith("ALTER TABLE") && Promise.reject(new Error("must be owner")))
  await assert.rejects(store.createTables(), { name: "ConfigError", message: /must be owner.*migrationSql/ })
})

for (const way of ["createTables", "migrationSql"])
  test(`after a migration with ${way}, a row that 0.4 has stored is sent whole, and once stores positions`, async () => {
    await using t = await postgresSite(db)
    await toTablesOf04()
    const timestamp = t.broker.clock.nowMs - 1000
    await db.exec(`INSERT INTO ottla_outbox (topic, partition, key, value, headers, timestamp_ms)
      VALUES ('a', 0, 'k', 'v', '[["h","eA=="],["none",null]]', ${timestamp})`)
    const store = postgres(t.client, db)
    await assert.rejects(store.relay().run(), lacksMigration)
    await (way === "createTables" ? store.createTables() : db.exec(migrationSql({ from: "0.4" })))
    void store.relay().run()
    const seen: unknown[] = []
    void t.client.consumer(reader).run(
      store.once((record, tx) => {
        seen.push(`${record.key}`, record.timestamp, ...record.headers.map(({ key, value }) => `${key}=${value}`))
        return effect(record, tx)
      }),
    )
    await hasEffects(t, 1)
    assert.deepEqual([await t.effects(), seen], [["v"], ["k", timestamp, "h=x", "none=null"]])
    const stored = "SELECT commits::text FROM ottla_positions, ottla_relay WHERE cluster_id IS NOT NULL"
    assert.deepEqual(await t.column(stored), ["1"])
  })

for (const [offset, effects] of [
  [0n, "1,2,3,4"],
  [3n, "4"],
] as const)
  test(`a restore leads to the offset ${offset} of a seek that is older than the backup`, async () => {
    await using t = await postgresSite(db)
    await produce(t, "1", "2")
    await catchUp(t)
    await produce(t, "3")
    await db.exec("TRUNCATE effects, ottla_handled")
    await t.client.admin().alterGroupOffsets("g", [{ topic: "a", partition: 0, offset }])
    const consumer = t.client.consumer(reader)
    consumer.pause("a")
    void consumer.run(t.store.once(effect))
    await t.broker.clock.advance("3s")
    const restore = await backup()
    await consumer.close()
    await produce(t, "4")
    await catchUp(t)
    await restore()
    assert.equal(await catchUp(t), effects)
  })

for (const kind of ["consumer", "queue"] as const)
  test(`two dead letters of an event count once after a redrive to a ${kind}`, async () => {
    await using t = await postgresSite(db)
    await t.send("a", "1")
    await db.exec(
      "INSERT INTO ottla_outbox (topic, value, headers, timestamp_ms) SELECT topic, value, headers, timestamp_ms FROM ottla_outbox",
    )
    void t.store.relay().run()
    let calls = 0
    const handler = t.store.once((record, tx) => (++calls <= 2 ? raise(tx, "22000") : effect(record, tx)))
    void (kind === "queue" ? t.client.queue(reader) : t.client.consumer(reader)).run(handler, oneAttempt)
    await t.sent("a")
    await t.broker.until.groupLag("g", 0, long)
    const [{ sent }] = await Promise.all([
      t.client.deadLetters({ group: "g" }).redrive(),
      t.broker.clock.advance("20s"),
    ])
    assert.deepEqual([sent, await t.effects()], [2, ["1"]])
  })
