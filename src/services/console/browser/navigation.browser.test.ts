import assert from "node:assert/strict"
import { consoleTests } from "./fixtures/console-test.js"

const test = consoleTests()

test("the keyboard reaches a page, whose address opens it again", async (c) => {
  await c.open("")
  await c.page.getByRole("link", { name: "Overview" }).focus()
  await c.page.keyboard.press("Tab")
  await c.page.keyboard.press("Enter")
  await c.page.getByRole("heading", { name: "Topics", level: 1 }).waitFor()
  await c.page.locator("main:focus").waitFor()
  await c.page.reload()
  await c.settled()
  assert.equal(await c.page.innerText("h1"), "Topics")
  await c.checkAccessibility()
})
