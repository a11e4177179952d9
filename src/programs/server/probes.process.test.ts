import assert from "node:assert/strict"
import { spawnSync } from "node:child_process"
import { readFileSync } from "node:fs"
import { createServer } from "node:net"
import { join } from "node:path"
import { after, test } from "node:test"
import { ownProgram, readyLine, startOttla } from "../../../verify/harness/broker-process.js"
import { freePortRange } from "../../../verify/harness/free-port.js"
import { endEverything, start, temporaryDirectory } from "../../../verify/harness/processes.js"
import { RunningTool } from "../../../verify/harness/running-tool.js"

const directory = temporaryDirectory("probes")
after(endEverything)

/** Ports after `port`: 0 clients, 1 controllers, 2 HTTP, 3 monitoring. Nothing listens at 4 and 5. */
const wordsOf = (port: number, settings: Record<string, string>) => [
  "server",
  "start",
  ...Object.entries({
    "log.dirs": join(directory, String(port)),
    listeners: `PLAINTEXT://127.0.0.1:${port}`,
    "ottla.http.listeners": `http://127.0.0.1:${port + 2}`,
    "ottla.monitoring.listeners": `http://127.0.0.1:${port + 3}`,
    ...settings,
  }).flatMap(([name, value]) => ["--set", `${name}=${value}`]),
]
const voter = (port: number, ...others: number[]) => ({
  "node.id": "1",
  "process.roles": "broker,controller",
  listeners: `PLAINTEXT://127.0.0.1:${port},CONTROLLER://127.0.0.1:${port + 1}`,
  "controller.listener.names": "CONTROLLER",
  "controller.quorum.voters": [1, ...others].map((id) => `${id}@127.0.0.1:${port + id}`).join(),
})
const get = (port: number, path: string) =>
  fetch(`http://127.0.0.1:${port}${path}`).then(async (answer) => `${answer.status} ${await answer.text()}`, String)
const untilWaiting = (server: RunningTool, port: number) =>
  server.until("the reason", async () => /^503.*waiting for a cluster: /.test(await get(port + 3, "/readyz")))

test("a node that waits for other voters is alive, has metrics, says why it is not ready, and stops", async () => {
  const port = await freePortRange(6)
  const server = startOttla(wordsOf(port, voter(port, 4, 5)))
  await untilWaiting(server, port)
  for (const at of [port + 2, port + 3]) {
    assert.equal(await get(at, "/healthz"), '200 {"status":"alive"}')
    assert.match(await get(at, "/metrics"), /^ottla_process_starting 1$/m)
  }
  assert.match(await get(port + 2, "/topics"), /^503/)
  assert.equal(await server.end("SIGTERM"), 0)
})

const guards = {
  security: {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",
  },
  "a password": { "ottla.console.password": "open" },
}
for (const [name, guard] of Object.entries(guards))
  test(`during the start of a node with ${name}, only the monitoring listener has metrics and details`, async () => {
    const port = await freePortRange(6)
    const server = startOttla(wordsOf(port, { ...voter(port, 4, 5), ...guard }))
    await untilWaiting(server, port)
    assert.match(await get(port + 2, "/metrics"), /^503/)
    assert.doesNotMatch(await get(port + 2, "/readyz"), /waiting/)
    await server.kill()
  })

test("commands and scrapers send the password of a node, and probes and the monitoring listener need none", async () => {
  const port = await freePortRange(6)
  const server = startOttla(wordsOf(port, guards["a password"]))
  await server.printed(readyLine)
  for (const path of ["/metrics", "/topics"]) assert.match(await get(port + 2, path), /^401/)
  for (const answer of [get(port + 2, "/readyz"), get(port + 3, "/metrics")]) assert.match(await answer, /^200/)
  const headers = { authorization: `Basic ${btoa("prometheus:open")}` }
  assert.match(await (await fetch(`http://127.0.0.1:${port + 2}/metrics`, { headers })).text(), /^ottla_/m)
  const [bare, withPassword] = ["", "any:open@"].map((login) => `http://${login}127.0.0.1:${port + 2}`)
  for (const words of [
    ["schema", "list", "--registry"],
    ["query", "SHOW TOPICS;", "-b", `127.0.0.1:${port}`, "--server"],
  ]) {
    const refused = startOttla([...words, bare!])
    assert.notEqual(await refused.ended(), 0)
    assert.match(refused.stderr, /any:PASSWORD@/)
    assert.equal(await startOttla([...words, withPassword!]).ended(), 0)
  }
  await server.kill()
})

const asProcess1 = ["--pid", "--fork", "--kill-child"]
const skip = spawnSync("unshare", [...asProcess1, "true"]).status !== 0 && "no right to create a process namespace"
test("as process 1, a command without a handler of its own ends at SIGTERM", { skip }, async () => {
  const port = await freePortRange(6)
  let isConnected = false
  const silent = createServer((socket) => {
    socket.on("error", () => {}).resume()
    isConnected = true
  })
  silent.listen(port, "127.0.0.1").unref()
  const words = [...asProcess1, process.execPath, ownProgram, "topic", "list", "-b", `127.0.0.1:${port}`]
  const command = new RunningTool("unshare", start("unshare", words))
  await command.until("its connection", () => isConnected)
  process.kill(Number.parseInt(readFileSync(`/proc/${command.pid}/task/${command.pid}/children`, "utf8"), 10))
  assert.equal(await command.ended(), 143)
})

test("a node that is only a controller has probes and metrics, and no API", async () => {
  const port = await freePortRange(6)
  const own = { "process.roles": "controller", listeners: `CONTROLLER://127.0.0.1:${port + 1}` }
  const server = startOttla(wordsOf(port, { ...voter(port), ...own }))
  await server.until("readiness", async () => (await get(port + 2, "/readyz")).startsWith("200"))
  for (const at of [port + 2, port + 3]) {
    assert.match(await get(at, "/metrics"), /^ottla_active_controller\{node="1"\} 1$/m)
    assert.match(await get(at, "/topics"), /^404/)
  }
  await server.stop()
})

for (const brokers of ["1", "2"])
  test(`the API of ${brokers} brokers works if the process cannot reach their advertised addresses`, async () => {
    const port = await freePortRange(16)
    const mapped = { ...voter(port), "advertised.listeners": `PLAINTEXT://localhost:${port + 4}` }
    const server = startOttla([...wordsOf(port, mapped), "--brokers", brokers])
    await server.printed(readyLine)
    for (const path of ["/readyz", "/topics", "/subjects"]) assert.match(await get(port + 2, path), /^200/, path)
    assert.match(await get(port + 3, "/readyz"), /^200/)
    assert.match(await get(port + 3, "/metrics"), /^ottla_http_requests_total/m)
    assert.match(await get(port + 3, "/topics"), /^404/)
    await server.stop()
  })

test("with --log json each line is JSON, and --log-level drops lower levels", async () => {
  const port = await freePortRange(6)
  const flags = ["--log", "json", "--log-level", "warn"]
  const refused = startOttla([...wordsOf(port, { "num.partitions": "many" }), ...flags])
  assert.equal(await refused.ended(), 2)
  assert.match(JSON.parse(refused.stderr).message, /num\.partitions/)
  const server = startOttla([...wordsOf(port, {}), ...flags])
  await server.printed(/is ready.*\n/)
  await server.stop()
  assert.match(JSON.parse(server.stdout).message, readyLine)
  assert.doesNotMatch(server.stderr, /"level":"info"/)
})
