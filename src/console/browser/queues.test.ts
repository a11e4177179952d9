import assert from "node:assert/strict"
import { until } from "../../../verify/harness/until.js"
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
