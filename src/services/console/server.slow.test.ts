import assert from "node:assert/strict"
import { test } from "node:test"
import { gunzipSync } from "node:zlib"
import { isLong } from "../../../verify/harness/series.js"
import { GatewayWorld } from "../gateway/fixtures/gateway-world.js"
import { ConsoleCaller, inConsoleWorld } from "./fixtures/console-world.js"
import { handlers } from "./handlers.js"
import { guessesPerAddressMax, guessIntervalMs } from "./password.js"
import { sessionIdleMs, sessionMsMax } from "./sessions.js"
import { pollHeader } from "./shared/calls.js"

const browser = { accept: "text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8" }
const password = { method: "password", password: "open" } as const
const gateway = { password: { text: "open", isReadOnly: false } }
const names = Object.keys(handlers)

const from = ({ g }: ConsoleCaller, remoteAddress: string, headers: Record<string, string> = {}) =>
  new ConsoleCaller(new GatewayWorld(g.t, g.gateway, { remoteAddress }), headers)

async function loggedIn(c: ConsoleCaller): Promise<ConsoleCaller> {
  const { headers } = await c.send("session.login", password)
  return new ConsoleCaller(c.g, { ...c.headers, cookie: `other=1; ${headers.get("set-cookie")!.split(";")[0]}` })
}

const isIn = async (c: ConsoleCaller) => (await c.call("session.describe", {})).access !== null

test("a browser gets the page at /, and clients of the registry still get its answer there", () =>
  inConsoleWorld(async ({ g }) => {
    assert.match((await g.get("/", { headers: browser })).text, /^<!doctype html>/)
    for (const accept of ["*/*", "application/json", "text/html, image/gif, image/jpeg, *; q=.2, */*; q=.2"])
      assert.equal((await g.get("/", { headers: { accept } })).text, "{}")
  }))

test("the files of the page are at most 150 kB, never change, and have a policy without inline code", (t) =>
  inConsoleWorld(async ({ g }) => {
    const page = await g.get("/", { headers: browser })
    assert.match(page.headers.get("content-security-policy")!, /^default-src 'none'; script-src 'self'; /)
    assert.doesNotMatch(page.headers.get("content-security-policy")!, /unsafe|\*|data:/)
    const paths = [...page.text.matchAll(/"(console\/[^"]+)"/g)].map(([, path]) => `/${path}`)
    assert.equal(paths.length, 3)
    let bytes = page.text.length
    for (const path of paths) {
      const response = await g.request("GET", path, undefined, { headers: { "accept-encoding": "br, gzip" } })
      const compressed = Buffer.from(await response.arrayBuffer())
      bytes += compressed.length
      assert.match(response.headers.get("cache-control")!, /immutable/)
      assert.equal(String(gunzipSync(compressed)), (await g.get(path)).text)
    }
    t.diagnostic(`the files of the page have ${bytes} bytes`)
    assert.ok(bytes <= 150_000, `${bytes} bytes`)
    for (const path of ["/console/constructor", "/console/api/topics.list"])
      assert.equal((await g.get(path)).status, 404)
  }))

test("only the console's own page can send a call, not even a page that may use the HTTP API", () =>
  inConsoleWorld(
    async (c) => {
      const others = [
        { origin: "https://evil.example" },
        { origin: "null" },
        { origin: "http://localhost:3000", "content-type": "text/plain" },
        { origin: "http://localhost:3000", "sec-fetch-site": "same-site" },
      ]
      for (const name of [...names, "session.login", "session.logout"]) {
        for (const headers of others) assert.equal((await new ConsoleCaller(c.g, headers).send(name)).status, 403, name)
        assert.equal((await c.g.post(`/console/api/${name}`, {})).status, 403, name)
      }
      const headers = { origin: "http://localhost:3000", "access-control-request-method": "POST" }
      const allowedBy = async (path: string) =>
        (await c.g.ask("OPTIONS", path, undefined, { headers })).headers.get("access-control-allow-origin")
      assert.deepEqual(
        [await allowedBy("/topics"), await allowedBy("/console/api/topics.list")],
        [headers.origin, null],
      )
    },
    { gateway: { allowed: { hosts: [], origins: ["http://localhost:3000"] } } },
  ))

