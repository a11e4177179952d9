import assert from "node:assert/strict"
import { once } from "node:events"
import { writeFileSync } from "node:fs"
import { request } from "node:http"
import { connect, createServer } from "node:net"
import { join } from "node:path"
import { after, test } from "node:test"
import { readyLine, startOttla } from "../../../verify/harness/broker-process.js"
import { freePort } from "../../../verify/harness/free-port.js"
import { endEverything, temporaryDirectory } from "../../../verify/harness/processes.js"
import type { RunningTool } from "../../../verify/harness/running-tool.js"
import { metrics } from "../../core/observe/metrics.js"

/** The built command and real sockets: what is between a caller's bytes and the gateway is tested here. */
const directory = temporaryDirectory("http")
after(endEverything)

/** Resolves with all of stdout. */
const ready = (server: RunningTool): Promise<string> => server.printed(readyLine).then(() => server.stdout)

const start = (...args: string[]): RunningTool => startOttla(args)

const broker = (name: string, ...settings: string[]) =>
  start(
    ...["server", "start", "--set", "listeners=PLAINTEXT://127.0.0.1:0", "--set", `log.dirs=${join(directory, name)}`],
    ...settings.flatMap((setting) => ["--set", setting]),
  )

const urlIn = (line: string): string => /http:\/\/[\d.:]+/.exec(line)![0]
const post = (url: string, body: unknown) =>
  fetch(url, { method: "POST", headers: { "content-type": "application/json" }, body: JSON.stringify(body) })

test("a broker prints the address of its HTTP API, and a separate gateway offers the same API", async () => {
  const first = broker("served", "ottla.http.listeners=http://127.0.0.1:0")
  const line = await ready(first)
  assert.match(line, /^ottla is ready: node 1 at 127\.0\.0\.1:\d+, http:\/\/127\.0\.0\.1:\d+, data in /)
  const url = urlIn(line)
  assert.equal((await post(`${url}/topics`, { topic: "t" })).status, 201)
  const stored = await post(`${url}/v1/topics/t/messages`, { key: "k", value: "dg==" })
  assert.equal(stored.status, 200)
  const { timestamp: _now, ...place } = (await stored.json()) as { timestamp: number }
  assert.deepEqual(place, { topic: "t", partition: 0, offset: 0 })

  const alone = start("gateway", "--bootstrap", /127\.0\.0\.1:\d+/.exec(line)![0], "--listen", "127.0.0.1:0")
  const other = urlIn(await ready(alone))
  const page = (await (await fetch(`${other}/topics/t/partitions/0/records`)).json()) as { messages: { key: string }[] }
  assert.equal(page.messages[0]!.key, "k")
  assert.equal((await fetch(`${other}/readyz`)).status, 200)
  assert.equal(await alone.end("SIGTERM"), 0)

  // An open stream does not hold up a stop.
  const stream = await fetch(`${url}/topics/t/stream`)
  assert.equal(stream.headers.get("content-type"), "text/event-stream")
  assert.equal(await first.end("SIGTERM"), 0)
})

