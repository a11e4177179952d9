import assert from "node:assert/strict"
import { after, test } from "node:test"
import { setImmediate as nextTurn } from "node:timers/promises"
import type { Transaction } from "@electric-sql/pglite"
import { type ConsumerRecord, type GroupConsumer, json, string, topic } from "../../client/index.js"
import { postgres, tablesSql } from "../../client/postgres/index.js"
import { ownId, recordIds } from "../../client/postgres/record-ids.js"
import { deferred } from "../../core/env/waiting.js"
import { committed, postgresSite, startDatabase } from "./fixtures/postgres-site.js"

const db = await startDatabase()
after(() => db.close())

const effect = ({ value }: ConsumerRecord, tx: Transaction) =>
  tx.query("INSERT INTO effects (name) VALUES ($1)", [`${value}`])
const reader = { group: "g", topics: ["a"], from: "earliest" } as const
const oneAttempt = { retry: { attempts: 1 }, deadLetterTopic: "g.dead-letters" }
const long = { timeout: "1m" }
const sentTwice = ["1", "2", "1 again", "2 again"].map((value) => ({ key: value[0]!, value }))
const keyAsId = ({ key }: ConsumerRecord): string => key?.toString() ?? ""
const away = () => Promise.reject(new Error("the connection has ended"))

test("a record is published if and only if its transaction commits, also while the brokers are away", async () => {
  await using t = await postgresSite(db)
  const relay = t.store.relay()
  void relay.run()
  await t.broker.until.is("it works", () => relay.status.ready)
  await t.broker.crash()
  await t.send("a", "1", "2")
  const invalid = t.store.transaction(async (tx) => {
    await t.store.outbox(tx).send({ topic: "a", value: "rolled back" })
    await t.store.outbox(tx).send({ topic: "a b", value: "" })
  })
  await assert.rejects(invalid, /not a valid name/)
  await assert.rejects(t.send("a", "x".repeat(1 << 20)), { code: "RECORD_TOO_LARGE" })
  await t.broker.clock.advance("7s")
  assert.deepEqual([relay.status.state, relay.status.ready, relay.status.oldestRowAgeMs > 0], ["waiting", false, true])
  await t.broker.restart()
  assert.deepEqual(await t.sent("a"), ["1", "2"])
  await relay.close()
  assert.equal(relay.status.state, "stopped")
})

test("the outbox refuses a record that cannot be meant, and the relay sends a stored row with any time", async () => {
  await using t = await postgresSite(db)
  const send = (record: object) =>
    t.store.transaction((tx) => t.store.outbox(tx).send({ topic: "a", ...record } as never))
  for (const record of [
    {},
    { value: "1", delayMs: 1 },
    { value: "1", timestamp: 1.8e9 },
    { value: "1", notBefore: 1.8e9 },
  ])
    await assert.rejects(send(record), { name: "ConfigError", stored: "no" })
  await send({ value: "2" })
  await t.column("UPDATE ottla_outbox SET timestamp_ms = 1800000000, not_before_ms = 1800000000 RETURNING id::text")
  void t.store.relay().run()
  assert.deepEqual(await t.sent("a"), ["2"])
})

test("the outbox stores the same record as a producer, and its id", async () => {
  await using t = await postgresSite(db)
  const headers = { "\0'": ["", null, Buffer.of(0, 255)] }
  const records = [
    { key: Buffer.alloc(99, 200), value: null, headers },
    { key: "", value: "é", notBefore: 5, partition: 0 },
  ]
  for (const record of records) {
    await t.client.producer().send({ ...record, topic: "b", timestamp: t.broker.clock.nowMs })
    const { timestamp } = (await t.broker.records("b")).at(-1)!
    await t.store.transaction((tx) => t.store.outbox(tx).send({ ...record, topic: "a", timestamp }))
  }
  void t.store.relay().run()
  await t.sent("a")
  const relayed = await t.broker.records("a", committed)
  assert.deepEqual(
    relayed.map((record) => ({
      ...record,
      topic: "b",
      headers: record.headers.filter(({ key }) => key !== "ottla-event-id"),
    })),
    await t.broker.records("b"),
  )
})

test("a record whose codec ends after its transaction is not stored", async () => {
  await using t = await postgresSite(db)
  const { promise, resolve } = deferred()
  const slow = topic("a", {
    key: string,
    value: { ...json<number>(), encode: (n: number) => promise.then(() => `${n}`) },
  })
  // Like a connection of pg, it accepts statements after the rollback.
  const connection = { query: db.query.bind(db) } as Transaction
  await db.exec("BEGIN")
  const sending = slow.send(t.store.outbox(connection), { value: 1 })
  await db.exec("ROLLBACK")
  resolve()
  await assert.rejects(sending, /not open/)
  await t.store.transaction((tx) => Promise.all([2, 3].map((value) => slow.send(t.store.outbox(tx), { value }))))
  void t.store.relay().run()
  assert.deepEqual(await t.sent("a"), ["2", "3"])
})

