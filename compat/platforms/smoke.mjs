// Tests the packed package with the runtime that runs this file: server, commands, client, kafkajs entry, streams and
// test broker. Prints one line, and exits with 1 after a failure.
//
//   node compat/platforms/smoke.mjs [PROJECT]
//
// PROJECT is a folder in which the package is installed. Without it, npm packs this checkout and installs it.
import assert from "node:assert/strict"
import { execSync, spawn } from "node:child_process"
import * as fs from "node:fs"
import { createServer } from "node:net"
import { tmpdir } from "node:os"
import { delimiter, dirname, join, resolve } from "node:path"
import { setTimeout as pause } from "node:timers/promises"
import { fileURLToPath } from "node:url"

/** Multiplies the time limits, for an emulated processor. */
const slowdown = Number(process.env.OTTLA_SMOKE_SLOWDOWN ?? 1)
const hangMs = 120_000 * slowdown
/** Far below the 30 s for which a timer of the function time limit would keep a process. */
const exitMsMax = 5000 * slowdown
const here = dirname(fileURLToPath(import.meta.url))
const scratch = fs.mkdtempSync(join(tmpdir(), "ottla-smoke-"))
const runtime = ["bun", "deno", "node"].find((name) => name in process.versions)
const children = []

function install() {
  const npm = (words, cwd) => execSync(`npm ${words} --loglevel=error`, { cwd, stdio: ["ignore", 2, 2] })
  npm("run build", join(here, "../.."))
  npm(`pack --pack-destination "${scratch}"`, join(here, "../.."))
  const [archive] = fs.readdirSync(scratch)
  fs.writeFileSync(join(scratch, "package.json"), "{}")
  npm(`install --no-audit --no-fund ./${archive}`, scratch)
  return scratch
}

/** The output goes to a file, because pipes do not work under Wine. */
function startProgram(command, args, options = {}) {
  const path = join(scratch, `output-${children.length}`)
  const fd = fs.openSync(path, "w")
  const child = spawn(command, args, { cwd: scratch, stdio: ["ignore", fd, fd], ...options })
  fs.closeSync(fd)
  const timer = setTimeout(() => child.kill("SIGKILL"), options.limitMs ?? hangMs)
  const ended = new Promise((done) => child.on("exit", done).on("error", done)).finally(() => clearTimeout(timer))
  children.push({ child, ended, output: () => fs.readFileSync(path, "utf8") })
  return children.at(-1)
}

const start = (args, options) =>
  startProgram(process.execPath, runtime === "deno" ? ["run", "-A", ...args] : args, options)

async function outputOf({ ended, output }) {
  assert.equal(await ended, 0, `a program has failed or did not end:\n${output()}`)
  return output()
}

async function freeAddresses(count) {
  const servers = Array.from({ length: count }, () => createServer())
  for (const server of servers) await new Promise((done) => server.listen(0, "127.0.0.1", done))
  const addresses = servers.map((server) => `127.0.0.1:${server.address().port}`)
  for (const server of servers) await new Promise((done) => server.close(done))
  return addresses
}

async function startServer(data) {
  const [bootstrap, controller, http] = await freeAddresses(3)
  const settings = [
    `log.dirs=${data}`,
    `listeners=PLAINTEXT://${bootstrap},CONTROLLER://${controller}`,
    "controller.listener.names=CONTROLLER",
    `ottla.http.listeners=http://${http}`,
    "group.initial.rebalance.delay.ms=0",
    ...(slowdown > 1 ? [`broker.session.timeout.ms=${9000 * slowdown}`] : []),
    "offsets.topic.num.partitions=1",
    "transaction.state.log.num.partitions=1",
    "replica.high.watermark.checkpoint.interval.ms=200",
  ]
  const args = [command, "server", "start", ...settings.flatMap((setting) => ["--set", setting])]
  const server = start(args, { limitMs: 10 * hangMs })
  while (!server.output().includes("is ready")) {
    const hasEnded = await Promise.race([server.ended.then(() => true), pause(50, false)])
    assert.ok(!hasEnded, server.output())
  }
  return { ...server, bootstrap, http }
}

async function runPart(name, { bootstrap, http }) {
  const output = await outputOf(start([parts, name, bootstrap, http]))
  const exitMs = Date.now() - Number(/closed at (\d+)/.exec(output)?.[1])
  assert.ok(exitMs < exitMsMax, `${name}: the process has ended ${exitMs} ms after its close\n${output}`)
  return exitMs
}

function listTopics({ bootstrap }) {
  const args = ["--bootstrap-server", bootstrap, "--list"]
  if (runtime !== "node") return start([command, "kafka", "topics", ...args])
  process.env.PATH = `${dirname(process.execPath)}${delimiter}${process.env.PATH}`
  if (process.platform !== "win32") return startProgram(join(home, "bin/kafka/kafka-topics.sh"), args)
  return startProgram("cmd.exe", ["/c", join(home, "bin/kafka/windows/kafka-topics.bat"), ...args])
}

async function smoke() {
  const data = join(scratch, "data")
  const first = await startServer(data)
  const otherSpelling = process.platform === "win32" ? data.toUpperCase() : `${data}/.`
  await assert.rejects(startServer(otherSpelling), /lock|in use|another process/i)
  // As a virus scanner does. Windows cannot replace the file meanwhile.
  const scanned = fs.openSync(join(data, "replication-offset-checkpoint"), "a+")
  const exitsMs = [await runPart("client", first)]
  fs.closeSync(scanned)
  for (const name of ["kafkajs", "http", "streams", "endlessLoop", "testBroker"])
    exitsMs.push(await runPart(name, first))
  assert.match(await outputOf(listTopics(first)), /^records/m)
  assert.doesNotMatch(first.output(), / ERROR /)
  first.child.kill("SIGKILL")
  await first.ended
  const second = await startServer(data)
  exitsMs.push(await runPart("stored", second))
  second.child.kill("SIGTERM")
  // Windows has no such signal, and kills the process.
  if (process.platform !== "win32") await outputOf(second)
  return `the server and ${exitsMs.length} programs work, which exit at most ${Math.max(...exitsMs)} ms after their close`
}

process.env.OTTLA_PROFILE = ""
const project = resolve(process.argv[2] ?? install())
const home = join(project, "node_modules", "ottla")
const command = join(home, "dist", "ottla.js")
const parts = join(project, `smoke-parts-${process.pid}.mjs`)
fs.copyFileSync(join(here, "smoke-parts.mjs"), parts)
try {
  console.log(`${runtime} ${process.versions[runtime]} on ${process.platform} ${process.arch}: ${await smoke()}`)
} catch (error) {
  console.error(`The end of the server's log:\n${children[0]?.output().slice(-1000)}\n${error.message}`)
  process.exitCode = 1
} finally {
  for (const { child } of children) child.kill("SIGKILL")
  await Promise.all(children.map(({ ended }) => ended))
  for (const path of [parts, scratch]) fs.rmSync(path, { recursive: true, maxRetries: 5 })
}