test("the HTTP server refuses malformed requests, incomplete or too long bodies, and other host names", async () => {
  const server = broker("refused", "ottla.http.listeners=http://127.0.0.1:0", "ottla.http.body.bytes.max=2000")
  const url = urlIn(await ready(server))
  const port = Number(new URL(url).port)
  assert.equal((await post(`${url}/topics`, { topic: "t" })).status, 201)
  const raw = (bytes: string, end = false) =>
    new Promise<string>((resolve) => {
      const socket = connect(port, "127.0.0.1", () => {
        socket.write(bytes)
        if (end) socket.end()
      })
      let answer = ""
      socket.on("data", (chunk) => {
        answer += chunk
        if (answer.includes("\r\n\r\n")) socket.destroy()
      })
      socket.on("error", () => {})
      socket.on("close", () => resolve(answer))
    })
  const head = "POST /topics/t/messages HTTP/1.1\r\nhost: localhost\r\ncontent-type: application/json\r\n"
  assert.match(await raw("\x00\x01\x02\r\n\r\n"), /^HTTP\/1\.1 400/)
  assert.match(await raw("GET /topics HTTP/1.1\r\n\r\n"), /^HTTP\/1\.1 400/)
  // Probes of load balancers.
  assert.match(await raw("GET /healthz HTTP/1.0\r\n\r\n"), /^HTTP\/1\.1 200/)
  for (const [bytes, status] of [
    ["FOO / HTTP/1.1\r\n\r\n", 400],
    [`GET / HTTP/1.1\r\nhost: localhost\r\nx: ${"x".repeat(132_000)}\r\n\r\n`, 431],
    ["GET / HTTP/1.1\r\nhost: localhost\r\nexpect: a lot\r\n\r\n", 417],
  ] as const)
    assert.match(await raw(bytes), new RegExp(`^HTTP/1\\.1 ${status} [\\s\\S]*application/problem\\+json`))
  assert.match(await raw("GET /topics HTTP/1.1\r\nhost: evil.example\r\n\r\n"), /^HTTP\/1\.1 403/)
  assert.match(await raw(`${head}content-length: 5000\r\n\r\n{`), /^HTTP\/1\.1 413/)
  assert.match(await raw(`${head}expect: 100-continue\r\ncontent-length: 5000\r\n\r\n`), /^HTTP\/1\.1 413/)
  assert.match(await raw(`${head}expect: 100-continue\r\ncontent-length: 500\r\n\r\n`), /^HTTP\/1\.1 100/)
  assert.match(await raw(`${head}content-length: 5\r\ntransfer-encoding: chunked\r\n\r\n`), /^HTTP\/1\.1 400/)
  assert.match(await raw(`${head}content-length: 50\r\n\r\n{"valueText":"cut`, true), /^$|^HTTP\/1\.1 400/)
  assert.match(await raw(`${head}content-length: 17\r\n\r\n{"valueText":"cut`), /^HTTP\/1\.1 400/)
  const page = (await (await fetch(`${url}/topics/t/partitions/0/records`)).json()) as { messages: unknown[] }
  assert.deepEqual(page.messages, [])
  await server.kill()
})

test("the server ends a stream when the client disconnects", async () => {
  const server = broker("aborted", "ottla.http.listeners=http://127.0.0.1:0")
  const url = urlIn(await ready(server))
  await post(`${url}/topics`, { topic: "t" })
  const stream = request(`${url}/topics/t/stream`).end()
  stream.on("error", () => {})
  const [response] = (await once(stream, "response")) as [import("node:http").IncomingMessage]
  assert.equal(response.statusCode, 200)
  const open = async () => /^ottla_http_streams (\d+)$/m.exec(await (await fetch(`${url}/metrics`)).text())?.[1]
  assert.equal(await open(), "1")
  response.on("error", () => {})
  stream.destroy()
  // The server notices the closed connection while it handles these requests.
  while ((await open()) !== "0");
  await server.kill()
})