const steps = {
  "before it fences": /^after UPDATE \S+ SET epoch/,
  "after it has read the rows": /^after SELECT id::text/,
  "after its note": /^after UPDATE \S+ SET batch =/,
  "after its commit": /^WITH sent/,
}
for (const [when, step] of Object.entries(steps))
  test(`a relay that is frozen ${when} loses and doubles no record when it continues`, async () => {
    await using t = await postgresSite(db)
    const thawed = deferred()
    let isFrozen = false
    await t.send("a", "1", "2")
    void t
      .disturbed((text) => (isFrozen ||= step.test(text)) && thawed.promise)
      .relay()
      .run()
    await t.broker.until.is("it is frozen", () => isFrozen)
    await db.exec("UPDATE ottla_relay SET leased_until = 'epoch'")
    void t.store.relay().run()
    assert.deepEqual(await t.sent("a"), ["1", "2"])
    await t.send("a", "3")
    thawed.resolve()
    await t.broker.clock.advance("3s")
    assert.deepEqual(await t.sent("a"), ["1", "2", "3"])
  })

test("a refused row stops only its topic, and each instance names it", async () => {
  await using t = await postgresSite(db)
  await t.client.admin().createTopics([{ name: "small", partitions: 1, configs: { "max.message.bytes": "500" } }])
  await t.send("small", "1", "2", "3", "x".repeat(600), "5")
  await t.send("a", "other")
  const relays = [t.store.relay(), t.disturbed(() => {}).relay()]
  for (const relay of relays) void relay.run()
  const wayOut = "DELETE FROM ottla_outbox WHERE id = 4"
  await t.broker.until.is("both name the row", () => relays.every(({ status }) => status.reason?.endsWith(wayOut)))
  assert.deepEqual([await t.sent("a"), (await t.broker.records("small", committed)).length], [["other"], 3])
  await db.exec(wayOut)
  assert.deepEqual(await t.sent("small"), ["1", "2", "3", "5"])
})

test("a missing topic stops no other", async () => {
  await using t = await postgresSite(db)
  await t.send("missing", "1")
  await t.send("a", "other")
  const relay = postgres(t.broker.client({ allowAutoTopicCreation: false }), db).relay()
  void relay.run()
  assert.deepEqual(await t.sent("a"), ["other"])
  assert.match(relay.status.reason!, /topic missing waits at row 1/)
  await t.client.admin().createTopics([{ name: "missing", partitions: 1 }])
  assert.deepEqual(await t.sent("missing"), ["1"])
})

for (const kind of ["consumer", "queue"] as const) {
  const readerOf = ({ client }: Awaited<ReturnType<typeof postgresSite>>): Pick<GroupConsumer, "run" | "status"> =>
    kind === "queue" ? client.queue(reader) : client.consumer(reader)

  test(`a ${kind} waits through an outage and a lost commit, without an attempt or a second effect`, async () => {
    await using t = await postgresSite(db)
    const faults = ["BEGIN", "BEGIN", "SELECT 1", "SELECT 1", "after COMMIT"]
    const store = t.disturbed((text) => text === faults[0] && faults.shift() && away())
    await t.broker.produce("a", { value: "1" })
    const running = readerOf(t)
    void running.run(store.once(effect), oneAttempt)
    await t.broker.until.is("the status says why", () => running.status.reason?.includes("connection has ended"))
    await t.broker.until.groupLag("g", 0, long)
    assert.deepEqual([faults, await t.effects(), await t.client.deadLetters({ group: "g" }).count()], [[], ["1"], 0])
  })

  test(`the timeout of a ${kind} makes no dead letter while the database is frozen`, async () => {
    await using t = await postgresSite(db)
    const thawed = deferred()
    let calls = 0
    await t.broker.produce("a", { value: "1" })
    void readerOf(t).run(t.disturbed(() => ++calls && thawed.promise).once(effect), { ...oneAttempt, timeout: 50 })
    await t.broker.until.is("it has tried again", () => calls >= 3)
    thawed.resolve()
    await t.broker.until.groupLag("g", 0, long)
    assert.deepEqual([await t.effects(), await t.client.deadLetters({ group: "g" }).count()], [["1"], 0])
  })

  test(`with its own id, an event that is sent twice to a ${kind} counts once, and one without an id fails`, async () => {
    await using t = await postgresSite(db)
    await t.broker.produce("a", ...sentTwice, { value: "no id" })
    void readerOf(t).run(t.store.once(effect, { id: keyAsId }), oneAttempt)
    await t.broker.until.groupLag("g", 0, long)
    assert.deepEqual((await t.effects()).map((name) => `${name}`[0]).sort(), ["1", "2"])
    const letters = await t.client.deadLetters({ group: "g" }).peek()
    assert.deepEqual(
      letters.map(({ record }) => `${record.value}`),
      ["no id"],
    )
  })

  test(`a redrive to a ${kind} repeats no effect, and a swallowed error of a statement is a failure`, async () => {
    await using t = await postgresSite(db)
    let isBroken = true
    const handler = t.store.once(async (record, tx) => {
      await effect(record, tx)
      await t.store.outbox(tx).send({ topic: "b", value: record.value })
      if (isBroken && `${record.value}` === "fails") await tx.query("SELECT 1 / 0").catch(() => {})
    })
    const failsAfterwards: typeof handler = async (record, context) => {
      await handler(record, context)
      if (isBroken) throw new Error("after the commit")
    }
    await t.broker.produce("a", { value: "commits" }, { value: "fails" })
    void readerOf(t).run(Object.assign(failsAfterwards, handler), oneAttempt)
    await t.broker.until.groupLag("g", 0, long)
    assert.deepEqual(await t.effects(), ["commits"])
    isBroken = false
    let sent = 0
    void t.client
      .deadLetters({ group: "g" })
      .redrive()
      .then((result) => (sent = result.sent))
    await t.broker.until.is("both have returned", async () => sent === 2 && (await t.effects()).length > 1, long)
    await t.broker.until.groupLag("g", 0, long)
    void t.store.relay().run()
    assert.deepEqual(
      [await t.effects(), await t.sent("b")],
      [
        ["commits", "fails"],
        ["commits", "fails"],
      ],
    )
  })
}

