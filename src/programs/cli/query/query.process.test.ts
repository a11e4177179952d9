import assert from "node:assert/strict"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { after, before, test } from "node:test"
import { startOttla } from "../../../../verify/harness/broker-process.js"
import { hangMs } from "../../../../verify/harness/until.js"
import { CalendarDate, Client, Decimal, schema, string, Timestamp, topic } from "../../../client/index.js"
import { RunningBroker } from "../fixtures/command.js"
import { freePort } from "../../../../verify/harness/free-port.js"

const broker = new RunningBroker()
const registry = `http://127.0.0.1:${await freePort()}`
let client: Client
before(async () => {
  const partitions = ["offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1"]
  await broker.start(`ottla.http.listeners=${registry}`, "group.streams.initial.rebalance.delay.ms=0", ...partitions)
  client = new Client({ bootstrap: broker.bootstrap })
})
after(async () => {
  await client.close()
  await broker.stop()
})

/** The start of a minute, an hour ago. */
const start = Math.floor(Date.now() / 60_000) * 60_000 - 3_600_000
type Sent = readonly [value: object | string | null, second: number, partition?: number, key?: string]

async function send(topic: string, records: readonly Sent[]): Promise<void> {
  await client.admin().createTopics([{ name: topic, partitions: 2 }])
  const producer = client.producer()
  await Promise.all(
    records.map(([given, second, partition = 0, key]) => {
      const value = typeof given === "string" ? given : given && JSON.stringify(given)
      return producer.send({ topic, partition, key, value, timestamp: start + second * 1000 })
    }),
  )
  await producer.close()
}

async function printed(...args: string[]): Promise<string> {
  const { code, out, err } = await broker.run(["query", ...args])
  assert.equal(code, 0, err)
  return out
}

/** A command that runs until it is stopped. */
function running(...args: string[]) {
  const query = startOttla(["query", "-b", broker.bootstrap, ...args], { timeout: hangMs, killSignal: "SIGKILL" })
  return {
    until: (pattern: RegExp) => query.until(`it prints ${pattern}`, () => pattern.test(query.stdout)),
    stop: async (): Promise<string> => {
      assert.equal(await query.end("SIGINT"), 0, query.stderr)
      return query.stdout
    },
  }
}

test("a push query prints earlier and new rows, and leaves no group and no topic", async () => {
  await send("visits", [
    [{ page: "/a" }, 1],
    [{ Page: "/a" }, 2, 1],
    [{ page: "/b" }, 3],
  ])
  const topics = await client.admin().listTopics()
  const query = running("SELECT page, COUNT(*) FROM visits WINDOW TUMBLING (1 MINUTE) GROUP BY page EMIT CHANGES")
  await query.until(/\/b/)
  await send("visits", [[{ page: "/a" }, 4, 1]])
  await query.until(/3/)
  assert.equal(await query.stop(), "PAGE  KSQL_COL_0\n/a    1\n/a    2\n/b    1\n/a    3\n")
  assert.deepEqual(await client.admin().listTopics(), topics)
  assert.deepEqual(await client.admin().listGroups(), [])
})

test("partitions are read in the order of time, so one does not close the windows of the other", async () => {
  await send(
    "page-views",
    Array.from({ length: 3000 }, (_, second) => [{}, second, second % 2]),
  )
  const window = "WINDOW TUMBLING (SIZE 10 MINUTES, GRACE PERIOD 0 SECONDS)"
  const out = await printed(`SELECT COUNT(*) AS n FROM Page-Views ${window}`, "-o", "json")
  assert.equal(
    (JSON.parse(out) as { N: number }[]).reduce((sum, { N }) => sum + N, 0),
    3000,
  )
  const piped = await broker.shell(
    `ottla query "SELECT ROWTIME, LPAD('', 500, 'x') FROM page-views EMIT CHANGES" | head -1`,
  )
  assert.deepEqual([piped.code, piped.err], [0, ""])
  assert.equal(
    await printed("SELECT ROWOFFSET o FROM page-views EMIT CHANGES LIMIT 1", "--from=-1", "-o", "jsonl"),
    '{"O":1499}\n',
  )
})

