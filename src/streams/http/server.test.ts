import assert from "node:assert/strict"
import { get } from "node:http"
import { test } from "node:test"
import { until } from "../../../verify/harness/until.js"
import { Streams, type StreamsConfig } from "../index.js"
import { app, counts } from "../threads/fixtures/counting.js"
import { keys, realBroker } from "../threads/fixtures/real-broker.js"

const token = "0123456789abcdef"
const create = (bootstrap: string, more: Partial<StreamsConfig> = {}) =>
  new Streams(app, { group: "app", bootstrap, http: { port: 0, token }, ...more })

const running = (streams: Streams): number => streams.metrics().tasks.filter(({ state }) => state === "running").length

async function ask(streams: Streams, path: string, headers: Record<string, string> = {}) {
  const response = await fetch(streams.httpUrl + path, { headers: { authorization: `Bearer ${token}`, ...headers } })
  const text = await response.text()
  return { status: response.status, text, json: text.startsWith("{") ? JSON.parse(text) : undefined }
}

test("each process answers for the whole application, and refuses wrong requests", async (t) => {
  const globals = [Request, Response]
  await using broker = await realBroker()
  await using a = create(broker.bootstrap)
  await using b = create(broker.bootstrap)
  await Promise.all([a.start(), b.start()])
  await until("the tasks are shared", () => running(a) === 2 && running(b) === 2)
  const odd = "a/b ü.%"
  for (const timestamp of [0, 60_000])
    for (const key of [odd, ...keys]) await broker.produce("visits", { key, value: "v", timestamp })
  const received = (streams: Streams) => streams.metrics().operators["visits-source"]!.received
  await until("all are counted", () => received(a) + received(b) === 42)

  await t.test("keys, ranges and windows come from both processes", async () => {
    for (const each of [a, b]) {
      assert.equal(await each.query(counts).get(odd), 2)
      const { json } = await ask(each, `/stores/counts/entry?key=${encodeURIComponent(odd)}`)
      assert.deepEqual(json, { key: odd, value: 2, timestamp: 60_000 })
      const pages: string[][] = []
      for (let after = ""; after !== "&after=null";) {
        const { entries, next } = (await ask(each, `/stores/counts/range?prefix=k&limit=8${after}`)).json
        pages.push(entries.map(({ key }: { key: string }) => key))
        after = `&after=${next}`
      }
      assert.deepEqual(pages, [keys.slice(0, 8), keys.slice(8, 16), keys.slice(16)])
      assert.deepEqual((await ask(each, "/stores/minutes/windows?key=k03&from=1")).json, {
        entries: [{ key: { key: "k03", start: 60_000, end: 120_000 }, value: 1, timestamp: 60_000 }],
        next: null,
      })
    }
  })

  await t.test("it serves the list, the description, the metrics and its own documentation", async () => {
    assert.deepEqual(
      (await ask(a, "/stores")).json.stores.map(({ kind }: { kind: string }) => kind),
      ["keyValue", "window"],
    )
    assert.equal((await ask(a, "/topology")).text, app.describe().text)
    assert.equal((await ask(a, "/topology?format=mermaid")).text, app.describe().mermaid)
    assert.match((await ask(a, "/metrics")).text, /^ottla_streams_state\{application="app",state="running"\} 1$/m)
    assert.ok("/stores/{store}/windows" in (await ask(a, "/openapi.json")).json.paths)
    assert.deepEqual([Request, Response], globals)
  })

  await t.test("a wrong request gets a problem that names its field", async () => {
    for (const [path, status, field] of [
      ["/stores/absent/range", 404, "store"],
      ["/stores/counts/entry?key=absent", 404, "key"],
      ["/stores/counts/entry", 400, "key"],
      ["/stores/counts/entry?key=5&keyFormat=json", 400, "key"],
      ["/stores/counts/entry?key=k01&asOf=1", 400, "store"],
      ["/stores/counts/windows", 400, "store"],
      ["/stores/counts/range?limit=1001", 400, "limit"],
      ["/stores/minutes/windows?after=abcd", 400, "after"],
    ] as const) {
      const { json } = await ask(a, path)
      assert.deepEqual([json.status, json.field], [status, field], path)
    }
  })

  await t.test("only health is open without the token, and other sites and host names are refused", async () => {
    for (const authorization of ["", `Bearer ${token}x`])
      for (const path of ["/stores", "/stores/counts/range", "/topology", "/metrics"])
        assert.equal((await ask(a, path, { authorization })).status, 401, path)
    assert.equal((await fetch(`${a.httpUrl}/internal/page`, { method: "POST", body: "{}" })).status, 401)
    for (const path of ["/healthz", "/readyz"]) assert.equal((await ask(a, path, { authorization: "" })).status, 200)
    assert.match((await ask(a, "/stores", { origin: "https://example.com" })).json.remedy, /to http\.allowedOrigins$/)
    const status = await new Promise((resolve) =>
      get(`${a.httpUrl}/healthz`, { headers: { host: "example.com" } }, (response) =>
        resolve(response.resume().statusCode),
      ),
    )
    assert.equal(status, 403)
  })

  await t.test(
    "a port that is in use fails the start, and a query waits for the tasks of a closed process",
    async () => {
      const port = Number(new URL(a.httpUrl!).port)
      await assert.rejects(create(broker.bootstrap, { http: { port } }).start(), /http: cannot listen at 127\.0\.0\.1/)
      await b.close()
      await assert.rejects(ask(b, "/healthz"))
      assert.equal((await ask(a, "/stores/counts/range?timeoutMs=60000")).json.entries.length, 21)
    },
  )
})

test("an address for other machines needs a token and a name", () => {
  const refused = (http: NonNullable<StreamsConfig["http"]>, message: RegExp) =>
    assert.throws(() => create("localhost:1", { http }), { code: "INVALID_CONFIG", message })
  refused({ port: 0, host: "0.0.0.0" }, /^http\.token: other machines/)
  refused({ port: 0, host: "0.0.0.0", token }, /^applicationServer/)
  refused({ port: 0, token: "" }, /16 to/)
  refused({ port: 0, allowedOrigins: ["*"] }, /^http\.allowedOrigins/)
})