test("every call from another machine or through a proxy needs a login", () =>
  inConsoleWorld(
    async (c) => {
      assert.ok(await isIn(c))
      const strangers = [
        from(c, "10.0.0.9"),
        from(c, ""),
        from(c, "127.0.0.1", { host: "ui.example", origin: "http://ui.example" }),
        from(c, "127.0.0.1", { origin: "https://ui.example", "sec-fetch-site": "same-origin" }),
        from(c, "127.0.0.1", { "x-forwarded-for": "10.0.0.9" }),
      ]
      for (const stranger of strangers) {
        assert.deepEqual(await stranger.call("session.describe", {}), { methods: [], access: null })
        for (const name of names) {
          const { status, headers } = await stranger.send(name)
          assert.deepEqual([status, headers.get("www-authenticate")], [401, null], name)
        }
        for (const login of [password, { ...password, password: "" }, { method: "user", user: "a", password: "b" }])
          assert.equal((await stranger.send("session.login", login)).status, 401)
      }
    },
    { gateway: { isOnLoopback: false, allowed: { hosts: [], origins: ["https://ui.example"] } } },
  ))

test("a password is needed on this machine too; a login replaces the session, and a logout ends it", () =>
  inConsoleWorld(
    async (c) => {
      assert.equal(await isIn(c), false)
      const first = await loggedIn(from(c, "10.0.0.9"))
      assert.ok(await isIn(first))
      const second = await loggedIn(first)
      assert.deepEqual([await isIn(first), await isIn(second)], [false, true])
      await second.call("session.logout", {})
      assert.equal(await isIn(second), false)
      const { headers } = await from(c, "10.0.0.9", { origin: "https://localhost" }).send("session.login", password)
      assert.match(headers.get("set-cookie")!, /^[\w-]+=[\w-]{43}; HttpOnly; SameSite=Strict; Secure$/)
    },
    { gateway },
  ))

if (isLong)
  test("a session ends after 30 minutes with only polls, and after 12 hours in any case", () =>
    inConsoleWorld(
      async (c) => {
        const [active, idle] = [await loggedIn(c), await loggedIn(c)]
        const polling = new ConsoleCaller(c.g, { ...idle.headers, [pollHeader]: "1" })
        const stepMs = sessionIdleMs - 60_000
        for (let passedMs = stepMs; passedMs < sessionMsMax + stepMs; passedMs += stepMs) {
          await c.g.t.passTime(stepMs)
          assert.deepEqual(
            [await isIn(active), await isIn(polling)],
            [passedMs < sessionMsMax, passedMs < sessionIdleMs],
          )
        }
      },
      { gateway, virtualMsMax: 2 * sessionMsMax },
    ))

test("an address gets one guess of the password per second, whatever it calls itself, and others do not wait", () =>
  inConsoleWorld(
    async (c) => {
      const guess = (text: string) =>
        from(c, "10.0.0.9", { "x-forwarded-for": text }).send("session.login", { ...password, password: text })
      let answered = 0
      for (let at = 0; at < guessesPerAddressMax; at++) void guess(`${at}`).then(() => answered++)
      await c.g.t.passTime(guessIntervalMs / 2)
      assert.equal((await guess("open")).status, 429)
      assert.equal((await c.send("session.login", password)).status, 200)
      await c.g.t.passTime(3 * guessIntervalMs)
      assert.deepEqual([answered, (await guess("open")).status], [3, 200])
    },
    { gateway },
  ))

test("a read-only console refuses every change, and alone it serves no API that could make one", () =>
  inConsoleWorld(
    async (c) => {
      for (const [name, { kind }] of Object.entries(handlers)) {
        const { status, text } = await c.send(name, { unknown: true })
        assert.equal(status, kind === "change" ? 403 : 400, `${name}: ${text}`)
      }
      for (const path of ["/topics", "/topics/t/messages", "/subjects/s/versions", "/consumers/g/subscribe"])
        assert.equal((await c.g.post(path, {})).status, 404, path)
      assert.equal((await c.g.get("/healthz")).status, 200)
    },
    { console: { isReadOnly: true, isAlone: true } },
  ))