test("partitions are merged by the declared TIMESTAMP column, and REPLICAS must be those of the topic", async () => {
  await send(
    "imported",
    [0, 3, 0, 3].map((day, index) => [{ at: day * 86_400_000 }, index, index >> 1]),
  )
  const select = "SELECT COUNT(*) n FROM imported WINDOW TUMBLING (1 HOUR)"
  assert.equal(await printed(`CREATE STREAM imported WITH (TIMESTAMP = 'at'); ${select}`), "N\n2\n2\n")
  assert.match((await broker.run(["query", "CREATE STREAM imported WITH (REPLICAS = 3)"])).err, /has 1 replicas/)
})

test("CREATE TABLE AS SELECT continues after a restart and after OR REPLACE, keeps its RETENTION, and later commands read the table by key and window", async () => {
  const create =
    "CREATE TABLE counts AS SELECT page, COUNT(*) AS n FROM clicks WINDOW TUMBLING (1 MINUTE, RETENTION 90 DAYS) GROUP BY page"
  const runUntil = async (count: RegExp, statement = create): Promise<void> => {
    const query = running(`${statement}; SELECT page, n FROM counts EMIT CHANGES`)
    await query.until(count)
    await query.stop()
  }
  await send("clicks", [
    [{ page: "/a" }, 1],
    [{ page: "/b" }, 2],
    [{ page: "/a" }, 61],
    [{ page: "/a" }, 62],
  ])
  await runUntil(/\/a +2/)
  await send("clicks", [
    [{ page: "/a" }, 63],
    [{ page: "/a" }, 64],
  ])
  await runUntil(/\/a +4/)
  const counts = { type: "topic", name: "COUNTS" } as const
  const retention = async (): Promise<string> =>
    JSON.stringify(await client.admin().describeConfigs([{ ...counts, keys: ["retention.ms"] }]))
  assert.match(await retention(), /"7776000000"/)
  await client
    .admin()
    .incrementalAlterConfigs([{ ...counts, changes: [{ name: "retention.ms", operation: "delete" }] }])
  await send("clicks", [
    [{ page: "/a" }, 65],
    [{ page: "/b" }, 3],
  ])
  await runUntil(/\/b +2/, create.replace("CREATE", "CREATE OR REPLACE").replace("GROUP", "WHERE page = '/b' GROUP"))
  assert.match(await retention(), /"7776000000"/)
  const pull = `SELECT * FROM counts WHERE page = '/a' AND WINDOWSTART > ${start}`
  const pulled = await broker.run(["query", pull, "-o", "json"])
  assert.match(pulled.err, /COUNTS does not run, so its rows can be old/)
  assert.deepEqual(JSON.parse(pulled.out), [
    { PAGE: "/a", WINDOWSTART: start + 60_000, WINDOWEND: start + 120_000, N: 4 },
  ])
  assert.equal((await client.admin().listGroups()).length, 1)
  const changed = await broker.run(["query", create.replace("1 MINUTE", "2 MINUTES")])
  assert.deepEqual([changed.code, /use DROP TABLE counts first/.test(changed.err)], [2, true])
  await client.admin().deleteTopics(["COUNTS"])
  assert.equal((await broker.run(["query", pull])).code, 3)
})

test("a declaration in a file is saved until DROP, and a pull query shows the present rows", async () => {
  await send("users", [
    [{ name: "A" }, 1, 0, "1"],
    [{ name: "B" }, 1, 0, "2"],
    [{ name: "\x1b[2J" }, 2, 0, "1"],
    [null, 3, 0, "2"],
  ])
  const file = join(broker.directory, "users.sql")
  writeFileSync(file, "\ufeff-- é\r\nCREATE TABLE people (id STRING PRIMARY KEY)\r\nWITH (KAFKA_TOPIC='users');\r\n")
  await printed("--file", file)
  assert.equal(await printed("SELECT * FROM people"), "ID  name\n1   \\x1b[2J\n")
  await send("logins", [
    [{ user: 1 }, 0],
    [{ user: 2 }, 2],
  ])
  assert.equal(await printed("SELECT id FROM logins l JOIN people ON l.user = id"), "ID\n1\n")
  await printed("DROP TABLE people")
  assert.equal((await broker.run(["query", "SELECT * FROM people"])).code, 3)
})

test("a SELECT joins tables by a foreign key", async () => {
  await send("makers", [[{ city: "Brno" }, 2, 0, "m"]])
  await send("parts", [
    [{ maker: "m" }, 1, 0, "bolt"],
    [{ maker: "m" }, 3, 1, "nut"],
  ])
  const select = "SELECT m.city, COUNT(*) n FROM parts p JOIN makers m ON p.maker = m.ROWKEY GROUP BY m.city"
  assert.equal(await printed(`CREATE TABLE makers; CREATE TABLE parts; ${select}`), "CITY  N\nBrno  2\n")
})