test("/metrics has every declared metric, with a label for each broker of a machine", async () => {
  const controller = `127.0.0.1:${await freePort()}`
  const server = start(
    ...["server", "start", "--brokers", "2", "--set", `log.dirs=${join(directory, "metrics")}`],
    ...["--set", `listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://${controller}`],
    ...["--set", `controller.quorum.voters=1@${controller}`, "--set", "ottla.http.listeners=http://127.0.0.1:0"],
  )
  const url = urlIn(await ready(server))
  await post(`${url}/topics`, { topic: "t" })
  await post(`${url}/topics/t/messages`, { valueText: "a" })
  await post(`${url}/topics`, { topic: "g.dead-letters" })
  await post(`${url}/topics/g.dead-letters/messages`, { valueText: "a" })
  const text = await (await fetch(`${url}/metrics`)).text()
  const types = [...text.matchAll(/^# TYPE (\w+) (\w+)$/gm)].map(([, name, kind]) => [name, kind])
  const always = Object.entries(metrics).filter(
    ([name]) =>
      !/^ottla_(group_(condition|lag|committed|members|state)|series_dropped|certificate_expiry|quota_client|mirror_|remote_|share_(?!sessions))/.test(
        name,
      ),
  )
  assert.deepEqual(types.sort(), always.map(([name, { kind }]) => [name, kind]).sort())
  assert.match(text, /^ottla_connections\{node="1"\} \d+$/m)
  assert.match(text, /^ottla_connections\{node="1001"\} \d+$/m)
  const { checks } = (await (await fetch(`${url}/readyz`)).json()) as { checks: { name: string; ok: boolean }[] }
  assert.equal(checks.filter(({ name, ok }) => name === "unfenced" && ok).length, 2)
  await server.kill()
})

test("an allowed page can read responses of a broker behind a proxy, and others get no permission", async () => {
  const origin = "https://app.example.com"
  const allowed = ["ottla.http.allowed.hosts=dash.example.com", `ottla.http.allowed.origins=${origin}`]
  const server = broker("proxied", "ottla.http.listeners=http://127.0.0.1:0", ...allowed)
  const url = urlIn(await ready(server))
  const ask = async (headers: Record<string, string>) => {
    const [response] = await once(request(`${url}/docs`, { headers, agent: false }).end(), "response")
    return [response.resume().statusCode, response.headers["access-control-allow-origin"]]
  }
  assert.deepEqual(await ask({ host: "dash.example.com", origin }), [200, origin])
  assert.deepEqual(await ask({ host: "dash.example.com" }), [200, undefined])
  assert.deepEqual(await ask({ host: "other.example.com" }), [403, undefined])
  await server.kill()
})

test("a separate gateway takes allowed hosts and origins as flags, and names the flag of an invalid value", async () => {
  const origin = "https://app.example.com"
  const flags = ["--allowed-hosts", "a.example.com,b.example.com", "--allowed-origins", origin]
  const cluster = broker("flags", "ottla.http.listeners=")
  const bootstrap = /127\.0\.0\.1:\d+/.exec(await ready(cluster))![0]
  const server = start("gateway", "--bootstrap-server", bootstrap, "--listen", "127.0.0.1:0", ...flags)
  const headers = { host: "b.example.com", origin }
  const [response] = await once(
    request(`${urlIn(await ready(server))}/docs`, { headers, agent: false }).end(),
    "response",
  )
  assert.deepEqual([response.resume().statusCode, response.headers["access-control-allow-origin"]], [200, origin])
  for (const each of [server, cluster]) await each.kill()
  const refused = start("gateway", "-b", bootstrap, "--listen", "127.0.0.1:0", "--allowed-origins", "*")
  assert.equal(await refused.ended(), 2)
  assert.match(refused.stderr, /--allowed-origins: \* would let every web site/)
})

test("a configured port in use stops the start; if the default port is in use, the HTTP API is disabled with a warning", async () => {
  const holder = createServer().listen(0, "127.0.0.1").unref()
  await once(holder, "listening")
  const { port } = holder.address() as { port: number }
  const refused = broker("taken", `ottla.http.listeners=http://127.0.0.1:${port}`)
  assert.equal(await refused.ended(), 1)
  assert.match(refused.stderr, /ottla\.http\.listeners: http:\/\/127\.0\.0\.1:\d+: the port is in use; choose another/)

  // The default port may belong to a broker of the developer, so this process gets the holder's port in its place.
  const redirect = join(directory, "redirect.cjs")
  writeFileSync(
    redirect,
    `const { prototype } = require("node:net").Server
    const { listen } = prototype
    prototype.listen = function (at, ...rest) {
      return listen.call(this, at === 8082 ? ${port} : at, ...rest)
    }`,
  )
  const set = ["--set", "listeners=PLAINTEXT://127.0.0.1:0", "--set", `log.dirs=${join(directory, "default")}`]
  const without = startOttla(["server", "start", ...set], { env: { ...process.env, NODE_OPTIONS: `-r "${redirect}"` } })
  assert.match(await ready(without), /^ottla is ready: node 1 at 127\.0\.0\.1:\d+, data in /)
  await without.kill()
  assert.equal(without.stderr.split("the HTTP API is disabled: the port is in use").length, 2)
  holder.close()

  const off = broker("off", "ottla.http.listeners=")
  assert.match(await ready(off), /^ottla is ready: node 1 at 127\.0\.0\.1:\d+, data in /)
  assert.doesNotMatch(off.stderr, /HTTP/)
  await off.kill()
})

test("an address that other machines can reach needs --insecure", async () => {
  const refused = broker("insecure", "ottla.http.listeners=http://0.0.0.0:0")
  assert.equal(await refused.ended(), 1)
  assert.match(refused.stderr, /--insecure/)
  const alone = start("gateway", "-b", `127.0.0.1:${await freePort()}`, "--listen", "0.0.0.0:0")
  assert.equal(await alone.ended(), 1)
  assert.match(alone.stderr, /--listen: .*--insecure/)
})
