import assert from "node:assert/strict"
import { test } from "node:test"
import { bytes, sql, topic } from "../index.js"
import { type Input, rowsOf, runSql } from "./fixtures/run-sql.js"

const [one, other] = [1234567890123456789n, 1234567890123456790n]
const records = (...values: string[]): Input[] => values.map((value) => ["t", null, value])
const ids = records(`{"id":${one}}`, `{"id":${other}}`)

async function written(text: string, inputs: readonly Input[]): Promise<string[]> {
  return (await (await runSql(text, inputs)).driver.read("O")).map(({ value }) => String(value))
}

for (const columns of ["", "(id BIGINT)", "(id STRING)", "(id DECIMAL(19, 0))"])
  test(`ids of 64 bits stay apart in filters, groups, joins and copies, declared as "${columns}"`, async () => {
    const declared = `CREATE STREAM t ${columns};`
    const rows = async (select: string) =>
      (await rowsOf(`${declared} SELECT ${select} EMIT CHANGES`, ids, 2)).map(String)
    assert.deepEqual(await rows("id, COUNT(*) FROM t GROUP BY id"), [`${one},1`, `${other},1`])
    assert.deepEqual(await rows(`id FROM t WHERE id = '${one}'`), [`${one}`])
    assert.deepEqual(await rows(`id FROM t WHERE id > ${one}`), [`${other}`])
    assert.equal((await rows("COUNT_DISTINCT(id), MIN(id), MAX(id) FROM t")).at(-1), `2,${one},${other}`)
    assert.deepEqual(await rows("b.id FROM t a JOIN t b WITHIN 1 DAY ON a.id = b.id"), [`${one}`, `${other}`])
    assert.deepEqual(String(await written(`${declared} CREATE STREAM o AS SELECT * FROM t`, ids)).match(/\d+/g), [
      `${one}`,
      `${other}`,
    ])
  })

test("a BIGINT key has the eight bytes of Java's Long", async () => {
  const text =
    "CREATE STREAM t (id BIGINT); CREATE STREAM o AS SELECT -id k, id FROM t PARTITION BY -id; SELECT k FROM o EMIT CHANGES"
  const { rows, driver } = await runSql(text, ids)
  assert.deepEqual(rows, [[-one], [-other]])
  assert.equal(((await driver.read("O"))[0]!.key as Buffer).readBigInt64BE(), -one)
})

test("JSON keeps its digits, and equal numbers are one group", async () => {
  const texts = ["10.50", "12345678901234567.89", "[1.0,0.00000001]", "-9223372036854775809"].map(
    (each) => `{"n":${each}}`,
  )
  assert.deepEqual(await written("CREATE STREAM o AS SELECT * FROM t", records(...texts)), texts)
  const rows = await rowsOf(
    "SELECT n, SUM(n) FROM t GROUP BY n EMIT CHANGES",
    records('{"n":0.1}', '{"n":1e-1}', '{"n":0.10}'),
  )
  assert.deepEqual(rows.at(-1), [0.1, 0.3])
})

test("expressions are exact", async () => {
  const cases = {
    "0.1 + 0.2 = 0.3": "true",
    "1e-1 + 2e-1 = 0.3": "false",
    "id + 1": `${other}`,
    "id % 10": "9",
    "id / 10": "123456789012345678.9",
    "CAST(id AS BIGINT) / 10": "123456789012345678",
    "ABS(-id)": `${one}`,
    "ROUND(id, -1)": `${other}`,
    "94906267 * 94906267": "9007199515875289",
    "-9223372036854775808": "-9223372036854775808",
    "1 / 3.0": "0.3333333333333333",
    "CAST('19.995' AS DECIMAL(4, 2)) * 3": "60.00",
    "CAST(2 AS DECIMAL(2, 1)) / 3.0": "0.666667",
    [`EXTRACTJSONFIELD('{"a":[${one},2.50]}', '$.a')`]: `"[${one},2.50]"`,
    "TO_JSON_STRING(FROM_UNIXTIME(1))": '"\\"1970-01-01T00:00:00.001\\""',
    "CAST(FROM_UNIXTIME(-1) AS DATE)": "-1",
    "CAST('10:00' AS TIME) < '10:00:00.000001'": "true",
    "CAST('2026-01-31T10:00:00.000001' AS TIMESTAMP(6)) > '2026-01-31T10:00'": "true",
    "CAST('/w==' AS BYTES) > CAST('AA==' AS BYTES)": "true",
  }
  for (const [expression, json] of Object.entries(cases))
    assert.deepEqual(
      await written(`CREATE STREAM o AS SELECT ${expression} v FROM t`, ids.slice(0, 1)),
      [`{"V":${json}}`],
      expression,
    )
})

