import assert from "node:assert/strict"
import { execFile } from "node:child_process"
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { after, before, test } from "node:test"
import { promisify } from "node:util"
import { transformSync } from "esbuild"
import { start, temporaryDirectory } from "./harness/processes.js"
import { RunningTool } from "./harness/running-tool.js"
import { hangMs } from "./harness/until.js"
import { blocksOf, page, pagesWithPrograms, readme } from "./harness/manual-pages.js"

/**
 * Tests the manual: runs its programs and commands against a broker that is started like `npm start`, on free ports.
 */
const run = promisify(execFile)
const data = temporaryDirectory("manual")
/** Inside the checkout, where the package can be imported by its own name. */
const programs = join("build", "manual")
let broker: RunningTool
let ports: readonly [kafka: string, http: string]

const withPorts = (text: string): string => text.replaceAll(":9092", `:${ports[0]}`).replaceAll(":8082", `:${ports[1]}`)

before(async () => {
  const settings = ["listeners=PLAINTEXT://127.0.0.1:0", "ottla.http.listeners=http://127.0.0.1:0", `log.dirs=${data}`]
  const flags = settings.flatMap((setting) => ["--set", setting])
  broker = new RunningTool("npm start", start(process.execPath, ["scripts/start.mjs", ...flags]))
  const [, kafka, http] = await broker.printed(/is ready.*?\.1:(\d+).*?\.1:(\d+)/)
  ports = [kafka!, http!]
  rmSync(programs, { recursive: true, force: true })
  mkdirSync(programs, { recursive: true })
})
after(async () => {
  await broker.stop()
  rmSync(programs, { recursive: true, force: true })
})

test("the README shows the line that the broker prints when it is ready", () => {
  const promised = /^ottla is ready: .*$/m.exec(page(readme))![0]
  assert.equal(broker.stdout.trim().replace(data, "data"), withPorts(promised))
})

test("the first commands of the README store a record and print it", async () => {
  const script = blocksOf("sh", page(readme)).find((text) => text.includes("produce greetings"))!
  const env = { ...process.env, OTTLA_BOOTSTRAP: `127.0.0.1:${ports[0]}` }
  const { stdout } = await run("sh", ["-euc", script], { env })
  assert.equal(stdout.trim().split("\n").at(-1), "hello world")
})

test("every program of the manual runs, and prints the lines in its comments", async () => {
  const texts = [readme, ...pagesWithPrograms].flatMap((name) => blocksOf("ts", page(name)))
  assert.ok(texts.length >= 12)
  for (const [index, text] of texts.entries()) {
    const file = join(programs, `${index}.js`)
    writeFileSync(file, transformSync(withPorts(text), { loader: "ts", target: "node20.19" }).code)
    const { stdout } = await run(process.execPath, [file], { timeout: hangMs })
    const lines = stdout.split("\n")
    for (const [, promised] of text.matchAll(/\/\/ prints: (.*)$/gm))
      assert.ok(lines.includes(promised!), `this program does not print ${promised}, but\n${stdout}\n${text}`)
  }
})

test("the curl commands store a record, read it as a group, and commit it", async () => {
  const script = blocksOf("sh", page("getting-started")).find((text) => text.startsWith("curl"))!
  const { stdout } = await run("sh", ["-euc", withPorts(script).replace(/^curl -sS/gm, "curl -sSf -w '\\n'")])
  const answers = stdout
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line))
  assert.equal(answers.length, 5)
  const [made, stored, subscribed, polled, committed] = answers
  assert.deepEqual([made.topic, made.partitions], ["clicks", 3])
  assert.equal(subscribed.group, "counters")
  const { timestamp, ...place } = stored
  assert.deepEqual(polled.messages, [{ ...place, timestamp, key: "ann", valueJson: { page: "/tea" }, headers: [] }])
  assert.deepEqual(committed.offsets, { clicks: { [stored.partition]: 1 } })
})

test("the curl commands of a worker receive a delayed record and acknowledge it", async () => {
  const script = blocksOf("sh", page("build/http-api")).find((text) => text.includes("/queues/"))!
  const { stdout } = await run("sh", ["-euc", withPorts(script)])
  assert.match(stdout, /"attempt":1,.*"valueJson":\{"image":"tea.png"\}.*\n.*"outcome":"accepted"/)
})

test("the page about the command line lists every command", async () => {
  const { stdout } = await run(process.execPath, ["dist/ottla.js", "--help"])
  const rows = page("operate/command-line")
    .split("\n")
    .filter((line) => line.startsWith("| `"))
  const commands = [...stdout.matchAll(/^ {2}ottla ([a-z]+)(?: ([a-z|-]+) \.\.\.| ([a-z]+) \.\.\.)?/gm)]
  assert.ok(commands.length >= 10)
  for (const [, noun, verbs, verb] of commands) {
    const row = rows.find((line) => line.includes(`\`ottla ${noun}\``))
    assert.ok(row !== undefined, `ottla ${noun} is not in the table`)
    for (const each of (verbs ?? verb)?.split("|") ?? [])
      assert.ok(row.includes(`\`${each}\``), `ottla ${noun} ${each} is not in the table`)
  }
  const exitCodes = /Exit codes: .*$/m.exec(stdout)![0]
  assert.ok(page("operate/command-line").includes(exitCodes))
})

test("the paths on the page about the HTTP API exist", async () => {
  const base = `http://127.0.0.1:${ports[1]}`
  for (const path of ["/docs", "/healthz", "/readyz"]) assert.equal((await fetch(base + path)).status, 200, path)
  const metrics = await (await fetch(`${base}/metrics`)).text()
  for (const [name] of readFileSync("dashboards/ottla.json", "utf8").matchAll(/ottla_group_lag_\w+/g))
    assert.ok(metrics.includes(name), name)
  const { paths } = (await (await fetch(`${base}/openapi.json`)).json()) as { paths: Record<string, object> }
  for (const [, path] of page("build/http-api").matchAll(/(?:GET|POST) (\/[\w{}/]+)`/g))
    assert.ok(path === "/metrics" || path! in paths, path)
})
