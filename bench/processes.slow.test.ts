import assert from "node:assert/strict"
import { spawn } from "node:child_process"
import { once } from "node:events"
import { test } from "node:test"
import { hangMs } from "../verify/harness/until.js"

/** Starts a child process that keeps the output open, and prints its id. */
const program = `
import { Processes } from ${JSON.stringify(new URL("./processes.js", import.meta.url).href)}
const stdio = ["ignore", "inherit", "inherit"]
const child = new Processes().start(process.execPath, ["-e", "setInterval(() => {}, 1000)"], { stdio })
console.log(child.pid)
setInterval(() => {}, 1000)
`

test("a benchmark that gets SIGTERM ends the processes that it has started", async () => {
  const bench = spawn(process.execPath, ["--input-type=module", "-e", program], {
    stdio: ["ignore", "pipe", "inherit"],
  })
  const closed = once(bench, "close")
  const [line] = (await once(bench.stdout, "data")) as [Buffer]
  const child = Number(line.toString())
  bench.kill("SIGTERM")
  // The output is closed when the last process that has it open has ended.
  const late = setTimeout(() => process.kill(child, "SIGKILL"), hangMs)
  const beganMs = performance.now()
  await closed
  clearTimeout(late)
  assert.ok(performance.now() - beganMs < hangMs, "the child process was still running")
})
