import assert from "node:assert/strict"
import { type ConsoleWorld, consoleTests, unique } from "./fixtures/console-test.js"

const test = consoleTests()

const field = (c: ConsoleWorld, name: string) => c.page.getByRole("dialog").getByLabel(name, { exact: true })

async function stateOf(c: ConsoleWorld, name: string) {
  const admin = c.client.admin()
  const [[topic], [settings]] = await Promise.all([
    admin.describeTopics([name]),
    admin.describeConfigs([{ type: "topic", name }]),
  ])
  assert.ok(topic?.error === undefined && settings?.error === undefined)
  const own = settings!.configs.filter(({ source }) => source === "topic").map((each) => `${each.name}=${each.value}`)
  return [topic!.partitions.length, ...own.sort()]
}

async function openNew(c: ConsoleWorld, tab: string): Promise<string> {
  const name = unique("orders")
  await c.client.admin().createTopics([{ name, partitions: 2 }])
  const producer = c.client.producer()
  await Promise.all([1, 2, 3, 4, 5].map((value) => producer.send({ topic: name, partition: 1, value: String(value) })))
  await c.open(`topics/${name}?tab=${tab}`)
  return name
}

test("the form and its command create equal topics", async (c) => {
  const [first, second] = [unique("by-command"), unique("by-form")]
  await c.open("topics")
  await c.button("Create topic").click()
  await c.page.getByText("Default: 7 d.").waitFor()
  await field(c, "Name").fill("my orders")
  await c.page.getByText("A name has 1 to 249").waitFor()
  await field(c, "Name").fill(first)
  await field(c, "Partitions").fill("3")
  await field(c, "Cleanup policy").selectOption("compact,delete")
  await field(c, "Retention").fill("30")
  await c.page.getByText("A duration needs a unit").waitFor()
  assert.equal(await c.button("Create").isDisabled(), true)
  await field(c, "Retention").fill("12 h")
  await c.page.getByText("Retention: 12 hours.").waitFor()
  await field(c, "Other settings").fill("max.message.bytes=5MB")
  await c.checkAccessibility()
  await c.runShownCommand()
  await field(c, "Name").fill(second)
  await c.button("Create").click()
  await c.page.getByRole("heading", { name: `Topic ${second}` }).waitFor()
  await c.page.getByText("12 h", { exact: true }).waitFor()
  const expected = [3, "cleanup.policy=compact,delete", "max.message.bytes=5000000", "retention.ms=43200000"]
  assert.deepEqual([await stateOf(c, first), await stateOf(c, second)], [expected, expected])
  await c.open(`topics?q=${first}`)
  await c.row(/compact,delete.*12 h/).waitFor()
})

test("a setting is changed after a warning, refused with a reason, and reset", async (c) => {
  const name = await openNew(c, "settings")
  await c.button("Change retention.ms").click()
  assert.equal(await field(c, "retention.ms").inputValue(), "7 days")
  await field(c, "retention.ms").fill("-77")
  await c.page.locator(".obstacle").getByText("-77").waitFor()
  await field(c, "retention.ms").fill("1d")
  await c.page.getByText("Records older than the new limit are deleted").waitFor()
  await c.button("Change").click()
  await c.row(/^retention\.ms1 d \(86400000\)this topic7 d/).waitFor()
  await c.checkAccessibility()
  await c.button("Reset retention.ms").click()
  await c.button("Reset").click()
  await c.row(/^retention\.ms7 d/).waitFor()
  assert.deepEqual(await stateOf(c, name), [2])
})

test("added partitions and deleted records show at once", async (c) => {
  const name = await openNew(c, "partitions")
  await c.button("Add partitions").click()
  await c.page.getByText("Keys move").waitFor()
  await field(c, "New number of partitions").fill("4")
  await c.button("Add").click()
  await c.page.getByRole("link", { name: "Records of partition 3" }).waitFor()
  await c.button("Delete records").click()
  await field(c, "Records").selectOption("offset")
  await field(c, "Partition").fill("1")
  await field(c, "Before offset").fill("3")
  await c.page.getByText("This deletes 3 records").waitFor()
  await field(c, "Type the name to confirm").fill(name)
  await c.button("Delete").click()
  await c.row(/^1\d+352\d/).waitFor()
  await c.checkAccessibility()
  await c.button("Delete records").click()
  await c.runShownCommand("--yes")
  const [start] = await c.client.admin().listOffsets([{ topic: name, partition: 1, at: "earliest" }])
  assert.equal(start?.error ?? start?.offset, 5n)
})

test("a topic is deleted only after its name is typed, and its page then says so", async (c) => {
  const name = await openNew(c, "partitions")
  await c.button("Delete topic").click()
  await field(c, "Type the name to confirm").fill("orders")
  assert.equal(await c.button("Delete").isDisabled(), true)
  await field(c, "Type the name to confirm").fill(name)
  await c.page.keyboard.press("Enter")
  await c.page.getByRole("heading", { name: "Topics", exact: true }).waitFor()
  await c.settled()
  assert.equal(await c.page.getByRole("link", { name }).count(), 0)
  await c.page.goBack()
  await c.page.getByText("This topic does not exist").waitFor()
  assert.equal(await c.page.getByRole("alert").count(), 0)
})
