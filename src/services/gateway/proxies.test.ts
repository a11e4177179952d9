import assert from "node:assert/strict"
import { Buffer } from "node:buffer"
import { test } from "node:test"
import { type GatewayWorld, inGatewayWorld } from "./fixtures/gateway-world.js"

const page = "https://app.example.com"
const allowed = { hosts: ["dash.example.com", "*.preview.example.com"], origins: [page, "https://*.pages.example.com"] }
const inWorld = (story: (g: GatewayWorld) => Promise<void>, isOnLoopback = true) =>
  inGatewayWorld(story, { gateway: { allowed, isOnLoopback } })
const store = (g: GatewayWorld, headers: Record<string, string>) =>
  g.post("/topics/t/messages", { valueText: "a" }, { headers })
const listOf = (headers: Headers, name: string) => (headers.get(name) ?? "").toLowerCase().split(", ")

test("a refused host or origin names the setting and the value to add, if the value can be added", () =>
  inGatewayWorld(async (g) => {
    const remedy = async (name: string, value: string) =>
      (await g.refused(g.get("/topics", { headers: { [name.toLowerCase()]: value } }), 403, `header ${name}`)).json
        .remedy as string
    assert.match(await remedy("Host", "Dash.example.com:8443"), /add dash\.example\.com to ottla\.http\.allowed\.hosts/)
    assert.match(await remedy("Origin", `${page}:8443`), /add https:\S+com:8443 to ottla\.http\.allowed\.origins/)
    assert.doesNotMatch(await remedy("Host", "*.example.com"), /add /)
    assert.doesNotMatch(await remedy("Origin", "null"), /add /)
  }))

test("a page behind a proxy can store records, whether the proxy forwards the host or replaces it", () =>
  inWorld(async (g) => {
    await g.t.createTopic()
    for (const headers of [
      { host: "dash.example.com", origin: "http://dash.example.com" },
      { host: "DASH.example.com:8443" },
      { host: "dash.example.com:8443", origin: "https://dash.example.com:8443", "sec-fetch-site": "same-origin" },
      { host: "a.b.preview.example.com" },
      { host: "127.0.0.1:8082", origin: page, "sec-fetch-site": "same-origin" },
      { host: "dash.example.com", origin: "https://a.pages.example.com", "sec-fetch-site": "same-site" },
    ])
      assert.equal((await store(g, headers as Record<string, string>)).status, 200, JSON.stringify(headers))
    const plain = (host: string) =>
      g.gateway.answerPlain(
        {
          method: "POST",
          url: "/topics/t/messages",
          rawHeaders: ["Host", host, "Content-Type", "application/json", "Content-Length", "12"],
        },
        async () => Buffer.from('{"value":""}'),
      )
    assert.equal((await plain("dash.example.com"))?.status, 200)
    assert.equal(plain("other.example.com"), undefined)
  }))

test("names that only resemble an allowed one are refused, without headers that let a page read the response", () =>
  inWorld(async (g) => {
    for (const host of ["xdash.example.com", "dash.example.com.test", "preview.example.com", "xpreview.example.com"])
      await g.refused(store(g, { host }), 403, "header Host")
    for (const origin of [
      ...["http://app.example.com", `${page}:8443`, `${page}.test`, `${page}, ${page}`, "null"],
      ...["https://pages.example.com", "http://a.pages.example.com", "https://a.test/.pages.example.com"],
    ])
      for (const method of ["GET", "OPTIONS"]) {
        const headers = { origin, "access-control-request-method": "POST" }
        const answer = await g.refused(g.ask(method, "/topics", undefined, { headers }), 403, "header Origin")
        assert.equal(answer.headers.get("access-control-allow-origin"), null)
      }
    await g.refused(store(g, { host: "other.example.com", origin: page }), 403, "header Host")
    await g.refused(store(g, { "sec-fetch-site": "cross-site" }), 403, "header Sec-Fetch-Site")
  }))

