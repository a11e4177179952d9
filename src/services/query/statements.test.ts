import assert from "node:assert/strict"
import { test } from "node:test"
import { loadLanguages } from "../../client/schema/languages.js"
import { loadRegistryCode } from "../registry/mount.js"
import { parse } from "../../streams/sql/parser.js"
import type { Select } from "../../streams/sql/syntax.js"
import { types } from "../../streams/sql/types.js"
import { pullKeys } from "./pull-keys.js"
import { counts, inServiceWorld, type ServiceWorld } from "./service/fixtures/service-world.js"

async function refuses(t: ServiceWorld, cases: Readonly<Record<string, RegExp>>): Promise<void> {
  for (const [text, reason] of Object.entries(cases)) await assert.rejects(t.sql(text), reason, text)
}

test("INSERT ... VALUES writes key, value and time in the declared formats, with the caller's rights", () =>
  inServiceWorld(async (t) => {
    await t.sql(`CREATE TABLE prices (id INT PRIMARY KEY, price DECIMAL(4, 2), day DATE, tags ARRAY<DOUBLE>) WITH (PARTITIONS = 1);
      INSERT INTO prices VALUES (1, 2.5, '2026-01-31', ARRAY[0.1]);
      INSERT INTO prices (price, ROWTIME, id) VALUES (1 + 2, 5000, -2)`)
    assert.equal(await t.sql("SELECT * FROM prices"), "-2,3.00,, 1,2.50,2026-01-31,0.1")
    assert.equal(await t.sql("SELECT id FROM prices WHERE ROWTIME = 5000"), "-2")
    await assert.rejects(t.sql("INSERT INTO prices (id) VALUES (3)", "bob"), /there is no topic/)
    await refuses(t, {
      "INSERT INTO prices (price) VALUES (1)": /needs a value for its key ID/,
      "INSERT INTO prices VALUES (1)": /expected 4 values/,
      "INSERT INTO prices (id, id) VALUES (1, 1)": /named twice/,
      "INSERT INTO prices (id, prize) VALUES (1, 1)": /Did you mean PRICE/,
      "INSERT INTO prices (id) VALUES (1.5)": /does not fit/,
      "INSERT INTO prices (id) VALUES ('1')": /does not fit/,
      "INSERT INTO prices (id) VALUES (3000000000)": /does not fit/,
      "INSERT INTO prices (id, price) VALUES (1, 1.234)": /does not fit/,
      "INSERT INTO prices (id) VALUES (price)": /cannot use a column/,
      "INSERT INTO _ottla_sql (a) VALUES (1)": /internal topic/,
      "CREATE SOURCE STREAM s (a INT) WITH (PARTITIONS = 1); INSERT INTO s VALUES (1)": /only read/,
    })
  }))

test("INSERT INTO ... SELECT keeps writing a stream in its format, and needs its columns", () =>
  inServiceWorld(async (t) => {
    await t.sql(`CREATE STREAM merged (id STRING KEY, page STRING, n INT)
      WITH (PARTITIONS = 1, VALUE_FORMAT = 'DELIMITED', VALUE_DELIMITER = '|');
      INSERT INTO merged WITH (QUERY_ID = 'feed') SELECT id, page, 1 AS n FROM visits EMIT CHANGES`)
    await t.visit(["a"])
    assert.match(await t.sql("PRINT merged FROM BEGINNING LIMIT 1"), /,a,\/\|1$/)
    await refuses(t, {
      "INSERT INTO merged SELECT * FROM visits": /has the columns \(PAGE STRING\), but MERGED has/,
      "INSERT INTO merged WITH (QUERY_ID = 'feed') SELECT id, page, 2 AS n FROM visits": /the same id/,
      "INSERT INTO visits SELECT id, page FROM merged": /never end/,
      "DROP STREAM merged": /First TERMINATE FEED/,
      "TERMINATE fed": /Did you mean FEED/,
    })
    assert.equal(await t.sql("TERMINATE feed; DROP STREAM merged; SHOW QUERIES"), "")
  }))

test("OR REPLACE keeps the id and the state of a query, and a pull query says that it was terminated", () =>
  inServiceWorld(async (t) => {
    await t.sql(counts)
    await t.visit(["a", "b"])
    await t.shows("a,1 b,1")
    const [id] = (await t.sql("SHOW QUERIES")).split(",")
    await t.sql(counts.replace("CREATE", "CREATE OR REPLACE").replace("GROUP", "WHERE id = 'a' GROUP"))
    await t.visit(["b", "a"])
    await t.shows("a,2 b,1")
    assert.equal(await t.sql("SELECT SUM(n) FROM counts; SELECT 7 FROM counts LIMIT 1"), "3 7")
    assert.match(await t.sql(`EXPLAIN ${id}`), /column,N BIGINT.*WHERE id = 'a'.*state,RUNNING.*topology,/)
    await t.sql("TERMINATE ALL")
    await t.broker.passTime(2000)
    assert.equal(await t.sql("SELECT * FROM counts"), "a,2 b,1")
    assert.match(t.notes, /COUNTS does not run in the service/)
  }))

