import assert from "node:assert/strict"
import { SchemaRegistry } from "../../../client/index.js"
import { type ConsoleWorld, consoleTests, unique } from "./fixtures/console-test.js"

const test = consoleTests()

const button = (c: ConsoleWorld, name: string) => c.page.getByRole("button", { name, exact: true })
const field = (c: ConsoleWorld, name: string) => c.page.getByRole("dialog").getByLabel(name, { exact: true })

const order = (...more: object[]): string =>
  JSON.stringify({ type: "record", name: "Order", fields: [{ name: "id", type: "long" }, ...more] }, null, 2)

test("an incompatible version shows its path, and a compatible one its difference", async (c) => {
  const topic = unique("orders")
  await c.client.admin().createTopics([{ name: topic }])
  await c.open(`topics/${topic}?tab=schema`)
  await c.page.getByRole("link", { name: "Register a schema" }).first().click()
  await field(c, "Schema").fill(order())
  await button(c, "Register").click()
  await button(c, "Register a version").click()
  await field(c, "Schema").fill(order({ name: "note", type: "string" }))
  await button(c, "Register").click()
  await c.page.getByText("not compatible with version 1 (BACKWARD)").waitFor()
  await c.page.getByText("/fields/1:").waitFor()
  await c.checkAccessibility()
  await field(c, "Schema").fill(order({ name: "note", type: "string", default: "it's  empty" }))
  await button(c, "Check compatibility").click()
  await c.page.getByText("The schema is compatible.").waitFor()
  const command = await c.page.locator("dialog .command code").innerText()
  await button(c, "Register").click()
  await c.page.getByText(/^Version 2, id/).waitFor()
  const { out, err } = await c.shell(command)
  assert.match(out + err, /as version 2 /)
  await c.page.getByRole("link", { name: "Difference" }).click()
  await c.page
    .getByRole("insertion")
    .getByText(/^\+ +"name": "note"/)
    .waitFor()
  assert.equal(await c.page.getByRole("deletion").count(), 0)
  await c.checkAccessibility()
})

test("an id leads to its subject, and references lead in both directions", async (c) => {
  const [base, user] = [unique("order"), unique("invoice")]
  const registry = new SchemaRegistry(c.server.apiUrl)
  await registry.register(base, { schemaType: "AVRO", schema: order() })
  const references = [{ name: "Order", subject: base, version: 1 }]
  const id = await registry.register(user, { schemaType: "AVRO", schema: '["null","Order"]', references })
  await c.open(`schemas?q=${user}`)
  await c.page.getByRole("row", { name: `${user} Avro 1 ${id} BACKWARD` }).waitFor()
  await c.page.getByLabel("Schema id").fill(String(id))
  await button(c, "Find").click()
  await c.page.getByRole("link", { name: `${base} version 1` }).click()
  await c.page.getByRole("heading", { name: `Subject ${base}` }).waitFor()
  await c.page.getByRole("link", { name: `${user} version 1` }).click()
  await c.page.getByRole("heading", { name: `Subject ${user}` }).waitFor()
})

test("the compatibility is set, and a version and a subject are deleted after their name is typed", async (c) => {
  const subject = unique("a/b c")
  const registry = new SchemaRegistry(c.server.apiUrl)
  await registry.register(subject, { schemaType: "AVRO", schema: '"int"' })
  await c.open(`schemas/${encodeURIComponent(subject)}`)
  await button(c, "Set compatibility").click()
  await field(c, "Compatibility").selectOption("NONE")
  await button(c, "Set").click()
  await c.page.getByRole("definition").getByText("NONE").waitFor()
  await registry.register(subject, { schemaType: "AVRO", schema: '"string"' })
  await c.open(`schemas/${encodeURIComponent(subject)}?version=1`)
  const remove = async (what: string) => {
    await button(c, what).click()
    await field(c, "Type the name to confirm").fill(subject)
    await button(c, "Delete").click()
  }
  await remove("Delete version")
  await c.page.getByText(/^Version 2, id/).waitFor()
  assert.deepEqual(await registry.versions(subject), [2])
  await remove("Delete subject")
  await c.page.getByRole("heading", { name: "Schemas", exact: true }).waitFor()
  assert.equal((await registry.subjects()).includes(subject), false)
})
