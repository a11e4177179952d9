import assert from "node:assert/strict"
import type { Route } from "playwright-core"
import { type ConsoleWorld, consoleTests, unique } from "./fixtures/console-test.js"

const test = consoleTests()

/** Submits the dialog and closes it. The call waits until the test continues it. */
async function submitAndClose(c: ConsoleWorld, call: string): Promise<Route> {
  let hold!: (route: Route) => void
  const held = new Promise<Route>((resolve) => (hold = resolve))
  await c.page.route(`**/${call}`, hold)
  await c.submit()
  await c.button("Close").click()
  return held
}

async function keepsDialog(c: ConsoleWorld, held: Route, notice: string): Promise<void> {
  await c.button("Create topic").click()
  const name = c.page.getByLabel("Name", { exact: true })
  await name.fill("unfinished")
  await held.continue()
  await c.page.locator(".notices").getByText(notice).waitFor()
  assert.match(await c.page.evaluate<string>("location.hash"), /^#\/topics\?action=/)
  assert.equal(await name.inputValue(), "unfinished")
}

async function createSlowly(c: ConsoleWorld, name: string): Promise<Route> {
  await c.open("topics")
  await c.button("Create topic").click()
  await c.page.getByLabel("Name", { exact: true }).fill(name)
  return submitAndClose(c, "topics.create")
}

test("a slow action does not close the dialog of another page", async (c) => {
  const name = unique("orders")
  await c.client.admin().createTopics([{ name }])
  await c.open(`topics/${name}?action=produce`)
  const held = await submitAndClose(c, "records.produce")
  await c.page.getByRole("link", { name: "Topics", exact: true }).first().click()
  await keepsDialog(c, held, "The record is stored")
})

test("a slow action does not open its result if its dialog was closed and opened again", async (c) => {
  await keepsDialog(c, await createSlowly(c, unique("orders")), "was created")
})

test("an action that fails after its dialog was closed says so", async (c) => {
  const name = unique("orders")
  const held = await createSlowly(c, name)
  await c.client.admin().createTopics([{ name }])
  await keepsDialog(c, held, "exists")
})