test("SHOW, DESCRIBE and EXPLAIN change nothing, and DROP ends the query of its name", () =>
  inServiceWorld(async (t) => {
    assert.match(await t.sql(`EXPLAIN ${counts}`), /reads,visits.*type,PERSISTENT writes,COUNTS/)
    assert.equal(await t.sql("SHOW TABLES; SHOW QUERIES; LIST STREAMS"), "VISITS,visits,KAFKA,JSON,false")
    assert.doesNotMatch(await t.sql("SHOW TOPICS"), /_ottla_sql|COUNTS/)
    assert.match(await t.sql("SHOW ALL TOPICS; SHOW FUNCTIONS"), /COUNT,AGGREGATE.*_ottla_sql/)
    assert.equal(await t.sql(`${counts}; DESCRIBE counts`), "ID,STRING,PRIMARY KEY N,BIGINT,")
    assert.match(await t.sql("DESCRIBE visits EXTENDED"), /read by,CTAS_COUNTS_/)
    await assert.rejects(t.sql("DROP STREAM visits"), /First TERMINATE CTAS_COUNTS_/)
    assert.equal(await t.sql("DROP TABLE counts; SHOW QUERIES"), "")
  }))

test("SET holds for later statements, but not for pull queries, and PRINT shows each nth record", () =>
  inServiceWorld(async (t) => {
    await t.visit(["a", "a", "a"])
    assert.equal(await t.sql(`SET 'auto.offset.reset' = 'LATEST'; ${counts}; SELECT COUNT(*) FROM visits`), "3")
    assert.equal((await t.queries().list())[0]!.query.from, "latest")
    assert.match(await t.sql("SET 'ottla.schema' = 'true'; UNSET 'ottla.schema'; SHOW PROPERTIES"), /schema,false/)
    assert.match(await t.sql("PRINT 'visits' FROM BEGINNING INTERVAL 2 LIMIT 2"), /^\S+,0,a,\S+ \S+,2,a,{"page":"\/"}$/)
    await refuses(t, {
      "SET 'auto.ofset.reset' = 'latest'": /Did you mean auto.offset.reset/,
      "SET 'auto.offset.reset' = 'now'": /earliest, latest/,
      "PRINT VISITS": /Did you mean visits/,
      "PRINT visits; SHOW TOPICS": /does not end/,
    })
  }))

test("a pull query asks for single keys only if WHERE allows no others", () => {
  const cases = {
    "k = 'a'": "a",
    "n > 1 AND 'a' = t.k": "a",
    "k IN ('a', 'b') OR k = 'a'": "a,b",
    "k = 'a' OR n = 1": undefined,
    "k NOT IN ('a')": undefined,
    "k <> 'a'": undefined,
    "'a' IN (k, 'a')": undefined,
    "k = 1": undefined,
    "k = '2026-01-31'": "2026-01-31",
    "k = '2026-01-31T10:00'": undefined,
  }
  for (const [where, keys] of Object.entries(cases)) {
    const { select } = parse(`SELECT * FROM t WHERE ${where}`)[0] as { readonly select: Select }
    assert.equal(
      pullKeys({ format: "KAFKA", columns: [{ name: "K", type: types.any }] }, select.where)?.join(),
      keys,
      where,
    )
  }
})

test("SHOW QUERIES and EXPLAIN show a statement with the meaning that it has", () =>
  inServiceWorld(async (t) => {
    await t.sql("CREATE STREAM some AS SELECT * FROM visits -- not all\r\n  WHERE page = '--a\n b'")
    const shown = await t.sql("SHOW QUERIES")
    for (const text of [shown, await t.sql(`EXPLAIN ${shown.split(",")[0]}`)])
      assert.match(text, /FROM visits WHERE page = '--a\n b'/)
  }))

test("PRINT shows logical types, also if a header names the schema", async () => {
  await Promise.all([loadLanguages(), loadRegistryCode()])
  await inServiceWorld(async (t) => {
    const schema = JSON.stringify({ type: "bytes", logicalType: "decimal", precision: 4, scale: 2 })
    const id = await t.useRegistry().registry.register("price", { schemaType: "AVRO", schema })
    const prefix = Buffer.of(0, 0, 0, 0, id)
    await using producer = t.clients.admin.producer()
    const headers = [{ key: "__value_schema_id", value: prefix }]
    await producer.send({ topic: "visits", key: Buffer.of(...prefix, 125), value: Buffer.of(25), headers })
    assert.match(await t.sql("PRINT visits FROM BEGINNING LIMIT 1"), /,1.25,0.25$/)
  })
})
