import assert from "node:assert/strict"
import { type ConsoleWorld, consoleTests, unique } from "./fixtures/console-test.js"

const test = consoleTests()

const send = ({ client }: ConsoleWorld, topic: string, value: string, count: number) =>
  client.producer().sendAll(Array.from({ length: count }, () => ({ topic, partition: 0, value })))

const reason = ({ page }: ConsoleWorld, text: string) => page.locator(".obstacle").getByText(text).waitFor()

test("an outdated preview changes nothing, and the dialog shows the new one", async (c) => {
  const [topic, group] = [unique("orders"), unique("billing")]
  const admin = c.client.admin()
  await admin.createTopics([{ name: topic, partitions: 1 }])
  await send(c, topic, "v", 10)
  const commit = (offset: bigint) => admin.alterGroupOffsets(group, [{ topic, partition: 0, offset }])
  const committed = async () => (await admin.listGroupOffsets(group))[0]!.offset
  await commit(2n)
  await c.open(`groups/${group}?action=move`)
  await c.page.getByText("read 2 records again").waitFor()
  await commit(9n)
  await c.submit()
  await c.page.getByRole("alert").getByText("the preview was out of date").waitFor()
  await c.page.getByText("read 9 records again").waitFor()
  // The second half of a double click.
  await c.button("Move the offsets").hover()
  await c.page.mouse.down({ clickCount: 2 })
  await c.page.mouse.up({ clickCount: 2 })
  await c.checkAccessibility()
  assert.equal(await committed(), 9n)
  await c.submit()
  await c.page.locator(".notices .good").getByText("read 9 records again").waitFor()
  assert.equal(await committed(), 0n)
})

test("a deletion takes the announced records, a disabled button says why, and nothing is not green", async (c) => {
  const topic = unique("orders")
  await c.client.admin().createTopics([{ name: topic, partitions: 1 }])
  await send(c, topic, "old", 5)
  await c.open(`topics/${topic}?from=oldest&action=delete-records`)
  await c.page.getByText("This deletes 5 records.").waitFor()
  await reason(c, "The name is not typed yet.")
  await send(c, topic, "new", 20)
  await c.page.getByLabel("Type the name to confirm").fill(topic)
  await c.submit()
  await c.page.locator(".notices .good").getByText("Deleted 5 records").waitFor()
  await c.row("new").first().waitFor()
  assert.equal(await c.row("old").count(), 0)

  await c.button("Delete records").click()
  await c.page.getByLabel("Records", { exact: true }).and(c.page.locator("select")).selectOption("time")
  await reason(c, "Enter a time")
  await c.page.getByLabel("Before time").fill("2001-01-01 10:00")
  await reason(c, "There is no record to delete.")
  await c.page.getByLabel("Before time").fill(String(Date.now() + 1000))
  await c.page.getByText("This deletes 20 records.").waitFor()
  assert.doesNotMatch(await c.page.innerText("dialog .command code"), /--yes/)
  await c.runShownCommand("--yes")
  await c.page.getByLabel("Type the name to confirm").fill(topic)
  await c.submit()
  await c.page.locator(".notices .warn").getByText("Deleted 0 records").waitFor()
})

test("a quota that cannot be read says why its button is disabled", async (c) => {
  await c.open("security?tab=quotas&action=set-quota")
  await c.page.getByLabel("Limit", { exact: true }).fill("1,5MB")
  await reason(c, "Enter a limit above 0, such as 1.5MB.")
})

test(
  "all columns of the brokers fit a screen of 1,280 pixels, with its scroll bar",
  async (c) => {
    await c.open("brokers")
    const table = (await c.page.getByRole("table", { name: "Brokers" }).boundingBox())!
    const frame = (await c.page.getByRole("region", { name: "Brokers, table" }).boundingBox())!
    assert.ok(table.width <= frame.width, `${table.width} in ${frame.width}`)
  },
  { browser: { viewport: { width: 1265, height: 720 } } },
)