test("a batch has the first record of each id, also of an id from an earlier batch", async () => {
  await using t = await postgresSite(db)
  const batches: string[] = []
  const handler = (records: ConsumerRecord[]) => batches.push(records.map(({ value }) => value).join())
  await t.broker.produce("a", ...sentTwice)
  void t.client.consumer(reader).run(t.store.onceInBatches(handler, { id: keyAsId }))
  await t.broker.until.groupLag("g", 0, long)
  await t.broker.produce("a", sentTwice[0]!, { key: "3", value: "3" })
  await t.broker.until.groupLag("g", 0, long)
  assert.equal(batches.join(), "1,2,3")
  for (const options of [{ id: "id" }, { ids: keyAsId }])
    assert.throws(() => t.store.once(effect, options as never), { name: "ConfigError" })
})

test("once skips aborted and repeated records, but not those of another group or a new topic", async () => {
  await using t = await postgresSite(db)
  const read = async (group: string) => {
    const consumer = t.broker.client().consumer({ ...reader, group, autoCommit: false, until: "latest" })
    let isOver = false
    void consumer
      .run(t.store.once(effect))
      .then(() => consumer.close())
      .then(() => (isOver = true))
    await t.broker.until.is("the run has ended", () => isOver, long)
    return (await t.effects()).length
  }
  await t.broker.produce("a", { value: "1", timestamp: 5 })
  const producer = t.client.producer({ transactionalId: "p" })
  await assert.rejects(producer.transaction((tx) => tx.send({ topic: "a", value: "aborted" }).then(away)))
  assert.deepEqual([await read("g"), await read("g"), await read("other")], [1, 1, 2])
  await t.client.admin().deleteTopics(["a"])
  await t.client.admin().createTopics([{ name: "a", partitions: 1 }])
  await t.broker.client().producer().send({ topic: "a", value: "1", timestamp: 5 })
  assert.equal(await read("g"), 3)
})

test("later frees the place of a job, rolls its writes back, and uses up no attempt", async () => {
  await using t = await postgresSite(db)
  const calls: string[] = []
  await t.broker.produce("a", { value: "slow" }, { value: "quick" })
  void t.client.queue(reader).run(
    t.store.once(async (job, tx, { later, attempt }) => {
      await effect(job, tx)
      if (calls.push(`${job.value} ${attempt}`) < 4 && `${job.value}` === "slow") {
        // The second time, the handler catches the error.
        if (calls.length === 1) later("20s")
        assert.throws(() => later("20s"))
      }
    }),
    { ...oneAttempt, concurrency: 1 },
  )
  await t.broker.clock.advance("15s")
  assert.deepEqual(calls, ["slow 1", "quick 1"])
  await t.broker.until.groupLag("g", 0, long)
  assert.deepEqual(
    [calls.slice(2), await t.effects()],
    [
      ["slow 1", "slow 1"],
      ["quick", "slow"],
    ],
  )
})

