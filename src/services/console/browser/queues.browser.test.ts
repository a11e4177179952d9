import assert from "node:assert/strict"
import { until } from "../../../../verify/harness/until.js"
import { consoleTests, isKafka, unique } from "./fixtures/console-test.js"
import { failJobs } from "./fixtures/features.js"

const test = consoleTests()

test("a queue shows its workers and dead letters, which are dropped and sent back one by one or together", async (c) => {
  const group = unique("resizers")
  const done = await failJobs(c.client, group, ["a.png", "b.png", "c.png", "d.png"])
  const follow = (name: string) => c.page.getByRole("link", { name, exact: true }).click()
  await c.open("queues")
  await (isKafka ? c.page.getByText("Only Ottla's brokers") : c.row(group).getByRole("link", { name: /^4$/ })).waitFor()
  await c.checkAccessibility()
  await follow(group)
  await follow("Members")
  await c
    .row(`${group}-jobs`)
    .filter({ hasText: isKafka ? "127.0.0.1" : "stable" })
    .waitFor()
  await c.checkAccessibility()
  await follow("Dead letters")
  await c.row("cannot read a.png").waitFor()
  await c.checkAccessibility()

  await c.row("a.png").getByRole("button", { name: "Drop" }).click()
  assert.match(await c.runShownCommand("--dry-run"), /1 letter of/)
  await c.submit()
  await c.row("a.png").waitFor({ state: "detached" })
  await c.row("c.png").getByRole("button", { name: "Send back" }).click()
  await c.submit()
  await c.row("c.png").waitFor({ state: "detached" })
  await c.row("b.png").getByRole("link").first().click()
  await c.page.locator(".record-panel").getByText("cannot read b.png").first().waitFor()
  await c.page.goBack()
  await c.button("Send all back").click()
  assert.match(await c.runShownCommand("--dry-run"), /2 records of/)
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
