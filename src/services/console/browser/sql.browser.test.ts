import assert from "node:assert/strict"
import { type ConsoleWorld, consoleTests, unique } from "./fixtures/console-test.js"

const test = consoleTests()

async function run({ page }: ConsoleWorld, sql: string): Promise<void> {
  await page.getByLabel("Statements").fill(sql)
  await page.keyboard.press("Control+Enter")
}

test("the SQL page updates the rows of a push query until Stop, and puts the cursor at a mistake", async (c) => {
  const { page, client } = c
  const topic = unique("visits")
  await client.admin().createTopics([{ name: topic, partitions: 1 }])
  await c.open("sql")
  await run(
    c,
    `INSERT INTO ${topic} (page) VALUES ('<b>a');\nSELECT page, COUNT(*) n FROM ${topic} GROUP BY page EMIT CHANGES`,
  )
  await page.getByRole("row", { name: "<b>a 1" }).waitFor()
  await client.producer().send({ topic, value: '{"page":"<b>a"}' })
  await page.getByRole("row", { name: "<b>a 2" }).waitFor()
  assert.equal(await page.getByRole("row", { name: "<b>a" }).count(), 1)
  await c.checkAccessibility()
  await page.getByRole("button", { name: "Stop" }).click()
  await page.getByText("Stopped").waitFor()
  await run(c, "SET 'auto.offset.reset' = 'latest';\nSELECT * FROM nothing")
  await page.getByText("line 2, column 15: there is no topic").waitFor()
  assert.equal(await page.evaluate("document.querySelector('textarea').selectionStart"), 50)
  assert.ok(await page.getByLabel("Only new records").isChecked())
})

test(
  "the SQL page lists a query that it has created, and terminates it",
  async (c) => {
    const { page } = c
    await c.open("sql")
    await run(c, "CREATE STREAM s (n INT) WITH (PARTITIONS = 1); CREATE STREAM copy AS SELECT * FROM s")
    await page.getByRole("button", { name: "Terminate CSAS_COPY" }).click()
    await page.getByRole("button", { name: "Terminate the query" }).click()
    await page.getByText("No query is running").waitFor()
  },
  { onlyOttla: "ottla console has no query service" },
)

test("the error for a record names no flag of a command, and its SET skips the record", async (c) => {
  const topic = unique("counts")
  await c.client.admin().createTopics([{ name: topic, partitions: 1 }])
  await c.client.producer().send({ topic, key: Buffer.from([0, 0, 0, 7]), value: '{"n":1}' })
  await c.open("sql")
  await run(
    c,
    `CREATE STREAM ${topic} (k INT KEY, n INT) WITH (KAFKA_TOPIC = '${topic}', FORMAT = 'JSON'); SELECT * FROM ${topic}`,
  )
  assert.doesNotMatch(await c.page.getByText("it is not JSON").innerText(), /--\w/)
  await run(c, `SET 'ottla.on.error' = 'skip'; SELECT * FROM ${topic}`)
  await c.page.getByText("skipped the record at offset 0").waitFor()
})

test("the SQL page shows times as times, and a push query says that it drops records", async (c) => {
  const topic = unique("clicks")
  await c.client.admin().createTopics([{ name: topic, partitions: 1 }])
  const timestamp = Date.now() - 60_000
  await c.client.producer().sendAll([timestamp, 0].map((timestamp) => ({ topic, value: '{"page":"a"}', timestamp })))
  await c.open("sql")
  await run(c, `SELECT page, WINDOWSTART, COUNT(*) n FROM ${topic} WINDOW TUMBLING (1 HOUR) GROUP BY page EMIT CHANGES`)
  await c.page.getByRole("cell", { name: /^\d{4}-\d\d-\d\d \d\d:00:00\.000$/ }).waitFor()
  await c.page.getByText("closed windows have refused 1 late record").waitFor()
})