test("an id is remembered for the time of keep", async () => {
  await using t = await postgresSite(db, { keep: "90d" })
  await db.exec(
    "INSERT INTO ottla_handled SELECT gen_random_uuid(), now() + n * interval '1 day' FROM unnest('{-1,1}'::int[]) n",
  )
  await t.broker.produce("a", { value: "1" })
  void t.client.queue(reader).run(t.store.once(effect))
  await t.broker.until.groupLag("g", 0, long)
  const days = "SELECT round(extract(epoch FROM expires_at - now()) / 86400)::int FROM ottla_handled ORDER BY 1"
  assert.deepEqual(await t.column(days), [1, 90])
})

test("the tables of a migration are accepted, and those of a newer version are refused", async () => {
  await using t = await postgresSite(db)
  await db.exec(`DROP TABLE ottla_outbox, ottla_relay, ottla_handled; ${tablesSql}`)
  await t.store.createTables()
  await db.exec("UPDATE ottla_relay SET version = 2")
  await assert.rejects(t.store.createTables(), /have version 2/)
  await assert.rejects(t.store.relay().run(), /have version 2/)
})

test("the id of a record is that of version 1 of the tables", () => {
  const record = { topic: "a", partition: 1, offset: 2n, timestamp: 3, key: null, value: Buffer.from("v"), headers: [] }
  assert.deepEqual(recordIds({ group: "g", topicId: "id", record }), ["ab5e2d005d9d999a7e37394169d34051"])
  assert.equal(ownId({ group: "g", topicId: "id", record }, "7"), "62a6693082fde653def7a773c369b88a")
})

test("a run that would read aborted records ends before once has an effect", async () => {
  await using t = await postgresSite(db)
  const changes = [{ name: "share.isolation.level", value: "read_uncommitted" }]
  await t.client.admin().incrementalAlterConfigs([{ type: "group", name: "g", changes }])
  await t.broker.produce("a", { value: "1" })
  const handler = t.store.once(effect)
  const errors: string[] = []
  for (const each of [
    t.client.queue(reader),
    t.client.consumer({ ...reader, group: "other", isolationLevel: "read_uncommitted" }),
  ])
    each.run((record, context) => handler(record, context), oneAttempt).catch(({ message }) => errors.push(message))
  await t.broker.until.is("both runs have ended", () => errors.length === 2)
  for (const message of errors) assert.match(message, /read_committed/)
  assert.deepEqual([await t.effects(), await t.broker.records("g.dead-letters")], [[], []])
})

test("a slow handler with the only connection, and a foreign error code, are no outage", async () => {
  await using t = await postgresSite(db)
  const { promise, resolve } = deferred()
  await t.broker.produce("a", { value: "foreign" }, { value: "slow" })
  const handler = t.store.once(({ offset }) => (offset > 0n ? promise : Promise.reject({ code: "40001" })))
  void t.client.consumer(reader).run(handler, { ...oneAttempt, timeout: 200 })
  await t.broker.until.groupLag("g").finally(resolve)
  assert.equal(await t.client.deadLetters({ group: "g" }).count(), 2)
})

test("a long advance waits for the rows that a relay sends, and not for its further looks at an empty outbox", async () => {
  await using t = await postgresSite(db)
  const { promise: isEndless, resolve } = deferred()
  let steps = 0
  // As with a server, each response needs the event loop.
  const store = t.disturbed(() => (++steps > 1000 ? resolve() : nextTurn()))
  const relay = store.relay()
  void relay.run()
  await t.broker.until.is("it works", () => relay.status.state === "working")
  void t.client.queue({ ...reader, topics: ["b"] }).run(({ value }) => t.send("a", `${value}`))
  await t.client.producer().send({ topic: "b", value: "reminder", delay: "30h" })
  await Promise.race([t.broker.clock.advance("2 days"), isEndless.then(() => assert.fail("too many statements"))])
  assert.equal((await t.broker.records("a", committed)).length, 1)
  // A jump during a statement would be a time-out, after which the relay takes a new lease.
  assert.deepEqual(await t.column("SELECT epoch::text FROM ottla_relay"), ["1"])
})

test("a job whose transaction has committed is done, although its result cannot be stored", async () => {
  await using t = await postgresSite(db)
  const handler = t.store.once(async (record: ConsumerRecord, tx: Transaction) => {
    await effect(record, tx)
    return Number.NaN
  })
  void t.client.queue({ ...reader, unique: "first", results: true }).run(handler)
  await t.broker.produce("a", { key: "k", value: "1" })
  const result = t.client.job({ group: "g", topic: "a", key: "k" }).result()
  await assert.rejects(result, { code: "NO_RESULT", reason: /NaN/ })
  assert.deepEqual([await t.effects(), await t.client.deadLetters({ group: "g" }).count()], [["1"], 0])
})