test("mistakes in the text and in records have their messages and exit codes", async () => {
  await send("mixed", [
    [{ page: "/a" }, 1],
    ["no JSON", 2],
    [`{"page":${"[".repeat(50_000)}${"]".repeat(50_000)}}`, 3],
  ])
  const stopped = await broker.run(["query", "SELECT page FROM mixed"])
  assert.deepEqual([stopped.code, stopped.out], [1, "PAGE\n/a\n"])
  assert.match(stopped.err, /offset 1 of mixed-0: it is not JSON.*SET 'ottla.on.error' = 'skip'/)
  const { code, out, err } = await broker.run(["query", "SET 'ottla.on.error' = 'skip'; SELECT page, pgae FROM mixed"])
  assert.deepEqual([code, out], [4, "PAGE  PGAE\n/a    NULL\n"])
  assert.match(err, /skipped the record at offset 1 of mixed-0: it is not JSON/)
  assert.match(err, /offset 2 of mixed-0: it has more than 100 levels/)
  assert.match(err, /no record so far has the field pgae, so it is NULL. Did you mean page\?/)
  assert.deepEqual(await broker.run(["query", "SELECT * FROM mixd"]), {
    code: 3,
    out: "",
    err: "ottla: line 1, column 15: there is no topic, stream or table mixd. Did you mean mixed?\n  SELECT * FROM mixd\n                ^^^^\n",
  })
})

test("a CREATE whose joined topics have different numbers of partitions repartitions them", async () => {
  await client.admin().createTopics([
    { name: "narrow", partitions: 1 },
    { name: "wide", partitions: 2 },
  ])
  const join = "CREATE STREAM pairs AS SELECT * FROM narrow a JOIN wide b WITHIN 1 MINUTE ON a.ROWKEY = b.ROWKEY"
  await send("narrow", [[{ side: "left" }, 1, 0, "k"]])
  await send("wide", [[{ side: "right" }, 2, 1, "k"]])
  const query = running(`${join}; SELECT * FROM pairs EMIT CHANGES`)
  await query.until(/left +right/)
  await query.stop()
})

const withSchema = ["--schema", "--registry", registry]
const avroRecord = (fields: object): object => ({
  type: "record",
  name: "R",
  fields: Object.entries(fields).map(([name, type]) => ({ name, type })),
})
const codec = (options: object) => schema({ registry, logicalTypes: true, ...options })

async function sendTyped(name: string, codecs: object, records: readonly object[]): Promise<void> {
  await client.admin().createTopics([{ name, partitions: 2 }])
  const producer = client.producer()
  for (const record of records)
    await topic(name, { key: string, value: string, ...codecs }).send(producer, { value: null, ...record })
  await producer.close()
}

test("columns have the types of their Avro schema, and results keep them in each format", async () => {
  const avro = avroRecord({
    price: { type: "bytes", logicalType: "decimal", precision: 5, scale: 2 },
    secs: "int",
    at: { type: "long", logicalType: "timestamp-millis" },
    day: { type: "int", logicalType: "date" },
    id: "long",
  })
  const rest = {
    at: Timestamp.parse("2026-01-31T10:00Z"),
    day: CalendarDate.parse("2026-01-31"),
    id: 1798417438123456789n,
  }
  const sale = (price: string, secs: number): object => ({ value: { price: Decimal.from(price), secs, ...rest } })
  await sendTyped("sales", { value: codec({ avro }) }, [sale("19.99", 100), sale("125.94", 50)])
  const sums =
    "SELECT SUM(price) p, SUM(secs) / 60 m, MAX(TRY_CAST(id AS INT)) i FROM sales WHERE price > 15 AND at > '2026-01-01' AND day > '2026-01-01'"
  assert.equal(await printed(sums, "-o", "jsonl", ...withSchema), '{"P":145.93,"M":2,"I":null}\n')
  const copies = `CREATE STREAM sales WITH (VALUE_FORMAT = 'AVRO'); CREATE STREAM s1 AS SELECT * FROM sales;
    CREATE STREAM s2 WITH (VALUE_FORMAT = 'PROTOBUF') AS SELECT price + 0.000 price, secs, at, CAST(day AS STRING) day, id FROM s1;
    CREATE STREAM s3 WITH (VALUE_FORMAT = 'JSON_SR') AS SELECT * FROM s2;
    SELECT * FROM s3 WHERE price < 20 EMIT CHANGES LIMIT 1`
  assert.equal(
    await printed(copies, "-o", "jsonl", ...withSchema),
    '{"PRICE":19.990,"SECS":100,"AT":"2026-01-31T10:00:00.000Z","DAY":"2026-01-31","ID":1798417438123456789}\n',
  )
  assert.match(await (await fetch(`${registry}/subjects/S1-value/versions/1/schema`)).text(), /"logicalType":"decimal"/)
})