test("a listener for other machines accepts every host name until hosts are listed, and always IP addresses", async () => {
  const status = async (g: GatewayWorld, host: string) => (await g.get("/healthz", { headers: { host } })).status
  await inGatewayWorld(async (g) => assert.equal(await status(g, "other.example.com"), 200), {
    gateway: { isOnLoopback: false },
  })
  await inWorld(async (g) => {
    assert.equal(await status(g, "other.example.com"), 403)
    for (const host of ["dash.example.com", "192.0.2.1:8082", "[2001:db8::1]"]) assert.equal(await status(g, host), 200)
  }, false)
})

test("a preflight of an allowed origin allows the method and the headers of every route", () =>
  inWorld(async (g) => {
    for (const { method, path, headers: used = {} } of g.gateway.routes) {
      const wanted = ["x.trace", "authorization", "content-type", "traceparent", ...Object.keys(used)].map((name) =>
        name.toLowerCase(),
      )
      const { status, headers } = await g.ask("OPTIONS", path.replace(/\{\w+\}/g, "0"), undefined, {
        headers: {
          origin: page,
          "sec-fetch-site": "cross-site",
          "access-control-request-method": method,
          "access-control-request-headers": `${wanted.join(",")},<b>`,
        },
      })
      assert.equal(status, 204, path)
      assert.equal(headers.get("access-control-allow-origin"), page)
      assert.ok(listOf(headers, "access-control-allow-methods").includes(method.toLowerCase()))
      assert.deepEqual(listOf(headers, "access-control-allow-headers"), wanted)
    }
  }))

test("a page of an allowed origin can read every response and its headers, also of errors and streams", () =>
  inWorld(async (g) => {
    await g.t.createTopic()
    await g.post("/consumers/g/subscribe", { topics: ["t"] })
    const lines = { accept: "application/x-ndjson" }
    const requests: [string, string, string?, Record<string, string>?][] = [
      ["POST", "/topics/t/messages", "{}", { "idempotency-key": "k" }],
      ["POST", "/topics/t/messages", "{}", { "idempotency-key": "k" }],
      ["POST", "/topics/t/messages", "{}\n", { "content-type": "application/x-ndjson" }],
      ["POST", "/topics/t/messages", "{"],
      ["GET", "/topics/t/partitions/0/records", undefined!, lines],
      ["GET", "/consumers/g/poll", undefined!, lines],
      ["GET", "/topics/t/stream"],
      ["GET", "/nowhere"],
      ["GET", "/topics//t"],
      ["DELETE", "/topics/t/messages"],
      ["DELETE", "/topics/t"],
    ]
    for (const [method, path, body, more] of requests) {
      const sent = { origin: page, "sec-fetch-site": "cross-site", ...more }
      const { headers, body: stream } = await g.request(method, path, body, { headers: sent })
      await stream?.cancel()
      assert.equal(headers.get("access-control-allow-origin"), page, path)
      assert.equal(headers.get("access-control-allow-credentials"), "true")
      assert.equal(headers.get("vary"), "Origin")
      const exposed = listOf(headers, "access-control-expose-headers")
      for (const [name] of headers)
        if (!/^(access-control-|content-type|cache-control|vary|x-accel-)/.test(name))
          assert.ok(exposed.includes(name), name)
    }
    const { headers } = await g.get("/topics")
    assert.deepEqual([headers.get("vary"), headers.get("access-control-allow-origin")], ["Origin", null])
  }))

test("every streamed response tells proxies not to buffer or compress it", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic()
    const lines = "application/x-ndjson"
    for (const { headers, body } of [
      await g.request("GET", "/topics/t/stream"),
      await g.request("GET", "/topics/t/stream", undefined, { headers: { accept: lines } }),
      await g.request("POST", "/topics/t/messages", "{}\n", { headers: { "content-type": lines } }),
    ]) {
      assert.equal(headers.get("x-accel-buffering"), "no")
      assert.equal(headers.get("cache-control"), "no-store, no-transform")
      await body!.cancel()
    }
  }))

test("the documentation refers to the API by relative addresses, so that it works under a path prefix", () =>
  inGatewayWorld(async (g) => {
    const servers = (await g.get("/openapi.json")).json.servers as { url: string }[]
    assert.ok(servers.some(({ url }) => new URL(url, `${page}/api/openapi.json`).pathname === "/api/"))
    assert.doesNotMatch((await g.get("/docs")).text, /href="\//)
  }))
