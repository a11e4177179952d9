import assert from "node:assert/strict"
import { consoleTests, isKafka, unique } from "./fixtures/console-test.js"

const test = consoleTests()

test("the list leads to a broker with its partitions, directories, clients and settings", async (c) => {
  const topic = unique("placed")
  await c.client.admin().createTopics([{ name: topic, partitions: 2, replicationFactor: 1 }])
  await c.client.producer().send({ topic, partition: 1, value: "x".repeat(5000) })
  const { page } = c
  const tab = (name: string) => page.getByRole("link", { name, exact: true }).click()
  await c.open("brokers")
  const brokers = page.getByRole("table", { name: "Brokers" })
  await brokers.getByRole("row", { name: /running controller .*:\d+ .* kB|running controller .* MB/ }).waitFor()
  await page.getByRole("table", { name: "Nodes of the quorum" }).getByRole("cell", { name: "leader" }).waitFor()
  assert.equal((await c.shell(await page.innerText(".command code"))).code, 0)
  await c.checkAccessibility()

  await brokers.getByRole("link").first().click()
  await page.getByRole("figure", { name: isKafka ? "Round trip from the console" : "Write latency" }).waitFor()
  await tab("Partitions")
  await page.getByLabel("Filter Partitions").fill(topic)
  await page.getByRole("row", { name: new RegExp(`${topic} 1 leader Broker \\d+ 5\\.\\d+ kB /`) }).waitFor()
  await tab("Directories")
  await page.getByRole("row", { name: /online .* %$/ }).waitFor()
  await tab("Clients")
  await page
    .getByText(isKafka ? "Only a running Ottla broker lists its clients" : /^ottla\S* \d/)
    .first()
    .waitFor()
  await tab("Settings")
  await page.getByLabel("Filter settings").fill("num.partitions")
  await page.getByText("num.partitions", { exact: true }).waitFor()
})

test("an unknown broker has a page that says so", async (c) => {
  await c.open("brokers/x")
  await c.page.getByText("The cluster has no such broker").waitFor()
})
