import assert from "node:assert/strict"
import { readFileSync } from "node:fs"
import type { Locator } from "playwright-core"
import { type ConsoleWorld, consoleTests, unique } from "./fixtures/console-test.js"

const test = consoleTests()

async function saved({ page }: ConsoleWorld, button: Locator, clickCount = 1): Promise<string[]> {
  const [download] = await Promise.all([page.waitForEvent("download"), button.click({ clickCount })])
  assert.doesNotMatch(download.suggestedFilename(), /incomplete/)
  return readFileSync(await download.path(), "utf8")
    .trimEnd()
    .split("\n")
}

async function topicOf({ client }: ConsoleWorld, name: string): Promise<string> {
  const topic = unique(name)
  await client.admin().createTopics([{ name: topic, partitions: 1 }])
  return topic
}

test("searches find what the page shows, and exports have all of it and nothing else", async (c) => {
  const { page, client } = c
  const topic = await topicOf(c, "orders")
  const producer = client.producer()
  const noon = Math.floor(Date.now() / 60_000) * 60_000 - 86_400_000
  const value = String.raw`{"customer": "Bj\u00f6rn"}`
  await producer.sendAll([-1, 1, -2, 2, -3, 3].map((hours) => ({ topic, value, timestamp: noon + hours * 3_600_000 })))
  await c.open(`topics/${topic}?from=time&time=${noon}&contains=Björn`)
  await page.getByText(/^3 matches .* finished/).waitFor()
  await page.getByLabel("Before").fill(new Date(noon + 3 * 3_600_000).toISOString())
  await c.button("Search").click()
  await page.getByText(/^2 matches .* finished/).waitFor()
  await c.checkAccessibility()
  await c.button("Export").click()
  assert.equal((await saved(c, c.button("Save the file"))).length, 2)

  await c.open(`topics/${topic}?from=live`)
  await page.getByText("6 records").waitFor()
  await c.button("Pause").click()
  await producer.sendAll(Array.from({ length: 2500 }, () => ({ topic, value: "later" })))
  await c.button("Export").click()
  assert.deepEqual(
    (await saved(c, c.button("Save the file"))).map((line) => JSON.parse(line).offset),
    [5, 4, 3, 2, 1, 0],
  )
  await page.getByRole("combobox", { name: "Records" }).selectOption("all")
  assert.equal((await saved(c, c.button("Save the file"), 2)).length, 2506)
})

test("the filter and the export of dead letters cover all pages", async (c) => {
  const { page, client } = c
  const [topic, group] = [await topicOf(c, "mails"), unique("mailing")]
  await client.producer().sendAll(Array.from({ length: 250 }, (_, at) => ({ topic, value: `mail-${at}.` })))
  await using consumer = client.consumer({ group, topics: [topic], until: "latest", from: "earliest" })
  await consumer.run(() => assert.fail("no"), { deadLetterTopic: `${group}.dead-letters` })
  await c.open(`groups/${group}?tab=dead+letters`)
  assert.equal((await saved(c, c.button("Export Dead letters as CSV"))).length, 251)
  await page.getByLabel("Filter Dead letters").fill("mail-221.")
  await page.getByText("1 of 250 rows").waitFor()
  await c.button("Drop 0:221").click()
  await page.getByRole("dialog").waitFor()
})

test("statements say what is so: a count follows added partitions, and offsets wait for a named transaction", async (c) => {
  const { page, client } = c
  const [topic, group, transactionalId] = [await topicOf(c, "visits"), unique("reader"), unique("pay")]
  const producer = client.producer()
  await producer.send({ topic, key: "a", value: "{}", timestamp: Date.now() - 60_000 })
  await c.open("sql")
  await page.getByLabel("Statements").fill(`SELECT ROWKEY, COUNT(*) n FROM ${topic} GROUP BY ROWKEY EMIT CHANGES`)
  await c.button("Run").click()
  await page.getByRole("row", { name: "a 1" }).waitFor()
  await client.admin().createPartitions([{ name: topic, count: 2 }])
  await producer.send({ topic, partition: 1, key: "a", value: "{}" })
  await page.getByRole("row", { name: "a 2" }).waitFor()

  await client.admin().alterGroupOffsets(group, [{ topic, partition: 0, offset: 0n }])
  const transaction = await client.producer({ transactionalId }).begin()
  await transaction.sendOffsets({ groupId: group, offsets: [{ topic, partition: 0, offset: 1n }] })
  await c.open(`transactions/${transactionalId}`)
  await page.getByRole("link", { name: `Group ${group}` }).waitFor()
  await transaction.abort()
})
