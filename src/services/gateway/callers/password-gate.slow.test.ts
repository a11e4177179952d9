import assert from "node:assert/strict"
import { test } from "node:test"
import { loadServerConfig } from "../../../core/config/server-config.js"
import { inSecuredWorld } from "../../../programs/node/fixtures/secured-world.js"
import { consoleOn, loadAllCode } from "../../console/fixtures/console-world.js"
import { GatewayWorld, inGatewayWorld } from "../fixtures/gateway-world.js"
import { type GatewaySettings, gatewaySettings } from "../gateway-settings.js"
import { loadSqlCode } from "../sql/sql-runs.js"
import type { BrokerPath, GatewayAccess } from "./access.js"

await Promise.all([loadAllCode(), loadSqlCode()])

const settingsWith = (properties = ""): GatewaySettings =>
  gatewaySettings(loadServerConfig({ properties, overrides: { "ottla.console.password": "o:pen" } }).config!)

/** A caller behind a proxy on the machine of the broker. `login` is `user:password`. */
const as = ({ t, gateway }: GatewayWorld, login?: string, headers: Record<string, string> = {}): GatewayWorld =>
  new GatewayWorld(t, gateway, {
    remoteAddress: "127.0.0.1",
    headers: { ...(login !== undefined && { authorization: `Basic ${btoa(login)}` }), ...headers },
  })

const statusOf = async (g: GatewayWorld, line: string, body?: unknown): Promise<number> =>
  (await g.ask(...(line.split(" ") as [string, string]), body)).status

/** The paths of the routes that do not answer with this status. They name a topic that does not exist. */
async function pathsWithout(status: number, g: GatewayWorld): Promise<string[]> {
  const paths: string[] = []
  for (const { method, path } of g.gateway.routes)
    if ((await statusOf(g, `${method} ${path.replace(/\{\w+\}/g, "0")}`)) !== status) paths.push(`${method} ${path}`)
  return paths
}

const schema = { schema: '"string"' }

for (const hasConsole of [true, false])
  test(`the password guards the whole port except the probes, ${hasConsole ? "with" : "without"} a console`, () =>
    inGatewayWorld(
      async (g) => {
        for (const stranger of [as(g), as(g, "any:wrong"), as(g, undefined, { authorization: "Bearer o:pen" })]) {
          assert.deepEqual(await pathsWithout(401, stranger), ["GET /healthz", "GET /readyz"])
          for (const path of ["/", "/subjects", "/v1/topics", "/docs", "/openapi.json", "/unknown"])
            assert.equal(await statusOf(stranger, `GET ${path}`), 401, path)
        }
        assert.match((await as(g).get("/topics")).headers.get("www-authenticate")!, /^Basic [^,]*, charset="UTF-8"$/)
        assert.doesNotMatch((await as(g).get("/readyz")).text, /1 brokers/)
        assert.equal(await statusOf(as(g, "any:o:pen"), "POST /topics", { topic: "t" }), 201)
        assert.equal(await statusOf(as(g, ":o:pen"), "POST /subjects/s/versions", schema), 200)
        assert.equal(await statusOf(as(g, ":o:pen"), "GET /docs"), 200)
      },
      { gateway: settingsWith(`ottla.console.enable=${hasConsole}`) },
    ))

