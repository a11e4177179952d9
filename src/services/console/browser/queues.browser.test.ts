import assert from "node:assert/strict"
import { until } from "../../../../verify/harness/until.js"
import { consoleTests, isKafka, unique } from "./fixtures/console-test.js"
import { failJobs } from "./fixtures/features.js"

const test = consoleTests()

test("a queue shows its workers and dead letters, which are dropped and sent back one by one or together", async (c) => {
  const group = unique("resizers")
  const done = await failJobs(c.client, group, ["a.png", "b.png", "c.png", "d.png"])
  const follow = (name: string) => c.page.getByRole("link", { name, exact: true }).click()
  await c.open("")
  await follow(`${group} (4)`)
  await c.page.locator("td.wraps", { hasText: "cannot read a.png" }).waitFor()
  await c.open("queues")
  await (isKafka ? c.page.getByText("Only Ottla's brokers") : c.row(group).getByRole("link", { name: /^4$/ })).waitFor()
  await c.checkAccessibility()
  await follow(group)
  await follow(isKafka ? "Members" : "Workers")
  await c
    .row(`${group}-jobs`)
    .filter({ hasText: isKafka ? "127.0.0.1" : "stable" })
    .waitFor()
  await c.checkAccessibility()
  await follow(isKafka ? "Dead letters" : "Show the reasons")
  await c.row("cannot read a.png").waitFor()
  await c.checkAccessibility()

  await c.row("a.png").getByRole("button", { name: "Drop" }).click()
  assert.match(await c.runShownCommand("--dry-run"), /1 dead letter of/)
  await c.submit()
  await c.row("a.png").waitFor({ state: "detached" })
  await c.row("c.png").getByRole("button", { name: "Send back" }).click()
  await c.submit()
  await c.row("c.png").waitFor({ state: "detached" })
  await c.row("b.png").getByRole("link").first().click()
  await c.page.locator(".record-panel").getByText("cannot read b.png").first().waitFor()
  await c.page.goBack()
  await c.button("Send all back").click()
  assert.match(await c.runShownCommand(), /2 records of/)
  await c.submit()
  await c.page.getByText("There are no open dead letters").waitFor()
  await until("the worker has the jobs", () => done.length >= 3)
  assert.deepEqual(done.sort(), ["b.png", "c.png", "d.png"])
})

test("a dead letter shows its value as the list of records does", async (c) => {
  const group = unique("billing")
  const schema = JSON.stringify({ type: "record", name: "Order", fields: [{ name: "total", type: "long" }] })
  const registered = await c.page.request.post(`${c.server.apiUrl}/subjects/${group}/versions`, { data: { schema } })
  const { id } = await registered.json()
  // Avro, an unknown schema, a count, other bytes, and JSON with a space.
  const values = [`${id.toString(16).padStart(10, "0")}54`, "000001000002", "0000000000000007", "ff00", "5b20315d"]
  await failJobs(
    c.client,
    group,
    values.map((hex) => Buffer.from(hex, "hex")),
  )
  for (const place of [`topics/${group}-jobs`, `queues/${group}?tab=dead+letters`]) {
    await c.open(place)
    await c.page
      .locator("tbody tr")
      .nth(values.length - 1)
      .waitFor()
    const cells = (await c.page.getByRole("cell").allTextContents()).map((text) => text.trim())
    for (const shown of ['{"total":42}', "not decodedhex 00 00 01 00 00 02", "integer 7", "hex ff 00", "[1]"])
      assert.ok(cells.includes(shown), `${place} lacks ${shown}`)
  }
})

test(
  "a queue has one row of counts, a chart, and pages of its ready and delayed jobs",
  async (c) => {
    const [group, topic] = [unique("mailers"), unique("mails")]
    const follow = (name: string) => c.page.getByRole("link", { name, exact: true }).click()
    await c.client.admin().createTopics([{ name: topic, partitions: 1 }])
    const producer = c.client.producer()
    await producer.sendAll(Array.from({ length: 60 }, (_, at) => ({ topic, value: `later ${at}.`, delay: "1d" })))
    await producer.send({ topic, value: "first" })
    const queue = c.client.queue({ group, topics: [topic], from: "earliest" })
    await (await queue.receive())[0]!.accept()
    await queue.close()
    await producer.send({ topic, value: '{"to": "ann"}' })
    await c.open(`queues/${group}`)
    await c.row('{"to":"ann"}').waitFor()
    assert.match(await c.page.innerText(".facts"), /^Ready\s+1\s+Delayed\s+60\s+Retrying\s+0\s+Running\s+0\s+Dead\s+0/)
    assert.doesNotMatch(await c.page.innerText("main"), /Lag|Assignor|offsets/)
    await c.page.locator(".legend", { hasText: "Delayed 60" }).waitFor()
    await follow("Delayed")
    await c.row("later 49.").waitFor()
    await c.checkAccessibility()
    await follow("Next page")
    await c.row("later 59.").waitFor()
    assert.equal(await c.page.locator("tbody tr").count(), 10)
  },
  { onlyOttla: "Apache Kafka does not count jobs" },
)

test(
  "a queue shows its priorities and tenants, and the job of a key",
  async (c) => {
    const [group, topic] = [unique("readers"), unique("documents")]
    await c.client.admin().createTopics([{ name: topic, partitions: 1 }])
    const producer = c.client.producer()
    await producer.send({ topic, key: "first", value: "" })
    const queue = c.client.queue({ group, topics: [topic], unique: "first", priorities: true, results: true })
    await (await queue.receive())[0]!.accept({ result: { pages: 3 } })
    await queue.close()
    await producer.sendAll(["a", "b"].map((key) => ({ topic, key, value: "", priority: 7, tenant: "<b>ann</b>" })))
    await c.open(`queues/${group}`)
    const text = (name: string) => c.page.getByRole("table", { name }).locator("tbody").innerText()
    assert.match(await text("Ready jobs by priority"), /^7\s+2$/)
    assert.match(await text("Largest tenants"), /^\s*<b>ann<\/b>\s+2$/)
    await c.page.getByRole("link", { name: "Find a job" }).click()
    await c.page.getByLabel("Key", { exact: true }).fill("first")
    await c.page.getByRole("button", { name: "Find", exact: true }).click()
    assert.match(await c.page.innerText(".job-outcome"), /done\s+Attempts\s+1\s+Result\s+\{"pages":3\}/)
    await c.checkAccessibility()
  },
  { onlyOttla: "Apache Kafka has neither priorities nor results" },
)