test("a table with Avro keys is joined in all partitions, also if its subject has another name", async () => {
  const ids = [1, 2, 3, 4, 5, 6, 7, 8]
  const key = codec({ avro: "long", subject: "shop-id" })
  await sendTyped(
    "shops",
    { key, value: codec({ avro: avroRecord({ size: "int" }) }) },
    ids.map((id) => ({ key: id, value: { size: id } })),
  )
  await sendTyped(
    "owners",
    { key: codec({ avro: avroRecord({ id: "int" }) }), value: codec({ avro: avroRecord({ age: "int" }) }) },
    ids.map((id) => ({ key: { id }, value: { age: id } })),
  )
  await send(
    "stops",
    ids.map((shop) => [{ shop }, 1]),
  )
  const pull = "CREATE TABLE shops; SELECT SUM(size) n FROM stops LEFT JOIN shops ON stops.shop = shops.ROWKEY"
  assert.equal(await printed(pull, ...withSchema), "N\n36\n")
  const both = `CREATE TABLE shops; CREATE TABLE owners (id BIGINT PRIMARY KEY);
    CREATE TABLE both AS SELECT id, size + age n FROM owners JOIN shops ON id = shops.ROWKEY;
    SELECT SUM(n - id) n FROM both HAVING COUNT(*) = 8 EMIT CHANGES LIMIT 1`
  assert.equal(await printed(both, ...withSchema), "N\n36\n")
})