test("values of each type pass through keys and state", async () => {
  const cases = {
    "DECIMAL(30, 2)": "1234567890123456789012.50",
    DATE: "2026-01-31",
    TIME: "10:00:00.001",
    "TIME(6)": "10:00:00.000001",
    "TIMESTAMP(9)": "1969-12-31T23:59:59.999999999Z",
    UUID: "123e4567-e89b-12d3-a456-426614174000",
    BYTES: "/wA=",
  }
  for (const [type, text] of Object.entries(cases))
    for (const format of ["JSON", "DELIMITED"]) {
      const table = `CREATE TABLE o WITH (FORMAT = '${format}') AS SELECT v, MAX(v) m, COUNT(*) n FROM t GROUP BY v`
      const rows = await rowsOf(
        `CREATE STREAM t (v ${type}); ${table}; SELECT * FROM o EMIT CHANGES`,
        records(`{"v":"${text}"}`, `{"v":"${text}"}`),
      )
      assert.deepEqual(
        rows.at(-1)!.map((each) => (Buffer.isBuffer(each) ? each.toString("base64") : String(each))),
        [text, text, "2"],
      )
    }
})

test("a value that its type cannot hold is the failure of its record", async () => {
  const select = (text: string) => rowsOf(`CREATE STREAM t (id BIGINT); SELECT ${text} EMIT CHANGES`, ids)
  for (const expression of ["id * 8", "SUM(id * 4)", "ABS(-9223372036854775808)"])
    await assert.rejects(select(`${expression} FROM t`), /too large for BIGINT/)
  await assert.rejects(select("COUNT(*) FROM t GROUP BY 2147483647 + 1"), /not of the type INT/)
  for (const n of ["1.234", "100"])
    await assert.rejects(
      rowsOf("CREATE STREAM t (n DECIMAL(4, 2)); SELECT n FROM t EMIT CHANGES", records(`{"n":${n}}`)),
      /not of the type DECIMAL\(4, 2\)/,
    )
})

test("without a registry, the result of a source with a schema can only be JSON", () => {
  const text = (format: string): string =>
    `CREATE STREAM a WITH (VALUE_FORMAT = 'AVRO'); CREATE STREAM b ${format} AS SELECT * FROM a`
  const options = { decodeSchema: async () => "{}" }
  assert.throws(() => sql(text("WITH (VALUE_FORMAT = 'AVRO')"), options), /JSON/)
  sql(text(""), options)
  sql(text("WITH (VALUE_FORMAT = 'JSON')"), options)
})

for (const columns of ["", "(name STRING)", "(other STRING)"])
  test(`JSON that is not UTF-8 fails its record, declared as "${columns}"`, async () => {
    const { driver, rows } = await runSql(`CREATE STREAM t ${columns}; SELECT * FROM t EMIT CHANGES`, [])
    const send = (name: string, encoding: BufferEncoding) =>
      driver.send(topic("t", { key: bytes, value: bytes }), {
        value: Buffer.from(JSON.stringify({ name, other: "" }), encoding),
      })
    await send("M\ufffdller", "utf8")
    await assert.rejects(send("Müller", "latin1"), /not UTF-8/)
    assert.equal(rows.length, 1)
  })
