import assert from "node:assert/strict"
import { test } from "node:test"
import { SqlError, sql } from "../index.js"

function refusal(text: string): SqlError {
  try {
    sql(text, { onRow: () => {} })
  } catch (error) {
    assert.ok(error instanceof SqlError, `${text}: ${error}`)
    return error
  }
  assert.fail(`accepted: ${text}`)
}

test("an error shows its line, with carets under the word", () => {
  const { message, line, column } = refusal("\ufeff-- a comment\r\nSELECT page /* x */\r\n\tFORM visits")
  assert.equal(message, 'line 3, column 2: expected "," or FROM. Did you mean FROM?\n   FORM visits\n   ^^^^')
  assert.deepEqual([line, column], [3, 2])
})

test("each mistake is reported at its word, with what was expected or the closest name", () => {
  const declared = "CREATE STREAM s (id INT KEY, page STRING); CREATE TABLE t (id INT PRIMARY KEY, n INT);\n"
  const cases: Record<string, RegExp> = {
    "SELECT ^pgae FROM s": /no column pgae. Did you mean PAGE\?/,
    "SELECT ^CUONT(*) FROM s": /Did you mean COUNT\?/,
    "SELECT page, COUNT(*) AS c FROM visits GROUP BY page HAVING ^c > 1": /Repeat its expression/,
    "SELECT * FROM s ^WHER id = 1": /Did you mean WHERE\?/,
    "SELECT * FROM s WHERE^": /expected an expression, but the text ends/,
    "SELECT * FROM s WHERE page = ^'a": /not closed/,
    'SELECT * FROM s WHERE page = ^"a"': /single quotes/,
    "SELECT * FROM s WHERE ^id": /expected a condition, but this is INT/,
    "SELECT * FROM s WHERE id = ^page": /INT cannot be compared with STRING/,
    "SELECT * FROM s WHERE ^COUNT(*) > 1": /only in SELECT and HAVING/,
    "SELECT ^page, COUNT(*) FROM s GROUP BY id": /must be in GROUP BY/,
    "SELECT COUNT(*) FROM s WINDOW TUMBLING (1 ^MINUT) GROUP BY id": /Did you mean MINUTES\?/,
    "SELECT COUNT(*) FROM s WINDOW ^TUMBLING (0 DAYS) GROUP BY id": /at least 1/,
    "SELECT TOPK(id, ^5000) FROM s GROUP BY id": /from 1 to 1000/,
    "SELECT ^MAX(n) FROM t GROUP BY n": /cannot remove/,
    "SELECT ^SUBSTRING(page) FROM s": /needs 2 to 3 arguments/,
    "SELECT REGEXP_EXTRACT(^'(', page) FROM s": /missing closing/,
    "SELECT ^page.x FROM s": /a->b/,
    "SELECT ^id FROM s JOIN t ON s.id = t.id": /Write s.id or t.id/,
    "SELECT * FROM s JOIN t ON s.id = t.^n": /by its key, which is ID/,
    "SELECT * FROM s JOIN ^other ON s.id = other.id": /needs a time/,
    "SELECT * FROM s EMIT ^FINAL": /needs a WINDOW/,
    "CREATE ^STREAM c AS SELECT id, COUNT(*) FROM s GROUP BY id": /Use CREATE TABLE/,
    "CREATE STREAM c WITH (^KAFKA_TOPIK = 'c')": /Did you mean KAFKA_TOPIC\?/,
    "CREATE STREAM c WITH (KAFKA_TOPIC = ^'s') AS SELECT * FROM s": /cannot write it/,
    "SELECT ARRAY[1] ^< ARRAY[2] FROM s": /no order/,
    "SELECT ^CAST('a' AS ARRAY<INT>) FROM s": /cannot be converted/,
    "CREATE STREAM c (n DECIMAL(2, ^3))": /from 0 to 2/,
    "SELECT ^FILTER(ARRAY[1], (k, v) => TRUE) FROM s": /expected FILTER\(array, x =>/,
    "SELECT ABS(x ^=> x) FROM s": /only for TRANSFORM/,
    "SELECT TRANSFORM(ARRAY[1], x => SUM(^x)) FROM s": /cannot use the variable/,
    "SELECT ^EXPLODE(ARRAY[n]) FROM t": /SELECT of a stream/,
    "SELECT PARSE_DATE(page, ^'YYYY') FROM s": /not supported in a pattern/,
    "SELECT * FROM s RIGHT ^JOIN t ON s.id = t.id": /two streams, or two tables/,
    "CREATE STREAM c (a INT, b INT) WITH (WRAP_SINGLE_VALUE = ^FALSE)": /one named column/,
    "CREATE STREAM c WITH (TIMESTAMP_FORMAT = ^'yyyy')": /needs TIMESTAMP/,
    "CREATE STREAM c WITH (VALUE_SCHEMA_FULL_NAME = ^'a.B')": /only for AVRO and PROTOBUF/,
    "DROP ^TABLE s": /Use DROP STREAM/,
    "CREATE STREAM c (id INT ^PRIMARY KEY)": /Use KEY/,
    "CREATE ^SOURCE STREAM c AS SELECT * FROM s": /only read/,
    "CREATE SOURCE STREAM r; CREATE STREAM c WITH (KAFKA_TOPIC = ^'r') AS SELECT * FROM s": /only read/,
    "CREATE OR REPLACE STREAM ^IF NOT EXISTS c": /either/,
    "CREATE STREAM c (id INT KEY) WITH (KEY_FORMAT = ^'NONE')": /cannot hold/,
    "CREATE STREAM c WITH (FORMAT = ^'X', KEY_FORMAT = 'JSON', VALUE_FORMAT = 'JSON')": /no effect/,
    "CREATE STREAM c WITH (WINDOW_TYPE = 'SESSION', WINDOW_SIZE = ^'1 DAY')": /no WINDOW_SIZE/,
    "CREATE STREAM c WITH (WINDOW_TYPE = 'HOPPING', WINDOW_SIZE = ^'1 DAY 2 HOURS')": /such as/,
    "SELECT COUNT(*) FROM s WINDOW TUMBLING (2 DAYS, ^RETENTION 1 DAY)": /at least the size/,
    "SELECT COUNT(*) FROM s WINDOW SESSION (2 DAYS, GRACE PERIOD 1 DAY, ^GRACE PERIOD 2 DAYS)": /twice/,
    "SELECT * FROM s PARTITION BY ^id, NULL": /removes the key/,
    "SELECT STRUCT(a := 1, ^a := 2) FROM s": /twice/,
    "SELECT ROUND(id, ^*) FROM s": /expected an expression/,
  }
  for (const [marked, reason] of Object.entries(cases)) {
    const { message, line, column } = refusal(declared + marked.replace("^", ""))
    assert.match(message.split("\n")[0]!, reason, marked)
    assert.deepEqual([line, column], [2, marked.indexOf("^") + 1], marked)
  }
})

test("length and depth have limits, and the message stays short", () => {
  const deep = ["(", "NOT ", "- ", "ABS(", "1 + ", "a->", "a[", "CASE WHEN ", "CAST(a AS "].map((each) =>
    each.repeat(50_000),
  )
  for (const text of [...deep.map((each) => `SELECT ${each}`), `CREATE STREAM s (a ${"ARRAY<".repeat(50_000)}`])
    assert.ok(refusal(text).message.length < 600)
  assert.match(refusal(`SELECT ${"(".repeat(50_000)}`).message, /more than 200 levels/)
  assert.match(refusal(" ".repeat(1_000_001)).message, /more than 1000000 characters/)
})

test("a text without one of its words is accepted or gives a SqlError", () => {
  const words = `CREATE TABLE u ( id STRING PRIMARY KEY , a STRUCT < b ARRAY < INT > > ) WITH ( KAFKA_TOPIC = 'u' ) ;
    CREATE TABLE c AS SELECT v . page , TOPK ( a -> b [ 1 ] , 2 ) , CASE WHEN COUNT ( * ) IN ( 1 ) THEN CAST ( 1 AS INT ) END
    FROM v LEFT JOIN u ON v . id = u . id WINDOW HOPPING ( SIZE 2 DAYS , ADVANCE BY 1 DAY , GRACE PERIOD 1 SECOND )
    WHERE x NOT LIKE 'a' GROUP BY v . page HAVING SUM ( n ) BETWEEN 1 AND 2 EMIT FINAL`.split(/\s+/)
  sql(words.join(" ")).describe()
  for (const index of words.keys())
    for (const kept of [words.toSpliced(index, 1), words.slice(0, index)])
      try {
        sql(kept.join(" ")).describe()
      } catch (error) {
        assert.match(String(error), /^SqlError|is empty/, kept.join(" "))
      }
})
