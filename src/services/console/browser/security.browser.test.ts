import assert from "node:assert/strict"
import { freePort } from "../../../../verify/harness/free-port.js"
import { Client } from "../../../client/index.js"
import { type ConsoleWorld, consoleTests, unique } from "./fixtures/console-test.js"
import { startBroker } from "./fixtures/servers.js"

const test = consoleTests()

let saslAddress = ""
/** Commands use the first listener as a super user. The console and other users log in on the second. */
const securedTest = consoleTests(async () => {
  saslAddress = `127.0.0.1:${await freePort()}`
  return startBroker([
    `listeners=PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://${saslAddress}`,
    "sasl.enabled.mechanisms=SCRAM-SHA-512",
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "ottla.initial.users=SCRAM-SHA-512=[name=admin,password=admin-secret]",
    "super.users=User:ANONYMOUS;User:admin",
  ])
})

const press = ({ page }: ConsoleWorld, name: string) => page.getByRole("button", { name, exact: true }).click()
const fill = ({ page }: ConsoleWorld, label: string, text: string) => page.getByLabel(label, { exact: true }).fill(text)
const command = ({ page }: ConsoleWorld) => page.getByRole("dialog").locator(".command code").innerText()

async function run(c: ConsoleWorld, line: string): Promise<void> {
  const { code, out, err } = await c.shell(line)
  assert.equal(code, 0, out + err)
}

async function logIn(c: ConsoleWorld): Promise<void> {
  await c.open("")
  await fill(c, "User", "admin")
  await fill(c, "Password", "admin-secret")
  await press(c, "Log in")
  await c.page.getByRole("button", { name: "Log out admin" }).waitFor()
}

async function createUser(c: ConsoleWorld, name: string, password: string): Promise<void> {
  await c.open("security")
  await press(c, "Create user")
  await fill(c, "Name", name)
  await fill(c, "Password", password)
  await fill(c, "Repeat the password", password)
  assert.ok(!`${await command(c)} ${c.page.url()}`.includes(password))
  await press(c, "Create the user")
  await c.page.getByRole("row", { name: `${name} SCRAM-SHA-256, SCRAM-SHA-512` }).waitFor()
}

test("a user is created and deleted, and a cluster without an authorizer says what to do", async (c) => {
  const name = unique("alice")
  await createUser(c, name, "first-secret")
  await press(c, `Delete ${name}`)
  await fill(c, "Type the name to confirm", name)
  await press(c, "Delete the user")
  await c.page.getByRole("cell", { name, exact: true }).waitFor({ state: "detached" })
  await c.open("security?tab=acls")
  await c.page.getByText("The cluster has no authorizer").waitFor()
})

test("a quota is set with a unit, and the shown commands change and delete it", async (c) => {
  const user = unique("loader")
  const limits = async () => (await c.client.admin().describeQuotas({ user })).map(({ values }) => values)
  await c.open("security?tab=quotas")
  await press(c, "Set quota")
  await fill(c, "User", user)
  await fill(c, "Limit", "10MB")
  await press(c, "Set the quota")
  await c.page.getByRole("row", { name: `user ${user} producer_byte_rate 10 MB/s` }).waitFor()
  await c.page.getByText(/No client had to wait|do not report throttled clients/).waitFor()
  assert.deepEqual(await limits(), [{ producer_byte_rate: 10_000_000 }])
  await press(c, `Change producer_byte_rate of user ${user}`)
  await fill(c, "Limit", "2MB")
  await run(c, await command(c))
  await press(c, "Close")
  await c.page.getByRole("row", { name: `user ${user} producer_byte_rate 2 MB/s` }).waitFor()
  await press(c, `Delete producer_byte_rate of user ${user}`)
  await run(c, await command(c))
  await c.page.getByRole("cell", { name: `user ${user}`, exact: true }).waitFor({ state: "detached" })
})

securedTest("a new user can produce with the ACLs of a producer, which the shown command also adds", async (c) => {
  const admin = c.client.admin()
  await logIn(c)
  await createUser(c, "bob", "bobs-secret")
  await c.page.getByRole("navigation", { name: "Parts of this page" }).getByRole("link", { name: "ACLs" }).click()
  await press(c, "Add ACLs")
  await fill(c, "User", "bob")
  await fill(c, "Topic", "orders*")
  const line = await command(c)
  await c.checkAccessibility()
  await press(c, "Add the ACLs")
  await c.page.getByLabel("Show as a matrix").check()
  await c.page.getByRole("row", { name: "User:bob Topic orders* allow allow allow" }).waitFor()
  const sasl = { mechanism: "scram-sha-512", username: "bob", password: "bobs-secret" } as const
  const bob = new Client({ bootstrap: saslAddress, sasl, logger: {} })
  await bob
    .producer()
    .send({ topic: "orders-eu", value: "v" })
    .finally(() => bob.close())
  const [added] = await admin.deleteAcls([{}])
  await run(c, line)
  assert.deepEqual(new Set(await admin.describeAcls()), new Set(added!.error ? [] : added!.deleted))
})

securedTest("the form and the shown command each delete one ACL, also if its name ends with *", async (c) => {
  const admin = c.client.admin()
  await logIn(c)
  const acl = { principal: "User:eve", resourceType: "group", operation: "read", resourceName: "g" } as const
  await admin.createAcls([acl, { ...acl, patternType: "prefixed" }, { ...acl, resourceName: "g*" }])
  const left = async () =>
    (await admin.describeAcls({ principal: acl.principal })).map((each) => each.patternType).sort()
  const open = async (row: string) => {
    await c.open("security?tab=acls&q=eve")
    await c.page.getByRole("row", { name: row }).getByRole("button").click()
  }
  await open("g* one name")
  await run(c, await command(c))
  assert.deepEqual(await left(), ["literal", "prefixed"])
  await open("g* prefix")
  await run(c, await command(c))
  assert.deepEqual(await left(), ["literal"])
  await open("g one name")
  await fill(c, "Type the name to confirm", acl.principal)
  await press(c, "Delete the ACL")
  await c.page.getByText("The ACL was deleted.").waitFor()
  assert.deepEqual(await left(), [])
})

securedTest("a user's link shows only its own ACLs, and a user with a colon in its name can log in", async (c) => {
  const name = unique("team:shop")
  const right = { operation: "read", resourceType: "topic", resourceName: "t" } as const
  await c.client.admin().createAcls([name, `${name}2`].map((user) => ({ ...right, principal: `User:${user}` })))
  await logIn(c)
  await createUser(c, name, "secret")
  await c.row(name).getByRole("link", { name: "ACLs" }).click()
  await c.page.getByRole("link", { name: "Show all ACLs" }).waitFor()
  assert.equal(await c.row("User:").count(), 1)
  await press(c, "Log out admin")
  await fill(c, "User", name)
  await fill(c, "Password", "secret")
  await press(c, "Log in")
  await c.button(`Log out ${name}`).waitFor()
})
