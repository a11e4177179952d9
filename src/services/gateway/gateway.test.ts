import assert from "node:assert/strict"
import { createHash } from "node:crypto"
import { test } from "node:test"
import { expanded } from "../../core/http/named-schemas.js"
import { type GatewayWorld, inGatewayWorld } from "./fixtures/gateway-world.js"

interface Document {
  readonly openapi: string
  readonly paths: Record<
    string,
    Record<
      string,
      {
        operationId: string
        responses: Record<string, object>
        requestBody?: { content: Record<string, { schema: Schema }> }
        parameters: { name: string; in: string; schema: Schema }[]
      }
    >
  >
}
interface Schema {
  readonly type?: string
  readonly properties?: Record<string, Schema>
  readonly required?: string[]
  readonly additionalProperties?: boolean | Schema
}

const documentOf = async (g: GatewayWorld) =>
  expanded(JSON.parse((await g.get("/openapi.json")).text)) as unknown as Document

test("the OpenAPI document has every route and no other", () =>
  inGatewayWorld(async (g) => {
    const { openapi, paths } = await documentOf(g)
    assert.equal(openapi, "3.1.0")
    const documented = Object.entries(paths).flatMap(([path, methods]) =>
      Object.keys(methods).map((method) => `${method.toUpperCase()} ${path}`),
    )
    assert.deepEqual(documented.sort(), g.gateway.routes.map(({ method, path }) => `${method} ${path}`).sort())
    const ids = Object.values(paths).flatMap((methods) => Object.values(methods).map(({ operationId }) => operationId))
    assert.equal(new Set(ids).size, ids.length)
    for (const each of g.gateway.routes)
      for (const prefix of ["", "/v1"]) {
        const path = prefix + each.path.replace("{partition}", "0").replace(/\{\w+\}/g, "x")
        const response = await g.request(each.method, path, each.method === "POST" ? "" : undefined)
        await response.body?.cancel()
        const isServed =
          response.status !== 405 && !(response.status === 404 && (await g.get(path)).text.includes("no-such-path"))
        assert.ok(isServed, `${each.method} ${path}`)
      }
  }))

test("requests are checked as documented: unknown fields are refused, and required ones must be present", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic("x")
    await g.post("/consumers/x/subscribe", { topics: ["x"] })
    const { paths } = await documentOf(g)
    let bodies = 0
    for (const [path, methods] of Object.entries(paths)) {
      const { requestBody } = methods.post ?? {}
      if (requestBody === undefined) continue
      bodies++
      const schema = requestBody.content["application/json"]!.schema
      assert.equal(schema.additionalProperties, false)
      const place = path.replace(/\{\w+\}/g, "x")
      await g.refused(g.post(place, { nobody_knows: 1, ...sampleOf(schema) }), 400, "nobody_knows")
      for (const name of schema.required ?? []) {
        const { [name]: _missing, ...rest } = sampleOf(schema)
        await g.refused(g.post(place, rest), 400, name)
      }
    }
    assert.ok(bodies >= 5)
  }))

function sampleOf(schema: Schema): Record<string, unknown> {
  const samples: Record<string, unknown> = {
    topic: "x",
    partition: 0,
    topics: ["x"],
    messages: [{}],
    offset: 0,
    sql: "",
  }
  return Object.fromEntries((schema.required ?? []).map((name) => [name, samples[name]]))
}

test("the documentation page loads nothing from other servers, and its policy forbids it", () =>
  inGatewayWorld(async (g) => {
    const { headers, text } = await g.get("/docs")
    const policy = headers.get("content-security-policy")!
    assert.match(policy, /default-src 'none'/)
    assert.doesNotMatch(text, /<script|https?:\/\/|src=/)
    const style = /<style>([\s\S]*?)<\/style>/.exec(text)![1]!
    assert.ok(policy.includes(`'sha256-${createHash("sha256").update(style).digest("base64")}'`))
    for (const { path } of g.gateway.routes) assert.ok(text.includes(path), path)
  }))