test("keys, dates and single values are written and read in each format of the registry", async () => {
  const text = `CREATE STREAM shifts (id BIGINT KEY, day DATE, at TIME(6))
      WITH (FORMAT = 'PROTOBUF', VALUE_SCHEMA_FULL_NAME = 'work.Shift', PARTITIONS = 1);
    INSERT INTO shifts VALUES (1, '2026-01-30', '00:00');
    INSERT INTO shifts VALUES (9007199254740993, '2026-01-31', '10:00:00.000001');
    CREATE STREAM w1 WITH (FORMAT = 'AVRO', WRAP_SINGLE_VALUE = FALSE, VALUE_SCHEMA_FULL_NAME = 'work.Start')
      AS SELECT id, STRUCT(day := day, at := at) s FROM shifts;
    CREATE STREAM w2 WITH (FORMAT = 'JSON_SR', WRAP_SINGLE_VALUE = FALSE) AS SELECT id, s->day || ' ' || s->at t FROM w1;
    SELECT * FROM w2 EMIT CHANGES LIMIT 2`
  assert.equal(
    await printed(text, "-o", "jsonl", ...withSchema),
    '{"ID":1,"T":"2026-01-30 00:00"}\n{"ID":9007199254740993,"T":"2026-01-31 10:00:00.000001"}\n',
  )
  const schemaOf = async (topic: string): Promise<string> =>
    (await fetch(`${registry}/subjects/${topic}-value/versions/1/schema`)).text()
  assert.match(await schemaOf("shifts"), /package work;.*message Shift .*google.type.Date DAY/s)
  assert.match(await schemaOf("W1"), /Start".*"fields":\[\{"name":"DAY"/)
})

test("the integers of Protobuf are numbers, and a field has its own name and that of JSON", async () => {
  const protobuf =
    'syntax = "proto3"; message Other { bool units = 1; } message Money { string currency_code = 1; int64 units = 2; uint64 id = 3 [json_name = "hash"]; }'
  await sendTyped(
    "money",
    { value: codec({ protobuf, messageName: "Money" }) },
    [9, 10, 100].map((units) => ({ value: { currency_code: "EUR", units, id: 2n ** 64n - 1n } })),
  )
  const text = `SELECT currency_code a, currencyCode, MAX(units) b, MIN(units) c FROM money GROUP BY "currencyCode", hash;
    CREATE STREAM money (currencyCode STRING, hash STRING); SELECT * FROM money LIMIT 1`
  assert.equal(
    await printed(text, "-o", "jsonl", ...withSchema),
    '{"A":"EUR","CURRENCYCODE":"EUR","B":100,"C":9}\n{"CURRENCYCODE":"EUR","HASH":"18446744073709551615"}\n',
  )
})

test("--schema reads values in the format of the schema registry", async () => {
  const file = join(broker.directory, "order.avsc")
  writeFileSync(file, JSON.stringify({ type: "record", name: "Order", fields: [{ name: "total", type: "int" }] }))
  await broker.run(["schema", "register", "orders-value", file, "--registry", registry])
  const flags = ["--schema", "--registry", registry]
  assert.equal((await broker.run(["produce", "orders", ...flags], '{"total":2}\n{"total":3}\n')).code, 0)
  assert.equal(await printed("SELECT SUM(total) AS sum FROM orders", ...flags), "SUM\n5\n")
})

test("a field that an older record lacks has its Avro default or the value of its alias, at each level", async () => {
  const record = (name: string, ...fields: object[]) => ({ type: "record", name, fields })
  const version = (name: object, ...added: object[]) => {
    const item = record("Item", { name: "n", type: ["int", "null"], default: 5 }, ...added)
    const items = { name: "items", type: { type: "array", items: "Item" } }
    return codec({ avro: record("Cart", name, { name: "top", type: ["null", item] }, items, ...added) })
  }
  const parts = { top: { n: null }, items: [{ n: 1 }] }
  await sendTyped("carts", { value: version({ name: "who", type: "string" }) }, [{ value: { who: "a", ...parts } }])
  const other = codec({ avro: record("Other"), subject: "other" })
  await sendTyped("carts", { value: other }, [{ value: {} }])
  const day = { name: "day", type: { type: "int", logicalType: "date" }, default: 1 }
  const value = version({ name: "owner", type: "string", aliases: ["who"], default: "" }, day)
  await topic("carts", { key: string, value }).encode({ key: "k", value: { owner: "b", ...parts } })
  const select = "SELECT owner, top->day a, items[1]->day b, top->n, top->dya FROM carts WHERE day IS NOT NULL"
  const { out, err } = await broker.run(["query", select, "-o", "jsonl", ...withSchema])
  assert.deepEqual(Object.values(JSON.parse(out || "{}")), ["a", "1970-01-02", "1970-01-02", null, null], err)
  assert.match(err, /the schema has no field dya/)
})

test("a query that writes a topic stops at a record that it cannot process", async () => {
  await send("broken", [["no JSON", 1]])
  const text = "CREATE STREAM whole AS SELECT page FROM broken"
  const { code, err } = await broker.run(["query", text])
  assert.equal(code, 1)
  assert.match(err, /offset 0 of broken-0.*SET 'ottla.on.error' = 'skip'/)
})

test("a table shows times as times, and JSON has their numbers", async () => {
  await send("timed", [[{ at: 0 }, 0]])
  const sql = "CREATE STREAM IF NOT EXISTS timed (at TIMESTAMP); SELECT ROWTIME, at, ROWTIME - 1 AS n FROM timed"
  const cells = (await printed(sql)).split("\n")[1]!.split(/ +/)
  assert.deepEqual(cells, [new Date(start).toISOString(), "1970-01-01T00:00:00.000Z", String(start - 1)])
  assert.deepEqual(JSON.parse(await printed("-o", "jsonl", "SELECT ROWTIME FROM timed")), { ROWTIME: start })
})

test("a query says how many records it has dropped", async () => {
  await send("keyless", [
    [{ name: "Bob" }, 0],
    [{ name: "Eve" }, 1],
  ])
  await send("teams", [])
  const tables =
    "CREATE TABLE teams (id STRING PRIMARY KEY, title STRING); CREATE STREAM keyless (name STRING, team STRING)"
  const { code, err } = await broker.run(["query", `${tables}; SELECT name FROM keyless JOIN teams ON team = id`])
  assert.equal(code, 0, err)
  assert.equal(err.match(/note: the query has dropped 2 records with NULL in the columns of a join/g)?.length, 1, err)
})
