import assert from "node:assert/strict"
import { execFile } from "node:child_process"
import { mkdirSync, readFileSync, rmSync } from "node:fs"
import { resolve } from "node:path"
import { after, before, test } from "node:test"
import { promisify } from "node:util"
import { start, temporaryDirectory } from "./harness/processes.js"
import { RunningTool } from "./harness/running-tool.js"
import { page, pagesThatAreCompiled, pagesWithPrograms, readme } from "./harness/manual-pages.js"
import { manualRuns, type Ports, withPorts } from "./harness/manual-programs.js"

/**
 * Tests the manual: runs its programs and commands against a broker that is started like `npm start`, on free ports.
 */
const run = promisify(execFile)
const data = temporaryDirectory("manual")
/** Inside the checkout, where the package can be imported by its own name. */
const programs = resolve("build", "manual")
let broker: RunningTool
let ports: Ports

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
  assert.equal(broker.stdout.trim().replace(data, "data"), withPorts(promised, ports))
})

for (const [rule, check] of Object.entries(manualRuns))
  test(rule, () =>
    check({
      manual: { root: ".", pagesWithPrograms, pagesThatAreCompiled },
      folder: programs,
      packageRoot: ".",
      ports,
    }),
  )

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