test("an unknown path and a wrong method are problems with a remedy", () =>
  inGatewayWorld(async (g) => {
    await g.refused(g.get("/nowhere"), 404, "path")
    await g.refused(g.get("/v2/topics"), 404, "path")
    const wrong = await g.refused(g.ask("DELETE", "/topics/t/messages"), 405, "method")
    assert.match(wrong.json.remedy as string, /POST/)
    assert.equal(wrong.headers.get("allow"), "POST")
    const slash = await g.refused(g.get("/topics/t/"), 404, "path")
    assert.match(slash.json.remedy as string, /: \/topics\/t$/)
    await g.refused(g.get("/topics//t"), 400, "path")
    for (const path of ["/topics/a%2Fb", "/topics/%2E%2E", "/topics/a%00"]) await g.refused(g.get(path), 400, "topic")
  }))

test("HEAD responds like GET, but takes no records and opens no stream", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic()
    assert.equal((await g.ask("HEAD", "/topics/t")).status, 200)
    for (const path of ["/topics/t/stream", "/consumers/g/poll"]) {
      const { status, headers } = await g.ask("HEAD", path)
      assert.deepEqual([status, headers.get("allow")], [405, "GET"], path)
    }
    assert.match((await g.get("/metrics")).text, /^ottla_http_streams 0$/m)
  }))

test("requests from pages of other origins, and with host names of other machines, are refused", () =>
  inGatewayWorld(async (g) => {
    const cases: [Record<string, string>, string][] = [
      [{ host: "evil.example" }, "header Host"],
      [{ host: "evil.example:8082" }, "header Host"],
      [{ origin: "http://evil.example" }, "header Origin"],
      [{ origin: "null" }, "header Origin"],
      [{ "sec-fetch-site": "cross-site" }, "header Sec-Fetch-Site"],
    ]
    for (const [headers, field] of cases) await g.refused(g.get("/topics", { headers }), 403, field)
    for (const headers of [{ host: "127.0.0.1:8082" }, { host: "[::1]:8082" }, { origin: "http://localhost" }])
      assert.equal((await g.get("/topics", { headers: headers as Record<string, string> })).status, 200)
  }))

test("a link on another site may open a page, but may not take records", () =>
  inGatewayWorld(async (g) => {
    const headers = { "sec-fetch-site": "cross-site", "sec-fetch-mode": "navigate", "sec-fetch-dest": "document" }
    for (const path of ["/docs", "/topics", "/metrics"])
      assert.equal((await g.get(path, { headers })).status, 200, path)
    for (const path of ["/consumers/g/poll", "/topics/t/stream"])
      await g.refused(g.get(path, { headers }), 403, "header Sec-Fetch-Site")
    await g.refused(g.post("/topics", { topic: "t" }, { headers }), 403, "header Sec-Fetch-Site")
    const framed = { ...headers, "sec-fetch-dest": "iframe" }
    await g.refused(g.get("/docs", { headers: framed }), 403, "header Sec-Fetch-Site")
  }))

test("the gateway is ready while a broker responds, and reports the reason otherwise", () =>
  inGatewayWorld(async (g) => {
    assert.equal((await g.get("/healthz")).status, 200)
    assert.equal((await g.get("/readyz")).status, 200)
    g.t.node.crash("kill")
    const lost = await g.get("/readyz")
    assert.equal(lost.status, 503)
    assert.equal(lost.json.status, "not ready")
    assert.equal((await g.get("/healthz")).status, 200)
  }))

test("a stopping gateway refuses new requests and stores accepted records", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic()
    const taken = g.post("/topics/t/messages", { valueText: "a" })
    await g.t.passTime(0)
    const [answer] = await Promise.all([taken, g.gateway.close()])
    assert.equal(answer.status, 200)
    assert.equal((await g.post("/topics/t/messages", { valueText: "b" })).status, 503)
    assert.deepEqual(await g.t.readAll(), ["a"])
  }))
