import assert from "node:assert/strict"
import { once } from "node:events"
import { createServer, request } from "node:http"
import type { AddressInfo } from "node:net"
import { Client } from "../../../client/index.js"
import { type ConsoleWorld, consoleTests } from "./fixtures/console-test.js"
import { startBroker, startService } from "./fixtures/servers.js"

const securedTest = consoleTests(() =>
  startBroker([
    "listeners=SASL_PLAINTEXT://127.0.0.1:0",
    "inter.broker.listener.name=SASL_PLAINTEXT",
    "sasl.enabled.mechanisms=PLAIN",
    "sasl.mechanism.inter.broker.protocol=PLAIN",
    'listener.name.sasl_plaintext.plain.sasl.jaas.config=PlainLoginModule required username="admin" password="admin-secret" user_admin="admin-secret" user_bob="bob-secret";',
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users=User:admin",
  ]),
)
const test = consoleTests()

async function logIn({ page }: ConsoleWorld, user: string | undefined, password: string): Promise<void> {
  if (user !== undefined) await page.getByLabel("User").fill(user)
  await page.getByLabel("Password").fill(password)
  await page.keyboard.press("Enter")
}

securedTest("a shared link opens after the login, and ACLs make the console read-only for a user", async (c) => {
  const sasl = { mechanism: "plain", username: "admin", password: "admin-secret" } as const
  await using admin = new Client({ bootstrap: c.server.bootstrap, sasl, logger: {} })
  for (const topic of ["open", "hidden"]) await admin.producer().send({ topic, value: `value of ${topic}` })
  await admin
    .admin()
    .createAcls([{ principal: "User:bob", operation: "read", resourceType: "topic", resourceName: "open" }])
  await c.open("topics/open")
  await logIn(c, "bob", "wrong")
  await c.page.getByRole("alert").getByText("the user or the password is wrong").waitFor()
  await c.checkAccessibility()
  await logIn(c, "bob", "bob-secret")
  await c.page.getByText("value of open").waitFor()
  assert.equal(await c.page.getByRole("button", { name: /Produce|Delete|Add partitions/ }).count(), 0)
  assert.equal(await c.page.evaluate("document.cookie"), "")

  await c.open("topics")
  await c.page.getByRole("link", { name: "open", exact: true }).waitFor()
  assert.doesNotMatch(await c.page.innerText("main"), /hidden/)

  await c.page.route("**/session.logout", (route) => route.abort(), { times: 1 })
  await c.page.getByRole("button", { name: "Log out bob" }).click()
  await c.page.getByText("You are still logged in").waitFor()
  await c.page.getByRole("button", { name: "Log out bob" }).click()
  await logIn(c, "admin", "admin-secret")
  await c.page.getByRole("link", { name: "hidden", exact: true }).click()
  await c.page.getByRole("button", { name: "Delete topic" }).waitFor()
})

test("under another host name, a read-only console asks for its password and offers no change", async (c) => {
  const flags = ["-b", c.server.bootstrap, "--read-only", "--allowed-hosts", "console.test"]
  const own = await startService("console", flags, { OTTLA_CONSOLE_PASSWORD: "open" })
  try {
    await c.page.goto(`${own.url.replace("127.0.0.1", "console.test")}/#/topics?action=create`)
    await logIn(c, undefined, "open")
    await c.page.getByRole("heading", { name: "Topics" }).waitFor()
    await c.settled()
    await c.page.getByText("read-only", { exact: true }).waitFor()
    assert.equal(await c.page.getByRole("button", { name: /Create/ }).count(), 0)
  } finally {
    await own.stop()
  }
})

test("behind a proxy that replaces the host and adds a prefix, the page names the origin to allow", async (c) => {
  let target = ""
  const proxy = createServer((incoming, outgoing) => {
    const { host: _, ...headers } = incoming.headers
    const sent = request(
      target + incoming.url!.replace(/^\/kafka/, ""),
      { method: incoming.method, headers },
      (answer) => answer.pipe(outgoing.writeHead(answer.statusCode!, answer.headers)),
    )
    incoming.pipe(sent.on("error", () => outgoing.destroy()))
  }).listen(0, "127.0.0.1")
  await once(proxy, "listening")
  const origin = `http://proxy.test:${(proxy.address() as AddressInfo).port}`
  const start = (...flags: string[]) =>
    startService("console", ["-b", c.server.bootstrap, ...flags], { OTTLA_CONSOLE_PASSWORD: "open" })
  const [refusing, allowing] = await Promise.all([start(), start("--allowed-origins", origin)])
  try {
    target = refusing.url
    await c.page.goto(`${origin}/kafka/#/topics`)
    await c.page
      .getByText(`add ${origin} to ottla.http.allowed.origins (ottla gateway or console: --allowed-origins)`)
      .waitFor()
    target = allowing.url
    await c.page.reload()
    await logIn(c, undefined, "open")
    await c.page.getByRole("button", { name: "Create topic" }).first().click()
    await c.page.getByLabel("Name", { exact: true }).fill(` pasted-${process.pid} `)
    await c.page.getByRole("dialog").locator("textarea").fill("segment.ms=1min")
    await c.page.keyboard.press("Escape")
    await c.page.getByText("Press Escape again").waitFor()
    await c.page.getByRole("dialog").locator("[type=submit]").click()
    await c.page.getByRole("heading", { name: `Topic pasted-${process.pid}` }).waitFor()
  } finally {
    proxy.close().closeAllConnections()
    await Promise.all([refusing.stop(), allowing.stop()])
  }
})

test("ottla console does not listen for other machines without a login, not even with --insecure", async (c) => {
  const { code, err } = await c.shell(`ottla console -b ${c.server.bootstrap} --listen 0.0.0.0:0 --insecure`)
  assert.equal(code, 2)
  assert.match(err, /needs a login; set OTTLA_CONSOLE_PASSWORD/)
})