test("in read-only mode the password reads, and changes nothing", () =>
  inGatewayWorld(
    async (world) => {
      const g = as(world, ":o:pen")
      assert.deepEqual(await pathsWithout(403, g), [
        "GET /topics/{topic}/partitions/{partition}/records",
        "GET /topics/{topic}/stream",
        "GET /queues/{group}/job",
        "POST /sql",
        ...["/topics", "/topics/{topic}", "/groups", "/groups/{group}", "/groups/{group}/lag"].map(
          (path) => `GET ${path}`,
        ),
        ...["/cluster", "/healthz", "/readyz", "/metrics"].map((path) => `GET ${path}`),
      ])
      await g.t.createTopic("t")
      const rawHeaders = ["host", "localhost", "content-type", "application/json", "content-length", "2"]
      rawHeaders.push("authorization", g.sender.headers!.authorization!)
      const request = { method: "POST", url: "/topics/t/messages", rawHeaders }
      assert.equal((await g.gateway.answerPlain(request, async () => Buffer.from("{}")))?.status, 403)
      assert.equal(await statusOf(g, "POST /sql", { sql: "SHOW TOPICS;" }), 200)
      assert.match((await g.post("/sql", { sql: "INSERT INTO t (a) VALUES (1);" })).text, /read-only/)
      const changes = ["POST /subjects/s/versions", "POST /contexts/c/subjects/s/versions", "DELETE /subjects/s"]
      for (const line of [...changes, "PUT /config"]) assert.equal(await statusOf(g, line, schema), 403, line)
      assert.equal(await statusOf(g, "POST /subjects/s", schema), 404)
      assert.equal(await statusOf(g, "POST /compatibility/subjects/s/versions", schema), 200)
      assert.equal((await g.get("/subjects")).text, "[]")
    },
    { gateway: settingsWith("ottla.console.read.only=true") },
  ))

test("with SASL, users keep their rights, and a caller without a user needs the password", () =>
  inSecuredWorld(async (t) => {
    const { env } = t.clients
    const bootstrap = [`${t.node.address}:9092`]
    const path: BrokerPath = { bootstrap, securityFor: (_address, login) => ({ login }) }
    const access: GatewayAccess = { methods: [{ mechanism: "PLAIN", path }], anonymous: path, isInsecure: true }
    const { g } = consoleOn(env, t.node.address, { ...settingsWith("ottla.console.read.only=true"), access })
    const create = (login?: string): Promise<number> => statusOf(as(g, login), "POST /topics", { topic: "t" })
    for (const login of [undefined, ":wrong", "admin:o:pen"]) assert.equal(await create(login), 401, login)
    assert.deepEqual([await create(":o:pen"), await create("admin:admin-secret")], [403, 201])
    await g.gateway.close()
  }))

test("wrong passwords do not lock out other callers behind the same proxy", () =>
  inGatewayWorld(
    async (g) => {
      const list = (login: string, headers = {}): Promise<number> => statusOf(as(g, login, headers), "GET /topics")
      const logIn = (password: string): Promise<number> =>
        statusOf(as(g, undefined, { origin: "http://localhost" }), "POST /console/api/session.login", {
          method: "password",
          password,
        })
      const attempts: readonly (() => Promise<number>[])[] = [
        // Programs that still have the previous password.
        () => Array.from({ length: 200 }, () => list(":previous")),
        () => Array.from({ length: 20 }, (_, at) => logIn(`${at}`)),
        () => Array.from({ length: 200 }, (_, at) => list(`:${at}`, { "x-forwarded-for": `${at}, 10.0.0.9` })),
      ]
      for (const attempt of attempts) {
        const wrong = attempt()
        await g.t.passTime(100)
        assert.deepEqual([await logIn("o:pen"), await list(":o:pen", { "x-forwarded-for": "10.0.0.8" })], [200, 200])
        assert.ok((await Promise.all(wrong)).every((status) => status === 401 || status === 429))
      }
    },
    { gateway: settingsWith() },
  ))

test("a request that another node has admitted needs no password, so nodes can get one after the other", () =>
  inGatewayWorld(
    async (g) => {
      await g.t.createTopic("t")
      const headers = { "content-type": "application/json" }
      const head = Buffer.from(JSON.stringify({ method: "POST", path: "/consumers/g/subscribe", query: "", headers }))
      const body = Buffer.from('{"topics":["t"],"from":"earliest"}')
      const answer = await g.gateway.answerForwarded({ id: "", lost: [], clientAddress: "10.0.0.9", head, body })
      assert.ok(answer.status < 300, String(answer.body))
    },
    { gateway: settingsWith("ottla.console.read.only=true") },
  ))
