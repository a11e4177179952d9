import assert from "node:assert/strict"
import { test } from "node:test"
import { ClientCore } from "../../../client/core.js"
import { connectionSecurity } from "../../../client/options/security-options.js"
import { ConsoleCaller, consoleOn, loadAllCode } from "../../console/fixtures/console-world.js"
import type { BrokerWorld } from "../../../programs/node/fixtures/broker-world.js"
import { auditLines, inSecuredWorld, plain } from "../../../programs/node/fixtures/secured-world.js"
import { Errors } from "../../../core/protocol/errors.js"
import { recordAudit } from "../../../core/protocol/messages/record-audit.js"
import { GatewayWorld } from "../fixtures/gateway-world.js"
import type { GatewayAccess } from "./access.js"

await loadAllCode()

const address = "192.0.2.7"
const schema = { schema: '"int"' }

function entrances(t: BrokerWorld, ownUser = "admin") {
  const { env } = t.clients
  const bootstrap = [`${t.node.address}:9092`]
  const access: GatewayAccess = {
    methods: [{ mechanism: "PLAIN", path: { bootstrap, securityFor: (_address, login) => ({ login }) } }],
    anonymous: undefined,
    own: { bootstrap, security: connectionSecurity(env, { sasl: plain(ownUser) }) },
    isInsecure: false,
  }
  const page = consoleOn(env, t.node.address, {
    access,
    console: { isReadOnly: true },
    password: { text: "a long password", isReadOnly: true },
  })
  const as = (user: string, authorization = `Basic ${btoa(`${user}:${user}-secret`)}`): GatewayWorld =>
    new GatewayWorld(t, page.g.gateway, { remoteAddress: address, headers: { authorization } })
  return { page, as }
}

const texts = (lines: Record<string, unknown>[]): string[] =>
  lines.map(({ time, node, event, reportedBy, ...rest }) => Object.values(rest).join(" "))

test("each change of the registry has a line with its caller, and a request that changes nothing has none", () =>
  inSecuredWorld(async (t) => {
    const admin = entrances(t).as("admin")
    await admin.post("/subjects/s/versions", schema)
    await admin.post("/subjects/s/versions", schema)
    await admin.ask("PUT", "/config", { compatibility: "NONE" })
    await admin.ask("DELETE", "/subjects/s")
    await admin.ask("DELETE", "/subjects/s?permanent=true")
    await admin.ask("PUT", "/mode/s", { mode: "READONLY" })
    assert.deepEqual(
      texts((await auditLines(t, "changes")).filter(({ api }) => api === "SchemaRegistry")),
      [
        "register s 1 1",
        "set config  compatibilityLevel NONE",
        "delete subject s",
        "delete version permanently s 1",
        "set mode s READONLY",
      ].map((text) => `User:admin ${address} SchemaRegistry ${text}`),
    )
  }))

test("a refusal of the registry names the missing permission, and a hidden subject is no refusal", () =>
  inSecuredWorld(async (t) => {
    const { as } = entrances(t)
    await as("admin").post("/subjects/s/versions", schema)
    assert.equal((await as("bob").get("/subjects")).text, "[]")
    await as("bob").ask("DELETE", "/subjects/s")
    await as("bob").ask("PUT", "/mode", { mode: "READONLY" })
    await as("bob").get("/schemas/ids/1")
    assert.deepEqual(
      texts(await auditLines(t, "refusals")),
      ["delete topic :subject:s", "alterConfigs cluster kafka-cluster", "read topic :subject:s"].map(
        (text) => `User:bob ${address} SchemaRegistry ${text}`,
      ),
    )
  }))

test("what the HTTP API and the console refuse without a broker has a line", () =>
  inSecuredWorld(async (t) => {
    const { as, page } = entrances(t)
    await as("", "Basic !").get("/topics")
    await as("", "Bearer token").get("/topics")
    await as("admin").get("/groups/g")
    await as("admin").ask("DELETE", "/topics/__consumer_offsets")
    await page.send("session.login", { method: "password", password: "wrong" })
    const { headers } = await page.send("session.login", { method: "user", user: "bob", password: "bob-secret" })
    await new ConsoleCaller(page.g, { cookie: headers.get("set-cookie")!.split(";")[0]! }).send("topics.delete", {})
    assert.deepEqual(texts(await auditLines(t, "refusals")), [
      `User:ANONYMOUS ${address} HTTP the header Authorization is malformed`,
      `User:ANONYMOUS ${address} HTTP no listener accepts this kind of credentials`,
      `User:admin ${address} HTTP __consumer_offsets an internal topic cannot be deleted`,
      "User:ANONYMOUS 127.0.0.1 HTTP the password of the console is wrong",
      "User:bob 127.0.0.1 Console topics.delete the console is read-only",
    ])
  }))

test("without ClusterAction no line can be added, and a server writes a limited number to its own log", () =>
  inSecuredWorld(async (t) => {
    const stranger = entrances(t, "bob").as("", "Basic !")
    await Promise.all(Array.from({ length: 120 }, () => stranger.get("/topics")))
    assert.equal(JSON.stringify(t.world.logLines).match(/is malformed/g)?.length, 100)
    await using bob = new ClientCore(t.clients.env, { bootstrap: `${t.node.address}:9092`, sasl: plain("bob") })
    const request = { event: "login refused", principal: "User:x", address, lines: [{ details: [] }] }
    assert.equal((await bob.cluster.askAny(recordAudit, request)).errorCode, Errors.CLUSTER_AUTHORIZATION_FAILED)
    assert.deepEqual(
      (await auditLines(t, "refusals")).map(({ api }) => api),
      ["RecordAudit"],
    )
  }))
