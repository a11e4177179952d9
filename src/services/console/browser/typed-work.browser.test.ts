import assert from "node:assert/strict"
import { BrokerProcess } from "../../../../verify/harness/broker-process.js"
import { type ConsoleWorld, consoleTests, unique } from "./fixtures/console-test.js"

let broker: BrokerProcess
const test = consoleTests(async () => {
  broker = await BrokerProcess.start()
  return { url: broker.url, apiUrl: broker.url, bootstrap: broker.bootstrap, stop: () => broker.kill() }
})

const field = ({ page }: ConsoleWorld, label: string) => page.getByLabel(label, { exact: true })
const follow = ({ page }: ConsoleWorld, name: string) => page.getByRole("link", { name, exact: true }).last().click()

async function openTopic(c: ConsoleWorld): Promise<string> {
  const topic = unique("orders")
  await c.client.admin().createTopics([{ name: topic, partitions: 1 }])
  await c.client.producer().sendAll(["tea", "milk"].map((item) => ({ topic, value: JSON.stringify({ item }) })))
  await c.open("topics")
  await follow(c, topic)
  await c.row("milk").waitFor()
  return topic
}

test("Back keeps the text of a dialog, Close discards it, and an erased key is null", async (c) => {
  const topic = await openTopic(c)
  await c.button("Produce a record").click()
  await field(c, "Value").fill("unfinished")
  await field(c, "Key").fill("k")
  await field(c, "Key").fill("")
  assert.equal(await field(c, "Key format").inputValue(), "null")
  await c.page.goBack()
  await follow(c, topic)
  await c.button("Produce a record").click()
  assert.equal(await field(c, "Value").inputValue(), "unfinished")
  await c.button("Close").click()
  await c.button("Produce a record").click()
  assert.equal(await field(c, "Value").inputValue(), "")
})

test("a record whose Produce has failed outlasts Close and a look at the topic, until it is stored", async (c) => {
  await openTopic(c)
  const value = c.page.getByRole("textbox", { name: "Value" })
  await c.button("Produce a record").click()
  await value.fill("unfinished")
  await c.page.route("**/records.produce", (route) => route.abort(), { times: 1 })
  await c.submit()
  await c.page.getByText("The record may be stored").waitFor()
  await c.button("Close").click()
  await c.row("milk").getByRole("link").first().click()
  await c.button("Produce a record").click()
  assert.equal(await value.inputValue(), "unfinished")
  await c.submit()
  await c.page.locator(".notices .good").waitFor()
  await c.button("Produce a record").click()
  assert.equal(await value.inputValue(), "")
})

test("a change of tabs keeps a search, and what is typed for the next one", async (c) => {
  await openTopic(c)
  await field(c, "Contains").fill("tea")
  await c.page.keyboard.press("Enter")
  await c.page.getByText("1 match").waitFor()
  await field(c, "Expression").fill("offset >")
  await follow(c, "Partitions")
  await field(c, "Contains").waitFor({ state: "detached" })
  await follow(c, "Records")
  await c.page.getByText("1 match").waitFor()
  assert.equal(await field(c, "Expression").inputValue(), "offset >")
})

test("the schema that was checked is the one that is registered", async (c) => {
  const subject = unique("orders")
  await c.page.request.post(`${c.server.apiUrl}/subjects/${subject}/versions`, { data: { schema: '"int"' } })
  await c.open(`schemas/${subject}?tab=check`)
  await c.page.getByRole("textbox", { name: "Schema" }).fill('"long"')
  for (const notice of [".good:has-text('as version 2')", ".warn:has-text('Nothing was registered')"]) {
    await c.button("Register a version").click()
    await c.submit()
    await c.page.locator(`.notices ${notice}`).waitFor()
  }
})

test("the text of a dialog outlasts the end of a session", async (c) => {
  const topic = await openTopic(c)
  await c.button("Produce a record").click()
  await field(c, "Value").fill("unfinished")
  await c.page.route("**/records.produce", (route) => route.fulfill({ status: 401, json: { detail: "log in" } }))
  await c.submit()
  await c.page.getByRole("alert").waitFor()
  // As a login does.
  await c.page.reload()
  assert.equal(await field(c, "Value").inputValue(), "unfinished", topic)
})

test("an outage of the broker leaves the page with its text, its choices and its results", async (c) => {
  const topic = await openTopic(c)
  await follow(c, "SQL")
  const statement = `SELECT * FROM \`${topic}\` EMIT CHANGES;`
  await field(c, "Statements").fill(statement)
  await c.button("Run").click()
  await c.row("milk").waitFor()
  await c.page.getByLabel("Use schemas").check()
  const failed = c.page.waitForEvent("requestfailed", (request) => request.url().endsWith("session.describe"))
  await broker.kill()
  await failed
  const answered = c.page.waitForResponse("**/session.describe")
  broker = await BrokerProcess.start(broker.options)
  await answered
  assert.equal(await c.row("milk").count(), 1)
  assert.equal(await c.page.getByLabel("Use schemas").isChecked(), true)
  assert.equal(await field(c, "Statements").inputValue(), statement)
})
